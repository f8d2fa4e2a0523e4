// The one way to a node: motetctl agent, run there over ssh, or on this machine. A change keeps each connection open, as
// its lock lasts as long as that; one that has ended is not made again.
#pragma once
#include <sys/types.h>

#include "libs/base/unique_fd.h"
#include "tools/motetctl/change/agents.h"
#include "tools/motetctl/invocation.h"
#include "tools/motetctl/remote/sudo.h"
#include "tools/motetctl/remote/witness.h"

namespace motet::ctl {

class Sessions final : public change::Agents {
public:
    // Not `lasting`: a connection for each order, for the commands that only look.
    // `command` is for the audit log of the nodes that are locked.
    Sessions(Invocation invocation, bool lasting, std::string command = "")
        : invocation_(std::move(invocation)), lasting_(lasting), command_(std::move(command)) {}
    change::Words addresses_of(const std::string& witness) override { return addresses_of_witness(witness); }
    std::optional<std::string> call_witness(const change::Contents& files) override { return identity_of_witness(files); }
    Status reach_witness(const change::Contents& files) override { return try_witness(files, witness_sudo_); }
    Status introduce(const change::Contents& files, const change::Words& used) override {
        return introduce_to_witness(files, used, *this, witness_sudo_);
    }

    std::vector<change::Reply> ask(const std::vector<Call>& calls, const std::string& waiting) override;
    void disconnect(const std::string& host) override;
    void pause(std::chrono::milliseconds time, const std::string& waiting) override;
    std::chrono::milliseconds now() override;
    // False: nothing has come in time.
    bool wait_for_input(int fd, std::chrono::milliseconds limit);

private:
    struct Session : Channel {
        Login login = Login::plain;
        std::string unsent, unread;
        std::optional<change::Reply> reply;
        change::Reply ended;  // the answer to everything once it has
        bool has_answered = false, lacks_root = false;
    };

    void open(const std::string& host, Login login);
    void close(const std::string& host, const std::string& why);
    void transfer(const std::string& host, short events);
    void exchange(const std::vector<Call>& calls, const std::string& waiting, Login login);
    void repeat_as_root(const Call& call, const std::string& waiting);
    void tick(const std::string& waiting);

    Invocation invocation_;
    bool lasting_;
    std::string command_;
    std::map<std::string, Session> sessions_;
    std::map<std::string, Login> by_sudo_;  // the hosts whose agent does not become root by itself
    // The witness's machine is trusted less than the nodes, and it decides by itself whether it asks for a password.
    Sudo sudo_{std::bind_front(&Sessions::wait_for_input, this), "and the other nodes"};
    Sudo witness_sudo_{std::bind_front(&Sessions::wait_for_input, this), "(the witness)"};
    std::chrono::milliseconds kept_alive_{0}, waiting_since_{0};
    std::string waiting_;
    bool shown_ = false;
};

}  // namespace motet::ctl
