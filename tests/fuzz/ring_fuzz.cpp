// Rings in shared memory. First byte even: both ends against a peer that writes anything into its words and records at any
// moment. Odd: two honest ends, and every record must come out as it went in. The memory behind a page is exactly as long
// as the ring: the sanitizer sees the rest.
#include <sys/mman.h>
#include <unistd.h>

#include <deque>
#include <memory>

#include "libs/ring/ring.h"
#include "libs/ring/segment.h"
#include "tests/fuzz/driver.h"

namespace {

using namespace motet;
using namespace motet::ring;
using fuzz::Draw;

struct Memory_ {
    explicit Memory_(std::size_t capacity) : bytes(kPage + capacity) {
        at = static_cast<std::uint8_t*>(std::aligned_alloc(kPage, (bytes + kPage - 1) / kPage * kPage));
        std::memset(at, 0, bytes);
        page()->capacity = capacity;
        page()->arm.store(1);
    }
    ~Memory_() { std::free(at); }
    SegmentPage* page() const { return reinterpret_cast<SegmentPage*>(at); }
    std::size_t bytes;
    std::uint8_t* at;
};
constexpr std::size_t kSmall = 4096, kLarge = std::size_t{256} << 10;

// Reads each byte, as a service does.
std::uint8_t sum(ByteView bytes) {
    std::uint8_t all = 0;
    for (const std::uint8_t b : bytes) all = static_cast<std::uint8_t>(all + b);
    return all;
}
volatile std::uint8_t sink;

std::uint64_t near(Draw& draw, std::uint64_t position) {
    switch (draw.below(8)) {
        case 0: return draw.number();
        case 1: return position - std::uint64_t{16} * draw.u8();
        case 2: return position + draw.u8();
        default: return position + 16 * std::uint64_t{draw.u8()};
    }
}

void hostile(Draw& draw) {
    const std::size_t capacity = draw.one_in(4) ? kLarge : kSmall;
    Memory_ own(capacity), peer(capacity);
    SegmentPage* const theirs = peer.page();
    if (draw.one_in(2)) {  // positions that are about to wrap, or were kept from a predecessor
        const std::uint64_t at = draw.number() & ~std::uint64_t{15};
        own.page()->head.store(at), own.page()->tail.store(at), theirs->head.store(at), theirs->tail.store(at);
    }
    Consumer consumer(own.page(), theirs, static_cast<std::uint32_t>(capacity / 2), capacity);
    Producer producer(own.page(), theirs);
    Record last;
    bool holds = false;
    while (draw.more()) {
        switch (draw.u8() % 16) {
            case 0: theirs->head.store(near(draw, consumer.tail())); break;
            case 1: theirs->tail.store(near(draw, producer.head())); break;
            case 2: theirs->arm.store(draw.number()), theirs->space_arm.store(draw.number()); break;
            case 3:
            case 4: {  // a record where the consumer looks next, or anywhere
                const std::uint64_t at = (draw.one_in(4) ? std::uint64_t{16} * draw.u16() : consumer.tail()) &
                                         (capacity - 1) & ~std::uint64_t{15};
                const RecordHeader header{static_cast<std::uint32_t>(draw.one_in(4) ? draw.number() : draw.u8()),
                                          static_cast<std::uint16_t>(draw.one_in(4) ? kPad : draw.u8()), draw.u8(),
                                          draw.u8(), draw.u8()};
                std::memcpy(peer.at + kPage + at, &header, sizeof header);
                if (draw.one_in(2)) theirs->head.store(consumer.tail() + span_of(header.length));
                break;
            }
            case 5:
            case 6:
            case 7:
                if (consumer.next(last) == Pull::record) {
                    holds = true;
                    const std::uint8_t* from = peer.at + kPage;
                    MOTET_ASSERT(
                        last.payload.data() >= from && last.payload.data() + last.payload.size() <= from + capacity,
                        "a record outside of the ring");
                    sink = sum(last.payload);
                }
                break;
            case 8:
                if (holds) consumer.release_to(last.position_after);
                break;
            case 9:
                if (draw.one_in(16))
                    consumer.skip_to(near(draw, consumer.tail()) &
                                     ~std::uint64_t{15});  // what a predecessor has dealt with
                consumer.release(), consumer.space_served();
                break;
            case 10: (void)consumer.arm(), (void)consumer.empty(), (void)consumer.worth_releasing(); break;
            case 11:
            case 12:
            case 13: {
                const std::uint32_t length = draw.one_in(4) ? static_cast<std::uint32_t>(draw.number()) : draw.u8();
                Push why{};
                if (std::uint8_t* to = producer.begin(length, why)) {
                    std::memset(to, 0x11, length);
                    producer.finish(draw.one_in(2) ? length / 2 : length, 7, 1);
                }
                if (draw.one_in(2)) producer.commit({1, 2, 3}), producer.publish();
                break;
            }
            case 14:
                (void)producer.want_space(), (void)producer.worth_publishing(), (void)producer.committed(),
                    producer.served(), (void)producer.free_bytes(), (void)producer.used_bytes(),
                    (void)producer.holds_more_than(draw.u16()), (void)producer.consumer_waits();
                break;
            default: {
                // A successor looks through what was published, as far as it is still there.
                const std::uint64_t head = producer.published(), tail = theirs->tail.load();
                if (head - tail > capacity) break;
                Walk walk(own.page(), capacity, tail, head);
                for (Record record; walk.next(record) == Pull::record;) sink = sum(record.payload);
            }
        }
    }
}

void honest(Draw& draw) {
    const std::size_t capacity = draw.one_in(4) ? kLarge : kSmall;
    Memory_ a(capacity), b(capacity);
    if (draw.one_in(4)) {
        const std::uint64_t at = draw.number() & ~std::uint64_t{15};
        a.page()->head.store(at), b.page()->tail.store(at);
    }
    Producer producer(a.page(), b.page());
    Consumer consumer(b.page(), a.page(), static_cast<std::uint32_t>(capacity / 2), capacity);
    if (draw.one_in(2)) producer.keep_room(draw.u16());
    std::deque<std::pair<std::uint64_t, std::uint32_t>> on_the_way;  // published or not: id, length
    std::size_t visible = 0;
    std::uint64_t ids = 0;
    const auto take = [&](unsigned most) {
        for (Record record; most > 0; --most) {
            const Pull pulled = consumer.next(record);
            MOTET_ASSERT(pulled != Pull::violation, "an honest ring is refused");
            if (pulled == Pull::empty) {
                MOTET_ASSERT(visible == 0, "%zu records are not seen", visible);
                return;
            }
            MOTET_ASSERT(
                visible > 0 && record.id == on_the_way.front().first && record.payload.size() == on_the_way.front().second,
                "another record");
            for (const std::uint8_t byte : record.payload)
                MOTET_ASSERT(byte == static_cast<std::uint8_t>(record.id), "overwritten");
            on_the_way.pop_front();
            --visible;
        }
    };
    while (draw.more()) {
        switch (draw.u8() % 8) {
            case 0:
            case 1:
            case 2: {
                const std::uint32_t length = draw.one_in(8) ? draw.u16() : 8 * draw.u8();
                const std::size_t room = producer.free_bytes();
                const Bytes payload(length, static_cast<std::uint8_t>(++ids));
                const ByteView piece(payload);
                const Push pushed = producer.push(3, ids, {&piece, 1});
                MOTET_ASSERT(pushed != Push::violation, "an honest consumer is refused");
                MOTET_ASSERT(pushed == Push::ok || length > room || room == 0,
                             "%u bytes find no room although %zu were promised", length, room);
                if (pushed == Push::ok) on_the_way.emplace_back(ids, length);
                break;
            }
            case 3:
            case 4: producer.publish(), visible = on_the_way.size(); break;
            case 5: take(1 + draw.u8()); break;
            case 6: consumer.release(); break;
            default: take(1000), consumer.release(), (void)consumer.arm(); break;
        }
    }
    producer.publish(), visible = on_the_way.size();
    take(100000);
    MOTET_ASSERT(on_the_way.empty(), "%zu records are lost", on_the_way.size());
}

// The words that say what a segment is, written by somebody else.
void mapping(Draw& draw) {
    static const SegmentFds fds = *create_segment(Role::client, 5, kCapacityMin, 4096);
    static auto* const page =
        static_cast<SegmentPage*>(mmap(nullptr, kPage, PROT_READ | PROT_WRITE, MAP_SHARED, fds.writable, 0));
    SegmentPage before;
    std::memcpy(static_cast<void*>(&before), page, 64);
    page->capacity = draw.one_in(2) ? draw.number() : kCapacityMin;
    page->mailbox_offset = draw.one_in(2) ? draw.number() : kPage + kCapacityMin;
    page->mailbox_capacity = draw.one_in(2) ? draw.number() : 4096;
    if (const auto segment = Segment::map(fds.read_only, false)) {
        MOTET_ASSERT(segment->capacity() + segment->mailbox_capacity() == kCapacityMin + 4096);
        sink = segment->mailbox() == nullptr ? 0 : sum({segment->mailbox(), segment->mailbox_capacity()});
        sink = segment->second() == nullptr ? 0 : 1;
    }
    std::memcpy(static_cast<void*>(page), &before, 64);
}

}  // namespace

extern "C" int LLVMFuzzerTestOneInput(const std::uint8_t* data, std::size_t size) {
    Draw draw({data, size});
    const std::uint8_t mode = draw.u8() % 16;
    if (mode == 15)
        mapping(draw);
    else if (mode % 2 == 0)
        hostile(draw);
    else
        honest(draw);
    return 0;
}
