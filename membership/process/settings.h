// From the configuration snapshot to what Totem, the node and the transport want.
#pragma once
#include "libs/config/totem_settings.h"
#include "membership/node/node.h"
#include "membership/transport/configs.h"

namespace motet {

// `settings` are those derived from the snapshot.
node::Config node_config(const config::TotemSettings& settings, const config::Snapshot& snapshot);
transport::UdpConfig udp_config(const config::TotemSettings& settings);
transport::UdpsConfig udps_config(const config::TotemSettings& settings, const std::string& state_dir);
#ifdef HAVE_KNET
transport::KnetConfig knet_config(const config::TotemSettings& settings);
#endif

#ifdef HAVE_RDMA
transport::RdmaConfig rdma_config(const config::TotemSettings& settings, const std::string& state_dir);
#endif
transport::Configs transport_configs(const config::TotemSettings& settings, const std::string& state_dir);

}  // namespace motet
