// Where motetctl why gets its events: the daemon here, files, and the other nodes over ssh.
#include <unistd.h>

#include <algorithm>
#include <cstdio>
#include <fstream>
#include <sstream>

#include "libs/config/totem_settings.h"
#include "tools/motetctl/change/survey.h"
#include "tools/motetctl/config/reading.h"
#include "tools/motetctl/files.h"
#include "tools/motetctl/programs.h"
#include "tools/motetctl/remote/sessions.h"
#include "tools/motetctl/view/why.h"

namespace motet::ctl {
namespace {

constexpr int kOk = 0, kNothing = 1, kUsage = 2;
constexpr const char* kHelp =
    "Usage: motetctl why [--all] [--hours N] [FILE]...\n"
    "The last change of the ring and of quorum, and the last client that was disconnected, with their causes.\n"
    "Then who was away lately, for how long and why. It works while Motet is down.\n"
    "  --hours  how far back to list absences (default: 24)\n"
    "  --all    asks the other nodes too, over ssh\n"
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

// An older release has no such order, but the command.
void ask_members(std::vector<History>& histories, const Invocation& invocation) {
    Sessions sessions(invocation, false);
    const Result<change::Survey> survey = change::Survey::take(sessions, {});
    if (!survey) return;
    std::vector<change::Reply> replies = survey->ask_each(sessions, change::Verb::events, "Asking the nodes");
    for (std::size_t i = histories.size(); i < replies.size(); ++i) {
        const change::Machine& one = (*survey)[survey->all()[i]];
        const std::string host = i == 0 ? "this node" : one.host.value_or(one.node.first_address());
        if (replies[i].failure == change::Reply::Failure::older && is_host(host)) {
            const Outcome said = run_one(over_ssh(host, "--json events"), std::chrono::seconds(10));
            replies[i] = {.error = said.status == 0 ? "" : said.complaint(), .files = {{"events", said.output}}};
        }
        if (replies[i].error.empty()) {
            add(histories, host, replies[i].files["events"], one.seen.running ? one.seen.id : one.node.id);
            continue;
        }
        std::fprintf(stderr, "motetctl: node %u (%s) was not asked: %s\n", one.node.id, one.called().c_str(),
                     printable(replies[i].error).c_str());
        histories.push_back({.node = one.node.id, .place = host, .events = {}, .silent = true});
    }
}

// The nodes of the file, in the shape in which membership tells them.
Json members_at_rest() {
    Json members = Json::array();
    const Result<std::string> text = read_file(config_at_rest());
    if (const Result<config::Snapshot> config =
            text ? compile(*text, config_at_rest(), 0, Scrutiny::as_start) : text.error())
        for (const config::NodeSettings& node : config::derive(*config).nodes)
            members.push_back(
                {{"id", node.id}, {"name", node.name}, {"address", node.addresses.empty() ? "" : node.addresses[0]}});
    return {{"members", members}};
}

}  // namespace

Result<Answer> events_here(const Invocation& invocation) {
    Result<Answer> answer = ask(invocation.runtime_dir, "events", invocation.limit_ms);
    // Another node of this machine has the usual state directory.
    const bool elsewhere = invocation.runtime_dir != MOTET_RUNDIR && secure_getenv("MOTET_STATE_DIR") == nullptr;
    if (answer || elsewhere || !is_down(invocation.runtime_dir)) return answer;
    const std::string path = state_dir_at_rest() + "/events.log";
    const Result<std::string> older = read_file(path + ".old"), newer = read_file(path);
    if (!newer) return Error{answer.error().text + " " + newer.error().text};
    std::fprintf(stderr, "motetctl: motet does not run here; this is what %s holds\n", printable(path).c_str());
    return Answer{{"events", {.body = (older ? *older + "\n" : "") + *newer, .age_ms = 0}}};
}

int run_why(const Invocation& invocation) {
    const Arguments given = parse(invocation.words, {{"all"}, {"hours", true}, {"help"}});
    if (given.has("help")) return std::fputs(kHelp, stdout), kOk;
    const std::string hours = given.value("hours", "24");
    const bool number = !hours.empty() && hours.size() <= 5 && hours.find_first_not_of("0123456789") == std::string::npos;
    if (!given.refused.empty() || !number) return std::fputs(kHelp, stderr), kUsage;
    const std::vector<std::string>& files = given.operands;
    std::vector<History> histories;
    Names names;
    Result<Answer> status = ask(invocation.runtime_dir, "status", invocation.limit_ms);
    const Result<Answer> events = status || files.empty() ? events_here(invocation) : status;
    Present present{.time_ms = std::int64_t{std::time(nullptr)} * 1000, .hours = std::stoi(hours)};
    if (events) {
        const Json membership = status ? section(*status, "membership") : members_at_rest();
        present.down = !status;
        if (const Json quorum = status ? section(*status, "quorum") : Json(); quorum.is_object()) present.quorum = quorum;
        for (const Json& member : list_of(membership, "members")) names[number_of(member, "id")] = text_of(member, "name");
        const auto body = events->find("events");
        add(histories, "this node", body == events->end() ? "" : body->second.body, number_of(membership, "node"));
        if (given.has("all")) ask_members(histories, invocation);
    } else if (given.has("all") && geteuid() != 0) {
        ask_members(histories, invocation);  // the agents use sudo, here too
        if (files.empty() && std::ranges::all_of(histories, &History::silent)) return kNothing;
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
    const std::string out = explain(histories, names, present);
    return std::fputs(out.c_str(), stdout) < 0 || std::fflush(stdout) != 0 ? kNothing : kOk;
}

}  // namespace motet::ctl
