// Has the supervisor look host names up again: those of links that are down, and those that peers use in another family.
// A new address comes as a new configuration.
#pragma once
#include "membership/lookups.h"
#include "membership/other_family.h"
#include "membership/status.h"

namespace motet {

class Addresses {
public:
    Addresses(const config::TotemSettings& settings, const node::Node& node, const transport::Transport& transport)
        : settings_(settings), node_(node), transport_(transport) {}

    // Both are to be called several times a second.
    void follow_names(const MemberLog& members, WitnessContact::Lookup witness, Instant now);
    void follow_family(Instant now);
    // The transport or a trial of links may need the addresses at which this listens.
    void close() { other_family_.close(); }

private:
    const config::TotemSettings& settings_;
    const node::Node& node_;
    const transport::Transport& transport_;
    Lookups lookups_;
    OtherFamily other_family_;
};

}  // namespace motet
