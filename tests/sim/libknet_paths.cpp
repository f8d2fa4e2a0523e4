// The measuring of paths in the model of libknet; see libknet.h. One link is measured after the other, by bisection.
#include <algorithm>

#include "tests/sim/libknet.h"

namespace motet::sim {
namespace {

constexpr std::uint32_t kLargest = 65535, kBlock = 16, kAroundBlocks = 76;
constexpr unsigned kStepsMax = 30;
constexpr std::int64_t kProbeFactorMin = 2, kProbeFactorMax = 128;

}  // namespace

void Libknet::set_measuring_interval(Duration interval, Instant now) {
    lock_for_writing(now);
    measuring_interval_ = interval;
}

// A pass that was just ended gives the lock away before it notes that it has ended.
void Libknet::limit_packets(std::uint32_t bytes, Instant now) {
    manual_mtu_ = bytes;
    forced_ |= !measurement_ && now != interrupted_at_;
}

void Libknet::lock_for_writing(Instant now) {
    if (!measurement_) return;
    interrupted_ = true;
    interrupted_at_ = now;
    end_pass(now);
}

void Libknet::begin_pass(Instant now) {
    measurement_ = Measurement{.forced = std::exchange(forced_, false)};
    go_on(now);
}

void Libknet::end_pass(Instant now) {
    measurement_.reset();
    paths_due_ = now + kTick;
    for (const NodeId peer : std::exchange(to_choose_, {})) choose_links(peer);
}

// With the link behind the one that was measured last.
void Libknet::go_on(Instant now) {
    Measurement& pass = *measurement_;
    for (auto& [id, host] : hosts_) {
        for (auto& [number, link] : host.links) {
            if (link.shown.id <= pass.link || !link.shown.connected) continue;
            pass.link = link.shown.id;
            if (manual_mtu_ != 0) {
                link.shown.mtu = payload_of(manual_mtu_);
            } else if (pass.forced || !link.measured || now - *link.measured >= measuring_interval_) {
                interrupted_ = false;
                link.shown.overhead = kUnmeasured - payload_of(kUnmeasured) - (encrypted_ ? 5 : 0);
                pass.good = kSmallPacket, pass.bad = pass.steps = 0, pass.size = kLargest;
                const std::optional<bool> measured = probe(link, now);
                if (!measured || !conclude(link, *measured, now)) return;
                continue;
            } else if (interrupted_) {
                return end_pass(now);
            } else if (!link.usable) {
                continue;
            }
            if (pass.smallest == 0 || link.shown.mtu < pass.smallest) pass.smallest = link.shown.mtu;
        }
    }
    if (pass.smallest != 0) data_mtu_ = pass.smallest;
    end_pass(now);
}

// Sends the next probe that the interface takes. None: the answer is awaited. False: the measurement has failed.
std::optional<bool> Libknet::probe(Link& link, Instant now) {
    Measurement& pass = *measurement_;
    for (; pass.steps++ < kStepsMax; pass.size = (pass.good + pass.bad) / 2) {
        if (encrypted_) pass.size -= (pass.size - kAroundBlocks) % kBlock;
        const Sent sent = transmit(pass.link.peer, link, {.kind = Packet::Kind::probe, .size = pass.size});
        if (sent == Sent::failed) break;
        if (sent == Sent::done) {
            pass.until = now + link.patience * (encrypted_ ? link.probe_factor : 1);
            return std::nullopt;
        }
        pass.bad = pass.size;
    }
    return false;
}

void Libknet::on_probe_end(Instant now) {
    Measurement& pass = *measurement_;
    Link& link = *find(pass.link);
    const bool timed_out = !pass.answered, answered = std::exchange(pass.answered, std::nullopt).value_or(false);
    std::optional<bool> measured;
    if (timed_out && encrypted_ && link.probe_factor < kProbeFactorMax) {
        link.probe_factor *= 2;  // and the same size is tried again
    } else {
        if (!timed_out) link.probe_factor = std::max(link.probe_factor / 2, kProbeFactorMin);
        const std::uint32_t next = pass.size + (encrypted_ ? kBlock : 1);
        const bool exact = next > kLargest || (pass.bad != 0 && pass.bad <= next);
        if (answered && exact) measured = true;
        (answered ? pass.good : pass.bad) = pass.size;
        if (!measured) pass.size = (pass.good + pass.bad) / 2;
    }
    if (!measured) measured = probe(link, now);
    if (measured && conclude(link, *measured, now)) go_on(now);
}

// False: the pass has ended. A link whose measurement fails is not used until one succeeds.
bool Libknet::conclude(Link& link, bool measured, Instant now) {
    Measurement& pass = *measurement_;
    if (measured) link.shown.mtu = payload_of(pass.size);
    const bool usable = measured && pass.size >= kReset;
    if (usable) {
        link.measured = now;
        if (pass.smallest == 0 || link.shown.mtu < pass.smallest) pass.smallest = link.shown.mtu;
    }
    if (std::exchange(link.usable, usable) == usable) return true;
    if (!usable) failed_at_ = now;
    // The thread that chooses links ends the pass if that waits for a further answer, and else follows it.
    to_choose_.insert(link.shown.id.peer);
    go_on(now);
    lock_for_writing(now);
    return false;
}

}  // namespace motet::sim
