// Draws a pair or two equal sites with a witness: one story for each of its promises, and random histories for Order.
#include "tests/sim/story.h"

namespace motet::sim {
namespace {

class Witnessed : Story {
public:
    explicit Witnessed(std::uint64_t seed) : Story(seed, 9) {}

    Plan draw() {
        plan_.stay_alone_ms = 0;
        plan_.nodes = chance_.percent(60) ? 2 : 2 * number(2, 3);
        plan_.prefer = number(1, plan_.nodes);
        plan_.witness_us = number(100, chance_.percent(50) ? 2000 : 100'000);
        winners_ = some(plan_.nodes, plan_.nodes / 2);
        losers_ = without(up_to(plan_.nodes), winners_);
        usual_loss_ = chance_.percent(50) ? 0 : 50'000;
        lose(0, 0, usual_loss_);
        two_paths_ = chance_.percent(50);
        if (two_paths_) add(Act::witness_name).a = kBoth;
        pass(chance_.between(timeout_us_, 2 * timeout_us_));
        switch (chance_.below(16)) {
            case 0: half_dies(); break;
            case 1: plan_.seed % 3 == 0 ? serving_half_wins() : split(); break;
            case 2: witness_fails(); break;
            case 3: power_cut(); break;
            case 4: short_cut(); break;
            case 5: slow_disk(); break;
            case 6: path_fails(); break;
            case 7: key_changes(); break;
            case 8:
            case 9: second_witness(); break;
            case 10: token_changes(); break;
            case 11: power_cut_before_the_key_is_delivered(); break;
            case 12: restored_behind_a_cut(); break;
            default: history(); break;
        }
        if (!decided_by_rank_) move_service();
        return finish();
    }

private:
    static constexpr std::uint32_t kEvery = 1'000'000;
    static constexpr std::uint32_t kBoth = 3, kSecond = 4;  // the bits of addresses

    void cut_path(NodeId node, std::uint32_t address, std::uint32_t ways) {
        Step& step = add(Act::witness_path, node);
        step.other = address;
        step.a = ways;
    }

    void add_second() {
        add(Act::witness_second);
        add(Act::witness_name).a = kBoth | kSecond;
    }

    // What can only be judged by Order.
    void confuse() {
        const NodeId node = number(0, plan_.nodes);
        switch (chance_.below(8)) {
            case 0: add_second(); break;
            case 1: add(Act::witness_name, node).a = number(1, kBoth | kSecond); break;
            case 2: add(Act::witness_rekey, node).a = chance_.percent(70) ? ++key_ : key_; break;
            case 3: add(Act::witness_add).a = key_; break;
            case 4: add(Act::witness_reinstall); break;
            case 5: {
                Step& disk = add(Act::witness_disk);
                disk.a = number(0, chance_.percent(50) ? 1'000'000 : 40'000'000);
                disk.other = chance_.percent(20) ? 1 : 0;
                break;
            }
            default: cut_path(node, number(0, 2), number(0, 3));
        }
    }

    // `way`: 1 requests, 2 answers, 0 both.
    void lose(NodeId node, std::uint32_t way, std::uint32_t loss) {
        Step& step = add(Act::witness_loss, node);
        step.other = way;
        step.a = loss;
    }

    void trouble_witness() {
        constexpr Act kActs[] = {Act::witness_stop, Act::witness_start, Act::witness_start, Act::witness_wipe,
                                 Act::witness_restore};
        if (chance_.percent(65))
            add(kActs[chance_.below(std::size(kActs))]);
        else
            lose(number(0, plan_.nodes), number(0, 2), chance_.percent(50) ? 0 : number(2, 4) * kEvery / 4);
    }

    void goes_on_within(std::int64_t us) {
        keep(winners_, kStandsUs + 1'000'000);
        plan_.steady_from_us = now_us_ + us + disk_us_;
        pass(3 * timeout_us_ + disk_us_);
    }

    // The others come back behind a cut, and displace nobody, whatever happens to the disk of the witness.
    void half_dies() {
        const bool in_order = chance_.percent(30);
        for (const NodeId node : losers_) add(in_order ? Act::leave_ring : Act::crash, node);
        goes_on_within(timeout_us_ * 9 / 8 + 300'000 + 6 * std::int64_t{plan_.witness_us});
        add(Act::partition).components = {losers_};
        for (const NodeId node : losers_) add(Act::start, node);
        pass(chance_.between(0, 2 * timeout_us_));
        add(chance_.percent(50) ? Act::witness_wipe : Act::witness_restore);
    }

    // The witness forgets whom it has voted for, and then hears only the other half. That can only be judged by Order.
    void restored_behind_a_cut() {
        for (const NodeId node : losers_) add(Act::crash, node);
        pass(2 * timeout_us_);
        add(Act::partition).components = {losers_};
        for (const NodeId node : losers_) add(Act::start, node);
        pass(2 * timeout_us_);
        for (const NodeId node : winners_) lose(node, 0, kEvery);
        add(Act::witness_restore);
    }

    // The preference changes at any moment, and any number of nodes may claim it.
    void move_service() {
        const std::int64_t end_us = now_us_;
        for (std::uint32_t n = number(0, 8); n > 0; --n) {
            now_us_ = chance_.between(kStandsUs, end_us);
            add(Act::serve, number(1, plan_.nodes)).other = chance_.percent(70) ? 1 : 0;
        }
        now_us_ = end_us;
    }

    // The service ends there while the losers still have their leases, and one of those claims it.
    void serving_half_wins() {
        decided_by_rank_ = true;
        add(Act::serve, winners_[0]).other = 1;
        pass(timeout_us_ / 2);
        add(Act::partition).components = {winners_};
        const std::int64_t split_us = now_us_;
        pass(chance_.between(timeout_us_ / 2, 2 * timeout_us_));
        add(Act::serve, winners_[0]).other = 0;
        add(Act::serve, losers_[0]).other = 1;
        now_us_ = split_us;
        goes_on_within(2 * timeout_us_);
    }

    void split() {
        decided_by_rank_ = true;
        if (std::ranges::count(losers_, plan_.prefer) != 0) {
            const std::uint32_t way = number(0, 2);
            const bool lossy = chance_.percent(30);
            // Three requests of four are lost, on all paths together.
            const std::uint32_t loss = two_paths_ ? kEvery * 87 / 100 : kEvery * 3 / 4;
            for (const NodeId node : losers_) lose(node, lossy ? 0 : way, lossy ? loss : kEvery);
        }
        if (plan_.nodes == 2 && chance_.percent(40)) {
            const Ids ends = shuffled(up_to(2));
            add(Act::cut, ends[0]).other = ends[1];
        } else {
            add(Act::partition).components = {winners_};
        }
        goes_on_within(2 * timeout_us_);
    }

    // That costs nothing, and a witness that is back serves at the next death.
    void witness_fails() {
        for (std::uint32_t n = number(1, 6); n > 0; --n, pass(chance_.between(0, 2 * timeout_us_))) trouble_witness();
        add(Act::witness_start);
        lose(0, 0, usual_loss_);
        pass(timeout_us_);
        if (chance_.percent(50)) return half_dies();
        keep(up_to(plan_.nodes), kStandsUs);
        plan_.steady_from_us = kStandsUs;
    }

    // A half that was not in the last quorate ring starts first, and must leave the quorum to the other.
    void power_cut() {
        if (chance_.percent(30)) plan_.disk_ms = number(100, 3000);
        const bool behind = chance_.percent(50);
        for (const NodeId node : losers_) add(Act::crash, node);
        pass(behind ? 2 * timeout_us_ : 0);
        for (const NodeId node : winners_) add(Act::crash, node);
        add(Act::witness_start);
        add(Act::partition).components = {losers_};
        for (const NodeId node : behind ? losers_ : Ids()) add(Act::start, node);
        pass(chance_.between(0, 3 * timeout_us_));
        for (const NodeId node : winners_) add(Act::start, node);
        keep(winners_, now_us_ + 2 * timeout_us_);
    }

    // The ring waits for the disk, and quorum does not.
    void slow_disk() {
        disk_us_ = number(100'000, 25'000'000);
        add(Act::witness_disk).a = static_cast<std::uint64_t>(disk_us_);
        chance_.percent(50) ? half_dies() : split();
    }

    // One of two networks fails, before or after the nodes.
    void path_fails() {
        if (!two_paths_) add(Act::witness_name).a = kBoth;
        pass(timeout_us_ / 2);
        const std::int64_t then = now_us_;
        pass(chance_.between(0, 2 * timeout_us_));
        cut_path(0, number(0, 1), number(1, 3));
        now_us_ = then + timeout_us_;
        half_dies();
    }

    // The nodes and the witness get new keys in any order, or the witness gets none.
    void key_changes() {
        for (std::uint32_t n = number(1, 3); n > 0; --n) {
            const bool early = chance_.percent(30);
            ++key_;
            if (early) add(Act::witness_add).a = key_;
            for (const NodeId node : shuffled(up_to(plan_.nodes))) {
                pass(chance_.between(0, timeout_us_ / 2));
                add(Act::witness_rekey, node).a = key_;
            }
            pass(chance_.between(0, timeout_us_));
            if (!early && chance_.percent(50)) add(Act::witness_add).a = key_;
            pass(2 * timeout_us_);
        }
        if (chance_.percent(50)) return power_cut();
        if (chance_.percent(50)) return half_dies();
        for (const NodeId node : losers_) add(Act::crash, node);
        goes_on_within(2 * timeout_us_);
        add(Act::witness_rekey).a = ++key_;
        pass(chance_.between(0, 2 * timeout_us_));
        add(Act::witness_add).a = key_;
    }

    void power_cut_before_the_key_is_delivered() {
        add(Act::witness_rekey).a = ++key_;
        pass(chance_.between(0, 2 * timeout_us_));
        power_cut();
    }

    // Each half reaches another witness, at some time before the split or after it.
    void second_witness() {
        add_second();
        for (std::uint32_t n = number(0, 4); n > 0; --n, pass(chance_.between(0, 2 * timeout_us_)))
            for (const std::uint32_t address : chance_.percent(50) ? Ids{0, 1} : Ids{2})
                cut_path(number(0, plan_.nodes), address, chance_.percent(50) ? 0 : 3);
        for (const NodeId node : up_to(plan_.nodes))
            for (const std::uint32_t address : {0, 1, 2})
                cut_path(node, address, (std::ranges::count(losers_, node) != 0) == (address == 2) ? 0 : 3);
        if (chance_.percent(30)) add(Act::replace_membership, number(1, plan_.nodes)).a = number(1000, 500'000);
        pass(chance_.between(0, 2 * timeout_us_));
        add(Act::partition).components = {winners_};
        pass(2 * timeout_us_);
    }

    void set_token(const Ids& nodes, std::uint32_t ms) {
        for (const NodeId node : nodes) {
            Step& step = add(Act::token, node);
            step.a = ms;
            step.b = static_cast<std::uint64_t>(TokenChange::reload);
        }
    }

    // The token rises by a factor of up to 100 and falls again, and at some moment of that one half dies.
    void token_changes() {
        const std::uint32_t factor = chance_.percent(50) ? 100 : number(2, 100), death = number(0, 2);
        const std::int64_t long_us = timeout_us_ * factor;
        const Ids changed = chance_.percent(80) ? up_to(plan_.nodes) : chance_.percent(50) ? losers_ : winners_;
        if (chance_.percent(30)) add(Act::witness_disk).a = number(100'000, 5'000'000);
        keep(winners_, now_us_);
        for (std::uint32_t moment = 0; moment < 3; ++moment) {
            if (moment != 0) set_token(changed, plan_.token_ms * (moment == 1 ? factor : 1));
            if (chance_.percent(20)) add(Act::witness_start);
            pass(chance_.between(0, moment == 0 || chance_.percent(60) ? timeout_us_ : long_us));
            for (const NodeId node : moment == death ? losers_ : Ids()) add(Act::crash, node);
            pass(chance_.between(0, 2 * timeout_us_));
        }
        plan_.steady_from_us = now_us_ + long_us + 2 * timeout_us_ + 10'000'000;
        now_us_ = plan_.steady_from_us;
    }

    void short_cut() {
        keep(up_to(plan_.nodes), now_us_);
        add(Act::partition).components = {winners_};
        pass(number(1, 990) * std::int64_t{plan_.token_ms});
        add(Act::heal);
    }

    void history() {
        plan_.wait_for_all = chance_.percent(10);
        if (chance_.percent(20)) plan_.disk_ms = number(100, 20'000);
        const bool confused = chance_.percent(60);
        for (std::uint32_t n = number(4, 14); n > 0; --n) {
            while (confused && chance_.percent(50)) confuse();
            const NodeId node = number(1, plan_.nodes);
            switch (chance_.below(14)) {
                case 0: add(Act::crash, node); break;
                case 1: add(Act::leave_ring, node); break;
                case 2:
                    add(chance_.percent(50) ? Act::pause : Act::hang, node).a =
                        number(1, 6000) * std::uint64_t{plan_.token_ms};
                    break;
                case 3:
                case 4: add(Act::partition).components = {winners_}; break;
                case 5: add(Act::partition).components = {some(plan_.nodes, number(1, plan_.nodes - 1))}; break;
                case 6: add(Act::replace_membership, node).a = number(1000, 500'000); break;
                case 7: add(Act::cut, node).other = node % plan_.nodes + 1; break;
                case 8: add(Act::heal); break;
                case 9:
                    for (const NodeId each : up_to(plan_.nodes)) add(Act::start, each);
                    break;
                default: trouble_witness();
            }
            pass(chance_.between(0, chance_.percent(50) ? timeout_us_ / 4 : 2 * timeout_us_));
        }
        pass(2 * timeout_us_);
        for (const NodeId each : up_to(plan_.nodes)) add(Act::start, each);
    }

    Ids winners_, losers_;
    std::uint32_t usual_loss_ = 0, key_ = 0;
    std::int64_t disk_us_ = 0;
    bool two_paths_ = false, decided_by_rank_ = false;
};

}  // namespace

Plan draw_witness(std::uint64_t seed) { return Witnessed(seed).draw(); }

}  // namespace motet::sim
