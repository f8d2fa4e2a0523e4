#include "tools/motetctl/migrate/site_files.h"

#include <algorithm>
#include <string_view>

#include "libs/base/format.h"
#include "libs/base/text.h"

namespace motet::migrate {
namespace {

std::string_view trimmed(std::string_view text) {
    constexpr std::string_view kBlanks = " \t\r";
    text.remove_prefix(std::min(text.find_first_not_of(kBlanks), text.size()));
    return text.substr(0, text.find_last_not_of(kBlanks) + 1);
}

// Without comments, and with continued lines joined.
std::vector<std::string> logical_lines(std::string_view text) {
    constexpr std::string_view kByteOrderMark = "\xef\xbb\xbf";
    if (text.starts_with(kByteOrderMark)) text.remove_prefix(kByteOrderMark.size());
    std::vector<std::string> out;
    bool continued = false;
    for (const std::string& whole : lines_of(text)) {
        const std::string_view line = trimmed(whole);
        if (line.starts_with('#') || line.starts_with(';')) continue;
        if (!continued) out.emplace_back();
        continued = line.ends_with('\\');
        out.back() += line;
        if (continued) out.back().back() = ' ';
    }
    return out;
}

struct Setting {
    std::string path, key, value;

    std::string quoted() const { return formatted("{}: {}={}", path, key, value); }
};

// Those of the section [Service].
std::vector<Setting> settings_in(const SiteFile& drop_in) {
    std::vector<Setting> settings;
    bool in_service = false;
    for (const std::string_view line : logical_lines(drop_in.text)) {
        if (line.starts_with('[')) in_service = line == "[Service]";
        if (const std::size_t sign = line.find('='); in_service && sign != std::string_view::npos)
            settings.emplace_back(drop_in.path, std::string(trimmed(line.substr(0, sign))),
                                  std::string(trimmed(line.substr(sign + 1))));
    }
    return settings;
}

// A command may begin with signs, of which "+" lifts the restrictions of the unit.
std::size_t after_signs(const std::string& command) {
    return std::min(command.find_first_not_of("@-:+!|"), command.size());
}

// systemd tells what is in force, and only the files tell where it stands. It shows a command without its signs, quotes and
// specifiers, so only the beginning of the program is compared. A line that clears commands has left nothing to show.
bool is_in_force(const Setting& one, const Site& site) {
    if (!one.key.starts_with("Exec")) return std::ranges::contains(site.unit, formatted("{}={}", one.key, one.value));
    const std::string command = one.value.substr(after_signs(one.value));
    const std::string shown = formatted("{}={{ path={}", one.key, command.substr(0, command.find_first_of(" \t\"'%\\")));
    return one.value.empty() ||
           std::ranges::any_of(site.unit, [&](const std::string& line) { return line.starts_with(shown); });
}

bool is_engine(const std::string& command) {
    const std::size_t begin = after_signs(command);
    const std::string program = command.substr(begin, command.find_first_of(" \t", begin) - begin);
    return program == "corosync" || program == "/sbin/corosync" || program == "/usr/sbin/corosync" ||
           program == "/usr/sbin/motet";
}

// Empty if it works as it did.
std::string consequence(const Setting& one) {
    if (one.key == "Restart")
        return one.value == "no" ? "" : "disarms sbd when the engine dies; remove that line if sbd runs here";
    if (!one.key.starts_with("Exec") || one.key == "ExecPaths" || one.key == "ExecSearchPath") return {};
    if (one.value.empty())
        return one.key == "ExecStart" || one.key == "ExecStop" || one.key == "ExecCondition"
                   ? ""
                   : "also clears the commands that Motet's unit has there; remove that line";
    std::string restricted;
    if (one.value.find('+') >= after_signs(one.value))
        restricted =
            "may fail in Motet's unit, which forbids much, such as modules, ping, chown, /root, /home and writing outside "
            "/var/log; a + before the command lifts that";
    if (one.key != "ExecStart") return restricted;
    if (is_engine(one.value)) return {};
    return "has to start the engine by exec, or the unit's watchdog kills it" +
           (restricted.empty() ? "" : ". It also " + restricted);
}

void judge_drop_ins(const Site& site, Steps& steps) {
    if (site.unit.empty())
        (site.runs_systemd ? steps.obstacles : steps.notes)
            .emplace_back("systemd does not answer, so copies and drop-ins of corosync.service are not checked");
    if (std::ranges::contains(site.unit, kUnitChanged))
        steps.obstacles.emplace_back(
            "the latest changes to the files of corosync.service are not checked; run systemctl daemon-reload, and check "
            "again");
    std::vector<Setting> settings;
    for (const SiteFile& file : site.drop_ins) {
        steps.notes.push_back(file.path +
                              " also applies to Motet's unit; only its commands, Type= and Restart= are checked");
        settings.append_range(settings_in(file));
    }
    for (const Setting& one : settings) {
        if (!is_in_force(one, site)) continue;
        if (one.key == "Type" && one.value == "forking")
            steps.obstacles.push_back(
                one.quoted() + " lets the watchdog of Motet's unit kill the engine; remove that line and its ExecStart=");
        if (const std::string text = consequence(one); !text.empty())
            steps.notes.push_back(formatted("{} {}", one.quoted(), text));
    }
}

}  // namespace

void judge_site(const Site& site, Steps& steps) {
    if (!site.unit_copy.empty())
        steps.notes.push_back(
            site.unit_copy +
            " takes the place of Motet's unit, so its restrictions, its reload and its wait for sbd's reset "
            "are missing; move your changes into a drop-in, and remove the file");
    if (!site.edited_unit.empty())
        steps.notes.push_back(site.edited_unit +
                              " was edited, and Motet's unit will replace it; move your changes into a drop-in");
    judge_drop_ins(site, steps);
}

}  // namespace motet::migrate
