#include "tools/motetctl/view/top.h"

#include <algorithm>
#include <cmath>

#include "libs/base/format.h"
#include "libs/base/text.h"
#include "libs/health/health.h"

namespace motet::ctl {
namespace {

constexpr std::size_t kAll = 100'000;  // lines: no limit
constexpr double kResting = 20;        // visits a second; fewer: an idle ring
constexpr const char* kServices[] = {"cpg", "confdb", "quorum", "sam"};

std::string right(const std::string& text, std::size_t width) {
    return text.size() < width ? std::string(width - text.size(), ' ') + text : text;
}

std::string amount(double value) {
    if (value < 0) return "-";
    if (value >= 1e7) return formatted("{:.0f}M", value / 1e6);
    if (value >= 1e5) return formatted("{:.0f}k", value / 1e3);
    return formatted("{:.0f}", value);
}

std::string bytes(double value) {
    if (value < 0) return "-";
    if (value >= 1 << 20) return formatted("{:.1f} MiB", value / (1 << 20));
    if (value >= 1024) return formatted("{:.1f} KiB", value / 1024);
    return formatted("{:.0f} B", value);
}

// Cut behind a whole character of UTF-8.
std::string cut(const std::string& text, std::size_t width) {
    std::size_t shown = 0, at = 0;
    while (at < text.size()) {
        if ((static_cast<unsigned char>(text[at]) & 0xc0) != 0x80 && ++shown > width) break;
        ++at;
    }
    return text.substr(0, at);
}

}  // namespace

struct Top::Lines {
    std::vector<std::string> all;
    void add(std::string line) { all.push_back(std::move(line)); }
};

void Top::take(Sample sample) {
    if (!sample.problem.empty()) {
        now_.problem = std::move(sample.problem);
        now_.at_ms = sample.at_ms;
        return;
    }
    before_ = std::exchange(values_, values_of(sample.values));
    before_ms_ = now_.values.empty() ? 0 : now_.at_ms;
    now_ = std::move(sample);
}

double Top::value(const std::string& process, const std::string& name) const {
    const auto found = values_.find(formatted("{} {}", process, name));
    return found == values_.end() ? -1 : found->second;
}

double Top::rate(const std::string& process, const std::string& name) const {
    const auto before = before_.find(formatted("{} {}", process, name));
    const double now = value(process, name);
    if (now < 0 || before == before_.end() || before_ms_ == 0 || now_.at_ms <= before_ms_) return -1;
    // A process that was replaced counts from nothing.
    return std::max(0.0, now - before->second) * 1000 / static_cast<double>(now_.at_ms - before_ms_);
}

void Top::header(Lines& out) const {
    const Json supervisor = section(now_.status, "supervisor"), membership = section(now_.status, "membership"),
               quorum = section(now_.status, "quorum");
    const std::string name = text_of(supervisor, "node_name"), cluster = text_of(membership, "cluster");
    out.add(formatted("Node {}{}{}, up {}", text_of(supervisor, "node", "?"), name.empty() ? "" : " " + name,
                      cluster.empty() ? "" : ", cluster " + cluster, duration(number_of(supervisor, "uptime_ms"))));
    const health::Diagnosis found = health::diagnose(now_.status);
    out.add(!now_.problem.empty()    ? "! " + now_.problem
            : found.troubles.empty() ? "Health good" + (found.unseen.empty() ? "" : "; " + found.unseen_text())
                                     : "Health " + found.line());
    if (quorum.is_null())
        out.add("Quorum unknown: motet-quorum does not run or has said nothing yet");
    else
        out.add((flag_of(quorum, "quorate", false) ? "QUORATE: " : "NOT QUORATE: ") +
                text_of(quorum, "why", "no reason given"));
    if (membership.is_null()) {
        out.add("Ring unknown: motet-membership does not run or has said nothing yet");
        return;
    }
    const Json all = list_of(membership, "members");
    const auto joined =
        std::count_if(all.begin(), all.end(), [](const Json& m) { return text_of(m, "state") == "joined"; });
    out.add(formatted("Ring {}, {}, {} of {}, {}{}", ring_of(membership), text_of(membership, "state", "?"), joined,
                      counted(static_cast<std::int64_t>(all.size()), "node"), text_of(membership, "transport", "?"),
                      flag_of(membership, "encrypted", false) ? ", encrypted" : ", UNENCRYPTED"));
    const double tokens = rate("membership", "stats.srp.orf_token_rx");
    std::string token = formatted("Token {}/s", amount(tokens));
    if (tokens >= 0 && tokens < kResting && text_of(membership, "state") == "operational")
        token = "Token rests";
    else if (tokens > 0)
        token += formatted(" (every {} us)", amount(std::round(1e6 / tokens)));
    out.add(formatted("{}, sent {}/s, delivered {}/s, sent again {}/s", token,
                      amount(rate("membership", "stats.totem.messages_submitted")),
                      amount(rate("membership", "stats.totem.messages_delivered")),
                      amount(rate("membership", "stats.srp.mcast_retx"))));
    for (const char* process : {"membership", "cpg", "confdb", "quorum", "sam"}) {
        const Json child = section(now_.status, process);
        if (!child.is_null() && !flag_of(child, "responding", true))
            out.add(formatted("! motet-{} has not answered for {}", process, duration(number_of(child, "age_ms"))));
    }
}

void Top::members(Lines& out, std::size_t most) const {
    const Json membership = section(now_.status, "membership");
    out.add("");
    out.add("NODE NAME             ADDRESS                 STATE   LINKS  LATENCY   LOSS");
    std::size_t shown = 0;
    const Json all = list_of(membership, "members"), links = list_of(membership, "links");
    for (const Json& member : all) {
        if (shown++ == most) {
            out.add(formatted("     and {} more", all.size() - most));
            break;
        }
        std::int64_t up = 0, count = 0, latency = 0, loss = 0;
        std::vector<std::string> down;
        for (const Json& link : links) {
            if (number_of(link, "node", -1) != number_of(member, "id", -2)) continue;
            ++count;
            if (flag_of(link, "connected", false)) {
                latency = up++ == 0 ? number_of(link, "latency_ave") : std::min(latency, number_of(link, "latency_ave"));
                loss = std::max(loss, number_of(link, "loss_permille"));
            } else {
                down.push_back(formatted("     ! link {} ({}): {}", text_of(link, "link", "?"),
                                         text_of(link, "address", "?"), text_of(link, "cause")));
            }
        }
        std::string line = right(text_of(member, "id", "?"), 4) + " " + padded(cut(text_of(member, "name", "-"), 16), 16) +
                           padded(cut(text_of(member, "address", "-"), 23), 23);
        line += padded(text_of(member, "state", "?"), 7);
        if (number_of(member, "id", -1) == number_of(membership, "node", -2))
            line += "this node";
        else if (count > 0)
            line += formatted("{}/{}  {:7} us {:3}.{} %", up, count, latency, loss / 10, loss % 10);
        out.add(std::move(line));
        for (std::string& one : down) out.add(std::move(one));
    }
}

void Top::services(Lines& out) const {
    const Json children = list_of(section(now_.status, "supervisor"), "children");
    out.add("");
    out.add("PROCESS      STATE                   PID  RESTARTS  CLIENTS  WAITING FOR CLIENTS");
    for (const Json& child : children) {
        const std::string name = text_of(child, "name", "?");
        const bool service = std::find(std::begin(kServices), std::end(kServices), name) != std::end(kServices);
        out.add(padded(cut(name, 12), 12) + padded(cut(text_of(child, "state", "?"), 18), 18) +
                right(text_of(child, "pid", "-"), 8) + right(text_of(child, "restarts", "-"), 10) +
                right(text_of(child, "clients", "-"), 9) + "  " +
                (service ? bytes(value(name, formatted("stats.worker.{}.backlog_bytes", name))) : "-"));
    }
}

void Top::groups(Lines& out, std::size_t most) const {
    const Json cpg = section(now_.status, "cpg"), all = list_of(cpg, "groups");
    out.add("");
    out.add("GROUP                            MEMBERS  NODES");
    const std::int64_t count = number_of(cpg, "group_count", static_cast<std::int64_t>(all.size()));
    std::size_t shown = 0;
    for (const Json& group : all) {
        if (shown == most) break;
        ++shown;
        std::vector<std::string> nodes;
        for (const Json& member : list_of(group, "members")) {
            const std::string node = text_of(member, "node", "?");
            if (!std::ranges::contains(nodes, node)) nodes.push_back(node);
        }
        out.add(padded(cut(text_of(group, "name", "?"), 30), 30) + right(text_of(group, "member_count", "-"), 9) + "  " +
                joined(nodes, " "));
    }
    if (count > static_cast<std::int64_t>(shown))
        out.add(formatted("and {} more groups", count - static_cast<std::int64_t>(shown)));
    if (count == 0) out.add("none");
}

void Top::events(Lines& out, std::size_t most) const {
    const auto found = now_.events.find("events");
    std::vector<std::string> lines;
    if (found != now_.events.end()) {
        for (const std::string& line : lines_of(found->second.body)) {
            const Json event = Json::parse(line, nullptr, false);
            if (!event.is_object()) continue;
            const std::string at = when(number_of(event, "time_ms"));
            lines.push_back(formatted("{}  {}: {}", at.substr(5, 14), text_of(event, "process"), text_of(event, "text")));
        }
    }
    out.add("");
    out.add("EVENTS, the newest first");
    for (std::size_t i = 0; i < std::min(most, lines.size()); ++i) out.add(std::move(lines[lines.size() - 1 - i]));
    if (lines.empty()) out.add("none");
}

std::vector<std::string> Top::draw(std::size_t width, std::size_t height) const {
    Lines out;
    header(out);
    const std::size_t all = height == 0 ? kAll : height;
    const auto room = [&](std::size_t others) {
        return all > out.all.size() + others ? all - out.all.size() - others : std::size_t{1};
    };
    switch (view_) {
        case View::overview:
            members(out, height == 0 ? kAll : std::max<std::size_t>(3, room(16)));
            services(out);
            groups(out, 4);
            events(out, height == 0 ? 10 : room(2));
            break;
        case View::members: members(out, room(3)); break;
        case View::services: services(out); break;
        case View::groups: groups(out, room(3)); break;
        case View::events: events(out, room(2)); break;
    }
    if (out.all.size() > all) out.all.resize(all);
    for (std::string& line : out.all) line = cut(line, width);
    return std::move(out.all);
}

}  // namespace motet::ctl
