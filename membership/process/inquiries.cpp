// Membership carries the inquiries of motet-admin between the members, beside Totem and without reading them.
#include "libs/wire/inquiry.h"
#include "membership/process/process.h"

namespace motet {

// What a node knows is not sent in the clear, and nothing is sent while a ring forms. Corosync and 0.8 get nothing.
bool Process::carries_inquiry(NodeId peer, ByteView contents) const {
    const auto found = node_->heartbeats().peers().find(peer);
    return settings_.encrypted && node_->totem().state() == totem::State::operational &&
           contents.size() <= wire::kInquiryMax && found != node_->heartbeats().peers().end() && found->second.member &&
           found->second.heartbeats && found->second.sends_links;
}

void Process::send_inquiries() {
    inquiry_line_->receive([this](NodeId to, ByteView contents) {
        if (!carries_inquiry(to, contents) || !inquiries_sent_.take(now_)) return;
        Bytes frame;
        wire::encode_inquiry({settings_.self().id, contents}, frame);
        transport_->unicast(to, frame);
    });
    transport_->flush();
}

bool Process::take_inquiry(ByteView frame) {
    const std::optional<wire::Inquiry> inquiry = wire::decode_inquiry(frame);
    if (inquiry && inquiry_line_ && carries_inquiry(inquiry->from, inquiry->contents))
        inquiry_line_->send(inquiry->from, inquiry->contents);
    return inquiry.has_value();
}

}  // namespace motet
