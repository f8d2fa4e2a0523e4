// What every transport promises, the real ones and the simulator's alike. Three nodes get calls that a seed draws.
//
//   Frames    A frame arrives whole, and only at those it is for. It may be lost or come twice, but if it is repeated, it
//             arrives at each node that lists the sender, is listed by it, and has the keys.
//   Sizes     That holds up to the longest frame of the transport. A longer one arrives nowhere.
//   Links     There is one for each listed node and network. It is down at the start and once that node has gone, and up
//             while frames can pass.
//   Settings  Frames go by the last reconfiguration that has succeeded. One that fails leaves all as it was.
//   Keys      The steps are those of KeyHolder, at any node in any order. One out of turn is an error, and changes nothing.
//             No frame arrives under a key that its receiver lacks, or has forgotten a quarter of a second before.
#pragma once
#include <memory>
#include <set>
#include <string>

#include "libs/wire/header.h"
#include "membership/transport/configs.h"

namespace motet::contract {

using Nodes = std::set<NodeId>;
inline constexpr NodeId kNodes = 3;

// One kind of transport with its network and its clock.
class Rig {
public:
    virtual ~Rig() = default;

    unsigned links = 0;  // that links() shows of each node
    bool has_keys = true, changes_nodes = true;
    std::size_t frame_max = wire::kFrameMax;

    virtual Result<std::unique_ptr<transport::Transport>> open(NodeId self, const Nodes& listed, unsigned key) = 0;
    // Calls of this node follow. The second comes when its transport is gone.
    virtual void enter(NodeId /*self*/) {}
    virtual void closed(NodeId /*self*/) {}
    virtual Instant now() const = 0;
    virtual void pass(Duration time) = 0;

    virtual transport::Configs configs(NodeId self, const Nodes& listed) = 0;
    // Puts a fault into them, for which they have to be refused. `which` chooses among several.
    virtual void spoil(transport::Configs& configs, std::uint64_t which) = 0;
    // By default it is given as a file.
    virtual Status install_key(transport::Transport& transport, unsigned key);
};

inline const transport::Crypto kCrypto{"openssl", "aes256", "sha256"};
Bytes key_bytes(unsigned key);
transport::Key key_of(unsigned key);

// Empty: it is kept.
std::string broken_promise(Rig& rig, std::uint64_t seed);

// Plays these seeds on a new rig each, and prints one line. False: a promise is broken.
using MakeRig = std::function<std::unique_ptr<Rig>(std::uint64_t seed)>;
bool check(const char* name, const MakeRig& make, std::uint64_t first, std::uint64_t count);

}  // namespace motet::contract
