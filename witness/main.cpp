// motet-witness: a voter outside the ring, for any number of clusters.
#include <getopt.h>

#include <algorithm>
#include <charconv>
#include <cstdio>
#include <map>

#include "libs/base/version.h"
#include "libs/config/totem_settings.h"
#include "witness/clusters.h"
#include "witness/server.h"

namespace {

using namespace motet;

constexpr int kUsage = 2;
constexpr const char* kHelp =
    "Usage: motet-witness [OPTION]...\n"
    "Votes for one half of a split cluster. \"motetctl witness add\" on a node sets it up.\n"
    "  --directory DIR    keys and records (default: /var/lib/motet-witness)\n"
    "  --port PORT        UDP port (default: 5402)\n"
    "  --address ADDRESS  the only address to answer at\n"
    "  --add FILE         take a cluster's key, from standard input if FILE is -\n"
    "  --remove NAME      forget a cluster\n"
    "  --list             show the clusters and their last quorate rings\n"
    "  --version\n";

int fail(const Error& why) {
    std::fprintf(stderr, "motet-witness: %s\n", why.text.c_str());
    return 1;
}

int changed(const char* what, const std::string& name) {
    std::printf("%s: %s. The change takes effect with: systemctl restart motet-witness\n", what, name.c_str());
    return 0;
}

int list(const witness::Directory& directory) {
    const auto clusters = directory.clusters();
    if (!clusters) return fail(clusters.error());
    for (const witness::KeyFile& one : *clusters)
        std::printf("%s: %s%s\n", one.name.c_str(), witness::describe(directory.record(one.name)).c_str(),
                    directory.earlier_keys(one.name).empty() ? "" : "; an earlier key still has access");
    return 0;
}

}  // namespace

int main(int argc, char** argv) {
    const option known[] = {{"directory", required_argument, nullptr, 'd'},
                            {"port", required_argument, nullptr, 'p'},
                            {"address", required_argument, nullptr, 'b'},
                            {"add", required_argument, nullptr, 'a'},
                            {"remove", required_argument, nullptr, 'r'},
                            {"list", no_argument, nullptr, 'l'},
                            {"version", no_argument, nullptr, 'v'},
                            {"help", no_argument, nullptr, 'h'},
                            {}};
    std::map<int, std::string> given{{'d', "/var/lib/motet-witness"}, {'p', std::to_string(config::kWitnessPort)}};
    for (int c = 0; (c = getopt_long(argc, argv, "", known, nullptr)) != -1;) given[c] = optarg != nullptr ? optarg : "";
    if (given.contains('h')) return std::fputs(kHelp, stdout) < 0 ? 1 : 0;
    if (given.contains('v')) return std::printf("motet-witness %s\n", version()) < 0 ? 1 : 0;
    std::uint16_t port = 0;
    const char* const end = given['p'].data() + given['p'].size();
    const bool sound = std::from_chars(given['p'].data(), end, port).ptr == end && port != 0;
    if (!sound || given.contains('?') || optind != argc || given.count('a') + given.count('r') + given.count('l') > 1) {
        std::fputs(kHelp, stderr);
        return kUsage;
    }

    const witness::Directory directory(given['d']);
    if (given.contains('l')) return list(directory);
    if (given.contains('a')) {
        const Result<witness::Directory::Added> added = directory.add(given['a']);
        return added ? changed(added->replaces ? "Key replaced" : "Added", added->name) : fail(added.error());
    }
    if (!given.contains('r')) return fail(witness::serve(directory, given['b'], port));
    const Status removed = directory.remove(given['r']);
    return removed ? changed("Removed", given['r']) : fail(removed.error());
}
