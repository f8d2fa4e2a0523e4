#include "tools/motetctl/view/values.h"

#include <charconv>
#include <string_view>

#include "libs/base/format.h"
#include "libs/base/text.h"

namespace motet::ctl {

Values values_of(const Answer& answer) {
    Values out;
    for (const auto& [process, section] : answer) {
        for (const std::string& line : lines_of(section.body)) {
            // type name value
            const std::size_t name = line.find(' '), text = line.find(' ', name == line.npos ? name : name + 1);
            if (name == line.npos || text == line.npos) continue;
            double number = 0;
            const auto [stop, problem] = std::from_chars(line.data() + text + 1, line.data() + line.size(), number);
            if (problem == std::errc{}) out[formatted("{} {}", process, line.substr(name + 1, text - name - 1))] = number;
        }
    }
    return out;
}

}  // namespace motet::ctl
