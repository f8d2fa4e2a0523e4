// Whether the other nodes run a link over the other family of addresses.
//
// A node pings all nodes of its list, so its packets arrive at the address that it has for this one. A node that misses
// peers listens at the address that its own name has in the other family. Those packets cannot be authenticated here, so
// they move no node that has quorum together with a peer on that link.
#pragma once
#include <array>
#include <map>
#include <optional>
#include <set>

#include "libs/base/time.h"
#include "libs/base/unique_fd.h"
#include "libs/config/totem_settings.h"

namespace motet {

// Of one link. Pure.
class FamilyChoice {
public:
    // Of two sides of one size, one has to move first: the side without quorum, or else that without the lowest id.
    static constexpr Duration kTurn = seconds(3);

    struct Seen {
        std::set<NodeId> here;  // this node, and the peers that answer on the link
        bool quorate = false;
        Duration ping_interval;  // the longest that a peer may have
    };
    void on_heard(NodeId peer, Instant now) { heard_[peer] = now; }
    // True at most once in kTurn.
    bool moves(const Seen& seen, Instant now);

private:
    std::map<NodeId, Instant> heard_;
    Instant outnumbered_since_ = kNever, asked_{};
};

class OtherFamily {
public:
    // `here`: as in FamilyChoice. Returns whether the link is to change its family. A few times a second.
    bool look(const config::TotemSettings& settings, std::size_t link, const std::set<NodeId>& here, bool quorate,
              Instant now);
    // The transport or a trial of links may need the addresses.
    void close() {
        for (Listener& listener : listeners_) listener.socket = UniqueFd();
    }

private:
    struct Listener {
        UniqueFd socket;
        std::string address;
        FamilyChoice choice;
    };
    std::array<Listener, config::kLinksMax> listeners_;
};

}  // namespace motet
