// The real transports on loopback, by the real clock.
#pragma once
#include "tests/contract/contract.h"

namespace motet::contract {

// Each has one or two links, by the seed. Those with knet need libknet in the build.
std::unique_ptr<Rig> plain_udp(std::uint64_t seed);
std::unique_ptr<Rig> udps(std::uint64_t seed);
std::unique_ptr<Rig> knet(std::uint64_t seed);
std::unique_ptr<Rig> knet_beside_udps(std::uint64_t seed);

}  // namespace motet::contract
