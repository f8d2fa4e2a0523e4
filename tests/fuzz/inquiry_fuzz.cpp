// Any messages from other members to an asker and a teller. A round ends in time, and no text outgrows its share.
#include "admin/inquiry.h"
#include "libs/wire/inquiry.h"
#include "tests/fuzz/driver.h"

extern "C" int LLVMFuzzerTestOneInput(const std::uint8_t* data, std::size_t size) {
    using namespace motet;
    using namespace admin::inquiry;
    (void)wire::decode_inquiry({data, size});
    (void)decode({data, size});
    fuzz::Draw draw({data, size});
    const auto number = [&] { return draw.one_in(8) ? draw.u32() : draw.below(12) * std::uint32_t{kPartBytes / 2}; };
    Teller teller([] { return std::string(3000, 'x') + "\n" + std::string(3000, 'y'); });
    Asker asker(Subject::events, 0);
    constexpr std::array<NodeId, 2> kNodes{1, 2};
    const Instant began = Instant{} + seconds(1);
    asker.begin(kNodes, began);
    for (Instant now = began; now <= began + Asker::kRoundMax; now = now + milliseconds(50)) {
        for (const Part& part : teller.on_ask({Subject::events, 1, number(), number()}, now))
            MOTET_ASSERT(encode(part).size() <= wire::kInquiryMax);
        asker.on_part(draw.below(4), {Subject::events, draw.below(2), number(), number(), draw.below(2),
                                      std::string(std::size_t{draw.below(3)} * kPartBytes / 2, 'z')});
        (void)asker.on_time(now);
    }
    const std::optional<Asker::Texts> texts = asker.take_texts();
    MOTET_ASSERT(texts && texts->size() == kNodes.size());
    for (const auto& [node, text] : texts.value_or(Asker::Texts()))
        MOTET_ASSERT(text.value_or("").size() <= kRoundBytesMax / kNodes.size());
    return 0;
}
