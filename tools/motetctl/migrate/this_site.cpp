#include "tools/motetctl/migrate/this_site.h"

#include <filesystem>
#include <iomanip>
#include <sstream>

#include "libs/base/text.h"
#include "tools/motetctl/files.h"
#include "tools/motetctl/programs.h"

namespace motet::migrate {
namespace {

namespace fs = std::filesystem;

constexpr std::chrono::seconds kLookLimit{20};
constexpr const char* kPackagedUnit = "/lib/systemd/system/corosync.service";

// Not a mask, which is a link to /dev/null.
bool is_file(const fs::path& path) {
    std::error_code ignored;
    return fs::is_regular_file(path, ignored);
}

SiteFile read(const fs::path& path) {
    const Result<std::string> text = ctl::read_file(path);
    return {path, text ? *text : ""};
}

// systemd puts a path with blanks in quotes.
std::vector<std::string> paths_in(const std::vector<std::string>& unit, std::string_view property) {
    std::vector<std::string> paths;
    for (const std::string& line : unit) {
        std::istringstream words(line.starts_with(property) ? line.substr(property.size()) : "");
        for (std::string path; words >> std::quoted(path);)
            if (is_file(path)) paths.push_back(path);
    }
    return paths;
}

// dpkg prints a line that ends with the path for each file that was changed.
std::string edited_unit() {
    const std::string changed = ctl::run_one({{"dpkg", "--verify", "corosync"}}, kLookLimit).output;
    const std::string unit = kPackagedUnit;
    return changed.find(unit + "\n") != std::string::npos && is_file(unit) ? unit : "";
}

}  // namespace

Site this_site() {
    Site site;
    std::error_code ignored;
    site.unit = lines_of(ctl::run_one({{"systemctl", "show", "corosync.service"}}, kLookLimit).output);
    for (const std::string& path : paths_in(site.unit, "FragmentPath="))
        if (!fs::equivalent(path, kPackagedUnit, ignored)) site.unit_copy = path;
    for (const std::string& path : paths_in(site.unit, "DropInPaths=")) site.drop_ins.push_back(read(path));
    site.runs_systemd = fs::is_directory("/run/systemd/system", ignored);
    site.edited_unit = edited_unit();
    return site;
}

}  // namespace motet::migrate
