// Where motetctl why gets its events: the daemon here, files, and the other nodes over ssh.
#include <unistd.h>

#include <algorithm>
#include <cstdio>
#include <filesystem>
#include <fstream>
#include <sstream>

#include "libs/base/event_files.h"
#include "libs/config/totem_settings.h"
#include "tools/motetctl/change/survey.h"
#include "tools/motetctl/config/reading.h"
#include "tools/motetctl/files.h"
#include "tools/motetctl/programs.h"
#include "tools/motetctl/remote/pacemaker_tools.h"
#include "tools/motetctl/remote/sessions.h"
#include "tools/motetctl/view/why.h"

namespace motet::ctl {
namespace {

constexpr int kOk = 0, kNothing = 1, kUsage = 2;
constexpr std::chrono::seconds kFencerLimit{3}, kUnpackLimit{60};
constexpr std::size_t kEventFileMax = std::size_t{16} << 20;

// Every start of motet says as which node, and so does every ring.
std::int64_t node_of(const std::vector<Json>& events) {
    std::int64_t node = 0;
    for (const Json& event : events) node = number_of(event, "node", node);
    return node;
}

History& add(std::vector<History>& histories, const std::string& place, const std::string& text, std::int64_t node) {
    std::vector<Json> events = events_of(text);
    if (node == 0) node = node_of(events);
    if (events.empty() || node == 0)
        std::fprintf(stderr, "motetctl: %s: %s\n", printable(place).c_str(),
                     events.empty() ? "no events in it" : "these events do not say whose they are; use motetctl why --all");
    const bool down = !flag_of(Json::parse(text, nullptr, false), "running", true);
    return histories.emplace_back(History{.node = node, .place = place, .events = std::move(events), .down = down});
}

void add_names(Names& names, const Json& membership) {
    for (const Json& member : list_of(membership, "members")) names[number_of(member, "id")] = text_of(member, "name");
}

// It may be a pipe.
Status read_events(const std::string& path, std::vector<History>& histories) {
    std::string text(kEventFileMax, '\0');
    text.resize(static_cast<std::size_t>(std::ifstream(path).read(text.data(), std::ssize(text)).gcount()));
    if (text.empty()) return Error{path + ": cannot be read"};
    add(histories, path, text, 0);
    return Done{};
}

bool is_report(const std::string& path) {
    std::error_code ignored;
    return std::filesystem::is_directory(path, ignored) || path.ends_with("gz") || path.ends_with(".tar");
}

// An archive comes from another machine, so nothing of it is unpacked to the disk.
Status read_report(const std::string& path, std::vector<History>& histories, Names& names) {
    namespace fs = std::filesystem;
    std::error_code failure;
    const bool packed = !fs::is_directory(path, failure);
    std::set<fs::path> files;
    if (packed) {
        const Outcome listed = run_one({{"tar", "--force-local", "-tf", path}}, kUnpackLimit);
        if (listed.status != 0) return Error{path + ": cannot be read as an archive: " + listed.complaint()};
        std::istringstream lines(listed.output);
        for (std::string line; std::getline(lines, line);) files.insert(line);
    } else {
        for (fs::recursive_directory_iterator at(path, failure), end; at != end; at.increment(failure)) {
            if (at.depth() == 2) at.disable_recursion_pending();
            if (at->is_regular_file(failure)) files.insert(at->path());
        }
    }
    const auto read = [&](const fs::path& file) -> std::string {
        if (!files.contains(file)) return "";
        if (packed)
            return run_one({{"tar", "--force-local", "--occurrence", "-xOf", path, "--", file}}, kUnpackLimit).output;
        const Result<std::string> text = read_file(file, kEventFileMax);
        return text ? *text : "";
    };
    const std::size_t before = histories.size();
    for (const fs::path& file : files) {
        if (file.filename() != "events.json" || histories.size() >= kNodesMax) continue;
        const Json status = Json::parse(read(file.parent_path() / "status.json"), nullptr, false);
        const Json membership = status.is_object() ? status.value("membership", Json()) : Json();
        add_names(names, membership);
        add(histories, file, read(file), number_of(membership, "node")).fencings =
            fencings_of(read(file.parent_path() / "fencing.xml"));
    }
    if (histories.size() == before) return Error{path + ": has no events.json; give the archive of motetctl report"};
    return Done{};
}

// An older release has no such order, but the command.
void ask_members(std::vector<History>& histories, const Invocation& invocation) {
    Sessions sessions(invocation, false);
    const Result<change::Survey> survey = change::Survey::take(sessions, {});
    if (!survey) return;
    std::vector<change::Reply> replies = survey->ask_each(sessions, change::act::CollectEvents{}, "Asking the nodes");
    for (std::size_t i = histories.size(); i < replies.size(); ++i) {
        const change::Machine& one = (*survey)[survey->all()[i]];
        const std::string host = i == 0 ? "this node" : one.host.value_or(one.node.first_address());
        if (replies[i].failure == change::Reply::Failure::older && is_host(host)) {
            const Outcome said = run_one(over_ssh(host, "--json events"), std::chrono::seconds(10));
            replies[i] = {.error = said.status == 0 ? "" : said.complaint(), .files = {{"events", said.output}}};
        }
        if (replies[i].error.empty()) {
            add(histories, host, replies[i].files["events"], one.seen.running ? one.seen.id : one.node.id).fencings =
                fencings_of(replies[i].files["fencing"]);
            continue;
        }
        std::fprintf(stderr, "motetctl: node %u (%s) was not asked: %s\n", one.node.id, one.called().c_str(),
                     printable(replies[i].error).c_str());
        histories.push_back({.node = one.node.id, .place = host, .events = {}, .silent = true});
    }
}

// The nodes of the file, in the shape in which membership tells them.
}  // namespace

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
    if (!newer) return Error{answer.error().text + " " + newer.error().text};
    std::fprintf(stderr, "motetctl: motet does not run here; this is what %s holds\n", printable(path).c_str());
    const std::string both = older ? *older + "\n" + std::string(without_copies(*newer, *older)) : *newer;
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
    if (!number) return bad_usage(invocation, "--hours " + hours + ": a whole number up to 99999 is needed");
    const std::vector<std::string>& files = given.operands;
    std::vector<History> histories;
    Names names;
    const bool report = std::ranges::any_of(files, is_report);
    Result<Answer> status = report ? Error{} : ask(invocation.runtime_dir, "status", invocation.limit_ms);
    const Result<Answer> events = status || files.empty() ? events_here(invocation) : status;
    Present present{.time_ms = std::int64_t{std::time(nullptr)} * 1000, .hours = std::stoi(hours)};
    if (events) {
        const Json membership = status ? section(*status, "membership") : members_at_rest();
        present.down = !status;
        if (const Json quorum = status ? section(*status, "quorum") : Json(); quorum.is_object()) present.quorum = quorum;
        add_names(names, membership);
        const auto body = events->find("events");
        History& here =
            add(histories, "this node", body == events->end() ? "" : body->second.body, number_of(membership, "node"));
        here.down = events->contains("down");
        here.fencings = fencings_of(fencing_history(invocation));
        if (given.has("all")) ask_members(histories, invocation);
    } else if (report) {
        present.time_ms = 0;
    } else if (given.has("all") && geteuid() != 0) {
        ask_members(histories, invocation);  // the agents use sudo, here too
        if (files.empty() && std::ranges::all_of(histories, &History::silent)) return kNothing;
    } else {
        std::fprintf(stderr, "motetctl: %s\n", events.error().text.c_str());
        if (files.empty()) return kNothing;  // otherwise the first file takes this node's place
        present.time_ms = 0;
    }
    for (const std::string& name : files) {
        if (const Status read = is_report(name) ? read_report(name, histories, names) : read_events(name, histories); !read)
            return std::fprintf(stderr, "motetctl: %s\n", printable(read.error().text).c_str()), kUsage;
    }
    const std::string out =
        invocation.json ? dumped(explain_as_json(histories, names, present)) + "\n" : explain(histories, names, present);
    return std::fputs(out.c_str(), stdout) < 0 || std::fflush(stdout) != 0 ? kNothing : kOk;
}

}  // namespace motet::ctl
