// How far a change of the cluster's key has come on this node, whatever its transport.
//
// The worker of cfg asks for each step. If it is late or has lost its state, the other nodes go on without its report and
// would never hear this node again, so a timer asks too. Whoever comes second finds the step done, and changes nothing.
#pragma once
#include <algorithm>
#include <cstdint>

#include "libs/base/log.h"
#include "libs/base/time.h"
#include "membership/transport/key_holder.h"

namespace motet::transport {

class KeyChange {
public:
    // The other nodes wait so long for a report. A ring that stands still for T must not be overtaken either.
    static constexpr Duration kWait = seconds(15);

    explicit KeyChange(KeyHolder& keys) : keys_(keys) {}

    // The ring has agreed on this key, so no member needs the one before the last any more. `timeout` is T.
    Status install(const Crypto& crypto, int key, Instant now, Duration timeout) {
        forget_old_key(now);
        Status installed = keys_.install_key(crypto, key);
        if (!installed) return installed;
        wait_ = std::max(kWait, timeout);
        enter(Step::installed, now + wait_);
        return installed;
    }
    // The rest of the configuration that came with the key cannot be put into force.
    void take_back() {
        if (step_ == Step::installed && keys_.forget_old_key()) enter(Step::settled, kNever);
    }

    void use_new_key(Instant now) {
        if (step_ != Step::installed || !is_done(keys_.use_installed_key(), now)) return;
        // The others may wait in both of their phases before they all send with the new key.
        enter(Step::switched, now + wait_ * 3);
        MOTET_LOG(notice, "the new key is used for sending, the old one is accepted too");
    }
    void forget_old_key(Instant now) {
        use_new_key(now);  // A late worker may have asked for that before the key was here.
        if (step_ != Step::switched || !is_done(keys_.forget_old_key(), now)) return;
        enter(Step::settled, kNever);
        MOTET_LOG(notice, "the old key is forgotten");
    }

    Instant deadline() const { return deadline_; }
    void on_time(Instant now) {
        if (now < deadline_) return;
        step_ == Step::installed ? use_new_key(now) : forget_old_key(now);
    }

private:
    enum class Step : std::uint8_t { settled, installed, switched };

    void enter(Step step, Instant deadline) {
        step_ = step;
        deadline_ = deadline;
    }
    // A step that has failed is tried again.
    bool is_done(const Status& status, Instant now) {
        if (status) return true;
        MOTET_LOG(error, "change of the key: %s", status.error().text.c_str());
        deadline_ = now + wait_;
        return false;
    }

    KeyHolder& keys_;
    Step step_ = Step::settled;
    Duration wait_ = kWait;
    Instant deadline_ = kNever;
};

}  // namespace motet::transport
