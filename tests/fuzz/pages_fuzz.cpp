// The page of a worker that was broken into, as the supervisor, confdb and motet-metrics read it: status text, values,
// connections, flight recorder, and the OpenMetrics text that comes out. First byte: which area the rest is written into;
// 4: a list of values made from the input.
#include <sys/mman.h>
#include <unistd.h>

#include "libs/metrics/openmetrics.h"
#include "libs/metrics/publishers.h"
#include "libs/metrics/recorder.h"
#include "tests/fuzz/driver.h"
#include "workers/confdb/pages.h"
#include "workers/metrics/exposition.h"

namespace {

using namespace motet;

// What Prometheus demands of the text: UTF-8, and lines of the form name{label="value"} number.
bool utf8(std::string_view text) {
    for (std::size_t i = 0; i < text.size();) {
        const auto c = static_cast<unsigned char>(text[i++]);
        const int more = c < 0x80                ? 0
                         : c >= 0xc2 && c < 0xe0 ? 1
                         : c >= 0xe0 && c < 0xf0 ? 2
                         : c >= 0xf0 && c < 0xf5 ? 3
                                                 : -1;
        if (more < 0) return false;
        for (int k = 0; k < more; ++k)
            if (i == text.size() || (static_cast<unsigned char>(text[i++]) & 0xc0) != 0x80) return false;
    }
    return true;
}

struct Page {
    Page() {
        fd = memfd_create("page", 0);
        MOTET_ASSERT(ftruncate(fd, static_cast<off_t>(metrics::kPageSize)) == 0);
        at = static_cast<std::uint8_t*>(mmap(nullptr, metrics::kPageSize, PROT_READ | PROT_WRITE, MAP_SHARED, fd, 0));
    }
    int fd;
    std::uint8_t* at;
};

}  // namespace

extern "C" int LLVMFuzzerTestOneInput(const std::uint8_t* data, std::size_t size) {
    static const Page page;
    if (size < 2) return 0;
    const std::uint8_t which = data[0] % 5;
    const ByteView bytes = ByteView(data + 1, size - 1).first(std::min<std::size_t>(size - 1, 60000));
    const std::size_t areas[] = {0, metrics::kStatusArea, metrics::kStatusArea + metrics::kValuesArea,
                                 metrics::kPageSize - metrics::kRecorderArea, metrics::kStatusArea};
    std::uint8_t* const to = page.at + areas[which];
    std::size_t written = std::min(bytes.size(), which == 3 ? metrics::kRecorderArea : std::size_t{60000});
    if (which == 4) {
        // A well-formed list; names are those that a worker may publish, or anything.
        fuzz::Draw draw(bytes);
        metrics::ValueWriter writer(metrics::values_area(page.at));
        writer.begin();
        while (draw.more()) {
            constexpr const char* kPrefixes[] = {
                "stats.worker.cpg.", "runtime.votequorum.", "stats.cpg.", "resources.process.", "", "stats."};
            const std::string name = kPrefixes[draw.below(6)] + std::string(draw.text(40));
            if (draw.one_in(2))
                writer.text(name, draw.text(40));
            else if (draw.one_in(2))
                writer.f64(name, std::bit_cast<double>(draw.u64()));
            else
                writer.u64(name, draw.number());
        }
        writer.commit(1);
        written = 60000;
    } else {
        std::memcpy(to, bytes.data(), written);
    }
    (void)metrics::read_status(page.at, metrics::kStatusPageSize);
    (void)metrics::read_records(metrics::recorder_area(static_cast<const void*>(page.at)));
    const auto values = metrics::read_values(metrics::values_area(static_cast<const void*>(page.at)));
    (void)metrics::read_connections(metrics::connections_area(static_cast<const void*>(page.at)));

    for (const char* process : {"motet-cpg\n", "motet-membership\n", "motet-sam\n"}) {
        control::Message message;
        message.body.assign(process, process + std::strlen(process));
        message.fds = {page.fd};
        confdb::Pages pages;
        pages.take(message);
        const Bytes news = pages.look(Instant{1'000'000'000}, true);
        MOTET_ASSERT(news.empty() || confdb::decode_news(news), "what confdb has read it cannot decode");
        metrics::Exposition exposition;
        exposition.take(message);
        const auto text = exposition.text(Instant{5'000'000'000});
        MOTET_ASSERT(text->ends_with("# EOF\n"));
        if (which == 4 && values)
            MOTET_ASSERT(utf8(*text), "one process's value makes the whole text unreadable:\n%s", text->c_str());
    }
    std::memset(to, 0, written);
    return 0;
}
