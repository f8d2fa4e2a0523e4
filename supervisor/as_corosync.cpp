#include "supervisor/as_corosync.h"

#include <dlfcn.h>
#include <getopt.h>
#include <unistd.h>

#include <cstdio>
#include <string>
#include <string_view>

#ifdef HAVE_KNET
#include <libknet.h>
#endif

#include "libs/base/version.h"

namespace motet::supervisor {
namespace {

constexpr const char kDefaultFile[] = MOTET_SYSCONFDIR "/corosync/corosync.conf";
constexpr const char kUsage[] =
    "usage:\n"
    "        -c     : Configuration file, in Corosync's syntax or as motet.yaml(5) describes.\n"
    "        -f     : Stay in the foreground.\n"
    "        -l     : Name under which the pid file is found too (default: /run/corosync.pid).\n"
    "        -p     : Nothing is scheduled in real time.\n"
    "        -t     : Test the configuration and exit.\n"
    "        -v     : Print the version and exit.\n";

// libknet's own list of what it can do here. It is loaded for this line only: the supervisor never uses it.
template <class Info>
std::string models(void* library, const char* function) {
    using List = int(Info*, std::size_t*);
    auto* const list = library != nullptr ? reinterpret_cast<List*>(dlsym(library, function)) : nullptr;
    Info found[32];
    std::size_t count = 0;
    if (list == nullptr || list(nullptr, &count) != 0 || count > std::size(found) || list(found, &count) != 0) return {};
    std::string out;
    for (std::size_t i = 0; i < count; ++i) out += (i == 0 ? "" : " ") + std::string(found[i].name);
    return out;
}

void print_version() {
    std::string crypto, compression;
#ifdef HAVE_KNET
    void* const library = dlopen("libknet.so.1", RTLD_LAZY | RTLD_LOCAL);
    crypto = models<knet_crypto_info>(library, "knet_get_crypto_list");
    compression = models<knet_compress_info>(library, "knet_get_compress_list");
#endif
    std::printf(
        "Corosync Cluster Engine, version '%s'\nMotet %s, in its place\n\n"
        "Built-in features: monitoring watchdog systemd udpu\nAvailable crypto models: %s\n"
        "Available crypto ciphers: none aes256 aes192 aes128\nAvailable crypto hashes: none md5 sha1 sha256 sha384 sha512\n"
        "Available compression models: %s\n",
        kCorosyncVersion, version(), crypto.c_str(), compression.c_str());
}

}  // namespace

bool called_as_corosync(const char* program) {
    const std::string_view name = program != nullptr ? program : "";
    return name.substr(name.rfind('/') + 1) == "corosync";
}

std::optional<int> corosync_options(int argc, char** argv, Options& out) {
    optind = 1;
    opterr = 1;
    bool version = false;
    std::string file;
    for (int c; (c = getopt(argc, argv, "c:fl:prtv")) != -1;) {
        switch (c) {
            case 'c': file = optarg; break;
            case 'f': out.foreground = true; break;
            case 'l':
                if (const Result<std::string> whole = absolute("l", optarg); whole) {
                    out.pid_link = *whole;
                    break;
                }
                std::fputs(kUsage, stderr);
                return 1;
            case 'p': out.ordinary = true; break;
            case 'r': out.ordinary = false; break;
            case 't': out.check = true; break;
            case 'v': version = true; break;
            default: std::fputs(kUsage, stderr); return 1;
        }
    }
    if (version) {
        print_version();
        return 0;
    }
    out.corosync = true;
    if (out.pid_link.empty()) out.pid_link = "/run/corosync.pid";
    if (const char* named = secure_getenv("COROSYNC_MAIN_CONFIG_FILE"); named != nullptr && out.check && file.empty())
        file = named;  // Puppet checks a new file so
    // Of this name one expects that file, even beside a motet.yaml.
    if (!file.empty()) {
        const Result<std::string> whole = absolute("c", file.c_str());
        if (!whole) {
            std::fprintf(stderr, "corosync: %s\n", whole.error().text.c_str());
            return 1;
        }
        out.config = *whole;
    } else if (access(kDefaultFile, F_OK) == 0) {
        out.config = kDefaultFile;
    }
    return std::nullopt;
}

int corosync_exit_code(int motet) {
    switch (motet) {
        case kExitConfig: return 8;  // "main configuration"
        case kExitUsage: return 1;
        case kExitStart:
        case kExitGivenUp: return 15;  // "fatal"
        case kExitRunsAlready: return 18;
        default: return motet;
    }
}

}  // namespace motet::supervisor
