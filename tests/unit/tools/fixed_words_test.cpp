// Words that earlier releases or other programs have fixed, and that motetctl has to go by.
#include <gtest/gtest.h>

#include "libs/base/status_words.h"

namespace motet::ctl {
namespace {

TEST(FixedWords, OfTheSupervisorsStatus) {
    EXPECT_STREQ(kOutdatedMembership, "the program motet-membership");
    EXPECT_STREQ(kReloadDone, "done");
}

}  // namespace
}  // namespace motet::ctl
