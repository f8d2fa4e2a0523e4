#include "admin/inquiry.h"

#include <algorithm>

#include "libs/base/assert.h"
#include "libs/base/crc32c.h"

namespace motet::admin::inquiry {
namespace {

enum Kind : std::uint8_t { kAsk = 1, kPart = 2 };

}  // namespace

Bytes encode(const Message& message) {
    Bytes bytes;
    Writer out(bytes);
    const auto put = [&](Kind kind, Subject subject, std::initializer_list<std::uint32_t> numbers) {
        out.u8(kind);
        out.u8(std::to_underlying(subject));
        for (const std::uint32_t number : numbers) out.u32(big_endian(number));
    };
    if (const auto* const ask = std::get_if<Ask>(&message)) put(kAsk, ask->subject, {ask->round, ask->offset, ask->most});
    if (const auto* const part = std::get_if<Part>(&message)) {
        put(kPart, part->subject, {part->round, part->offset, part->size, part->checksum});
        out.bytes(as_bytes(part->bytes));
    }
    return bytes;
}

std::optional<Message> decode(ByteView contents) {
    Reader in(contents, kSwapBigEndian);
    const std::uint8_t kind = in.u8(), subject = in.u8();
    if (subject >= kSubjects || (kind != kAsk && kind != kPart)) return std::nullopt;
    const Message message =
        kind == kAsk ? Message(Ask{Subject{subject}, in.u32(), in.u32(), in.u32()})
                     : Part{Subject{subject}, in.u32(), in.u32(), in.u32(), in.u32(), std::string(as_text(in.rest()))};
    return in.ok() ? std::optional(message) : std::nullopt;
}

// The text is read again only for an asker that begins. One that is half way sees that by the checksum, and begins anew.
std::vector<Part> Teller::on_ask(const Ask& ask, Instant now) {
    if (!pace_.take(now)) return {};
    if (!read_at_ || (ask.offset == 0 && now - *read_at_ >= kFresh)) {
        text_ = read_();
        checksum_ = crc32c(as_bytes(text_));
        read_at_ = now;
    }
    const std::string_view text = std::string_view(text_).substr(0, std::min<std::size_t>(ask.most, kTextMax));
    std::vector<Part> parts;
    for (std::size_t at = ask.offset; parts.empty() || (at < text.size() && parts.size() < kPartsAsked); at += kPartBytes)
        parts.push_back({ask.subject, ask.round, static_cast<std::uint32_t>(at), static_cast<std::uint32_t>(text.size()),
                         checksum_, std::string(text.substr(std::min(at, text.size()), kPartBytes))});
    return parts;
}

void Asker::begin(std::span<const NodeId> nodes, Instant now) {
    if (std::exchange(busy_, true)) return;
    ++round_;
    for (const NodeId node : nodes) transfers_[node];
    most_ = static_cast<std::uint32_t>(std::min(kTextMax, kRoundBytesMax / std::max<std::size_t>(transfers_.size(), 1)));
    due_ = begins_at_ = transfers_.empty() ? now : std::max(now, begins_at_ + kBetweenRounds);
}

void Asker::on_part(NodeId from, const Part& part) {
    const auto found = transfers_.find(from);
    if (found == transfers_.end() || part.round != round_ || part.size > most_ || found->second.whole()) return;
    Transfer& transfer = found->second;
    if (transfer.checksum != part.checksum || transfer.text.size() != part.size) {
        // Only an answer to the last ask counts, so that a late copy does not bring the old text back.
        if (part.offset < transfer.offset) return;
        transfer.checksum = part.checksum;
        transfer.text.resize(part.size);
        transfer.got.reset();
        if (std::exchange(transfer.offset, 0) != 0 || part.size == 0) return void(transfer.awaited = false);
    }
    const std::size_t place = (part.offset - transfer.offset) / kPartBytes;
    if (part.offset < transfer.offset || part.offset >= part.size || part.offset % kPartBytes != 0 ||
        place >= kPartsAsked || part.bytes.size() != std::min<std::size_t>(kPartBytes, part.size - part.offset) ||
        transfer.got[place])
        return;
    transfer.text.replace(part.offset, part.bytes.size(), part.bytes);
    transfer.got.set(place);
    transfer.tries = 0;
    if (transfer.got.count() * kPartBytes < std::min(kPartsAsked * kPartBytes, part.size - transfer.offset)) return;
    transfer.offset += kPartsAsked * kPartBytes;
    transfer.got.reset();
    transfer.awaited = false;
}

std::vector<std::pair<NodeId, Ask>> Asker::on_time(Instant now) {
    if (!busy_ || now < begins_at_) return {};
    std::vector<std::pair<Instant, NodeId>> waiting;  // for their turn
    std::size_t awaited = 0;
    due_ = begins_at_ + kRoundMax;
    for (auto& [node, transfer] : transfers_) {
        transfer.awaited &= !transfer.whole() && now - transfer.asked_at < kRetry;
        if (transfer.awaited)
            ++awaited, due_ = std::min(due_, transfer.asked_at + kRetry);
        else if (!transfer.whole() && transfer.tries < kTriesMax)
            waiting.emplace_back(transfer.asked_at, node);
    }
    if ((awaited == 0 && waiting.empty()) || now >= begins_at_ + kRoundMax)
        return end(), std::vector<std::pair<NodeId, Ask>>();
    std::ranges::sort(waiting);
    std::vector<std::pair<NodeId, Ask>> asks;
    for (const auto& [asked_at, node] : std::span(waiting).first(std::min(waiting.size(), kAtOnceMax - awaited))) {
        const bool paced = !pace_.take(now);
        due_ = std::min(due_, now + (paced ? milliseconds(1) : kRetry));
        if (paced) break;
        Transfer& transfer = transfers_.at(node);
        transfer.asked_at = now;
        transfer.awaited = true;
        ++transfer.tries;
        asks.emplace_back(node, Ask{subject_, round_, static_cast<std::uint32_t>(transfer.offset), most_});
    }
    MOTET_ASSERT(awaited + asks.size() <= kAtOnceMax);
    return asks;
}

void Asker::end() {
    Texts& texts = ended_.emplace();
    for (auto& [node, transfer] : std::exchange(transfers_, {}))
        texts[node] = transfer.whole() || transfer.offset != 0 ? std::optional(transfer.text.substr(0, transfer.offset))
                                                               : std::nullopt;
    busy_ = false;
}

}  // namespace motet::admin::inquiry
