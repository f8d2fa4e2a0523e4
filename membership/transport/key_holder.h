// The keys of a transport. KeyChange decides when each step is taken.
#pragma once
#include <string>

#include "libs/base/result.h"

namespace motet::transport {

// Names as in the configuration; "none" and "none": in clear.
struct Crypto {
    std::string model = "nss", cipher = "none", hash = "none";  // an empty model: the faster one
    bool on() const { return cipher != "none" || hash != "none"; }
    bool operator==(const Crypto&) const = default;
};

// A change of key, cipher or hash has three steps, each of which every node must have made before any node makes the next.
// From the first to the third, packets under the old and the new key are accepted. From the second on, the new one is sent
// with. A step out of turn is an error, and after an error nothing has changed.
class KeyHolder {
public:
    virtual ~KeyHolder() = default;
    // The descriptor of the key stays the caller's. It is not needed when the packets are to travel in clear.
    virtual Status install_key(const Crypto& crypto, int key) = 0;
    virtual Status use_installed_key() = 0;
    // Also takes back an installed key that was not switched to. With a single key it does nothing.
    virtual Status forget_old_key() = 0;
};

}  // namespace motet::transport
