#include "tools/motetctl/rsm/command.h"

#include <sys/random.h>

#include <algorithm>
#include <cinttypes>
#include <cstdio>
#include <new>

#include "libs/base/format.h"
#include "libs/base/json.h"
#include "libs/base/text.h"
#include "libs/rsm/backup.h"
#include "libs/rsm/store.h"

namespace motet::ctl {
namespace {

struct ReplicaDirectory {
    std::string path;
    bool damaged = false, in_use = false, set_aside = false, recover = false;
    rsm::Config config;
    rsm::Term term = 0;  // of the last entry
    rsm::Index index = 0;

    const char* condition() const { return damaged ? "damaged" : index == 0 ? "empty" : "sound"; }
    std::string origin() const { return formatted("{:016x}", config.origin); }
    std::vector<NodeId> voters() const {
        std::vector<NodeId> nodes;
        nodes.reserve(config.voters.size());
        for (const rsm::Voter& voter : config.voters) nodes.push_back(voter.node);
        std::ranges::sort(nodes);
        return nodes;
    }
};

int rsm_failure(const std::string& why) { return std::fprintf(stderr, "motetctl: %s\n", printable(why).c_str()), 1; }

Result<ReplicaDirectory> read_replica_directory(const std::string& path) {
    rsm::Store store;
    rsm::Stored stored;
    const rsm::Store::Read read = store.inspect(path, stored);
    if (read == rsm::Store::Read::failed) return Error{store.error()};
    return ReplicaDirectory{.path = path,
                            .damaged = read == rsm::Store::Read::damaged,
                            .in_use = store.in_use(),
                            .set_aside = store.damaged(),
                            .recover = store.recovering(),
                            .config = stored.log.config(),
                            .term = stored.log.term_at(stored.log.last()),
                            .index = stored.log.last()};
}

void print_directories_as_json(const std::vector<ReplicaDirectory>& all) {
    JsonWriter json;
    json.open('{').field("schema", 1).open("directories", '[');
    for (const ReplicaDirectory& one : all) {
        json.open('{').field("path", one.path).field("condition", one.condition());
        json.field("in_use", one.in_use).field("set_aside", one.set_aside).field("recover", one.recover);
        json.field("origin", one.origin()).field("generation", one.config.generation).field("version", one.config.version);
        json.field("term", one.term).field("index", one.index).list("voters", one.voters()).close();
    }
    std::puts(json.close().close().str().c_str());
}

void print_directory(const ReplicaDirectory& one) {
    std::printf("%s: %s%s\n", printable(one.path).c_str(), one.condition(), one.in_use ? ", in use" : "");
    if (one.index != 0) {
        std::string voters;
        for (const NodeId node : one.voters()) voters += formatted(" {}", node);
        std::printf("  origin %s, term %" PRIu64 ", index %" PRIu64 "%s\n", one.origin().c_str(), one.term, one.index,
                    one.damaged ? ", as far as it can be read" : "");
        std::printf("  generation %" PRIu64 ", version %u, voters%s\n", one.config.generation, one.config.version,
                    voters.c_str());
    }
    if (one.set_aside) std::puts("  Files were set aside in its folder \"damaged\", which can be shown too.");
    if (one.recover) std::puts("  It has the file \"recover\": a replica that starts on it makes this the group's state.");
}

int show_directories(std::span<const std::string> paths, bool json) {
    int status = 0;
    std::vector<ReplicaDirectory> all;
    for (const std::string& path : paths) {
        const Result<ReplicaDirectory> one = read_replica_directory(path);
        if (one) all.push_back(*one);
        if (!one)
            status = rsm_failure(one.error().text);
        else if (one->damaged)
            status = rsm_failure(path + ": its files are damaged; rsm_overview(3) says what to do");
    }
    if (json)
        print_directories_as_json(all);
    else
        std::ranges::for_each(all, print_directory);
    return std::fflush(stdout) == 0 ? status : 1;
}

int back_up_directory(const std::string& from, const std::string& to, bool json) {
    rsm::Identity fresh = 0;
    if (getrandom(&fresh, sizeof fresh, 0) != sizeof fresh) return rsm_failure("no random numbers are to be had");
    const Result<Done> done = rsm::back_up(from, to, fresh | 1U);
    return done ? show_directories({&to, 1}, json) : rsm_failure(done.error().text);
}

}  // namespace

int run_rsm(const Invocation& invocation) try {
    const std::span<const std::string> words = invocation.given.operands;
    return invocation.command == "rsm show" ? show_directories(words, invocation.json)
                                            : back_up_directory(words[0], words[1], invocation.json);
} catch (const std::bad_alloc&) {
    return rsm_failure("the directory's log does not fit into memory");
}

}  // namespace motet::ctl
