// Where motetctl why gets its events: the daemon here, files, and the other nodes over ssh.
#include <cstdio>
#include <fstream>
#include <sstream>

#include "tools/motetctl/ask_others.h"
#include "tools/motetctl/why.h"

namespace motet::ctl {
namespace {

constexpr int kOk = 0, kNothing = 1, kUsage = 2;
constexpr const char* kHelp =
    "Usage: motetctl why [--all] [FILE]...\n"
    "The last change of the ring and of quorum, and the last client that was disconnected, with their causes.\n"
    "  --all    asks the other nodes too, over ssh (without a password, as this user)\n"
    "  FILE     what `motetctl --json events` printed on another node\n";

// Every start of motet says as which node.
std::int64_t node_of(const std::vector<Json>& events) {
    std::int64_t node = 0;
    for (const Json& event : events)
        if (text_of(event, "kind") == "start") node = number_of(event, "node", node);
    return node;
}

void add(std::vector<History>& histories, const std::string& place, const std::string& text, std::int64_t node) {
    std::vector<Json> events = events_of(text);
    if (events.empty()) std::fprintf(stderr, "motetctl: %s: no events in it\n", place.c_str());
    if (node == 0) node = node_of(events);
    histories.push_back({.node = node, .place = place, .events = std::move(events)});
}

void ask_members(std::vector<History>& histories, const Json& membership) {
    std::vector<std::string> hosts;
    std::vector<std::int64_t> nodes;
    for (const Json& member : list_of(membership, "members")) {
        if (number_of(member, "id") == number_of(membership, "node", -1)) continue;
        hosts.push_back(text_of(member, "address"));
        nodes.push_back(number_of(member, "id"));
    }
    const std::vector<Asked> answers = ask_others(hosts, "--json events");
    for (std::size_t i = 0; i < answers.size(); ++i) {
        if (answers[i].problem.empty()) {
            add(histories, answers[i].host, answers[i].output, nodes[i]);
            continue;
        }
        std::fprintf(stderr, "motetctl: node %lld (%s) was not asked: %s\n", static_cast<long long>(nodes[i]),
                     answers[i].host.c_str(), answers[i].problem.c_str());
        histories.push_back({.node = nodes[i], .place = answers[i].host, .events = {}, .silent = true});
    }
}

}  // namespace

int run_why(const Invocation& invocation) {
    const Arguments given = parse(invocation.words, {{"all"}, {"help"}});
    if (given.has("help")) return std::fputs(kHelp, stdout), kOk;
    if (!given.refused.empty()) return std::fputs(kHelp, stderr), kUsage;
    const std::vector<std::string>& files = given.operands;
    std::vector<History> histories;
    Names names;
    const Result<Answer> status = ask(invocation.runtime_dir, "members", invocation.limit_ms);
    const Result<Answer> events = status ? ask(invocation.runtime_dir, "events", invocation.limit_ms) : status;
    if (events) {
        const Json membership = section(*status, "membership");
        for (const Json& member : list_of(membership, "members")) names[number_of(member, "id")] = text_of(member, "name");
        const auto body = events->find("events");
        add(histories, "this node", body == events->end() ? "" : body->second.body, number_of(membership, "node"));
        if (given.has("all")) ask_members(histories, membership);
    } else {
        std::fprintf(stderr, "motetctl: %s\n", events.error().text.c_str());
        if (files.empty()) return kNothing;  // otherwise the first file takes this node's place
    }
    for (const std::string& name : files) {
        std::ifstream file(name);
        std::ostringstream text;
        if (!file || !(text << file.rdbuf())) {
            std::fprintf(stderr, "motetctl: %s: cannot be read\n", name.c_str());
            return kUsage;
        }
        add(histories, name, text.str(), 0);
    }
    const std::string out = explain(histories, names);
    return std::fputs(out.c_str(), stdout) < 0 || std::fflush(stdout) != 0 ? kNothing : kOk;
}

}  // namespace motet::ctl
