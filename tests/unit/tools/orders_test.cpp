// Commands and agents of different releases work together only while the orders between them keep their meaning.
#include <gtest/gtest.h>

#include "tools/motetctl/fields.h"
#include "tools/motetctl/remote/messages.h"

namespace motet::change {
namespace {

// Those that say something: a missing field is read as false or empty.
ctl::Json fields_of(const std::string& line) {
    const ctl::Json all = ctl::Json::parse(line);
    ctl::Json said;
    for (const auto& [name, value] : all.items())
        if (value != false && value != "" && !value.empty()) said[name] = value;
    return said;
}

TEST(Orders, EveryActionIsReadAsTheKindThatWasWritten) {
    const auto comes_back = [](const Action& action) {
        const std::optional<Action> read = ctl::action_in(ctl::line_of(action));
        EXPECT_TRUE(read && read->index() == action.index()) << ctl::line_of(action);
    };
    [&]<std::size_t... kIndex>(std::index_sequence<kIndex...>) {
        (comes_back(Action(std::in_place_index<kIndex>)), ...);
    }(std::make_index_sequence<std::variant_size_v<Action>>());
}

TEST(Orders, KeepTheirFields) {
    const std::vector<std::pair<Action, std::string>> orders{
        {act::Look{.secrets = true}, R"("do": "look", "flag": true)"},
        {act::Reload{.untried = true}, R"("do": "reload-ring", "flag": true)"},
        {act::PredictMove{{"a"}, true}, R"("do": "predict", "names": ["a"], "flag": true)"},
        {act::PredictShutdown{{"a"}}, R"("do": "predict", "names": ["a"], "pacemaker": true)"},
        {act::StopEngine{}, R"("do": "stop-units", "engine": true)"},
        {act::StopEngine{.disables = true}, R"("do": "stop-units", "engine": true, "flag": true)"},
        {act::StopDevice{}, R"("do": "stop-units", "qdevice": true, "for_now": true)"},
        {act::StopDevice{.disables = true}, R"("do": "stop-units", "qdevice": true)"},
        {act::StopPacemaker{{"1"}, true}, R"("do": "stop-units", "pacemaker": true, "names": ["1"], "for_now": true)"},
        {act::StartEngine{true, Boot::enabled}, R"("do": "start", "engine": true, "qdevice": true, "flag": true)"},
        {act::StartEngine{false, Boot::disabled}, R"("do": "start", "engine": true, "for_now": true)"},
        {act::StartDevice{}, R"("do": "start", "qdevice": true)"},
        {act::StartPacemaker{}, R"("do": "start", "pacemaker": true)"},
        {act::StartDependents{}, R"("do": "start", "others": true)"},
        {act::Settle{.idle = true}, R"("do": "settle", "flag": true)"},
        {act::Forget{{"a"}, true}, R"("do": "forget", "names": ["a"], "flag": true)"},
    };
    for (const auto& [action, fields] : orders) {
        const std::string line = R"({"protocol": 1, )" + fields + "}";
        const auto expected = fields_of(line);
        for (const Action& each : {action, ctl::action_in(line).value_or(act::Commit{})}) {
            const auto sent = fields_of(ctl::line_of(each));
            EXPECT_EQ(sent.size(), expected.size()) << line;
            for (const auto& [name, value] : expected.items()) EXPECT_EQ(sent.value(name, ctl::Json()), value) << line;
        }
    }
}

TEST(Orders, AReplySaysWhatTheAgentCanDo) {
    Reply reply;
    reply.seen.pacemaker_tools = true;
    const ctl::Json said = ctl::Json::parse(ctl::line_of(reply));
    for (const char* name : {"knows_witnesses", "tries_links", "edits_cib"}) EXPECT_TRUE(said.value(name, false)) << name;
}

}  // namespace
}  // namespace motet::change
