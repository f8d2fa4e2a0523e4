// Options of motetctl's commands among their words.
#include "tools/motetctl/invocation.h"

#include <gtest/gtest.h>

namespace motet::ctl {
namespace {

using Words = std::vector<std::string>;

TEST(Arguments, OptionsAreFoundWhereverTheyStand) {
    const Arguments got = parse({"alpha", "--name", "demo", "--replace", "beta", "--transport=knet"},
                                {{"name", "VALUE"}, {"transport", "VALUE"}, {"directory", "VALUE"}, {"replace"}, {"help"}});
    EXPECT_EQ(got.value("name") + got.value("transport", "udps") + got.value("directory", "here"), "demoknethere");
    EXPECT_TRUE(got.has("replace"));
    EXPECT_FALSE(got.has("help"));
    EXPECT_EQ(got.operands, (Words{"alpha", "beta"}));
    EXPECT_TRUE(got.refused.empty());
}

TEST(Arguments, WhatIsUnknownOrHasNoValueIsRefused) {
    EXPECT_EQ(parse({"alpha", "--name"}, {{"name", "VALUE"}}).refused, Words{"--name"});
    EXPECT_EQ(parse({"alpha", "--nmae=x", "--other"}, {{"name", "VALUE"}}).refused, (Words{"--nmae=x", "--other"}));
    EXPECT_EQ(parse({"alpha", "-xy"}, {}).refused.at(0), "-xy");
}

TEST(Arguments, AnAbbreviationWithoutAValueMeansTheOptionThatTakesNone) {
    const std::vector<Option> options{{.name = "restart", .abbreviation = "r"},
                                      {.name = "runtime-dir", .value = "DIR", .abbreviation = "r"}};
    using Given = std::map<std::string, std::string>;
    EXPECT_EQ(parse({"--r", "here"}, options).options, (Given{{"runtime-dir", "here"}}));
    EXPECT_EQ(parse({"--r", "here", "--r"}, options).options, (Given{{"restart", ""}, {"runtime-dir", "here"}}));
    EXPECT_EQ(parse({"--ru"}, options).refused, Words{"--ru"});
}

TEST(Arguments, DashedOperandsStayWholeAndInOrder) {
    const Arguments got = parse({"-x", "-shop.mode=open", "--js", "plain", "--other=1", "-", "-th", "--", "--json"},
                                {{"json"}, {.name = "help", .letter = 'h'}}, SIZE_MAX, true);
    EXPECT_EQ(got.operands, (Words{"-x", "-shop.mode=open", "plain", "-", "-th", "--json"}));
    EXPECT_TRUE(got.has("json"));
    EXPECT_FALSE(got.has("help"));
    EXPECT_EQ(got.refused, Words{"--other=1"});
}

}  // namespace
}  // namespace motet::ctl
