#include "tools/motetctl/view/own_values.h"

#include <algorithm>
#include <regex>

#include "libs/base/format.h"
#include "libs/base/text.h"
#include "libs/config/defined.h"
#include "libs/config/secrets.h"
#include "tools/motetctl/confdb/text.h"
#include "tools/motetctl/fields.h"

namespace motet::ctl {
namespace {

constexpr std::size_t kNowhere = std::string::npos;

// Where the value begins, if a foreign key and `sign` stand at `at`.
std::size_t foreign_value(const std::string& line, std::size_t at, std::string_view sign, std::string_view never_in_key) {
    const std::size_t end = line.find(sign, at);
    if (end == kNowhere || end == at || line.find_first_of(never_in_key, at) < end) return kNowhere;
    return config::defines(std::string_view(line).substr(at, end - at)) ? kNowhere : end + sign.size();
}

// "/FILE:LINE:COLUMN: KEY: ..." may quote the file. Unless Motet defines that key, only the place stays.
std::string without_foreign_fault(std::string line) {
    static const std::regex kPlace(R"(:\d{1,9}:\d{1,9}: (warning: )?)");
    const std::size_t path = std::min(line.find('/'), line.size());
    for (std::sregex_iterator place(line.begin() + static_cast<std::ptrdiff_t>(path), line.end(), kPlace), end;
         place != end; ++place) {
        const std::size_t text = path + static_cast<std::size_t>(place->position() + place->length());
        if (!config::defines(std::string_view(line).substr(text, line.find(": ", text) - text)))
            return line.substr(0, text).append(config::kLeftOut);
    }
    return line;
}

// "reload: KEY: A -> B", and `asks for cmap_set "KEY = VALUE"`. JSON also has the parts from KEY on alone.
std::string without_foreign_value(std::string line, bool may_be_part) {
    line = without_foreign_fault(std::move(line));
    constexpr std::string_view kReload = "reload: ";
    const std::size_t reload = line.find(kReload), quote = line.rfind('"', line.find(" = "));
    if (const bool is_change = line.contains(" -> ") || line.ends_with(" (new)") || line.ends_with(" (gone)");
        is_change && (reload != kNowhere || may_be_part)) {
        const std::size_t value = foreign_value(line, reload == kNowhere ? 0 : reload + kReload.size(), ": ", " \"");
        if (value != kNowhere) return line.replace(value, kNowhere, config::kLeftOut);
    }
    if (quote == kNowhere && !may_be_part) return line;
    if (const std::size_t value = foreign_value(line, quote == kNowhere ? 0 : quote + 1, " = ", "\""); value != kNowhere)
        line.replace(value, line.find('"', value) - value, config::kLeftOut);
    return line;
}

}  // namespace

std::string dump_with_own_values(std::string_view dump) {
    std::string out;
    for (const std::string& line : lines_of(dump)) {
        const std::string path = line.substr(0, line.find('='));
        const bool stays = path == line || config::defines(tree_text::flat_name(path));
        out += stays ? without_foreign_fault(line) + "\n" : formatted("{}={}\n", path, config::kLeftOut);
    }
    return out;
}

std::string log_with_own_values(std::string_view log) {
    std::string out;
    for (std::string& line : lines_of(log)) out += without_foreign_value(std::move(line), false) + "\n";
    return out;
}

std::string json_with_own_values(std::string_view json) {
    const auto each = [](int, Json::parse_event_t event, Json& part) {
        if (event == Json::parse_event_t::value && part.is_string())
            part = without_foreign_value(part.get<std::string>(), true);
        return true;
    };
    const Json parsed = Json::parse(json, each, false);
    return parsed.is_discarded() ? log_with_own_values(json) : dumped(parsed) + "\n";
}

std::string part_with_own_values(const std::string& name, std::string_view part) {
    if (name == "configuration") return std::string(part);
    return name == "cmap"            ? dump_with_own_values(part)
           : name.ends_with(".json") ? json_with_own_values(part)
                                     : log_with_own_values(part);
}

}  // namespace motet::ctl
