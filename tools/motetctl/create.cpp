// See create.h. Nothing is put in place before everything is known to be good, and no file of an existing cluster
// is lost.
#include "tools/motetctl/create.h"

#include <arpa/inet.h>
#include <fcntl.h>
#include <netdb.h>
#include <sys/random.h>
#include <sys/stat.h>
#include <sys/wait.h>
#include <unistd.h>

#include <algorithm>
#include <array>
#include <cerrno>
#include <cstdio>
#include <cstring>
#include <memory>

#include "libs/config/address.h"
#include "libs/config/host.h"
#include "libs/config/new_cluster.h"
#include "tools/motetctl/config.h"

namespace motet::ctl {
namespace {

constexpr int kOk = 0, kFailed = 1, kUsage = 2;
constexpr std::size_t kKeyBytes = 256;
constexpr const char* kCreateHelp =
    "Usage: motetctl create [OPTION]... NODE...\n"
    "Writes motet.yaml and the cluster's key for a new cluster, and tells what to do next.\n"
    "  NODE                NAME, NAME=ADDRESS, or NAME=ADDRESS,ADDRESS... with an address for each link\n"
    "  --name NAME         of the cluster (default: motet)\n"
    "  --transport NAME    udps, for Motet nodes (default), or knet, which Corosync nodes can join\n"
    "  --directory DIR     write the files there, for a cluster that this machine is no node of (default: " MOTET_SYSCONFDIR
    "/motet)\n"
    "  --replace           when the files are there already; the old ones are kept as *.old\n"
    "Example: motetctl create --name demo alpha=192.0.2.1 beta=192.0.2.2 gamma=192.0.2.3\n";

struct CreateOptions {
    std::vector<std::string> nodes;  // as config::parse_new_node() takes them
    std::string name = "motet", transport = "udps";
    std::string directory;  // where motet.yaml and authkey go; empty: motet's own
    bool replace = false;   // files that are there already
};

int complain(int code, const std::string& what) {
    std::fprintf(stderr, "motetctl create: %s\n", what.c_str());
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

Status write_file(const std::string& path, const void* data, std::size_t size, mode_t mode) {
    (void)unlink(path.c_str());
    const int fd = open(path.c_str(), O_WRONLY | O_CREAT | O_EXCL | O_CLOEXEC | O_NOFOLLOW, mode);
    if (fd < 0) return error("%s: %s", path.c_str(), std::strerror(errno));
    const bool good = fchmod(fd, mode) == 0 && write(fd, data, size) == static_cast<ssize_t>(size) && fsync(fd) == 0;
    const int why = errno;
    close(fd);
    if (good) return Done{};
    (void)unlink(path.c_str());
    return error("%s: %s", path.c_str(), std::strerror(why));
}

Status write_key(const std::string& path) {
    std::array<unsigned char, kKeyBytes> key{};
    if (getrandom(key.data(), key.size(), 0) != static_cast<ssize_t>(key.size()))
        return error("no random numbers: %s", std::strerror(errno));
    Status written = write_file(path, key.data(), key.size(), 0400);
    explicit_bzero(key.data(), key.size());
    return written;
}

// What a start of motet would say of the file; its words go where ours do. `node` is one of this machine, which may have
// several; empty: it has none.
bool is_accepted(const std::string& reader, const std::string& file, const std::string& node) {
    const pid_t pid = fork();
    if (pid == 0) {
        if (const int nowhere = open("/dev/null", O_WRONLY | O_CLOEXEC); nowhere >= 0) dup2(nowhere, STDOUT_FILENO);
        execl(reader.c_str(), reader.c_str(), "--check", "--config", file.c_str(), node.empty() ? nullptr : "--node",
              node.c_str(), static_cast<char*>(nullptr));
        std::fprintf(stderr, "motetctl create: %s: %s. Install all of Motet, or point MOTET_LIBEXECDIR at it.\n",
                     reader.c_str(), std::strerror(errno));
        _exit(kFailed);
    }
    int status = 0;
    while (pid > 0 && waitpid(pid, &status, 0) < 0 && errno == EINTR) {
    }
    return pid > 0 && WIFEXITED(status) && WEXITSTATUS(status) == 0;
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
    std::string out = "Cluster " + cluster.name + ": " + std::to_string(cluster.nodes.size()) +
                      (cluster.nodes.size() == 1 ? " node" : " nodes") + ", transport " + cluster.transport +
                      ", encrypted.\n  " + file + "\n  " + key + "   the cluster's key: whoever has it can join\n\n";
    if (cluster.nodes.size() > 1) {
        out += here < cluster.nodes.size() ? "Copy both to the other nodes:\n" : "Copy both to every node:\n";
        for (std::size_t i = 0; i < cluster.nodes.size(); ++i) {
            const config::NewNode& node = cluster.nodes[i];
            const bool ipv6 = node.addresses[0].find(':') != std::string::npos;
            if (i == here) continue;
            out.append("  scp -p ").append(file).append(" ").append(key).append(" root@");
            out.append(ipv6 ? "[" + node.addresses[0] + "]" : node.addresses[0]).append(":" MOTET_SYSCONFDIR "/motet/\n");
        }
        const std::size_t links = cluster.nodes[0].addresses.size();
        out += "Their firewalls must let UDP port 5405" +
               (links > 1 ? " to " + std::to_string(5405 + links - 1) : std::string()) + " through between the nodes.\n\n";
    }
    return out + "Start " + (cluster.nodes.size() > 1 ? "every node" : "it") +
           ", and look at it:\n  systemctl enable motet && systemctl restart motet\n  motetctl status\n";
}

// `reader` is the path of motet-config, which has the last word on the file.
int create(const CreateOptions& options, const std::string& reader) {
    config::NewCluster cluster{options.name, options.transport, {}};
    for (const std::string& text : options.nodes) {
        Result<config::NewNode> node = config::parse_new_node(text);
        if (!node) return complain(kUsage, node.error().text);
        if (node->addresses.empty()) {
            Result<std::string> address = look_up(node->name);
            if (!address) return complain(kFailed, address.error().text);
            node->addresses.push_back(std::move(*address));
        }
        cluster.nodes.push_back(std::move(*node));
    }
    if (const std::string fault = config::fault_of(cluster); !fault.empty()) return complain(kUsage, fault);

    const bool elsewhere = !options.directory.empty();
    const std::string directory = elsewhere ? options.directory : MOTET_SYSCONFDIR "/motet";
    const config::Host host = config::this_host();
    const auto own = std::find_if(cluster.nodes.begin(), cluster.nodes.end(),
                                  [&host](const config::NewNode& node) { return has_address(node, host); });
    if (own == cluster.nodes.end() && !elsewhere)
        return complain(kFailed, "this machine (" + host.name +
                                     ") has none of these addresses; run it on one of the nodes, or name a folder for the "
                                     "files with --directory");

    const std::string file = directory + "/motet.yaml", key = directory + "/authkey";
    for (const std::string& path : {file, key}) {
        if (options.replace || access(path.c_str(), F_OK) != 0) continue;
        std::string why = path;
        why.append(" is there already and may belong to a cluster; keep it, or say --replace, which keeps the old one as ");
        return complain(kFailed, why.append(path).append(".old"));
    }
    if (mkdir(directory.c_str(), 0755) != 0 && errno != EEXIST)
        return complain(kFailed, directory + ": " + std::strerror(errno));

    // Looked at in a folder of its own, where the key lies beside the file as it will.
    std::string trial = directory + "/.new-XXXXXX";
    if (mkdtemp(trial.data()) == nullptr) return complain(kFailed, directory + ": " + std::strerror(errno));
    const std::string trial_file = trial + "/motet.yaml", trial_key = trial + "/authkey",
                      text = config::motet_yaml(cluster);
    Status made = write_key(trial_key);
    if (made) made = write_file(trial_file, text.data(), text.size(), 0644);
    int code = made ? kOk : complain(kFailed, made.error().text);
    if (code == kOk && !is_accepted(reader, trial_file, own == cluster.nodes.end() ? "" : own->name)) code = kFailed;
    for (const auto& [from, to] : {std::pair(trial_key, key), std::pair(trial_file, file)}) {
        if (code != kOk) break;
        const bool kept = !options.replace || rename(to.c_str(), (to + ".old").c_str()) == 0 || errno == ENOENT;
        if (!kept || rename(from.c_str(), to.c_str()) != 0) code = complain(kFailed, to + ": " + std::strerror(errno));
    }
    (void)unlink(trial_file.c_str());
    (void)unlink(trial_key.c_str());
    (void)rmdir(trial.c_str());
    if (code != kOk) return code;
    std::fputs(next_steps(cluster, directory, static_cast<std::size_t>(own - cluster.nodes.begin())).c_str(), stdout);
    return std::fflush(stdout) == 0 ? kOk : kFailed;
}

}  // namespace

int run_create(const Invocation& invocation) {
    CreateOptions options;
    const Arguments given =
        parse(invocation.words, {{"name", true}, {"transport", true}, {"directory", true}, {"replace"}, {"help"}});
    if (given.has("help")) return std::fputs(kCreateHelp, stdout) < 0 ? kFailed : kOk;
    if (!given.refused.empty())
        return complain(kUsage, given.refused + ": no such option, or its value is missing; see motetctl create --help");
    options.nodes = given.operands;
    options.name = given.value("name", options.name);
    options.transport = given.value("transport", options.transport);
    options.directory = given.value("directory", options.directory);
    options.replace = given.has("replace");
    if (!options.nodes.empty()) return create(options, reader_path());
    std::fputs(kCreateHelp, stderr);
    return kUsage;
}

}  // namespace motet::ctl
