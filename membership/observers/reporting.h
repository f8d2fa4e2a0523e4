// What the membership process tells of itself: log lines, events and its status pages.
#pragma once
#include <string>
#include <vector>

#include "libs/metrics/status_page.h"
#include "libs/metrics/values.h"
#include "membership/observers/evidence/recorder.h"
#include "membership/observers/heard.h"
#include "membership/observers/parts_watch.h"
#include "membership/observers/status.h"
#include "membership/observers/status_values.h"
#include "membership/observers/wait_lines.h"
#include "membership/observers/watched_lines.h"
#include "membership/process/outbox.h"

namespace motet {

class Reporting {
public:
    // `page`: the mapped status page. `unenforced`: what this machine has not allowed at the start.
    Reporting(const config::TotemSettings& settings, const node::Node& node, const node::MemberLog& members,
              const transport::Transport& transport, const WitnessContact& witness, Outbox& outbox,
              evidence::Interfaces& interfaces, void* page, std::vector<std::string> unenforced)
        : settings_(settings),
          node_(node),
          members_(members),
          transport_(transport),
          witness_(witness),
          outbox_(outbox),
          status_(page, metrics::kStatusArea),
          values_(metrics::values_area(page)),
          unenforced_(std::move(unenforced)),
          evidence_(settings, node, transport, heard_, interfaces) {}

    void on_frame(ByteView frame, Instant now) { heard_.note(frame, now); }
    // The loop goes to sleep, and is to turn again at this time at the latest.
    void expect_turn(Instant at) { expected_ = at; }
    void note_late_wakeup(Instant now);
    // `failure`: why the new configuration is not in force, or empty.
    void on_configuration(std::string failure);
    void log_events(const node::Node::Departed& departed, const std::vector<node::Event>& events, Instant now);
    void on_parting(const detector::Choice& choice);
    // To be called several times a second.
    void publish(std::vector<std::string> late_workers, Instant now);
    void log_end() const;
    void dump() const;

private:
    void tell_departure(NodeId node, wire::Departure departure, const std::string& detail, Instant now);
    bool is_silent(NodeId node, Instant now) const;
    void tell_departures(Instant now);
    void tell_of_parts();
    void tell_of_wait(Instant now);
    void write_pages(Instant now);

    const config::TotemSettings& settings_;
    const node::Node& node_;
    const node::MemberLog& members_;
    const transport::Transport& transport_;
    const WitnessContact& witness_;
    Outbox& outbox_;

    metrics::StatusWriter status_;
    metrics::ValueWriter values_;
    StatusValues status_values_;
    std::vector<std::string> unenforced_, late_workers_;
    std::string not_in_force_, status_text_;
    Instant pages_due_, pages_at_;

    EarlyWarnings warnings_;
    LateWakeups late_;
    Instant expected_;
    WatchedLines watched_lines_;
    Heard heard_;
    evidence::Recorder evidence_;
    LongWaits long_waits_;
    PartsWatch parts_;
    std::vector<NodeId> unexplained_;  // They have left the ring, and have not said why.
    Instant explain_until_;
    bool announced_ = false;     // A leave had come when they left.
    Instant formed_at_;          // of the present ring
    totem::State told_state_{};  // in a debug line
    bool ready_sent_ = false;
    Instant disk_told_;
};

}  // namespace motet
