// Two ends of a link whose names have other addresses, with drawn outages, clocks and lost requests.
#include "membership/addresses/address_choice.h"

#include <gtest/gtest.h>

#include "tests/sim/prng.h"

namespace motet {
namespace {

constexpr Duration kLookEvery = milliseconds(250);

struct LinkEnd {
    LinkEnd() { choice.on_look({"old", "", true, false, kNever}, {}); }
    void look_at(Instant now, bool dropped = false) {
        if (const std::string asked = choice.on_look(look, now); !asked.empty() && !dropped) look.in_use = asked;
    }
    AddressChoice choice;
    AddressChoice::Look look{"old", "new", false, false, {}};
};

TEST(AddressChoice, BothEndsMeetInWhicheverNetworkWorks) {
    for (std::uint64_t seed = 1; seed <= 500; ++seed) {
        sim::Prng chance(seed, 1);
        const std::string works = chance.percent(50) ? "old" : "new";
        const bool in_step = chance.percent(50), slow = chance.percent(20);
        std::array<LinkEnd, 2> ends;
        ends[1].look.down_since = Instant{} + milliseconds(chance.between(0, in_step ? 750 : 60'000));
        const Instant mended = ends[1].look.down_since + milliseconds(chance.between(0, 200'000)) + seconds(slow ? 310 : 0);
        const Duration limit = (slow ? AddressChoice::kSlowTurn : AddressChoice::kTurn) * (in_step ? 5 : 9);
        int together = 0;
        for (Instant now; together < 4; now = now + kLookEvery) {
            ASSERT_LT(now, mended + limit) << "seed " << seed;
            for (LinkEnd& end : ends) end.look_at(now, now < mended - seconds(15) && chance.percent(20));
            together = now >= mended && ends[0].look.in_use == works && ends[1].look.in_use == works ? together + 1 : 0;
        }
    }
}

TEST(AddressChoice, ALinkThatAMemberNeedsHasTheAddressThatCarried) {
    LinkEnd end;
    end.look_at(Instant{} + seconds(3));
    EXPECT_EQ(end.look.in_use, "new");
    end.look.needed = true;
    for (int s = 4; s < 60; ++s) {
        end.look_at(Instant{} + seconds(s));
        ASSERT_EQ(end.look.in_use, "old");
    }
}

TEST(AddressChoice, TheOldAddressIsForgottenWhenTheNewOneCarries) {
    LinkEnd end;
    for (int s = 3; s < 60; ++s) {
        end.look.carries = s == 4;
        end.look_at(Instant{} + seconds(s));
        ASSERT_EQ(end.look.in_use, "new");
    }
}

TEST(AddressChoice, AReloadForgetsOnlyTheAddressOfALinkThatItCouldTry) {
    for (const bool was_down : {false, true}) {
        LinkEnd end;
        end.look.named = "";
        if (was_down) end.look_at({});
        end.look.in_use = "new";
        bool went_back = false;
        for (int s = 1; s < 60; ++s) {
            end.look_at(Instant{} + seconds(s));
            went_back |= end.look.in_use == "old";
            ASSERT_FALSE(went_back && s < 5);
        }
        EXPECT_EQ(went_back, was_down);
    }
}

}  // namespace
}  // namespace motet
