// The sections, and the few functions that read the table of keys.
#include "libs/config/schema.h"

#include <algorithm>
#include <array>
#include <vector>

#include "libs/base/text.h"
#include "libs/config/dscp.h"

namespace motet::config {
namespace {

using namespace table;

constexpr Section kSections[] = {
    {"", "", false, "Keys outside every section."},
    {"totem", "totem", false, "The ring: who may speak, how, and how long to wait for whom."},
    {"totem.interface", "totem.interface", true, "Tuning of one link, found by its number. Links themselves come from the addresses in the nodelist."},
    {"totem.interface.member", "totem.interface.member", true, "Member addresses as old udpu files listed them."},
    {"nodelist.node", "nodelist", true, "The nodes of the cluster."},
    {"quorum", "quorum", false, "Votes, and when a part of the cluster may go on alone."},
    {"quorum.witness", "quorum.witness", false, "A voter outside the ring, see motet-witness(8); Motet's own. It overrides two_node and auto_tie_breaker."},
    {"quorum.device", "quorum.device", false, "A quorum device."},
    {"quorum.device.net", "quorum.device.net", false, "Settings read by the quorum device of model net."},
    {"quorum.device.heuristics", "quorum.device.heuristics", false, "Settings read by the quorum device."},
    {"logging", "logging", false, "Where log lines go and how many."},
    {"logging.logger_subsys", "logging.logger_subsys", true, "The same for one subsystem only."},
    {"system", "system", false, "How the processes run."},
    {"uidgid", "uidgid", true, "Users and groups that may connect beside root. Files in uidgid.d/ beside the configuration may add more."},
    {"resources", "resources", false, "The hardware watchdog."},
    {"resources.system.memory_used", "resources.system.memory_used", false, "Monitoring of memory in use."},
    {"resources.system.load_15min", "resources.system.load_15min", false, "Monitoring of the load average."},
    {"nozzle", "nozzle", false, "A virtual network interface over the cluster's links."},
    {"pload", "pload", false, "The load generator of Corosync's test suite."},
    {"services", "services", true, "Services of third parties, each a program that is started and confined like Motet's own workers; see motet-service(7)."},
    {"workers", "workers", false, "The processes that serve clients; Motet's own."},
    {"sam", "sam", false, "Applications under libsam; Motet's own."},
    {"ipc", "ipc", false, "Limits of client connections; Motet's own."},
    {"metrics", "metrics", false, "Metrics for Prometheus over HTTP; Motet's own."},
};

// Digits for "<n>", one or more of anything for "<name>"; the marks stand at most once in a name.
bool matches(std::string_view pattern, std::string_view name) {
    const std::size_t open = pattern.find('<');
    if (open == pattern.npos) return pattern == name;
    const std::size_t close = pattern.find('>');
    const std::string_view head = pattern.substr(0, open), tail = pattern.substr(close + 1);
    if (name.size() <= head.size() + tail.size() || !name.starts_with(head) || !name.ends_with(tail)) return false;
    const std::string_view middle = name.substr(head.size(), name.size() - head.size() - tail.size());
    if (pattern.substr(open, close - open) == "<n") return middle.size() == 1 && middle[0] >= '0' && middle[0] <= '7';
    return true;
}

bool holds_word(std::string_view list, std::string_view word) { return std::ranges::contains(words_of(list), word); }

// Insertions, deletions, replacements and swaps of neighbours between two short names.
std::size_t distance(std::string_view a, std::string_view b) {
    std::vector<std::vector<std::size_t>> d(a.size() + 1, std::vector<std::size_t>(b.size() + 1));
    for (std::size_t i = 0; i <= a.size(); ++i) d[i][0] = i;
    for (std::size_t j = 0; j <= b.size(); ++j) d[0][j] = j;
    for (std::size_t i = 1; i <= a.size(); ++i) {
        for (std::size_t j = 1; j <= b.size(); ++j) {
            const std::size_t cost = a[i - 1] == b[j - 1] ? 0 : 1;
            d[i][j] = std::min({d[i - 1][j] + 1, d[i][j - 1] + 1, d[i - 1][j - 1] + cost});
            if (i > 1 && j > 1 && a[i - 1] == b[j - 2] && a[i - 2] == b[j - 1]) d[i][j] = std::min(d[i][j], d[i - 2][j - 2] + 1);
        }
    }
    return d[a.size()][b.size()];
}

std::string alternatives(const std::vector<std::string>& words) {
    std::string text;
    for (std::size_t i = 0; i < words.size(); ++i) {
        if (i > 0) text += i + 1 == words.size() ? " or " : ", ";
        text += words[i];
    }
    return text;
}

std::string quoted(std::string_view value) {
    constexpr std::size_t kShownMax = 60;
    return "\"" + std::string(value.substr(0, kShownMax)) + (value.size() > kShownMax ? "...\"" : "\"");
}

std::string in_small_letters(std::string_view text) {
    std::string out(text);
    std::transform(out.begin(), out.end(), out.begin(), [](char c) { return c >= 'A' && c <= 'Z' ? static_cast<char>(c - 'A' + 'a') : c; });
    return out;
}

// Switches are yes and no, on and off, or 1 and 0. In YAML each of them may be written as any truth value, which editors and templates
// write as they like; Corosync's own syntax takes what Corosync takes.
std::string switched(const Key& key, std::string_view value, bool from_yaml) {
    const bool corosync_takes_it = key.section.starts_with("logging") && key.name.starts_with("to_") && (value == "on" || value == "off");
    const std::string small = in_small_letters(value);
    const bool yes = small == "yes" || small == "on" || small == "true", no = small == "no" || small == "off" || small == "false";
    if (!(from_yaml || corosync_takes_it) || !(yes || no)) return "";
    for (const auto& [on, off] : {std::pair<std::string_view, std::string_view>{"yes", "no"}, {"on", "off"}})
        if (key.type == word && holds_word(key.unit, on) && holds_word(key.unit, off)) return std::string(yes ? on : off);
    return key.type == u8 && key.min == 0 && key.max == 1 ? (yes ? "1" : "0") : "";
}

// Other names of the same word: libknet's of ciphers, and syslog's of priorities, in any letter case.
std::string other_name(const Key& key, std::string_view value) {
    if (key.name == "crypto_cipher")
        for (const std::string_view bits : {"256", "192", "128"})
            if (value == "aes-" + std::string(bits) + "-cbc") return "aes" + std::string(bits);
    if (key.unit != kPriorities && !key.name.ends_with("syslog_facility")) return "";
    const std::string small = in_small_letters(value);
    return small == "error" && key.unit == kPriorities ? "err" : holds_word(key.unit, small) ? small : "";
}

Error wrong_value(const Key& key, std::string_view value) {
    return Error{"expected " + expectation(key) + ", found " + quoted(value)};
}

Result<std::string> number(const Key& key, std::string_view value) {
    const bool negative = key.type == i32 && value.starts_with('-');
    const std::string_view digits = negative ? value.substr(1) : value;
    if (digits.empty() || digits.size() > 20) return wrong_value(key, value);
    std::uint64_t n = 0;
    for (const char c : digits) {
        if (c < '0' || c > '9') return wrong_value(key, value);
        const auto digit = static_cast<std::uint64_t>(c - '0');
        if (n > (UINT64_MAX - digit) / 10) return wrong_value(key, value);
        n = n * 10 + digit;
    }
    if (negative ? n > kI32 + 1 : n > key.max) return wrong_value(key, value);
    if (!negative && n < key.min && !(n == 0 && key.has(kZeroUnset))) return wrong_value(key, value);
    return (negative && n != 0 ? "-" : "") + std::to_string(n);
}

}  // namespace

std::span<const Key> keys() { return kKeys; }
std::span<const Section> sections() { return kSections; }

const Section* find_section(std::string_view path) {
    for (const Section& section : kSections) {
        if (section.path == path) return &section;
    }
    return nullptr;
}

bool is_section(std::string_view path) {
    for (const Section& section : kSections) {
        if (section.path == path) return true;
        if (section.path.size() > path.size() && section.path.starts_with(path) && section.path[path.size()] == '.') return true;
    }
    return false;
}

const Key* find_key(std::string_view section, std::string_view name) {
    for (const Key& key : kKeys) {
        if (key.section == section && matches(key.name, name)) return &key;
    }
    return nullptr;
}

const Key* find_key(std::string_view cmap_name) {
    // uidgid alone changes its shape on the way into the map: uidgid.config.uid.<n> = 1, or uidgid.config.uid.<n>.role.
    if (cmap_name.starts_with("uidgid.config."))
        if (const Key* below = find_key("uidgid", cmap_name.substr(cmap_name.rfind('.') + 1))) return below;
    if (cmap_name.starts_with("uidgid.config.uid.")) return find_key("uidgid", "uid");
    if (cmap_name.starts_with("uidgid.config.gid.")) return find_key("uidgid", "gid");
    for (const Key& key : kKeys) {
        std::string_view rest = cmap_name;
        if (!key.section.empty()) {
            if (!rest.starts_with(key.section) || rest.size() <= key.section.size() || rest[key.section.size()] != '.') continue;
            rest.remove_prefix(key.section.size() + 1);
            if (find_section(key.section)->list) {          // the item's number or name
                const std::size_t dot = rest.find('.');
                if (dot == rest.npos) continue;
                rest.remove_prefix(dot + 1);
            }
        }
        if (rest.find('.') == rest.npos && matches(key.name, rest)) return &key;
    }
    return nullptr;
}

Type cmap_type(const Key& key) {
    const bool for_others = key.section == kNet || key.section == kHeuristics || key.name == "datacenterid";
    return for_others || key.type == word ? text : key.type;
}

Result<std::string> normalise(const Key& key, std::string_view value, bool from_yaml) {
    if (value.size() > kValueMax) return error("%zu bytes, at most %zu; shorten it", value.size(), kValueMax);
    for (const char c : value) {
        if (static_cast<unsigned char>(c) < 0x20 || c == 0x7f) return error("contains a control character; write the value on one line");
    }
    if (key.has(kDscp)) {
        const auto code = parse_dscp(value);
        return code ? Result<std::string>(std::to_string(*code)) : wrong_value(key, value);
    }
    switch (key.type) {
    case text:
        return std::string(value);
    case word:
        if (holds_word(key.unit, value)) return std::string(value);
        if (std::string meant = switched(key, value, from_yaml); !meant.empty()) return meant;
        if (std::string meant = other_name(key, value); !meant.empty()) return meant;
        return wrong_value(key, value);
    default:
        if (std::string meant = switched(key, value, from_yaml); !meant.empty()) return meant;
        return number(key, value);
    }
}

std::string expectation(const Key& key) {
    if (key.type == text) return "text";
    if (key.type == word) return alternatives(words_of(key.unit));
    std::string result;
    if (key.min == key.max) {
        result = std::to_string(key.min);
    } else if (key.type == i32) {
        result = "a number from -2147483648 to 2147483647";
    } else {
        result = "a number from " + std::to_string(key.min) + " to " + std::to_string(key.max);
    }
    if (!key.unit.empty()) result += " " + std::string(key.unit);
    if (key.has(kDscp)) result += ", cs0 to cs7, af11 to af43, or ef";
    if (key.has(kZeroUnset) && key.min > 0) result += " (0: default)";
    return result;
}

std::string suggestion(std::string_view section, std::string_view name) {
    if (name.empty() || name.size() > 64) return "";
    const std::string small = in_small_letters(name);
    if (small != name && find_key(section, small) != nullptr) return small;
    std::string_view best;
    std::size_t best_distance = std::max<std::size_t>(1, name.size() / 3) + 1;
    const auto consider = [&](std::string_view candidate) {
        const std::size_t d = distance(small, candidate);
        if (d < best_distance) best = candidate, best_distance = d;
    };
    for (const Key& key : kKeys) {
        if (key.section == section && key.name.find('<') == key.name.npos) consider(key.name);
    }
    if (section == kNode) {
        consider("ring0_addr");
        consider("ring1_addr");
    }
    for (const Section& s : kSections) {   // a section one level down
        const std::string_view path = s.in_file;
        if (section.empty() ? (!path.empty() && path.find('.') == path.npos)
                            : path.size() > section.size() && path.starts_with(section) && path[section.size()] == '.' &&
                                  path.find('.', section.size() + 1) == path.npos) {
            consider(section.empty() ? path : path.substr(section.size() + 1));
        }
    }
    // A name that was cut short.
    for (const Key& key : kKeys)
        if (best.empty() && name.size() >= 4 && key.section == section && key.name.starts_with(name)) best = key.name;
    if (!best.empty()) return std::string(best);
    for (const Key& key : kKeys) {
        if (matches(key.name, name) && key.name.find("<name>") == key.name.npos) {
            const std::string_view home = find_section(key.section)->in_file;
            return home.empty() ? std::string(name) : std::string(home) + "." + std::string(name);
        }
    }
    return "";
}

}  // namespace motet::config
