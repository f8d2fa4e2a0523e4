#include "tools/motetctl/remote/witness.h"

#include <netdb.h>
#include <poll.h>

#include <memory>
#include <sstream>

#include "libs/base/format.h"
#include "libs/base/text.h"
#include "libs/config/key_file.h"
#include "libs/config/totem_settings.h"
#include "libs/witness/caller.h"
#include "libs/witness/messages.h"
#include "tools/motetctl/change/witness.h"
#include "tools/motetctl/files.h"
#include "tools/motetctl/remote/logins.h"

namespace motet::ctl {
namespace {

using namespace std::chrono_literals;

constexpr std::chrono::seconds kSshLimit = 120s;  // it may ask for a password
constexpr std::chrono::seconds kOldAccessLimit = 30s;
constexpr int kCallMs = 150, kCallsBefore = 6, kCallsAfter = 30;
// Both end with kNeedsPassword if sudo does not run the two programs without one. A rule may name their arguments, and then
// allows no --version.
constexpr int kNeedsPassword = 77;
constexpr const char* kRights =
    R"(S="sudo -n"; [ $(id -u) != 0 ] || S=; rights() { for p in motet-witness systemctl; do )"
    R"($S $p --version || { [ "$S" ] || exit 1; $S -l | grep -q "NOPASSWD:.*/$p " || exit 77; }; done; }; )";
constexpr const char* kTry = "rights";
constexpr const char* kInstall =
    "$S motet-witness --add - && $S systemctl restart motet-witness && $S systemctl -q enable motet-witness || "
    "{ rights 2>/dev/null; exit 1; }";

Result<std::string> key_of(const change::Contents& files) {
    if (files.key.empty()) return Error{"the cluster's key cannot be read; run the command as root"};
    const config::TotemSettings settings = config::derive(files.settings.snapshot());
    const Result<witness::KeySource> keys = witness::KeySource::make(as_bytes(files.key.substr(0, config::kKeyBytesMax)));
    return keys ? keys->key_for(witness::key_label(settings.cluster_name, settings.witness.id)) : keys.error();
}

// At all addresses at once.
std::optional<witness::Answer> call(const change::Words& addresses, std::uint16_t port, const std::string& key, int calls) {
    witness::Caller caller(port, "");
    if (addresses.empty() || !caller.aim(addresses, key)) return std::nullopt;
    std::vector<pollfd> sockets;
    for (const int fd : caller.descriptors()) sockets.push_back({fd, POLLIN, 0});
    for (int i = 0; i < calls; ++i) {
        caller.send(witness::probe());
        poll(sockets.data(), sockets.size(), kCallMs);
        if (const auto answers = caller.receive(); !answers.empty()) return witness::decode_answer(answers[0].answer);
    }
    return std::nullopt;
}

// `programs` do what `script` does, for a sudo that wants a password. The first has the input of both.
Status as_root_at(const std::string& host, const char* script, const std::vector<Program>& programs, Sudo& sudo) {
    Login used = Login::plain;
    const auto run = [&](Login login) {
        used = login;
        return run_one({command_by(login, host, {"sh", "-c", std::string(kRights) + script}).words, programs.at(0).input},
                       kSshLimit);
    };
    Outcome done = run(Login::plain);
    for (const Login login : further_logins())
        if (done.status == kSshFailed && is_denial(done.errors)) done = run(login);
    if (done.status != kNeedsPassword) return done.status == 0 ? Status(Done{}) : Error{done.complaint()};
    for (const Program& program : programs)
        if (Status good = sudo.run(used, host, program); !good) return good;
    return Done{};
}

Status install(const std::string& host, const std::string& line, Sudo& sudo) {
    return as_root_at(host, kInstall,
                      {{{"motet-witness", "--add", "-"}, line},
                       {{"systemctl", "restart", "motet-witness"}},
                       {{"systemctl", "-q", "enable", "motet-witness"}}},
                      sudo);
}

std::string folder_to_carry_from() {
    const char* const home = secure_getenv("HOME");
    const std::string state = state_dir_at_rest();
    return geteuid() == 0 || home == nullptr || access(state.c_str(), W_OK) == 0 ? state : home;
}

Error to_carry(const std::string& why, const std::string& path, const std::string& line) {
    if (const Status written = replace_state_file(path, line, 0600); !written)
        return Error{
            formatted("{}\nNor can it be saved for carrying: {}; run the command as root", why, written.error().text)};
    const std::string sudo = person() == 0 ? "" : "sudo ";
    return Error{
        formatted("{}\nInstall motet-witness there, carry {} to that machine, and run there:\n  {}motet-witness --add {} "
                  "&& {}systemctl restart motet-witness",
                  why, path, sudo, path.substr(path.rfind('/') + 1), sudo)};
}

}  // namespace

Result<std::string> witness_key(const change::Contents& files, const change::Words& used) {
    const Result<std::string> key = key_of(files);
    if (!key) return key.error();
    return formatted("{} {}{}\n", change::name_at_witness(files.settings), *key,
                     used.empty() ? "" : " " + joined(used, ","));
}

change::Words addresses_of_witness(const std::string& host) {
    addrinfo hints{}, *list = nullptr;
    hints.ai_socktype = SOCK_DGRAM;
    if (getaddrinfo(host.c_str(), nullptr, &hints, &list) != 0) return {};
    const std::unique_ptr<addrinfo, decltype(&freeaddrinfo)> owner(list, freeaddrinfo);
    change::Words found;
    for (const addrinfo* one = list; one != nullptr; one = one->ai_next) {
        std::array<char, NI_MAXHOST> text{};
        if (getnameinfo(one->ai_addr, one->ai_addrlen, text.data(), text.size(), nullptr, 0, NI_NUMERICHOST) == 0)
            found.emplace_back(text.data());
    }
    return found;
}

std::optional<std::string> identity_of_witness(const change::Contents& files) {
    const config::WitnessSettings where = config::derive(files.settings.snapshot()).witness;
    const Result<std::string> key = key_of(files);
    const auto heard = key ? call(addresses_of_witness(where.host), where.port, *key, kCallsBefore) : std::nullopt;
    if (!heard) return std::nullopt;
    return heard->identity == witness::kAnonymous ? "" : witness::in_digits(heard->identity);
}

change::Words keys_used_at_rest(const change::Contents& files, NodeId self) {
    const Result<std::string> stored = read_state_file(formatted("{}/witness_{}", state_dir_at_rest(), self)),
                              own = key_of(files);
    std::string label, key;
    std::istringstream(stored ? *stored : "") >> label >> key;
    return {witness::fingerprint(key.empty() && own ? *own : key)};
}

Status try_witness(const change::Contents& files, Sudo& sudo) {
    const config::WitnessSettings where = config::derive(files.settings.snapshot()).witness;
    const change::Words addresses = addresses_of_witness(where.host);
    if (addresses.empty()) return Error{formatted("the name of the witness {} does not resolve", where.host)};
    const Result<std::string> key = key_of(files);
    if (const auto heard = key ? call(addresses, where.port, *key, kCallsBefore) : std::nullopt;
        heard && !heard->earlier_key)
        return Done{};
    const Status good =
        as_root_at(where.host, kTry, {{{"motet-witness", "--version"}}, {{"systemctl", "--version"}}}, sudo);
    return good ? good : Error{formatted("ssh cannot deliver a key to the witness {}: {}", where.host, good.error().text)};
}

Status introduce_to_witness(const change::Contents& files, const change::Words& used, change::Agents& agents, Sudo& sudo) {
    const config::WitnessSettings where = config::derive(files.settings.snapshot()).witness;
    const std::string who = "the witness " + where.host, port = std::to_string(where.port);
    const std::string path = formatted("{}/{}.key", folder_to_carry_from(), change::name_at_witness(files.settings));
    const Result<std::string> key = key_of(files), line = witness_key(files, used);
    if (!key || !line) return key ? line.error() : key.error();
    const change::Words addresses = addresses_of_witness(where.host);
    if (addresses.empty()) return Error{formatted("the name of {} does not resolve; correct it, or give an address", who)};

    std::optional<witness::Answer> heard = call(addresses, where.port, *key, kCallsBefore);
    if (!heard || heard->earlier_key) {
        if (const Status done = install(where.host, *line, sudo); !done)
            return to_carry(formatted("{} does not answer to this key on UDP port {}, and ssh cannot deliver the key: {}",
                                      who, port, done.error().text),
                            path, *line);
        heard = call(addresses, where.port, *key, kCallsAfter);
    }
    if (!heard && where.port != config::kWitnessPort && call(addresses, config::kWitnessPort, *key, kCallsBefore))
        return Error{
            formatted("{} listens on UDP port {}; leave the port out, or write MOTET_WITNESS_OPTIONS=\"--port {}\" into "
                      "/etc/default/motet-witness there, and restart it",
                      who, config::kWitnessPort, port)};
    if (!heard)
        return Error{
            formatted("{} has its key and does not answer; see systemctl status motet-witness there, and let UDP port {} "
                      "through to it",
                      who, port)};
    unlink(path.c_str());
    for (const auto until = agents.now() + kOldAccessLimit; !heard || heard->several_keys;) {
        if (agents.now() > until)
            return Error{who +
                         " has the new key, and the earlier one still has access; that ends when all members of a quorate "
                         "ring reach the witness"};
        agents.pause(250ms, "Waiting for the nodes to use the new key at the witness");
        heard = call(addresses, where.port, *key, kCallsBefore);
    }
    return Done{};
}

}  // namespace motet::ctl
