// The sockets of a trial of links: at the new addresses of this node, and beside the transport's own sockets where only the
// other end changes.
#pragma once
#include <vector>

#include "libs/base/unique_fd.h"
#include "libs/net/address.h"
#include "libs/seal/seal.h"
#include "membership/transport/transport.h"
#include "membership/trial/trial.h"

namespace motet::trial {

// Of the key with which probes are authenticated.
inline constexpr transport::sealed::Protocol kProtocol{.magic = "MTLT",
                                                       .question = "",
                                                       .answer = "",
                                                       .classes = 0,
                                                       .key_info = "motet-trial-1",
                                                       .key_id_info = "motet-trial-key-id-1",
                                                       .greeting_info = "motet-trial-probe-1"};

class Sockets final : public Network {
public:
    struct Options {
        const transport::sealed::Secret* secret = nullptr;  // null where the ring has no key either
        std::uint32_t fixed_packet = 0;                     // as in config::LinkTable
        bool fragments = false;                             // the transport lets the kernel cut its datagrams
        bool only_listed = true;                            // it drops what comes from other addresses
        std::uint8_t dscp = 0;
    };

    Sockets(transport::Transport& transport, const Options& options) : transport_(transport), options_(options) {}
    Status open(const Plan& plan);
    std::vector<int> descriptors() const;
    // Hands a bounded batch of authentic probes to the trial.
    void receive(Trial& trial);

    std::string send(const Route& route, const Probe& probe) override;
    std::uint32_t datagram_size(const Route& route) override;
    std::uint64_t ping(const Route& route) override { return transport_.ping(route.peer, route.link); }

private:
    struct End {
        NodeId peer = 0;
        std::uint8_t link = 0;
        transport::Address own, address;
        int socket = -1, sender = -1;
        int failure = 0;  // the errno of a socket that could not be had
    };
    using Tag = std::array<std::uint8_t, 32>;

    End beside_own_link(End end, std::uint16_t port);
    int keep(UniqueFd socket, const transport::Address& own);
    const End* find(NodeId peer, std::uint8_t link) const;
    std::optional<Tag> tag_of(ByteView probe) const;

    transport::Transport& transport_;
    Options options_;
    std::vector<UniqueFd> sockets_;
    std::vector<End> ends_;
};

}  // namespace motet::trial
