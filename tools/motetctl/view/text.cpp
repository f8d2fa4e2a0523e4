#include "tools/motetctl/view/text.h"

#include <algorithm>
#include <cstdio>
#include <ctime>
#include <set>
#include <vector>

#include "libs/base/format.h"
#include "libs/base/text.h"
#include "libs/health/health.h"
#include "tools/motetctl/fields.h"
#include "tools/motetctl/view/layout.h"

namespace motet::ctl {
namespace {

constexpr std::size_t kTroublesShown = 10;

std::string line(const char* label, const std::string& value) { return formatted("{}{}\n", padded(label, 11), value); }

std::string witness_line(const Answer& answer) {
    const std::string host = text_of(section(answer, "membership"), "witness");
    const Json quorum = section(answer, "quorum");
    if (host.empty() || !quorum.is_object()) return "";
    const Json witness = quorum.value("witness", Json());
    std::string addresses;
    const Json troubles = list_of(section(answer, "membership").value("witness_state", Json()), "troubles");
    const bool other = std::ranges::any_of(troubles, [](const Json& one) { return one.is_string() && one.get<std::string>().starts_with("another witness"); });
    for (const Json& one : list_of(section(answer, "membership").value("witness_state", Json()), "addresses"))
        if (const std::string address = text_of(one, "address"); address != host)
            addresses += (addresses.empty() ? " (" : ", ") + address + (flag_of(one, "answers", false) ? "" : " is silent");
    return line("Witness", host + (addresses.empty() ? "" : addresses + ")") + (other ? ", is ANOTHER witness"
                                   : !flag_of(witness, "answers", false)     ? ", does NOT answer"
                                   : !flag_of(witness, "has_vote", false)    ? ", has no vote beside an odd number of votes"
                                   : flag_of(witness, "votes_for_us", false) ? ", votes for this part"
                                                                             : ", does not vote for this part"));
}

std::string member_lines(const Json& membership, const std::string& indent) {
    std::string out;
    for (const Json& member : list_of(membership, "members")) {
        out += indent + padded(text_of(member, "id", "?"), 5) + padded(text_of(member, "name", "-"), 16) + padded(text_of(member, "address", "-"), 20) +
               text_of(member, "state", "?") + (number_of(member, "id", -1) == number_of(membership, "node", -2) ? ", this node" : "") + "\n";
    }
    return out;
}

// Lines about what a reader of old pages must know.
std::string silence(const char* name, const Json& child) {
    if (child.is_null() || flag_of(child, "responding", true)) return {};
    return formatted("{} has not answered for {}; its values here are that old\n", name,
                     duration(number_of(child, "age_ms")));
}

Printed as_json(Json body) {
    Json out;
    out["schema"] = kSchema;
    for (auto& [key, value] : body.items()) out[key] = value;
    return {dumped(out) + "\n", true};
}

std::string children_lines(const Json& supervisor) {
    std::string out =
        formatted("Processes\n  {}pid {}up {}, version {}\n", padded("motet", 12), padded(text_of(supervisor, "pid"), 8),
                  duration(number_of(supervisor, "uptime_ms")), text_of(supervisor, "version"));
    for (const Json& child : list_of(supervisor, "children")) {
        const bool running = number_of(child, "pid") > 0;
        out += "  " + padded(text_of(child, "name"), 12);
        if (running)
            out += formatted("pid {}up {}, ", padded(text_of(child, "pid"), 8), duration(number_of(child, "uptime_ms")));
        out += formatted("{}, {}", text_of(child, "state"), counted(number_of(child, "restarts"), "restart"));
        if (child.is_object() && child.contains("clients")) out += ", " + counted(number_of(child, "clients"), "client");
        const std::string last = text_of(child, "last_exit");
        if (!last.empty()) out += "; last ended: " + last;
        out += "\n";
    }
    return out;
}

// A link over each transport that it has, the one that carries first.
std::vector<Json> ways_of(const Json& link) {
    std::vector<Json> ways{link};
    if (link.contains("beside")) ways.push_back(link.at("beside"));
    return ways;
}

// Empty unless it runs beside knet.
std::string reach_of_udps(const Json& membership) {
    std::set<std::int64_t> all, reached;
    for (const Json& link : list_of(membership, "links")) {
        if (link.contains("transport")) all.insert(number_of(link, "node"));
        for (const Json& way : ways_of(link))
            if (text_of(way, "transport") == "udps" && flag_of(way, "connected", false))
                reached.insert(number_of(link, "node"));
    }
    return all.empty() ? "" : formatted("; udps reaches {} of {}", reached.size(), counted(std::ssize(all), "other node"));
}

// A table, and below it what is wrong with each link. RDMA measures neither latency nor loss.
std::string link_lines(const Json& links, bool rdma) {
    std::vector<Row> rows{{"NODE", "LINK", "ADDRESS", "STATE", "FOR", "LATENCY", "LOSS", "MTU"}};
    const bool both = std::ranges::any_of(links, [](const Json& link) { return link.contains("transport"); });
    if (both) rows[0].insert(rows[0].end(), {"OVER", "USED"});
    std::string below;
    for (const Json& link : links) {
        for (const Json& way : ways_of(link)) {
            const bool up = flag_of(way, "connected", false);
            const std::int64_t loss = number_of(way, "loss_permille");
            Row& row = rows.emplace_back(Row{
                text_of(link, "node", "?"), text_of(link, "link", "?"), text_of(link, "address", "-"), up ? "up" : "DOWN",
                duration(number_of(way, "changed_ms_ago")), up && !rdma ? text_of(way, "latency_ave", "0") + " us" : "-",
                up && !rdma ? formatted("{}.{} %", loss / 10, loss % 10) : "-", up ? text_of(way, "mtu", "-") : "-"});
            if (both) row.insert(row.end(), {text_of(way, "transport", "-"), up && flag_of(way, "used", true) ? "yes" : "no"});
            const std::string over = way.contains("transport") ? " over " + text_of(way, "transport") : "";
            if (!up) below += hanging(formatted("node {}, link {}{}: ", row[0], row[1], over), text_of(way, "cause"));
        }
        const std::string label = formatted("node {}, link {}: ", rows.back()[0], rows.back()[1]);
        const std::int64_t errors = number_of(link, "send_errors");
        if (errors > 0) below += hanging(label, counted(errors, "failed send"));
    }
    return table_of(rows, 2) + below;
}

}  // namespace

Printed print_status(const Answer& answer, bool json) {
    const Json supervisor = section(answer, "supervisor"), cpg = section(answer, "cpg"), quorum = section(answer, "quorum");
    Json membership = section(answer, "membership");
    // The quorum service decides; what it has said stands where scripts look for it.
    if (!membership.is_null() && quorum.is_object() && quorum.contains("quorate")) membership["quorate"] = quorum["quorate"];
    const health::Diagnosis health = health::diagnose(answer);
    if (json) return as_json({{"health", health.as_json()}, {"supervisor", supervisor}, {"membership", membership}, {"cpg", cpg}});

    std::string out;
    const std::string node_name = text_of(supervisor, "node_name"), cluster = text_of(membership, "cluster");
    out += line("Node", text_of(supervisor, "node", "?") + (node_name.empty() ? "" : " " + node_name) + (cluster.empty() ? "" : ", cluster " + cluster));
    const Troubles& wrong = health.troubles;
    out += line("Health", wrong.empty() ? "good" : "LOOK AT THIS:");
    for (std::size_t i = 0; i < wrong.size() && i < kTroublesShown; ++i) out += formatted("  ! {}\n", wrong[i].line());
    if (wrong.size() > kTroublesShown) out += formatted("  ! and {} more\n", wrong.size() - kTroublesShown);
    if (!wrong.empty())
        out += formatted("  What a message means, and what to do: motetctl explain {}\n", wrong[0].name.str());
    if (!health.unseen.empty()) out += formatted("  ({})\n", health.unseen_text());
    if (membership.is_null()) {
        out += line("State", "unknown: membership does not run or has said nothing yet");
    } else {
        if (membership.contains("quorate") && membership["quorate"].is_boolean())
            out += line("Quorate", (membership["quorate"].get<bool>() ? "yes: " : "NO: ") + text_of(quorum, "why", "no reason given")) + witness_line(answer);
        out += line("State", text_of(membership, "state", "unknown"));
        out += line("Ring", ring_of(membership));
        out += line("Transport", text_of(membership, "transport", "unknown") + (flag_of(membership, "encrypted", false) ? ", encrypted" : ", UNENCRYPTED") + reach_of_udps(membership));
        out += line("Sync", text_of(membership, "sync", "unknown"));
        if (const std::string file = text_of(supervisor, "config"); !file.empty())
            out += line("File", file + (number_of(supervisor, "config_version") == 0 ? "" : ", version " + text_of(supervisor, "config_version")));
        if (const std::string key = text_of(supervisor, "key_fingerprint"), file = text_of(supervisor, "key_file"); !key.empty())
            out += line("Key", formatted("{}, fingerprint {}", file.empty() ? "in the file" : file, key));
        out += "Members\n" + member_lines(membership, "  ");
    }
    std::string grants;
    for (const auto& [list, word] : {std::pair("granted_users", "user "), {"granted_groups", "group "}})
        for (const Json& id : list_of(supervisor, list)) grants += (grants.empty() ? "" : ", ") + (word + printable(id.dump()));
    if (!grants.empty()) out += line("Grants", grants + " (admin, unless uidgid gives a role)");
    out += children_lines(supervisor);

    std::string notices;
    std::vector<std::string> unenforced;
    for (const Json& one : list_of(supervisor, "unenforced"))
        if (one.is_string()) unenforced.push_back(printable(one.get<std::string>()));
    for (const Json& one : list_of(membership, "unenforced"))
        if (one.is_string()) unenforced.push_back(printable(one.get<std::string>()));
    for (const std::string& one : unenforced)   // what a child misses, the supervisor may have said with the reason
        if (std::none_of(unenforced.begin(), unenforced.end(), [&one](const std::string& other) { return other.starts_with(one + ": "); }))
            notices += formatted("not enforced: {}\n", one);
    if (number_of(supervisor, "refused_clients") > 0)
        notices += text_of(supervisor, "refused_clients") + " connections refused: their users are not listed under uidgid\n";
    if (!notices.empty()) {
        out += "Notices\n";
        for (const std::string& notice : lines_of(notices)) out += formatted("  {}\n", notice);
    }
    return {out, true};
}

Printed print_members(const Answer& answer, bool json) {
    const Json membership = section(answer, "membership");
    if (membership.is_null()) return {"membership does not run or has said nothing yet; see motetctl status\n", false};
    if (json)
        return as_json({{"node", membership.value("node", Json())}, {"state", membership.value("state", Json())}, {"ring", membership.value("ring", Json())},
                        {"members", list_of(membership, "members")}, {"age_ms", membership["age_ms"]}, {"responding", membership["responding"]}});
    return {silence("membership", membership) + member_lines(membership, ""), true};
}

Printed print_links(const Answer& answer, bool json) {
    const Json membership = section(answer, "membership");
    if (membership.is_null()) return {"membership does not run or has said nothing yet; see motetctl status\n", false};
    const Json links = list_of(membership, "links");
    if (json)
        return as_json({{"node", membership.value("node", Json())}, {"transport", membership.value("transport", Json())},
                        {"encrypted", membership.value("encrypted", Json())}, {"links", links}, {"rejected", membership.value("rejected", Json::object())},
                        {"knet", membership.value("knet", Json::object())}, {"parts", membership.value("parts", Json())}, {"age_ms", membership["age_ms"]}, {"responding", membership["responding"]}});
    std::string out = silence("membership", membership);
    if (list_of(membership, "members").size() == 1) return {out + "no links: this node is the only one\n", true};
    const std::string parts = membership.contains("parts") ? hanging("", text_of(membership["parts"], "text")) : "";
    if (links.empty())
        return {out + formatted("transport {} does not watch links; udps, knet and rdma do\n",
                                text_of(membership, "transport", "unknown")) + parts,
                true};
    out += link_lines(links, text_of(membership, "transport").starts_with("rdma"));
    std::string refused;
    const Json rejected = membership.value("rejected", Json::object());
    for (const auto& [reason, count] : rejected.items())
        if (count.is_number_integer() && count.get<std::int64_t>() > 0) refused += (refused.empty() ? "" : ", ") + printable(reason) + " " + count.dump();
    if (!refused.empty()) out += hanging("packets refused: ", refused);
    return {out + parts, true};
}

Printed print_groups(const Answer& answer, bool json) {
    const Json cpg = section(answer, "cpg");
    if (cpg.is_null()) return {"cpg does not run or has said nothing yet; see motetctl status\n", false};
    if (json)
        return as_json({{"groups", list_of(cpg, "groups")}, {"group_count", cpg.value("group_count", Json())}, {"age_ms", cpg["age_ms"]},
                        {"responding", cpg["responding"]}});
    std::string out = silence("cpg", cpg);
    for (const Json& group : list_of(cpg, "groups")) {
        out += text_of(group, "name", "?") + "\n";
        const Json members = list_of(group, "members");
        for (const Json& member : members)
            out += formatted("  node {}pid {}\n", padded(text_of(member, "node", "?"), 5), text_of(member, "pid", "?"));
        const std::int64_t all = number_of(group, "member_count", static_cast<std::int64_t>(members.size()));
        if (all > static_cast<std::int64_t>(members.size()))
            out += formatted("  and {} more\n", all - static_cast<std::int64_t>(members.size()));
    }
    const std::int64_t shown = static_cast<std::int64_t>(list_of(cpg, "groups").size()), all = number_of(cpg, "group_count", shown);
    if (all > shown) out += formatted("and {} more groups\n", all - shown);
    if (shown == 0) out += "no groups\n";
    return {out, true};
}

Printed print_quorum(const Answer& answer, bool json) {
    const Json quorum = section(answer, "quorum");
    if (quorum.is_null()) return {"quorum does not run or has said nothing yet; see motetctl status\n", false};
    if (json) return as_json(quorum);
    const bool quorate = flag_of(quorum, "quorate", false);
    std::string out = silence("quorum", quorum);
    out += line("Quorate", quorate ? "yes" : "NO: nothing that needs quorum runs here");
    out += line("Provider", text_of(quorum, "provider", "?"));
    if (const std::string name = text_of(quorum, "reason_name"); !quorate && !name.empty()) out += line("Reason", name);
    out += line("Why", text_of(quorum, "why", "?"));
    // Votes that are set by hand would end a wait too, and Order with it.
    const Json membership = section(answer, "membership");
    if (const std::string wait = membership.is_object() ? text_of(membership.value("wait", Json()), "text") : ""; !wait.empty())
        out += line("Waiting", wait + "; it goes on by itself");
    else
        out += line(quorate ? "Lost by" : "To do", text_of(quorum, "change", "?"));
    const Json features = quorum.value("features", Json::object());
    std::string on;
    for (const auto& [name, value] : features.items())
        if (value.is_boolean() && value.get<bool>()) on += (on.empty() ? "" : ", ") + printable(name);
    if (!on.empty()) out += line("Options", on);
    const Json device = quorum.value("device", Json::object());
    if (flag_of(device, "configured", false)) {
        std::string text = flag_of(device, "registered", false) ? text_of(device, "name", "?") : "not registered";
        if (flag_of(device, "registered", false)) {
            text += flag_of(device, "alive", false) ? ", alive, " : ", silent, ";
            text += flag_of(device, "votes_for_us", false) ? "votes for this part" : "does not vote for this part";
        }
        out += line("Device", formatted("{}, {}", text, counted(number_of(device, "votes"), "vote")));
    }
    out += witness_line(answer) + "Nodes\n";
    const Json nodes = list_of(quorum, "nodes");
    const Json listed = list_of(section(answer, "membership"), "members");
    const auto removed = [&](const Json& node) {
        return !listed.empty() && text_of(node, "state") != "member" && std::ranges::none_of(listed, [&](const Json& one) { return number_of(one, "id") == number_of(node, "id"); });
    };
    for (const Json& node : nodes)
        if (!removed(node)) out += "  " + padded(text_of(node, "id", "?"), 5) + padded(counted(number_of(node, "votes"), "vote"), 9) + text_of(node, "state", "?") +
               (number_of(node, "id", -1) == number_of(quorum, "node", -2) ? ", this node" : "") + "\n";
    if (nodes.empty())
        for (const Json& id : list_of(quorum, "members")) out += formatted("  {}\n", printable(id.dump()));
    return {out, true};
}

namespace {

constexpr std::size_t kLastShown = 5;

// Its kind stands in front where the text and the process do not say it already.
std::string said(const std::string& process, const std::string& kind, const std::string& text) {
    return kind == process || text.starts_with(kind) ? text : formatted("{}: {}", kind, text);
}

}  // namespace

Printed print_events(const Answer& answer, bool json) {
    const auto it = answer.find("events");
    if (it == answer.end()) return {"motet's answer cannot be understood\n", false};
    // A line that cannot be read was damaged in its file; the others are what they are.
    Json events = Json::array();
    for (const std::string& line : lines_of(it->second.body))
        if (Json event = Json::parse(line, nullptr, false); event.is_object()) events.push_back(std::move(event));
    if (json) return as_json({{"running", !answer.contains("down")}, {"events", events}});
    std::string out;
    for (const Json& event : events) {
        const std::int64_t pid = number_of(event, "pid");
        out += formatted("{}  {}{} {}\n", when(number_of(event, "time_ms")), printable(text_of(event, "process")),
                         pid > 0 ? formatted("[{}]", pid) : "",
                         said(text_of(event, "process"), text_of(event, "kind"), text_of(event, "text")));
        // What led to it, the last of it.
        const Json last = list_of(event, "last");
        for (std::size_t i = last.size() > kLastShown ? last.size() - kLastShown : 0; i < last.size(); ++i)
            if (last[i].is_string())
                out += formatted("                           before: {}\n", printable(last[i].get<std::string>()));
    }
    return {out, true};
}

}  // namespace motet::ctl
