// What a node finds in its file, and what it says of that in a vote on a reload.
#pragma once
#include <cstdint>
#include <string>
#include <variant>
#include <vector>

#include "libs/base/fields.h"
#include "libs/wire/cfg_reload.h"

namespace motet::cfg {

// What the daemon found in the file.
struct Prepared {
    bool good = false;
    bool rekeyed = false;         // key or encryption has changed
    bool moved = false;           // a node of before has another address
    std::uint32_t key_check = 0;  // the same on nodes with the same new key; 0: not known
    std::uint8_t same_links = 0;  // as in a vote
    std::string text;             // good: the settings that must be equal everywhere, else why not
    std::vector<NodeId> nodes;    // of the new node list
    bool loses_link = false;      // as in config::LinkTable
    std::string links = {};       // that table, encoded
    std::string file = {};        // its digest; empty: it is the file in force
    std::string parting = {};     // why the node would not work with the others after its next restart
    bool changes_dlm = false;     // dlm_controld would take another protocol

    MOTET_FIELDS(good, rekeyed, moved, key_check, same_links, text, nodes, loses_link, links, file, parting, changes_dlm)
    // This node may lose the others by it, now or at its next restart.
    bool needs_trial() const { return loses_link || !parting.empty() || changes_dlm; }
    bool is_valid() const { return nodes.size() <= kNodesMax; }
};

struct Accepts {
    std::string settings;  // cfg_settings.h
    bool new_key = false;
    std::uint32_t key_check = 0;
    std::uint8_t trial = 0;  // as in the message
    MOTET_FIELDS(settings, new_key, key_check, trial)
};
struct Refuses {
    std::string why;
    MOTET_FIELDS(why)
};
struct Busy {};       // with another reload
struct Withdraws {};  // the asker has nothing to ask any more
using Vote = std::variant<Accepts, Refuses, Busy, Withdraws>;

Vote vote_for(const Prepared& file, bool skips_trial);
Vote vote_in(const wire::cfg::ReloadMessage& message);
// Without the question and the links. Its text points into the vote.
wire::cfg::ReloadMessage message_of(const Vote& vote);

}  // namespace motet::cfg
