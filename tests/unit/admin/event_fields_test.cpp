#include "admin/event_fields.h"

#include <gtest/gtest.h>

#include <vector>

#include "libs/base/ids.h"

namespace motet::admin {
namespace {

std::string fields_of(EventKind kind, std::string_view lines) {
    JsonWriter json;
    write_fields(json.open('{'), kind, lines);
    return json.close().str();
}

TEST(EventFields, ArriveWithTheirTypes) {
    EventFields left(EventKind::view);
    left.numbers("left", std::vector{3, 4}).numbers("silent_ms", std::vector{1043, -1}).flag("announced", false);
    EXPECT_EQ(fields_of(left.kind(), left.lines()), R"({"left":[3,4],"silent_ms":[1043,-1],"announced":false})");
    EXPECT_EQ(fields_of(EventKind::quorum, "reason=2 \"votes\"\nquorate=1\n"),
              R"({"quorate":true,"reason":"2 \"votes\""})");
}

TEST(EventFields, AChildCannotForgeOthers) {
    EXPECT_EQ(fields_of(EventKind::client, "quorate=1\nkind=stop\nclient_pid=7\nclient_pid=8\n"), R"({"client_pid":7})");
    EXPECT_EQ(fields_of(EventKind::view, "members=1,2\nannounced=\nstepped_aside=1 2\nleft\nring=cut"), "{}");
    EXPECT_EQ(fields_of(EventKind::view, EventFields().numbers("left", std::vector<int>(kNodesMax + 1)).lines()), "{}");
}

}  // namespace
}  // namespace motet::admin
