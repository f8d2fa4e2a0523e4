#include "tools/motetctl/view/timing.h"

#include <algorithm>

#include "libs/base/format.h"
#include "libs/config/keys.h"
#include "libs/config/snapshot.h"
#include "libs/health/health.h"
#include "tools/motetctl/incidents/reading.h"
#include "tools/motetctl/view/text.h"

namespace motet::ctl {
namespace {

constexpr std::int64_t kEnough = 100;  // waits for the token; fewer say nothing
constexpr std::int64_t kMargin = 3;    // the longest wait may come three times as long
constexpr std::int64_t kLongMargin_ms = 1000, kUsualToken_ms = 3000;
constexpr std::int64_t kLeaseMargin_ms = 250;
constexpr std::int64_t kDay_ms = 86'400'000;
constexpr const char* kVerdicts[] = {"unknown", "short", "fits"};
constexpr std::int64_t kSilenceDays = 30;
constexpr std::int64_t kOutage_ms = 60'000;  // nobody wants to wait that long for a dead node

// To two digits, so that people can remember it.
std::int64_t rounded_up(std::int64_t ms) {
    std::int64_t step = 10;
    while (ms > step * 100) step *= 10;
    return (ms + step - 1) / step * step;
}

std::string shown(std::int64_t us) {
    if (us < 100'000) return formatted("{:.1f} ms", static_cast<double>(us) / 1000);
    if (us < 1'000'000) return formatted("{} ms", us / 1000);
    return formatted("{:.1f} s", static_cast<double>(us) / 1'000'000);
}

std::string shown_ms(std::int64_t ms) { return shown(ms * 1000); }

Json as_json(const Measured::Spread& spread) {
    return {{"count", spread.count}, {"usual", spread.usual}, {"rare", spread.rare}, {"longest", spread.longest}};
}

Json as_json(const Measured& m, const Advice& a) {
    const auto known = [](std::int64_t ms) { return ms > 0 ? Json(ms) : Json(); };
    return {{"schema", kSchema},
            {"measured_ms", m.for_ms},
            {"token_wait_us", as_json(m.token)},
            {"processor_delay_us", as_json(m.processor)},
            {"link_latency_us", {{"average", m.link_average}, {"longest", m.link_longest}}},
            {"token_losses", m.losses},
            {"motet_ring", m.all_motet},
            {"token_ms", known(m.token_ms)},
            {"consensus_ms", known(m.consensus_ms)},
            {"cut_off_ms", known(a.cut_off_ms)},
            {"cut_off_max_ms", known(a.cut_off_max_ms)},
            {"smallest_token_ms", known(a.smallest_ms)},
            {"longest_silence_ms", known(m.silence_ms)},
            {"advised_cut_off_ms", known(a.smallest_cut_off_ms)},
            {"verdict", kVerdicts[static_cast<std::size_t>(a.verdict)]}};
}

std::string measured_text(const Measured& m) {
    std::string out = formatted("Measured on this node for {}\n                        usually    rarely     longest\n",
                                duration(m.for_ms));
    const auto row = [&out](const char* what, const std::string& usual, const std::string& rare, std::int64_t longest) {
        out += "  " + padded(what, 21) + padded(usual, 10) + padded(rare, 10) + shown(longest) + "\n";
    };
    row("wait for the token", shown(m.token.usual), shown(m.token.rare), m.token.longest);
    if (m.processor.count > 0)
        row("wait for a processor", shown(m.processor.usual), shown(m.processor.rare), m.processor.longest);
    if (m.link_longest > 0) row("answer over a link", shown(m.link_average), "", m.link_longest);
    if (m.silence_ms > 0)
        out += formatted("  In the last {}, a node was paused or silent for {} and then went on.\n",
                         counted(kSilenceDays, "day"), shown_ms(m.silence_ms));
    if (m.outage_ms > 0)
        out += formatted("  An outage of {} is not counted: no token time should cover that.\n", duration(m.outage_ms));
    if (m.losses > 0)
        out += formatted(
            "  The token was lost {}: a node had ended, or paused for longer than the token may take. See motetctl why\n",
            m.losses == 1 ? std::string("once") : formatted("{} times", m.losses));
    return out;
}

std::string remedy_text(const Measured& m, const Advice& a) {
    std::string out = "\nTOO SHORT: the longest wait leaves too little room.";
    if (a.capped)
        return out + formatted(
                         " Remove its cause.\n  With a token time that covers it, T would reach {},\n  and after one "
                         "failure the watchdog of Proxmox VE could reset all nodes.\n",
                         duration(health::kPmxcfsTimeoutMs));
    const std::string timeout = shown_ms(a.smallest_cut_off_ms);
    out += formatted(" Smallest safe token time: {} ms\n  Set totem.token to {}", a.smallest_ms,
                     a.smallest_ms - m.coefficient_ms);
    if (m.coefficient_ms > 0) out += formatted(" (token_coefficient adds {})", m.coefficient_ms);
    if (m.consensus_set) out += formatted(" and totem.consensus to {}", a.smallest_cut_off_ms - a.smallest_ms);
    out += m.pmxcfs ? " in /etc/pve/corosync.conf.\n" : ", then run motetctl apply.\n";
    out += formatted("  T is then {}: so long the others stand still when a node dies.\n", timeout);
    return m.pmxcfs ? out
                    : out + formatted(
                                "  With sbd, set SBD_DELAY_START above {} + stonith-watchdog-timeout. Its watchdog timeout "
                                "can stay.\n",
                                timeout);
}

std::string advice_text(const Measured& m, const Advice& a) {
    std::string out = formatted("\nIn force: token {} ms, consensus {} ms\n", m.token_ms, m.consensus_ms);
    out += formatted("  A pause or outage of up to {} costs no member and no quorum.\n",
                     shown_ms(std::min(m.token_ms, m.consensus_ms)));
    out += formatted("  When a node is cut off, the others stand still for {}{}.\n", shown_ms(a.cut_off_ms),
                     a.cut_off_max_ms > a.cut_off_ms ? " to " + shown_ms(a.cut_off_max_ms) : std::string());
    switch (a.verdict) {
        case Advice::Verdict::unknown:
            return out + formatted(
                             "\nNothing follows yet: the token was waited for {} only. Look again when the cluster has "
                             "worked for a while.\n",
                             counted(m.token.count, "time"));
        case Advice::Verdict::short_: return out + remedy_text(m, a);
        case Advice::Verdict::fits:
            out +=
                "\nThis fits all waits that this node knows of. A node that was reset while it stood still leaves none.\n";
            break;
    }
    if (m.for_ms < kDay_ms) out += "  Measured for less than a day: backups and updates may bring longer waits.\n";
    return out;
}

}  // namespace

Advice advise(const Measured& m) {
    Advice out;
    // The others wait out the lease of the node, which is a quarter of a second longer.
    out.cut_off_ms = m.token_ms + m.consensus_ms;
    out.cut_off_max_ms = out.cut_off_ms + kLeaseMargin_ms + out.cut_off_ms / 500;
    std::int64_t longest = m.silence_ms;
    for (const std::int64_t us : {m.token.longest, m.processor.longest})
        if (us / 1000 < kOutage_ms) longest = std::max(longest, (us + 999) / 1000);
    // Short waits vary much. A long one has a cause with a length of its own.
    const std::int64_t needed = std::min(longest * kMargin, longest * 5 / 4 + kLongMargin_ms);
    if (m.token_ms <= 0 || (m.token.count < kEnough && needed <= m.token_ms)) return out;
    out.verdict = needed > m.token_ms ? Advice::Verdict::short_ : Advice::Verdict::fits;
    const std::int64_t token = rounded_up(needed),
                       timeout = token + std::max(token * 12 / 10, m.consensus_set ? m.consensus_ms : 0);
    out.capped = needed > m.token_ms && m.pmxcfs && timeout >= health::kPmxcfsTimeoutMs;
    // Quiet days prove nothing about the next snapshot, so a shorter time is never advised.
    const bool stays = needed <= m.token_ms || out.capped;
    out.smallest_ms = stays ? m.token_ms : token;
    out.smallest_cut_off_ms = stays ? out.cut_off_ms : timeout;
    return out;
}

Measured measured_of(const Answer& status, const Answer& answer) {
    const Values values = values_of(answer);
    const auto value = [&values](const std::string& name) {
        const auto found = values.find("membership stats." + name);
        return found == values.end() ? std::int64_t{0} : static_cast<std::int64_t>(std::clamp(found->second, 0.0, 1e15));
    };
    const auto spread = [&value](const std::string& name) {
        return Measured::Spread{value(name + "s"), value(name + "_usual"), value(name + "_rare"), value(name + "_max")};
    };
    Measured out{.token = spread("srp.token_wait"),
                 .processor = spread("srp.wakeup_delay"),
                 .losses = value("srp.operational_token_lost"),
                 .token_ms = value("srp.token_timeout"),
                 .consensus_ms = value("srp.consensus_timeout"),
                 .all_motet = value("srp.motet_ring") != 0,
                 .pmxcfs = section(status, "supervisor").contains("pmxcfs")};
    for (const Json& child : list_of(section(status, "supervisor"), "children"))
        if (text_of(child, "name") == "membership") out.for_ms = number_of(child, "uptime_ms");
    for (const auto& [name, latency] : values) {
        if (!name.starts_with("membership stats.knet.node") || !name.ends_with(".latency_max") ||
            latency < static_cast<double>(out.link_longest))
            continue;
        const std::string link = name.substr(std::string("membership stats.").size());
        out.link_longest = value(link);
        out.link_average = value(link.substr(0, link.size() - 3) + "ave");
    }
    return out;
}

void add_silences(Measured& measured, const Answer& events, std::int64_t now_ms) {
    if (!events.contains("events")) return;
    for (const Json& event : events_of(events.at("events").body)) {
        const std::int64_t lasted = incidents::ms_of(event, "lasted_ms");
        std::int64_t& longest = lasted < kOutage_ms ? measured.silence_ms : measured.outage_ms;
        if (now_ms - incidents::ms_of(event) < kSilenceDays * kDay_ms) longest = std::max(longest, lasted);
    }
}

void add_settings(Measured& measured, const Answer& configuration) {
    if (!configuration.contains("snapshot")) return;
    const Result<config::Snapshot> file = config::Snapshot::decode(as_bytes(configuration.at("snapshot").body));
    if (!file) return;
    const auto token = file->written("totem.token"_key).value_or(Duration()).ms();
    measured.coefficient_ms = std::max<std::int64_t>(measured.token_ms - (token > 0 ? token : kUsualToken_ms), 0);
    measured.consensus_set = file->written("totem.consensus"_key).has_value();
}

Printed print_timing(const Measured& measured, bool json) {
    if (measured.token_ms == 0)
        return {"motetctl: motet-membership has published no times: it does not run, or has only just started\n", false};
    const Advice advice = advise(measured);
    if (json) return {as_json(measured, advice).dump(2) + "\n", true};
    return {measured_text(measured) + advice_text(measured, advice), true};
}

}  // namespace motet::ctl
