// libknet's handle as a value that cleans up after itself, and the calls that set it up, each with an error somebody can act on.
#pragma once
#include <atomic>
#include <cstdint>
#include <functional>
#include <map>
#include <optional>
#include <string>
#include <vector>

#include "libs/base/result.h"
#include "membership/transport/common/guard.h"
#include "membership/transport/knet/core/orders.h"
#include "membership/transport/knet/knet.h"
#include "membership/transport/knet/note_reader.h"
#include "membership/transport/knet/link_setter.h"

struct knet_handle;

namespace motet::transport {

class Handle {
public:
    Handle() = default;
    Handle(const Handle&) = delete;
    Handle& operator=(const Handle&) = delete;
    ~Handle() { close(); }

    // The handle itself, its threads, the data socket and everything but hosts and links.
    Status open(const KnetConfig& config, const Key& key);
    // Makes hosts and links what `config` wants, also after an attempt that failed halfway. After a change, set_parameters() has to follow.
    using TimersOf = std::function<knet::SetPings(knet::LinkId)>;
    Status set_nodes(const KnetConfig& config, const TimersOf& timers_of);
    Status set_parameters(const KnetConfig& config);
    // Takes a configured link away and makes it again.
    void switch_links(const knet::SwitchLinks& order);
    Status renew_link(const KnetConfig& config, knet::LinkId id);
    // These two take effect a moment later.
    void set_route(const knet::SetRoute& route) { setter_.set_soon(route); }
    void set_pings(const knet::SetPings& pings) { setter_.set_soon(pings); }
    // None: libknet lacks the link.
    std::optional<knet::Sample> sample(knet::LinkId id) const;
    std::size_t data_mtu() const;
    // Whether data is sent to this node at all: a link is up, and its path is measured.
    bool reaches(NodeId node) const;
    // Whether that has changed for somebody since the last call, and what is readable then.
    bool changed();
    int changes() const { return changes_.readable; }
    void end_measurement(const KnetConfig& config);
    void limit_packets(std::uint32_t bytes);    // 0: as measured
    // Flushes what was written, then takes everything down.
    void close();

    // A second key beside the one in use: both are accepted, the first is used for sending. Then the switch, then the end of the old one.
    Status install(const Crypto& crypto, const Key& key);
    Status use_installed();
    Status forget_old();

    knet_handle* get() const { return handle_; }
    int data() const { return data_; }      // libknet's to close
    // Whether libknet's sending thread has taken so many frames from the data socket, or does so within `patience`.
    bool has_taken(std::uint64_t frames, Duration patience = {});
    // A frame for one node, in the caller's thread. It leaves behind all that have been taken. libknet counts a failure for the link.
    void send_directly(ByteView frame);
    // Who gets the frames that are for all, from the next one that libknet takes. Empty: all do.
    void set_audience(std::span<const NodeId> nodes, std::span<const NodeId> of_data);
    // Whether a packet that is compressed with zstd may be let through to libknet.
    bool reads_zstd() const { return reads_zstd_; }
    NoteReader& notes() { return notes_; }
    std::uint64_t malformed() const;        // frames that the routing filter refused

private:
    static void tell_change(void* changes, std::uint16_t node, std::uint8_t, std::uint8_t, std::uint8_t);
    Status set_link(knet::LinkId id, const KnetConfig::Ends& ends);
    Status tune_link(const KnetConfig& config, const knet::SetPings& timers);
    Status enable_link(NodeId node, std::uint8_t link);
    void clear_link(NodeId node, std::uint8_t link);
    void remove_node(NodeId node);
    void load_crypto_models(const Crypto& in_use);
    std::string model_of(const Crypto& crypto) const;
    Status set_slot(const Crypto& crypto, const Key& key, std::uint8_t slot);

    knet_handle* handle_ = nullptr;
    NoteReader notes_;
    LinkSetter setter_;
    bool prefers_openssl_ = false, reads_zstd_ = false;
    int data_ = -1, log_[2] = {-1, -1};
    struct Changes {
        int readable = -1;
        std::atomic<bool> any{false};       // set behind the write: whoever sees it finds something to read
    } changes_;
    std::vector<NodeId> hosts_;
    std::map<knet::LinkId, KnetConfig::Ends> links_;    // as libknet has them
    std::uint8_t slot_ = 0;                   // of the key that is sent with; 0: in clear
    struct Other {
        std::uint8_t slot;
        bool is_newer;
    };
    std::optional<Other> other_;              // accepted too, during a change
    struct Routing;
    Routing* routing_ = nullptr;
};

// Links with their addresses, as the guard wants them.
Result<std::vector<GuardedLink>> guarded_links(const KnetConfig& config);

}  // namespace motet::transport
