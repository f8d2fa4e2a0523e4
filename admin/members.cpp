#include "admin/members.h"

#include <algorithm>

namespace motet::admin {
namespace {

using inquiry::Subject;

std::string section_of(NodeId node, std::string_view text, bool told) {
    return section("node" + std::to_string(node), text, told ? 0 : -1);
}

// Lines travel newest first, so that those have come if the time or the room does not suffice. One that is cut is left out.
std::string reversed(std::string_view text) {
    std::string out;
    for (std::size_t end = text.rfind('\n') + 1; end != 0;) {
        const std::size_t begin = text.substr(0, end - 1).rfind('\n') + 1;
        out += text.substr(begin, end - begin);
        end = begin;
    }
    return out;
}

}  // namespace

Members::Members(loop::Poller& poller, Answers& answers, Requests& requests, std::function<std::string()> events,
                 Instant now)
    : line_(poller, kTag),
      answers_(answers),
      requests_(requests),
      topics_{{{"summaries-of-members", inquiry::Asker(Subject::summary, static_cast<std::uint32_t>(now.ns)),
                inquiry::Teller([&answers] { return answers.summary() + "\n"; })},
               {"events-of-members", inquiry::Asker(Subject::events, static_cast<std::uint32_t>(now.ns)),
                inquiry::Teller([lines = std::move(events)] { return reversed("\n" + lines()); })}}} {}

bool Members::begin(std::string_view request, Instant now) {
    auto* const topic = std::ranges::find(topics_, request, &Topic::request);
    if (topic == topics_.end()) return false;
    if (topic->asker.busy()) return true;
    const status::Membership page = answers_.membership();
    std::vector<NodeId> asked;
    topic->unasked.clear();
    for (const status::Membership::Member& member : page.members) {
        if (member.id == page.node || member.state != "joined") continue;
        if (!page.encrypted)
            topic->unasked += section_of(member.id, "the ring is not encrypted", false);
        else if (!std::ranges::contains(page.told.by, member.id))
            topic->unasked += section_of(member.id, "it runs Corosync or Motet 0.8", false);
        else
            asked.push_back(member.id);
    }
    topic->asker.begin(asked, now);
    return true;
}

void Members::on_ready(Instant now) {
    line_.receive([&](NodeId from, ByteView contents) {
        const std::optional<inquiry::Message> message = inquiry::decode(contents);
        if (!message) return;
        if (const auto* const part = std::get_if<inquiry::Part>(&*message))
            topics_.at(std::to_underlying(part->subject)).asker.on_part(from, *part);
        if (const auto* const ask = std::get_if<inquiry::Ask>(&*message))
            for (const inquiry::Part& part : topics_.at(std::to_underlying(ask->subject)).teller.on_ask(*ask, now))
                line_.send(from, inquiry::encode(part));
    });
}

void Members::on_time(Instant now) {
    for (Topic& topic : topics_) {
        for (const auto& [node, ask] : topic.asker.on_time(now)) line_.send(node, inquiry::encode(ask));
        const std::optional<inquiry::Asker::Texts> texts = topic.asker.take_texts();
        if (!texts) continue;
        std::string answer = std::move(topic.unasked);
        for (const auto& [node, text] : *texts)
            answer += text ? section_of(node, reversed(*text), true)
                           : section_of(node, "it does not answer over the ring", false);
        requests_.finish(topic.request, answer + "end\n", now);
    }
}

Instant Members::deadline() const { return std::min(topics_[0].asker.deadline(), topics_[1].asker.deadline()); }

}  // namespace motet::admin
