#include "tools/motetctl/remote/pacemaker_status.h"

#include <gtest/gtest.h>

namespace motet::ctl::pacemaker {
namespace {

TEST(PacemakerStatus, CountsWhatRunsOnNodesThatAreAlive) {
    const change::Managed status = status_in(R"(
        <node name="a" id="1" online="true"/> <node name="b" id="2" online="true" pending="true"/>
        <node name="c" id="3" online="false" unclean="true"/> <node name="7far" id="7far" online="true"/>
        <resource id="power" resource_agent="stonith:fence_x" active="true"><node name="a" id="1"/></resource>
        <resource id="db:0" role="Promoted" active="true"><node name="a" id="1"/></resource>
        <resource id="db:1" role="Unpromoted" active="true"><node name="7far" id="7far"/></resource>
        <resource id="db:2" role="Unpromoted" active="true"><node name="c" id="3"/></resource>
        <resource id="web" active="true" failed="true"><node name="a" id="1"/></resource>
        <resource id="mail" target_role="Stopped" active="false"/>)");
    EXPECT_EQ(status.online, (decltype(status.online){{1, "a"}}));
    EXPECT_EQ(status.unclean, std::set<std::string>{"c"});
    EXPECT_EQ(status.instances, (decltype(status.instances){{"db", {1, 0}}, {"the primary of db", {1}}}));
    EXPECT_TRUE(status.disabled.contains("mail"));
}

TEST(PacemakerStatus, OnlyAStartThatIsTriedAgainAndAgainIsALoop) {
    const auto failed = [](const std::string& action, const std::string& count) {
        return "<nvpair name=\"fail-count-db#" + action + "\" value=\"" + count + "\"/><nvpair name=\"last-failure-db#" +
               action + R"(" value="5000"/>)";
    };
    EXPECT_TRUE(fails_again_and_again(failed("start_0", "3"), 5010));
    EXPECT_FALSE(fails_again_and_again(failed("start_0", "3"), 9000));
    EXPECT_FALSE(fails_again_and_again(failed("start_0", "INFINITY"), 5010));
    EXPECT_FALSE(fails_again_and_again(failed("monitor_10000", "3"), 5010));
}

TEST(PacemakerStatus, TheConfigurationTellsWhichNodesWerePutInStandby) {
    EXPECT_EQ(configured_standby(R"(<nodes> <node id="1" uname="a"/>
        <node id="2" uname="b"><instance_attributes id="x"><nvpair name="standby" value="on"/></instance_attributes></node>
        <node id="3" uname="c"><instance_attributes id="y"><nvpair name="standby" value="off"/></instance_attributes></node>
        </nodes> <primitive id="database"><nvpair name="standby" value="true"/></primitive>)"),
              NodeIds{2});
}

}  // namespace
}  // namespace motet::ctl::pacemaker
