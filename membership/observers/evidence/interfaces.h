// Whether the interfaces of this node's links have their carrier and their address. A thread asks the kernel, whose answer
// can take seconds while a driver resets its adapter. That thread sleeps until it is asked.
#pragma once
#include <cstdint>
#include <memory>
#include <optional>
#include <string>
#include <vector>

namespace motet::evidence {

class Interfaces {
public:
    struct Link {
        std::string address;
        std::string interface = {};  // that has last had the address; empty: none ever had
        bool no_carrier = false, no_address = false;
    };

    Interfaces();
    // Before the sandbox.
    void start_thread();
    // Neither of these waits. `addresses` and the result go by the number of the link.
    void ask(const std::vector<std::string>& addresses);
    std::optional<std::vector<Link>> take_answer();

private:
    struct Shared;
    std::shared_ptr<Shared> shared_;
};

}  // namespace motet::evidence
