// Makes requests of one service as another user, and prints the error code of each reply on a line.
//
//   ask_as UID GID SERVICE STEP...
//
// A step is TYPE:HEX for a request with a reply, TYPE+HEX for one without, COUNTxTYPE:HEX for many, or `wait`, which prints
// "waiting" and goes on at the next line of the input. The first line is the outcome of the connect.
#include <grp.h>
#include <unistd.h>

#include <cstdio>
#include <iostream>
#include <string>

#include "libs/ipc/client_link.h"

using namespace motet;

namespace {

unsigned ask(ipc::ClientLink& link, std::uint16_t type, bool replies, const Bytes& payload) {
    if (!replies)
        return static_cast<unsigned>(link.post(type, static_cast<std::uint32_t>(payload.size()),
                                               [&](std::uint8_t* to) { std::copy(payload.begin(), payload.end(), to); }));
    std::uint8_t reply[8] = {};
    std::size_t got = 0;
    const ByteView pieces[] = {payload};
    const ipc::Outcome outcome = link.call(type, pieces, reply, got);
    return outcome == ipc::Outcome::ok ? Reader(reply).u32() : 1000 + static_cast<unsigned>(outcome);
}

}  // namespace

int main(int argc, char** argv) {
    if (argc < 4 || setgroups(0, nullptr) != 0 || setgid(static_cast<gid_t>(std::stoul(argv[2]))) != 0 ||
        setuid(static_cast<uid_t>(std::stoul(argv[1]))) != 0)
        return 2;
    std::unique_ptr<ipc::ClientLink> link;
    std::printf("%u\n", static_cast<unsigned>(ipc::ClientLink::connect(argv[3], 4096, link)));
    for (int i = 4; link && i < argc; ++i) {
        std::string step = argv[i];
        if (step == "wait") {
            std::cout << "waiting" << std::endl;
            std::getline(std::cin, step);
            continue;
        }
        const std::size_t times = step.find('x'), mark = step.find_first_of(":+");
        const bool many = times != std::string::npos;
        const auto type = static_cast<std::uint16_t>(std::stoul(step.substr(many ? times + 1 : 0)));
        Bytes payload;
        for (std::size_t at = mark + 1; at < step.size(); at += 2)
            payload.push_back(static_cast<std::uint8_t>(std::stoul(step.substr(at, 2), nullptr, 16)));
        for (unsigned long left = many ? std::stoul(step) : 1; left > 0; --left)
            std::printf("%u\n", ask(*link, type, step[mark] == ':', payload));
    }
    return 0;
}
