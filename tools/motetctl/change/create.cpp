// See create.h. Nothing is put in place before everything is known to be good, and no file of an existing cluster
// is lost.
#include "tools/motetctl/change/create.h"

#include <arpa/inet.h>
#include <netdb.h>
#include <unistd.h>

#include <algorithm>
#include <array>
#include <cerrno>
#include <cstdio>
#include <cstring>
#include <memory>

#include "libs/base/format.h"
#include "libs/config/address.h"
#include "libs/config/host.h"
#include "libs/config/new_cluster.h"
#include "tools/motetctl/change/commands.h"
#include "tools/motetctl/change/plan.h"
#include "tools/motetctl/change/witness.h"
#include "tools/motetctl/config/reading.h"
#include "tools/motetctl/fields.h"
#include "tools/motetctl/files.h"
#include "tools/motetctl/programs.h"
#include "tools/motetctl/remote/witness.h"

namespace motet::ctl {
namespace {

constexpr int kOk = 0, kFailed = 1, kUsage = 2;

struct CreateOptions {
    std::vector<std::string> nodes;  // as config::parse_new_node() takes them
    std::string name = "motet", transport = "udps", witness;
    std::string directory;  // where motet.yaml and authkey go; empty: motet's own
    bool replace = false;   // files that are there already
    bool start = false, dry_run = false, drop_resources = false;
};

int complain(int code, const std::string& what) {
    std::fprintf(stderr, "motetctl create: %s\n", printable_lines(what).c_str());
    return code;
}

// The address by which others reach the host: Debian's /etc/hosts gives the machine itself a loopback address first.
Result<std::string> look_up(const std::string& name) {
    addrinfo hints{};
    hints.ai_socktype = SOCK_DGRAM;
    addrinfo* list = nullptr;
    if (const int why = getaddrinfo(name.c_str(), nullptr, &hints, &list); why != 0)
        return error("%s: %s; write %s=ADDRESS", name.c_str(), gai_strerror(why), name.c_str());
    const std::unique_ptr<addrinfo, decltype(&freeaddrinfo)> owner(list, freeaddrinfo);
    for (const addrinfo* i = list; i != nullptr; i = i->ai_next) {
        std::array<char, NI_MAXHOST> text{};
        if (getnameinfo(i->ai_addr, i->ai_addrlen, text.data(), text.size(), nullptr, 0, NI_NUMERICHOST) != 0) continue;
        const auto address = config::parse_address(text.data());
        if (address && !address->loopback()) return std::string(text.data());
    }
    return error("%s has a loopback address only, which no other machine reaches; write %s=ADDRESS", name.c_str(),
                 name.c_str());
}

bool has_address(const config::NewNode& node, const config::Host& host) {
    return std::any_of(node.addresses.begin(), node.addresses.end(), [&host](const std::string& text) {
        return std::any_of(host.addresses.begin(), host.addresses.end(), [&text](const std::string& own) {
            return config::parse_address(own) == config::parse_address(text);
        });
    });
}

std::string next_steps(const config::NewCluster& cluster, const std::string& directory, std::size_t here) {
    const std::string file = directory + "/motet.yaml", key = directory + "/authkey";
    std::string out =
        formatted("Cluster {}: {}{}, transport {}, encrypted.\n  {}\n  {}   the cluster's key: whoever has it can join\n\n",
                  cluster.name, cluster.nodes.size(), cluster.nodes.size() == 1 ? " node" : " nodes", cluster.transport,
                  printable(file), printable(key));
    if (cluster.nodes.size() > 1) {
        out += here < cluster.nodes.size() ? "Copy both to the other nodes:\n" : "Copy both to every node:\n";
        for (std::size_t i = 0; i < cluster.nodes.size(); ++i) {
            const config::NewNode& node = cluster.nodes[i];
            if (i == here) continue;
            out += formatted("  scp -p {} {} {}\n", quoted(file), quoted(key),
                             scp_target(node.addresses[0], MOTET_SYSCONFDIR "/motet/"));
        }
        if (secure_getenv("SUDO_USER") != nullptr)
            out += "Where root cannot log in, run this command again with --replace --start, which copies them by sudo.\n";
        const std::size_t links = cluster.nodes[0].addresses.size();
        out += formatted("Their firewalls must let UDP port 5405{} through between the nodes.\n\n",
                         links > 1 ? formatted(" to {}", 5405 + links - 1) : "");
    }
    return out + formatted(
                     "Start {}, and look at it:\n  systemctl enable motet && systemctl restart motet\n  motetctl status\n"
                     "{}",
                     cluster.nodes.size() > 1 ? "every node" : "it",
                     cluster.witness.empty()
                         ? ""
                         : formatted("\nThen give the witness its key:\n  motetctl witness add {}\n", cluster.witness));
}

int start(const CreateOptions& options, const Invocation& invocation, const std::string& text) {
    change::Request request{.verb = change::Verb::create, .text = text, .dry_run = options.dry_run};
    request.words = {"create", "--start", "--name", options.name, "--transport", options.transport};
    if (!options.witness.empty()) request.words.push_back("--witness=" + options.witness);
    request.words.insert(request.words.end(), options.nodes.begin(), options.nodes.end());
    if (options.replace) request.allowed = {change::Risk::overwrite, change::Risk::stop_members};
    if (options.drop_resources) request.allowed.insert(change::Risk::drop_resources);
    return run_change(invocation, "create", request);
}

// Two sites may be made by the same command, so the id is drawn.
Status take_witness(config::NewCluster& cluster) {
    constexpr std::size_t kIdBytes = 6;
    std::vector<change::Node> nodes;
    nodes.reserve(cluster.nodes.size());
    for (const config::NewNode& node : cluster.nodes) nodes.push_back({0, node.name, node.addresses, node.addresses});
    if (std::string why = change::is_a_node(cluster.witness, addresses_of_witness(cluster.witness), nodes); !why.empty())
        return Error{why};
    const Result<std::string> random = new_key();
    if (!random) return random.error();
    cluster.witness_id = "w" + hex(random->substr(0, kIdBytes));
    return Done{};
}

int create(const CreateOptions& options, const Invocation& invocation) {
    config::NewCluster cluster{options.name, options.transport, {}, options.witness};
    for (const std::string& text : options.nodes) {
        Result<config::NewNode> node = node_with_address(text);
        if (!node) return complain(config::parse_new_node(text) ? kFailed : kUsage, node.error().text);
        cluster.nodes.push_back(std::move(*node));
    }
    if (const std::string fault = config::fault_of(cluster); !fault.empty()) return complain(kUsage, fault);

    const bool elsewhere = !options.directory.empty();
    const std::string directory = elsewhere ? options.directory : MOTET_SYSCONFDIR "/motet";
    const config::Host host = config::this_host();
    const auto own = std::find_if(cluster.nodes.begin(), cluster.nodes.end(),
                                  [&host](const config::NewNode& node) { return has_address(node, host); });
    if (own == cluster.nodes.end() && !elsewhere)
        return complain(kFailed, formatted("this machine ({}) has none of these addresses; run this command on one of the "
                                           "nodes, or name a folder for the files with --directory",
                                           host.name));

    if (const Status named = cluster.witness.empty() ? Done{} : take_witness(cluster); !named)
        return complain(kFailed, named.error().text);
    const std::string text = config::motet_yaml(cluster);
    if (options.start) return start(options, invocation, text);
    if (!elsewhere && under_proxmox()) return complain(kFailed, change::kUnderProxmox);
    const std::string file = directory + "/motet.yaml", key = directory + "/authkey";
    for (const std::string& path : {file, key}) {
        if (options.replace || access(path.c_str(), F_OK) != 0) continue;
        return complain(kFailed, formatted("{0} is there already and may belong to a cluster; keep it, or say --replace, "
                                           "which keeps the old one as {0}.old",
                                           path));
    }
    // The key is not there yet, and other nodes may be meant: only the text is looked at.
    if (const auto good =
            compile(text, file, static_cast<NodeId>(own == cluster.nodes.end() ? 1 : own - cluster.nodes.begin() + 1));
        !good)
        return complain(kFailed, good.error().text);
    if (options.dry_run) return std::fputs(text.c_str(), stdout) < 0 ? kFailed : kOk;
    const Result<std::string> secret = new_key();
    Status made = secret ? Status(Done{}) : secret.error();
    for (const std::string& path : {key, file})
        if (made && rename(path.c_str(), (path + ".old").c_str()) != 0 && errno != ENOENT)
            made = Error{formatted("{}: {}", path, std::strerror(errno))};
    if (made) made = write_secret(key, *secret, true);
    if (made) made = replace_file(file, text, 0644);
    if (!made) return complain(kFailed, made.error().text);
    if (invocation.json)
        return std::puts(
                   dumped(
                       {{"schema", kSchema}, {"command", "create"}, {"result", "done"}, {"file", file}, {"key_file", key}})
                       .c_str()) < 0
                   ? kFailed
                   : kOk;
    std::fputs(next_steps(cluster, directory, static_cast<std::size_t>(own - cluster.nodes.begin())).c_str(), stdout);
    return std::fflush(stdout) == 0 ? kOk : kFailed;
}

}  // namespace

Result<config::NewNode> node_with_address(const std::string& word) {
    Result<config::NewNode> node = config::parse_new_node(word);
    if (!node || !node->addresses.empty()) return node;
    Result<std::string> address = look_up(node->name);
    if (!address) return address.error();
    node->addresses.push_back(std::move(*address));
    return node;
}

int run_create(const Invocation& invocation) {
    CreateOptions options;
    const Arguments& given = invocation.given;
    options.nodes = given.operands;
    options.name = given.value("name", options.name);
    options.transport = given.value("transport", options.transport);
    options.directory = given.value("directory", options.directory);
    options.witness = given.value("witness", "");
    if (given.has("witness") && !is_host(options.witness))
        return complain(kUsage, "--witness needs a host name or an address");
    options.replace = given.has("replace");
    options.start = given.has("start");
    options.dry_run = given.has("dry-run");
    options.drop_resources = given.has("drop-resources");
    options.replace = options.replace || (options.start && given.has("overwrite"));
    if (options.start && given.has("directory"))
        return complain(kUsage, "--start puts the files where Motet reads them; leave --directory out");
    return create(options, invocation);
}

}  // namespace motet::ctl
