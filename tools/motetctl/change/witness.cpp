#include "tools/motetctl/change/witness.h"

#include <algorithm>

#include "libs/base/format.h"
#include "libs/config/address.h"
#include "libs/config/totem_settings.h"

namespace motet::change {
namespace {

constexpr const char *kPort = "quorum.witness.port", *kPrefer = "quorum.witness.prefer";

void erase_below(Settings& settings, std::string_view section) {
    std::erase_if(settings.keys, [&](const auto& each) { return each.first.starts_with(section); });
}

bool has_outside_voter(const Settings& settings) {
    return !settings.get(kWitnessHost).empty() || !settings.get("quorum.device.model").empty();
}

bool is_same_witness(const Settings& one, const Settings& other) {
    const config::WitnessSettings a = config::derive(one.snapshot()).witness, b = config::derive(other.snapshot()).witness;
    return a.host == b.host && a.port == b.port && a.id == b.id;
}

// A node that misses the change would go on asking the old voter, or none.
void guard_change(const Survey& survey, const Settings& before, const Settings& after, Plan& plan) {
    const Indexes nodes = survey.machines_of(before);
    if (const Indexes away = survey.those(nodes, [&](const Machine& one) { return !survey.is_member(one.index); });
        !away.empty())
        plan.dangers.push_back(
            {Risk::lose_quorum, "a change of the witness needs all nodes in the ring, which lacks " + survey.names(away)});
    if (has_outside_voter(before) && has_outside_voter(after))
        plan.dangers.push_back({Risk::lose_quorum,
                                "in one reload two halves could get the votes of the old and the new tie breaker; use "
                                "motetctl witness add or remove"});
}

bool any_running(const Survey& survey, bool (*test)(const Seen&)) {
    return std::ranges::any_of(survey.machines,
                               [&](const Machine& one) { return one.ours && one.seen.running && test(one.seen); });
}

bool is_loopback(const std::string& text) {
    const auto address = config::parse_address(text);
    return address && address->loopback();
}

// With all addresses that their machines have.
std::vector<Node> nodes_as_seen(const Survey& survey, const Settings& settings) {
    std::vector<Node> nodes = settings.nodes();
    for (Node& node : nodes)
        for (const std::string& address : survey[survey.machine_of(node)].seen.addresses)
            if (!is_loopback(address)) node.addresses.push_back(address);
    return nodes;
}

// The same in every run, so that a key which was carried there in between is the right one.
std::string next_id(const Survey& survey, const Request& request, const Settings& before) {
    constexpr std::size_t kIdDigits = 8;
    std::string source = survey[survey.reference].seen.key_in_force + request.witness + request.witness_port;
    for (const Node& node : before.nodes()) source += node.first_address();
    std::string stem = "w" + fingerprint_of(source).substr(0, kIdDigits), last = before.get(kWitnessId);
    if (!last.starts_with(stem)) return stem;
    const bool interrupted = before.get(kWitnessHost).empty();
    return interrupted ? last : formatted("{}-{}", stem, fingerprint_of(last).substr(0, kIdDigits));
}

// Whether the name still leads to the machine whose vote the nodes take.
bool leads_to_present_one(Agents& agents, const Request& request, const Survey& survey) {
    const Seen& reference = survey[survey.reference].seen;
    const std::string key = key_on_a_disk(survey, reference.key_in_force);
    if (const auto identity =
            agents.call_witness({{}, survey.settings(), key.empty() ? source_of(survey, request).key : key}))
        return reference.witness_identity.empty() || identity->empty() || *identity == reference.witness_identity;
    // One that is only down must get the new key, or the earlier one would keep its access there.
    const Words& heard_at = reference.witness_at;
    return any_running(survey, [](const Seen& seen) { return seen.witness_lacks_key; }) &&
           (heard_at.empty() || Node{0, "", {}, heard_at}.has_any(survey.witness_addresses));
}

// Nodes that keep the earlier key lose nothing. The others have no vote from the reload until the key has arrived.
void guard_new_key(const Survey& survey, const ctl::Rule& rule, const Presence& present, Plan& plan) {
    if (!survey[survey.reference].seen.witness_identity.empty()) return;
    if (ctl::is_quorum(rule, present.afterwards, true) && !ctl::is_quorum(rule, present.afterwards, false))
        plan.dangers.push_back({Risk::lose_quorum,
                                "quorum rests on a witness without an identity, which has no vote until it has the new "
                                "key; see motetctl status"});
    if (present.reuses_id)
        plan.dangers.push_back(
            {Risk::lose_quorum,
             "a witness without an identity would take the old machine for the new one until it has the new key, and both "
             "could be quorate; see motetctl status, or give the new node another name"});
}

}  // namespace

Words witness_command(const Settings& settings) {
    Words words{"witness", "add", settings.get(kWitnessHost)};
    if (!settings.get(kPort).empty()) words.push_back("--port=" + settings.get(kPort));
    return words;
}

void look_at_witness(Agents& agents, const Request& request, Survey& survey) {
    const Verb verb = request.verb;
    if (verb == Verb::witness && !request.witness.empty()) {
        survey.witness_addresses = agents.addresses_of(request.witness);
        if (request.witness == survey.settings().get(kWitnessHost))
            survey.knows_witness = leads_to_present_one(agents, request, survey);
    } else if (verb == Verb::create || verb == Verb::apply || verb == Verb::add || verb == Verb::replace) {
        const std::string host = source_of(survey, request).settings.value_or(Settings()).get(kWitnessHost);
        if (!host.empty()) survey.witness_addresses = agents.addresses_of(host);
    }
}

Words keys_used_at_witness(const Survey& survey) {
    Words keys;
    for (const Machine& one : survey.machines) {
        if (!one.ours || !one.seen.running || std::ranges::count(keys, one.seen.witness_key) != 0) continue;
        if (one.seen.witness_key.empty()) return {};
        keys.push_back(one.seen.witness_key);
    }
    return keys;
}

std::string is_a_node(const std::string& host, const Words& addresses, const std::vector<Node>& nodes) {
    for (const Node& node : nodes) {
        const bool here = !addresses.empty() && std::ranges::all_of(addresses, is_loopback) &&
                          !is_loopback(node.addresses.empty() ? "" : node.addresses[0]);
        if (node.name == host || node.has_any({host}) || node.has_any(addresses) || here)
            return formatted(
                "the witness {} would be a node of this cluster, whose failure would take two votes; use another machine",
                host);
    }
    return "";
}

bool has_witness(const Settings& settings) {
    return !settings.get(kWitnessHost).empty() || !settings.get(kWitnessId).empty();
}

std::string name_at_witness(const Settings& settings) {
    constexpr std::size_t kPartMax = 64;
    std::string name = formatted("{}-{}", settings.get("totem.cluster_name").substr(0, kPartMax),
                                 config::derive(settings.snapshot()).witness.id.substr(0, kPartMax));
    std::ranges::replace_if(name, [](unsigned char c) { return std::isalnum(c) == 0 && c != '-'; }, '_');
    return name;
}

Result<std::vector<Settings>> witness_course(const Survey& survey, const Request& request, const Settings& before) {
    Settings after = before;
    if (request.witness.empty()) {
        erase_below(after, "quorum.witness.");
        return std::vector{after};
    }
    if (before.get("quorum.provider") != "corosync_votequorum")
        return Error{"a witness needs quorum.provider: corosync_votequorum"};
    if (std::string why = is_a_node(request.witness, survey.witness_addresses, nodes_as_seen(survey, before)); !why.empty())
        return Error{why};
    erase_below(after, "quorum.device.");
    after.set(kWitnessHost, request.witness);
    if (!request.witness_port.empty() || request.witness != before.get(kWitnessHost))
        after.set(kPort, request.witness_port);
    if (!after.get("quorum.two_node").empty()) after.set("quorum.two_node", "0");
    if (const std::optional<Node> node = request.prefer.empty() ? std::nullopt : before.node_called(request.prefer))
        after.set(kPrefer, std::to_string(node->id));
    else if (!request.prefer.empty())
        return Error{request.prefer + " is no node of this cluster; motetctl members lists them"};
    // Another machine under that name gets another id, so that the present one has no vote any more.
    if (is_same_witness(before, after) && survey.knows_witness) return std::vector{after};
    after.set(kWitnessId, next_id(survey, request, before));
    if (!has_outside_voter(before)) return std::vector{after};
    // In between, no node asks anybody.
    Settings between = after;
    between.set(kWitnessHost, "");
    return std::vector{between, after};
}

void plan_witness(const Survey& survey, const Settings& before, const Wanted& wanted, const Presence& present, bool new_key,
                  Plan& plan) {
    const Settings& after = wanted.settings;
    const bool changes = !before.nodes().empty() && !is_same_witness(before, after);
    if (changes) guard_change(survey, before, after, plan);
    if (!before.get(kWitnessHost).empty() && after.get(kWitnessHost).empty())
        plan.notes.push_back(
            formatted("If motet-witness --list on {} still shows the old entry, and neither another cluster nor a copy of "
                      "this one uses it, run there: motet-witness --remove {}",
                      before.get(kWitnessHost), name_at_witness(before)));
    if (after.get(kWitnessHost).empty()) return;

    const std::string host = after.get(kWitnessHost);
    const bool was_a_node = host == before.get(kWitnessHost) &&
                            !is_a_node(host, survey.witness_addresses, nodes_as_seen(survey, before)).empty();
    if (const std::string why = is_a_node(host, survey.witness_addresses, nodes_as_seen(survey, after));
        !why.empty() && !was_a_node)
        plan.refusal = why;

    const ctl::Rule rule = ctl::rule_of(after.snapshot());
    const Contents files{{}, after, wanted.key};
    if (new_key && any_running(survey, [](const Seen& seen) { return seen.witness_sees_copy; }))
        plan.dangers.push_back({Risk::lose_quorum,
                                "a copy of this cluster calls the witness too, and the new key would take its vote; stop "
                                "the copy, or run motetctl witness remove if this is the copy"});
    if (rule.device_votes == 0 && (changes || ctl::rule_of(before.snapshot()).device_votes != 0))
        plan.notes.emplace_back("The witness has no vote while the nodes have an odd number of votes.");
    if (new_key) {
        // Afterwards, as a key that the witness has got cannot be taken back.
        plan.append({.steps = {{.doing = "Giving the witness its key", .introduces = files}}});
        if (!before.nodes().empty() && survey.quorate()) guard_new_key(survey, rule, present, plan);
    } else if (changes) {
        plan.witness = files;
        const Indexes voting = survey.those(survey.machines_of(after), [&](const Machine& one) {
            return rule.device_votes != 0 && survey.is_member(one.index);
        });
        plan.extend({.steps = {{.doing = "Waiting for the vote of the witness",
                                .goal = {.watched = voting, .device_votes = true}}}});
    }
}

}  // namespace motet::change
