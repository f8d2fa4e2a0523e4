// Small parsers of texts and files: lines of libknet's log, the kernel's meminfo and loadavg, addresses, metrics.listen,
// the cluster's key, the file with the last incarnation. First byte: which.
#include <fcntl.h>
#include <sys/mman.h>
#include <unistd.h>

#include "libs/config/address.h"
#include "libs/config/explain.h"
#include "libs/config/listen.h"
#include "libs/config/totem_settings.h"
#include "membership/transport/key.h"
#include "membership/transport/knet/notes.h"
#include "supervisor/configuration/keyfile.h"
#include "tests/fuzz/driver.h"
#include "workers/sam/core_monitors.h"

namespace {

using namespace motet;

void key(ByteView bytes) {
    // As the supervisor takes it from a file with root's rights and membership from the sealed copy.
    static const std::string path = "/tmp/fuzz-authkey-" + std::to_string(getpid());
    const int file = open(path.c_str(), O_RDWR | O_CREAT | O_TRUNC | O_CLOEXEC, 0400);
    MOTET_ASSERT(file >= 0 && write(file, bytes.data(), bytes.size()) == static_cast<ssize_t>(bytes.size()));
    {
        const auto sealed = supervisor::open_key(path, {});
        const bool good = bytes.size() >= config::kKeyBytesMin && bytes.size() <= config::kKeyBytesMax;
        MOTET_ASSERT(good == static_cast<bool>(sealed), "%zu bytes", bytes.size());
        if (sealed) {
            const auto read = transport::Key::read(sealed->get());
            MOTET_ASSERT(read && std::equal(bytes.begin(), bytes.end(), read->bytes().begin(), read->bytes().end()));
            MOTET_ASSERT(supervisor::same_key(*sealed, *sealed) && supervisor::key_check(*sealed, *sealed) != 0);
        }
    }
    close(file);
    unlink(path.c_str());
}

}  // namespace

extern "C" int LLVMFuzzerTestOneInput(const std::uint8_t* data, std::size_t size) {
    if (size == 0) return 0;
    const ByteView bytes(data + 1, size - 1);
    const std::string_view text = as_text(bytes);
    switch (data[0] % 8) {
        case 0:
        case 1:
        case 2: (void)transport::read_note(text); break;
        case 3:
            if (const auto used = sam::memory_used_of(text)) MOTET_ASSERT(*used >= 0 && *used <= 100, "%f", *used);
            if (const auto load = sam::load_15min_of(text)) MOTET_ASSERT(*load >= 0);
            break;
        case 4:
            if (const auto listen = config::parse_listen(text))
                MOTET_ASSERT(!listen->path.empty() || listen->address.ipv6 || listen->address.bytes[0] == 127);
            (void)config::parse_address(text);
            break;
        case 5:
            for (const config::Key* known : config::look_up(text)) (void)config::explain(*known);
            break;
        case 6:
            for (const config::Key& known : config::keys())
                if (const auto value = config::normalise(known, text, false)) {
                    const auto again = config::normalise(known, *value, false);
                    MOTET_ASSERT(again && *again == *value, "%s: \"%s\"", std::string(known.name).c_str(), value->c_str());
                }
            break;
        default: key(bytes);
    }
    return 0;
}
