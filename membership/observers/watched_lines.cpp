#include "membership/observers/watched_lines.h"

#include <string>

#include "libs/base/log.h"

namespace motet {
namespace {

// Without its place in the source, which would stand before the subsystem; no warning, which would be a second event.
void write_watched(const std::string& line) { log::write(log::Level::notice, "%s", line.c_str()); }

std::string labelled(const char* label, const std::vector<NodeId>& nodes) {
    std::string out = nodes.empty() ? "" : label;
    for (const NodeId node : nodes) out += " " + std::to_string(node);
    return out;
}

}  // namespace

void WatchedLines::on_start(config::Transport transport) {
    write_watched(std::string("[TOTEM ] Initializing transport (") + config::name(transport) + ").");
}

void WatchedLines::on_late_wakeup(Duration late) {
    write_watched("[MAIN  ] Corosync main process was not scheduled for " + std::to_string(late.ms()) + " ms");
}

void WatchedLines::tell_failure() {
    if (!std::exchange(failure_told_, true)) write_watched("[TOTEM ] A processor failed, forming new configuration.");
}

void WatchedLines::on_event(const node::Event& event, bool announced) {
    if (event.kind == node::Event::Kind::transitional) {
        left_ = event.left;
        if (!left_.empty() && !announced) tell_failure();  // the failure detector may be ahead of the token's timer
    } else if (event.kind == node::Event::Kind::regular) {
        const std::string changes = labelled(" joined:", event.joined) + labelled(" left:", std::exchange(left_, {}));
        log::write(log::Level::notice, "[TOTEM ] A new membership (%u.%llx) was formed. Members%s", event.ring.rep,
                   static_cast<unsigned long long>(event.ring.seq), changes.c_str());
        write_watched("[QUORUM] Members[" + std::to_string(event.members.size()) + labelled("]:", event.members));
        failure_told_ = false;
    }
}

void WatchedLines::look_at_token(const totem::Totem& totem, const config::TotemSettings& settings, Instant now) {
    const totem::Counters& counters = totem.counters();
    const std::uint64_t losses = counters.token_losses_in[static_cast<std::size_t>(totem::State::operational)];
    if (std::exchange(losses_, losses) != losses) tell_failure();
    if (settings.token_warning == 0 || totem.state() != totem::State::operational || totem.members().size() < 2) return;
    const Duration waited = now - counters.token_received_at;
    if (waited < settings.token * settings.token_warning / 100 || late_token_ == counters.token_received_at) return;
    late_token_ = counters.token_received_at;
    write_watched("[TOTEM ] Token has not been received in " + std::to_string(waited.ms()) + " ms");
}

void WatchedLines::look_at_links(std::span<const transport::LinkState> links) {
    for (const transport::LinkState& link : links) {
        const bool changed =
            link.connected ? up_.insert({link.peer, link.link}).second : up_.erase({link.peer, link.link}) != 0;
        if (!changed) continue;
        const std::string host = "host: " + std::to_string(link.peer), where = host + " link: " + std::to_string(link.link);
        write_watched(link.connected ? "[KNET  ] rx: " + where + " is up" : "[KNET  ] link: " + where + " is down");
        if (const auto other = up_.lower_bound({link.peer, 0}); other == up_.end() || other->first != link.peer)
            write_watched("[KNET  ] host: " + host + " has no active links");
    }
}

}  // namespace motet
