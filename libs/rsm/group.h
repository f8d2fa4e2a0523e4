// A replica's membership of its process group, through the public libcpg and libquorum. It connects anew whenever a
// connection is lost.
#pragma once
#include <corosync/cpg.h>
#include <corosync/quorum.h>

#include <deque>
#include <string>

#include "libs/rsm/core/replica.h"

namespace motet::rsm {

class Group {
public:
    // The connection's descriptor is watched by `epoll`.
    Group(const std::string& name, int epoll);
    Group(const Group&) = delete;
    Group& operator=(const Group&) = delete;
    ~Group() { disconnect(); }

    void receive(Replica& replica, Instant now);
    void send(Bytes message);
    // When receive() has work although the descriptor is not readable.
    Instant deadline(Instant now) const;
    bool quorate();  // also false if the engine does not tell
    NodeId node() const { return self_.node; }

private:
    static void on_message(cpg_handle_t handle, const cpg_name* group, std::uint32_t node, std::uint32_t pid, void* data,
                           std::size_t size);
    static void on_view(cpg_handle_t handle, const cpg_name* group, const cpg_address* members, std::size_t count,
                        const cpg_address* left, std::size_t left_count, const cpg_address* joined,
                        std::size_t joined_count);
    cs_error_t join();
    std::string refusal(cs_error_t result) const;
    void disconnect();
    void disconnect_quorum();
    void send_waiting();

    cpg_name name_{};
    const int epoll_;
    cpg_handle_t handle_ = 0;
    std::optional<quorum_handle_t> quorum_;  // only until there is a state
    int fd_ = -1;
    bool joined_ = false, more_ = false;
    Member self_;
    Replica* replica_ = nullptr;  // during receive()
    Instant try_again_{};
    std::deque<Bytes> waiting_;  // that libcpg has not taken yet
    std::size_t waiting_bytes_ = 0;
};

}  // namespace motet::rsm
