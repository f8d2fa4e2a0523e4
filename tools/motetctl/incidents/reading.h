// Reads what nodes have recorded. It may come from another site, so each text is measured before it is kept. Pure.
#pragma once
#include <string_view>

#include "libs/base/result.h"
#include "tools/motetctl/incidents/history.h"

namespace motet::ctl {

// Beyond any of these a text is refused. docs/reference/incidents.md states them.
inline constexpr std::size_t kPartBytesMax = std::size_t{4} << 20, kMemoryMax = std::size_t{512} << 20;
inline constexpr std::size_t kNestingMax = 16, kFieldsMax = 1024, kEventsMax = 16384, kFencingsMax = 1024,
                             kElementBytesMax = 8192;

// The files of one node, as a report has them. Only `events` is needed.
struct Parts {
    std::string place;  // for people
    std::string_view events, status = {}, fencing = {}, warnings = {};
};

class Reader {
public:
    std::vector<History> histories;
    Names names;
    std::vector<std::string> faults;  // a line for each thing that could not be read

    // `node`: 0 if only the parts can tell. Without a readable event, the history is empty.
    History& add(const Parts& parts, std::int64_t node = 0);
    // Each node's folder among these files of a report. Returns whether there was one.
    bool add_report(const std::map<std::string, std::string_view>& files);
    void add_names(const Json& membership);
    // A text that is no JSON gives a discarded value.
    Result<Json> parse(std::string_view text);

private:
    Status read_events(std::string_view text, History& history);
    Json read_object(const std::string& place, std::string_view text);

    std::size_t memory_left_ = kMemoryMax;
};

// Whether `why` reads a file of this name in a report.
inline constexpr std::array<std::string_view, 4> kPartNames{"events.json", "status.json", "fencing.xml", "warnings.json"};

// The events of `motetctl events`, as text of the daemon or as JSON of another motetctl; none if they are refused.
std::vector<Json> events_of(std::string_view text);
// Of what `stonith_admin --history` prints as XML.
Result<std::vector<Json>> fencings_of(std::string_view xml);

}  // namespace motet::ctl
