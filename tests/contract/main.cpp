// Plays the contract on all transports but RDMA, side by side. That one has a program of its own, with its own clock.
//
// transports [NAME [FIRST COUNT]]
#include <sys/wait.h>
#include <unistd.h>

#include <cstdio>
#include <cstdlib>

#include "libs/base/log.h"
#include "tests/contract/loopback.h"
#include "tests/contract/models.h"
#include "tests/seeds.h"

int main(int argc, char** argv) {
    using namespace motet::contract;
    struct Kind {
        const char* name;
        MakeRig make;
        std::uint64_t seeds;
    };
    const Kind kinds[] = {
#ifdef HAVE_KNET
        {"knet", knet, 2},
        {"knet-beside-udps", knet_beside_udps, 2},
#endif
        {"udps", udps, 2},
        {"udp", plain_udp, 2},
        {"model-of-knet", model_of_knet, 18},
        {"model-of-frames", model_of_frames, 10}};
    motet::log::set_sink([](auto&&...) {});
    int children = 0;
    for (const Kind& kind : kinds) {
        if (argc > 1 && argv[1] != std::string_view(kind.name)) continue;
        ++children;
        if (fork() != 0) continue;
        motet::tests::Seeds seeds = motet::tests::chosen_seeds(kind.seeds);
        if (argc > 3) seeds = {std::strtoull(argv[2], nullptr, 10), std::strtoull(argv[3], nullptr, 10)};
        return check(kind.name, kind.make, seeds.first, seeds.count) ? 0 : 1;
    }
    bool kept = children != 0;
    if (!kept) std::fputs("usage: transports [NAME [FIRST COUNT]]\n", stderr);
    for (int status = 0; children > 0; --children) kept &= wait(&status) > 0 && status == 0;
    return kept ? 0 : 1;
}
