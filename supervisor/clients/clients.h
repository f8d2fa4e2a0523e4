// The clients of all children, motetctl among them: who they are, whether they may, their segments, the hello. Nothing is
// ever read from a client.
#pragma once
#include <sys/socket.h>

#include "supervisor/children/children.h"
#include "supervisor/clients/access.h"
#include "supervisor/clients/fdstore.h"
#include "supervisor/clients/refusals.h"
#include "supervisor/machine/runtime_dir.h"

namespace motet::supervisor {

class Clients {
public:
    // `before_motetctl` is called before motet-admin gets a client that has a role.
    Clients(Node& node, Children& children, std::function<void()> before_motetctl);
    Status listen(RuntimeDir& runtime);
    // The socket of motet-metrics, which accepts by itself.
    Status listen_for_metrics(RuntimeDir& runtime, std::size_t index);
    int listening(std::size_t index) const { return listening_[index].get(); }
    void configure();

    // All connections to a new worker, and then `go`. False: it cannot be told.
    bool hand_over(std::size_t index);
    // To a new confdb.
    bool send_grants();
    void cut(std::size_t index);

    void on_ready(std::size_t index);
    void on_drop(std::size_t index, const control::Drop& drop) { stores_[index].drop(drop.connection); }
    void on_audit(std::size_t index, const control::Message& message);
    void on_access(const control::Access& change);
    // Of somebody who has come to the supervisor itself.
    void note_request(const ucred& peer, control::Action action, bool allowed, const std::string& request,
                      const std::string& subject);
    void on_time();
    void on_tick();
    Instant deadline() const;

    std::size_t connected(std::size_t index) const { return stores_[index].size(); }
    std::uint64_t refused() const { return refused_; }
    const Access& access() const { return access_; }

    MOTET_FIELDS(stores_, listening_, access_, access_serial_, boot_, refused_)
    Status resume();

private:
    void accept_one(std::size_t index, UniqueFd socket, const ucred& peer);
    void accept_motetctl(UniqueFd socket, const ucred& peer);
    bool has_place(std::size_t index, const ucred& peer, config::Role role);
    bool give(std::size_t index);
    bool owed(std::size_t index) const;
    // Ends the connections of those who could do something under `before` that they cannot do now.
    void spare_pacemaker(const Access& before);
    void review(const Access& before);
    bool tell_grants();
    void audit(spool::Record entry);

    Node& node_;
    Children& children_;
    std::function<void()> before_motetctl_;
    // One of each for every row of the plan.
    std::vector<FdStore> stores_;
    std::vector<UniqueFd> listening_;
    Access access_;
    pid_t granter_ = 0;                 // who gave the last grant
    std::optional<Access> unreviewed_;  // what it was before the changes of this round
    std::uint64_t access_serial_ = 0;   // of the last change that the present confdb has asked for
    Refusals refusals_;
    std::uint64_t boot_ = 0, refused_ = 0;
    Instant admin_look_due_{};
    bool paused_ = false, crowded_said_ = false;
};

}  // namespace motet::supervisor
