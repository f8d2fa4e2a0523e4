// Carries a command out: survey, plan, permission, checks, and the steps. It knows neither ssh nor a terminal.
//
// Before the first step every node gets a mark, which its health shows; the mark goes when the cluster has the new state,
// or has the old one again.
#pragma once
#include "tools/motetctl/change/plan.h"

namespace motet::change {

class Console {
public:
    enum class List : std::uint8_t { heading, changes, quorum, done, missed, notes, steps };

    virtual ~Console() = default;
    virtual void say(List list, const std::string& line) = 0;
    // Nothing: there is nobody to ask.
    virtual std::optional<bool> confirm(const std::string& question) = 0;
};

struct Verdict {
    // undone: a step has failed, and the cluster is as it was
    enum class Kind : std::uint8_t { done, dry_run, refused, undone, unfinished } kind = Kind::done;
    std::string error = {};

    struct Next {
        std::string machine;  // empty: this one
        Words words;
    };
    std::vector<Next> advice = {};  // any one of them leads on
    Words worse = {};               // than before the command; `error` has them too
};

Verdict carry_out(Agents& agents, Console& console, Request request);

}  // namespace motet::change
