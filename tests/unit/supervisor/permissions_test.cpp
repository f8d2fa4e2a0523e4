// Every message that a child could send, against what each child may ask for.
#include "supervisor/children/permissions.h"

#include <gtest/gtest.h>

#include <string>
#include <vector>

#include "libs/config/key_access.h"

namespace motet::supervisor {
namespace {

using control::Type;

constexpr ChildPlan kMetrics{.name = "metrics",
                             .program = "motet-metrics",
                             .services = 0,
                             .socket = nullptr,
                             .user = "motet-metrics",
                             .listen = "127.0.0.1:1"};
constexpr ChildPlan kForeign{.name = "counter",
                             .program = "counter",
                             .services = service_set(20),
                             .socket = "counter.sock",
                             .user = "counter",
                             .path = "/usr/bin/counter"};

// Names of the children that are granted `type`, in the order of the plan.
std::string granted(Type type) {
    std::string out;
    const auto ask = [&](const ChildPlan& child, bool membership) {
        if (permission(child, membership, type) == Permission::granted) out += std::string(child.name) + " ";
    };
    for (const ChildPlan& child : kChildren) ask(child, &child == &kChildren[kMembership]);
    ask(kMetrics, false);
    ask(kForeign, false);
    return out;
}

constexpr const char* kAll = "membership cpg confdb quorum sam metrics counter ";

TEST(Permissions, EveryChildSpeaksOfItself) {
    for (const Type type : {Type::hello, Type::ready, Type::log, Type::fatal})
        EXPECT_EQ(granted(type), kAll) << static_cast<int>(type);
}

TEST(Permissions, OnlyWhoHasClientsCanEndAConnection) { EXPECT_EQ(granted(Type::drop), "cpg confdb quorum sam counter "); }

TEST(Permissions, OnlyMembershipTellsOfTheRing) {
    EXPECT_EQ(granted(Type::event), "membership ");
    EXPECT_EQ(granted(Type::link_broken), "membership ");
    EXPECT_EQ(granted(Type::config_taken), "membership ");
}

TEST(Permissions, OnlyMembershipBringsWhatTheRingHasAgreedUpon) { EXPECT_EQ(granted(Type::operation), "membership "); }

TEST(Permissions, OnlyConfdbBringsWhatClientsHaveSet) {
    EXPECT_EQ(granted(Type::change), "confdb ");
    EXPECT_EQ(granted(Type::access), "confdb ");
    EXPECT_EQ(granted(Type::cancel_wait_for_all), "confdb ");
    EXPECT_EQ(granted(Type::shutdown), "confdb ");
    EXPECT_EQ(granted(Type::flight_data), "confdb ");
}

TEST(Permissions, OnlyWhoCountsVotesHasThemKept) { EXPECT_EQ(granted(Type::expected_votes), "quorum "); }

TEST(Permissions, WhatTheSupervisorSaysNobodySaysToIt) {
    for (const Type type :
         {Type::start, Type::conns, Type::go, Type::stop, Type::dump, Type::link, Type::key, Type::prepared, Type::applied,
          Type::config, Type::reload, Type::pages, Type::quarantine, Type::revoke}) {
        EXPECT_EQ(granted(type), "") << static_cast<int>(type);
        EXPECT_EQ(permission(kChildren[kMembership], true, type), Permission::refused) << static_cast<int>(type);
    }
}

TEST(EventKinds, BelongToTheChildThatKnows) {
    const auto reporters = [](EventKind kind) {
        std::string names;
        for (const ChildPlan& child : kChildren)
            if (event_kind(child, &child == kChildren, static_cast<std::uint64_t>(kind)) == kind) names += child.name;
        return names;
    };
    EXPECT_EQ(reporters(EventKind::view), "membership");
    EXPECT_EQ(reporters(EventKind::quorum), "quorum");
    EXPECT_EQ(event_kind(kChildren[0], true, 257), EventKind::none);
}

TEST(Permissions, OnlyAdminHasFilesOpenedAndLinesSent) {
    const Plan plan;
    for (const Type type : {Type::open_file, Type::system_log}) {
        EXPECT_EQ(granted(type), "");
        EXPECT_EQ(permission(plan[plan.admin()], false, type), Permission::granted);
    }
    for (const Type type : {Type::access, Type::change, Type::shutdown, Type::operation, Type::event})
        EXPECT_EQ(permission(plan[plan.admin()], false, type), Permission::refused);
}

TEST(Permissions, AMessageOfALaterReleaseIsNoCrime) {
    for (const std::uint32_t type : {0u, 999u, UINT32_MAX})
        EXPECT_EQ(permission(kChildren[1], false, static_cast<Type>(type)), Permission::unknown);
}

TEST(Permissions, FilesDevicesAddressesAndCommandsDoNotComeFromClients) {
    for (const char* key :
         {"logging.logfile", "logging.to_logfile", "logging.to_file", "logging.logger_subsys.CPG.logfile",
          "logging.logger_subsys.CPG.to_logfile", "resources.watchdog_device", "quorum.device.net.host",
          "quorum.device.heuristics.exec_ping", "totem.keyfile", "metrics.listen", "system.state_dir", "no.such.key", ""})
        EXPECT_FALSE(config::may_take_effect_from_client(key)) << key;
}

TEST(Permissions, TimersWordsAndLimitsDo) {
    for (const char* key : {"totem.token", "logging.debug", "logging.to_syslog", "logging.logger_subsys.CPG.debug",
                            "resources.watchdog_timeout", "resources.system.memory_used.max", "quorum.expected_votes",
                            "quorum.device.net.algorithm"})
        EXPECT_TRUE(config::may_take_effect_from_client(key)) << key;
}

}  // namespace
}  // namespace motet::supervisor
