#include "libs/worker/guard.h"

#include <gtest/gtest.h>

#include <set>
#include <utility>

#include "libs/wire/client_cfg.h"
#include "libs/wire/client_confdb.h"
#include "libs/wire/client_cpg.h"
#include "libs/wire/client_objects.h"
#include "libs/wire/client_quorum.h"
#include "libs/wire/client_sam.h"

namespace motet::worker {
namespace {

using config::Role;
using Verdict = Guard::Verdict;

// The compilers write a value that has a name by this name, and any other as a number.
template <auto Value>
bool is_named() {
    const std::string_view text = __PRETTY_FUNCTION__;
    const char before_end = text[text.find_last_not_of("0123456789]")];
    return before_end != ')' && before_end != ' ';
}

template <class Request, unsigned First, unsigned... N>
void add_named(std::set<unsigned>& types, unsigned base, std::integer_sequence<unsigned, N...>) {
    ((is_named<static_cast<Request>(First + N)>() ? void(types.insert(base + N)) : void()), ...);
}

template <class Request, unsigned First = 0>
std::set<unsigned> requests(unsigned base = First, std::set<unsigned> types = {}) {
    add_named<Request, First>(types, base, std::make_integer_sequence<unsigned, 128>());
    return types;
}

std::set<unsigned> in_table(std::string_view worker) {
    std::set<unsigned> types;
    for (const Rule& rule : rules_of(worker)) EXPECT_TRUE(types.insert(rule.type).second) << rule.name;
    return types;
}

TEST(Requests, EveryRequestOfEveryServiceIsInTheTable) {
    EXPECT_EQ(in_table("cpg"), requests<wire::cpg_client::Request>());
    EXPECT_EQ(in_table("quorum"), requests<wire::quorum_client::Request>());
    EXPECT_EQ(in_table("sam"), requests<wire::sam_client::Request>());
    const auto cfg = requests<wire::cfg_client::Request, wire::cfg_client::kTypesBegin>();
    EXPECT_EQ(in_table("confdb"),
              requests<wire::cmap_client::Request>(0x100, requests<wire::objects_client::Request>(0x300, cfg)));
}

TEST(Requests, AMessagePassesWithoutALookAtRights) {
    const Guard guard("cpg", {}, {}, {});
    EXPECT_TRUE(guard.is_free(static_cast<std::uint16_t>(wire::cpg_client::Request::multicast)));
    EXPECT_FALSE(guard.is_free(static_cast<std::uint16_t>(wire::cpg_client::Request::join)));
}

struct Guarded : testing::Test {
    static constexpr auto kReload = static_cast<std::uint16_t>(wire::cfg_client::Request::reload);
    void connect(std::uint64_t conn, std::uint32_t uid, Role role) {
        guard.on_connect({.id = conn, .uid = uid, .gid = uid, .role = static_cast<std::uint32_t>(role)});
    }
    Verdict ask(std::uint64_t conn, std::uint16_t type = kReload) { return guard.judge(conn, type, {}, now); }

    Instant now = Instant{} + seconds(1);
    bool room = true;
    std::vector<Guard::Entry> record;
    Guard guard{"confdb", {}, {}, [this](const Guard::Entry& entry) {
                    if (room) record.push_back(entry);
                    return room;
                }};
};

TEST_F(Guarded, ARequestThatIsNotInTheTableNeedsAnAdmin) {
    connect(1, 7, Role::member);
    connect(2, 8, Role::admin);
    EXPECT_FALSE(guard.is_free(0x2ff));
    EXPECT_EQ(ask(1, 0x2ff), Verdict::refused);
    EXPECT_EQ(ask(2, 0x2ff), Verdict::allowed);
}

TEST_F(Guarded, WhatTheRecordCannotTakeIsNotDone) {
    connect(1, 0, Role::root);
    room = false;
    EXPECT_EQ(ask(1), Verdict::try_again);
    room = true;
    EXPECT_EQ(ask(1), Verdict::allowed);
    EXPECT_EQ(record.size(), 1u);
}

TEST_F(Guarded, AFloodOfOneAdminHoldsUpNoOther) {
    connect(1, 7, Role::admin);
    connect(2, 8, Role::admin);
    for (int i = 0; i < Guard::kActionsAtOnce; ++i) ASSERT_EQ(ask(1), Verdict::allowed);
    EXPECT_EQ(ask(1), Verdict::try_again);
    EXPECT_EQ(ask(2), Verdict::allowed);
    now = now + seconds(1);
    EXPECT_EQ(ask(1), Verdict::allowed);
}

TEST_F(Guarded, EveryRefusalIsCounted) {
    connect(1, 7, Role::read);
    for (int i = 0; i < 5000; ++i) ASSERT_EQ(ask(1), Verdict::refused);
    guard.on_disconnect(1);
    std::uint64_t counted = 0;
    for (const Guard::Entry& entry : record) counted += entry.count;
    EXPECT_EQ(counted, 5000u);
    EXPECT_EQ(record.size(), Guard::kRefusalsAtOnce + 1);
}

TEST_F(Guarded, AClientOfASupervisorWithoutRolesIsAnAdminAndARevokedOneNobody) {
    EXPECT_TRUE(guard.on_connect({.id = 1, .uid = 7}));
    EXPECT_EQ(ask(1), Verdict::allowed);
    EXPECT_FALSE(guard.on_connect({.id = 2, .uid = 7, .role = static_cast<std::uint32_t>(Role::none)}));
}

}  // namespace
}  // namespace motet::worker
