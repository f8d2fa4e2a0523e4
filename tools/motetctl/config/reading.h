// The text of a configuration is read and edited by motet-config alone, in its sandbox.
#pragma once
#include <string>
#include <string_view>

#include "libs/base/ids.h"
#include "libs/base/result.h"
#include "libs/config/edits.h"
#include "libs/config/snapshot.h"

namespace motet::ctl {

// as_start: tolerant as a start is; folder: with the files of uidgid.d; machine: it also looks at key, addresses and log
// files here
enum class Scrutiny : std::uint8_t { as_start, text, folder, machine };

// What motet-config makes of `text` if it stood at `path`, for `node` (0: whichever this machine is). The error has its
// lines.
Result<config::Snapshot> compile(std::string_view text, const std::string& path, NodeId node,
                                 Scrutiny scrutiny = Scrutiny::text);

// What a node that runs with `running` would put into force if it reloaded that.
Result<config::Snapshot> as_reloaded(std::string_view text, const std::string& path, NodeId node,
                                     const config::Snapshot& running);

struct Edited {
    std::string text;
    bool yaml;
};

// `text`, which is or will be at `path`, with these changes and no others. It has to parse, not to pass the checks. With no
// edits: the same text, whatever it is, and its syntax.
Result<Edited> edited(std::string_view text, const std::string& path, const config::Edits& edits);

}  // namespace motet::ctl
