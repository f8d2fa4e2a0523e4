#include "tools/motetctl/change/actions.h"

#include <algorithm>

#include "libs/base/format.h"
#include "libs/base/text.h"
#include "tools/motetctl/change/by_hand.h"
#include "tools/motetctl/programs.h"

namespace motet::change {
namespace act {
namespace {

void start(State& state, bool Units::* unit, Boot boot) {
    state.running.*unit = true;
    if (boot != Boot::as_before) state.enabled.*unit = boot == Boot::enabled;
}

// A reset has disabled all units, so those that were enabled are enabled again.
void print_start(Script& script, const std::string& unit, Boot boot, bool was_enabled) {
    const bool enables = boot == Boot::enabled || (boot == Boot::as_before && was_enabled);
    script.run(formatted("{}systemctl start {}", enables ? formatted("systemctl enable {} && ", unit) : "", unit));
}

void print_device_start(Script& script, Boot boot) {
    print_start(script, "corosync-qdevice", boot, script.seen().engine.enabled || script.seen().pacemaker.enabled);
}

}  // namespace

void Fetch::print(Script& script) { script.take_companions(); }

void Write::print(Script& script) const { script.copy_files(contents.key, false); }

// A reset of this machine would delete the proposed key.
void Join::print(Script& script) const {
    script.run(script.is_here() ? "systemctl stop motet" : "motetctl node reset");
    if (script.is_here() && script.seen().has_cib)
        script.run("mv /var/lib/pacemaker/cib/* \"$(mktemp -d /var/lib/pacemaker/cib.old-XXXXXX)\"");
    script.copy_files(contents.key, true);
    script.copy_companions();
}

void StopEngine::effect(State& state) const {
    state.running = {};
    state.stopped.engine = true;
    if (disables) state.enabled = {};
}
// The reset that follows a stop for good does the disabling.
void StopEngine::print(Script& script) const {
    if (!disables) script.run("systemctl stop motet");
}

void StartEngine::effect(State& state) const {
    if (!state.running.engine) state.in_force = state.file;
    start(state, &Units::engine, boot);
    if (with_device) start(state, &Units::qdevice, boot);
}
void StartEngine::print(Script& script) const {
    print_start(script, "motet", boot, false);
    if (with_device) print_device_start(script, boot);
}

void RestartEngine::print(Script& script) { script.run("systemctl restart motet"); }

StopDevice StartDevice::undoing(const State& before) { return {.disables = !before.enabled.qdevice}; }
void StartDevice::print(Script& script) { print_device_start(script, Boot::as_before); }

void StopDevice::effect(State& state) const {
    state.running.qdevice = false;
    state.stopped.qdevice = true;
    if (disables) state.enabled.qdevice = false;
}
std::optional<StartDevice> StopDevice::undoing(const State& before) {
    return before.running.qdevice ? std::optional(StartDevice()) : std::nullopt;
}
void StopDevice::print(Script& script) const {
    script.run(disables ? "systemctl disable --now corosync-qdevice" : "systemctl stop corosync-qdevice");
}

void StopPacemaker::print(Script& script) const {
    script.run("systemctl stop pacemaker",
               together.size() > 1 ? ", at the same moment as on the other nodes, or the resources move" : "");
}

void StartPacemaker::effect(State& state) const { start(state, &Units::pacemaker, boot); }
void StartPacemaker::print(Script& script) const {
    print_start(script, "pacemaker", boot, script.seen().pacemaker.enabled);
}

void Settle::print(Script& script) const {
    idle ? script.run("crm_resource --wait; crm_mon -1", ", until all resources run and replicas have caught up")
         : script.run("crm_mon -1", ", until it is online");
}

void Forget::print(Script& script) const {
    for (const std::string& name : nodes) {
        Words words = in_stored_cib ? removal_from_stored_cib(name) : Words{"crm_node", "--force", "--remove", name};
        std::ranges::transform(words, words.begin(), ctl::quoted);
        script.run(joined(words, " "),
                   in_stored_cib ? "" : ", once that node is off; repeat it while crm_node --list shows that node");
    }
}

void Retire::print(Script& script) { script.run("motetctl node reset"); }

void Purge::print(Script& script) { script.run(formatted("rm -f {}.old*", ctl::quoted(script.key_file()))); }

}  // namespace act

State State::of(const Seen& seen) {
    return {.running = {seen.running, seen.qdevice.active, seen.pacemaker.active},
            .enabled = {seen.engine.enabled, seen.qdevice.enabled, seen.pacemaker.enabled},
            .file = seen.disk.settings.value_or(Settings()),
            .in_force = seen.in_force};
}

State after(State state, const Action& action) {
    std::visit(
        [&](const auto& one) {
            if constexpr (requires { one.effect(state); }) one.effect(state);
        },
        action);
    return state;
}

std::optional<Action> undoing(const Action& action, const State& before) {
    return std::visit(
        [&](const auto& one) -> std::optional<Action> {
            if constexpr (requires { one.undoing(before); }) return one.undoing(before);
            return std::nullopt;
        },
        action);
}

void print(const Action& action, Script& script) {
    std::visit(
        [&](const auto& one) {
            if constexpr (requires { one.print(script); }) one.print(script);
        },
        action);
}

}  // namespace motet::change
