// Has the supervisor look host names up again: those of links that are down, and those that peers use in another family.
// What is found comes as a new configuration, and so does each address that this asks for.
#pragma once
#include "membership/addresses/address_choice.h"
#include "membership/addresses/lookups.h"
#include "membership/addresses/other_family.h"
#include "membership/node/member_log.h"
#include "membership/transport/transport.h"
#include "membership/witness/witness_contact.h"

namespace motet {

class Addresses {
public:
    Addresses(const config::TotemSettings& settings, const node::Node& node, const transport::Transport& transport)
        : settings_(settings), node_(node), transport_(transport) {}

    // Both are to be called several times a second.
    void follow_names(const node::MemberLog& members, WitnessContact::Lookup witness, Instant now);
    void follow_family(Instant now);
    // The transport or a trial of links may need the addresses at which this listens.
    void close() { other_family_.close(); }

private:
    using Link = Lookups::Links::value_type;

    std::set<Link> carrying(const node::MemberLog& members) const;
    bool leaves_behind(std::size_t link, const std::set<Link>& up) const;
    bool is_needed(NodeId node, const std::set<Link>& up, bool moved, Instant now) const;
    Bytes choose(std::size_t link, const std::set<Link>& up, Lookups::Links& down, Instant now);

    const config::TotemSettings& settings_;
    const node::Node& node_;
    const transport::Transport& transport_;
    Lookups lookups_;
    struct Named {
        AddressChoice choice;
        Instant down_since = kNever;
        bool moved = false;
    };
    std::map<Link, Named> named_;  // of listed nodes, this one too
    std::size_t links_down_ = 0;
    std::uint64_t refused_ = 0;  // packets, when the last of them went down
    OtherFamily other_family_;
};

}  // namespace motet
