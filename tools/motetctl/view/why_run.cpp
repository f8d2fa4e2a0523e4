#include "tools/motetctl/view/why_run.h"

#include <unistd.h>

#include <algorithm>
#include <cstdio>
#include <ranges>

#include "libs/base/event_files.h"
#include "libs/base/format.h"
#include "libs/config/totem_settings.h"
#include "tools/motetctl/change/survey.h"
#include "tools/motetctl/config/reading.h"
#include "tools/motetctl/files.h"
#include "tools/motetctl/remote/pacemaker_tools.h"
#include "tools/motetctl/remote/sessions.h"
#include "tools/motetctl/view/journal.h"
#include "tools/motetctl/view/members.h"
#include "tools/motetctl/view/why.h"
#include "tools/motetctl/view/why_files.h"

namespace motet::ctl {
namespace {

constexpr int kOk = 0, kNothing = 1, kUsage = 2;
constexpr std::chrono::seconds kFencerLimit{3};

void ask_over_ssh(Reader& reader, const Invocation& invocation) {
    Sessions sessions(invocation, false);
    const Result<change::Survey> survey = change::Survey::take(sessions, {});
    if (!survey) return;
    std::vector<change::Reply> replies = survey->ask_each(sessions, change::act::CollectEvents{}, "Asking the nodes");
    for (std::size_t i = reader.histories.size(); i < replies.size(); ++i) {
        const change::Machine& one = (*survey)[survey->all()[i]];
        const std::string host = i == 0 ? "this node" : one.host.value_or(one.node.first_address());
        if (replies[i].error.empty()) {
            change::Files& files = replies[i].files;
            reader.add(
                {.place = host, .events = files["events"], .fencing = files["fencing"], .warnings = files["warnings"]},
                one.seen.running ? one.seen.id : one.node.id);
            continue;
        }
        std::fprintf(stderr, "motetctl: node %u (%s) was not asked over ssh: %s\n", one.node.id, one.called().c_str(),
                     printable(replies[i].error).c_str());
        reader.histories.push_back({.node = one.node.id, .place = host, .events = {}, .silent = true});
    }
}

void complain_of(const std::string& text) { std::fprintf(stderr, "motetctl: %s\n", printable(text).c_str()); }

// For the members whose events have not come from a file or over ssh.
void ask_over_ring(Reader& reader, Present& present, const Invocation& invocation) {
    const auto has = [&](std::int64_t node) {
        return std::ranges::any_of(reader.histories, [&](const History& one) { return one.node == node && !one.silent; });
    };
    const auto lacking = [&] { return !std::ranges::all_of(std::views::keys(reader.names), has); };
    for (const auto& [node, events] : lacking() ? events_of_members(invocation) : Told()) {
        if (has(node)) continue;
        const std::size_t faults = reader.faults.size();
        if (events && !reader.add({.place = formatted("node {}", node), .events = *events}, node).events.empty()) {
            std::erase_if(reader.histories, [&](const History& one) { return one.node == node && one.silent; });
            // The reader goes on as with a node that could not be asked, for the time that is missing.
            reader.histories.back().silent = !events->starts_with('\n');
            if (reader.histories.back().silent) present.unasked[node] = "only its newest events have come";
            present.lacks_journals = !invocation.given.has("all");
        } else {
            if (events) reader.histories.pop_back();
            present.unasked[node] = events ? "its answer cannot be understood" : events.error().text;
        }
        reader.faults.resize(faults);  // as with this node's own file
    }
    for (const std::int64_t node : std::views::keys(reader.names))
        if (!has(node)) present.unasked.try_emplace(node, "outside this node's ring");
}

// This node, and with --all the others. Returns whether any has answered.
bool ask_nodes(Reader& reader, Present& present, const Invocation& invocation) {
    const bool all = invocation.given.has("all");
    const Result<Answer> status = ask(invocation.runtime_dir, "status", invocation.limit_ms);
    const Result<Answer> events = status || invocation.given.operands.empty() ? events_here(invocation) : status;
    if (!events && (!all || geteuid() == 0)) return complain_of(events.error().text), false;
    if (events) {
        const Json membership = status ? section(*status, "membership") : members_at_rest();
        present.down = !status;
        if (const Json quorum = status ? section(*status, "quorum") : Json(); quorum.is_object()) present.quorum = quorum;
        if (membership.contains("wait")) present.wait = text_of(membership["wait"], "text");
        present.has_bad_links = membership.contains("parts");
        reader.add_names(membership);
        const std::string body = events->contains("events") ? events->at("events").body : "";
        const std::string fencing = fencing_history(invocation), warnings = journal_warnings(invocation);
        reader
            .add({.place = "this node", .events = body, .fencing = fencing, .warnings = warnings},
                 number_of(membership, "node"))
            .down = events->contains("down");
        // A power cut may have left half a line in the node's own file, which is no fault.
        if (!reader.histories.front().events.empty()) reader.faults.clear();
    }
    if (all) ask_over_ssh(reader, invocation);  // the agents use sudo, here too
    present.time_ms = std::int64_t{std::time(nullptr)} * 1000;
    return !std::ranges::all_of(reader.histories, &History::silent);
}

}  // namespace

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

Result<Answer> events_here(const Invocation& invocation) {
    Result<Answer> answer = ask(invocation.runtime_dir, "events", invocation.limit_ms);
    // Another node of this machine has the usual state directory.
    const bool elsewhere = invocation.runtime_dir != MOTET_RUNDIR && secure_getenv("MOTET_STATE_DIR") == nullptr;
    if (answer || elsewhere || !is_down(invocation.runtime_dir)) return answer;
    const std::string path = state_dir_at_rest() + "/events.log";
    const Result<std::string> older = read_state_file(path + ".old"), newer = read_state_file(path);
    if (!newer) return Error{formatted("{} {}", answer.error().text, newer.error().text)};
    std::fprintf(stderr, "motetctl: motet does not run here; this is what %s holds\n", printable(path).c_str());
    const std::string both = older ? formatted("{}\n{}", *older, without_copies(*newer, *older)) : *newer;
    return Answer{{"events", {.body = both, .age_ms = 0}}, {"down", {}}};
}

// The Pacemaker of a machine uses the node in the usual directory.
std::string fencing_history(const Invocation& invocation) {
    if (invocation.runtime_dir != MOTET_RUNDIR) return "";
    const Result<std::string> xml =
        pacemaker::tool({"stonith_admin", "--history", "*", "--verbose", "--output-as=xml"}, kFencerLimit);
    return xml ? *xml : "";
}

int run_why(const Invocation& invocation) {
    const Arguments& given = invocation.given;
    const std::string hours = given.value("hours", "24");
    const bool number = !hours.empty() && hours.size() <= 5 && hours.find_first_not_of("0123456789") == std::string::npos;
    if (!number) return bad_usage(invocation, formatted("--hours {}: a whole number up to 99999 is needed", hours));
    Reader files, nodes;
    bool report = false;
    for (const std::string& name : given.operands) {
        const Result<bool> read = read_operand(name, files);
        if (!read) return complain_of(read.error().text), kUsage;
        report |= *read;
    }
    // A report, or without an answer the first file, takes this node's place.
    Present present{.hours = std::stoi(hours), .verbose = given.has("verbose")};
    if (!report && !ask_nodes(nodes, present, invocation) && given.operands.empty()) return kNothing;
    const bool runs_here = !nodes.histories.empty() && !present.down;
    std::ranges::move(files.histories, std::back_inserter(nodes.histories));
    std::ranges::move(files.faults, std::back_inserter(nodes.faults));
    nodes.names.merge(files.names);
    if (runs_here && !given.has("local")) ask_over_ring(nodes, present, invocation);
    std::ranges::for_each(nodes.faults, complain_of);
    if (std::ranges::all_of(nodes.histories, [](const History& one) { return one.events.empty(); })) return kNothing;
    for (const History& one : nodes.histories)
        if (one.node == 0 && !one.events.empty())
            complain_of(one.place + ": these events do not say whose they are; use motetctl why --all");
    // The first one gives the clock, and the present state.
    if (report) std::ranges::stable_partition(nodes.histories, [](const History& one) { return !one.events.empty(); });
    const std::string out = invocation.json ? dumped(explain_as_json(nodes.histories, nodes.names, present)) + "\n"
                                            : explain(nodes.histories, nodes.names, present);
    return std::fputs(out.c_str(), stdout) < 0 || std::fflush(stdout) != 0 || !nodes.faults.empty() ? kNothing : kOk;
}

}  // namespace motet::ctl
