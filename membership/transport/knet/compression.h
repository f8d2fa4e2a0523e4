// libknet's plug-ins for compression. A node reads whatever its peers send, and sends nothing that could harm a peer.
#pragma once
#include <string>

#include "libs/base/result.h"
#include "membership/transport/knet/core/config.h"

struct knet_handle;

namespace motet::transport {

// A peer may use any model, and libknet loads a plug-in when the first such packet comes; files may be out of reach then.
// Once they are mapped, they are found without a file. `folder` has its last slash. Returns whether zstd can be read
// whatever this node's own model is.
bool map_compression_plugins(const std::string& folder);

// After an error the node sends without compression, which every peer can read. `reads_zstd`: as returned above.
Status set_compression(knet_handle* handle, const KnetConfig& config, bool reads_zstd);

}  // namespace motet::transport
