#include "membership/transport/udps/path.h"

#include <algorithm>
#include <functional>
#include <utility>

namespace motet::transport::udps {
namespace {

// Payloads of UDP over IPv4 and IPv6: the whole of a loopback, jumbo frames, Ethernet, Ethernet inside of tunnels.
constexpr std::size_t kCommon[] = {kDatagramMax, 8972, 8952, 1472, 1452, 1392, 1372};
constexpr std::uint32_t kSamplesMax = 2048;

}  // namespace

std::size_t PathMtu::candidate() const {
    for (const std::size_t size : kCommon)
        if (size > good_ && size < bad_ && size <= most_) return size;
    return bad_ - good_ > kExact ? good_ + (bad_ - good_) / 2 : 0;
}

void PathMtu::arrived(std::size_t size) {
    good_ = std::max(good_, std::min(size, most_));
    bad_ = std::max(bad_, good_ + 1);
}

void PathMtu::lost(std::size_t size) {
    if (size <= kLeast) return;  // it is not the size
    bad_ = std::min(bad_, size);
    if (good_ >= bad_) good_ = bad_ > kUsual ? kUsual : kLeast;
}

Duration Path::doubt() const { return std::max({kDoubt, settings_.quick * 2, microseconds(std::int64_t{usual_us_} * 8)}); }

bool Path::lossy() const {
    int lost = 0;
    for (std::uint32_t age = 1; age < std::min(kJudged, answered_ - up_from_); ++age) {
        const Sent& sent = sent_[(answered_ - age) % kRemembered];
        lost += sent.small && sent.number == answered_ - age ? 1 : 0;
    }
    return lost > 1;
}

Duration Path::interval() const {
    const bool brisk = used_ || probe_size_ != 0 || (!up_ && pinged_ - changed_ < kHope);
    const Duration wanted = brisk ? std::min(settings_.quick, settings_.interval) : settings_.interval;
    // Every answer within the time-out counts, so a ping is not forgotten before: the last half of the places has to last
    // so long.
    const Sent& half_way = sent_[(number_ - kRemembered / 2) % kRemembered];
    const bool crowded =
        half_way.number != 0 && number_ - answered_ > kRemembered / 2 && pinged_ - half_way.at < settings_.timeout;
    return crowded ? std::max(wanted, settings_.timeout / (kRemembered / 2 - 1)) : wanted;
}

Instant Path::ping_due() const {
    const Instant due = pinged_ + interval();
    const bool quiet = up_ && !waiting_ && !used_ && probe_size_ == 0;
    return quiet ? std::max(due, std::min(confirmed_until_, pinged_ + kUnpingedMax)) : due;
}

// Quick pings find another path in time. Heartbeats do not need them until one is lost.
void Path::used(std::size_t size, wire::FrameRole role, Instant now) {
    const bool lost = role == wire::FrameRole::probe && std::exchange(heartbeat_out_, true);
    pings_ += counts_heartbeats_ && role == wire::FrameRole::probe;
    large_ |= size > PathMtu::kLeast;
    used_ |= !settings_.sole && (lost || role == wire::FrameRole::totem);
    if (!lost || !up_) return;
    verify();
    confirmed_until_ = {};
    suspected_until_ = now + kSuspicion;
}

// With the default times the next answer comes a little later than the next ping would go.
void Path::heartbeat_answered(Instant now) {
    heartbeat_out_ = false;
    answers_ += std::exchange(counts_heartbeats_, settings_.sole);
    if (settings_.sole && now >= suspected_until_) confirmed_until_ = now + settings_.interval * 5 / 4;
}

void Path::set(const Settings& settings) {
    if (settings.most != settings_.most) {
        mtu_ = PathMtu(settings.most);
        probe_size_ = 0;
    }
    settings_ = settings;
    if (!settings.sole) confirmed_until_ = {};
    counts_heartbeats_ &= settings.sole;
}

std::uint64_t Path::pings() const {
    const auto under_way = [this](const Sent& sent) { return sent.number != 0 && sent.small && sent.at > heard_after_; };
    return pings_ - (up_ && waiting_ ? static_cast<std::uint64_t>(std::ranges::count_if(sent_, under_way)) : 0);
}

Instant Path::deadline() const {
    if (resting_) return kNever;
    Instant next = ping_due();
    if (up_ && waiting_) next = std::min(next, waiting_since_ + settings_.timeout);
    return next;
}

std::uint32_t Path::send(Instant now, bool small) {
    if (small && !waiting_) {
        waiting_ = true;
        waiting_since_ = now;
    }
    pings_ += small;
    if (++number_ == 0) ++number_;
    sent_[number_ % sent_.size()] = {number_, small, now};
    return number_;
}

std::optional<Path::Due> Path::due(Instant now) {
    if (resting_) return std::nullopt;
    if (waiting_ && now - waiting_since_ > settings_.timeout) {
        row_ = 0;
        if (up_) {
            ++downs_;
            changed_ = now;
        }
        up_ = false;
    }
    if (now >= ping_due()) {
        pinged_ = now;
        used_ = false;
        return Due{send(now, true), 0};
    }
    return up_ ? probe(now) : std::nullopt;
}

// One size at a time; it is lost when later and smaller pings were answered and it was not.
std::optional<Path::Due> Path::probe(Instant now) {
    if (probe_size_ != 0) {
        if (now - probe_at_ < kProbeWait || heard_after_ <= probe_at_) return std::nullopt;
        if (probe_tries_ >= kProbes) {
            mtu_.lost(probe_size_);
            probe_size_ = 0;
        }
    }
    if (probe_size_ == 0) {
        if (now - measured_ >= settings_.measure_again) {
            measured_ = now;
            mtu_.look_again();
        }
        std::size_t size = mtu_.candidate();
        if (size == 0 && std::exchange(verifies_, false)) size = mtu_.size();
        if (size == 0) return std::nullopt;
        probe_size_ = static_cast<std::uint16_t>(size);
        probe_tries_ = 0;
    }
    ++probe_tries_;
    probe_at_ = now;
    probe_number_ = send(now, false);
    return Due{probe_number_, probe_size_};
}

void Path::on_answer(std::uint32_t number, std::size_t size, Instant now) {
    Sent& found = sent_[number % sent_.size()];
    if (found.number != number || number == 0) return;  // too old to say anything
    const Sent sent = std::exchange(found, {});
    answers_ += sent.small;
    failed_ = false;
    const auto us = static_cast<std::uint32_t>(std::clamp<std::int64_t>((now - sent.at).us(), 1, UINT32_MAX));
    latency_.samples = std::min(latency_.samples + 1, kSamplesMax);
    usual_us_ = static_cast<std::uint32_t>((std::uint64_t{usual_us_} * (latency_.samples - 1) + us) / latency_.samples);
    last_us_[timed_++ % kAveraged] = us;
    latency_.average_us = static_cast<std::uint32_t>(std::ranges::fold_left(last_us_, std::uint64_t{0}, std::plus()) /
                                                     std::min<std::uint64_t>(timed_, kAveraged));
    latency_.least_us = latency_.samples == 1 ? us : std::min(latency_.least_us, us);
    latency_.most_us = std::max(latency_.most_us, us);
    if (size != 0) mtu_.arrived(size);
    if (probe_size_ != 0 && size >= probe_size_) probe_size_ = 0;
    heard_after_ = std::max(heard_after_, sent.at);
    if (number_ - number < number_ - answered_) {  // by their age, for the numbers wrap
        answered_ = number;
        waiting_ = false;
        for (std::uint32_t later = number + 1; later != number_ + 1 && !waiting_; ++later) {
            const Sent& next = sent_[later % sent_.size()];
            if (next.number != later || !next.small) continue;
            waiting_ = true;
            waiting_since_ = next.at;
        }
    }
    if (++row_ < settings_.pongs) {
        if (!up_) ask_now(now);
        return;
    }
    if (up_) return;
    up_ = true;
    up_from_ = answered_;
    ++ups_;
    measured_ = now;
}

void Path::refused(std::size_t size) {
    mtu_.lost(size);
    if (probe_size_ >= size) probe_size_ = 0;
}

void Path::excuse(Duration pause) {
    if (waiting_) waiting_since_ = waiting_since_ + pause;
    if (probe_size_ != 0) probe_at_ = probe_at_ + pause;
}

void Path::begin(Instant now) {
    resting_ = false;
    ask_now(now);
    waiting_ = failed_ = counts_heartbeats_ = false;
    row_ = 0;
    probe_size_ = 0;
    changed_ = now;
}

}  // namespace motet::transport::udps
