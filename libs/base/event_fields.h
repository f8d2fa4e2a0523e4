// What an event says to programs, beside its text for people: motetctl decides from these fields, so that a text can be
// reworded. They travel to motet-admin as lines "name=value"; admin/event_fields.cpp lists those that it takes.
#pragma once
#include <cstdint>
#include <string>
#include <string_view>

namespace motet {

enum class EventKind : std::uint8_t { none, view, quorum, client };

class EventFields {
public:
    explicit EventFields(EventKind kind = EventKind::none) : kind_(kind) {}

    EventFields& text(std::string_view name, std::string_view value) {
        lines_.append(name).append("=").append(value.substr(0, value.find('\n'))).append("\n");
        return *this;
    }
    EventFields& number(std::string_view name, std::int64_t value) { return text(name, std::to_string(value)); }
    EventFields& flag(std::string_view name, bool value) { return number(name, value ? 1 : 0); }
    template <class Range>
    EventFields& numbers(std::string_view name, const Range& values) {
        std::string all;
        for (const auto value : values) all += (all.empty() ? "" : " ") + std::to_string(value);
        return text(name, all);
    }

    EventKind kind() const { return kind_; }
    const std::string& lines() const { return lines_; }

private:
    EventKind kind_;
    std::string lines_;
};

}  // namespace motet
