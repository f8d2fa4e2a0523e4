// Options of motetctl's commands among their words.
#include "tools/motetctl/invocation.h"

#include <gtest/gtest.h>

namespace motet::ctl {
namespace {

TEST(Arguments, OptionsAreFoundWhereverTheyStand) {
    const Arguments got = parse({"alpha", "--name", "demo", "--replace", "beta", "--transport=knet"},
                                {{"name", true}, {"transport", true}, {"directory", true}, {"replace"}, {"help"}});
    EXPECT_EQ(got.value("name") + got.value("transport", "udps") + got.value("directory", "here"), "demoknethere");
    EXPECT_TRUE(got.has("replace"));
    EXPECT_FALSE(got.has("help"));
    EXPECT_EQ(got.operands, (std::vector<std::string>{"alpha", "beta"}));
    EXPECT_EQ(got.refused, "");
}

TEST(Arguments, WhatIsUnknownOrHasNoValueIsRefused) {
    EXPECT_EQ(parse({"alpha", "--name"}, {{"name", true}}).refused, "--name");
    EXPECT_EQ(parse({"alpha", "--nmae=x", "--other"}, {{"name", true}}).refused, "--nmae=x");
    EXPECT_EQ(parse({"alpha", "-xy"}, {}).refused, "-xy");
}

}  // namespace
}  // namespace motet::ctl
