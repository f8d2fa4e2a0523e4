// The votes on one question, the reports of its trial of links, and what follows from them. It depends on delivered
// messages alone, so every member comes to the same outcome at the same place in their order.
#pragma once
#include <map>
#include <optional>
#include <set>

#include "workers/confdb/reload/vote.h"

namespace motet::cfg {

class Agreement {
public:
    struct Agreed {
        bool new_key = false;
        std::string untried = {};  // why links change without a trial
    };
    struct NeedsTrial {};
    struct Withdrawn {};
    // It can pass by itself: each file is good, or its node was only busy.
    struct Disagreed {
        std::string why;
    };
    struct Refused {
        std::string why;
    };
    using Outcome = std::variant<Agreed, NeedsTrial, Withdrawn, Disagreed, Refused>;

    Agreement() = default;
    explicit Agreement(std::set<NodeId> members) : members_(std::move(members)) {}

    bool awaits(NodeId node) const { return members_.contains(node) && !votes_.contains(node); }
    // For their votes, or in a trial for their reports.
    std::set<NodeId> awaited() const;
    // Of a node that is awaited.
    void add(NodeId from, Vote vote);
    // Those on which no address changes, by all votes so far.
    void set_same_links(std::uint8_t links) { same_links_ = links; }
    // When nobody is awaited. `listed`: the nodes of the new file.
    Outcome outcome(NodeId asker, const std::vector<NodeId>& listed) const;
    // After the outcome NeedsTrial. It is agreed when nobody is awaited any more.
    void begin_trial();
    void on_passed(NodeId from);
    bool has_new_key() const { return std::get<Accepts>(votes_.begin()->second).new_key; }
    std::set<NodeId> saying(std::uint8_t trial) const;
    // No vote has a higher totem.config_version than these settings, and one has a lower one or none.
    bool is_newest(std::string_view settings) const;

    const std::set<NodeId>& members() const { return members_; }
    const std::map<NodeId, Vote>& votes() const { return votes_; }
    std::uint8_t same_links() const { return same_links_; }
    // Those who have passed the trial; none before it has begun.
    const std::optional<std::set<NodeId>>& passed() const { return passed_; }

private:
    bool all_accept() const;
    std::string difference_of_files() const;
    std::string difference_of_keys() const;

    std::set<NodeId> members_;
    std::map<NodeId, Vote> votes_;
    std::uint8_t same_links_ = 0xff;
    std::optional<std::set<NodeId>> passed_;

    MOTET_FIELDS(members_, votes_, same_links_, passed_)
    bool is_valid() const;
};

// "1, 2"
std::string list_of(const std::set<NodeId>& nodes);

}  // namespace motet::cfg
