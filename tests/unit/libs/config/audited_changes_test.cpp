// What the audit log says of two files.
#include "libs/config/audited_changes.h"

#include <gtest/gtest.h>

namespace motet::config {
namespace {

Snapshot with_nodes(std::initializer_list<int> ids) {
    Snapshot out;
    int place = 0;
    for (const int id : ids) {
        const std::string node = "nodelist.node." + std::to_string(place++);
        out.set(node + ".nodeid", std::to_string(id));
        out.set(node + ".name", "n" + std::to_string(id));
    }
    return out;
}

TEST(AuditedChanges, ANodeThatGoesChangesNoOther) {
    EXPECT_EQ(audited_changes(with_nodes({1, 2, 3}), with_nodes({1, 3})),
              std::vector<std::string>{"node 2 name: n2 (gone)\tnode 2 nodeid: 2 (gone)"});
}

TEST(AuditedChanges, ManyChangesAreAllNamedAndForeignValuesAreNot) {
    Snapshot after;
    for (int i = 0; i < 1000; ++i) after.set("x-" + std::to_string(i), "secret");
    std::size_t named = 0;
    for (const std::string& entry : audited_changes({}, after)) {
        EXPECT_LE(entry.size(), kAuditedBytesMax);
        EXPECT_FALSE(entry.contains("secret"));
        named += split(entry, '\t').size();
    }
    EXPECT_EQ(named, 1000U);
}

}  // namespace
}  // namespace motet::config
