#include "tools/motetctl/view/timing.h"

#include <algorithm>
#include <cstdio>

#include "tools/motetctl/fields.h"

namespace motet::ctl {
namespace {

constexpr std::int64_t kEnough = 100;       // waits for the token; fewer say nothing
constexpr std::int64_t kMargin = 3;         // the longest wait may come three times as long
constexpr std::int64_t kTokenMin_ms = 200;  // below that an ordinary machine's scheduler decides
constexpr std::int64_t kMuch = 4;           // times the smallest token time: more than it needs
constexpr std::int64_t kLeaseMargin_ms = 250;
constexpr std::int64_t kDay_ms = 86'400'000;
constexpr const char* kVerdicts[] = {"unknown", "short", "fits", "long"};

// To two digits, so that people can remember it.
std::int64_t rounded_up(std::int64_t ms) {
    std::int64_t step = 10;
    while (ms > step * 100) step *= 10;
    return (ms + step - 1) / step * step;
}

std::string shown(std::int64_t us) {
    char text[32];
    if (us < 100'000)
        std::snprintf(text, sizeof text, "%.1f ms", static_cast<double>(us) / 1000);
    else if (us < 1'000'000)
        std::snprintf(text, sizeof text, "%lld ms", static_cast<long long>(us / 1000));
    else
        std::snprintf(text, sizeof text, "%.1f s", static_cast<double>(us) / 1'000'000);
    return text;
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
            {"verdict", kVerdicts[static_cast<std::size_t>(a.verdict)]}};
}

std::string measured_text(const Measured& m) {
    std::string out = "Measured on this node for " + duration(m.for_ms) + "\n" +
                      "                        usually    rarely     longest\n";
    const auto row = [&out](const char* what, const std::string& usual, const std::string& rare, std::int64_t longest) {
        out += "  " + padded(what, 21) + padded(usual, 10) + padded(rare, 10) + shown(longest) + "\n";
    };
    row("wait for the token", shown(m.token.usual), shown(m.token.rare), m.token.longest);
    if (m.processor.count > 0)
        row("wait for a processor", shown(m.processor.usual), shown(m.processor.rare), m.processor.longest);
    if (m.link_longest > 0) row("answer over a link", shown(m.link_average), "", m.link_longest);
    if (m.losses > 0)
        out += "  The token was lost " + (m.losses == 1 ? std::string("once") : std::to_string(m.losses) + " times") +
               ": a node had ended, or paused for longer than the token may take. See motetctl why\n";
    return out;
}

std::string advice_text(const Measured& m, const Advice& a) {
    std::string out =
        "\nIn force: token " + std::to_string(m.token_ms) + " ms, consensus " + std::to_string(m.consensus_ms) + " ms\n";
    out += "  A pause or outage of up to " + shown_ms(std::min(m.token_ms, m.consensus_ms)) +
           " costs no member and no quorum.\n";
    out += "  When a node is cut off, the others stand still for " + shown_ms(a.cut_off_ms) +
           (a.cut_off_max_ms > a.cut_off_ms ? " to " + shown_ms(a.cut_off_max_ms) : std::string()) + ".\n";
    const std::string smallest = std::to_string(a.smallest_ms) + " ms";
    switch (a.verdict) {
        case Advice::Verdict::unknown:
            return out + "\nNothing follows yet: the token was waited for " + counted(m.token.count, "time") +
                   " only. Look again when the cluster has worked for a while.\n";
        case Advice::Verdict::short_:
            out += "\nTOO SHORT: the longest wait for the token leaves too little room. Smallest safe token time: " +
                   smallest + "\n";
            break;
        case Advice::Verdict::fits: out += "\nThis fits. Smallest safe token time: " + smallest + "\n"; break;
        case Advice::Verdict::long_:
            out += "\nLonger than this cluster has needed so far. Smallest safe token time: " + smallest +
                   "\n  With that time the other nodes stand still for about " + shown_ms(a.smallest_cut_off_ms) +
                   " when a node is cut off.\n";
            break;
    }
    if (a.verdict != Advice::Verdict::fits)
        out += "  To change the time: totem.token in the configuration, then motetctl apply.\n";
    if (m.for_ms < kDay_ms) out += "  Measured for less than a day: backups and updates may bring longer waits.\n";
    return out;
}

}  // namespace

Advice advise(const Measured& m) {
    Advice out;
    // The others wait out the lease of the node, which is a quarter of a second longer.
    out.cut_off_ms = m.token_ms + m.consensus_ms;
    out.cut_off_max_ms = out.cut_off_ms + kLeaseMargin_ms + out.cut_off_ms / 500;
    if (m.token.count < kEnough || m.token_ms <= 0) return out;
    out.smallest_ms = std::max(kTokenMin_ms, rounded_up((m.token.longest * kMargin + 999) / 1000));
    out.smallest_cut_off_ms = out.smallest_ms * 22 / 10;
    out.verdict = m.token_ms < out.smallest_ms           ? Advice::Verdict::short_
                  : m.token_ms > out.smallest_ms * kMuch ? Advice::Verdict::long_
                                                         : Advice::Verdict::fits;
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
                 .all_motet = value("srp.motet_ring") != 0};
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

Printed print_timing(const Measured& measured, bool json) {
    if (measured.token_ms == 0)
        return {
            "motetctl: motet-membership has published no times: it does not run, has only just started, or is of an older "
            "release until "
            "its next restart\n",
            false};
    const Advice advice = advise(measured);
    if (json) return {as_json(measured, advice).dump(2) + "\n", true};
    return {measured_text(measured) + advice_text(measured, advice), true};
}

}  // namespace motet::ctl
