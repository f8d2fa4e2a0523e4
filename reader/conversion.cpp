#include "reader/conversion.h"

#include <algorithm>
#include <map>
#include <ranges>

#include "libs/base/format.h"
#include "libs/config/roles.h"
#include "libs/config/schema.h"
#include "reader/convert.h"

namespace motet::reader {
namespace {

// Nothing but comments and empty lines.
bool is_blank(std::string_view text) {
    for (std::size_t at = 0; (at = text.find_first_not_of(" \t\r\n")) != std::string_view::npos;
         text.remove_prefix(std::min(text.find('\n', at), text.size())))
        if (text[at] != '#') return false;
    return true;
}

// The result will stand in another directory, so it has to hold these itself.
void take_access(const Input& input, Document& document, Problems& problems) {
    for (const Source& source : input.unreadable) problems.fail({source.name}, "", source.text);
    for (const Source& source : input.uidgid) {
        const std::size_t before = document.parts.size();
        for (Part& part : parse(source.name, source.text, syntax_of_access(source), problems).parts) {
            if (part.path != "uidgid" && !part.settings.empty())
                problems.fail(part.settings[0].at, part.path, "only uidgid sections may stand in this file; remove it");
            if (part.path != "uidgid") continue;
            part.parent = 0;
            document.parts.push_back(std::move(part));
        }
        if (document.parts.size() != before)
            problems.warn({source.name}, "", "its items are now in the converted file too; change them there from now on");
    }
}

// The conversion would rename or drop such a line, and so make an admin of whom it was meant to limit.
void refuse_unclear_access(const Document& document, Problems& problems) {
    for (const Part& part : document.parts)
        for (const Setting& one : part.settings)
            if ((part.path + ".").starts_with("uidgid.") && !one.name.starts_with("x-") &&
                (one.value.empty() || config::find_key(part.path, one.name) == nullptr))
                problems.fail(one.at, "uidgid." + one.name, "does not say who may do what; correct it or remove it");
}

struct Trial {
    config::Roles roles;
    Problems problems;
};

// As a start would read it, on any machine.
Trial tried(Input input, Names& names) {
    input.anywhere = true;
    Trial trial;
    trial.problems.tolerant = true;
    trial.roles = config::Roles(compile(input, names, trial.problems));
    return trial;
}

void compare_rights(const Input& input, const config::Roles& before, const config::Roles& after,
                    const std::vector<Source>& access_there, Problems& problems) {
    const std::string remedy =
        access_there.empty() ? "correct its items"
                             : formatted("remove its item from the directory of {}, which is read with the converted file",
                                         access_there.front().name);
    std::map<config::Roles::Who, config::Rights> all = before.items();
    all.insert_range(after.items());
    for (const auto& [which, id] : all | std::views::keys) {
        const config::Rights *was = before.find(which, id), *will = after.find(which, id);
        if (was != nullptr && will != nullptr && was->includes(*will) && will->includes(*was)) continue;
        problems.fail({input.main.name}, formatted("{} {}", which == config::Roles::Of::user ? "uid" : "gid", id),
                      "would not have the same rights after the conversion; " + remedy);
    }
}

}  // namespace

std::string in_other_syntax(const Input& input, const std::string& path, const std::vector<Source>& access_there,
                            Names& names, Problems& problems) {
    Document document = parse(input.main.name, input.main.text, syntax_by_name(input.main.name), problems);
    if (problems.ok() && is_blank(Plain(input.main.text).text))
        problems.fail({input.main.name, 1, 1}, "",
                      "the file has no settings; name the configuration that is to be converted");
    if (!problems.ok() || document.parts.empty()) return "";
    take_access(input, document, problems);
    refuse_unclear_access(document, problems);
    if (!problems.ok()) return "";
    Converted converted = document.yaml ? to_corosync(document, path) : to_yaml(document, path, input.keyfile_exists);
    for (std::string& remark : converted.remarks) problems.warn({input.main.name}, "", std::move(remark));

    Input result = input;
    result.main = {document.yaml ? "converted.conf" : "converted.yaml", converted.text};
    result.uidgid = access_there;
    const Trial before = tried(input, names), after = tried(result, names);
    compare_rights(input, before.roles, after.roles, access_there, problems);
    // A start takes some faults in Corosync's syntax that it refuses in YAML. Names may resolve on a node.
    if (!after.problems.ok() && !after.problems.for_now())
        for (const std::string& line : after.problems.lines() | std::views::drop(after.problems.warning_lines()))
            problems.warn({input.main.name}, "", "on this machine Motet would not start with the converted file: " + line);
    return std::move(converted.text);
}

}  // namespace motet::reader
