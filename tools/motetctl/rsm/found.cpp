#include "tools/motetctl/rsm/found.h"

#include <corosync/cpg.h>
#include <poll.h>
#include <sys/uio.h>
#include <unistd.h>

#include <algorithm>
#include <chrono>
#include <cstdio>
#include <cstdlib>

#include "libs/base/format.h"
#include "libs/base/json.h"
#include "libs/base/result.h"
#include "libs/base/text.h"
#include "libs/rsm/core/messages.h"
#include "tools/patience.h"

namespace motet::ctl {
namespace {

constexpr int kWaitLeastMs = 10'000, kLookMs = 50;

// A member of the group for as long as the founding takes, so that its word does not outlast the command.
class Visitor {
public:
    Status run(const std::string& group, int wait_ms) {
        cpg_name name{};
        name.length = static_cast<std::uint32_t>(group.copy(name.value, sizeof name.value));
        cpg_callbacks_t callbacks{on_message, on_view};
        Patience patience("motetctl");
        patience.step();
        cs_error_t result = cpg_initialize(&handle_, &callbacks);
        int fd = -1;
        if (result == CS_OK) result = cpg_context_set(handle_, this);
        if (result == CS_OK) result = cpg_fd_get(handle_, &fd);
        if (result == CS_OK) result = cpg_local_get(handle_, &node_);
        if (result == CS_OK) result = cpg_join(handle_, &name);
        const auto end = std::chrono::steady_clock::now() + std::chrono::milliseconds(wait_ms);
        while (result == CS_OK && !outcome_ && std::chrono::steady_clock::now() < end) {
            patience.step();
            if (pollfd events{fd, POLLIN, 0}; poll(&events, 1, kLookMs) > 0)
                result = cpg_dispatch(handle_, CS_DISPATCH_ALL);
            if (result == CS_OK && must_say_ && !outcome_) say();
        }
        if (outcome_) return *outcome_;
        if (result == CS_ERR_ACCESS) return Error{"this user may not join the group; see uidgid in the configuration"};
        if (result != CS_OK) return error("the node does not serve (%s); see motetctl status", cs_strerror(result));
        return error(
            "no state was founded within %d s; the replica's rsm_error() says why. If its save is slow, it may "
            "still found one",
            wait_ms / 1000);
    }
    NodeId node() const { return node_; }

private:
    static Visitor& of(cpg_handle_t handle) {
        void* context = nullptr;
        cpg_context_get(handle, &context);
        return *static_cast<Visitor*>(context);
    }

    static void on_view(cpg_handle_t handle, const cpg_name*, const cpg_address* members, std::size_t count,
                        const cpg_address*, std::size_t, const cpg_address*, std::size_t) {
        Visitor& self = of(handle);
        self.must_say_ = true;
        if (!self.outcome_ && std::ranges::count(std::span(members, count), self.node_, &cpg_address::nodeid) < 2)
            self.outcome_ = Error{"no replica of it runs on this node; start that first"};
    }

    static void on_message(cpg_handle_t handle, const cpg_name*, std::uint32_t node, std::uint32_t, void* data,
                           std::size_t size) {
        const std::optional<rsm::Message> message = rsm::decode_message({static_cast<const std::uint8_t*>(data), size});
        const rsm::Report* report = message ? std::get_if<rsm::Report>(&message->body) : nullptr;
        if (Visitor& self = of(handle); report != nullptr && !self.outcome_) self.hear(node, *report);
    }

    void hear(NodeId node, const rsm::Report& report) {
        if (report.last != 0 && node == node_ && accepted_ && report.role == rsm::Role::leader)
            outcome_ = Done{};
        else if (report.last != 0)
            outcome_ = error("the replica on node %u has a state already, which stays as it is", node);
        else if (!report.offer)
            outcome_ = error("libmotet-rsm on node %u does not compare data; upgrade it there first", node);
        else if (node == node_ && !std::ranges::contains(report.nodes, node))
            outcome_ = error("this is node %u, which its replica does not list; name a node of that list", node);
        accepted_ = accepted_ || (node == node_ && report.offer && report.offer->named);
    }

    void say() {
        Bytes message = rsm::encode({.from = 1, .body = rsm::Found{}});
        const iovec piece{message.data(), message.size()};
        must_say_ = cpg_mcast_joined(handle_, CPG_TYPE_AGREED, &piece, 1) != CS_OK;
    }

    cpg_handle_t handle_ = 0;
    NodeId node_ = 0;
    bool must_say_ = false, accepted_ = false;
    std::optional<Status> outcome_;
};

}  // namespace

int run_rsm_found(const Invocation& invocation) {
    const std::string& group = invocation.given.operands[0];
    if (group.empty() || group.size() > CPG_MAX_NAME_LENGTH)
        return bad_usage(invocation, formatted("a GROUP has 1 to {} bytes", CPG_MAX_NAME_LENGTH));
    setenv("MOTET_RUNTIME_DIR", invocation.runtime_dir.c_str(), 1);  // the library looks there for the daemon
    Visitor visitor;
    const Status done = visitor.run(group, std::max(invocation.limit_ms, kWaitLeastMs));
    if (!done) return std::fprintf(stderr, "motetctl: %s\n", printable(group + ": " + done.error().text).c_str()), 1;
    JsonWriter json;
    json.open('{').field("schema", 1).field("group", group).field("founder", visitor.node()).close();
    const std::string line = formatted("{}: node {} has founded the state", printable(group), visitor.node());
    return std::puts(invocation.json ? json.str().c_str() : line.c_str()) < 0 || std::fflush(stdout) != 0 ? 1 : 0;
}

}  // namespace motet::ctl
