// A command that changes, starts or stops a cluster, as the administrator has given it. Pure.
#pragma once
#include <array>
#include <set>
#include <string>
#include <vector>

#include "libs/config/new_cluster.h"
#include "tools/motetctl/change/settings.h"

namespace motet::change {

enum class Verb : std::uint8_t {
    look,
    create,
    apply,
    add,
    remove,
    replace,
    reset,
    rotate,
    witness,
    start,
    stop,
    restart,
    start_node,
    stop_node
};

// Each is allowed by the option of its name, and all by --force.
enum class Risk : std::uint8_t { lose_quorum, overwrite, stop_members, drop_resources, allow_fencing, carry_key };
inline constexpr std::array kRiskOptions{"lose-quorum",    "overwrite",     "stop-members",
                                         "drop-resources", "allow-fencing", "carry-key"};

struct Request {
    Verb verb = Verb::look;
    Words words = {};    // behind "motetctl", without the options below
    Words leaving = {};  // names, ids or addresses
    std::vector<config::NewNode> coming = {};
    std::optional<std::string> text = {};  // of the file to create or apply
    std::set<Risk> allowed = {};
    bool dry_run = false, restart = false;
    std::string random = {};                                   // bytes for a new key
    std::string witness = {}, witness_port = {}, prefer = {};  // without a host, the witness is removed
    bool by_sudo = false;                                      // it was typed by somebody who has not logged in as root
    std::string node = {};                                     // to stop or start; empty: this one
    std::string run = {};                                      // by the shell of each node, in a patch night
    bool reboot = false;

    bool is_night() const { return reboot || !run.empty(); }
    bool stops() const { return verb == Verb::stop || verb == Verb::stop_node; }
    bool of_one_node() const { return verb == Verb::start_node || verb == Verb::stop_node; }
    bool allows(Risk risk) const { return allowed.contains(risk); }
    Words with_options() const {
        Words out = words;
        if (restart) out.emplace_back("--restart");
        for (const Risk risk : allowed) out.push_back(std::string("--") + kRiskOptions.at(static_cast<std::size_t>(risk)));
        return out;
    }
};

}  // namespace motet::change
