#include "admin/answers.h"

#include <algorithm>
#include <utility>

#include "libs/loop/loop.h"
#include "libs/metrics/openmetrics.h"
#include "libs/metrics/publishers.h"
#include "libs/status/summary.h"

namespace motet::admin {
namespace {

std::int64_t age_of(std::int64_t written_ns) {
    return std::max<std::int64_t>((loop::monotonic_now() - Instant{std::max<std::int64_t>(written_ns, 0)}).ms(), 0);
}

std::string shown_name(const std::string& page) { return page == "motet" ? "supervisor" : page; }

}  // namespace

std::string section(std::string_view name, std::string_view body, std::int64_t age_ms) {
    return "section " + std::string(name) + " " + std::to_string(body.size()) + " " + std::to_string(age_ms) + "\n" +
           std::string(body) + "\n";
}

// A child's own text, as it stands on its page; whoever reads it trusts it no more than we do.
health::Answer Answers::read() {
    health::Answer all;
    for (const metrics::MappedPages::Page& page : pages_) {
        if (auto now = metrics::read_status(page.at, metrics::kStatusArea)) last_[page.name] = std::move(*now);
        const auto last = last_.find(page.name);
        all[shown_name(page.name)] =
            last == last_.end() ? health::Section() : health::Section{last->second.text, age_of(last->second.written_ns)};
    }
    for (const status::Child& child : health::read<status::Supervisor>(health::section(all, "supervisor")).children)
        if (child.pid == 0) all[child.name] = {};
    return all;
}

std::uint64_t Answers::digest() const {
    std::uint64_t sum = 0;
    for (const metrics::MappedPages::Page& page : pages_) {
        const auto status = metrics::read_status(page.at, metrics::kStatusArea);
        if (!status || age_of(status->written_ns) > health::kHangNoticeMs) continue;
        bool in_number = false;
        for (const char c : status->text) {
            const bool digit = c >= '0' && c <= '9';
            if (!digit || !in_number) sum = sum * 31 + static_cast<unsigned char>(digit ? std::min(c, '1') : c);
            in_number = digit;
        }
    }
    return sum;
}

std::string Answers::status(std::string_view request) {
    std::string out;
    for (const auto& [name, one] : read())
        if (request == "status" || name == "supervisor" || (request == "members") == (name == "membership"))
            out += section(name, one.body, one.age_ms);
    return out;
}

std::string Answers::summary() {
    const health::Answer all = read();
    const auto supervisor = health::read<status::Supervisor>(health::section(all, "supervisor"));
    const health::Diagnosis diagnosis = health::diagnose(all);
    return status::to_json(status::Summary{.release = supervisor.version,
                                           .key_fingerprint = supervisor.key_fingerprint,
                                           .config_version = supervisor.config_version,
                                           .file_changed = supervisor.file_changed.value_or(false),
                                           .key_changed = supervisor.key_changed.value_or(false),
                                           .quorate = health::flag_of(health::section(all, "quorum"), "quorate", false),
                                           .health = std::to_underlying(diagnosis.health),
                                           .troubles = {diagnosis.troubles},
                                           .restart_needed_for = supervisor.restart_needed_for});
}

std::string Answers::ignored_config() {
    const std::string warning =
        health::read<status::Supervisor>(health::section(read(), "supervisor")).ignored_config.value_or("");
    return warning.empty() ? "" : section("warning", warning);
}

std::string Answers::values() const {
    std::string out;
    for (const metrics::MappedPages::Page& page : pages_) {
        const metrics::Values values = metrics::read_values(metrics::values_area(page.at)).value_or(metrics::Values());
        std::string body;
        for (const metrics::NamedValue& value : values.all)
            if (metrics::may_publish(page.name, value.name))
                body += std::to_string(static_cast<unsigned>(value.type)) + " " + value.name + " " +
                        printable(metrics::shown(value)) + "\n";
        out += section(shown_name(page.name), body, values.written_ns == 0 ? -1 : age_of(values.written_ns));
    }
    return out;
}

}  // namespace motet::admin
