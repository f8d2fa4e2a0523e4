// The supervisor itself: one thread and one loop, which hands what happens to the part that it concerns. It takes no
// decision about clusters. Of its children's messages it reads the fixed-size header; a body it only passes on.
#pragma once
#include <functional>
#include <optional>

#include "supervisor/children/namesake.h"
#include "supervisor/log/disk.h"
#include "supervisor/log/logging.h"
#include "supervisor/machine/feeding.h"
#include "supervisor/machine/notify.h"
#include "supervisor/status.h"
#include "supervisor/upgrade/replacement.h"
#include "supervisor/upgrade/take_over.h"

namespace motet::supervisor {

class Supervisor final : private Children::Owner {
public:
    // `ready` is called once, when every child serves.
    Supervisor(Node node, Plan plan, RuntimeDir& runtime, Notify& notify, std::function<void()> ready);

    // Sockets, signals. An error is a reason not to start.
    Status open();
    // Instead of open(): everything as the supervisor before has left it.
    Status resume(ByteView state);
    // Until everything is down again; the exit code.
    int run();

private:
    // supervisor.cpp
    Status open_loop();
    void round(Instant latest);
    void dispatch(const loop::Ready& ready);
    void tick();
    void finish_log();
    void put_into_force();
    void on_signal();
    void on_namesake();
    void stop_with(int code, const char* why) override;
    void die(const std::string& why);
    void quit(int code) override { quit_ = quit_.value_or(code); }
    // A successor gets what it could not make again.
    MOTET_FIELDS(node_, children_, clients_, runtime_, notify_, reloads_, status_, all_ready_said_, logging::kept())
    void give_way(Replacement::Successor& successor);

    // messages.cpp
    Status before_launch(std::size_t index) override;
    bool hand_over(std::size_t index) override;
    void on_ready(std::size_t index) override;
    void on_message(std::size_t index, control::Message& message) override;
    void on_operation(const control::Operation& operation, const std::string& text);
    void on_exit(std::size_t index) override;
    void cut_clients(std::size_t index) override { clients_.cut(index); }
    void cancel_wait_for_all();
    void tell_manager();

    Node node_;
    RuntimeDir& runtime_;
    Notify& notify_;
    std::function<void()> ready_callback_;
    Children children_;
    Clients clients_;
    Reloads reloads_{node_, children_, [this] { put_into_force(); }};
    Disk disk_{node_, children_};
    Feeding feeding_{node_, children_};
    OwnStatus status_{node_, children_, clients_, reloads_, disk_};
    Replacement replacement_{node_};
    Namesake namesake_;
    UniqueFd signals_;
    Instant tick_due_{}, manager_due_ = kNever;
    bool resumed_ = false, all_ready_said_ = false, reachable_ = true;
    bool cancel_owed_ = false;  // cancel_wait_for_all, for a successor of the worker that counts votes
    std::optional<int> quit_;
};

}  // namespace motet::supervisor
