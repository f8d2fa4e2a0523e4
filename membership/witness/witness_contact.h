// The membership process as a caller of the witness: its keys, addresses and file, and what Health says of it.
#pragma once
#include <optional>
#include <string>
#include <vector>

#include "libs/base/trouble.h"
#include "libs/config/totem_settings.h"
#include "libs/loop/loop.h"
#include "libs/status/membership.h"
#include "libs/witness/caller.h"
#include "membership/node/node.h"
#include "membership/store/witness_file.h"

namespace motet {

class WitnessContact {
public:
    // Both before the sandbox.
    void open_file(const std::string& state_dir, NodeId self) { file_.emplace(state_dir, self); }
    void start_writer() { file_->start_writer(); }
    // Also without a witness: a reload that brings one does not bring the cluster's key again.
    void take_key(ByteView cluster_key);

    leases::WitnessChoice::Choice stored_choice(const config::TotemSettings& settings) const;
    // Its sockets get `tag`.
    void configure(const config::TotemSettings& settings, loop::Poller& poller, std::uint64_t tag, Instant now);

    void send(ByteView request);
    // As node::Transport::sign().
    std::uint64_t sign(std::uint64_t session, std::uint64_t number);
    // `node`: null if it hears nothing any more.
    void read(node::Node* node, Instant now);

    // Several times a second: brings the file and the log up to date.
    void follow(node::Node& node, Instant now);
    // Whether the name is to be looked up: ever more rarely, or at once.
    enum class Lookup : std::uint8_t { no, in_turn, now };
    Lookup lookup(const node::Node& node, Instant now);

    const Troubles& troubles() const { return troubles_; }
    std::optional<status::Membership::Witness> state(const node::Node& node, Instant now) const;

private:
    Troubles find_troubles(const node::Node& node, Instant now) const;

    std::optional<WitnessFile> file_;
    std::optional<witness::KeySource> keys_;
    std::optional<witness::Caller> caller_;
    config::WitnessSettings where_;
    std::uint64_t label_ = 0;
    NodeId runs_on_ = 0;  // the node that has its address
    Duration timeout_;
    Instant named_at_, looked_up_at_, other_since_ = kNever;
    bool heard_ = false;
    Troubles troubles_;
    Bytes signing_key_;  // drawn at the first use
};

}  // namespace motet
