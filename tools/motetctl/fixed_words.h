// What motetctl can learn only from the words of another program.
#pragma once
#include <array>
#include <string_view>

namespace motet::ctl::fixed {

// An agent that could not become root says this as a line of its own.
inline constexpr std::string_view kLacksRoot = "motetctl agent: not root\n";

// ssh ends with one status whatever has failed. After these, it may get in if it can ask a question.
inline constexpr std::array<std::string_view, 2> kSshDenials{"Permission denied", "Host key verification"};

// The tools of Corosync and of its quorum device have no output for programs.
inline constexpr std::string_view kCorosync31 = "version '3.1.", kCorosync32 = "version '3.2.";
inline constexpr std::string_view kEnforcesEncryption = "enforce_encryption";  // among its built-in features

namespace quorumtool {
inline constexpr std::string_view kNodes = "Nodes:", kTotal = "Total votes:", kNeeded = "Quorum:",
                                  kExpected = "Expected votes:", kLocal = "(local)", kDeviceVotes = "A,V";
}

namespace qdevice {
struct Meaning {
    std::string_view printed, configured;
};
inline constexpr std::array<Meaning, 5> kKeys{{{"Algorithm", "net.algorithm"},
                                               {"Tie-breaker", "net.tie_breaker"},
                                               {"TLS", "net.tls"},
                                               {"HB interval", "timeout"},
                                               {"Sync HB interval", "sync_timeout"}}};
inline constexpr std::array<Meaning, 7> kValues{{{"Fifty-Fifty split", "ffsplit"},
                                                 {"LMS", "lms"},
                                                 {"Node with lowest node ID", "lowest"},
                                                 {"Node with highest node ID", "highest"},
                                                 {"Supported", "on"},
                                                 {"Unsupported", "off"},
                                                 {"Required", "required"}}};
inline constexpr std::string_view kHost = "QNetd host", kPreferredNode = "Node with node ID ";
}  // namespace qdevice

// In Pacemaker's history of fencings: the program with which an administrator orders one, also through pcs and crmsh, and
// the delegate of one that an administrator has only confirmed.
inline constexpr std::string_view kFencingByHand = "stonith_admin", kConfirmedByHand = "a human";
// The client of a fencing that its target has ordered, and has handed to another node.
inline constexpr std::string_view kFencer = "pacemaker-fenced";

}  // namespace motet::ctl::fixed
