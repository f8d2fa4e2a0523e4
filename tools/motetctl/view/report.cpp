// motetctl report: what somebody who is asked for help wants to see, from all nodes, without a key.
#include <unistd.h>

#include "libs/base/format.h"
#include "libs/base/version.h"
#include "tools/motetctl/change/survey.h"
#include "tools/motetctl/commands.h"
#include "tools/motetctl/fields.h"
#include "tools/motetctl/files.h"
#include "tools/motetctl/programs.h"
#include "tools/motetctl/remote/agent.h"
#include "tools/motetctl/remote/sessions.h"
#include "tools/motetctl/view/archives.h"

namespace motet::ctl {
namespace {

constexpr int kOk = 0, kFailed = 1;
constexpr std::size_t kPartsMax = 32;

std::string default_name() {
    std::string stamp = when(std::int64_t{std::time(nullptr)} * 1000).substr(0, sizeof "2000-01-01 00:00:00" - 1);
    std::erase_if(stamp, [](char c) { return c == '-' || c == ':'; });
    std::ranges::replace(stamp, ' ', '-');
    return formatted("motet-report-{}.tar.gz", stamp);
}

// The names come from other machines.
Status add_parts(const change::Reply& reply, const std::string& folder, FileTexts& files) {
    if (!reply.error.empty()) return Error{reply.error};
    if (reply.files.size() > kPartsMax) return Error{"its answer cannot be understood"};
    files[folder] = "";
    // Another release may keep back less.
    const auto release = reply.files.find("version");
    const bool is_ours = release != reply.files.end() && release->second.ends_with(formatted(" {}\n", version()));
    for (const auto& [name, contents] : reply.files)
        if (is_host(name) && name[0] != '.') files[folder + name] = is_ours ? contents : censored_again(name, contents);
    return Done{};
}

}  // namespace

int run_report(const Invocation& invocation) {
    const Arguments& given = invocation.given;
    const std::string archive = given.operands.empty() ? default_name() : given.operands[0];
    const auto fail = [](const std::string& why) {
        return std::fprintf(stderr, "motetctl report: %s\n", printable(why).c_str()), kFailed;
    };
    if (access(archive.c_str(), F_OK) == 0) return fail(archive + " is there already; name another file");

    Sessions sessions(invocation, false);
    const Result<change::Survey> survey = change::Survey::take(sessions, {});
    if (!survey) return fail(survey.error().text);
    const change::Indexes machines = survey->all();
    const std::vector<change::Reply> replies =
        survey->ask_each(sessions, change::act::CollectReport{}, "Collecting the report");

    const std::string top = "motet-report/";
    FileTexts files{{top, ""}};
    Json nodes = Json::array(), missed = Json::array();
    std::string not_reached;
    for (std::size_t i = 0; i < machines.size(); ++i) {
        const change::Machine& one = (*survey)[machines[i]];
        const Status got =
            add_parts(replies[i],
                      formatted("{}node{}{}/", top, one.node.id, is_host(one.node.name) ? "-" + one.node.name : ""), files);
        (got ? nodes : missed).push_back(one.node.id);
        if (!got) not_reached += formatted("Not reached: {}: {}\n", one.called(), got.error().text);
    }
    if (!not_reached.empty()) files[top + "not-reached"] = not_reached;
    const Result<std::string> bytes = pack(files);
    if (const Status written = bytes ? replace_file(archive, *bytes, 0600) : bytes.error(); !written)
        return fail(written.error().text);
    if (invocation.json)
        std::puts(dumped({{"schema", kSchema}, {"file", archive}, {"nodes", nodes}, {"missed", missed}}).c_str());
    else
        std::printf("%s%s: %s, no key\n", printable_lines(not_reached).c_str(), printable(archive).c_str(),
                    counted(static_cast<std::int64_t>(nodes.size()), "node").c_str());
    return nodes.empty() ? kFailed : kOk;
}

}  // namespace motet::ctl
