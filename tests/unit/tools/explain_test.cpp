// The names of Health's messages, and their sections in the manual.
#include "tools/motetctl/view/explain.h"

#include <gtest/gtest.h>

#include "libs/health/health.h"

namespace motet::ctl {
namespace {

TEST(Explain, EveryMessageAndEveryReasonHasItsSection) {
    std::vector<std::string_view> names{"too-few-votes", "waits-for-all", "tie-lost",     "no-arbiter-vote",
                                        "other-file",    "bad-link",      "leases-ended", "no-ring"};
    names.insert(names.end(), kTroubleNames.begin(), kTroubleNames.end());
    for (const std::string_view name : names) {
        const std::string text = explanation(name);
        EXPECT_TRUE(text.starts_with(name)) << name;
        for (const char* part : {"\nUrgency: ", "\nWhat to do:"}) EXPECT_NE(text.find(part), std::string::npos) << name;
        for (const char* markup : {"](", "**", "##", "../"}) EXPECT_EQ(text.find(markup), std::string::npos) << name;
    }
    EXPECT_EQ(explanation("link"), "");
}

TEST(Explain, ALinkToAnotherMessageBecomesACommand) {
    EXPECT_NE(explanation("not-quorate").find("too few votes (motetctl explain too-few-votes)"), std::string::npos);
}

TEST(Explain, NamesPassFromAProcessToTheDiagnosis) {
    const auto names = [](const std::string& page) {
        return health::diagnose({{"quorum", {page, 0}}}).as_json()["trouble_names"].dump();
    };
    status::Quorum page;
    page.troubles = {{{"device-silent", "a"}}};
    EXPECT_EQ(names(status::to_json(page)), R"(["device-silent"])");
    EXPECT_EQ(names(R"({"troubles":["a"]})"), R"(["unnamed"])");
    EXPECT_EQ(names(R"({"troubles":["a",1,"b","c"],"trouble_names":[7,"link-down","new"]})"),
              R"(["unnamed","unnamed","unnamed"])");
}

}  // namespace
}  // namespace motet::ctl
