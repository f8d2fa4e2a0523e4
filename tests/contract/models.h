// What the simulator has in place of transports, on virtual time.
#pragma once
#include "tests/contract/contract.h"

namespace motet::contract {

std::unique_ptr<Rig> model_of_frames(std::uint64_t seed);
std::unique_ptr<Rig> model_of_knet(std::uint64_t seed);

}  // namespace motet::contract
