#include "tools/motetctl/view/members.h"

#include <algorithm>
#include <cstdlib>

#include "libs/base/text.h"
#include "libs/health/pages.h"
#include "tools/motetctl/fields.h"
#include "tools/motetctl/request.h"

namespace motet::ctl {
namespace {

constexpr int kRoundLimitMs = 10'000;  // motet-admin ends its round before

Told ask_members(const Invocation& invocation, const char* request) {
    constexpr std::string_view kNode = "node";
    Told told;
    Result<Answer> answer = ask(invocation.runtime_dir, request, std::max(invocation.limit_ms, kRoundLimitMs));
    if (!answer) {
        const Result<Answer> members = ask(invocation.runtime_dir, "members", invocation.limit_ms);
        const auto page = health::read<status::Membership>(members ? section(*members, "membership") : Json());
        for (const status::Membership::Member& member : page.members)
            if (member.state == "joined" && member.id != page.node)
                told.emplace(member.id, Error{"this node runs Motet 0.8, or its motet-admin has failed"});
        return told;
    }
    for (auto& [name, section] : *answer)
        if (name.starts_with(kNode))
            told.emplace(
                std::strtoul(&name[kNode.size()], nullptr, 10),
                section.age_ms < 0 ? Result<std::string>(Error{printable(section.body)}) : std::move(section.body));
    return told;
}

}  // namespace

Told summaries_of_members(const Invocation& invocation) { return ask_members(invocation, "summaries-of-members"); }

Told events_of_members(const Invocation& invocation) { return ask_members(invocation, "events-of-members"); }

}  // namespace motet::ctl
