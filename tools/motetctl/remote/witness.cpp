#include "tools/motetctl/remote/witness.h"

#include <netdb.h>
#include <poll.h>

#include <memory>

#include "libs/config/key_file.h"
#include "libs/config/totem_settings.h"
#include "libs/witness/caller.h"
#include "libs/witness/messages.h"
#include "tools/motetctl/change/witness.h"
#include "tools/motetctl/files.h"
#include "tools/motetctl/programs.h"

namespace motet::ctl {
namespace {

constexpr std::chrono::seconds kSshLimit{120};  // it may ask for a password
constexpr int kCallMs = 150, kCallsBefore = 6, kCallsAfter = 30;
constexpr const char* kInstall =
    R"(sh -c 'S="sudo -n"; [ $(id -u) != 0 ] || S=; $S motet-witness --add - && $S systemctl restart motet-witness && $S systemctl -q enable motet-witness')";

Result<witness::KeySource> keys_of(const change::Contents& files) {
    if (files.key.empty()) return Error{"the cluster's key cannot be read; run the command as root"};
    return witness::KeySource::make(as_bytes(files.key.substr(0, config::kKeyBytesMax)));
}

std::string label_of(const change::Contents& files) {
    const config::TotemSettings settings = config::derive(files.settings.snapshot());
    return witness::key_label(settings.cluster_name, settings.witness.id);
}

// A request without an echo is answered, and changes nothing there.
Result<bool> answers(const change::Contents& files, int calls) {
    const config::WitnessSettings where = config::derive(files.settings.snapshot()).witness;
    const Result<witness::KeySource> keys = keys_of(files);
    if (!keys) return keys.error();
    addrinfo hints{}, *list = nullptr;
    hints.ai_socktype = SOCK_DGRAM;
    if (const int why = getaddrinfo(where.host.c_str(), nullptr, &hints, &list); why != 0)
        return Error{"the witness " + where.host + ": " + gai_strerror(why) + "; correct the name, or give an address"};
    const std::unique_ptr<addrinfo, decltype(&freeaddrinfo)> owner(list, freeaddrinfo);
    witness::Request request;
    request.ring = request.reached = {0};
    for (const addrinfo* one = list; one != nullptr; one = one->ai_next) {
        std::array<char, NI_MAXHOST> text{};
        (void)getnameinfo(one->ai_addr, one->ai_addrlen, text.data(), text.size(), nullptr, 0, NI_NUMERICHOST);
        const Result<witness::Caller> caller = witness::Caller::open(*keys, label_of(files), text.data(), where.port);
        for (int call = 0; caller && call < calls; ++call) {
            caller->send(witness::encode(request));
            if (pollfd ready{caller->descriptor(), POLLIN, 0}; poll(&ready, 1, kCallMs) > 0 && caller->receive())
                return true;
        }
    }
    return false;
}

}  // namespace

Result<std::string> witness_key(const change::Contents& files) {
    const Result<witness::KeySource> keys = keys_of(files);
    const Result<std::string> key = keys ? keys->key_for(label_of(files)) : keys.error();
    return key ? Result<std::string>(change::name_at_witness(files.settings) + " " + *key + "\n") : key;
}

Status introduce_to_witness(const change::Contents& files) {
    const config::WitnessSettings where = config::derive(files.settings.snapshot()).witness;
    const std::string name = change::name_at_witness(files.settings) + ".key", path = state_dir_at_rest() + "/" + name;
    const Result<std::string> line = witness_key(files);
    Result<bool> heard = line ? answers(files, kCallsBefore) : line.error();
    if (heard && !*heard) {
        Program ssh = over_ssh(where.host, "", isatty(STDIN_FILENO) != 0);
        ssh.words.back() = is_host(where.host) ? kInstall : "false";
        ssh.input = *line;
        if (const Outcome done = run_one(ssh, kSshLimit); done.status != 0) {
            if (const Status written = write_secret(path, *line); !written) return written.error();
            return Error{"the witness " + where.host + " does not answer on UDP port " + std::to_string(where.port) +
                         ", and ssh cannot deliver the witness's key: " + done.complaint() +
                         "\nInstall the package motet-witness there, carry " + path +
                         " to that machine, and run there:\n  motet-witness --add " + name +
                         " && systemctl restart motet-witness"};
        }
        heard = answers(files, kCallsAfter);
    }
    if (!heard) return heard.error();
    if (!*heard)
        return Error{"the witness " + where.host + " has its key and does not answer; let UDP port " +
                     std::to_string(where.port) + " through to it"};
    unlink(path.c_str());
    return Done{};
}

}  // namespace motet::ctl
