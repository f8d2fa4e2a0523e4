#include "tools/motetctl/view/own_values.h"

#include <gtest/gtest.h>

namespace motet::ctl {
namespace {

TEST(OwnValues, ADumpKeepsWhatMotetDefines) {
    const std::string own =
        "totem.token=3000\nnodelist.node[1].name=b\nlogging.logger_subsys.debug=on\nruntime.members.1.ip=r(0)\n"
        "runtime.config.totem.token=3000\nuidgid.config.uid.5=1\nempty\n#type u32 totem.token\n";
    EXPECT_EQ(dump_with_own_values(own), own);
    for (const std::string key : {"shop.password", "x-db", "totem.x-db", "nodelist.node.password", "runtime.shop",
                                  "runtime.config.pw", "runtime.members.shop.ip", "uidgid.uid.pw",
                                  "quorum.device.heuristics.exec_db", "resources.process.a.password", "system.password"})
        EXPECT_EQ(dump_with_own_values(key + "=a=b\n"), key + "=(left out)\n");
}

TEST(OwnValues, StoredLinesLoseForeignValues) {
    const std::string own = "reload: totem.token: 1 -> 2\nasks for cmap_set \"totem.token = 2\"\nring: a -> b\na = b\n";
    EXPECT_EQ(log_with_own_values(own), own);
    EXPECT_EQ(
        log_with_own_values("motet: reload: x-db: a -> b\nreload: a.b: c (gone)\n(\"sh\") cmap_set \"a.b = c d\"; e\n"),
        "motet: reload: x-db: (left out)\nreload: a.b: (left out)\n(\"sh\") cmap_set \"a.b = (left out)\"; e\n");
    const std::string json = json_with_own_values(R"-({"a": ["x-db: plum (new)"], "subject": "a.b = plum", "n": 1})-");
    EXPECT_TRUE(!json.contains("plum") && json.contains("x-db") && json.contains("\"n\"")) << json;
}

TEST(OwnValues, AFaultOfTheFileIsQuotedOnlyForAKeyOfMotet) {
    const std::string own = "12:30:45: /a:3:1: totem.token: expected a number\nfd00:1:2:3: /b\n";
    EXPECT_EQ(log_with_own_values(own), own);
    EXPECT_EQ(log_with_own_values("/a:3:1: warning: x-db: \"plum\" has\n/a:3:1: x-p=plum\nset \"totem.my key = plum\"\n"),
              "/a:3:1: warning: (left out)\n/a:3:1: (left out)\nset \"totem.my key = (left out)\"\n");
    EXPECT_EQ(dump_with_own_values("config.reload_error_message=/a:1:1: totem.token: no\\x0A/a:2:1: x-p:plum\n"),
              "config.reload_error_message=/a:1:1: totem.token: no\\x0A/a:2:1: (left out)\n");
}

}  // namespace
}  // namespace motet::ctl
