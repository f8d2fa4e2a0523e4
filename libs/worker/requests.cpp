#include "libs/worker/requests.h"

#include <algorithm>
#include <cstring>

#include "libs/wire/client_cfg.h"
#include "libs/wire/client_confdb.h"
#include "libs/wire/client_cpg.h"
#include "libs/wire/client_objects.h"
#include "libs/wire/client_quorum.h"
#include "libs/wire/client_sam.h"

namespace motet::worker {
namespace {

using Cfg = wire::cfg_client::Request;
using Cmap = wire::cmap_client::Request;
using Cpg = wire::cpg_client::Request;
using Objects = wire::objects_client::Request;
using Quorum = wire::quorum_client::Request;
using Sam = wire::sam_client::Request;
using control::Action;
constexpr config::Role kRead = config::Role::read, kMember = config::Role::member, kAdmin = config::Role::admin;

template <class Request>
constexpr std::uint16_t type_of(Request request) {
    return static_cast<std::uint16_t>(request);
}

// A request of another size is the service's to refuse.
template <class T>
T front(ByteView payload) {
    T value{};
    if (payload.size() >= sizeof value) std::memcpy(&value, payload.data(), sizeof value);
    return value;
}

// Pacemaker and others count a closing NUL to the name.
std::string group(ByteView payload) {
    const wire::cpg_client::Name name = front<wire::cpg_client::JoinRequest>(payload).name;
    std::string text(name.value, std::min(name.length, wire::cpg_client::kNameMax));
    if (text.ends_with('\0')) text.pop_back();
    return text;
}

std::string victim(ByteView payload) {
    const auto kill = front<wire::cfg_client::KillRequest>(payload);
    const std::string reason(kill.reason, std::min(kill.length, wire::cfg_client::kReasonMax));
    return "node " + std::to_string(kill.nodeid) + ": " + reason;
}

std::string number(ByteView payload) { return std::to_string(front<std::uint32_t>(payload)); }

std::string votes(ByteView payload) {
    struct Wish {
        std::uint32_t node, votes;
    };
    const auto wish = front<Wish>(payload);
    return "node " + std::to_string(wish.node) + ": " + std::to_string(wish.votes);
}

// What follows a join is free: the service does nothing for who has not joined. So a message passes without a look at
// rights.
constexpr Rule kCpg[] = {
    {type_of(Cpg::model), "cpg_initialize", kRead},
    {type_of(Cpg::join), "cpg_join", kMember, Also::group, Action::join, group},
    {type_of(Cpg::leave), "cpg_leave", kRead},
    {type_of(Cpg::multicast), "cpg_mcast_joined", kRead},
    {type_of(Cpg::multicast_part), "cpg_mcast_joined", kRead, Also::share},
    {type_of(Cpg::multicast_sync), "cpg_zcb_mcast_joined", kRead},
    {type_of(Cpg::membership), "cpg_membership_get", kRead},
    {type_of(Cpg::local), "cpg_local_get", kRead},
    {type_of(Cpg::iteration_start), "cpg_iteration_initialize", kRead, Also::share},
    {type_of(Cpg::iteration_next), "cpg_iteration_next", kRead},
    {type_of(Cpg::iteration_end), "cpg_iteration_finalize", kRead},
    {type_of(Cpg::position), "cpg position", kRead},
    {type_of(Cpg::finalize), "cpg_finalize", kRead},
};

constexpr Rule kConfdb[] = {
    {type_of(Cmap::open), "cmap_initialize", kRead},
    {type_of(Cmap::set), "cmap_set", kMember, Also::key, Action::write},
    {type_of(Cmap::get), "cmap_get", kRead},
    {type_of(Cmap::erase), "cmap_delete", kMember, Also::key, Action::write},
    {type_of(Cmap::add), "cmap_inc/dec", kMember, Also::key, Action::write},
    {type_of(Cmap::next), "cmap_iter_next", kRead},
    {type_of(Cmap::track), "cmap_track_add", kRead, Also::share},
    {type_of(Cmap::untrack), "cmap_track_delete", kRead},
    {type_of(Cmap::finalize), "cmap_finalize", kRead},

    {type_of(Cfg::open), "corosync_cfg_initialize", kRead},
    {type_of(Cfg::finalize), "corosync_cfg_finalize", kRead},
    {type_of(Cfg::local), "corosync_cfg_local_get", kRead},
    {type_of(Cfg::addresses), "corosync_cfg_get_node_addrs", kRead},
    {type_of(Cfg::ring_status), "corosync_cfg_ring_status_get", kRead},
    {type_of(Cfg::node_status), "corosync_cfg_node_status_get", kRead},
    {type_of(Cfg::track_start), "corosync_cfg_trackstart", kAdmin},  // who tracks can hold up a shutdown
    {type_of(Cfg::track_stop), "corosync_cfg_trackstop", kRead},
    {type_of(Cfg::try_shutdown), "corosync_cfg_try_shutdown", kAdmin, Also::nothing, Action::shutdown},
    {type_of(Cfg::reply_shutdown), "corosync_cfg_replyto_shutdown", kAdmin},
    {type_of(Cfg::kill), "corosync_cfg_kill_node", kAdmin, Also::nothing, Action::kill, victim},
    {type_of(Cfg::reload), "corosync_cfg_reload_config", kAdmin, Also::nothing, Action::reload},
    {type_of(Cfg::reopen_logs), "corosync_cfg_reopen_log_files", kAdmin},
    {type_of(Cfg::reload_untried), "reload without a trial of links", kAdmin, Also::nothing, Action::reload},
    {type_of(Cfg::try_links), "trial of links", kAdmin},

    {type_of(Objects::open), "confdb_initialize", kRead},
    {type_of(Objects::create), "confdb_object_create", kMember, Also::key, Action::write},
    {type_of(Objects::destroy), "confdb_object_destroy", kMember, Also::key, Action::write},
    {type_of(Objects::parent), "confdb_object_parent_get", kRead},
    {type_of(Objects::name), "confdb_object_name_get", kRead},
    {type_of(Objects::put), "confdb_key_create", kMember, Also::key, Action::write},
    {type_of(Objects::replace), "confdb_key_replace", kMember, Also::key, Action::write},
    {type_of(Objects::erase), "confdb_key_delete", kMember, Also::key, Action::write},
    {type_of(Objects::add), "confdb_key_increment/decrement", kMember, Also::key, Action::write},
    {type_of(Objects::get), "confdb_key_get", kRead},
    {type_of(Objects::key_at), "confdb_key_iter", kRead},
    {type_of(Objects::children), "confdb_object_iter", kRead},
    {type_of(Objects::track), "confdb_track_changes", kRead, Also::share},
    {type_of(Objects::untrack_all), "confdb_stop_track_changes", kRead},
    {type_of(Objects::reload), "confdb_reload", kAdmin, Also::nothing, Action::reload},
    {type_of(Objects::finalize), "confdb_finalize", kRead},
};

constexpr Rule kQuorum[] = {
    {type_of(Quorum::open), "quorum_initialize", kRead},
    {type_of(Quorum::finalize), "quorum_finalize", kRead},
    {type_of(Quorum::get_quorate), "quorum_getquorate", kRead},
    {type_of(Quorum::track_start), "quorum_trackstart", kRead},
    {type_of(Quorum::track_stop), "quorum_trackstop", kRead},
    {type_of(Quorum::lease), "quorum lease", kRead},
    {type_of(Quorum::info), "votequorum_getinfo", kRead},
    {type_of(Quorum::set_expected), "votequorum_setexpected", kAdmin, Also::nothing, Action::votes, number},
    {type_of(Quorum::set_votes), "votequorum_setvotes", kAdmin, Also::nothing, Action::votes, votes},
    {type_of(Quorum::device_register), "votequorum_qdevice_register", kAdmin, Also::nothing, Action::votes},
    {type_of(Quorum::device_unregister), "votequorum_qdevice_unregister", kAdmin, Also::nothing, Action::votes},
    {type_of(Quorum::device_rename), "votequorum_qdevice_update", kAdmin, Also::nothing, Action::votes},
    {type_of(Quorum::device_poll), "votequorum_qdevice_poll", kAdmin},  // every few seconds
    {type_of(Quorum::device_master_wins), "votequorum_qdevice_master_wins", kAdmin, Also::nothing, Action::votes},
    {type_of(Quorum::get_extra_info), "votequorum_get_qdevice_extra_info", kRead},
    {type_of(Quorum::set_extra_info), "votequorum_set_qdevice_extra_info", kAdmin},  // a device may do so with each poll
    {type_of(Quorum::cancel_wait_for_all), "cancel_wait_for_all", kAdmin, Also::nothing, Action::votes},
};

// What follows an enrolment is free, like what follows a join.
constexpr Rule kSam[] = {
    {type_of(Sam::enrol), "sam_register", kMember},
    {type_of(Sam::attach), "sam_register (standby)", kMember},
    {type_of(Sam::change), "sam_start", kRead},
    {type_of(Sam::beat), "sam_hc_send", kRead},
    {type_of(Sam::data), "sam_data_store", kRead},
    {type_of(Sam::failed), "sam_mark_failed", kRead},
    {type_of(Sam::leave), "sam_finalize", kRead},
    {type_of(Sam::list), "sam list", kRead},
    {type_of(Sam::show), "sam show", kRead},
    {type_of(Sam::restart), "sam restart", kMember, Also::owner},
    {type_of(Sam::fail), "sam fail", kMember, Also::owner},
    {type_of(Sam::forget), "sam forget", kMember, Also::owner},
    {type_of(Sam::data_of), "sam data", kMember, Also::owner},
};

}  // namespace

std::span<const Rule> rules_of(std::string_view worker) {
    if (worker == "cpg") return kCpg;
    if (worker == "confdb") return kConfdb;
    if (worker == "quorum") return kQuorum;
    if (worker == "sam") return kSam;
    return {};
}

}  // namespace motet::worker
