#include "tools/motetctl/check/table.h"

#include "libs/base/text.h"
#include "libs/base/trouble.h"
#include "tools/motetctl/view/layout.h"

namespace motet::check {
namespace {

using ctl::counted;
using ctl::hanging;
using ctl::Json;
using ctl::padded;
using Fate = Service::Fate;

constexpr std::size_t kNameWidth = 18, kQuorumWidth = 8, kFencingWidth = 9, kServicesNamed = 6;
constexpr std::array kKinds{"node", "network", "arbiter", "room", "line"};
constexpr std::array kQuorums{"kept", "lost", "both", "unknown"};
constexpr std::array kFencings{"needless", "works", "watchdog", "off", "fails", "unknown"};
constexpr std::array kFates{"stays", "shrinks", "moves", "down"};
constexpr std::array kVerdicts{"survived", "accepted", "unknown", "attention"};

const char* name_in(const auto& names, auto value) { return names.at(static_cast<std::size_t>(value)); }

std::string some_of(Words names) {
    const std::size_t more = names.size() - std::min(names.size(), kServicesNamed);
    names.resize(names.size() - more);
    return joined(names) + (more == 0 ? "" : formatted(" and {} more", more));
}

std::string services_text(const Row& row, const Site& site) {
    if (!row.services) return row.quorum == Row::Quorum::lost ? "as no-quorum-policy says" : "unknown";
    std::map<std::pair<Fate, NodeIds>, Words, std::greater<>> alike;
    for (const Service& service : *row.services) alike[{service.fate, service.to}].push_back(service.name);
    Words parts;
    for (const auto& [what, names] : alike) {
        const char* const s = names.size() == 1 ? "s" : "";
        if (what.first == Fate::down) parts.push_back("DOWN: " + some_of(names));
        if (what.first == Fate::moves)
            parts.push_back(formatted("{} move{} to {}", some_of(names), s, site.names(what.second)));
        if (what.first == Fate::shrinks) parts.push_back(formatted("{} run{} on fewer nodes", some_of(names), s));
    }
    if (parts.empty()) return "stay";
    if (std::ranges::contains(*row.services, Fate::moves, &Service::fate))
        parts.push_back(formatted("after {:.1f} s{}", static_cast<double>(row.after_ms) / 1000,
                                  row.fencing == Row::Fencing::off ? "" : " + fencing"));
    return joined(parts, "; ");
}

std::string line_of(const Row& row, const Site& site, bool has_pacemaker) {
    const bool fits = row.name.size() <= kNameWidth;
    const std::string name = printable(row.name), above = fits ? "" : hanging("", name);
    const std::string head = padded(fits ? name : "", kNameWidth);
    const std::string quorum = row.quorum == Row::Quorum::lost ? "LOST" : name_in(kQuorums, row.quorum);
    if (!has_pacemaker) return formatted("{}{}{}\n", above, head, quorum);
    const std::string fencing = row.fencing == Row::Fencing::needless ? "-"
                                : row.fencing == Row::Fencing::fails  ? "FAILS"
                                                                      : name_in(kFencings, row.fencing);
    return above + hanging(head + padded(quorum, kQuorumWidth) + padded(fencing, kFencingWidth),
                           printable(services_text(row, site)));
}

const char* mark_of(Verdict verdict) {
    return verdict == Verdict::attention ? "! " : verdict == Verdict::unknown ? "? " : "- ";
}

// Each advice stands once, behind the rows that it is for.
std::string advice_text(const std::vector<Row>& rows) {
    Words texts;
    for (const Row& row : rows)
        for (const std::string& text : row.advice)
            if (!std::ranges::contains(texts, text)) texts.push_back(text);
    std::string out;
    for (const std::string& text : texts) {
        Words names;
        Verdict least = Verdict::attention;
        for (const Row& row : rows)
            if (std::ranges::contains(row.advice, text)) names.push_back(row.name), least = std::min(least, row.verdict);
        out += hanging(mark_of(least), printable(formatted("{}: {}", some_of(names), text)));
    }
    return out;
}

}  // namespace

int Report::status() const {
    const bool attention = !already.empty() || std::ranges::contains(rows, Verdict::attention, &Row::verdict);
    const bool unknown = std::ranges::contains(rows, Verdict::unknown, &Row::verdict);
    return static_cast<int>(attention ? Gravity::warning : unknown ? Gravity::unknown : Gravity::good);
}

std::string Report::text() const {
    const auto count = [&](Verdict verdict) { return std::ranges::count(rows, verdict, &Row::verdict); };
    Words counts{formatted("{} survived", count(Verdict::survived))};
    if (count(Verdict::attention) != 0)
        counts.push_back(
            formatted("{} need{} attention", count(Verdict::attention), count(Verdict::attention) == 1 ? "s" : ""));
    if (count(Verdict::unknown) != 0) counts.push_back(formatted("{} unknown", count(Verdict::unknown)));
    if (count(Verdict::accepted) != 0) counts.push_back(formatted("{} accepted", count(Verdict::accepted)));
    const char* const word = status() == 0 ? "OK" : status() == static_cast<int>(Gravity::warning) ? "WARNING" : "UNKNOWN";
    // A monitoring system shows the first line.
    std::string out = formatted("{}: of {}, {}\n", word, counted(std::ssize(rows), "failure"), joined(counts));
    for (const std::string& text : already) out += hanging("! ", printable("Already now: " + text));
    out += "\n" + padded("IF THIS FAILS", kNameWidth) +
           (has_pacemaker ? padded("QUORUM", kQuorumWidth) + padded("FENCING", kFencingWidth) + "SERVICES\n" : "QUORUM\n");
    for (const Row& row : rows) out += line_of(row, site, has_pacemaker);
    const std::string advice = advice_text(rows);
    return advice.empty() ? out : formatted("{}\n{}", out, advice);
}

Json Report::json() const {
    Json failures = Json::array();
    for (const Row& row : rows) {
        Json one{{"kind", name_in(kKinds, row.kind)},
                 {"name", row.name},
                 {"verdict", name_in(kVerdicts, row.verdict)},
                 {"quorum", name_in(kQuorums, row.quorum)},
                 {"lost", row.lost ? Json(*row.lost) : Json()},
                 {"after_ms", row.after_ms},
                 {"advice", row.advice}};
        if (has_pacemaker) one["fencing"] = name_in(kFencings, row.fencing);
        if (has_pacemaker) one["services"] = row.services ? Json::array() : Json();
        for (const Service& service : row.services.value_or(std::vector<Service>()))
            one["services"].push_back(
                {{"name", service.name}, {"fate", name_in(kFates, service.fate)}, {"to", service.to}});
        failures.push_back(std::move(one));
    }
    return {{"schema", ctl::kSchema}, {"code", status()}, {"already", already}, {"failures", failures}};
}

}  // namespace motet::check
