#include "tools/motetctl/change/silent_files.h"

#include <algorithm>

#include "libs/base/format.h"
#include "libs/base/unused_key.h"
#include "libs/config/totem_settings.h"

namespace motet::change {
namespace {

bool is_silent(const File& file, bool with_key) {
    return !file.deciding_key.empty() && file.settings && file.settings->get("totem.crypto_cipher").empty() != with_key;
}

}  // namespace

std::optional<std::string> against_silent_files(const Survey& survey, const Request& request) {
    const auto running =
        std::ranges::find_if(survey.machines, [](const Machine& one) { return one.ours && one.seen.running; });
    if (running == survey.machines.end() ||
        std::ranges::contains(std::array{Verb::look, Verb::reset, Verb::stop, Verb::stop_node}, request.verb))
        return std::nullopt;
    const config::TotemSettings ring = config::derive(running->seen.in_force.snapshot());
    if (ring.transport != config::Transport::knet) return std::nullopt;
    const bool encrypts = ring.knet.crypto.on();
    // The other nodes get this file, so theirs do not count.
    if (request.verb == Verb::apply) {
        const File& source = request.text ? survey.here().given : survey.here().disk;
        if (!is_silent(source, !encrypts)) return std::nullopt;
        return encrypts
                   ? formatted(
                         "the file names no cipher, and {} is missing here; run this command on a node that has the key",
                         source.deciding_key)
                   : about_unused_key("the file", source.deciding_key);
    }
    for (const Machine& one : survey.machines)
        if (one.ours && !encrypts && is_silent(one.seen.disk, true))
            return formatted("on {}, {}", one.called(), about_unused_key(one.seen.disk.path, one.seen.disk.deciding_key));
    return std::nullopt;
}

}  // namespace motet::change
