#include "tools/motetctl/change/witness.h"

#include <algorithm>

#include "libs/config/totem_settings.h"

namespace motet::change {
namespace {

constexpr const char *kId = "quorum.witness.id", *kPort = "quorum.witness.port", *kPrefer = "quorum.witness.prefer";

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
    const Indexes older =
        survey.those(nodes, [](const Machine& one) { return one.seen.running && !one.seen.knows_witnesses; });
    if (has_witness(after) && !older.empty()) {
        plan.refusal = "the membership process on " + survey.names(older) + " knows no witness; upgrade there, and restart";
        plan.advice.push_back({kHere, {"cluster", "restart"}});
    }
    if (const Indexes away = survey.those(nodes, [&](const Machine& one) { return !survey.is_member(one.index); });
        !away.empty())
        plan.dangers.push_back(
            {Risk::lose_quorum, "a change of the witness needs all nodes in the ring, which lacks " + survey.names(away)});
    if (has_outside_voter(before) && has_outside_voter(after))
        plan.dangers.push_back({Risk::lose_quorum,
                                "in one reload two halves could get the votes of the old and the new tie breaker; use "
                                "motetctl witness add or remove"});
}

}  // namespace

bool has_witness(const Settings& settings) { return !settings.get(kWitnessHost).empty() || !settings.get(kId).empty(); }

std::string name_at_witness(const Settings& settings) {
    constexpr std::size_t kPartMax = 64;
    std::string name = settings.get("totem.cluster_name").substr(0, kPartMax) + "-" +
                       config::derive(settings.snapshot()).witness.id.substr(0, kPartMax);
    std::ranges::replace_if(
        name, [](unsigned char c) { return std::isalnum(c) == 0 && c != '-'; }, '_');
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
    erase_below(after, "quorum.device.");
    after.set(kWitnessHost, request.witness);
    after.set(kPort, request.witness_port);
    if (!after.get("quorum.two_node").empty()) after.set("quorum.two_node", "0");
    if (const std::optional<Node> node = request.prefer.empty() ? std::nullopt : before.node_called(request.prefer))
        after.set(kPrefer, std::to_string(node->id));
    else if (!request.prefer.empty())
        return Error{request.prefer + " is no node of this cluster; motetctl members lists them"};
    if (is_same_witness(before, after)) return std::vector{after};

    // The same in every run, so that a key which was carried there in between is the right one.
    constexpr std::size_t kIdDigits = 8;
    std::string source = survey[survey.reference].seen.key_in_force + request.witness + request.witness_port;
    for (const Node& node : before.nodes()) source += node.first_address();
    after.set(kId, "w" + fingerprint_of(source).substr(0, kIdDigits));
    if (!has_outside_voter(before)) return std::vector{after};
    // In between, no node asks anybody.
    Settings between = after;
    between.set(kWitnessHost, "");
    return std::vector{between, after};
}

void plan_witness(const Survey& survey, const Settings& before, const Wanted& wanted, const NodeIds& present, bool new_key,
                  Plan& plan) {
    const Settings& after = wanted.settings;
    const bool changes = !before.nodes().empty() && !is_same_witness(before, after);
    if (changes) guard_change(survey, before, after, plan);
    if (!before.get(kWitnessHost).empty() && after.get(kWitnessHost).empty())
        plan.notes.push_back("If " + before.get(kWitnessHost) + " stays in use, run there: motet-witness --remove " +
                             name_at_witness(before));
    if (after.get(kWitnessHost).empty()) return;

    const ctl::Rule rule = ctl::rule_of(after.snapshot());
    const Contents files{{}, after, wanted.key};
    if (rule.device_votes == 0 && (changes || ctl::rule_of(before.snapshot()).device_votes != 0))
        plan.notes.emplace_back("The witness has no vote while the nodes have an odd number of votes.");
    if (new_key) {
        // Afterwards, as a key that the witness has got cannot be taken back.
        plan.stages.push_back({.steps = {{.doing = "Giving the witness its key", .introduces = files}}});
        if (!before.nodes().empty() && survey.quorate() && ctl::is_quorum(rule, present, true) &&
            !ctl::is_quorum(rule, present, false))
            plan.dangers.push_back(
                {Risk::lose_quorum, "quorum rests on the witness, which has no vote until it has the new key"});
    } else if (changes) {
        plan.witness = files;
        const Indexes voting = survey.those(survey.machines_of(after), [&](const Machine& one) {
            return rule.device_votes != 0 && survey.is_member(one.index);
        });
        plan.stages.back().steps.push_back(
            {.doing = "Waiting for the vote of the witness", .goal = {.watched = voting, .device_votes = true}});
    }
}

}  // namespace motet::change
