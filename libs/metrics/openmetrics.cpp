// The rules of the names stand in openmetrics.h.
#include "libs/metrics/openmetrics.h"

#include <array>
#include <cstdio>
#include <cstdlib>
#include <cstring>

#include "libs/base/text.h"

namespace motet::metrics {
namespace {

using Labels = std::vector<std::pair<std::string, std::string>>;

bool digits(std::string_view text) {
    return !text.empty() && text.find_first_not_of("0123456789") == text.npos;
}

// "node2" with "node": "2".
bool numbered(std::string_view word, std::string_view name, std::string& number) {
    if (!word.starts_with(name) || !digits(word.substr(name.size()))) return false;
    number = word.substr(name.size());
    return true;
}

// Letters, digits and underscores, not beginning with a digit.
std::string metric_word(std::string_view word) {
    std::string out;
    for (const char c : word) out += (c >= 'a' && c <= 'z') || (c >= 'A' && c <= 'Z') || (c >= '0' && c <= '9') ? c : '_';
    return out;
}

std::string escaped(std::string_view text) {
    std::string out;
    for (const char c : printable_lines(text)) {
        if (c == '\\' || c == '"') out += '\\';
        if (c == '\n') out += "\\n";
        else out += c;
    }
    return out;
}

// What stands for one thing out of many becomes a label, the rest the name.
std::string name_of(const std::vector<std::string>& words, Labels& labels) {
    std::string out = "motet", number;
    for (std::size_t i = 0; i < words.size(); ++i) {
        const std::string_view before = i > 0 ? std::string_view(words[i - 1]) : "";
        if (words[i] == "stats" && i == 0) continue;
        if (numbered(words[i], "node", number) && before == "knet") labels.emplace_back("node", number);
        else if (numbered(words[i], "link", number)) labels.emplace_back("link", number);
        else if (before == "worker" && i + 1 < words.size()) labels.emplace_back("worker", words[i]);
        else if (before == "services" && i + 1 < words.size()) labels.emplace_back("service", words[i]);
        else if (before == "members" && digits(words[i])) labels.emplace_back("node", words[i]);
        else if (numbered(words[i], "service", number) && before == "ipcs") labels.emplace_back("service", number), labels.emplace_back("pid", i + 1 < words.size() ? words[i + 1] : ""),
            labels.emplace_back("connection", i + 2 < words.size() ? words[i + 2] : ""), out += "_connection", i += 2;
        else if (digits(words[i])) labels.emplace_back("number", words[i]);
        else out += "_" + metric_word(words[i]);
    }
    return out;
}

// Corosync's 64-bit statistics count, but for these.
bool is_counter(std::string_view key, ValueType type) {
    if (type != ValueType::u64 || !(key.starts_with("stats.") || key.starts_with("runtime.services."))) return false;
    constexpr std::array<std::string_view, 17> kGauges{"time_since_token_last_received", "_time_min", "_time_max", "_time_ave", "uptime", "active", "ring_used", "timestamp",
                                                       "schedmiss", "queued", "backlog", "latency", "rss", "clients", "config_version", "_bytes_used", "_age"};
    for (const std::string_view word : kGauges)
        if (key.find(word) != key.npos) return false;
    return true;
}

// The same value as the specification wants it: in seconds or bytes, and counters as counters.
struct Standard {
    std::string_view end;      // of the key
    std::string_view name;     // in its place; a complete one begins with motet_
    double factor = 1;
    bool counter = false;
};
constexpr std::array kStandards{
    Standard{".latency_ave", "latency_average_seconds", 1e-6},
    Standard{".latency_min", "latency_min_seconds", 1e-6},
    Standard{".latency_max", "latency_max_seconds", 1e-6},
    Standard{".latency_samples", "latency_measurements", 1, true},
    Standard{".up_count", "ups", 1, true},
    Standard{".down_count", "downs", 1, true},
    Standard{".tx_data_errors", "tx_data_failures", 1, true},
    Standard{".tx_ping_errors", "tx_ping_failures", 1, true},
    Standard{".tx_pong_errors", "tx_pong_failures", 1, true},
    Standard{".tx_pmtu_errors", "tx_pmtu_failures", 1, true},
    Standard{".tx_data_retries", "tx_data_repetitions", 1, true},
    Standard{".tx_ping_retries", "tx_ping_repetitions", 1, true},
    Standard{".tx_pong_retries", "tx_pong_repetitions", 1, true},
    Standard{".tx_pmtu_retries", "tx_pmtu_repetitions", 1, true},
    Standard{".mtu", "mtu_bytes"},
    Standard{".time_since_token_last_received", "token_age_seconds", 1e-3},
    Standard{".mtt_rx_token", "token_interval_seconds", 1e-3},
    Standard{".msg_queue_avail", "msg_queue_available_bytes", 1024},
    Standard{".totem.bytes_sent", "sent_bytes", 1, true},
    Standard{".totem.bytes_received", "received_bytes", 1, true},
    Standard{".timestamp", "timestamp_seconds", 1e-3},
    Standard{".delay", "delay_seconds", 1e-3},
    Standard{".uptime", "uptime_seconds"},
    Standard{".ring_used", "ring_used_bytes"},
    Standard{".last_updated", "last_updated_seconds", 1e-9},
    Standard{".poll_period", "poll_period_seconds", 1e-3},
    Standard{"stats.worker.quorum.quorate", "motet_quorum_quorate"},
    Standard{"stats.worker.quorum.members", "motet_quorum_members"},
    Standard{"stats.worker.quorum.nodes_listed", "motet_quorum_nodes_listed"},
    Standard{"stats.worker.quorum.witness_alive", "motet_quorum_witness_alive"},
    Standard{"stats.worker.quorum.device_alive", "motet_quorum_device_alive"},
    Standard{"stats.worker.quorum.files_differing", "motet_files_differing"},
    Standard{"stats.worker.quorum.votes", "motet_quorum_votes"},
    Standard{"stats.worker.quorum.votes_expected", "motet_quorum_votes_expected"},
    Standard{"stats.worker.quorum.votes_needed", "motet_quorum_votes_needed"},
};

std::string times(std::string_view value, double factor) {
    if (factor == 1) return std::string(value);
    char text[64];
    std::snprintf(text, sizeof text, "%.15g", std::strtod(std::string(value).c_str(), nullptr) * factor);
    return text;
}

// Families with a unit end in it.
std::string_view unit_of(std::string_view family) {
    for (const std::string_view unit : {std::string_view("seconds"), std::string_view("bytes")})
        if (family.ends_with(unit) && family.size() > unit.size() && family[family.size() - unit.size() - 1] == '_') return unit;
    return {};
}

}  // namespace

std::string shown(const NamedValue& value) {
    const auto integer = [&](auto zero) {
        auto n = zero;
        std::memcpy(&n, value.bytes.data(), std::min(sizeof n, value.bytes.size()));
        return n;
    };
    char text[64] = "";
    switch (value.type) {
        case ValueType::i8: return std::to_string(integer(std::int8_t{}));
        case ValueType::u8: return std::to_string(integer(std::uint8_t{}));
        case ValueType::i16: return std::to_string(integer(std::int16_t{}));
        case ValueType::u16: return std::to_string(integer(std::uint16_t{}));
        case ValueType::i32: return std::to_string(integer(std::int32_t{}));
        case ValueType::u32: return std::to_string(integer(std::uint32_t{}));
        case ValueType::i64: return std::to_string(integer(std::int64_t{}));
        case ValueType::u64: return std::to_string(integer(std::uint64_t{}));
        case ValueType::f32: std::snprintf(text, sizeof text, "%.9g", static_cast<double>(integer(float{}))); return text;
        case ValueType::f64: std::snprintf(text, sizeof text, "%.17g", integer(double{})); return text;
        case ValueType::text: return value.bytes;
    }
    return {};
}

void OpenMetrics::sample(const std::string& name, const std::string& help, bool counter, const Labels& labels, std::string_view value) {
    Family& family = families_[name];
    if (family.samples.empty()) family.help = help, family.counter = counter;
    std::string line = name + (family.counter ? "_total" : "");
    for (std::size_t i = 0; i < labels.size(); ++i) line += (i == 0 ? "{" : ",") + labels[i].first + "=\"" + escaped(labels[i].second) + "\"";
    if (!labels.empty()) line += "}";
    if (!family.known.insert(line).second) return;
    family.samples.push_back(line + " " + std::string(value) + "\n");
}

void OpenMetrics::add(std::string_view key, ValueType type, std::string_view value) {
    if (key == "stats.worker.admin.health" || key == "stats.worker.motet-admin.health") {
        health_ = fresh_ ? value : "3";
        return;
    }
    std::vector<std::string> words = split(key, '.');
    if (key.ends_with('.')) words.pop_back();
    if (key.starts_with("stats.worker.admin.health_") || key.starts_with("stats.worker.motet-admin.health_")) {
        const std::string& last = words.back();
        if (key.find(".health_unseen.") != key.npos)
            gauge("motet_health_unseen", "1 for each part that only motetctl health can check.", {{"part", last}}, "1");
        else if (fresh_)
            gauge("motet_health_message", "1 for each present message of Health; see motetctl explain.",
                  {{"name", last}, {"severity", value == "2" ? "critical" : "warning"}}, "1");
        return;
    }
    Labels labels;
    const std::string name = name_of(words, labels);
    std::string pattern;
    for (const std::string_view word : words) {
        std::string number;
        const bool one = digits(word) || numbered(word, "node", number) || numbered(word, "link", number);
        pattern += (pattern.empty() ? "" : ".") + (one && !number.empty() ? std::string(word.substr(0, word.size() - number.size())) + "N" : one ? "N" : std::string(word));
    }
    if (type == ValueType::text) {
        labels.emplace_back("value", value);
        return sample(name + "_info", "Text of " + pattern + ".", false, labels, "1");
    }
    const std::string help = "Value of " + pattern + ".";
    sample(name, help, is_counter(key, type), labels, value);
    for (const Standard& one : kStandards) {
        if (!key.ends_with(one.end)) continue;
        if (one.name.starts_with("motet_")) return sample(std::string(one.name), help, one.counter, {}, value);
        return sample(name.substr(0, name.rfind('_' + metric_word(words.back())) + 1) + std::string(one.name), help, one.counter, labels, times(value, one.factor));
    }
}

void OpenMetrics::gauge(const std::string& name, const std::string& help, Labels labels, std::string_view value) {
    sample(name, help, false, labels, value);
}

void OpenMetrics::process(std::string_view process_name, std::int64_t age_ms) {
    constexpr std::int64_t kFreshMs = 3000;   // a process publishes at least once a second
    fresh_ = age_ms >= 0 && age_ms <= kFreshMs;
    gauge("motet_process_up", "1 while the process has published its values within 3 s.", {{"process", std::string(process_name)}},
          fresh_ ? "1" : "0");
}

std::string OpenMetrics::text() const {
    std::string out;
    OpenMetrics all = *this;
    if (!health_.empty())
        all.gauge("motet_health", "As the exit status of motetctl health: 0 good, 1 warning, 2 critical, 3 unknown.", {}, health_);
    for (const auto& [name, family] : all.families_) {
        out += "# TYPE " + name + (family.counter ? " counter" : " gauge") + "\n";
        if (const std::string_view unit = unit_of(name); !unit.empty()) out += "# UNIT " + name + " " + std::string(unit) + "\n";
        out += "# HELP " + name + " " + escaped(family.help) + "\n";
        for (const std::string& line : family.samples) out += line;
    }
    return out + "# EOF\n";
}

}  // namespace motet::metrics
