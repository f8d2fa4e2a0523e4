// What an agent enters into its node's audit log: the command that takes the lock, and each key and change of the
// settings that it puts on the disk.
#pragma once
#include "tools/motetctl/change/agents.h"
#include "tools/motetctl/invocation.h"

namespace motet::ctl {

// The names of an order to lock: who has typed the command and where, and the command.
change::Words credentials_of(const std::string& command);

// It refuses nothing: what the engine does not take goes to the system log, and to the engine once the command starts that.
class AuditTrail {
public:
    explicit AuditTrail(const Invocation& invocation) : invocation_(invocation) {}
    // Before the reply is sent.
    void served(const change::Action& action, const change::Reply& reply);

private:
    void enter(const std::string& key, const std::string& changes = "");
    void follow_file(const change::Action& action, const change::Reply& reply);

    const Invocation& invocation_;
    bool locked_ = false;
    std::string typed_by_, command_;
    std::optional<std::string> key_;  // the fingerprint of that on the disk
    std::optional<change::Settings> file_;
    change::Settings committed_;  // what an undoing brings back
    std::string committed_key_;
    change::Words waiting_;  // requests to the engine
};

}  // namespace motet::ctl
