#include "tools/motetctl/unit_options.h"

#include <gtest/gtest.h>

namespace motet::ctl {
namespace {

UnitOptions of(const std::string& file) {
    std::map<std::string, std::string> variables;
    add_variables(file, variables);
    return unit_options(variables["A"]);
}

TEST(UnitOptions, TheFileIsFoundInEverySpelling) {
    for (const std::string file :
         {"A=-c /a=b", "A=\"-c /a=b\"\r\n", " A = '-pc/a=b'\n", "A=\"--conf /a=b\"", "A=--config=/a=b",
          "A=-p \\\n -fc /a=b\nB=-c /b", "A=\"-p\n-c /a=b\"", "A=-c /b\n# it's\nA=-l -c -c /a=b"})
        EXPECT_EQ(of(file).config, "/a=b") << file;
    EXPECT_EQ(of("A=\"-c '/a b'\"").config, "/a b");
    for (const std::string file : {"", "#A=-c /a", "A=-c", "A", "A=\"", "A=--check -l /c"})
        EXPECT_EQ(of(file).config, "") << file;
}

TEST(UnitOptions, SoAreNodeAndState) {
    const UnitOptions options = of("A=--runtime-dir /r --node 2 --state-dir=/s");
    EXPECT_EQ(options.node + options.state_dir, "2/s");
}

}  // namespace
}  // namespace motet::ctl
