// The node's processes: starting them (launch.cpp), finding those that hang (hangs.cpp), and their ends (deaths.cpp). When
// any of that happens is decided in state.h.
#pragma once
#include "libs/control/messages.h"
#include "supervisor/children/child.h"
#include "supervisor/children/kernel_log.h"
#include "supervisor/children/quarters.h"
#include "supervisor/children/state.h"
#include "supervisor/machine/real_time.h"
#include "supervisor/node.h"

namespace motet::supervisor {

class Children {
public:
    class Owner {
    public:
        virtual ~Owner() = default;
        virtual Status before_launch(std::size_t index) = 0;
        // Gives a confined child what it works with. False: it cannot be told.
        virtual bool hand_over(std::size_t index) = 0;
        virtual void on_ready(std::size_t index) = 0;
        // One that this child may send, and that is not about its own life.
        virtual void on_message(std::size_t index, control::Message& message) = 0;
        virtual void on_exit(std::size_t index) = 0;
        // No successor can go on with them.
        virtual void cut_clients(std::size_t index) = 0;
        virtual void stop_with(int code, const char* why) = 0;
        // All are down but motet-admin.
        virtual void quit(int code) = 0;
    };

    Children(Node& node, Plan plan, Owner& owner);
    // Users, namespaces, real time and pages.
    Status prepare();
    void start();
    void stop(int code);
    // At once: nobody leaves the ring in order.
    void kill_all(int code);
    void hurry_admin();
    void end_admin();

    const Plan& plan() const { return plan_; }
    const State& state() const { return state_; }
    const Child& operator[](std::size_t index) const { return children_[index]; }
    const Quarters& quarters(std::size_t index) const { return quarters_[index]; }
    const StatusPage& own_page() const { return own_page_; }

    // For Owner::hand_over().
    bool start_membership();
    bool start_worker(std::size_t index);
    bool start_unlinked(std::size_t index, const control::Header& start, ByteView body, std::vector<int> fds);
    bool send_pages(int socket) const;
    void link_admin();
    // False: it cannot be told. Where its socket is full it is still owed.
    bool send_go(std::size_t index);

    // A message that must not be lost: a child that does not take it is replaced, and its successor starts up to date.
    bool tell(std::size_t index, const control::Header& header, ByteView body = {}, std::span<const int> fds = {});
    // What it has kept for a successor may have been made to harm that one: it starts without.
    void on_forbidden(std::size_t index, const std::string& what);

    void on_ready(const loop::Ready& ready);
    void on_time();
    Instant deadline() const { return state_.deadline(); }
    // Once a second.
    void look_after();
    // Somebody waits for motet-admin.
    void look_at_admin();
    // This process has stood still, and perhaps all others with it.
    void on_pause() { not_hung_before_ = node_.now; }

    MOTET_FIELDS(plan_, state_, children_, quarters_, own_page_, not_hung_before_, real_time_)
    // Behind a predecessor.
    Status resume();

private:
    enum Source : std::uint8_t { kControlLine, kExit, kErrors, kSources };

    void act(const Actions& actions);
    void replace(std::size_t index);
    void watch(std::size_t index);
    void on_control(std::size_t index);
    void on_message(std::size_t index, control::Message& message);
    void on_line(std::size_t index, const control::Message& message);
    void on_hello(std::size_t index, const control::Message& hello);
    void on_child_ready(std::size_t index);
    void on_link_broken(const control::LinkBroken& link);

    void launch(std::size_t index);
    bool send_link(std::size_t worker);
    void cut_link(std::size_t index);

    // `abandon`: also if it cannot be reaped yet.
    void on_exit(std::size_t index, bool abandon = false);
    void hear_out(std::size_t index);
    State::Legacy judge_death(std::size_t index, const Ended& ended);
    void note_exit(std::size_t index, const Ended& ended, bool expected);

    void look_for_hang(std::size_t index, Duration limit);
    void renew_workers();

    Node& node_;
    Owner& owner_;
    Plan plan_;
    State state_{plan_.size(), std::size(kChildren), plan_.admin()};
    std::vector<Child> children_{plan_.size()};
    std::vector<Quarters> quarters_;
    StatusPage own_page_;
    RealTime real_time_;
    KernelLog kernel_log_;
    control::Message message_;
    std::vector<Process> abandoned_;  // killed, but a thread of theirs waits for a disk
    Instant admin_killed_at_ = kNever;
    Instant not_hung_before_{};
    std::optional<std::size_t> renewing_;  // from this one on, the children may still run what an upgrade has replaced
};

// What a worker was at, for log lines.
std::string in_hand(const WorkerState::Look& look);

}  // namespace motet::supervisor
