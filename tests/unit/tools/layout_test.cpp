// Lines and tables for a terminal.
#include "tools/motetctl/view/layout.h"

#include <gtest/gtest.h>

namespace motet::ctl {
namespace {

TEST(Layout, ALineBreaksBetweenWordsAndNotInACommand) {
    const std::string word(60, 'x');
    EXPECT_EQ(hanging("To do ", word + " run `stonith_admin --confirm gamma` there"),
              "To do " + word + " run\n      `stonith_admin --confirm gamma` there\n");
    EXPECT_EQ(hanging("", "`" + word + " " + word + "` a"), "`" + word + "\n" + word + "` a\n");
    EXPECT_EQ(hanging("", word + word), (word + word).insert(kTerminalWidth, "\n") + "\n");
}

TEST(Layout, ACharacterOfSeveralBytesTakesOneColumn) {
    std::string text;
    for (std::size_t i = 0; i < kTerminalWidth; ++i) text += "ж";
    EXPECT_EQ(hanging("", text + "ж"), text + "\nж\n");
}

TEST(Layout, ColumnsThatDoNotFitMakeASecondTable) {
    const std::string wide(71, 'x');
    EXPECT_EQ(table_of({{"NODE", "A", "B"}, {"a", wide, "1"}}, 1),
              "NODE  A" + std::string(72, ' ') + "B\na     " + wide + "  1\n");
    EXPECT_EQ(table_of({{"NODE", "A", "B"}, {"a", wide, "12"}}, 1), "NODE  A\na     " + wide + "\n\nNODE  B\na     12\n");
}

}  // namespace
}  // namespace motet::ctl
