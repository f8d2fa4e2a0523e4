#include "membership/observers/reporting.h"

#include <unistd.h>
#include <algorithm>
#include <cstdio>
#include <ctime>
#include <utility>
#include "libs/base/log.h"
#include "libs/metrics/recorder.h"

namespace motet {
namespace {

// While only counters change, the pages of many links are written less often: so long for each link, and at most.
constexpr Duration kPagesPerLink = milliseconds(60), kPagesEveryMax = milliseconds(1500);
constexpr Duration kTurnMax = milliseconds(100);  // a longer turn of the loop was held up
constexpr Duration kReasonMax = seconds(1);       // after a node has left, for its heartbeat that says why
constexpr Duration kWriteLate = seconds(1);       // for the write that tries the disk

std::string list(std::span<const NodeId> nodes) {
    std::string out;
    for (const NodeId n : nodes) out += (out.empty() ? "" : " ") + std::to_string(n);
    return out.empty() ? "none" : out;
}

std::string hexadecimal(unsigned long long value) {
    char text[20];
    std::snprintf(text, sizeof text, "%llx", value);
    return text;
}

const char* name_of(wire::Departure departure) {
    switch (departure) {
        case wire::Departure::bad_links: return "bad-links";
        case wire::Departure::missing_frames: return "missing-message";
        case wire::Departure::stalled: return "stalled";
        case wire::Departure::disk: return "disk";
        case wire::Departure::late_worker: return "late-worker";
        case wire::Departure::rolled_back: return "rolled-back";
        case wire::Departure::booted: return "booted";
        default: return "unknown";
    }
}

// For the administrator's list of events; as a log line it may be lost.
void tell_event(const std::string& text, const EventFields& fields) {
    metrics::record_text(text);
    control::send_line(control::Type::event, 0, text, fields);
}

}  // namespace

// The kernel gave us the processor too late, or somebody stopped us: others may have counted us out meanwhile.
void Reporting::note_late_wakeup(Instant now) {
    if (expected_ != Instant{} && now > expected_) {
        late_.count(now - expected_);
        evidence_.on_late_wakeup(now - expected_, now);
    }
    if (expected_ != Instant{} && now - expected_ > settings_.token * 4 / 5) {
        timespec t{};
        clock_gettime(CLOCK_REALTIME, &t);
        if (late_.note(now, expected_, settings_.token, std::int64_t{t.tv_sec} * 1000 + t.tv_nsec / 1'000'000)) {
            if (settings_.nodes.size() > 1) warnings_.near_misses.on_pause(late_.last(), now);
            WatchedLines::on_late_wakeup(late_.last());
            MOTET_EVENT(
                warning, evidence::saw("pause").number("lasted_ms", late_.last().ms()),
                "this process was not scheduled for %lld ms, of the %lld ms that a token may take; consider a longer "
                "totem.token",
                static_cast<long long>(late_.last().ms()), static_cast<long long>(settings_.token.ms()));
        }
    }
    expected_ = now;
}

// An orderly stop has lines of its own.
void Reporting::tell_departure(NodeId node, wire::Departure departure, const std::string& detail, Instant now) {
    // The other members can give the node up before its leave arrives here.
    if (departure == wire::Departure::stop && node != settings_.self().id && !announced_)
        tell_event("node " + std::to_string(node) + " was stopped", evidence::saw("stop").number("peers", node));
    if (departure == wire::Departure::stop) warnings_.near_misses.on_stopped(node, explain_until_ - kReasonMax);
    if (departure == wire::Departure::stop || (departure == wire::Departure::unknown && heard_.leave_recent(now))) return;
    if (node != settings_.self().id) warnings_.near_misses.on_lost(node, now);
    const std::string reason = wire::reason_of(departure) + (detail.empty() ? "" : "; " + detail);
    const std::string text =
        (node == settings_.self().id ? "this node" : "node " + std::to_string(node)) + " leaves the ring: " + reason;
    MOTET_LOG(warning, "%s", text.c_str());
    tell_event(text, EventFields(EventKind::view)
                         .number("stepped_aside", node)
                         .text("reason", reason)
                         .text("reason_name", name_of(departure)));
}

// A leave does not say whose it is, so it is not taken for that of a node whose heartbeats have long failed.
bool Reporting::is_silent(NodeId node, Instant now) const {
    const auto peer = node_.heartbeats().peers().find(node);
    return peer != node_.heartbeats().peers().end() && peer->second.heartbeats &&
           now - peer->second.answered_at > settings_.token + settings_.consensus / 2;
}

// The heartbeat with a node's reason can come after the ring that has formed without it.
void Reporting::tell_departures(Instant now) {
    const detector::Peers& peers = node_.heartbeats().peers();
    std::erase_if(unexplained_, [&](NodeId id) {
        const auto peer = peers.find(id);
        if (peer == peers.end() || now > explain_until_) return true;
        const detector::Report& report = peer->second.report;
        if (report.departure == wire::Departure::none && report.departed_at <= formed_at_) return false;
        tell_departure(id, report.last_departure, {}, now);
        return true;
    });
}

void Reporting::on_parting(const detector::Choice& choice) {
    if (parts_.on_parting(choice)) tell_of_parts();
}

void Reporting::tell_of_parts() {
    const std::optional<detector::Choice>& told = parts_.told();
    if (!told) return;
    std::vector<NodeId> ends;
    for (const auto& [low, high] : told->bad_links) ends.insert(ends.end(), {low, high});
    const std::string text = describe(*told);
    MOTET_LOG(warning, "%s", text.c_str());
    tell_event(text, EventFields(EventKind::view).numbers("chosen", told->best).numbers("bad_links", ends));
    pages_due_ = {};
}

void Reporting::tell_of_wait(Instant now) {
    const Instant doubted = node_.under_sbd() && node_.disk_doubted_since() != 0 ? node_.disk_doubted_at() : kNever;
    if (doubted <= now - kWriteLate && std::exchange(disk_told_, doubted) != doubted)
        MOTET_LOG(error,
                  "this node has lost peers or quorum, and its state directory takes no write: until it does, sbd gets "
                  "no answer without a new quorum, and may reset this machine");
    const node::Node::Wait wait = node_.wait(now);
    const bool lasted = long_waits_.lasts();
    if (long_waits_.is_news(wait, now)) {
        const std::string text = describe(wait, settings_.self().id, now);
        MOTET_LOG(notice, "%s", text.c_str());
        tell_event(text,
                   EventFields(EventKind::view).number("waits_for", wait.node).number("wait_ms", (wait.until - now).ms()));
    }
    if (lasted || long_waits_.lasts()) pages_due_ = now;
}

void Reporting::log_events(const node::Node::Departed& departed, const std::vector<node::Event>& events, Instant now) {
    if (now - expected_ > kTurnMax) note_late_wakeup(now);
    watched_lines_.look_at_token(node_.totem(), settings_, now);
    tell_departures(now);
    if (const totem::State state = node_.totem().state(); state != std::exchange(told_state_, state)) {
        MOTET_LOG(debug, "totem: %s", node_.totem().describe().c_str());
    }
    if (departed.reason != wire::Departure::none)
        tell_departure(settings_.self().id, departed.reason, departed.detail, now);
    for (const node::Event& e : events) {
        watched_lines_.on_event(e, heard_.leave_recent(now));
        const auto seq = static_cast<unsigned long long>(e.ring.seq);
        switch (e.kind) {
            case node::Event::Kind::transitional:
                if (!e.left.empty()) {
                    MOTET_LOG(notice, "ring %u.%llx: left: %s", e.ring.rep, seq, list(e.left).c_str());
                    warnings_.near_misses.on_member_left();
                    announced_ = heard_.leave_recent(now);
                    for (const NodeId node : e.left)
                        if (!announced_ || is_silent(node, now)) warnings_.near_misses.on_lost(node, now);
                    evidence_.on_departure(announced_, now);
                    unexplained_ = e.left;
                    explain_until_ = now + kReasonMax;
                    tell_departures(now);
                    tell_event(std::to_string(e.left.size()) + " left: " + heard_.why_left(e.left, now),
                               EventFields(EventKind::view)
                                   .numbers("left", e.left)
                                   .numbers("silent_ms", heard_.silent_ms(e.left, now))
                                   .flag("announced", announced_));
                }
                break;
            case node::Event::Kind::regular: {
                formed_at_ = now;
                const std::string ring = std::to_string(e.ring.rep) + "." + hexadecimal(seq);
                MOTET_LOG(notice, "ring %u.%llx: members: %s; joined: %s", e.ring.rep, seq, list(e.members).c_str(),
                          list(e.joined).c_str());
                tell_event("ring " + ring + ": " + std::to_string(e.members.size()) + " members: " + list(e.members) +
                               "; joined: " + list(e.joined),
                           evidence_.on_ring(e.members)
                               .text("ring", ring)
                               .numbers("members", e.members)
                               .numbers("joined", e.joined));
                break;
            }
            case node::Event::Kind::synchronised:
                MOTET_LOG(info, "ring %u.%llx: synchronised", e.ring.rep, seq);
                if (!ready_sent_) outbox_.send(control::header_of(control::Type::ready));
                ready_sent_ = true;
                break;
        }
        pages_due_ = now;
    }
    const totem::Totem& totem = node_.totem();
    warnings_.near_misses.look_at_token(totem.state() == totem::State::operational && totem.members().size() > 1,
                                        totem.counters().token_received_at, settings_.token, now);
}

void Reporting::on_configuration(std::string failure) {
    not_in_force_ = std::move(failure);
    evidence_.on_configuration();
    pages_due_ = {};
}

void Reporting::publish(std::vector<std::string> late_workers, Instant now) {
    late_workers_ = std::move(late_workers);
    tell_of_wait(now);
    if (parts_.look(node_.heartbeats().link_map().choice(), (settings_.token + settings_.consensus) / 2, now))
        tell_of_parts();
    const std::span<const transport::LinkState> links = transport_.links();
    watched_lines_.look_at_links(links);
    evidence_.look(now);
    warnings_.look(node_, links, settings_.token + settings_.consensus, now);
    const bool news = node_.totem().state() != totem::State::operational ||
                      std::ranges::any_of(links, [this](const auto& link) { return link.changed > pages_at_; });
    if (news || now >= pages_due_) write_pages(now);
    status_.publish(status_text_, now.ns);  // also if it is the same: the supervisor sees by it that this process runs
}

void Reporting::write_pages(Instant now) {
    pages_at_ = now;
    pages_due_ = now + std::min(kPagesPerLink * static_cast<std::int64_t>(transport_.links().size()), kPagesEveryMax);
    status_text_ = status_json(settings_, node_, transport_, members_, witness_, unenforced_, late_workers_, not_in_force_,
                               warnings_, parts_, now);
    values_.begin();
    status_values_.write(values_, settings_, node_, transport_, now);
    late_.write(values_);
    values_.u32(
        "stats.worker.membership.troubles",
        (not_in_force_.empty() ? 0U : 1U) + static_cast<std::uint32_t>(witness_.troubles().size() + late_workers_.size()) +
            (settings_.families.empty() ? 0U : 1U) + (node_.totem().state() == totem::State::operational ? 0U : 1U));
    values_.u32("stats.worker.membership.pid", static_cast<std::uint32_t>(getpid()));
    values_.commit(now.ns);
}

void Reporting::log_end() const {
    if (!node_.totem().all_sent())
        MOTET_LOG(warning, "node %u leaves without having sent all its messages: the ring does not turn",
                  settings_.self().id);
    MOTET_LOG(notice, "node %u has left ring %u.%llx", settings_.self().id, node_.totem().ring().rep,
              static_cast<unsigned long long>(node_.totem().ring().seq));
}

void Reporting::dump() const {
    MOTET_LOG(notice, "totem: %s", node_.totem().describe().c_str());
    MOTET_LOG(notice, "synchronisation: %s", node_.sync().describe().c_str());
}

}  // namespace motet
