// The directory of a replica of libmotet-rsm: log and snapshot with right checksums and any contents, then damaged. It is
// opened or refused; what was opened is the same at the next start, and a replica runs on it.
#include <unistd.h>

#include <filesystem>
#include <fstream>
#include <iterator>

#include "tests/fuzz/rsm_rig.h"

namespace {

using namespace motet;
using namespace motet::rsm;
using fuzz::Draw;
namespace fs = std::filesystem;

constexpr int kStepsMax = 40;
constexpr std::size_t kLogBytes = 300;  // so that most entries are paged out
constexpr std::size_t kFileMax = 8192;  // more than those steps write; behind it the log has only zeros

// The library's own writer, told to write what no replica would.
void write_files(const fs::path& directory, Draw& draw) {
    Store store;
    Stored stored;
    MOTET_ASSERT(store.open(directory, 1, stored) == Store::Opened::ok, "%s", store.error().c_str());
    Index next = 1;
    for (std::uint32_t steps = draw.below(kStepsMax); steps > 0; --steps) {
        switch (draw.below(8)) {
            case 0: store.write(Promise{draw.one_in(4) ? draw.number() : 1, draw.number(), draw.number()}); break;
            case 1: store.sync(); break;
            case 2: next = draw.number(); break;
            case 3: {
                const Checkpoint checkpoint{next - 1, draw.number(), fuzz::draw_config(draw), fuzz::draw_nodes(draw)};
                store.save(checkpoint, [&draw](rsm_out& out) { return out.write(draw.bytes(16)); });
                if (draw.one_in(2) && next != 0) store.rewrite(stored.promise, Log(checkpoint), checkpoint.index);
                break;
            }
            default: {
                Entry entry = fuzz::draw_entry(draw);
                entry.data = draw.damaged(entry.data);
                store.write(next++, entry);
            }
        }
    }
    store.sync();
}

void damage(const fs::path& file, Draw& draw) {
    if (!fs::exists(file)) return;
    std::string text(std::min<std::size_t>(fs::file_size(file), kFileMax), '\0');
    std::ifstream(file).read(text.data(), std::ssize(text));
    if (file.filename() == "log") text.resize(std::min(text.size(), text.find_last_not_of('\0') + 64));
    const Bytes bytes = draw.damaged({text.begin(), text.end()});
    fs::remove(file);
    if (!draw.one_in(32)) std::ofstream(file) << as_text(bytes);
}

bool same(const Stored& a, const Stored& b) {
    bool equal = a.promise.identity == b.promise.identity && a.promise.term == b.promise.term &&
                 a.promise.vote == b.promise.vote && encoded(a.snapshot) == encoded(b.snapshot) &&
                 a.log.base() == b.log.base() && a.log.last() == b.log.last();
    for (Index index = a.log.last(); equal && index > a.log.base(); --index)
        equal = a.log.fetch(index) && b.log.fetch(index) && a.log.at(index) == b.log.at(index);
    return equal;
}

// Alone in its group, where it leads if the directory makes it the only voter.
void run(fuzz::Application& application, Stored stored) {
    const Member self{1, 1};
    Replica replica({.nodes = {1}, .durable = true, .log_bytes = kLogBytes, .random = 100}, std::move(stored), application);
    replica.on_view(self, {&self, 1});
    for (int round = 1; round <= 6; ++round) {
        replica.flush(Instant{} + seconds(1000) + milliseconds(300) * round);
        for (const Bytes& bytes : std::exchange(application.sent, {})) replica.on_message(self, bytes);
        (void)replica.submit(Kind::command, as_bytes("command"));
    }
}

}  // namespace

extern "C" int LLVMFuzzerTestOneInput(const std::uint8_t* data, std::size_t size) {
    // In memory where there is such a place: each input costs a dozen calls of fsync().
    static const fs::path directory = (access("/dev/shm", W_OK) == 0 ? fs::path("/dev/shm") : fs::temp_directory_path()) /
                                      ("fuzz-rsm-" + std::to_string(getpid()));
    Draw draw({data, size});
    fs::remove_all(directory);
    write_files(directory, draw);
    for (const char* name : {"log", "snapshot"}) damage(directory / name, draw);
    if (Stored first; Store().open(directory, 2, first) == Store::Opened::ok) {
        // Looking through a megabyte of zeros would take most of the time.
        Draw nothing({});
        damage(directory / "log", nothing);
        fuzz::Application application;
        Stored second;
        MOTET_ASSERT(application.store.open(directory, 3, second, kLogBytes) == Store::Opened::ok && same(first, second));
        run(application, std::move(second));
    }
    fs::remove_all(directory);
    return 0;
}
