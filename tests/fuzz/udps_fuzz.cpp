// Fuzz target: what udps makes of a datagram from a peer's address. The first byte says whether the rest comes as it is, or
// sealed by the peer as a frame, a part or a ping: then it reaches what stands behind the seal.
#include <cstddef>
#include <cstdint>

#include "membership/transport/udps/core.h"
#include "tests/unit/membership/transport/udps/fake_network.h"

namespace {

using namespace motet;
using namespace motet::transport;
using namespace motet::transport::udps;

struct Pair {
    Wires wires;
    sealed::Keyring keys{std::move(*sealed::Secret::make(kProtocol, as_bytes("a key of the fuzzer"), "c"))};
    FakeNetwork network{wires, 1, {2}}, other_network{wires, 2, {1}};
    Session peer{.node = 2, .incarnation = 7, .salt = {}};
    Sealer sealer{keys, peer, 1'000'000};
    Core core{config(1, 2), keys, {.node = 1, .incarnation = 5, .salt = {}}, network},
        other{config(2, 1), keys, peer, other_network};
    Instant now = Instant{} + seconds(10);

    static CoreConfig config(NodeId self, NodeId peer) {
        CoreConfig c;
        c.self = self;
        c.cluster_name = "c";
        c.peers = {{peer, 1}};
        return c;
    }
    Pair() {
        core.start(now);
        other.start(now);
        for (int i = 0; i < 20; ++i) step();
    }
    void step() {
        now = now + milliseconds(1);
        core.receive(now, [](ByteView) {});
        core.flush(now);
        other.receive(now, [](ByteView) {});
        other.flush(now);
    }
};

}  // namespace

extern "C" int LLVMFuzzerTestOneInput(const std::uint8_t* data, std::size_t size) {
    static Pair pair;
    if (size == 0 || size > 60'000) return 0;
    const ByteView rest(data + 1, size - 1);
    Bytes datagram(rest.begin(), rest.end());
    if (const unsigned kind = data[0] % 5; kind != 0) {
        datagram.resize(rest.size() + sealed::kOverhead);
        // The receiver takes nothing of a session that has ended.
        if (pair.sealer.session() != pair.other.session()) pair.sealer.renew(pair.other.session());
        const auto sealed_as = static_cast<sealed::Class>(kind);
        if (!pair.sealer.seal(sealed_as == sealed::Class::probe ? 0 : kFrames, sealed_as, 0, std::span(&rest, 1), datagram))
            __builtin_trap();
    }
    pair.wires.inboxes[1].push_back({2, 1, 0, std::move(datagram)});
    pair.step();
    if (!pair.core.knows(2)) __builtin_trap();  // no datagram makes it forget whom it knows
    return 0;
}
