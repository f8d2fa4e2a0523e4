// What each node's quorum device says of itself. It is passed around and shown, and no count looks at it.
#include <algorithm>

#include "workers/quorum/core/core.h"

namespace motet::quorum {

namespace client = wire::quorum_client;
namespace wire_vq = wire::votequorum;

static_assert(client::kExtraInfoMax == wire_vq::kExtraInfoMax);

// The own one holds at once, as a device may read back what it has set.
Refusal Core::set_extra_info(ByteView info) {
    if (info.size() > wire_vq::kExtraInfoMax) return Refusal::invalid_param;
    if (!votes_.device_registered()) return Refusal::not_exist;
    keep_extra_info(self(), info);
    votes_.has_extra_info(!info.empty());
    send_extra_info();
    return Refusal::ok;
}

void Core::keep_extra_info(NodeId node, ByteView info) {
    std::erase_if(extra_info_, [&](const auto& one) { return one.first == node || !votes_.voters().find(one.first); });
    if (!info.empty()) extra_info_[node].assign(info.begin(), info.end());
}

ByteView Core::extra_info_of(NodeId node) const {
    const auto found = extra_info_.find(node);
    return found == extra_info_.end() ? ByteView() : ByteView(found->second);
}

// Never within a step of the synchronisation, where it would overtake an older one.
void Core::send_extra_info() {
    Bytes message;
    wire_vq::encode_extra_info({self(), extra_info_of(self())}, message);
    out_->submit(message);
}

void Core::hear_extra_info(NodeId from, ByteView body, bool foreign_order) {
    const auto said = wire_vq::decode_extra_info(body, foreign_order);
    const auto node = wire_vq::decode_nodeinfo(body, foreign_order);
    // A node that has restarted, or has cleared it in another ring, only lacks the flag.
    const bool lost = node && node->nodeid == from && from != self() && (node->flags & wire_vq::kExtraInfo) == 0 &&
                      extra_info_.contains(from);
    if ((!said && !lost) || votes_.voters().find(from) == nullptr) return;
    const ByteView info = said ? said->info : ByteView();
    if (from != self()) keep_extra_info(from, info);
    for (const auto& [conn, one] : clients_)
        if (one.open && one.tracking) tell_extra_info(conn, one, from, info);
}

// Only a library that has asked for this model knows the event.
void Core::tell_extra_info(ConnId conn, const Client& c, NodeId node, ByteView info) {
    if (c.interface != client::Interface::votequorum || c.model != 1) return;
    constexpr std::uint8_t kFill[sizeof(std::uint32_t)] = {};
    const std::size_t words = (info.size() + sizeof kFill - 1) / sizeof kFill;
    const client::VoteEvent event{.context = c.context,
                                  .rep = node,
                                  .value = static_cast<std::uint32_t>(info.size()),
                                  .entries = static_cast<std::uint32_t>(words)};
    const ByteView pieces[] = {
        {reinterpret_cast<const std::uint8_t*>(&event), sizeof event}, info, {kFill, words * sizeof kFill - info.size()}};
    out_->event(conn, client::Event::vote_extra_info, pieces);
}

void Core::answer_extra_info(ConnId conn, std::uint64_t request, NodeId node) {
    if (node != kDeviceVoter && votes_.voters().find(node) == nullptr)
        return answer(conn, request, static_cast<std::uint32_t>(Refusal::not_exist));
    client::ExtraInfoReply reply;
    reply.size = static_cast<std::uint32_t>(extra_info_of(node).size());
    std::ranges::copy(extra_info_of(node), reply.bytes);
    answer(conn, request, static_cast<std::uint32_t>(Refusal::ok),
           {reinterpret_cast<const std::uint8_t*>(&reply), sizeof reply});
}

}  // namespace motet::quorum
