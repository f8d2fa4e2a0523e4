// Keys that a client has changed through cmap. The worker that serves cmap has checked them; its word is not taken for it.
#include "libs/base/log.h"
#include "libs/config/changes.h"
#include "libs/config/key_access.h"
#include "libs/config/live.h"
#include "supervisor/supervisor.h"

namespace motet::supervisor {

void Supervisor::on_live_keys(ByteView body) {
    if (state_.stopping()) return;
    auto changes = config::decode_live(body);
    // Several clients' changes come together: the others' count.
    if (changes)
        std::erase_if(*changes, [](const auto& change) {
            if (config::may_take_effect_from_client(change.first)) return false;
            MOTET_LOG(error, "a client's change of %s is refused: it comes from the configuration file only", change.first.substr(0, config::kKeyMax).c_str());
            return true;
        });
    const config::Snapshot& running = start_.configuration.snapshot;
    const Result<config::Snapshot> fresh = changes ? config::with_changes(running, *changes) : error("it does not decode");
    if (!fresh) {
        MOTET_LOG(error, "a change of the configuration by a client is not put into force: %s", fresh.error().text.c_str());
        return;
    }
    const std::vector<config::Change> changed = config::changes(running, *fresh);
    if (changed.empty()) return;
    Result<Configuration> made = Configuration::of(*fresh);
    if (!made) {
        MOTET_LOG(error, "%s", made.error().text.c_str());
        return;
    }
    for (const config::Change& change : changed) MOTET_LOG(notice, "changed by a client: %s", config::describe(change).c_str());
    start_.configuration = std::move(*made);
    put_into_force();
    (void)spread_configuration(0, true);
}

}  // namespace motet::supervisor
