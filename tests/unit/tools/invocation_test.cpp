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

TEST(Arguments, AnOptionKeepsItsInitialBesideOthers) {
    const std::vector<Option> options{{"transport", "NAME"}, {.name = "timeout", .value = "SECONDS", .owns_initial = true}};
    const Arguments got = parse({"--t", "1", "--tr", "knet"}, options);
    EXPECT_EQ(got.value("timeout") + got.value("transport"), "1knet");
}

}  // namespace
}  // namespace motet::ctl
