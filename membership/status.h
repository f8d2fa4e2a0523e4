// The membership process's page of status, as JSON text; the fields are documented in motetctl-json(5).
#pragma once
#include <map>
#include <string>
#include <vector>

#include "libs/config/totem_settings.h"
#include "membership/early_warnings.h"
#include "membership/node/node.h"
#include "membership/transport/transport.h"
#include "membership/witness_contact.h"

namespace motet {

// Who has been seen as a member, by node id: joined now, left after having joined, or never.
class MemberLog {
public:
    void note(const node::Event& event);
    const char* state(NodeId node) const;
    bool joined(NodeId node) const { return joined_.contains(node) && joined_.at(node); }

private:
    std::map<NodeId, bool> joined_;
};

std::string status_json(const config::TotemSettings& settings, const node::Node& node, const transport::Transport& transport,
                        const MemberLog& members, const WitnessContact& witness, const std::vector<std::string>& unenforced,
                        const std::vector<std::string>& late_workers, std::string_view not_in_force, const EarlyWarnings& warnings, Instant now);

}  // namespace motet
