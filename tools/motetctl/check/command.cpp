#include "tools/motetctl/check/command.h"

#include "libs/base/text.h"
#include "libs/config/changes.h"
#include "libs/health/health.h"
#include "tools/motetctl/check/look.h"
#include "tools/motetctl/remote/pacemaker.h"
#include "tools/motetctl/remote/surroundings.h"
#include "tools/motetctl/view/layout.h"

namespace motet::ctl {
namespace {

int print(const std::string& text, int status) {
    return std::fputs(text.c_str(), stdout) < 0 || std::fflush(stdout) != 0 ? static_cast<int>(Gravity::unknown) : status;
}

int give_up(const Invocation& invocation, Gravity gravity, const std::string& why) {
    const int code = static_cast<int>(gravity);
    const Json json{{"schema", kSchema}, {"code", code}, {"already", Json::array({why})}, {"failures", Json::array()}};
    return print(invocation.json ? dumped(json) + "\n"
                                 : hanging(gravity == Gravity::critical ? "CRITICAL: " : "UNKNOWN: ", printable(why)),
                 code);
}

}  // namespace

int run_cluster_check(const Invocation& invocation) {
    const Result<Answer> status = ask(invocation.runtime_dir, "status", invocation.limit_ms);
    Result<Answer> file = status ? ask(invocation.runtime_dir, "configuration", invocation.limit_ms) : status;
    const auto snapshot = file ? config::Snapshot::decode(as_bytes((*file)["snapshot"].body)) : file.error();
    if (!snapshot)
        return give_up(invocation, is_down(invocation.runtime_dir) ? Gravity::critical : Gravity::unknown,
                       snapshot.error().text);
    // The pages of such a node are old, or speak of a part that does nothing.
    for (const Trouble& trouble : health::diagnose(*status).troubles) {
        if (trouble.name.row().gravity == Gravity::critical) return give_up(invocation, Gravity::critical, trouble.line());
        if (trouble.name == "ring-forming" || trouble.name == "ring-waits")
            return give_up(invocation, Gravity::unknown, trouble.line());
    }
    const change::Settings settings = change::Settings::of(*snapshot);
    Result<check::Site> site = check::site_in(*status, settings, invocation.given.values("room"));
    if (!site) return bad_usage(invocation, site.error().text), static_cast<int>(Gravity::unknown);
    change::Seen seen;
    seen.id = static_cast<NodeId>(number_of(section(*status, "supervisor"), "node"));
    seen.controllers = nodes_with_pacemaker(*status);
    if (!seen.controllers.empty()) pacemaker::look(seen);
    site->resets_last_of_pair = seen.diskless_sbd && settings.get("quorum.two_node") == "1";
    check::Report report{*site, !seen.controllers.empty(), {}, check::failures_of(*site)};
    if (report.has_pacemaker) check::ask_pacemaker(seen, report);
    return print(invocation.json ? dumped(report.json()) + "\n" : report.text(), report.status());
}

}  // namespace motet::ctl
