#include "tools/motetctl/remote/pacemaker_status.h"

#include <gtest/gtest.h>

#include <sstream>

#include "libs/base/format.h"
#include "tests/vectors/load.h"
#include "tools/motetctl/remote/fencing.h"
#include "tools/motetctl/remote/transition.h"

namespace motet::ctl::pacemaker {
namespace {

using change::Words;

template <class Document>
Document readable(const Result<Document>& read) {
    EXPECT_TRUE(read) << read.error().text;
    return read ? *read : Document();
}

std::string captured(const std::string& name) {
    std::ostringstream text;
    text << std::ifstream(test::vectors_dir() / "pacemaker" / (name + ".xml")).rdbuf();
    return text.str();
}

Cib cib_with(const std::string& options, const std::string& resources = "<primitive id='web'/>",
             const std::string& nodes = "") {
    return readable(read_cib("<cib epoch='1'><configuration><crm_config>" + options + "</crm_config><nodes>" + nodes +
                             "</nodes><resources>" + resources + "</resources></configuration></cib>"));
}

std::string fencing_set(const std::string& attributes, const std::string& value, const std::string& rule = "") {
    return "<cluster_property_set " + attributes + ">" + rule + "<nvpair name='stonith-enabled' value='" + value +
           "'/></cluster_property_set>";
}

TEST(PacemakerXml, ACommentNeitherSwitchesFencingOffNorIsADevice) {
    const Cib cib = readable(read_cib(captured("cib")));
    EXPECT_TRUE(cib.complete && needs_devices(cib));
    const std::vector<FenceDevice> devices = devices_in(cib);
    ASSERT_EQ(devices.size(), 1U);
    EXPECT_EQ(devices[0].id, "power");
    EXPECT_EQ(devices[0].targets, (Words{"alpha", "beta"}));
}

TEST(PacemakerXml, FencingIsOffOnlyByTheValueThatPacemakerPrefers) {
    EXPECT_TRUE(needs_devices(cib_with("")));
    EXPECT_FALSE(needs_devices(cib_with("", "")));
    EXPECT_FALSE(needs_devices(cib_with(fencing_set("", "F&#97;lse"))));
    EXPECT_TRUE(needs_devices(cib_with("<![CDATA[" + fencing_set("", "false") + "]]>")));
    EXPECT_TRUE(needs_devices(cib_with(fencing_set("", "false", "<rule/>"))));
    EXPECT_TRUE(needs_devices(cib_with(fencing_set("", "true") + fencing_set("", "false"))));
    EXPECT_TRUE(needs_devices(cib_with(fencing_set("score='9'", "false") + fencing_set("score='INFINITY'", "true"))));
    EXPECT_TRUE(
        needs_devices(cib_with(fencing_set("score='9'", "false") + fencing_set("id='cib-bootstrap-options'", "true"))));
    EXPECT_TRUE(needs_devices(cib_with("", "<primitive id='web'>" + fencing_set("", "false") + "</primitive>")));
}

TEST(PacemakerXml, ADeviceMayReferToTheAttributesOfAnother) {
    const std::vector<FenceDevice> devices = devices_in(cib_with("", R"(
        <primitive id="a" class="stonith"><instance_attributes id="set">
            <nvpair id="pair" name="pcmk_host_list" value="alpha&#10;beta"/></instance_attributes></primitive>
        <primitive id="b" class="stonith"><instance_attributes id-ref="set"/></primitive>
        <primitive id="c" class="stonith"><instance_attributes><nvpair id-ref="pair"/><nvpair id-ref="none"/>
            </instance_attributes></primitive>)"));
    ASSERT_EQ(devices.size(), 3U);
    for (const FenceDevice& device : devices) EXPECT_EQ(device.targets, (Words{"alpha", "beta"})) << device.id;
}

TEST(PacemakerXml, ADeviceIsStoppedWithItsGroupOrClone) {
    const auto role = [](const std::string& value) {
        return "<meta_attributes><nvpair name='target-role' value='" + value + "'/></meta_attributes>";
    };
    const auto count = [&](const std::string& in_clone, const std::string& in_group, const std::string& own) {
        return devices_in(cib_with("", "<clone id='c'>" + in_clone + "<group id='g'>" + in_group +
                                           "<primitive id='a' class='stonith'>" + own + "</primitive></group></clone>"))
            .size();
    };
    EXPECT_EQ(count("", "", ""), 1U);
    EXPECT_EQ(count(role("Stopped"), "", ""), 0U);
    EXPECT_EQ(count("", role("Stopped"), ""), 0U);
    EXPECT_EQ(count("", role("Stopped"), role("Started")), 1U);
}

TEST(PacemakerXml, OnlyThePreferredParameterNamesTheTargets) {
    const std::vector<FenceDevice> devices = devices_in(cib_with("", R"(<primitive id="a" class="stonith">
        <meta_attributes score="3"><nvpair name="pcmk_host_list" value="gamma"/></meta_attributes>
        <instance_attributes score="1"><nvpair name="pcmk_host_list" value="alpha beta"/></instance_attributes>
        <instance_attributes score="2"><nvpair name="pcmk_host_list" value="alpha"/></instance_attributes></primitive>)"));
    ASSERT_EQ(devices.size(), 1U);
    EXPECT_EQ(devices[0].targets, Words{"alpha"});
}

TEST(PacemakerXml, WhatCannotBeReadNeverMeansThatNoFencingIsNeeded) {
    const std::string whole = captured("cib");
    for (std::size_t size = 0; size < whole.rfind('>'); ++size) EXPECT_FALSE(read_cib(whole.substr(0, size))) << size;
    EXPECT_FALSE(read_cib("<html/>"));
    EXPECT_FALSE(read_status("<pacemaker-result><status code='102'/></pacemaker-result>"));
    EXPECT_TRUE(needs_devices(Cib()));
    EXPECT_TRUE(needs_devices(readable(read_cib("<cib epoch='1'><configuration><nodes/></configuration></cib>"))));
}

TEST(PacemakerXml, ADocumentWithEntitiesOrWithoutBoundsIsRefused) {
    EXPECT_FALSE(read_cib("<!DOCTYPE cib [<!ENTITY a 'b'>]><cib epoch='&a;'/>"));
    const std::string file = std::filesystem::absolute(test::vectors_dir() / "pacemaker/cib.xml");
    EXPECT_FALSE(read_cib("<!DOCTYPE cib [<!ENTITY a SYSTEM '" + file + "'>]><cib>&a;</cib>"));
    std::string pairs, references, opened, closed;
    for (int i = 0; i < 2000; ++i) {
        pairs += "<nvpair name='a'/>";
        references += "<set id-ref='set'/>";
        opened += "<group>";
        closed += "</group>";
    }
    EXPECT_FALSE(read_cib("<cib>" + opened + closed + "</cib>"));
    EXPECT_FALSE(read_cib("<cib><configuration><crm_config><set id='set'>" + pairs + "</set>" + references +
                          "</crm_config></configuration></cib>"));
}

TEST(PacemakerXml, AllToolsAndVersionsTellTheSameStatus) {
    for (const std::string name : {"crm_mon-2.1", "crm_mon-3.0", "crm_simulate-2.1", "crm_simulate-3.0"}) {
        SCOPED_TRACE(name);
        const ClusterStatus read = readable(read_status(captured(name)));
        EXPECT_EQ(read.coordinator.value_or("none"), name.starts_with("crm_mon") ? "alpha" : "none");
        const change::Managed status = status_in(read);
        EXPECT_EQ(status.online, (decltype(status.online){{1, "alpha"}, {2, "beta"}}));
        EXPECT_EQ(status.instances,
                  (decltype(status.instances){{"box", {1}}, {"db", {1, 2}}, {"the primary of db", {1}}, {"web", {2}}}));
    }
}

// The group g is stopped, but q in it is started. It likes n1 by 100, and q dislikes n1 by 50. The clone of r dislikes n1,
// and Pacemaker ignores the ban of r itself from n2.
TEST(PacemakerXml, TheFirstScoresOfADeviceAndOfItsGroupSayWhichFencersHaveIt) {
    const Cib cib = readable(read_cib(captured("scores-cib")));
    for (const std::string name : {"scores-2.1", "scores-3.0"})
        EXPECT_EQ(readable(read_allowed_nodes(captured(name), cib)),
                  (AllowedNodes{{"p", {"n1", "n2"}}, {"q", {"n2"}}, {"r", {"n2"}}}))
            << name;
}

TEST(PacemakerStatus, AfterATransitionEachResourceIsWhereItsStepsLeaveIt) {
    const ClusterStatus before = readable(read_status(R"(<pacemaker-result><cluster_status><nodes>
        <node name="a" id="1" online="true"/> <node name="b" id="2" online="true"/> <node name="c" id="3" unclean="true"/>
        </nodes><resources>
        <resource id="web" role="Started" active="true"><node name="c" id="3"/></resource>
        <resource id="banned" role="Started" active="true"><node name="c" id="3"/></resource>
        <resource id="vm" role="Started" active="true"><node name="a" id="1"/></resource>
        <resource id="twice" role="Started" active="true"><node name="a" id="1"/><node name="b" id="2"/></resource>
        <resource id="db" role="Promoted" active="true"><node name="a" id="1"/></resource>
        <resource id="db" role="Unpromoted" active="true" failed="true"><node name="b" id="2"/></resource>
        <resource id="ip:0" role="Started" active="true"><node name="a" id="1"/></resource>
        <resource id="ip:1" role="Started" active="true"><node name="a" id="1"/></resource>
        </resources></cluster_status></pacemaker-result>)"));
    std::string graph = "<transition_graph>";
    const auto add = [&](const char* kind, const char* operation, int node, const std::string& inner) {
        graph += formatted(
            "<synapse><action_set><{0} operation='{1}' on_node='{2}' on_node_uuid='{3}'>{4}</{0}>"
            "</action_set></synapse>",
            kind, operation, static_cast<char>('a' + node - 1), node, inner);
    };
    for (const auto& [operation, resource, node] : {std::tuple("promote", "db", 2),
                                                    {"start", "db", 2},
                                                    {"stop", "db", 2},
                                                    {"demote", "db", 1},
                                                    {"start", "web", 1},
                                                    {"migrate_to", "vm", 1},
                                                    {"migrate_from", "vm", 2},
                                                    {"stop", "vm", 1},
                                                    {"stop", "twice", 1},
                                                    {"stop", "ip:1", 1},
                                                    {"start", "ip:1", 2},
                                                    {"monitor", "banned", 1}})
        add("rsc_op", operation, node, formatted("<primitive id='{}'/>", resource));
    add("crm_event", "stonith", 1, "<attributes CRM_meta_stonith_action='on'/>");
    add("crm_event", "stonith", 3, "<attributes CRM_meta_stonith_action='reboot'/>");
    graph += R"(<synapse><action_set><rsc_op id="1" operation="start" on_node="a" on_node_uuid="1"><primitive id="banned"/>
        </rsc_op></action_set><inputs><trigger><pseudo_event id="2"/></trigger></inputs></synapse>
        <synapse><action_set><pseudo_event id="2"/></action_set><inputs><trigger><rsc_op id="1"/></trigger></inputs></synapse>)";
    const change::Managed after = status_in(after_steps(before, readable(read_steps(graph + "</transition_graph>"))));
    EXPECT_EQ(after.online, (decltype(after.online){{1, "a"}, {2, "b"}}));
    EXPECT_TRUE(after.unclean.empty());
    EXPECT_EQ(after.instances,
              (decltype(after.instances){
                  {"db", {1, 2}}, {"ip", {1, 2}}, {"the primary of db", {2}}, {"twice", {2}}, {"vm", {2}}, {"web", {1}}}));
    EXPECT_EQ(after.stopped, std::set<std::string>{"banned"});
}

TEST(PacemakerXml, ReadsListsOfAnyLength) {
    EXPECT_EQ(readable(read_matches("<node id='far'/>")), Words{"far"});
    EXPECT_EQ(
        readable(read_matches("<xpath-query><node id='a'/><node_state id='b'><lrm id='c'/></node_state></xpath-query>")),
        (Words{"a", "b"}));
    EXPECT_EQ(readable(read_devices("<pacemaker-result><list><item name='device'>power</item></list></pacemaker-result>")),
              Words{"power"});
}

TEST(PacemakerStatus, CountsWhatRunsOnNodesThatAreAlive) {
    const change::Managed status = status_in(readable(read_status(R"(<pacemaker-result><summary/><nodes>
        <node name="a" id="1" online="true"/> <node name="b" id="2" online="true" pending="true"/>
        <node name="c" id="3" online="false" unclean="true"/> <node name="7far" id="7far" online="true"/>
        </nodes><resources>
        <resource id="power" resource_agent="stonith:fence_x" active="true"><node name="a" id="1"/></resource>
        <resource id="db:0" role="Promoted" active="true"><node name="a" id="1"/></resource>
        <resource id="db:1" role="Unpromoted" active="true"><node name="7far" id="7far"/></resource>
        <resource id="db:2" role="Unpromoted" active="true"><node name="c" id="3"/></resource>
        <resource id="web" active="true" failed="true"><node name="a" id="1"/></resource>
        <resource id="mail" target_role="Stopped" active="false"/></resources></pacemaker-result>)")));
    EXPECT_EQ(status.online, (decltype(status.online){{1, "a"}}));
    EXPECT_EQ(status.unclean, std::set<std::string>{"c"});
    EXPECT_EQ(status.instances, (decltype(status.instances){{"db", {1, 0}}, {"the primary of db", {1}}}));
    EXPECT_TRUE(status.disabled.contains("mail"));
}

TEST(PacemakerStatus, NamesWhatHasFailedAndIsMeantToRun) {
    const change::Managed status = status_in(readable(read_status(R"(<pacemaker-result><summary/><resources>
        <resource id="my_start_db"/><resource id="store:0"/><resource id="idle"/><resource id="off" target_role="Stopped"/>
        </resources><failures>
        <failure op_key="my_start_db_start_0" task="start"/><failure op_key="store_promote_0" task="promote"/>
        <failure op_key="off_start_0" task="start"/><failure op_key="deleted_monitor_10000" task="monitor"/>
        </failures></pacemaker-result>)")));
    EXPECT_EQ(status.failed, (std::set<std::string>{"my_start_db", "the primary of store"}));
}

TEST(PacemakerStatus, OnlyAStartThatIsTriedAgainAndAgainIsALoop) {
    const auto failed = [](const std::string& action, const std::string& count) {
        return readable(read_operations("<status><nvpair name='fail-count-db#" + action + "' value='" + count +
                                        "'/><nvpair name='last-failure-db#" + action + "' value='5000'/></status>"));
    };
    EXPECT_TRUE(fails_again_and_again(failed("start_0", "3"), 5010));
    EXPECT_FALSE(fails_again_and_again(failed("start_0", "3"), 9000));
    EXPECT_FALSE(fails_again_and_again(failed("start_0", "INFINITY"), 5010));
    EXPECT_FALSE(fails_again_and_again(failed("monitor_10000", "3"), 5010));
}

TEST(PacemakerStatus, TheConfigurationTellsWhichNodesWerePutInStandby) {
    const std::string nodes = R"(<node id="1" uname="a"/>
        <node id="2" uname="b"><instance_attributes id="x"><nvpair name="standby" value="on"/></instance_attributes></node>
        <node id="3" uname="c"><instance_attributes id="y"><nvpair name="standby" value="off"/></instance_attributes></node>)";
    const std::string database = "<primitive id='database'><set><nvpair name='standby' value='true'/></set></primitive>";
    EXPECT_EQ(configured_standby(cib_with("", database, nodes)), NodeIds{2});
}

}  // namespace
}  // namespace motet::ctl::pacemaker
