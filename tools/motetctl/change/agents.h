// How a command reaches the machines. The agent (remote/agent.h) carries its actions out; tests have a model.
#pragma once
#include <chrono>

#include "libs/base/result.h"
#include "tools/motetctl/change/actions.h"

namespace motet::change {

struct Reply {
    // refused: the agent has answered with an error; missing: motetctl is not installed there;
    // sudo: it does not start the agent, or ssh is denied to a command that was started by sudo
    enum class Failure : std::uint8_t { none, refused, ssh, missing, sudo } failure = Failure::none;
    std::string error = {};
    Seen seen = {};
    Words names = {};
    Files files = {};
    Words resources = {};       // of a prediction: the instances and primaries that run now and would go on
    Words moves = {};           // likewise, for people
    std::string obstacle = {};  // likewise: why Pacemaker would not get through that stop
};

class Agents {
public:
    struct Call {
        std::string host;  // empty: this machine
        Action action;
    };

    virtual ~Agents() = default;
    // All at once, to different hosts. `waiting` is shown if that takes long.
    virtual std::vector<Reply> ask(const std::vector<Call>& calls, const std::string& waiting) = 0;
    // The next call to that host makes a new connection, which has no lock.
    virtual void disconnect(const std::string& /*host*/) {}
    virtual Words addresses_of(const std::string& /*witness*/) { return {}; }
    // The identity of the witness that answers to the key of these files; empty: it has none. Nothing: none answers.
    virtual std::optional<std::string> call_witness(const Contents& /*files*/) { return ""; }
    // Whether a key could be delivered to it, by the login that would be used. It changes nothing.
    virtual Status reach_witness(const Contents& /*files*/) { return Done{}; }
    // Sees to it that it answers to that key, and to no other key. `used`: the fingerprints of those that have worked
    // there.
    virtual Status introduce(const Contents& /*files*/, const Words& /*used*/) { return Done{}; }
    virtual void pause(std::chrono::milliseconds time, const std::string& waiting) = 0;
    virtual std::chrono::milliseconds now() = 0;
};

}  // namespace motet::change
