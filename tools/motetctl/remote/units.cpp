#include "tools/motetctl/remote/units.h"

#include <algorithm>
#include <sstream>

#include "libs/base/format.h"
#include "tools/motetctl/programs.h"
#include "tools/motetctl/remote/agent.h"

namespace motet::ctl {
namespace {

std::string properties(const std::string& unit, const char* names) {
    return "\n" + run_one({{"systemctl", "show", "-p", names, "--", unit}}, std::chrono::seconds(20)).output;
}

}  // namespace

Status systemctl(const char* verb, const std::string& unit) {
    const Outcome done = run_one({{"systemctl", verb, unit}}, kServiceLimit);
    return done.status == 0 ? Status(Done{}) : Error{formatted("systemctl {} {}: {}", verb, unit, done.complaint())};
}

change::Unit unit_state(const std::string& unit) {
    const std::string said = properties(unit, "LoadState,UnitFileState,ActiveState");
    const auto has = [&](const char* line) { return said.find(line) != std::string::npos; };
    return {has("\nLoadState=loaded"), has("\nUnitFileState=enabled"),
            has("\nActiveState=activ") || has("\nActiveState=deactiv")};
}

std::chrono::nanoseconds active_for(const std::string& unit) {
    const std::string said = properties(unit, "InactiveExitTimestampMonotonic");
    const std::chrono::microseconds since(std::strtoll(said.substr(said.find('=') + 1).c_str(), nullptr, 10));
    return since.count() == 0 ? since : std::chrono::steady_clock::now().time_since_epoch() - since;
}

change::Words units_needing_engine() {
    std::string said = properties(kEngineUnit, "RequiredBy,BoundBy");
    std::ranges::replace(said, '=', ' ');
    change::Words out{kPacemakerUnit, kDeviceUnit};
    std::istringstream words(said);
    for (std::string word; words >> word;)
        if (const std::string unit = word.substr(0, word.rfind(".service"));
            unit != word && !unit.starts_with("motet") && std::ranges::count(out, unit) == 0)
            out.push_back(unit);
    return out;
}

}  // namespace motet::ctl
