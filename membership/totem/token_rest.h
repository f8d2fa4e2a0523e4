// Where the token of an idle ring rests, as one member believes it. Decision 005 gives the rules and their reasons.
//
// No frame says that the token has come to rest. Each member counts visits by the same rules, and so knows whether it has
// to ask for the token.
#pragma once
#include <cstddef>
#include <cstdint>

#include "libs/base/ids.h"
#include "libs/base/time.h"
#include "membership/totem/config.h"

namespace motet::totem {

class TokenRest {
public:
    enum class State : std::uint8_t {
        rotates,     // it comes by itself
        rests_away,  // it has to be asked for; during a visit: the ring is idle
        rests_here,
        leaves  // it is still here, but only for a moment
    };
    struct Visit {
        Instant now;
        std::uint32_t seq = 0;
        bool quick = false;  // all members are Motet, and the last sender holds the token
        bool alone = false, representative = false, sent_last = false;
    };

    State state() const { return state_; }
    bool is_idle() const { return state_ == State::rests_away || state_ == State::rests_here; }
    bool is_here() const { return state_ == State::rests_here || state_ == State::leaves; }
    // Whether an idle ring's token stays with this node.
    bool is_holder() const { return is_holder_; }
    bool is_news(std::uint32_t seq) const { return seq != last_seq_; }
    bool sends_alone(NodeId self) const { return sole_ == self && sole_for_ >= kSoleHolds; }
    // The token has been kept for further messages since its visit.
    bool was_kept() const { return keeps_until_ != Instant{}; }
    Instant keeps_until() const { return keeps_until_; }

    // True: the token should come again, but another member may have counted otherwise and hold it.
    bool count(const Visit& visit, const Config& config);
    void note_sender(NodeId from, bool safe);
    // At each visit.
    void note_losses(bool any);

    void idle() { state_ = is_here() ? State::rests_here : State::rests_away; }
    void wake() { state_ = is_here() ? State::leaves : State::rotates; }
    void hold(Instant until);
    void let_go() { state_ = is_idle() ? State::rests_away : State::rotates; }
    // After a frame of so many bytes. False: its time or its bytes are used up.
    bool keep(Instant now, std::size_t bytes);

    void on_own_message() { unchanged_ = 0; }
    void on_cancel() { unchanged_ = passes_ = sole_for_ = 0; }
    void on_ring_broken() { state_ = State::rotates; }
    void on_new_ring(std::uint32_t seq);

private:
    // Rotations without a message after which a ring of Motet nodes idles. A message takes two to be known to all.
    static constexpr std::uint32_t kQuickRest = 2;
    // Visits with new messages, all from one node, after which that node holds the token whenever all have everything.
    static constexpr std::uint32_t kSoleHolds = 6;
    // It also keeps the token while it sends now and then a few messages, so long after the first of them: the others can
    // only ask for what they miss when the token comes. Each visit that shows no loss doubles the time, up to the second
    // value.
    static constexpr Duration kSoleKeeps = milliseconds(2), kSoleKeepsMost = milliseconds(16);
    static constexpr std::size_t kSoleKeepsBytes = 1U << 20;  // sent meanwhile, which nobody has confirmed yet
    // Members may count differently where frames pass each other. So many visits before the token should rest, they begin
    // to doubt that it comes.
    static constexpr std::uint32_t kIdleDoubt = 1, kSoleDoubt = 3;

    State state_ = State::rotates;
    bool is_holder_ = false;

    std::uint32_t last_seq_ = 0, unchanged_ = 0;  // of the last visit, and how many visits have shown it again
    Instant last_visit_;
    std::uint32_t passes_ = 0;   // visits without a message and without a hold before them
    bool nobody_holds_ = false;  // so many that whoever should hold the token must be gone

    NodeId sole_ = 0;             // who alone has sent messages,
    std::uint32_t sole_for_ = 0;  // for so many visits that brought some

    Instant holds_until_, keeps_until_;  // the latest moment to send it on: after its visit, after messages since then
    Duration keeps_for_ = kSoleKeeps / 2;
    std::size_t kept_bytes_ = 0;
};

}  // namespace motet::totem
