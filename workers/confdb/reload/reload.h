// A new configuration for the whole ring. In a ring of Motet nodes (libs/wire/cfg_reload.h) everybody reads its file and
// votes; all switch at the delivery of the last vote, or nobody does. If links change, their trial comes in between. With
// Corosync nodes in the ring, every node reloads for itself at the delivery of Corosync's own message.
//
// A request is served by the first question that is delivered after it, whoever has asked that one. This class leads a
// question through its parts and speaks for them: Agreement decides, Rollout follows the decision through, and Retry says
// whether to ask again.
#pragma once
#include <optional>

#include "workers/confdb/cfg_output.h"
#include "workers/confdb/reload/agreement.h"
#include "workers/confdb/reload/retry.h"
#include "workers/confdb/reload/rollout.h"

namespace motet::cfg {

class Reload {
public:
    static constexpr Duration kReadMax = seconds(70);  // for every node to read its file; its supervisor gives up first
    static constexpr Duration kStepMax = seconds(15);  // to carry it out, and for newcomers during a change of the key
    static constexpr Duration kHoldMax = milliseconds(500);  // for the sign that all members know of new links
    // For the ring to deliver this node's request or vote, or the end of a stage whose time is up. Callers are answered
    // then.
    static constexpr Duration kDeliveryMax = seconds(30);

    Reload(NodeId self, std::uint64_t incarnation) : self_(self), number_(incarnation << 32) {}

    // A client's request; the reply follows. 0: of nobody (SIGHUP).
    void ask(ConnId conn, std::uint64_t request, Output& out, bool skips_trial = false);
    // A trial of these links on this node alone, which the client asks of all members at once. `file`: as in CutOff, if a
    // file on this node's disk has them.
    void check_links(ConnId conn, std::uint64_t request, std::string_view links, std::optional<std::string> file,
                     Output& out);
    void on_disconnect(ConnId conn);

    // Nodes may have joined that the core does not know of yet: what concerns them waits for on_complete().
    void on_sync_started() { complete_ = false; }
    // `continuing`: members that come with this node from the last ring.
    void on_ring(std::span<const NodeId> members, std::span<const NodeId> continuing, Output& out);
    void on_complete(bool all_motet, Output& out);
    void on_step(NodeId from, const wire::cfg::ReloadMessage& message, Output& out);
    void on_corosync_reload(NodeId from, Output& out);
    void on_crypto(NodeId from, std::uint32_t phase, Output& out) const;

    void on_prepared(std::uint64_t ticket, const Prepared& prepared, Output& out);
    void on_applied(std::uint64_t ticket, bool good, std::string_view why, Output& out);
    void on_verdict(std::uint64_t ticket, std::string_view failure, Output& out);
    // The daemon is carrying a decision out.
    bool awaits_configuration() const;

    Instant deadline() const;
    void on_time(Instant now, Output& out);
    const char* stage() const;  // one word for the status page
    // The last file whose links have failed their trial.
    struct CutOff {
        std::string file;  // as in Prepared
        std::string why;   // empty: there is none
        MOTET_FIELDS(file, why)
    };
    const CutOff& cut_off() const { return cut_off_; }
    // Why the last reload has changed links without a trial; empty if it has not.
    const std::string& untried() const { return untried_; }

private:
    static constexpr std::string_view kRrpModeWaits =
        "totem.rrp_mode cannot change beside a node of Corosync or of an older release, which keeps its value until a "
        "restart; put the old file back, or stop all nodes and then start them with this file";

    enum class Stage : std::uint8_t { preparing, applying, switching };  // these numbers are sent
    // It has an agreement until it is decided, and a rollout from then on. It has both while nodes that have joined in the
    // middle of a change of the key are asked. One that is for this node alone has no agreement.
    struct Question {
        Question() {}  // Clang cannot construct it in an optional otherwise
        NodeId asker = 0;
        std::uint64_t number = 0;
        bool of_all = false;
        std::uint64_t ticket = 0;  // of this node's own operation
        Prepared own;
        std::optional<Agreement> agreement;
        std::optional<Rollout> rollout;
        bool holds_commit = false;  // it is decided, and the daemon is not told yet
        MOTET_FIELDS(asker, number, of_all, ticket, own, agreement, rollout, holds_commit)

        Stage stage() const;
        Duration time_limit() const;  // of what it waits for
        bool is_trying() const { return agreement && agreement->passed(); }
        bool has_new_key() const { return rollout && rollout->state().new_key; }
        bool awaits_vote_sent_by(NodeId self) const { return !rollout && own.good && agreement && agreement->awaits(self); }
        bool is_applied_here() const { return rollout && rollout->state().applied_here; }
        bool has_newcomers() const { return of_all && !agreement && rollout->has_newcomers(); }
        bool is_valid() const;
    };
    struct Caller {
        ConnId conn;  // 0: a signal
        std::uint64_t request;
        bool served = false;  // a question has been opened since it came
        bool skips_trial = false;
        MOTET_FIELDS(conn, request, served, skips_trial)
    };
    struct Check {
        ConnId conn = 0;
        std::uint64_t request = 0, ticket = 0;
        std::optional<std::string> file;
        MOTET_FIELDS(conn, request, ticket, file)
    };

    // Asking, and answering callers: reload.cpp.
    bool wants_question() const;
    bool wants_outcome() const { return !callers_.empty() || retry_.is_pending(); }
    bool awaits_delivery() const;
    void give_up_request(Output& out);
    // It is this node's question, and those who wanted it have been told that it has failed.
    bool is_given_up(const Question& q) const { return q.asker == self_ && q.number <= given_up_ && callers_.empty(); }
    void ask_ring(Output& out);
    void serve_callers();
    void answer_callers(Code code, Output& out);
    void go_on(Output& out);
    void close();
    void begin_stage();
    void send(wire::cfg::ReloadMessage message, Output& out) const;

    // Up to the decision: deciding.cpp.
    void on_question(NodeId from, std::uint64_t number, Output& out);
    void open(NodeId asker, std::uint64_t number, bool of_all, Output& out);
    void ask_newcomers(NodeId asker, std::uint64_t number, Output& out);
    void read(Output& out);
    void vote(NodeId asker, std::uint64_t number, const Vote& own, std::uint8_t same_links, Output& out) const;
    void on_vote(NodeId from, const wire::cfg::ReloadMessage& message, Output& out);
    void interrupt(Output& out);
    void withdraw(Output& out);
    void repeat_later(const std::string& why, Output& out);
    void refuse(const std::string& why, Output& out);
    void discard(Output& out);

    // The trial of links: trying.cpp.
    bool skips_trial() const;
    std::string objection_to_links() const;
    void note_refusal(const std::string& why);
    void begin_trial(Output& out);
    void on_tried(NodeId from, const wire::cfg::ReloadMessage& message, Output& out);
    void release_commit(Output& out);
    void end_check(Code code, std::string_view why, Output& out);

    // From the decision on: carrying_out.cpp.
    void commit(const Agreement::Agreed& agreed, Output& out);
    void keep_key(Output& out);
    void on_switched(NodeId from, const wire::cfg::ReloadMessage& message, Output& out);
    void on_cancel(Output& out);
    void give_up_waiting(Output& out);
    void end_phase_if_over(Output& out);
    void end_phase(Output& out);
    void begin_switch(Output& out);
    void switch_here(Output& out);
    void report_applied(bool good, std::string_view why, Output& out) const;
    void report_switched(Output& out) const;
    void note_failure(const std::string& why, Output& out);
    void answer_decided(const std::string& failure, Output& out);

    NodeId self_;
    std::uint64_t number_, tickets_ = 0;
    std::set<NodeId> members_;
    bool all_motet_ = false, complete_ = false;
    bool asked_ = false;   // our question is on its way
    bool wanted_ = false;  // ask when it becomes possible
    bool again_ = false;   // Corosync's message came while a reload was under way
    std::optional<Question> question_;
    std::vector<Caller> callers_;  // one for each connection at most
    Retry retry_;
    bool clock_starts_ = false;  // at the next look at it
    bool cancelled_ = false;     // we have asked for the end of the present stage
    Instant due_ = kNever, delivery_due_ = kNever;
    std::uint64_t given_up_ = 0;    // the number of the last question that was
    std::set<NodeId> asked_among_;  // the members at the time of the requests that are open
    std::optional<Check> check_;
    CutOff cut_off_;
    std::string untried_;

    MOTET_FIELDS(number_, tickets_, members_, all_motet_, complete_, asked_, wanted_, again_, question_, callers_, retry_,
                 clock_starts_, cancelled_, due_, delivery_due_, given_up_, asked_among_, check_, cut_off_, untried_)
    bool is_valid() const { return std::max(members_.size(), asked_among_.size()) <= kNodesMax; }
};

}  // namespace motet::cfg
