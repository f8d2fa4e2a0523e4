// The events of the ring that people alert on, in the words that watchers of Corosync's log match. Those words are an
// interface: docs/guide/migration.md lists them. A line that begins with a subsystem in brackets is tagged "corosync".
#pragma once
#include <set>
#include <span>
#include <utility>
#include <vector>

#include "libs/config/totem_settings.h"
#include "membership/node/node.h"
#include "membership/transport/transport.h"

namespace motet {

class WatchedLines {
public:
    static void on_start(config::Transport transport);
    static void on_late_wakeup(Duration late);
    // `announced`: those who have left said so.
    void on_event(const node::Event& event, bool announced);
    void look_at_token(const totem::Totem& totem, const config::TotemSettings& settings, Instant now);
    void look_at_links(std::span<const transport::LinkState> links);

private:
    void tell_failure();

    std::set<std::pair<NodeId, unsigned>> up_;  // peer and link
    std::vector<NodeId> left_;
    Instant late_token_{};  // the arrival after which a late one was told
    std::uint64_t losses_ = 0;
    bool failure_told_ = false;  // since the last ring
};

}  // namespace motet
