#include "supervisor/upgrade/replacement.h"

#include <unistd.h>

#include <array>
#include <csignal>
#include <cstring>
#include <utility>

#include "libs/base/log.h"
#include "libs/control/inner_formats.h"

namespace motet::supervisor {
namespace {

constexpr Duration kProbeMax = seconds(5), kQuietMax = seconds(12);

}  // namespace

void Replacement::begin() {
    if (successor_) return;
    if (node_.program.empty()) return refuse("the path of the program motet is not known; is /proc mounted?");
    Result<Programs> programs = Programs::open(node_.programs.folder);
    if (!programs) return refuse(programs.error().text);
    for (const auto& [name, file] : node_.programs.held)
        if (name != Programs::kServiceLibrary && !programs->held.contains(name))
            return refuse((*programs)[name].path + " is not there or not executable; install Motet again");
    MOTET_LOG(notice, "asked to replace this supervisor by %s", node_.program.c_str());
    successor_ = {hold(node_.program, X_OK), std::move(*programs)};
    if (!successor_->supervisor) return give_up(node_.program + " is not there or not executable; install Motet again");
    for (const auto& [name, file] : successor_->programs.held)
        if (name != Programs::kServiceLibrary) unasked_.push_back(successor_->programs[name]);
    unasked_.push_back({node_.program, successor_->supervisor.get()});
    due_ = node_.now + kProbeMax;
    ask_next();
}

void Replacement::ask_next() {
    if (unasked_.empty()) return void(due_ = node_.now + kQuietMax);
    Result<Process> probe = spawn({.program = unasked_.back(), .arguments = {control::kFormatsOption}});
    if (!probe) return give_up(probe.error().text);
    probe_ = std::move(*probe);
    node_.watch_end(probe_.pidfd.get(), Part::replacement);
}

void Replacement::refuse(const std::string& why) {
    MOTET_LOG(error, "this supervisor is not replaced and goes on: %s", why.c_str());
}

void Replacement::give_up(const std::string& why) {
    refuse(why);
    successor_.reset();
    unasked_.clear();
    due_ = kNever;
}

void Replacement::on_ready() {
    const Ended ended = probe_.pidfd ? reap(probe_) : Ended();
    if (!ended.ended) return;
    std::array<char, 256> said{};
    (void)!read(std::exchange(probe_, {}).errors.get(), said.data(), said.size() - 1);
    if (ended.code == control::kExitOtherFormats) return give_up({said.data(), std::strcspn(said.data(), "\n")});
    if (ended.code != 0)
        return give_up(unasked_.back().path + " names no inner formats (" + ended.text +
                       "); install Motet again, or restart it if you have gone back to 0.8");
    unasked_.pop_back();
    ask_next();
}

// A reload that outlasts the wait is taken along.
std::optional<Replacement::Successor> Replacement::on_time(bool quiet, bool reloading) {
    const bool answered = successor_ && unasked_.empty();
    if (node_.now < due_ && !(answered && quiet && !reloading)) return std::nullopt;
    due_ = answered ? kNever : node_.now + kProbeMax;
    send_signal(probe_, SIGKILL);
    if (answered && !quiet) give_up("a disk hangs, or the node is stopping. Mend that, then ask again");
    return answered ? std::exchange(successor_, std::nullopt) : std::nullopt;
}

}  // namespace motet::supervisor
