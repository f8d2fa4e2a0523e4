#include "libs/base/log.h"

#include <algorithm>
#include <cstdarg>
#include <cstdio>
#include <cstdlib>
#include <string>

namespace motet::log {
namespace {
Sink g_sink;
Level g_level = Level::notice;
constexpr std::size_t kLineMax = 2048;  // longer lines are cut

unsigned from_environment() {
    const char* const given = std::getenv(kShownEnvironment);
    return given != nullptr ? static_cast<unsigned>(std::atoi(given)) & (kFileAndLine | kFunction) : kNoPlace;
}
unsigned g_shown = from_environment();
}  // namespace

void set_sink(Sink sink) { g_sink = std::move(sink); }
void set_level(Level level) { g_level = level; }
Level level() { return g_level; }

const char* name(Level level) {
    switch (level) {
        case Level::error: return "error";
        case Level::warning: return "warning";
        case Level::notice: return "notice";
        case Level::info: return "info";
        case Level::debug: return "debug";
    }
    return "notice";
}

bool parse_level(std::string_view text, Level& out) {
    if (text.size() < 3) return false;
    for (const Level level : {Level::error, Level::warning, Level::notice, Level::info, Level::debug}) {
        if (std::string_view(name(level)).starts_with(text)) {
            out = level;
            return true;
        }
    }
    return false;
}

namespace {

void hand_on(Level level, const char* line, const EventFields& fields = EventFields()) {
    if (g_sink) return g_sink(level, line, fields);
    std::fprintf(stderr, "%-7s %s\n", name(level), line);
}

}  // namespace

void write(Level level, const char* format, ...) {
    char line[kLineMax];
    va_list args;
    va_start(args, format);
    std::vsnprintf(line, sizeof line, format, args);
    va_end(args);
    hand_on(level, line);
}

static void write_at(const Place& place, Level level, const EventFields& fields, const char* format, va_list args) {
    char line[kLineMax];
    std::size_t begin = 0;
    const auto put = [&](int size) { begin = std::min(begin + static_cast<std::size_t>(std::max(size, 0)), sizeof line / 2); };
    if ((g_shown & kFileAndLine) != 0) put(std::snprintf(line, sizeof line / 2, "%s:%d ", place.file, place.line));
    if ((g_shown & kFunction) != 0) put(std::snprintf(line + begin, sizeof line / 2 - begin, "%s() ", place.function));
    std::vsnprintf(line + begin, sizeof line - begin, format, args);
    hand_on(level, line, fields);
}

void write(const Place& place, Level level, const char* format, ...) {
    va_list args;
    va_start(args, format);
    write_at(place, level, EventFields(), format, args);
    va_end(args);
}

void write(const Place& place, Level level, const EventFields& fields, const char* format, ...) {
    va_list args;
    va_start(args, format);
    write_at(place, level, fields, format, args);
    va_end(args);
}

void show_places(unsigned shown) { g_shown = shown & (kFileAndLine | kFunction); }

unsigned shown_places() { return g_shown; }

std::uint64_t packed(Level level, unsigned shown) { return static_cast<std::uint64_t>(level) | std::uint64_t{shown} << 8; }

void take_packed(std::uint64_t both) {
    set_level(static_cast<Level>(std::clamp<std::uint64_t>(both & 0xff, static_cast<std::uint64_t>(Level::error), static_cast<std::uint64_t>(Level::debug))));
    show_places(static_cast<unsigned>(both >> 8));
}

}  // namespace motet::log
