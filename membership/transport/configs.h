// The settings of every transport. Each takes its own part.
#pragma once
#include "membership/transport/knet/knet.h"
#include "membership/transport/rdma/rdma.h"
#include "membership/transport/udp/udp.h"
#include "membership/transport/udps/udps.h"

namespace motet::transport {

struct Configs {
    UdpConfig udp{};
    UdpsConfig udps{};
    KnetConfig knet{};
    RdmaConfig rdma{};
};

}  // namespace motet::transport
