// The membership process's page of status, as JSON text; the fields are documented in motetctl-json(5).
#pragma once
#include <string>
#include <vector>

#include "libs/config/totem_settings.h"
#include "membership/node/member_log.h"
#include "membership/observers/early_warnings.h"
#include "membership/observers/parts_watch.h"
#include "membership/transport/transport.h"
#include "membership/witness/witness_contact.h"

namespace motet {

std::string status_json(const config::TotemSettings& settings, const node::Node& node,
                        const transport::Transport& transport, const node::MemberLog& members,
                        const WitnessContact& witness, const std::vector<std::string>& unenforced,
                        const std::vector<std::string>& late_workers, std::string_view not_in_force,
                        const EarlyWarnings& warnings, const PartsWatch& parts, Instant now);

}  // namespace motet
