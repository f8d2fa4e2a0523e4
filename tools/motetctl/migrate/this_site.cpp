#include "tools/motetctl/migrate/this_site.h"

#include <algorithm>
#include <filesystem>
#include <iomanip>
#include <sstream>

#include "libs/base/format.h"
#include "libs/base/text.h"
#include "tools/motetctl/files.h"
#include "tools/motetctl/programs.h"

namespace motet::migrate {
namespace {

namespace fs = std::filesystem;

constexpr std::chrono::seconds kLookLimit{20};
constexpr const char* kPackagedUnit = "/lib/systemd/system/corosync.service";

std::vector<fs::path> entries_of(const fs::path& folder) {
    std::vector<fs::path> found;
    std::error_code why;
    for (fs::directory_iterator at(folder, why), end; !why && at != end; at.increment(why)) found.push_back(at->path());
    std::ranges::sort(found);
    return found;
}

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

// logrotate passes over what editors and package managers leave behind.
bool is_leftover(const fs::path& path) {
    const std::string ending = path.extension();
    return path.string().ends_with('~') || ending == ".bak" || ending == ".disabled" || ending == ".swp" ||
           ending.starts_with(".dpkg-") || ending.starts_with(".rpm") || ending.starts_with(".ucf-");
}

// dpkg keeps the digest that the file had in the package, also after the package has gone.
bool is_packaged(const fs::path& path) {
    if (path.filename() != "corosync") return false;
    const std::string known = ctl::run_one({{"dpkg-query", "-W", "-f", "${Conffiles}", "corosync"}}, kLookLimit).output;
    const ctl::Outcome sum = ctl::run_one({{"md5sum", path}}, kLookLimit);
    return sum.status == 0 &&
           known.find(formatted("{} {}", path.string(), sum.output.substr(0, sum.output.find(' ')))) != std::string::npos;
}

std::vector<SiteFile> rotations() {
    std::vector<fs::path> paths = entries_of(fs::path(kOwnRotation).parent_path());
    paths.emplace_back("/etc/logrotate.conf");
    std::vector<SiteFile> files;
    for (const fs::path& path : paths) {
        // Outside Debian's package, Motet's file has no number.
        if (path == kOwnRotation || path.filename() == "motet" || !is_file(path) || is_leftover(path)) continue;
        files.push_back(read(path));
        files.back().packaged = is_packaged(path);
    }
    return files;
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
    site.rotations = rotations();
    for (const char* folder : kLogFolders)
        for (const fs::path& path : entries_of(folder))
            if (path.extension() == ".log") site.logs.push_back(path);
    site.log_folders_are_one = fs::equivalent(kLogFolders[0], kLogFolders[1], ignored);
    return site;
}

}  // namespace motet::migrate
