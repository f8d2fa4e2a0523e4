// One reload in the course of a command: which machines stay, leave and join, and the steps that give them their files.
// Pure.
#pragma once
#include "tools/motetctl/change/node_files.h"
#include "tools/motetctl/change/services.h"

namespace motet::change {

// Refuses the plan if a machine that the course is about is unreached, or serves another cluster.
bool refuse_machines(const Survey& survey, const std::vector<Wanted>& course, bool whole_ring, Plan& plan);

class Transition {
public:
    // Whether a machine that the command names has to become that node, although it has the node's id.
    using IsNew = std::function<bool(const Node& node, const Machine& machine)>;
    // `left_over`: they leave too, although no node of `from` is theirs.
    Transition(const Survey& survey, const Settings& from, const Wanted& to, const Indexes& left_over, const IsNew& is_new,
               NodeFiles& files, Plan& plan);

    // For those that stay. `is_first`: files that are not in force can only be found before the first reload.
    void write(const Words& comments, bool is_first, Stage& stage);
    // For those that join. Their undoing is the caller's, as it comes first.
    std::vector<Step> join(const Words& comments);
    Step start(Boot boot, bool quorate) const;
    void guard_resources_of(const Machine& joining_one);
    // Those that stay and run, with what they would restart for.
    std::vector<Restarting> restarting() const;
    Words keys_waiting() const;
    // True if a newcomer could not meet the others before their restart.
    bool refuse_early_join();
    void note_odd_ffsplit();

    const Settings& before;
    const Wanted& wanted;
    std::vector<Node> gone;
    Indexes staying, leaving, joining, named;  // the last includes those that join
    std::map<Index, NodeId> ids;

private:
    const Survey& survey_;
    NodeFiles& files_;
    Plan& plan_;
};

}  // namespace motet::change
