// Types are translated here and nothing is decided.
#include "workers/quorum/engine.h"

#include <utility>

#include "libs/base/archive.h"
#include "libs/base/log.h"
#include "libs/loop/loop.h"
#include "libs/worker/start.h"
#include "libs/config/voting.h"
#include "workers/quorum/terms.h"

namespace motet::quorum {
namespace {

OwnFile read(const config::Snapshot& config) {
    std::vector<std::string> remarks;
    config::quorum_rule(config, config::derive(config), remarks);
    for (const std::string& line : remarks) MOTET_LOG(warning, "quorum: %s", line.c_str());
    return own_file(config);
}

}  // namespace

QuorumEngine::QuorumEngine(const worker::Settings& settings, worker::Host& host) : host_(host), core_(settings.self, read(settings.config)), born_with_(settings.config) {}

// A farewell can come long after the ring, and the commands under that node's locks have only just been told to end.
void QuorumEngine::on_leases(const wire::LeaseTable& table) {
    const bool doubted = core_.peer_in_doubt();
    core_.on_leases(table, *this);
    if (doubted && !core_.peer_in_doubt()) quorate_since_ = loop::monotonic_now();
}

void QuorumEngine::on_init(const feed::Init& init) {
    core_.on_init(init.service, init.round, init.ring, init.members, init.continuing);
}

void QuorumEngine::on_complete(const feed::Complete& complete) {
    synchronised_ = true;
    quorate_since_ = loop::monotonic_now();
    core_.on_complete(complete.ring, complete.all_motet, *this);
}

void QuorumEngine::on_message(const feed::Message& message) {
    core_.on_message(message.from, message.body, message.foreign_order, *this);
}

void QuorumEngine::on_request(worker::ConnId conn, std::uint16_t type, std::uint64_t request, ByteView payload) {
    if (type == static_cast<std::uint16_t>(wire::quorum_client::Request::lease)) {
        const Instant now = loop::monotonic_now();
        // A lock's token is made of the ring's sequence, and must not fall after a power cut.
        const bool stands = synchronised_ && host_.is_stored(core_.settled_ring());
        return core_.on_lease_request(conn, request, stands ? quorate_since_ : now, device_current_, now, *this);
    }
    core_.on_request(conn, static_cast<wire::quorum_client::Request>(type), request, payload, *this);
}

std::optional<Bytes> QuorumEngine::contents(const control::Message& message) {
    if (message.type() != control::Type::config || message.fds.size() != 1) return std::nullopt;
    const auto config = worker::read_config(message.fds[0]);
    if (!config) return Bytes{};
    if (successor_) born_with_ = *config;   // newer than what this process was started with
    return config->encode();
}

void QuorumEngine::on_told(control::Message& message) {
    switch (message.type()) {
        case control::Type::config: return on_config(message.body, message.as<control::Config>().by_client != 1);
        case control::Type::expected_votes: return core_.on_stored(static_cast<std::uint32_t>(message.as<control::ExpectedVotes>().votes));
        case control::Type::cancel_wait_for_all: return core_.on_cancel_wait_for_all(*this);
        default: return;
    }
}

// A reload brings back what administrators have set by hand. Otherwise only a change counts: clients write other keys, too.
void QuorumEngine::on_config(ByteView bytes, bool reload) {
    const Result<config::Snapshot> config = config::Snapshot::decode(bytes);
    if (!config) {
        MOTET_LOG(error, "quorum: the new configuration cannot be read: %s", config.error().text.c_str());
        return;
    }
    core_.on_config(reload ? read(*config) : own_file(*config), reload, *this);
}

Bytes QuorumEngine::look_outside(Instant) {
    const config::Snapshot born_with = std::exchange(born_with_, {});
    return std::exchange(successor_, false) ? born_with.encode() : Bytes();
}

std::string QuorumEngine::status_json() { return core_.status_json(loop::monotonic_now()); }

void QuorumEngine::values(metrics::ValueWriter& out) const {
    out.u8("stats.worker.quorum.quorate", core_.quorate() ? 1 : 0);
    out.u32("stats.worker.quorum.members", static_cast<std::uint32_t>(core_.members().size()));
    const Rule& rule = core_.rule();
    const Count& last = core_.votes().last();
    out.text("stats.worker.quorum.reason", text_of(core_.reason()).name);
    out.u32("stats.worker.quorum.nodes_listed", static_cast<std::uint32_t>(rule.nodes.size()));
    out.u32("stats.worker.quorum.troubles", static_cast<std::uint32_t>(core_.troubles().size()));
    out.u32("stats.worker.quorum.files_differing", static_cast<std::uint32_t>(core_.differences()));
    if (!rule.has_votes()) return;
    if (rule.has_device()) out.u8("stats.worker.quorum.device_alive", core_.device_is_silent() ? 0 : 1);
    if (rule.has_witness()) out.u8("stats.worker.quorum.witness_alive", core_.witness_answers() ? 1 : 0);
    out.u32("stats.worker.quorum.votes", core_.votes().total_votes());
    out.u32("stats.worker.quorum.votes_expected", last.expected());
    out.u32("stats.worker.quorum.votes_needed", last.needed);
    out.u32("runtime.votequorum.this_node_id", core_.self());
    out.u8("runtime.votequorum.two_node", rule.two_node ? 1 : 0);
    if (rule.wait_for_all) out.u8("runtime.votequorum.wait_for_all_status", core_.votes().waiting_for_all() ? 1 : 0);
    out.u32("runtime.votequorum.ev_barrier", last.floor);
    if (rule.expected_votes_tracking) out.u32("runtime.votequorum.ev_tracking_barrier", last.tracked);
    // Corosync's numbers: none, lowest, highest, list.
    out.u32("runtime.votequorum.atb_type", rule.breaks_ties() ? 1 + static_cast<std::uint32_t>(rule.preference) : 0);
    out.u8("runtime.votequorum.qdevice_can_operate", rule.has_device() ? 1 : 0);
    out.u32("runtime.votequorum.lowest_node_id", last.lowest);
    out.u32("runtime.votequorum.highest_node_id", last.highest);
}

bool QuorumEngine::snapshot(Bytes& out) const {
    save(*this, out);
    return true;
}

Status QuorumEngine::restore(ByteView state) {
    const NodeId self = core_.self();
    if (!load(state, *this) || core_.self() != self) return error("the quorum worker's snapshot is damaged");
    successor_ = true;
    quorate_since_ = loop::monotonic_now();
    return Done{};
}

bool QuorumEngine::is_pure_request(worker::ConnId, std::uint16_t type) const {
    using wire::quorum_client::Request;
    return type == static_cast<std::uint16_t>(Request::info) || type == static_cast<std::uint16_t>(Request::lease) ||
           type == static_cast<std::uint16_t>(Request::get_extra_info);
}

void QuorumEngine::submit(ByteView message) {
    const ByteView pieces[] = {message};
    host_.submit(0, pieces, Guarantee::agreed, true, true);
}

void QuorumEngine::submit_sync(Round round, ByteView message) {
    const ByteView pieces[] = {message};
    host_.submit_sync(round, pieces);
}

void QuorumEngine::event(worker::ConnId conn, wire::quorum_client::Event type, std::span<const ByteView> pieces) {
    host_.event(conn, static_cast<std::uint16_t>(type), pieces);
}

void QuorumEngine::close(worker::ConnId conn, Close why) {
    host_.close(conn, why == Close::orderly ? worker::Close::orderly : worker::Close::violation);
}

void QuorumEngine::store_expected_votes(std::uint32_t votes) {
    host_.tell(control::header_of(control::ExpectedVotes{votes}), {});
}

void QuorumEngine::note(const std::string& line) { MOTET_LOG(notice, "%s", line.c_str()); }

void QuorumEngine::note_quorum(Reason reason, const std::string& why) {
    quorate_since_ = loop::monotonic_now();
    const bool quorate = reason == Reason::none;
    const std::string name(text_of(reason).name);
    EventFields fields = EventFields(EventKind::quorum).flag("quorate", quorate).text("reason", why).text("reason_name", name);
    if (core_.membership_stands_still()) fields.flag("membership_hangs", true);
    MOTET_EVENT(notice, fields, "%s",
                (quorate ? "quorate: " + why : "not quorate: " + why + " [" + name + "]").c_str());
    log::write(log::Level::notice, "[QUORUM] This node is within the %s",   // for watchers of Corosync's log
               quorate ? "primary component and will provide service." : "non-primary component and will NOT provide any services.");
}

}  // namespace motet::quorum
