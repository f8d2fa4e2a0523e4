// A witness from the datagram to the answer, with requests of any content. It opens nothing that was changed, never
// answers with more bytes than it got, and confirms no ring while a node outside may count on it.
#include <utility>

#include "libs/base/assert.h"
#include "libs/witness/channel.h"
#include "tests/fuzz/driver.h"
#include "witness/core/entry.h"

namespace {

using namespace motet;
using namespace motet::witness;

Request draw_request(fuzz::Draw& draw, Instant now, std::uint64_t number) {
    Request request;
    request.node = 1 + draw.below(4);
    request.sent = {1 + draw.below(2), now};
    request.echo = {1, now};
    request.number = number;
    request.lease = seconds(2);
    request.ring_seq = draw.number();
    for (auto* nodes : {&request.ring, &request.reached})
        for (NodeId node = 1; node <= 4; ++node)
            if (node == request.node || draw.one_in(3)) nodes->push_back(node);
    for (bool* flag : {&request.released, &request.quorate, &request.renews, &request.majority, &request.half,
                       &request.preferred, &request.asks, &request.counted, &request.whole})
        *flag = draw.one_in(2);
    return request;
}

}  // namespace

extern "C" int LLVMFuzzerTestOneInput(const std::uint8_t* data, std::size_t size) {
    constexpr std::uint64_t kStepsMax = 100;
    static const Result<Channel> channel = Channel::make("a key");
    fuzz::Draw draw({data, size});
    (void)decode_answer({data, size});
    Entry entry({2, decode_record({data, size}).value_or(Record()), draw.one_in(2), 1, {}});
    bool writing = false;
    std::map<NodeId, Stamp> held;  // by which process, and until when
    std::map<NodeId, std::pair<std::uint64_t, std::uint64_t>> answered;
    Instant now;
    for (std::uint64_t step = 1; step < kStepsMax && draw.more(); ++step) {
        now = now + milliseconds(draw.u8()) * 10;
        const Bytes sealed = channel->seal(Channel::Way::request, draw.damaged(encode(draw_request(draw, now, step))));
        const Bytes arrived = draw.damaged(sealed);
        const std::optional<Bytes> opened = channel->open(Channel::Way::request, arrived);
        MOTET_ASSERT((!opened || arrived == sealed) && !channel->open(Channel::Way::answer, arrived));
        if (!opened) continue;
        const std::optional<Request> request = decode_request(*opened);
        if (!request) continue;
        if (writing && draw.one_in(2)) writing = false, entry.on_written(!draw.one_in(4), now);
        const std::optional<Answer> given = entry.on_request(*request, !draw.one_in(4), now);
        if (entry.take_write(now)) MOTET_ASSERT(!std::exchange(writing, true));
        if (!given) continue;
        const Answer& answer = *given;
        MOTET_ASSERT(encode(answer).size() <= opened->size() && decode_record(encode(entry.record())) == entry.record());
        // A repeated answer promises nothing new.
        if (answer.verdict == Verdict::stale ||
            std::exchange(answered[request->node], std::pair(request->sent.session, request->number)) ==
                std::pair(request->sent.session, request->number))
            continue;
        Stamp& own = held[request->node];
        if (request->released || own.session != request->sent.session) own = {request->sent.session, {}};
        if (answer.verdict >= Verdict::renewed) own.at = std::max(own.at, now + answer.lease);
        for (const auto& [node, lease] : held)
            MOTET_ASSERT(answer.verdict != Verdict::confirmed || lease.at <= now ||
                         std::ranges::count(request->ring, node) != 0);
    }
    return 0;
}
