#include "admin/event_fields.h"

#include <algorithm>
#include <charconv>
#include <optional>
#include <string>
#include <vector>

#include "libs/base/ids.h"

namespace motet::admin {
namespace {

constexpr std::size_t kTextMax = 448;  // of a field; a longer one is cut

enum class Type : std::uint8_t { text, number, flag, numbers };

struct Field {  // NOLINT(clang-analyzer-optin.performance.Padding): in the order in which the table reads
    EventKind kind;
    std::string_view name;
    Type type;
};

// Their meaning stands in motetctl-json(5).
constexpr Field kFields[] = {
    {EventKind::view, "ring", Type::text},
    {EventKind::view, "members", Type::numbers},
    {EventKind::view, "joined", Type::numbers},
    {EventKind::view, "left", Type::numbers},
    {EventKind::view, "silent_ms", Type::numbers},
    {EventKind::view, "announced", Type::flag},
    {EventKind::view, "stepped_aside", Type::number},
    {EventKind::view, "chosen", Type::numbers},
    {EventKind::view, "bad_links", Type::numbers},
    {EventKind::view, "waits_for", Type::number},
    {EventKind::view, "wait_ms", Type::number},
    {EventKind::view, "reason", Type::text},
    {EventKind::view, "reason_name", Type::text},
    {EventKind::view, "saw", Type::text},
    {EventKind::view, "node", Type::number},
    {EventKind::view, "timeout_ms", Type::number},
    {EventKind::view, "settings", Type::number},
    {EventKind::view, "lasted_ms", Type::number},
    {EventKind::view, "late_ms", Type::number},
    {EventKind::view, "loss_permille", Type::number},
    {EventKind::view, "round_trip_ms", Type::number},
    {EventKind::view, "send_errno", Type::number},
    {EventKind::view, "multicast", Type::flag},
    {EventKind::view, "no_witness", Type::flag},
    {EventKind::view, "peers", Type::numbers},
    {EventKind::view, "silent", Type::numbers},
    {EventKind::view, "unanswering", Type::numbers},
    {EventKind::view, "lossy", Type::numbers},
    {EventKind::view, "faded", Type::numbers},
    {EventKind::view, "message_missed", Type::flag},
    {EventKind::view, "refused", Type::numbers},
    {EventKind::view, "unwatched", Type::numbers},
    {EventKind::view, "links", Type::numbers},
    {EventKind::view, "down_before", Type::numbers},
    {EventKind::view, "no_carrier", Type::numbers},
    {EventKind::view, "no_address", Type::numbers},
    {EventKind::quorum, "quorate", Type::flag},
    {EventKind::quorum, "reason", Type::text},
    {EventKind::quorum, "reason_name", Type::text},
    {EventKind::quorum, "membership_hangs", Type::flag},
    {EventKind::client, "client_pid", Type::number},
};

std::optional<std::string_view> value_of(std::string_view lines, std::string_view name) {
    for (std::size_t end = 0; (end = lines.find('\n')) != std::string_view::npos; lines.remove_prefix(end + 1))
        if (lines.starts_with(name) && lines[name.size()] == '=')
            return lines.substr(name.size() + 1, end - name.size() - 1);
    return std::nullopt;
}

// At most one for each node.
std::optional<std::vector<std::int64_t>> numbers_in(std::string_view text) {
    std::vector<std::int64_t> numbers;
    while (!text.empty()) {
        const std::string_view word = text.substr(0, text.find(' '));
        std::int64_t number = 0;
        const auto [end, error] = std::from_chars(word.begin(), word.end(), number);
        if (error != std::errc() || end != word.end() || numbers.size() == kNodesMax) return std::nullopt;
        numbers.push_back(number);
        text.remove_prefix(std::min(word.size() + 1, text.size()));
    }
    return numbers;
}

void write_field(JsonWriter& out, const Field& field, std::string_view value) {
    if (field.type == Type::text) return void(out.key(field.name).value(value, kTextMax));
    const auto numbers = numbers_in(value);
    if (!numbers) return;
    if (field.type == Type::numbers) out.list(field.name, *numbers);
    if (field.type == Type::number && numbers->size() == 1) out.field(field.name, numbers->front());
    if (field.type == Type::flag && numbers->size() == 1) out.field(field.name, numbers->front() != 0);
}

}  // namespace

std::string_view name(EventKind kind, std::string_view lines) {
    switch (kind) {
        case EventKind::view: return value_of(lines, "saw") ? "evidence" : "view";
        case EventKind::quorum: return "quorum";
        case EventKind::client: return "client";
        case EventKind::none: break;
    }
    return "log";
}

void write_fields(JsonWriter& out, EventKind kind, std::string_view lines) {
    for (const Field& field : kFields)
        if (const auto value = value_of(lines, field.name); value && field.kind == kind) write_field(out, field, *value);
}

}  // namespace motet::admin
