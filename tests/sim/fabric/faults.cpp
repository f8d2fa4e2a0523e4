#include "tests/sim/fabric/faults.h"

#include <array>
#include <cstdio>

namespace motet::sim::fabric {
namespace {

void at_each_port(unsigned link, Duration within, const std::function<void(Port&)>& action) {
    for (Machine& machine : world().machines)
        world().after(Duration{world().chance.between(0, within.ns)},
                      [action, &port = machine.ports[link]] { action(port); });
}

void manager_is_silent(Port& port, Duration lasts) {
    Subnet& subnet = world().subnets[port.link];
    subnet.manager_answers = false;
    world().after(lasts, [&subnet] { subnet.manager_answers = true; });
}

void manager_is_slow(Port& port, Duration lasts) {
    Subnet& subnet = world().subnets[port.link];
    subnet.latency = milliseconds(world().chance.between(300, 4000));
    world().after(lasts, [&subnet] { subnet.latency = Subnet().latency; });
}

void reregister(Port& port) {
    port.raise(IBV_EVENT_SM_CHANGE);
    port.raise(IBV_EVENT_CLIENT_REREGISTER);
    end_memberships(port);
}

// The new manager's sweep comes to one port after the other, and it answers nobody before it is done.
void manager_changes(Port& port, Duration lasts) {
    manager_is_silent(port, lasts);
    at_each_port(port.link, lasts / 4, reregister);
}

void manager_forgets_the_group(Port& port, Duration lasts) {
    manager_changes(port, lasts);
    world().subnets[port.link].group_lid += world().chance.below(2);
    for (Machine& machine : world().machines) machine.ports[port.link].in_group = false;
}

void tables_are_written(Port& port, Duration lasts) {
    at_each_port(port.link, lasts,
                 [](Port& each) { each.raise(world().roce ? IBV_EVENT_GID_CHANGE : IBV_EVENT_PKEY_CHANGE); });
}

void switch_forgets_a_member(Port& port, Duration /*lasts*/) { port.in_group = false; }

// Only the port itself is told, and over Ethernet not even that.
void renumber(Port& port) {
    port.lid = ++world().numbers;
    if (!world().roce) port.raise(IBV_EVENT_LID_CHANGE), end_memberships(port);
}

void port_is_renumbered(Port& port, Duration /*lasts*/) { renumber(port); }

void fabric_is_renumbered(Port& port, Duration lasts) {
    manager_changes(port, lasts);
    at_each_port(port.link, lasts, renumber);
}

void cable_is_pulled(Port& port, Duration lasts) {
    port.active = port.in_group = false;
    port.raise(IBV_EVENT_PORT_ERR);
    end_memberships(port);
    world().after(lasts, [&port] {
        port.active = true;
        if (world().chance.percent(30)) renumber(port);
        port.raise(IBV_EVENT_PORT_ACTIVE);
    });
}

void path_is_cut(Port& port, Duration lasts) {
    port.cut = true;
    world().after(lasts, [&port] { port.cut = false; });
}

void adapter_hangs(Port& port, Duration lasts) {
    port.hangs = true;
    world().after(lasts, [&port] {
        port.hangs = false;
        for (const auto& send : std::exchange(port.held_sends, {})) world().after(microseconds(50), send);
    });
}

// An entry of the table of GIDs that is still referred to is not used again.
void address_goes(Port& port, Duration lasts) {
    port.has_address = false;
    if (world().roce) port.raise(IBV_EVENT_GID_CHANGE);
    world().after(lasts, [&port] {
        port.has_address = true;
        if (world().roce) ++port.gid_index, port.raise(IBV_EVENT_GID_CHANGE);
    });
}

// As a VLAN or a partition's interface that is taken down and up.
void interface_is_made_anew(Port& port, Duration lasts) {
    port.interface = ++world().numbers;
    address_goes(port, lasts);
}

void address_moves(Port& port, Duration lasts) {
    port.spare_interface = port.interface;
    interface_is_made_anew(port, lasts);
}

void partition_moves(Port& port, Duration /*lasts*/) {
    ++port.pkey_index;
    port.raise(IBV_EVENT_PKEY_CHANGE);
    end_memberships(port);
}

void bond_fails_over(Port& port, Duration /*lasts*/) {
    renumber(port);
    tell_bond_failover(port);
}

// No driver here can revoke a device, so each has to be let go. A fatal error may have closed the link before.
void device_goes(Port& port, Duration lasts) {
    Device* const device = port.device;
    const bool fatal = world().chance.percent(50);
    if (fatal) port.raise(IBV_EVENT_DEVICE_FATAL), address_goes(port, lasts);
    world().after(fatal ? lasts / 2 : Duration{}, [&port, device] {
        if (!std::exchange(device->present, false)) return;
        for (Port& each : port.machine->ports)
            if (each.device == device) tell_removal(each);
        world().after(milliseconds(100), [device] {
            if (device->is_held())
                world().fail("Letting go: node " + std::to_string(device->machine->id) + " holds its device");
        });
    });
    world().after(lasts, [&port, device] {
        if (port.device == device) add_device(port);
    });
}

using enum Fault::On;
using enum Fault::Breaks;

constexpr auto kFaults = std::to_array<Fault>({
    {"the manager is silent", infiniband, nothing, manager_is_silent},
    {"the manager is slow", infiniband, nothing, manager_is_slow},
    {"the manager changes", infiniband, nothing, manager_changes},
    {"tables of the ports are written", both, nothing, tables_are_written},
    {"a new manager forgets the group", infiniband, group, manager_forgets_the_group},
    {"a switch forgets a member of the group", both, group, switch_forgets_a_member},
    {"a port gets another LID or MAC", both, link, port_is_renumbered},
    {"all ports get other LIDs", infiniband, link, fabric_is_renumbered},
    {"a cable is pulled", both, link, cable_is_pulled},
    {"a path is cut", both, link, path_is_cut},
    {"an adapter hangs", both, link, adapter_hangs},
    {"an address goes", both, link, address_goes},
    {"an interface is made anew", both, link, interface_is_made_anew},
    {"an address moves to another interface", both, link, address_moves},
    {"a partition moves in its table", infiniband, link, partition_moves},
    {"a bond fails over", both, link, bond_fails_over},
    {"a device goes", both, device, device_goes},
});

}  // namespace

std::span<const Fault> faults() { return kFaults; }

void add_device(Port& port) {
    Device& added = port.machine->devices.emplace_back();
    std::snprintf(added.name, sizeof added.name, "hca%zu", port.machine->devices.size());
    added.machine = port.machine;
    const Device* const before = port.device;
    for (Port& each : port.machine->ports) {
        if (&each != &port && (before == nullptr || each.device != before)) continue;
        each.device = &added;
        each.lid = ++world().numbers;
        each.interface = ++world().numbers;
        each.in_group = false;
    }
}

}  // namespace motet::sim::fabric
