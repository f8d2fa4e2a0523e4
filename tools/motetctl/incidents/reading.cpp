#include "tools/motetctl/incidents/reading.h"

#include <algorithm>
#include <ctime>
#include <optional>

#include "libs/base/format.h"
#include "libs/base/ids.h"
#include "tools/motetctl/fixed_words.h"
#include "tools/motetctl/incidents/old_events.h"
#include "tools/motetctl/pacemaker_xml.h"

namespace motet::ctl {
namespace {

using namespace std::string_view_literals;

// Walks through a text without keeping it. Copies of a value recurse, and an object is searched for each of its fields.
class Measure : public Json::json_sax_t {
public:
    explicit Measure(std::size_t memory) : left(memory) {}

    std::size_t left;
    std::string excess;

    bool null() override { return take(0); }
    bool boolean(bool /*value*/) override { return take(0); }
    bool number_integer(number_integer_t /*value*/) override { return take(0); }
    bool number_unsigned(number_unsigned_t /*value*/) override { return take(0); }
    bool number_float(number_float_t /*value*/, const string_t& /*text*/) override { return take(0); }
    bool binary(binary_t& /*value*/) override { return false; }
    bool string(string_t& value) override { return take(kAllocation + value.size()); }
    bool key(string_t& name) override {
        return within(++fields_.back(), kFieldsMax, " fields in one object") && take(kAllocation + name.size());
    }
    bool start_object(std::size_t /*size*/) override {
        fields_.push_back(0);
        return within(fields_.size(), kNestingMax, " levels of nesting") && take(kAllocation);
    }
    bool end_object() override { return fields_.pop_back(), true; }
    bool start_array(std::size_t size) override { return start_object(size); }
    bool end_array() override { return end_object(); }
    bool parse_error(std::size_t /*at*/, const std::string& /*token*/, const Json::exception& /*why*/) override {
        return false;
    }

private:
    static constexpr std::size_t kAllocation = 48;

    bool within(std::size_t count, std::size_t most, const char* what) {
        if (count > most) excess = formatted("it has more than {}{}", most, what);
        return count <= most;
    }
    bool take(std::size_t bytes) {
        if (bytes + sizeof(Json) <= left) return left -= bytes + sizeof(Json), true;
        excess = formatted("with it, the files would take more than {} MiB of memory", kMemoryMax >> 20);
        return false;
    }

    std::vector<std::size_t> fields_;  // of each level
};

Error too_long() { return Error{formatted("it is longer than {} MiB", kPartBytesMax >> 20)}; }

// "2000-01-31 10:00:00.123456 +01:00". Older releases of Pacemaker have no fraction, and UTC is "Z".
std::optional<std::int64_t> pacemaker_time(const std::string& text) {
    std::tm parts{}, zone{};
    const char* rest = strptime(text.c_str(), "%Y-%m-%d %H:%M:%S", &parts);
    if (rest == nullptr) return std::nullopt;
    std::int64_t ms = 0;
    if (*rest == '.')
        for (std::int64_t unit = 100; *++rest >= '0' && *rest <= '9'; unit /= 10) ms += (*rest - '0') * unit;
    if (strptime(rest, " %z", &zone) == nullptr) return std::nullopt;
    return (std::int64_t{timegm(&parts)} - zone.tm_gmtoff) * 1000 + ms;
}

}  // namespace

Result<Json> Reader::parse(std::string_view text) {
    if (text.size() > kPartBytesMax) return too_long();
    Measure measure(memory_left_);
    if (!Json::sax_parse(text, &measure))
        return measure.excess.empty() ? Result<Json>(Json(Json::value_t::discarded)) : Error{measure.excess};
    memory_left_ = measure.left;
    return Json::parse(text, nullptr, false);
}

// The history gets the events that can be read, unless a limit is passed.
Status Reader::read_events(std::string_view text, History& history) {
    Result<Json> whole = parse(text);
    if (!whole) return whole.error();
    Json list = Json::array();
    if (whole->contains("events") && (*whole)["events"].is_array()) {
        history.down = !flag_of(*whole, "running", true);
        list = std::move((*whole)["events"]);
    } else {
        for (std::size_t from = 0, end = 0; from < text.size() && list.size() <= kEventsMax; from = end + 1) {
            end = std::min(text.find('\n', from), text.size());
            if (text.find_first_not_of(" \r", from) >= end) continue;
            Result<Json> line = parse(text.substr(from, end - from));
            if (!line) return line.error();
            list.push_back(std::move(*line));
        }
    }
    if (list.size() > kEventsMax) return Error{formatted("it has more than {} events or lines", kEventsMax)};
    for (Json& event : list)
        if (event.contains("kind") || event.contains("time_ms")) add_fields(history.events.emplace_back(std::move(event)));
    if (history.events.empty())
        return Error{"it has no events, or its end is missing; give what motetctl --json events or motetctl report wrote"};
    const auto damaged = static_cast<std::int64_t>(list.size() - history.events.size());
    return damaged == 0 ? Status(Done{}) : Error{"it is damaged in " + counted(damaged, "place")};
}

Json Reader::read_object(const std::string& place, std::string_view text) {
    Result<Json> read = parse(text);
    if (!read) faults.push_back(formatted("{}: {}", place, read.error().text));
    // While Motet is down, a report has a complaint in the place of the status.
    if (read && !read->is_object() && text.starts_with('{')) faults.push_back(place + ": it is cut short or damaged");
    return read && read->is_object() ? std::move(*read) : Json::object();
}

void Reader::add_names(const Json& membership) {
    for (const Json& member : list_of(membership, "members"))
        if (names.size() < kNodesMax) names[number_of(member, "id")] = text_of(member, "name");
}

History& Reader::add(const Parts& parts, std::int64_t node) {
    History& history = histories.emplace_back(History{.node = node, .place = parts.place, .events = {}});
    if (const Status read = read_events(parts.events, history); !read)
        faults.push_back(formatted("{}: {}", parts.place, read.error().text));
    const Json membership = read_object(parts.place + ", the status", parts.status).value("membership", Json());
    add_names(membership);
    if (node == 0) {
        // Every start of motet says as which node, and so does every ring.
        for (const Json& event : history.events) node = number_of(event, "node", node);
        history.node = number_of(membership, "node", node);
    }
    history.has_pacemaker = !parts.fencing.empty();
    if (Result<std::vector<Json>> fencings = fencings_of(parts.fencing))
        history.fencings = std::move(*fencings);
    else if (history.has_pacemaker)
        faults.push_back(formatted("{}, the fencing history: {}", parts.place, fencings.error().text));
    const Json journal = read_object(parts.place + ", the journal", parts.warnings);
    for (Json& warning : list_of(journal, "warnings"))
        if (history.warnings.size() < kEventsMax) history.warnings.push_back(std::move(warning));
    return history;
}

bool Reader::add_report(const std::map<std::string, std::string_view>& files) {
    const std::size_t before = histories.size();
    std::set<std::string> folders;
    for (const auto& file : files) folders.insert(file.first.substr(0, file.first.rfind('/') + 1));
    for (const std::string& folder : folders) {
        const std::string place = folder + std::string(kPartNames[0]);
        if (!files.contains(place)) {
            faults.push_back(place + ": it is missing");
            continue;
        }
        if (histories.size() >= kNodesMax) {
            faults.push_back(formatted("{}: there are more than {} nodes", place, kNodesMax));
            return true;
        }
        const auto part = [&](std::string_view name) {
            const auto found = files.find(folder + std::string(name));
            return found == files.end() ? ""sv : found->second;
        };
        add({place, part(kPartNames[0]), part(kPartNames[1]), part(kPartNames[2]), part(kPartNames[3])});
    }
    return histories.size() > before;
}

std::vector<Json> events_of(std::string_view text) { return std::move(Reader().add({"", text}).events); }

Result<std::vector<Json>> fencings_of(std::string_view xml) {
    if (xml.size() > kPartBytesMax) return too_long();
    // libxml2 compares each attribute of an element with all others.
    for (std::size_t from = 0; from < xml.size(); from = std::min(xml.find('<', from + 1), xml.size()))
        if (std::min(xml.find('<', from + 1), xml.size()) - from > kElementBytesMax)
            return Error{formatted("it has an element of more than {} bytes", kElementBytesMax)};
    const auto events = pacemaker::read_fence_events(xml);
    if (!events) return events.error();
    std::vector<Json> out;
    for (const pacemaker::FenceEvent& event : *events) {
        const std::optional<std::int64_t> time = pacemaker_time(event.completed);
        if (!time || event.action == "on") continue;
        if (out.size() == kFencingsMax) return Error{formatted("it has more than {} fencings", kFencingsMax)};
        const bool done = event.status == "success";
        const bool confirmed = event.delegate == fixed::kConfirmedByHand;
        const std::string text = confirmed
                                     ? formatted("was told on {} that {} is off", event.origin, event.target)
                                     : formatted("{}{} ({}), for {} on {}", done ? "has fenced " : "has failed to fence ",
                                                 event.target, event.action, event.client, event.origin);
        out.push_back({{"time_ms", *time},
                       {"target", printable(event.target)},
                       {"done", done},
                       {"confirmed", confirmed},
                       {"by_hand", event.client.starts_with(fixed::kFencingByHand)},
                       {"origin", printable(event.client.starts_with(fixed::kFencer) ? event.target : event.origin)},
                       {"text", printable(text)}});
    }
    return out;
}

}  // namespace motet::ctl
