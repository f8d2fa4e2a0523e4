// The keys of a simulated transport. A key is a number, which stands in the place of its descriptor. Like the real
// transports, it refuses a step out of turn.
#pragma once
#include <cstdint>
#include <string>
#include <utility>

#include "membership/transport/key_holder.h"

namespace motet::sim {

class KeySlots final : public transport::KeyHolder {
public:
    explicit KeySlots(std::uint32_t key) : sends_(key) {}

    Status install_key(const transport::Crypto&, int key) override {
        if (other_ != 0) return refuse();
        other_ = static_cast<std::uint32_t>(key);
        other_is_newer_ = true;
        return Done{};
    }
    Status use_installed_key() override {
        if (!std::exchange(other_is_newer_, false)) return refuse();
        std::swap(sends_, other_);
        return Done{};
    }
    Status forget_old_key() override {
        other_ = 0;
        other_is_newer_ = false;
        return Done{};
    }

    std::uint32_t sends() const { return sends_; }
    bool accepts(std::uint32_t key) const { return key == sends_ || (key == other_ && other_ != 0); }
    bool holds_only(std::uint32_t key) const { return sends_ == key && other_ == 0; }
    unsigned refusals() const { return refusals_; }
    std::string describe() const {
        return "sends with " + std::to_string(sends_) + " also accepts " + std::to_string(other_);
    }

private:
    Status refuse() {
        ++refusals_;
        return error("this step of the change of the key is out of turn");
    }

    std::uint32_t sends_, other_ = 0;  // 0: none
    bool other_is_newer_ = false;
    unsigned refusals_ = 0;
};

}  // namespace motet::sim
