// What the record of one node says of the end of one ring. It goes by the order of that node's events and by its own clock,
// so clocks that differ change nothing.
#pragma once
#include "tools/motetctl/incidents/history.h"

namespace motet::ctl::incidents {

struct Account {
    enum class End : std::uint8_t {
        none,        // the node is still in the ring, or has entered another one without a loss
        lost_peers,  // and ran on
        stopped,
        killed,
        hung,
        broken_off,  // the record ends without a word
    };
    enum class Contact : std::uint8_t { unknown, answering, lossy, unanswering, silent };

    const Record* record = nullptr;
    const Stay* stay = nullptr;
    End end = End::none;
    std::size_t at = 0;  // the event that says so, or the last one
    Nodes left = {};
    Nodes parted = {};              // these left with the others, though they answered, and are in the next ring
    Nodes stopped = {};             // these have said so in a heartbeat
    const Json* network = nullptr;  // what it saw of the others then
    const Json* parts = nullptr;    // the links by which it has chosen a part then
    const Json* trouble = nullptr;  // its last pause, or the last trouble of the network that has not ended
    std::map<std::int64_t, const Json*> aside = {};  // the reasons of the nodes that stepped aside
    Nodes outdated = {};                             // these had an older config_version
    std::int64_t paused_ms = 0, awake_ms = 0;        // lately in all; since the last pause
    // For how long membership still stood after the quorum worker had seen the leases end; -1: that did not happen.
    std::int64_t outrun_ms = -1;
    std::int64_t settings = 0;
    bool reloaded = false;   // those settings are new
    bool same_boot = false;  // at the next start
    bool announced = false;
    bool quorate = false;  // in the next ring

    const Json& event() const { return (*record)[at]; }
    std::int64_t time_ms() const { return record->times[at]; }
    std::int64_t time_of(const Json& other) const {
        return record->times[static_cast<std::size_t>(&other - record->history->events.data())];
    }
    Contact contact_with(std::int64_t node) const;
    Nodes troubled() const;
    // It has noticed something, and has no heartbeats with some members to say more.
    bool is_unsure() const { return network != nullptr && network->contains("unwatched"); }
};

Account account_of(const Record& record, const Stay& stay);

}  // namespace motet::ctl::incidents
