#include "tools/motetctl/change/follow.h"

#include <fcntl.h>
#include <sys/file.h>
#include <sys/stat.h>

#include <thread>

#include "libs/base/text.h"
#include "libs/base/unique_fd.h"
#include "libs/health/pages.h"
#include "libs/wire/fencers.h"
#include "tools/motetctl/change/commands.h"
#include "tools/motetctl/fields.h"
#include "tools/motetctl/lock/groups.h"
#include "tools/motetctl/remote/pacemaker_status.h"
#include "tools/motetctl/remote/pacemaker_tools.h"
#include "tools/motetctl/request.h"

namespace motet::ctl {
namespace {

using change::kServingResource;
using change::Words;
using pacemaker::Cib;
using pacemaker::tool;

constexpr std::chrono::seconds kStartLimit{30};

// No failure of it is recovered or fenced, and where it cannot run the other resource runs without it. The rule lets it run
// in a cluster that is not symmetric.
std::string configuration_for(const std::string& resource, bool primary) {
    return formatted(
        "<configuration><resources><primitive id='{0}' class='ocf' provider='motet' type='serving'>"
        "<meta_attributes id='{0}-meta'><nvpair id='{0}-critical' name='critical' value='false'/>"
        "<nvpair id='{0}-stickiness' name='resource-stickiness' value='0'/>"
        "<nvpair id='{0}-priority' name='priority' value='0'/></meta_attributes><operations>"
        "<op id='{0}-start' name='start' interval='0' timeout='20s' on-fail='ignore'/>"
        "<op id='{0}-stop' name='stop' interval='0' timeout='20s' on-fail='ignore'/>"
        "<op id='{0}-probe' name='monitor' interval='0' timeout='20s' on-fail='ignore'/>"
        "<op id='{0}-monitor' name='monitor' interval='10s' timeout='20s' on-fail='ignore'/>"
        "</operations></primitive></resources><constraints>"
        "<rsc_colocation id='{0}-with' rsc='{0}' with-rsc='{1}' with-rsc-role='{2}' score='INFINITY'/>"
        "<rsc_location id='{0}-anywhere' rsc='{0}'><rule id='{0}-rule' score='0'>"
        "<expression id='{0}-nodes' attribute='#kind' operation='eq' value='cluster'/></rule></rsc_location>"
        "</constraints></configuration>",
        kServingResource, resource, primary ? "Promoted" : "Started");
}

// Only the ids of the CIB get into the XML.
Result<std::string> configuration_in(const Cib& cib, const std::string& name) {
    if (const auto copied = cib.copied.find(name); copied != cib.copied.end()) {
        if (copied->second.promotable) return configuration_for(copied->second.id, true);
        return Error{name + " runs on several nodes and has no primary; name a resource that runs on one"};
    }
    const auto is_service = [&](const Cib::Primitive& one) {
        return (one.id == name || one.group == name) && one.standard != "stonith";
    };
    if (name.empty() || std::ranges::none_of(cib.primitives, is_service) || name == kServingResource)
        return Error{name + " is no service of Pacemaker; motetctl cluster status lists them"};
    return configuration_for(name, false);
}

// The nodes that claim the preference.
Words serving_in(const Answer& answer) {
    const auto ring = health::read<status::Membership>(section(answer, "membership"));
    Words names;
    for (const status::Cpg::Group& group : health::read<status::Cpg>(section(answer, "cpg")).groups)
        for (const status::Membership::Member& member : ring.members)
            if (group.name == wire::Fencers::kServingGroup &&
                std::ranges::contains(group.members, member.id, &status::Cpg::Member::node))
                names.push_back(member.name.empty() ? member.address : member.name);
    return names;
}

// Pacemaker has to be at rest too, as the agent may still run beside the resource that was followed before.
Result<Words> await_claims(const Invocation& invocation, std::size_t count) {
    for (const auto until = std::chrono::steady_clock::now() + kStartLimit;;) {
        (void)tool({"crm_resource", "--wait", "--timeout=5s"});
        std::this_thread::sleep_for(std::chrono::seconds(1));
        const Result<Answer> answer = ask(invocation.runtime_dir, "status", invocation.limit_ms);
        if (!answer) return answer.error();
        if (const Words names = serving_in(*answer); names.size() == count) return names;
        if (std::chrono::steady_clock::now() > until)
            return Error{formatted(
                "{} does not {}; see crm_mon -1 -r", kServingResource,
                count == 0 ? "stop" : "run yet, and will as soon as that resource runs on a node with this release")};
    }
}

Status can_follow(const Invocation& invocation) {
    const Result<Answer> answer = ask(invocation.runtime_dir, "status", invocation.limit_ms);
    if (!answer) return answer.error();
    const auto witness = health::read<status::Membership>(section(*answer, "membership")).witness_state;
    if (!witness) return Error{"this cluster has no witness; see motetctl witness add"};
    if (!witness->heeds_serving)
        return Error{"the witness does not answer, or is of 0.8 and has to be upgraded; see motetctl status"};
    if (!tool({"crm_resource", "--show-metadata=ocf:motet:serving"}))
        return Error{"Pacemaker does not find the agent ocf:motet:serving; install Motet's package on every node"};
    return Done{};
}

}  // namespace

int run_witness_follow(const Invocation& invocation) {
    using Kind = change::Verdict::Kind;
    const bool off = invocation.given.has("off");
    const Words& names = invocation.given.operands;
    if (off != names.empty()) return bad_usage(invocation, "give either RESOURCE or --off");
    const Status able = off ? Done{} : can_follow(invocation);
    const Result<Cib> cib = able ? pacemaker::read_output(pacemaker::read_cib, {"cibadmin", "--query"}) : able.error();
    if (!cib) return tell_outcome(invocation, {Kind::refused, cib.error().text});
    if (off && !std::ranges::contains(cib->primitives, kServingResource, &Cib::Primitive::id))
        return tell_outcome(invocation, {});
    const Result<std::string> xml = off ? std::string() : configuration_in(*cib, names[0]);
    const Result<std::string> changed =
        !xml  ? xml
        : off ? tool({"cibadmin", "--delete-all", "--force",
                      formatted("--xpath=/cib/configuration//*[@id='{0}' or @rsc='{0}']", kServingResource)})
              : tool({"cibadmin", "--modify", "--allow-create", "--scope=configuration", "--xml-text=" + *xml});
    if (!changed) return tell_outcome(invocation, {Kind::refused, changed.error().text});
    const Result<Words> serving = await_claims(invocation, off ? 0 : 1);
    if (!serving) return tell_outcome(invocation, {Kind::unfinished, serving.error().text});
    return tell_outcome(
        invocation, {},
        off ? "The witness follows no resource."
            : formatted("The witness prefers the half in which {} runs, now that of {}.", names[0], joined(*serving)));
}

// The agent starts this again at each of its monitors, in case that it has ended with a worker.
int run_witness_serve(const Invocation& invocation) {
    const UniqueFd file(open(invocation.given.operands[0].c_str(), O_RDONLY | O_CLOEXEC));
    if (!file || flock(file.get(), LOCK_EX | LOCK_NB) != 0) return file ? 0 : 1;
    const auto exists = [&file] {
        struct stat state{};
        return fstat(file.get(), &state) == 0 && state.st_nlink != 0;
    };
    const Status good = lock::stay_in(invocation.runtime_dir, std::string(wire::Fencers::kServingGroup), exists);
    if (!good) std::fprintf(stderr, "motetctl: %s\n", good.error().text.c_str());
    return good ? 0 : 1;
}

}  // namespace motet::ctl
