// Whether the host names of a link get IPv4 or IPv6 addresses, where ip_version allows both.
//
// The rule is Corosync's: the first source that knows a name answers, and ip_version chooses from that answer. One thing
// outranks it: the family in which the other nodes answer.
#pragma once
#include <vector>

#include "reader/host_names.h"

namespace motet::reader {

// Gives these names their addresses, all of one link in one family if they can be had. A link keeps the family that it has
// in `running`.
void resolve(config::Snapshot& snapshot, const std::vector<HostName>& hosts, Names& names, const config::Snapshot* running);

// Of links whose family a running node could change: all names on them, for those links that one of `down` is on.
std::vector<HostName> with_choice_of_family(const config::Snapshot& running, const std::vector<HostName>& down);

// Gives the names of the link the addresses that they have in the other family, if this node has one there.
void change_family(config::Snapshot& running, std::size_t link);

inline bool is_ipv6(const std::string& address) { return address.find(':') != std::string::npos; }
inline config::IpVersion only(bool ipv6) { return ipv6 ? config::IpVersion::ipv6 : config::IpVersion::ipv4; }

}  // namespace motet::reader
