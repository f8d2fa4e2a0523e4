// What each node's file becomes in a change, and which of its settings that would cost. Pure.
#pragma once
#include "tools/motetctl/change/plan.h"
#include "tools/motetctl/change/wanted.h"

namespace motet::change {

class NodeFiles {
public:
    NodeFiles(const Survey& survey, const Request& request, const Settings& before, const std::vector<Wanted>& course)
        : survey_(survey), request_(request), before_(before), course_(course) {}

    // Adds the dangers of overruling the cluster, or what somebody has written on a node.
    void guard(Plan& plan) const;

    // For each reload in turn. Nothing: the machine has these files. `lines` gets what differs from the other nodes.
    std::optional<Contents> next(Index machine, const Wanted& wanted, Words comments, Words& lines, Plan& plan);
    // For a machine that joins.
    Contents whole(Index machine, const Wanted& wanted, const Words& comments);
    // What a machine has after the reloads so far.
    const Settings& settings_on(Index machine) const;
    // For a machine whose files were not in force, so that putting them back would not be enough.
    std::optional<Contents> in_force_on(Index machine) const;

private:
    struct Held {
        Settings settings;
        std::string key_fingerprint;
    };

    Settings as_seen_by(Index machine, Settings settings) const;
    const Settings& earlier_than(const Wanted& wanted) const;
    void guard_origin(Plan& plan) const;
    void guard_missed_users(Plan& plan) const;
    std::string text_in_force_here() const;
    std::string comment_on_users() const;

    const Survey& survey_;
    const Request& request_;
    const Settings& before_;
    const std::vector<Wanted>& course_;
    std::map<Index, Held> written_;
};

}  // namespace motet::change
