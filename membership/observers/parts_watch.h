// Tells the administrator by which links the nodes were cut into parts, and which part was chosen.
#pragma once
#include <optional>
#include <string>

#include "libs/base/time.h"
#include "membership/detector/parts.h"

namespace motet {

std::string describe(const detector::Choice& choice);

// Links come and go one by one. So a choice is told only if it has cost a member, or has lasted. Pure.
class PartsWatch {
public:
    // Both return whether told() is new.
    bool on_parting(const detector::Choice& choice);
    bool look(const detector::Choice& choice, Duration lasting, Instant now);
    // Empty once all links have been good for that time.
    const std::optional<detector::Choice>& told() const { return told_; }

private:
    std::optional<detector::Choice> told_;
    detector::Choice seen_;
    Instant seen_since_;
};

}  // namespace motet
