// Grants against a supervisor whose socket loses messages: an answer means that the change is in force.
#include <random>
#include <set>

#include "libs/config/roles.h"
#include "tests/unit/workers/confdb/engine_rig.h"

namespace motet::confdb::test {
namespace {

struct Granting : testing::Test {
    Granting() { list(); }
    void list() {
        const std::vector<std::uint32_t> ids(users.begin(), users.end());
        const auto* first = reinterpret_cast<const std::uint8_t*>(ids.data());
        const control::Message message{
            control::header_of(control::Grants{serial, ids.size()}), Bytes(first, first + 4 * ids.size()), {}};
        node->input([message = message](Engine& engine) {
            control::Message copy = message;
            engine.on_told(copy);
        });
    }
    // The supervisor hears some of what it was told.
    void hear(unsigned percent = 100) {
        for (const auto& [header, body] : std::exchange(node->host.told, {})) {
            const auto change = control::Message{header, {}, {}}.as<control::Access>();
            if (random() % 100 >= percent) continue;
            serial = std::max(serial, change.serial);
            if (change.granted == 0) users.erase(static_cast<std::uint32_t>(change.id));
            if (change.granted != 0 && users.size() < config::kGrantsMax)
                users.insert(static_cast<std::uint32_t>(change.id));
        }
        list();
    }
    void set(unsigned user, std::uint8_t value) {
        node->set("uidgid.uid." + std::to_string(user), Value::u8(value));
        node->host.last.clear();
    }
    bool answered() const { return !node->host.last.empty(); }

    std::unique_ptr<Process> node = std::make_unique<Process>(configuration());
    std::set<std::uint32_t> users;
    std::uint64_t serial = 0;
    std::mt19937 random{static_cast<std::uint32_t>(testing::UnitTest::GetInstance()->random_seed())};
};

TEST_F(Granting, CmapShowsTheSupervisorsList) {
    users = {7};
    list();
    EXPECT_EQ(node->shown("uidgid.uid.7"), "1");
    users = {};
    list();
    EXPECT_EQ(node->shown("uidgid.uid.7"), "(none)");
    EXPECT_TRUE(node->host.told.empty());
}

TEST_F(Granting, TheAnswerComesWhenEveryChangeIsInForceWhateverIsLost) {
    for (const std::uint8_t value : {1, 0}) {
        for (unsigned user = 1; user <= 300; ++user) set(user, value);
        EXPECT_LE(node->host.told.size(), Grants::kWindow);
        for (int round = 0; round < 1000 && !answered(); ++round) {
            if (round % 7 == 3) {
                node->settle();
                node = node->successor(configuration());
            }
            node->pass(milliseconds(200));
            hear(70);
        }
        EXPECT_EQ(node->host.code(), 1U);
        EXPECT_EQ(users.size(), 300U * value);
    }
}

TEST_F(Granting, AGrantThatIsGivenAgainIsToldAgain) {
    users = {7};
    list();
    set(7, 1);
    EXPECT_EQ(node->host.told.size(), 1U);
}

TEST_F(Granting, AGrantForWhichThereIsNoRoomFails) {
    for (std::uint32_t user = 0; user < config::kGrantsMax; ++user) users.insert(10000 + user);
    list();
    set(7, 1);
    hear();
    EXPECT_EQ(node->host.code(), 18U);
    EXPECT_EQ(node->shown("uidgid.uid.7"), "(none)");
}

}  // namespace
}  // namespace motet::confdb::test
