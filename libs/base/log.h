// One line per state change or decision. Programs choose once where lines go; no line is written on the
// path of a message.
#pragma once
#include <cstdint>
#include <functional>
#include <string_view>

#include "libs/base/event_fields.h"

namespace motet::log {

enum class Level : int { error = 3, warning = 4, notice = 5, info = 6, debug = 7 };  // syslog's numbers

using Sink = std::function<void(Level, std::string_view line, const EventFields&)>;

// Lines go to stderr until a sink is set. Lines above `level` (less important) are dropped.
void set_sink(Sink sink);
void set_level(Level level);
Level level();
// "error", "warning", "notice", "info", "debug" (any prefix of at least three letters); false if unknown.
bool parse_level(std::string_view name, Level& out);
const char* name(Level level);

[[gnu::format(printf, 2, 3)]] void write(Level level, const char* format, ...);

// Where in the source a line is written; in front of the line where somebody asks for it.
struct Place {
    const char* file;
    int line;
    const char* function;
};
enum Shown : unsigned { kNoPlace = 0, kFileAndLine = 1, kFunction = 2 };
// A process begins with what this variable of its environment says.
inline constexpr const char* kShownEnvironment = "MOTET_LOG_PLACES";
void show_places(unsigned shown);
unsigned shown_places();
[[gnu::format(printf, 3, 4)]] void write(const Place& place, Level level, const char* format, ...);
[[gnu::format(printf, 4, 5)]] void write(const Place& place, Level level, const EventFields& fields, const char* format, ...);

// Level and places in one number, as the supervisor tells its children. A number that makes no sense is the next one that does.
std::uint64_t packed(Level level, unsigned shown);
void take_packed(std::uint64_t both);

}  // namespace motet::log

#define MOTET_LOG(level_, ...)                                                                          \
    do {                                                                                                \
        if (static_cast<int>(::motet::log::Level::level_) <= static_cast<int>(::motet::log::level()))  \
            ::motet::log::write({__FILE__, __LINE__, __func__}, ::motet::log::Level::level_, __VA_ARGS__); \
    } while (false)

// A line that is also an event. It is passed on at every level: the supervisor keeps the event, and decides about the line.
#define MOTET_EVENT(level_, fields_, ...) ::motet::log::write({__FILE__, __LINE__, __func__}, ::motet::log::Level::level_, fields_, __VA_ARGS__)
