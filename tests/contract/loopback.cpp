#include "tests/contract/loopback.h"

#include <arpa/inet.h>
#include <unistd.h>

#include <cstdlib>
#include <filesystem>

#include "libs/base/assert.h"
#include "libs/loop/loop.h"
#include "membership/transport/udps/dual_transport.h"
#include "tests/unit/free_port.h"

namespace motet::contract {
namespace {

using transport::Configs;
using Opened = Result<std::unique_ptr<transport::Transport>>;

constexpr const char* kTaken = "127.0.9.9";  // another socket has the ports there
constexpr std::size_t kUdpPayloadMax = 65507;

class Loopback final : public Rig {
public:
    enum class Kind : std::uint8_t { udp, udps, knet, both };

    Loopback(Kind kind, std::uint64_t seed) : kind_(kind), mode_(static_cast<int>(seed / 2 % 3)) {
        links = kind == Kind::udp ? 0 : 1 + static_cast<unsigned>(seed % 2);
        has_keys = kind != Kind::udp;
        if (kind == Kind::udp) frame_max = kUdpPayloadMax;
        folder_ = (std::filesystem::temp_directory_path() / "motet-contract-XXXXXX").string();
        const bool made = mkdtemp(folder_.data()) != nullptr;
        MOTET_ASSERT(made);
        for (std::uint16_t* const port : {&knet_port_, &port_}) {
            *port = free_port();
            const sockaddr_in at{
                .sin_family = AF_INET, .sin_port = htons(*port), .sin_addr = {inet_addr(kTaken)}, .sin_zero = {}};
            const UniqueFd& taken = taken_.emplace_back(socket(AF_INET, SOCK_DGRAM | SOCK_CLOEXEC, 0));
            const bool bound = bind(taken.get(), reinterpret_cast<const sockaddr*>(&at), sizeof at) == 0;
            MOTET_ASSERT(bound);
        }
    }
    Loopback(const Loopback&) = delete;
    ~Loopback() override {
        std::error_code ignored;
        std::filesystem::remove_all(folder_, ignored);
    }

    Opened open(NodeId self, const Nodes& listed, unsigned key) override {
        const Configs all = configs(self, listed);
        std::vector<std::string> missing;
        if (kind_ == Kind::udp) return transport::open_udp(all.udp);
        if (kind_ == Kind::udps) return transport::open_udps(all.udps, key_of(key), missing);
#ifdef HAVE_KNET
        Opened before = transport::open_knet(all.knet, key_of(key), missing);
        if (!before || kind_ == Kind::knet) return before;
        Opened next = transport::open_udps(all.udps, key_of(key), missing);
        if (!next) return next;
        return {std::make_unique<transport::DualTransport>(std::move(*before), std::move(*next), all)};
#else
        return error("knet is not in this build");
#endif
    }
    Instant now() const override { return loop::monotonic_now(); }
    void pass(Duration time) override { usleep(static_cast<useconds_t>(time.us())); }

    Configs configs(NodeId self, const Nodes& listed) override {
        Configs all;
        all.udp.self = all.udps.self = all.knet.self = self;
        all.udp.port = port_;
        all.udps.cluster_name = "contract";
        all.udps.state_dir = folder_;
        all.udps.mode = static_cast<transport::udps::Mode>(mode_);
        all.knet.mode = static_cast<transport::KnetConfig::Mode>(mode_);
        all.knet.crypto = kCrypto;
        for (const NodeId id : listed) {
            const auto address = [id](unsigned link) { return "127.0." + std::to_string(link) + "." + std::to_string(id); };
            all.udp.nodes.push_back({id, address(0)});
            all.udps.nodes.push_back({id, {}});
            all.knet.nodes.push_back({id, {}});
            for (unsigned link = 0; link < links; ++link)
                all.udps.nodes.back().addresses.at(link) = all.knet.nodes.back().addresses.at(link) = address(link);
        }
        // A young link of knet needs ten such time-outs to go down.
        const Duration interval = milliseconds(50), timeout = milliseconds(300);
        all.udps.links.fill({.port = port_, .ping_interval = interval, .ping_timeout = timeout});
        all.knet.links.fill({.port = knet_port_, .ping_interval = interval, .ping_timeout = timeout});
        return all;
    }

    // Beside udps, knet often takes its part and has to be told to go back.
    void spoil(Configs& all, std::uint64_t which) override {
        const auto spoil_list = [which](auto& nodes, NodeId self, const auto& address_of) {
            const auto own = std::ranges::find_if(nodes, [self](const auto& node) { return node.id == self; });
            if (which % 3 == 0) nodes.erase(own);
            if (which % 3 == 1) address_of(*own) = kTaken;
            if (which % 3 == 2) address_of(nodes.back()) = "no address";
        };
        const auto last_link = [this](auto& node) -> std::string& { return node.addresses.at(std::max(links, 1U) - 1); };
        spoil_list(all.udp.nodes, all.udp.self, [](transport::Peer& node) -> std::string& { return node.address; });
        spoil_list(all.udps.nodes, all.udps.self, last_link);
        if (kind_ == Kind::knet || which % 2 == 0) spoil_list(all.knet.nodes, all.knet.self, last_link);
    }

private:
    Kind kind_;
    int mode_;
    std::uint16_t port_ = 0, knet_port_ = 0;
    std::vector<UniqueFd> taken_;
    std::string folder_;
};

}  // namespace

std::unique_ptr<Rig> plain_udp(std::uint64_t seed) { return std::make_unique<Loopback>(Loopback::Kind::udp, seed); }
std::unique_ptr<Rig> udps(std::uint64_t seed) { return std::make_unique<Loopback>(Loopback::Kind::udps, seed); }
std::unique_ptr<Rig> knet(std::uint64_t seed) { return std::make_unique<Loopback>(Loopback::Kind::knet, seed); }
std::unique_ptr<Rig> knet_beside_udps(std::uint64_t seed) { return std::make_unique<Loopback>(Loopback::Kind::both, seed); }

}  // namespace motet::contract
