// A new configuration for the whole ring. In a ring of Motet nodes (libs/wire/cfg_reload.h): everybody reads its file and
// says what it found; all switch at the delivery of the last vote, or nobody does. With Corosync nodes in the ring: every
// node reloads for itself at the delivery of Corosync's own message.
//
// A request is served by the first question that is delivered after it, whoever has asked that one. Files that disagree may
// still be on their way to some nodes, so such a question is repeated.
#pragma once
#include <cstdint>
#include <map>
#include <optional>
#include <set>
#include <string>
#include <vector>

#include "libs/base/time.h"
#include "libs/wire/cfg_reload.h"
#include "workers/confdb/cfg_output.h"
#include "workers/confdb/cfg_settings.h"

namespace motet::cfg {

// What the daemon found in the file.
struct Prepared {
    bool good = false;
    bool rekeyed = false;            // key or encryption has changed
    bool moved = false;              // a node of before has another address
    std::uint32_t key_check = 0;     // the same on nodes with the same new key; 0: not known
    std::uint8_t same_links = 0;     // as in a vote
    std::string text;                // good: the settings that must be equal everywhere, else why not
    std::vector<NodeId> nodes;       // of the new node list
};

class Reload {
public:
    static constexpr Duration kReadMax = seconds(70);   // for every node to read its file; its supervisor gives up first
    static constexpr Duration kStepMax = seconds(15);   // to carry it out, and for newcomers during a change of the key
    static constexpr unsigned kTriesMax = 3;            // when the ring changes meanwhile
    // Files that disagree: the pause before a repetition doubles from the first to the longest. Callers are answered after
    // kRepeatsAwaited, some 4 s. The node with the highest config_version goes on alone up to kRepeatsMax, an hour.
    static constexpr Duration kPauseFirst = milliseconds(250), kPauseMax = seconds(8);
    static constexpr unsigned kRepeatsAwaited = 4, kRepeatsMax = 454;

    Reload(NodeId self, std::uint64_t incarnation) : self_(self), number_(incarnation << 32) {}

    // A client's request; the reply follows. 0: of nobody (SIGHUP).
    void ask(ConnId conn, std::uint64_t request, Output& out);
    void on_disconnect(ConnId conn);

    // Nodes may have joined that the core does not know of yet: what concerns them waits for on_complete().
    void on_sync_started() { complete_ = false; }
    // `continuing`: members that come with this node from the last ring.
    void on_ring(std::span<const NodeId> members, std::span<const NodeId> continuing, Output& out);
    void on_complete(bool all_motet, Output& out);
    void on_step(NodeId from, const wire::cfg::ReloadMessage& message, Output& out);
    void on_corosync_reload(NodeId from, Output& out);
    void on_crypto(NodeId from, std::uint32_t phase, Output& out);

    void on_prepared(std::uint64_t number, const Prepared& prepared, Output& out);
    void on_applied(std::uint64_t number, bool good, std::string_view why, Output& out);
    // `rekeyed` before the votes: a key that was decided on earlier is still on its way.
    bool awaits_configuration() const { return question_ && !question_->applied_here && (question_->stage == Stage::applying || question_->rekeyed); }

    Instant deadline() const { return started_ ? Instant{} : due_; }
    void on_time(Instant now, Output& out);
    void save(Writer& out) const;
    bool restore(Reader& in);
    // What the snapshots of older releases lack; behind the others.
    void save_rest(Writer& out) const;
    bool restore_rest(Reader& in);
    const char* stage() const;        // one word for the status page

private:
    enum class Stage : std::uint8_t { preparing, applying, switching };
    struct Vote {
        bool good = false, rekeyed = false;
        std::uint32_t key_check = 0;
        std::string text;
    };
    struct Question {
        Question() {}                     // Clang cannot construct it in an optional otherwise
        NodeId asker = 0;
        std::uint64_t number = 0;
        bool agreed = false;              // by votes; otherwise for this node alone
        Stage stage = Stage::preparing;
        std::set<NodeId> members;         // that have to answer
        std::map<NodeId, Vote> votes;     // after the decision: those who have made it together and are still here
        std::set<NodeId> done;            // of the present stage
        std::uint64_t ticket = 0;         // number of our own operation
        Prepared own;
        bool rekeyed = false, applied_here = false;
        std::uint8_t same_links = 0xff;   // in all votes so far
        std::string failure;              // of the first node that has not carried it out
    };
    struct Waiter {
        ConnId conn;                      // 0: a signal
        std::uint64_t request;
        bool served = false;              // a question has been opened since it came
    };

    void begin(Output& out);
    void open(NodeId asker, std::uint64_t number, bool agreed, Output& out);
    void read(Output& out);
    bool key_waits_for_newcomers() const;
    void open_again(NodeId asker, std::uint64_t number, Output& out);
    void keep_key(Output& out);
    bool matches(NodeId from, const wire::cfg::ReloadMessage& message) const;
    void vote(const Prepared& own, NodeId asker, std::uint64_t asked_number, Output& out);
    void decide(Output& out);
    std::string objection() const;
    std::string keys_differ() const;
    bool files_disagree() const;
    bool has_newest_file() const;
    std::string why_not_to_repeat() const;
    void repeat_later(const std::string& why, Output& out);
    void commit(Output& out);
    void tell_refusal(const std::string& why, Output& out);
    void refuse(const std::string& why, Output& out);
    void withdraw(Output& out);
    void go_on(Output& out);
    void stage_done(Output& out);
    void next_stage(Output& out);
    void on_switched(NodeId from, const wire::cfg::ReloadMessage& message, Output& out);
    void use_new_key(Output& out);
    void switch_here(Output& out);
    void switch_alone(Output& out);
    void on_late(Output& out);
    std::string late() const;
    void finish(Output& out);
    void close(Output& out);
    void answer_all(Code code, Output& out);
    void answer_decided(const std::string& failure, Output& out);
    void not_carried_out(const std::string& why, Output& out);
    bool concerned() const { return !waiters_.empty() || repeats_ > 0; }
    bool wants_question() const;
    void serve_waiters();
    bool first_members_are_here(const std::set<NodeId>& ring) const;
    void send(wire::cfg::ReloadStep step, bool good, std::string_view text, Output& out);
    void start_clock() { started_ = true; }

    NodeId self_;
    std::uint64_t number_, tickets_ = 0;
    std::set<NodeId> members_;
    bool all_motet_ = false, complete_ = false;
    bool asked_ = false;                  // our question is on its way
    bool wanted_ = false;                 // ask when it becomes possible
    bool again_ = false;                  // Corosync's message came while one was under way
    bool cancelled_ = false;              // we have asked for the end of the present stage
    unsigned tries_ = 0;
    std::optional<Question> question_;
    std::vector<Waiter> waiters_;         // one for each connection at most
    unsigned repeats_ = 0;                // of a question of which this node wants the outcome
    std::string repeated_;                // this node's settings and key when a caller last waited for that
    std::set<NodeId> repeated_members_;   // and the ring then
    std::string disagreement_;            // that was told last; a repetition does not tell it again
    bool started_ = false;
    Instant due_ = kNever;
};

}  // namespace motet::cfg
