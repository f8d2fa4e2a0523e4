#include "membership/observers/evidence/interfaces.h"

#include <ifaddrs.h>
#include <net/if.h>

#include <condition_variable>
#include <cstring>
#include <mutex>
#include <thread>
#include <utility>

#include "libs/net/address.h"

namespace motet::evidence {
namespace {

bool has_address(const ifaddrs& entry, const transport::Address& wanted) {
    if (entry.ifa_addr == nullptr || entry.ifa_addr->sa_family != wanted.family()) return false;
    transport::Address found = wanted;
    std::memcpy(&found.storage, entry.ifa_addr, wanted.length);
    return transport::same_host(found, wanted);
}

// A network manager takes the address from an interface without a carrier, so the interface is remembered by its name.
void update(Interfaces::Link& link, const ifaddrs* list) {
    const Result<transport::Address> own = transport::parse_address(link.address, 0);
    bool found = false, running = false;
    for (const ifaddrs* at = list; own && at != nullptr && !found; at = at->ifa_next) {
        found = has_address(*at, *own);
        if (found) link.interface.assign(at->ifa_name, std::strcspn(at->ifa_name, ":"));
    }
    bool exists = false;
    for (const ifaddrs* at = list; at != nullptr; at = at->ifa_next)
        if (link.interface == at->ifa_name) exists = true, running = (at->ifa_flags & IFF_RUNNING) != 0;
    link.no_carrier = exists && !running;
    link.no_address = !link.interface.empty() && !found && !link.no_carrier;
}

}  // namespace

// The lock is never held while the kernel is asked.
struct Interfaces::Shared {
    [[noreturn]] void run() {
        std::vector<Link> links;
        for (std::unique_lock lock(mutex);;) {
            asked.wait(lock, [this] { return !question.empty(); });
            const std::vector<std::string> addresses = std::exchange(question, {});
            lock.unlock();
            links.resize(addresses.size());
            if (ifaddrs* list = nullptr; getifaddrs(&list) == 0) {
                for (std::size_t n = 0; n < links.size(); ++n) {
                    if (links[n].address != addresses[n]) links[n] = {addresses[n]};
                    update(links[n], list);
                }
                freeifaddrs(list);
            }
            lock.lock();
            answer = links;
        }
    }

    std::mutex mutex;
    std::condition_variable asked;
    std::vector<std::string> question;
    std::optional<std::vector<Link>> answer;
};

Interfaces::Interfaces() : shared_(std::make_shared<Shared>()) {}

void Interfaces::start_thread() {
    std::thread([shared = shared_] { shared->run(); }).detach();
}

void Interfaces::ask(const std::vector<std::string>& addresses) {
    if (const std::unique_lock lock(shared_->mutex, std::try_to_lock); lock) shared_->question = addresses;
    shared_->asked.notify_one();
}

std::optional<std::vector<Interfaces::Link>> Interfaces::take_answer() {
    const std::unique_lock lock(shared_->mutex, std::try_to_lock);
    return lock ? std::exchange(shared_->answer, std::nullopt) : std::nullopt;
}

}  // namespace motet::evidence
