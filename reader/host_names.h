// Nodes that the file gives by host name: which address each has when its name gives none, or another one while the node
// runs. A name server's failure never takes an address away.
#pragma once
#include <string>
#include <vector>

#include "libs/config/snapshot.h"
#include "reader/names.h"

namespace motet::reader {

// One ringN_addr that is not numeric.
struct HostName {
    std::size_t node = 0, link = 0;  // the node's place in the list
    NodeId id = 0;
    std::string name;
    std::string address;  // empty: it has none

    std::string key() const;
};
std::vector<HostName> host_names(const config::Snapshot& snapshot);

// Gives names without an address the one that they have in `running`, unless that is another node's now. Returns those.
std::vector<HostName> keep_addresses(const config::Snapshot& running, config::Snapshot& fresh);

// `down`: the body of control::Type::look_up. Links that are not in it keep their address unless the family changes,
// and this node takes only an address that the `machine` has.
config::Snapshot with_new_addresses(config::Snapshot running, ByteView down, Names& names,
                                    const config::Host& machine = {});

bool is_here(const std::string& text, const config::Host& host);

// For people: "beta (node 2, link 0): 192.0.2.2 -> 192.0.2.7".
std::vector<std::string> address_changes(const config::Snapshot& before, const config::Snapshot& after);

}  // namespace motet::reader
