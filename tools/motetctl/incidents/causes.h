// The causes for which a node leaves its ring. Programs rely on the names.
#pragma once
#include <array>
#include <cstdint>
#include <set>

namespace motet::ctl::incidents {

enum class Cause : std::uint8_t {
    machine_down,
    machine_paused,
    engine_killed,
    engine_hung,
    disk_failed,
    carrier_lost,
    address_lost,
    switch_down,
    firewall,
    one_way_link,
    link_lossy,
    long_packets_lost,
    multicast_lost,
    key_differs,
    file_differs,
    fenced_as_member,
    orderly_stop,
};
using Causes = std::set<Cause>;

struct CauseText {
    const char *name, *meaning, *advice;
};

inline constexpr std::array<CauseText, 17> kCauses{{
    {"machine-down", "the machine lost its power or its disk, crashed, or was reset",
     "Look for a power cut or a reset in the log of its hardware or hypervisor."},
    {"machine-paused", "the machine stood still, or gave Motet no processor",
     "Look for a snapshot, a migration, swapping or overload at that time. `motetctl timing` says which token covers a "
     "pause."},
    {"engine-killed", "Motet was killed, or has crashed",
     "Look for who ended Motet in that node's journal: `journalctl -u corosync`, and for a lack of memory in the kernel's: "
     "`journalctl -k`, after a reboot with `-b -1`."},
    {"engine-hung", "a process of Motet stood still while others ran",
     "Look for a debugger, a frozen control group or a hung driver there. Otherwise keep the archive of `motetctl "
     "report`."},
    {"disk-failed", "the state directory could not be written",
     "Make room on the disk of the state directory, or mend it."},
    {"carrier-lost", "an interface lost its carrier, or was switched off",
     "Check that cable, the adapter and its port of the switch."},
    {"address-lost", "the node lost its address or its route",
     "Look for an expired DHCP lease or a restart of the network in that node's journal. Give it a static address."},
    {"switch-down", "a switch or another part of the network between the nodes failed",
     "Read the log and the uptime of the switches."},
    {"firewall", "a firewall stopped the packets",
     "Look for a change of firewall rules on and between the nodes, and allow UDP on the ports of the links."},
    {"one-way-link", "packets passed in one direction only, as through a firewall",
     "Look for a new firewall rule on or before the node that heard nothing, then for a second owner of its address."},
    {"link-lossy", "a link was full, or lost packets",
     "After long round trips, look for a backup or a migration on that network. After short ones, check cable and port."},
    {"long-packets-lost", "short packets passed and long ones did not",
     "Compare the MTU of all interfaces and switches on the path: `ping -M do -s 1472 ADDRESS`."},
    {"multicast-lost", "the network stopped passing multicast",
     "Check multicast on the switches, such as IGMP snooping without a querier."},
    {"key-differs", "the nodes have different keys", "Copy the cluster's key to that node, and restart Motet there."},
    {"file-differs", "the nodes have different configurations",
     "Compare the files. To spread the right one, run `motetctl apply` on a node that has it."},
    {"fenced-as-member", "Pacemaker fenced the node while it was in the ring",
     "The ring had no fault. `crm_mon -1` on a node shows the actions that have failed."},
    {"orderly-stop", "Motet was stopped in order", "If nobody meant to stop it, `motetctl events` there shows who asked."},
}};
static_assert(kCauses.size() == static_cast<std::size_t>(Cause::orderly_stop) + 1);

inline Causes any_cause() {
    Causes all;
    for (std::size_t i = 0; i < kCauses.size(); ++i) all.insert(static_cast<Cause>(i));
    return all;
}

inline const CauseText& about(Cause cause) { return kCauses.at(static_cast<std::size_t>(cause)); }

}  // namespace motet::ctl::incidents
