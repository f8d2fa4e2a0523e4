// The processes of one node in a plan with `supervised 1`: the supervisor's real decisions, its control sockets, and a
// kernel that runs each process late, kills it or cannot start it. The world does the work of membership and the workers.
#pragma once
#include <array>
#include <deque>
#include <optional>

#include "libs/control/messages.h"
#include "supervisor/children/hang_watch.h"
#include "supervisor/children/state.h"
#include "tests/sim/mutator.h"
#include "tests/sim/plan.h"
#include "tests/sim/prng.h"

namespace motet::sim {

class Processes {
public:
    class Owner {
    public:
        virtual ~Owner() = default;
        virtual bool has_deliveries(Process worker) = 0;
        virtual void disconnect_clients(Process worker) = 0;
        virtual void membership_ended() = 0;
    };

    Processes(Owner& owner, Duration timeout, Mutator* mutator, Prng& chance, Instant now);

    void strike(Process process, Fault fault, Duration length, Instant now);
    // The supervisor gets SIGTERM.
    void stop(Instant now);
    // Each process that can run does what it has to, apart from the work that the world does.
    void run(Instant now);
    Instant deadline(Instant now) const;

    bool is_late(Process process, Instant now) const;
    // Whether a process that has been given this link runs.
    bool serves(Process worker, std::uint64_t link, Instant now) const;
    bool has_quit() const { return quit_; }
    const supervisor::State& state() const { return state_; }

    // The membership process reads and writes its control socket, and exits.
    std::optional<control::Header> receive();
    void send(const control::Header& message, Instant now);
    void exit(Instant now);

private:
    // One life of a process, until the supervisor has reaped it.
    struct Life {
        enum class Stage : std::uint8_t { none, running, killed, zombie } stage = Stage::none;
        Instant hello_at = kNever, stopped_until;
        bool started = false;     // The supervisor has sent its start message.
        bool state_lost = false;  // No successor can go on with its link.
        std::uint64_t link = 0, signs_of_life = 0;
        std::deque<control::Header> inbox, outbox;
        supervisor::HangWatch watch;
    };
    // These faults are the machine's, so they hold for a successor too.
    struct Shortage {
        Instant pages_until, starts_until;
    };

    void run_child(Process child, Instant now);
    void end(Process child, Instant now);
    void run_supervisor(Instant now);
    void on_message(Process child, const control::Header& message, Instant now);
    void look_for_hang(Process child, Instant now);
    void act(Instant now);
    void launch(Process child, Instant now);
    void hand_over(Process child);
    void tell_membership(Process worker, bool ended);
    void wake(Instant now);

    Owner& owner_;
    Duration timeout_;
    Mutator* mutator_;
    Prng& chance_;
    supervisor::State state_{kSupervisor, kForeign, kAdmin};
    supervisor::Actions actions_;
    std::array<Life, kProcesses> lives_;
    std::array<Shortage, kProcesses> shortages_;
    std::array<std::uint64_t, kProcesses> links_{};  // whose descriptors the supervisor holds
    Instant woken_at_ = kNever, tick_at_;
    bool terminated_ = false, quit_ = false;
};

}  // namespace motet::sim
