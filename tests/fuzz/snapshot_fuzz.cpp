// The bytes that motet-config hands to the supervisor, which is root: the process that wrote them may have been taken over
// by the file it read. Then what the supervisor, membership and the workers derive from them before anything else has
// checked the values. Input: a snapshot as it stands, or, without its magic, "key=value" lines that become one.
#include "libs/config/changes.h"
#include "libs/config/checks.h"
#include "libs/config/listen.h"
#include "libs/config/live.h"
#include "libs/config/services.h"
#include "libs/config/totem_settings.h"
#include "tests/fuzz/driver.h"
#include "tests/fuzz/engine_rig.h"
#include "workers/confdb/fill.h"

namespace {

using namespace motet;

config::Snapshot from_lines(std::string_view text) {
    config::Snapshot out = text.starts_with('+') ? fuzz::base_configuration() : config::Snapshot();
    while (!text.empty()) {
        const std::size_t end = std::min(text.find('\n'), text.size());
        const std::string_view line = text.substr(0, end);
        const std::size_t equals = line.find('=');
        if (equals != line.npos && equals > 0 && equals <= config::kKeyMax && line.find('\0') == line.npos)
            out.set(std::string(line.substr(0, equals)), std::string(line.substr(equals + 1)));
        text.remove_prefix(std::min(end + 1, text.size()));
    }
    return out;
}

}  // namespace

extern "C" int LLVMFuzzerTestOneInput(const std::uint8_t* data, std::size_t size) {
    const ByteView bytes{data, size};
    Result<config::Snapshot> snapshot =
        as_text(bytes).starts_with("MTCFG001") ? config::Snapshot::decode(bytes) : from_lines(as_text(bytes));
    if (!snapshot) return 0;
    const Bytes again = snapshot->encode();
    if (as_text(bytes).starts_with("MTCFG001"))
        MOTET_ASSERT(again == Bytes(bytes.begin(), bytes.end()), "one configuration has two encodings");

    const auto settings = config::totem_settings(*snapshot, "");
    (void)config::foreign_services(*snapshot);
    (void)config::parse_listen(snapshot->get_or("metrics.listen", ""));
    (void)config::shared_settings(*snapshot);
    (void)config::waiting_for_restart(*snapshot);
    const config::Snapshot base = fuzz::base_configuration();
    for (const config::Change& change : config::changes(base, *snapshot)) (void)config::describe(change);
    (void)config::merge(base, *snapshot);
    (void)config::with_changes(*snapshot, {{"totem.token", "4000"}});
    (void)confdb::configuration_keys(*snapshot);
    (void)confdb::derived_keys(*snapshot);
    return 0;
}
