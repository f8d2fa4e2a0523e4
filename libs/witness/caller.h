// The sockets from which a witness is called. They have no port of their own, so the caller may be behind NAT.
#pragma once
#include <array>
#include <map>
#include <vector>

#include "libs/base/unique_fd.h"
#include "libs/witness/channel.h"
#include "libs/witness/routes.h"

namespace motet::witness {

class Caller {
public:
    struct Received {
        std::string address, key;
        Bytes answer;
    };

    // `kept`: as for Routes.
    Caller(std::uint16_t port, std::string kept);

    // As for Routes. The addresses are numeric.
    Status aim(const std::vector<std::string>& addresses, const std::string& key);
    Routes& routes() { return routes_; }
    const Routes& routes() const { return routes_; }
    // One for each family that the machine has.
    std::vector<int> descriptors() const;

    // Neither waits. What cannot be sent is lost like any packet.
    void send(ByteView request);
    // The answers among the next datagrams.
    std::vector<Received> receive() const;

private:
    std::uint16_t port_;
    Routes routes_;
    std::map<std::string, Channel> channels_;  // by key
    std::array<UniqueFd, 2> sockets_;          // of IPv4 and IPv6
};

}  // namespace motet::witness
