// A network for tests of udps: any number of nodes on up to eight links, with loss, cuts, limits of size and reordering as
// the test says.
#pragma once
#include <cerrno>
#include <deque>
#include <map>
#include <memory>
#include <set>
#include <tuple>
#include <utility>
#include <vector>

#include "membership/transport/udps/core.h"

namespace motet::transport::udps {

struct Datagram {
    NodeId from = 0, to = 0;
    std::uint8_t link = 0;
    Bytes bytes;
};

struct Wires {
    std::map<NodeId, std::deque<Datagram>> inboxes;
    std::set<std::tuple<NodeId, NodeId, std::uint8_t>> cut;  // from, to, link
    std::map<std::uint8_t, std::size_t> path_mtu;            // larger datagrams vanish on that link
    std::map<std::uint8_t, std::size_t> local_mtu;           // larger ones are refused by the sender
    unsigned loss_permille = 0;
    bool reorder = false;
    bool record = false;
    std::vector<Datagram> recorded;
    std::map<std::uint8_t, std::uint64_t> carried;  // by link
    std::uint32_t random = 12345;

    std::uint32_t chance() { return random = random * 1664525 + 1013904223, random >> 8; }
    void carry(const Datagram& d) {
        if (record) recorded.push_back(d);
        if (cut.contains({d.from, d.to, d.link}) || chance() % 1000 < loss_permille) return;
        if (const auto most = path_mtu.find(d.link); most != path_mtu.end() && d.bytes.size() > most->second) return;
        ++carried[d.link];
        std::deque<Datagram>& inbox = inboxes[d.to];
        if (reorder && !inbox.empty())
            inbox.insert(inbox.end() - static_cast<std::ptrdiff_t>(chance() % std::min<std::size_t>(inbox.size() + 1, 8)),
                         d);
        else
            inbox.push_back(d);
    }
};

class FakeNetwork final : public Network {
public:
    FakeNetwork(Wires& wires, NodeId self, std::vector<NodeId> peers)
        : wires_(wires), self_(self), peers_(std::move(peers)) {}

    void send(ByteView arena, std::span<Burst> bursts) override {
        for (Burst& b : bursts)
            for (std::uint32_t at = 0; at < b.length; at += b.segment) {
                const std::size_t size = std::min(b.segment, b.length - at);
                const auto most = wires_.local_mtu.find(b.link);
                if (most != wires_.local_mtu.end() && size > most->second) {
                    b.failed = EMSGSIZE;
                    break;
                }
                const ByteView bytes = arena.subspan(b.offset + at, size);
                wires_.carry({self_, peers_.at(b.peer), b.link, Bytes(bytes.begin(), bytes.end())});
            }
    }
    Received receive(const std::function<void(const Arrived&)>& handler) override {
        std::deque<Datagram>& inbox = wires_.inboxes[self_];
        for (int i = 0; i < 64 && !inbox.empty(); ++i) {
            Datagram d = std::move(inbox.front());
            inbox.pop_front();
            std::uint32_t place = Arrived::kStranger;
            for (std::uint32_t p = 0; p < peers_.size(); ++p)
                if (peers_[p] == d.from) place = p;
            handler({.peer = place, .link = d.link, .bytes = d.bytes});
        }
        return inbox.empty() ? Received::some : Received::more;
    }

private:
    Wires& wires_;
    NodeId self_;
    std::vector<NodeId> peers_;
};

}  // namespace motet::transport::udps
