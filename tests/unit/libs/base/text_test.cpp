#include "libs/base/text.h"

#include <gtest/gtest.h>

#include "libs/base/format.h"

namespace motet {
namespace {

using Parts = std::vector<std::string>;

TEST(Text, SplitKeepsEmptyPartsAndWordsDropThem) {
    EXPECT_EQ(split("a,,b,", ','), (Parts{"a", "", "b", ""}));
    EXPECT_EQ(split("", ','), Parts{});
    EXPECT_EQ(words_of("  a  b "), (Parts{"a", "b"}));
    EXPECT_EQ(words_of("a b,,c", ','), (Parts{"a b", "c"}));
}

TEST(Text, TheLastLineNeedsNoLineFeed) {
    EXPECT_EQ(lines_of("a\n\nb"), (Parts{"a", "", "b"}));
    EXPECT_EQ(lines_of("a\n\nb\n"), (Parts{"a", "", "b"}));
    EXPECT_EQ(lines_of("\n"), Parts{""});
    EXPECT_EQ(lines_of(""), Parts{});
}

TEST(Text, JoiningUndoesSplitting) {
    for (const char* text : {"", "a", ",", ",a,,b,"}) EXPECT_EQ(joined(split(text, ','), ","), text);
    EXPECT_EQ(joined(Parts{"a", "b"}), "a, b");
}

TEST(Text, ValuesFillTheirGapsByteForByte) {
    const std::string odd("{} %s \xff\0z", 9);
    EXPECT_EQ(formatted("node {}: {}.", std::uint8_t{7}, odd), "node 7: " + odd + ".");
}

TEST(Text, WhatDerivesFromAStringIsAText) {
    struct Cause : std::string {};
    EXPECT_EQ(formatted("down: {}", Cause{"no carrier"}), "down: no carrier");
    static_assert(!TextOrNumber<Parts> && !TextOrNumber<bool>);
}

}  // namespace
}  // namespace motet
