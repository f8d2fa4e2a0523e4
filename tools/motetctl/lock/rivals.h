// Which of two holders of one lock goes on when their rings merge, as after the split of a pair with two_node. Pure.
//
// Each tells the other its token, and the lower one ends. Silence ends nobody: it is what a holder that has already lost
// the lock answers.
#pragma once
#include <string>
#include <string_view>
#include <tuple>
#include <utility>

#include "tools/motetctl/lock/queue.h"

namespace motet::ctl::lock {

class Rivals {
public:
    // `token`: decimal digits.
    Rivals(Process self, std::string token) : self_(self), token_(std::move(token)) {}

    // Of the holders' group. Only a process that has come with its node counts, so that a user cannot end another's command
    // by joining that group.
    void on_view(const View& view) {
        for (const View::Change& change : view.left) std::erase(rivals_, change.who);
        for (const View::Change& change : view.joined) {
            if (change.asked) continue;
            rivals_.push_back(change.who);
            must_tell_ = true;
        }
    }
    void on_token(Process from, std::string_view token) {
        if (std::ranges::find(rivals_, from) != rivals_.end() && rank(from, token) > rank(self_, token_)) outranked_ = true;
    }

    // True once for each merge: the token is to be sent to the group.
    bool take_duty_to_tell() { return std::exchange(must_tell_, false); }
    bool outranked() const { return outranked_; }

private:
    static std::tuple<std::size_t, std::string_view, NodeId> rank(Process who, std::string_view token) {
        return {token.size(), token, who.node};
    }

    Process self_;
    std::string token_;
    std::vector<Process> rivals_;  // members of the group, which the cpg worker bounds
    bool must_tell_ = false, outranked_ = false;
};

}  // namespace motet::ctl::lock
