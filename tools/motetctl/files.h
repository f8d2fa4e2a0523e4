// The configuration and the key of this machine as files.
#pragma once
#include <sys/types.h>

#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "libs/base/ids.h"
#include "libs/base/result.h"
#include "libs/config/snapshot.h"

namespace motet::ctl {

inline constexpr std::size_t kFileBytesMax = std::size_t{4} << 20;

// Of a longer one the end.
Result<std::string> read_file(const std::string& path, std::size_t most = kFileBytesMax);

// For the directories of state and logs, which may be another user's: a link in the place of the file is an error.
Result<std::string> read_state_file(const std::string& path, std::size_t most = kFileBytesMax);
// Whatever has that name there, also a link, makes way for a file of this user.
Status replace_state_file(const std::string& path, std::string_view contents, mode_t mode);

// Whoever reads it finds the old contents or the new, also after a power cut. A file that is there keeps its owner and
// permissions, and a link stays a link; a new one gets `mode`.
Status replace_file(const std::string& path, std::string_view contents, mode_t mode);

// The same for whatever holds a key, or may: only its owner can read it, whatever stood there before. That is this user, or
// the one who owns the file and its folder, as motet may run as that user.
Status write_secret(const std::string& path, std::string_view contents, bool read_only = false);
Result<std::string> new_key();

// A folder that only this user can enter; it goes with all that is in it.
class Scratch {
public:
    Scratch();
    ~Scratch();
    Scratch(const Scratch&) = delete;
    Scratch& operator=(const Scratch&) = delete;
    const std::string& path() const { return path_; }  // empty: it could not be made

private:
    std::string path_;
};

bool under_proxmox();

// Where they are when Motet does not run to tell: $MOTET_CONFIG and $MOTET_STATE_DIR, else what the options of
// its unit name, else the usual places.
std::string config_at_rest();  // empty: there is none
std::string place_for_config(bool yaml);
// Those that motet would choose from; none if one is named.
std::vector<std::string> fallback_configs();
std::string state_dir_at_rest();
// The file that the unit's options name, to Motet or to Corosync; mostly none.
std::string config_of_unit(bool for_corosync);
// The name or id that the unit gives with --node; mostly none.
std::string node_at_rest();

}  // namespace motet::ctl
