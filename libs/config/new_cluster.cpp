#include "libs/config/new_cluster.h"

#include <algorithm>
#include <set>

#include "libs/base/ids.h"
#include "libs/config/address.h"
#include "libs/config/address_fault.h"
#include "libs/config/totem_settings.h"

namespace motet::config {
namespace {

constexpr std::size_t kNameMax = 63;  // of a host, and enough for a cluster

// Nothing that YAML, a shell or a name server would take for something else.
bool good_name(std::string_view name) {
    const auto good = [](char c) {
        return (c >= 'a' && c <= 'z') || (c >= 'A' && c <= 'Z') || (c >= '0' && c <= '9') || c == '-' || c == '_' ||
               c == '.';
    };
    return !name.empty() && name.size() <= kNameMax && name[0] != '-' && name[0] != '.' &&
           std::all_of(name.begin(), name.end(), good);
}

}  // namespace

Result<NewNode> parse_new_node(std::string_view text) {
    NewNode node;
    const std::size_t equals = text.find('=');
    std::string_view rest = equals == text.npos ? std::string_view() : text.substr(equals + 1);
    if (equals == text.npos && parse_address(text))
        rest = text;
    else
        node.name = text.substr(0, equals);
    if (node.name.empty() ? equals != text.npos || rest.empty() : !good_name(node.name))
        return error("%.80s: \"%.63s\" is no name of a node; letters, digits, dots and - only", std::string(text).c_str(),
                     node.name.c_str());
    if (equals != text.npos && rest.empty()) return error("%.80s: no address behind the =", std::string(text).c_str());
    while (!rest.empty()) {
        const std::string address(rest.substr(0, rest.find(',')));
        if (!parse_address(address)) {
            const std::string fault = address_fault(address);
            return error("%.80s: \"%.80s\" %s", std::string(text).c_str(), address.c_str(),
                         fault.empty() ? "is no address; write one such as 192.0.2.1" : fault.c_str());
        }
        node.addresses.push_back(address);
        if (address.size() == rest.size()) break;
        rest.remove_prefix(address.size() + 1);
        if (rest.empty()) return error("%.80s: no address behind the last comma", std::string(text).c_str());
    }
    if (node.addresses.size() > kLinksMax)
        return error("%.80s: %zu addresses; a node has at most %zu links", std::string(text).c_str(), node.addresses.size(),
                     kLinksMax);
    return node;
}

std::string fault_of(const NewCluster& cluster) {
    if (!good_name(cluster.name))
        return "\"" + cluster.name.substr(0, kNameMax) + "\" is no name of a cluster; letters, digits, dots, - and _ only";
    if (cluster.transport != "udps" && cluster.transport != "knet")
        return "transport " + cluster.transport.substr(0, kNameMax) + " is for no new cluster; udps or knet";
    if (cluster.nodes.empty()) return "no nodes; name every node of the cluster";
    if (cluster.nodes.size() > kNodesMax)
        return std::to_string(cluster.nodes.size()) + " nodes; a cluster has at most " + std::to_string(kNodesMax);
    std::set<std::string> seen;
    for (const NewNode& node : cluster.nodes) {
        if (!node.name.empty() && !seen.insert("name " + node.name).second) return node.name + " appears twice";
        if (node.addresses.size() != cluster.nodes[0].addresses.size())
            return (node.name.empty() ? node.addresses[0] : node.name) + " has " + std::to_string(node.addresses.size()) +
                   " addresses and the first node " + std::to_string(cluster.nodes[0].addresses.size()) +
                   "; give every node one for each link";
        for (const std::string& address : node.addresses)
            if (!seen.insert("address " + address).second) return address + " appears twice";
    }
    return "";
}

std::string motet_yaml(const NewCluster& cluster) {
    std::string out =
        "# The same on every node of the cluster; all keys are explained in motet.yaml(5).\n"
        "totem:\n  version: 2\n  cluster_name: \"" +
        cluster.name + "\"\n  transport: " + cluster.transport +
        "\n  # Raised by motetctl apply. A node that has missed a change stays in the ring, and says so.\n"
        "  config_version: 1\n  outdated_node: stay\n  # A silent node is noticed as soon in a large cluster as in a small "
        "one.\n  token_coefficient: 0\nnodelist:\n";
    for (std::size_t i = 0; i < cluster.nodes.size(); ++i) {
        const NewNode& node = cluster.nodes[i];
        out += "  - nodeid: " + std::to_string(i + 1) + "\n";
        if (!node.name.empty()) out += "    name: \"" + node.name + "\"\n";
        for (std::size_t link = 0; link < node.addresses.size(); ++link)
            out += "    ring" + std::to_string(link) + "_addr: \"" + node.addresses[link] + "\"\n";
    }
    out += "quorum:\n  provider: corosync_votequorum\n";
    if (!cluster.witness.empty())
        return out + "  witness:\n    host: \"" + cluster.witness + "\"\n    id: " + cluster.witness_id + "\n";
    // Otherwise the survivor of two stops.
    if (cluster.nodes.size() == 2) out += "  two_node: 1\n";
    return out;
}

}  // namespace motet::config
