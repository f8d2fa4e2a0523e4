// What the transport asks of the C library: the clocks, random bytes and the interfaces of its machine.
#include <arpa/inet.h>
#include <ifaddrs.h>
#include <net/if.h>
#include <sys/random.h>

#include <cerrno>
#include <cstdio>
#include <cstdlib>
#include <ctime>
#include <new>

#include "tests/sim/fabric/model.h"

using namespace motet::sim::fabric;

namespace {

struct Interface : ifaddrs {
    sockaddr_in address{};
    std::string name;
};

}  // namespace

// NOLINTBEGIN(readability-inconsistent-declaration-parameter-name): the C library's names are reserved
int clock_gettime(clockid_t /*clock*/, timespec* time) noexcept {
    *time = {world().now.ns / 1'000'000'000, world().now.ns % 1'000'000'000};
    return 0;
}

ssize_t getrandom(void* buffer, std::size_t size, unsigned /*flags*/) {
    for (std::size_t i = 0; i < size; ++i) static_cast<std::uint8_t*>(buffer)[i] = world().chance.below(256);
    return static_cast<ssize_t>(size);
}

int getifaddrs(ifaddrs** list) noexcept {
    *list = nullptr;
    for (const Port& port : world().current->ports) {
        if (!port.has_address || !port.device->present) continue;
        auto* const one = new (std::nothrow) Interface{};
        if (one == nullptr) std::abort();
        one->name = std::to_string(port.interface);
        one->address.sin_family = AF_INET;
        inet_pton(AF_INET, port.address.c_str(), &one->address.sin_addr);
        one->ifa_name = one->name.data();
        one->ifa_addr = reinterpret_cast<sockaddr*>(&one->address);
        one->ifa_next = std::exchange(*list, one);
    }
    return 0;
}

void freeifaddrs(ifaddrs* list) noexcept {
    while (list != nullptr) delete static_cast<Interface*>(std::exchange(list, list->ifa_next));
}

unsigned if_nametoindex(const char* name) noexcept { return std::atoi(name); }

char* if_indextoname(unsigned index, char name[IF_NAMESIZE]) noexcept {
    for (const Port& port : world().current->ports)
        if (port.interface == index || port.spare_interface == index)
            return std::snprintf(name, IF_NAMESIZE, "%u", index), name;
    errno = ENXIO;
    return nullptr;
}
// NOLINTEND(readability-inconsistent-declaration-parameter-name)
