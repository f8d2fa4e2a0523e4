// The text form of plans: scenario files and shrunk failures. One statement per line, '#' starts a comment.
#include "tests/sim/plan.h"

#include <algorithm>
#include <charconv>
#include <cstdio>
#include <sstream>

namespace motet::sim {
namespace {

struct Word {
    const char* name;
    Act act;
};
constexpr Word kActs[] = {{"start", Act::start}, {"crash", Act::crash}, {"stop", Act::leave_ring}, {"pause", Act::pause}, {"hang", Act::hang}, {"roll-back", Act::roll_back}, {"fault", Act::fault},
                          {"partition", Act::partition}, {"heal", Act::heal}, {"cut", Act::cut}, {"mend", Act::mend}, {"deaf", Act::deaf}, {"hear", Act::hear}, {"loss", Act::loss}, {"link-loss", Act::link_loss}, {"interface", Act::interface},
                          {"slow", Act::slow}, {"starve", Act::starve}, {"disk-fails", Act::disk_fails}, {"disk-works", Act::disk_works}, {"disk-hangs", Act::disk_hangs}, {"mtu", Act::mtu}, {"lag", Act::lag},
                          {"witness-loss", Act::witness_loss}, {"witness-stop", Act::witness_stop}, {"witness-start", Act::witness_start},
                          {"serve", Act::serve}, {"witness-path", Act::witness_path}, {"witness-name", Act::witness_name}, {"witness-rekey", Act::witness_rekey}, {"witness-disk", Act::witness_disk},
                          {"witness-add", Act::witness_add}, {"witness-second", Act::witness_second}, {"witness-reinstall", Act::witness_reinstall},
                          {"witness-wipe", Act::witness_wipe}, {"witness-restore", Act::witness_restore}, {"jitter", Act::jitter}, {"replace-worker", Act::replace_worker}, {"replace-membership", Act::replace_membership}, {"new-key", Act::new_key}, {"give", Act::give}, {"reload", Act::reload}, {"join", Act::join}, {"leave", Act::leave},
                          {"device-loss", Act::device_loss}, {"token", Act::token}, {"edit", Act::edit}, {"limit-network", Act::limit_network}, {"ask", Act::ask}, {"finalize", Act::finalize}, {"disconnect", Act::disconnect}, {"send", Act::multicast}, {"send-parts", Act::parts}};
constexpr const char* kWhens[] = {"always", "synchronising", "gather", "commit", "recovery", "operational", "sending", "counted", "reading", "trying", "applying", "switching", "voting"};

const char* name(Act act) {
    for (const Word& w : kActs)
        if (w.act == act) return w.name;
    return "?";
}

bool number(std::string_view word, std::uint64_t& out) {
    const auto [end, why] = std::from_chars(word.data(), word.data() + word.size(), out);
    return why == std::errc{} && end == word.data() + word.size();
}

// "12.5" milliseconds as microseconds.
bool millis(std::string_view word, std::int64_t& us) {
    const auto dot = word.find('.');
    std::uint64_t whole = 0, part = 0;
    if (!number(word.substr(0, dot), whole)) return false;
    if (dot != std::string_view::npos) {
        std::string digits(word.substr(dot + 1));
        digits.resize(3, '0');
        if (!number(digits, part)) return false;
    }
    us = static_cast<std::int64_t>(whole * 1000 + part);
    return true;
}

std::string millis(std::int64_t us) {
    char out[40];
    std::snprintf(out, sizeof out, us % 1000 ? "%lld.%03lld" : "%lld", static_cast<long long>(us / 1000), static_cast<long long>(us % 1000));
    return out;
}

struct Setting {
    const char* name;
    std::uint32_t Plan::* field;
};
constexpr Setting kSettings[] = {{"nodes", &Plan::nodes}, {"clients", &Plan::clients_per_node}, {"token", &Plan::token_ms}, {"coefficient", &Plan::coefficient_ms},
                                 {"heavy", &Plan::heavy}, {"tie-breaker", &Plan::tie_breaker}, {"by-list", &Plan::by_list}, {"netmtu", &Plan::netmtu},
                                 {"window", &Plan::window}, {"max-messages", &Plan::max_messages}, {"miss-count", &Plan::miss_count},
                                 {"fail-recv", &Plan::fail_recv}, {"socket-frames", &Plan::socket_frames}, {"worker-delay", &Plan::worker_delay_us},
                                 {"stay-alone", &Plan::stay_alone_ms}, {"processors", &Plan::processors}, {"frame-cost", &Plan::frame_cost_us},
                                 {"settles", &Plan::settles}, {"halves", &Plan::halves}, {"two-node", &Plan::two_node}, {"wait-for-all", &Plan::wait_for_all}, {"last-man", &Plan::last_man},
                                 {"device", &Plan::device}, {"first-seq", &Plan::first_seq}, {"disk", &Plan::disk_ms},
                                 {"witness", &Plan::witness_us}, {"prefer", &Plan::prefer}, {"boots", &Plan::boots}, {"cold", &Plan::cold},
                                 {"supervised", &Plan::supervised}, {"fencers", &Plan::fencers}, {"quick-rest", &Plan::quick_rest},
                                 {"wake-ns", &Plan::wake_ns}, {"receive-ns", &Plan::receive_ns}, {"send-ns", &Plan::send_ns}, {"packet-ns", &Plan::packet_ns},
                                 {"cipher-ns", &Plan::cipher_ns}, {"relay", &Plan::relay}, {"as-corosync", &Plan::as_corosync},
                                 {"read-delay", &Plan::read_us}, {"outdated", &Plan::outdated}};
struct LinkSetting {
    const char* name;
    std::uint32_t LinkProfile::* field;
};
constexpr LinkSetting kLinkSettings[] = {{"loss", &LinkProfile::loss}, {"duplicate", &LinkProfile::duplicate}, {"reorder", &LinkProfile::reorder},
                                         {"delay", &LinkProfile::delay_us}, {"jitter", &LinkProfile::jitter_us}, {"reorder-delay", &LinkProfile::reorder_us},
                                         {"mbit", &LinkProfile::mbit}, {"narrow", &LinkProfile::narrow_mbit}, {"narrow-up", &LinkProfile::narrow_up_mbit}, {"queue", &LinkProfile::queue_kib},
                                         {"two", &LinkProfile::two}, {"knet", &LinkProfile::knet}, {"mode", &LinkProfile::mode},
                                         {"clear", &LinkProfile::clear}, {"mtu", &LinkProfile::mtu}, {"knet-mtu", &LinkProfile::knet_mtu}};

// node.client
bool handle(std::string_view word, Step& s) {
    const auto dot = word.find('.');
    std::uint64_t node = 0, slot = 0;
    if (dot == std::string_view::npos || !number(word.substr(0, dot), node) || !number(word.substr(dot + 1), slot)) return false;
    s.node = static_cast<std::uint32_t>(node);
    s.client = static_cast<std::uint32_t>(slot);
    return true;
}

bool parse_act(const std::vector<std::string>& words, std::size_t i, Step& s) {
    if (i >= words.size()) return false;
    const auto found = std::find_if(std::begin(kActs), std::end(kActs), [&](const Word& w) { return words[i] == w.name; });
    if (found == std::end(kActs)) return false;
    s.act = found->act;
    ++i;
    const auto next = [&](std::uint64_t& out) { return i < words.size() && number(words[i++], out); };
    std::uint64_t node = 0, other = 0;
    switch (s.act) {
    case Act::heal: case Act::witness_second: case Act::witness_reinstall: case Act::witness_stop: case Act::witness_start: case Act::witness_wipe: case Act::witness_restore: break;
    case Act::partition:
        s.components.emplace_back();
        for (; i < words.size(); ++i) {
            if (words[i] == "|") {
                s.components.emplace_back();
                continue;
            }
            // A node, or a range such as 1-64.
            const std::string_view word = words[i];
            const std::size_t dash = word.find('-');
            std::uint64_t last = 0;
            if (!number(word.substr(0, dash), node) || !number(word.substr(dash + 1), last) || last > kNodesMax) return false;
            for (std::uint64_t each = node; each <= last; ++each) s.components.back().push_back(static_cast<std::uint32_t>(each));
        }
        break;
    case Act::pause: case Act::hang: case Act::roll_back: case Act::slow: case Act::starve: case Act::replace_membership: {
        std::int64_t us = 0;
        if (!next(node) || i >= words.size() || !millis(words[i++], us)) return false;
        s.a = static_cast<std::uint64_t>(us);
        break;
    }
    case Act::fault: {
        std::int64_t us = 0;
        if (!next(node) || i + 3 != words.size()) return false;
        other = static_cast<std::uint64_t>(std::ranges::find(kProcessNames, words[i++]) - kProcessNames.begin());
        s.b = static_cast<std::uint64_t>(std::ranges::find(kFaultNames, words[i++]) - kFaultNames.begin());
        if (other == kProcessNames.size() || s.b == kFaultNames.size() || !millis(words[i++], us)) return false;
        s.a = static_cast<std::uint64_t>(us);
        break;
    }
    case Act::cut: case Act::mend: case Act::serve:
        if (!next(node) || !next(other)) return false;
        break;
    case Act::witness_path: case Act::witness_name: case Act::witness_rekey: case Act::witness_disk: case Act::witness_add:
    case Act::loss: case Act::mtu: case Act::lag: case Act::jitter: case Act::witness_loss:
        if (!next(node) || !next(other) || !next(s.a)) return false;
        break;
    case Act::link_loss:
        if (!next(node) || !next(other) || !next(s.b) || !next(s.a) || s.b > 2) return false;
        break;
    case Act::interface:
        if (!next(node) || !next(other) || !next(s.a) || other > 2) return false;
        break;
    case Act::edit:
        if (!next(node) || !next(s.a) || !next(s.b) || !next(s.c)) return false;
        break;
    case Act::limit_network:
        if (!next(node) || !next(other) || !next(s.a) || !next(s.b)) return false;
        break;
    case Act::token:
        if (!next(node) || !next(s.a) || !next(s.b) || s.a < 100 || s.a > 1'000'000 || s.b > 2) return false;
        break;
    case Act::give:
        if (!next(node) || !next(s.a)) return false;
        break;
    case Act::ask: case Act::reload: case Act::start: case Act::crash: case Act::leave_ring: case Act::replace_worker: case Act::new_key: case Act::deaf: case Act::hear: case Act::disk_fails: case Act::disk_works: case Act::disk_hangs: case Act::device_loss:
        if (!next(node)) return false;
        break;
    case Act::join:
        if (i >= words.size() || !handle(words[i++], s) || i >= words.size() || words[i].size() < 2 || words[i][0] != 'g' ||
            !number(std::string_view(words[i]).substr(1), s.a))
            return false;
        ++i;
        break;
    case Act::leave: case Act::finalize: case Act::disconnect:
        if (i >= words.size() || !handle(words[i++], s)) return false;
        break;
    case Act::multicast: case Act::parts:
        if (i >= words.size() || !handle(words[i++], s) || !next(s.a) || !next(s.b)) return false;
        for (; i < words.size(); ++i) {
            if (words[i] == "safe") s.c |= kFlagSafe;
            else if (words[i] == "sync") s.c |= kFlagSync;
            else if (words[i] == "awaited") s.c |= kFlagAwaited;
            else return false;
        }
        break;
    }
    if (s.node == 0) s.node = static_cast<std::uint32_t>(node);
    s.other = static_cast<std::uint32_t>(other);
    return i == words.size();
}

// at MS [when SITUATION NODE] ACT ...
bool parse_step(const std::vector<std::string>& words, Step& s) {
    std::size_t i = 1;
    if (words.size() < 3 || !millis(words[i++], s.at_us)) return false;
    if (words[i] == "when") {
        if (words.size() < 6) return false;
        const auto found = std::find(std::begin(kWhens), std::end(kWhens), words[i + 1]);
        std::uint64_t node = 0;
        if (found == std::end(kWhens) || !number(words[i + 2], node)) return false;
        s.when = static_cast<When>(found - std::begin(kWhens));
        s.when_node = static_cast<std::uint32_t>(node);
        i += 3;
    }
    return parse_act(words, i, s);
}

bool parse_line(const std::vector<std::string>& words, Plan& plan) {
    std::uint64_t value = 0;
    if (words[0] == "at") {
        Step s;
        if (!parse_step(words, s)) return false;
        plan.steps.push_back(std::move(s));
        return true;
    }
    if (words[0] == "expect") {
        if (words.size() != 4 || (words[2] != ">=" && words[2] != "==") || !number(words[3], value)) return false;
        plan.expect.push_back({words[1], words[2] == ">=", value});
        return true;
    }
    if (words[0] == "late") {
        for (std::size_t i = 1; i < words.size(); ++i) {
            if (!number(words[i], value)) return false;
            plan.late.push_back(static_cast<std::uint32_t>(value));
        }
        return true;
    }
    if (words[0] == "outside") {
        for (std::size_t i = 1; i < words.size(); ++i) {
            if (!number(words[i], value)) return false;
            plan.outside.push_back(static_cast<std::uint32_t>(value));
        }
        return true;
    }
    if (words[0] == "keep") {
        for (std::size_t i = 2; i < words.size(); ++i) {
            if (!number(words[i], value)) return false;
            plan.keep.push_back(static_cast<std::uint32_t>(value));
        }
        return words.size() > 2 && millis(words[1], plan.keep_from_us);
    }
    if (words[0] == "costs") {
        Cost& cost = plan.costs.emplace_back();
        for (std::size_t i = 3; i < words.size(); ++i) {
            if (!number(words[i], value) || value < 1 || value > plan.nodes) return false;
            cost.nodes.push_back(static_cast<std::uint32_t>(value));
        }
        return words.size() > 3 && millis(words[1], cost.from_us) && millis(words[2], cost.most_us);
    }
    if (words[0] == "file") return parse_file({words.begin() + 1, words.end()}, plan.files.emplace_back());
    if (words[0] == "reuse-pids") return plan.reuse_pids = true;
    if (words[0] == "cancel-hold") return plan.cancel_hold = true;
    if (words[0] == "link" && words.size() == 2 && words[1] == "unordered") {
        plan.link.fifo = false;
        return true;
    }
    if (words[0] == "link" && words.size() == 3 && number(words[2], value)) {
        for (const LinkSetting& l : kLinkSettings)
            if (words[1] == l.name) {
                plan.link.*l.field = static_cast<std::uint32_t>(value);
                return true;
            }
        return false;
    }
    if (words.size() != 2) return false;
    if (words[0] == "seed") return number(words[1], plan.seed);
    if (words[0] == "steady") return millis(words[1], plan.steady_from_us);
    if (words[0] == "flows") return millis(words[1], plan.flows_us);
    if (words[0] == "keep-until") return millis(words[1], plan.keep_until_us);
    if (words[0] == "met") return millis(words[1], plan.met_us);
    if (words[0] == "end") return millis(words[1], plan.end_us);
    for (const Setting& s : kSettings)
        if (words[0] == s.name) {
            if (!number(words[1], value) || value > 0xffffffff) return false;
            plan.*s.field = static_cast<std::uint32_t>(value);
            return true;
        }
    return false;
}

}  // namespace

File Plan::file(std::size_t number) const {
    if (number != 0) return files[number - 1];
    File first{.nodes = {}, .heavy = heavy, .two_node = two_node, .wait_for_all = wait_for_all, .tie_breaker = tie_breaker,
               .by_list = files.empty() ? by_list : files[0].by_list, .last_man = last_man, .device = device, .witness = witness_us != 0};
    for (NodeId id = 1; id <= nodes; ++id) first.nodes.push_back(id);
    return first;
}

Duration Plan::longest_token() const {
    Duration longest = token();
    for (const Step& step : steps)
        if (step.act == Act::token) longest = std::max(longest, milliseconds(static_cast<std::int64_t>(step.a)));
    return longest;
}

std::uint32_t Plan::votes_of(const std::vector<std::uint32_t>& some) const {
    return static_cast<std::uint32_t>(some.size() + std::count(some.begin(), some.end(), heavy));
}

std::string to_text(const Step& s) {
    std::ostringstream out;
    out << "at " << millis(s.at_us) << ' ';
    if (s.when != When::always) out << "when " << kWhens[static_cast<int>(s.when)] << ' ' << s.when_node << ' ';
    out << name(s.act);
    switch (s.act) {
    case Act::heal: case Act::witness_second: case Act::witness_reinstall: case Act::witness_stop: case Act::witness_start: case Act::witness_wipe: case Act::witness_restore: break;
    case Act::partition:
        for (std::size_t i = 0; i < s.components.size(); ++i) {
            if (i > 0) out << " |";
            for (const std::uint32_t n : s.components[i]) out << ' ' << n;
        }
        break;
    case Act::pause: case Act::hang: case Act::roll_back: case Act::slow: case Act::starve: case Act::replace_membership: out << ' ' << s.node << ' ' << millis(static_cast<std::int64_t>(s.a)); break;
    case Act::cut: case Act::mend: case Act::serve: out << ' ' << s.node << ' ' << s.other; break;
    case Act::fault: out << ' ' << s.node << ' ' << kProcessNames.at(s.other) << ' ' << kFaultNames.at(s.b) << ' ' << millis(static_cast<std::int64_t>(s.a)); break;
    case Act::link_loss: out << ' ' << s.node << ' ' << s.other << ' ' << s.b << ' ' << s.a; break;
    case Act::witness_path: case Act::witness_name: case Act::witness_rekey: case Act::witness_disk: case Act::witness_add:
    case Act::interface: case Act::loss: case Act::mtu: case Act::lag: case Act::jitter: case Act::witness_loss: out << ' ' << s.node << ' ' << s.other << ' ' << s.a; break;
    case Act::edit: out << ' ' << s.node << ' ' << s.a << ' ' << s.b << ' ' << s.c; break;
    case Act::limit_network: out << ' ' << s.node << ' ' << s.other << ' ' << s.a << ' ' << s.b; break;
    case Act::token: out << ' ' << s.node << ' ' << s.a << ' ' << s.b; break;
    case Act::give: out << ' ' << s.node << ' ' << s.a; break;
    case Act::ask: case Act::reload: case Act::start: case Act::crash: case Act::leave_ring: case Act::replace_worker: case Act::new_key: case Act::deaf: case Act::hear: case Act::disk_fails: case Act::disk_works: case Act::disk_hangs: case Act::device_loss: out << ' ' << s.node; break;
    case Act::join: out << ' ' << s.node << '.' << s.client << " g" << s.a; break;
    case Act::leave: case Act::finalize: case Act::disconnect: out << ' ' << s.node << '.' << s.client; break;
    case Act::multicast: case Act::parts:
        out << ' ' << s.node << '.' << s.client << ' ' << s.a << ' ' << s.b;
        if (s.c & kFlagSafe) out << " safe";
        if (s.c & kFlagSync) out << " sync";
        if (s.c & kFlagAwaited) out << " awaited";
        break;
    }
    return out.str();
}

std::string to_text(const Plan& plan) {
    const Plan usual;
    std::ostringstream out;
    out << "seed " << plan.seed << '\n';
    for (const Setting& s : kSettings)
        if (plan.*s.field != usual.*s.field || s.field == &Plan::nodes) out << s.name << ' ' << plan.*s.field << '\n';
    for (const LinkSetting& l : kLinkSettings)
        if (plan.link.*l.field != usual.link.*l.field) out << "link " << l.name << ' ' << plan.link.*l.field << '\n';
    if (!plan.link.fifo) out << "link unordered\n";
    if (plan.reuse_pids) out << "reuse-pids\n";
    if (plan.cancel_hold) out << "cancel-hold\n";
    if (!plan.late.empty()) {
        out << "late";
        for (const std::uint32_t n : plan.late) out << ' ' << n;
        out << '\n';
    }
    if (!plan.keep.empty()) {
        out << "keep " << millis(plan.keep_from_us);
        for (const std::uint32_t n : plan.keep) out << ' ' << n;
        out << '\n';
    }
    if (!plan.outside.empty()) {
        out << "outside";
        for (const std::uint32_t n : plan.outside) out << ' ' << n;
        out << '\n';
    }
    for (const Cost& cost : plan.costs) {
        out << "costs " << millis(cost.from_us) << ' ' << millis(cost.most_us);
        for (const std::uint32_t n : cost.nodes) out << ' ' << n;
        out << '\n';
    }
    for (const File& file : plan.files) out << "file " << to_text(file) << '\n';
    if (plan.keep_until_us != 0) out << "keep-until " << millis(plan.keep_until_us) << '\n';
    if (plan.met_us != 0) out << "met " << millis(plan.met_us) << '\n';
    if (plan.flows_us != 0) out << "flows " << millis(plan.flows_us) << '\n';
    if (plan.steady_from_us != 0) out << "steady " << millis(plan.steady_from_us) << '\n';
    for (const Step& s : plan.steps) out << to_text(s) << '\n';
    out << "end " << millis(plan.end_us) << '\n';
    for (const Expectation& e : plan.expect) out << "expect " << e.figure << (e.at_least ? " >= " : " == ") << e.value << '\n';
    return out.str();
}

Result<Plan> parse_plan(std::string_view text) {
    Plan plan;
    std::istringstream in{std::string(text)};
    std::string line;
    for (int at = 1; std::getline(in, line); ++at) {
        std::istringstream split(line.substr(0, line.find('#')));
        std::vector<std::string> words;
        for (std::string w; split >> w;) words.push_back(w);
        if (!words.empty() && !parse_line(words, plan)) return error("line %d: '%s' is not a statement of a scenario", at, line.c_str());
    }
    if (plan.nodes < 1 || plan.nodes > kNodesMax || plan.clients_per_node > 16) return error("1 to %u nodes with up to 16 clients each", kNodesMax);
    if (std::any_of(plan.keep.begin(), plan.keep.end(), [&](std::uint32_t n) { return n < 1 || n > plan.nodes; })) return error("keep names a node that is not there");
    if (std::ranges::any_of(plan.steps, [&](const Step& s) { return s.act == Act::give && s.a > plan.files.size(); })) return error("give names a file that is not there");
    const auto misplaced = [&](const Step& s) {
        return plan.supervised == 0 ? s.act == Act::fault : s.act == Act::pause || s.act == Act::hang || s.act == Act::roll_back || s.act == Act::replace_worker || s.act == Act::replace_membership;
    };
    if (std::ranges::any_of(plan.steps, misplaced)) return error("with 'supervised 1', and only there, 'fault' takes the place of pause, hang and replace");
    if (plan.token_ms < 100) return error("a token timeout below 100 ms leaves no room for the other timers");
    std::stable_sort(plan.steps.begin(), plan.steps.end(), [](const Step& a, const Step& b) { return a.at_us < b.at_us; });
    if (plan.end_us == 0) plan.end_us = (plan.steps.empty() ? 0 : plan.steps.back().at_us) + 1000000;
    return plan;
}

}  // namespace motet::sim
