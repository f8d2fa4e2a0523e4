// Words that stored files, other nodes or other programs have fixed, and that motetctl has to go by.
#include <gtest/gtest.h>

#include <fstream>
#include <sstream>

#include "libs/base/status_words.h"
#include "tools/motetctl/change/agents.h"
#include "tools/motetctl/fixed_words.h"
#include "tools/motetctl/incidents/old_events.h"

namespace motet::ctl {
namespace {

TEST(FixedWords, OfTheSupervisorsStatus) {
    EXPECT_STREQ(kOutdatedMembership, "the program motet-membership");
    EXPECT_STREQ(kReloadDone, "done");
}

TEST(FixedWords, OfOtherAgentsAndTheirFiles) {
    EXPECT_EQ(fixed::kLacksRoot, "motetctl agent: not root\n");
    EXPECT_STREQ(change::kAccessOf, "access to ");
    const std::string comment = "Removed by motetctl: node 3 gamma 192.0.2.3";
    const std::vector<change::Node> removed = change::removed_in("# " + comment + "\n");
    ASSERT_EQ(removed.size(), 1U);
    EXPECT_EQ(change::removal_comment(removed[0]), comment);
}

// In a type for which the order of the fields does not count.
nlohmann::json fields_of(const char* kind, const char* text) {
    Json event{{"kind", kind}, {"text", text}};
    add_fields(event);
    event.erase("kind");
    event.erase("text");
    return nlohmann::json::parse(event.dump());
}

TEST(FixedWords, OfTheEventsOfTheFirstReleases) {
    EXPECT_EQ(fields_of("view", "ring 1.8: 2 members: 1 2; joined: 2"),
              nlohmann::json::parse(R"({"ring":"1.8","members":[1,2],"joined":[2]})"));
    EXPECT_EQ(fields_of("view", "1 left: 3 (last heard 4 ms before); a leave was announced 2 ms before"),
              nlohmann::json::parse(R"({"left":[3],"silent_ms":[4],"announced":true})"));
    EXPECT_EQ(fields_of("view", "node 3 has stepped aside"), nlohmann::json::parse(R"({"stepped_aside":3})"));
    EXPECT_EQ(fields_of("view", "membership of node 3 has ended: its machine refuses its port"),
              nlohmann::json::parse(R"({"ended":3})"));
    EXPECT_EQ(fields_of("start", "motet 0.1.0 starts as node 2, configuration f"), nlohmann::json::parse(R"({"node":2})"));
    EXPECT_EQ(fields_of("exit", "exit code 4"), nlohmann::json::parse(R"({"exit_code":4})"));
    EXPECT_EQ(fields_of("quorum", "not quorate: 1 of 3"), nlohmann::json::parse(R"({"quorate":false,"reason":"1 of 3"})"));
}

// Skips the test where the program is not installed.
void expect_in_program(const char* path, const std::vector<std::string>& phrases) {
    const std::ifstream file(path);
    if (!file) GTEST_SKIP() << path << " is not installed";
    std::ostringstream bytes;
    bytes << file.rdbuf();
    for (const std::string& phrase : phrases)
        EXPECT_TRUE(bytes.view().find(phrase) != std::string::npos) << path << ": " << phrase;
}

TEST(FixedWords, OfTheInstalledSsh) {
    expect_in_program("/usr/bin/ssh", {fixed::kSshDenials.begin(), fixed::kSshDenials.end()});
}

TEST(FixedWords, OfTheInstalledQuorumtool) {
    namespace tool = fixed::quorumtool;
    const std::array phrases{tool::kNodes, tool::kTotal, tool::kNeeded, tool::kExpected, tool::kLocal};
    expect_in_program("/usr/sbin/corosync-quorumtool", {phrases.begin(), phrases.end()});
}

// Its tool passes on what the daemon has written.
TEST(FixedWords, OfTheInstalledQuorumDevice) {
    namespace tool = fixed::qdevice;
    std::vector<std::string> phrases{std::string(tool::kHost) + ":\t", std::string(tool::kPreferredNode)};
    for (const tool::Meaning& key : tool::kKeys) phrases.push_back(std::string(key.printed) + ":\t");
    for (const tool::Meaning& value : tool::kValues) phrases.emplace_back(value.printed);
    expect_in_program("/usr/sbin/corosync-qdevice", phrases);
}

}  // namespace
}  // namespace motet::ctl
