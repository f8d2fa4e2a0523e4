// Machines, adapters and subnets on virtual time. rdmacm.cpp and ibverbs.cpp show them to the transport as the two
// libraries would. README.md names the source of each behaviour.
#pragma once
#include <infiniband/verbs.h>
#include <rdma/rdma_cma.h>

#include <deque>
#include <functional>
#include <map>
#include <memory>
#include <optional>
#include <set>
#include <string>
#include <vector>

#include "libs/base/bytes.h"
#include "libs/base/ids.h"
#include "libs/base/time.h"
#include "libs/base/unique_fd.h"
#include "tests/sim/prng.h"

namespace motet::sim::fabric {

struct Machine;
struct Context;
struct QueuePair;
struct Id;

// The kernel's end of a descriptor. It is a pipe, so that the transport's own epoll works, and so that a close shows.
class Descriptor {
public:
    Descriptor();
    // It belongs to the object of the library.
    int fd() const { return fd_; }
    bool is_open() const;

protected:
    void set_readable(bool readable);
    void read_nothing();

private:
    int fd_ = -1;
    UniqueFd writer_;
    Machine* machine_;
    bool readable_ = false, nonblocking_ = false;
};

template <class Event>
class Events : public Descriptor {
public:
    void push(Event event) { events_.push_back(std::move(event)), set_readable(true); }
    std::optional<Event> pop() {
        if (events_.empty()) return read_nothing(), std::nullopt;
        Event first = std::move(events_.front());
        events_.pop_front();
        set_readable(!events_.empty());
        return first;
    }
    template <class Predicate>
    void erase_if(Predicate which) {
        std::erase_if(events_, which);
        set_readable(!events_.empty());
    }

private:
    std::deque<Event> events_;
};

// One life of an adapter: after a removal it comes back as another.
struct Device : ibv_device {
    Machine* machine = nullptr;
    bool present = true;
    std::set<Context*> contexts;
    // Of a driver that cannot revoke it: the removal waits for this.
    bool is_held() const;
};

struct Context : ibv_context {
    Descriptor commands;
    Events<ibv_async_event> events;
    int objects = 0;
    Device& adapter() const { return *static_cast<Device*>(device); }
};

struct Port {
    Machine* machine = nullptr;
    Device* device = nullptr;
    std::uint8_t number = 1;
    unsigned link = 0;
    std::string address;
    bool active = true, has_address = true, cut = false, hangs = false;
    bool in_group = false;  // as the switches have it
    bool joins = false;     // the kernel has asked the manager for that
    std::uint16_t lid = 0;  // or MAC
    std::uint16_t pkey_index = 0;
    std::uint8_t gid_index = 0;
    unsigned interface = 0, spare_interface = 0;  // only the first has the address
    std::set<QueuePair*> queue_pairs;
    std::set<Id*> ids;
    std::vector<std::function<void()>> held_sends;
    std::map<NodeId, Instant> got_from;  // a datagram that was sent to this port alone

    bool forwards() const { return device->present && active && !cut; }
    void raise(ibv_event_type event) const;
};

struct Subnet {
    bool manager_answers = true;
    Duration latency = microseconds(200);  // of its answers
    std::uint16_t group_lid = 0xC000;
};

struct Machine {
    NodeId id = 0;
    std::deque<Device> devices;
    std::deque<Port> ports;  // by link
    bool signalled = false;  // a descriptor has become readable
    // What librdmacm keeps in the process: a context for each device, and how many identifiers use it.
    struct Shared {
        Context* context = nullptr;
        int ids = 0;
        bool dead = false;
    };
    std::map<Device*, Shared> shared;
    int channels = 0;
};

class World {
public:
    explicit World(std::uint64_t seed);
    ~World();
    World(const World&) = delete;
    World& operator=(const World&) = delete;

    void after(Duration delay, std::function<void()> action) { agenda_.emplace(now + delay, std::move(action)); }
    Instant next() const { return agenda_.empty() ? kNever : agenda_.begin()->first; }
    void step();
    // Only the first one is kept.
    void fail(const std::string& what);

    Duration hop() { return microseconds(chance.between(5, 60)); }
    Port* port_at(unsigned link, std::uint16_t lid);
    Port* port_of(unsigned link, const std::string& address);
    bool manages(const Port& port) const { return port.forwards() && (roce || subnets[port.link].manager_answers); }

    Prng chance;
    Instant now = Instant{} + seconds(1000);
    bool roce = false;
    std::deque<Machine> machines;
    std::vector<Subnet> subnets;
    Machine* current = nullptr;   // whose process runs
    std::uint32_t numbers = 100;  // for LIDs, queue pairs and interfaces
    std::string failure;

private:
    std::multimap<Instant, std::function<void()>> agenda_;
};

// The libraries have no place for it in their arguments.
World& world();

// rdmacm.cpp: what the kernel tells the identifiers of a port.
void tell_removal(Port& port);
void tell_bond_failover(Port& port);
void end_memberships(Port& port);
void end_process(Machine& machine);

}  // namespace motet::sim::fabric
