#include "reader/running.h"

#include "libs/base/format.h"
#include "libs/base/text.h"
#include "libs/config/audited_changes.h"
#include "libs/config/key_access.h"
#include "libs/config/live.h"
#include "libs/config/totem_settings.h"
#include "reader/host_names.h"

namespace motet::reader {
namespace {

constexpr std::size_t kChangesShown = 64;  // further ones are counted

}  // namespace

config::Report report_on(const config::Snapshot* running, const config::Snapshot& fresh) {
    const config::TotemSettings totem = config::derive(fresh);
    config::Report report;
    report.patience = totem.token + totem.consensus;
    report.needs_key = totem.needs_key();
    report.waiting = config::waiting_for_restart(fresh);
    if (running == nullptr) return report;
    report.moved = config::moved(*running, fresh);
    config::Snapshot public_part = fresh;  // the supervisor takes the key out of what it runs with
    public_part.erase("totem.key");
    report.encryption_changed = config::encryption_changed(*running, public_part);
    report.audited = config::audited_changes(*running, public_part);
    std::vector<std::string>& lines = report.changes;
    lines = address_changes(*running, fresh);
    for (const config::Change& change : config::changes(*running, public_part)) lines.push_back(for_log(change));
    if (const std::size_t all = lines.size(); all > kChangesShown) {
        lines.resize(kChangesShown);
        lines.push_back(formatted("and {} more changes", all - kChangesShown));
    }
    return report;
}

config::Snapshot with_client_changes(config::Snapshot running, ByteView messages, std::vector<std::string>& errors) {
    for (Reader in(messages); in.ok() && in.remaining() != 0;) {
        auto changes = config::decode_live(in.bytes(in.u32()));
        // Several clients' changes come together: the others' count.
        if (changes)
            std::erase_if(*changes, [&errors](const auto& change) {
                if (config::may_take_effect_from_client(change.first)) return false;
                errors.push_back(formatted("a client's change of {} is refused: it comes from the configuration file only",
                                           printable(change.first)));
                return true;
            });
        Result<config::Snapshot> fresh = changes ? config::with_changes(running, *changes) : error("it does not decode");
        if (fresh)
            running = std::move(*fresh);
        else
            errors.push_back("a change of the configuration by a client is not put into force: " +
                             printable(fresh.error().text));
    }
    return running;
}

}  // namespace motet::reader
