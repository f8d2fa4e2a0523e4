#include "reader/machine.h"

#include <fcntl.h>
#include <unistd.h>

#include <algorithm>
#include <cerrno>
#include <cstring>

#include "libs/base/format.h"
#include "libs/config/key_file.h"
#include "libs/config/keys.h"
#include "reader/host_names.h"

namespace motet::reader {
namespace {

using config::Finding;

void key(const config::Snapshot& snapshot, bool strict, std::vector<Finding>& out) {
    const std::string path(snapshot.get_or(config::kKeyfile, ""));
    if (path.empty()) return;  // none is needed, or it stands in the file itself
    struct stat file{};
    const int fd = open(path.c_str(), O_RDONLY | O_CLOEXEC | O_NONBLOCK | O_NOCTTY);
    const int failure = errno;
    if (fd < 0 && failure == EACCES && geteuid() != 0) {
        out.push_back({.warning = true,
                       .key = "totem.keyfile",
                       .text = path + " can be looked at by root only; run the check as root"});
        return;
    }
    std::string fault = fd < 0 ? config::key_file_missing(path, failure) : "";
    if (fd >= 0 && fstat(fd, &file) == 0) fault = config::key_file_fault(path, file, true);
    if (fd >= 0) close(fd);
    const bool starts = fd >= 0 && config::key_file_fault(path, file).empty();
    if (!fault.empty()) out.push_back({.warning = starts && !strict, .key = "totem.keyfile", .text = fault});
}

// The node starts without a log file, so this is a warning.
void log_file(const std::string& name, const std::string& path, std::vector<Finding>& out) {
    const auto warn = [&](const std::string& text) {
        out.push_back({.warning = true, .key = name, .text = formatted("{} cannot be written: {}", path, text)});
    };
    if (path.empty()) return;
    if (access((path + "/.").c_str(), F_OK) == 0) return warn("it is a directory; name a file in it");
    if (access(path.c_str(), W_OK) == 0) return;
    const std::string folder = path.substr(0, std::max<std::size_t>(path.rfind('/'), 1));
    if (errno != ENOENT) return warn(std::string(std::strerror(errno)) + "; correct its permissions");
    if (access(folder.c_str(), F_OK) != 0) return warn(formatted("the folder {} does not exist; make it", folder));
    if (access(folder.c_str(), W_OK) != 0)
        warn(formatted("{}: {}; correct the folder's permissions", folder, std::strerror(errno)));
}

void log_files(const config::Snapshot& snapshot, std::vector<Finding>& out) {
    constexpr std::string_view kTo = "to_logfile", kSection = "logging.";
    const std::string shared(snapshot.value("logging.logfile"_key));
    for (auto i = snapshot.entries().lower_bound(kSection); i != snapshot.entries().end() && i->first.starts_with(kSection);
         ++i) {
        if (!i->first.ends_with(kTo) || i->second != "yes") continue;
        const std::string name = i->first.substr(0, i->first.size() - kTo.size()) + "logfile";
        log_file(name, std::string(snapshot.get_or(name, shared)), out);
    }
}

}  // namespace

std::vector<Finding> look_at_machine(const config::Snapshot& snapshot, const config::Host& host, bool strict) {
    std::vector<Finding> out;
    const config::TotemSettings settings = config::derive(snapshot);
    const std::uint64_t local = snapshot.number_or(config::kLocalPosition, UINT64_MAX);
    if (local >= settings.nodes.size()) return out;
    const config::NodeSettings& self = settings.nodes[static_cast<std::size_t>(local)];
    const bool named =
        !self.name.empty() && self.name.substr(0, self.name.find('.')) == host.name.substr(0, host.name.find('.'));
    const bool addressed = std::any_of(self.addresses.begin(), self.addresses.end(),
                                       [&host](const std::string& text) { return is_here(text, host); });
    if (!named && !addressed) {
        out.push_back({.warning = true,
                       .key = "",
                       .text = formatted(
                           "node {} is another machine: its key, log files and addresses are looked at by a check there",
                           self.name.empty() ? std::to_string(self.id) : self.name)});
        return out;
    }
    for (std::size_t link = 0; link < self.addresses.size(); ++link) {
        if (self.addresses[link].empty() || is_here(self.addresses[link], host)) continue;
        const bool can_wait =
            settings.transport == config::Transport::knet || (settings.transport == config::Transport::udps && addressed);
        out.push_back(
            {.warning = can_wait || !strict,
             .key = formatted("nodelist.node.{}.ring{}_addr", local, link),
             .text = formatted("{} is not an address of this machine now; {}", self.addresses[link],
                               can_wait ? "the node is alone on this link until an interface has the address"
                                        : "give it to an interface first, the node cannot join without the address")});
    }
    key(snapshot, strict, out);
    log_files(snapshot, out);
    return out;
}

std::vector<Finding> look_at_machine_for_corosync(const config::Snapshot& snapshot) {
    std::vector<Finding> out;
    // Corosync opens a log file even if nothing is logged there.
    for (const auto& [name, path] : snapshot.entries())
        if (name.starts_with("logging.") && name.ends_with(".logfile")) log_file(name, path, out);
    for (Finding& finding : out) finding.warning = false;
    key(snapshot, false, out);
    if (!snapshot.get_or(config::kKeyfile, "/").starts_with('/'))
        out.push_back({.warning = false,
                       .key = "totem.keyfile",
                       .text = "Corosync would look for it in its state directory; write the full path"});
    const std::string state(snapshot.value("system.state_dir"_key));
    if (!state.empty() && access((state + "/.").c_str(), W_OK) != 0)
        out.push_back({.warning = false,
                       .key = "system.state_dir",
                       .text = formatted("Corosync cannot keep its state in {}: {}; make the directory, or remove the key",
                                         state, std::strerror(errno))});
    return out;
}

}  // namespace motet::reader
