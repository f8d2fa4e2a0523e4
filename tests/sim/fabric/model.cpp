#include "tests/sim/fabric/model.h"

#include <fcntl.h>
#include <poll.h>

#include <algorithm>
#include <array>
#include <cerrno>

#include "libs/base/assert.h"

namespace motet::sim::fabric {
namespace {

World* g_world = nullptr;

}  // namespace

Descriptor::Descriptor() : machine_(world().current) {
    std::array<int, 2> ends{};
    MOTET_ASSERT(::pipe2(ends.data(), O_CLOEXEC) == 0);
    fd_ = ends[0];
    writer_ = UniqueFd(ends[1]);
}

bool Descriptor::is_open() const {
    pollfd end{writer_.get(), 0, 0};
    return ::poll(&end, 1, 0) == 0;
}

void Descriptor::set_readable(bool readable) {
    if (std::exchange(readable_, readable) == readable) return;
    char byte = 0;
    MOTET_ASSERT((readable ? ::write(writer_.get(), &byte, 1) : ::read(fd_, &byte, 1)) == 1);
    machine_->signalled |= readable;
}

void Descriptor::read_nothing() {
    nonblocking_ = nonblocking_ || (::fcntl(fd_, F_GETFL) & O_NONBLOCK) != 0;
    if (!nonblocking_) world().fail("No waiting: a descriptor is read that blocks");
    errno = EAGAIN;
}

bool Device::is_held() const {
    return std::ranges::any_of(contexts,
                               [](const Context* one) { return one->commands.is_open() || one->events.is_open(); });
}

// Every context of the device gets it, whichever port its owner uses.
void Port::raise(ibv_event_type event) const {
    ibv_async_event raised{};
    raised.event_type = event;
    raised.element.port_num = number;
    if (device->present)
        for (Context* context : device->contexts) context->events.push(raised);
}

World::World(std::uint64_t seed) : chance(seed, 1) { g_world = this; }

World::~World() { g_world = nullptr; }

World& world() { return *g_world; }

void World::step() {
    const auto first = agenda_.extract(agenda_.begin());
    now = std::max(now, first.key());
    first.mapped()();
}

void World::fail(const std::string& what) {
    if (failure.empty()) failure = what + ", at " + std::to_string(now.ns / 1'000'000) + " ms";
}

Port* World::port_at(unsigned link, std::uint16_t lid) {
    for (Machine& machine : machines)
        if (machine.ports[link].lid == lid) return &machine.ports[link];
    return nullptr;
}

Port* World::port_of(unsigned link, const std::string& address) {
    for (Machine& machine : machines)
        if (Port& port = machine.ports[link]; port.address == address && port.has_address && port.device->present)
            return &port;
    return nullptr;
}

}  // namespace motet::sim::fabric
