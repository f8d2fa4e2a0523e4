#include "tools/motetctl/view/explain.h"

#include <cstdio>
#include <filesystem>

#include "libs/base/trouble.h"
#include "tools/motetctl/fields.h"
#include "tools/motetctl/view/layout.h"

namespace motet::ctl {
namespace {

std::string without_markup(std::string text) {
    for (std::size_t at = 0; (at = text.find("**", at)) != std::string::npos;) text.erase(at, 2);
    for (std::size_t at = 0; (at = text.find("](", at)) != std::string::npos;) {
        const std::string link = text.substr(at + 2, text.find(')', at) - at - 2);
        const std::filesystem::path page = std::filesystem::path(kHealthPageFolder) / link;
        const std::string where =
            link.starts_with('#') ? "motetctl explain " + link.substr(1) : page.lexically_normal().string();
        text.replace(at, link.size() + 2, " (" + where).erase(text.rfind('[', at), 1);
    }
    return text;
}

// An item of a list goes on below its first word.
std::string for_terminal(std::string_view text) {
    std::string out;
    for (std::size_t end = 0; (end = text.find('\n')) != text.npos; text.remove_prefix(end + 1)) {
        const std::size_t mark = text.find_first_not_of("0123456789.-");
        const std::size_t label = mark > 0 && text[mark] == ' ' && !std::isdigit(text[mark - 1]) ? mark + 1 : 0;
        out += hanging(std::string(text.substr(0, label)), text.substr(label, end - label));
    }
    return out;
}

int print_explained(const std::string& text) {
    return std::fputs(text.c_str(), stdout) < 0 || std::fflush(stdout) != 0 ? 1 : 0;
}

}  // namespace

std::string explanation(std::string_view name) {
    constexpr std::string_view kHeading = "\n### ";
    std::string_view page = kHealthPage;
    const std::size_t at = page.find(std::string(kHeading).append(name) + "\n");
    if (at == std::string_view::npos) return {};
    page.remove_prefix(at + kHeading.size());
    return without_markup(std::string(page.substr(0, page.find("\n#"))));
}

int run_explain(const Invocation& invocation) {
    if (invocation.given.operands.empty()) {
        std::string lines;
        for (const std::string_view name : kTroubleNames) lines.append(name).append("\n");
        return print_explained(invocation.json ? dumped({{"schema", kSchema}, {"names", kTroubleNames}}) + "\n" : lines);
    }
    std::string name = invocation.given.operands[0];
    std::erase_if(name, [](char c) { return c == '[' || c == ']'; });  // as Health prints it
    const std::string text = explanation(name);
    if (!text.empty())
        return print_explained(invocation.json ? dumped({{"schema", kSchema}, {"name", name}, {"text", text}}) + "\n"
                                               : for_terminal(text));
    std::fprintf(
        stderr,
        "motetctl explain: no message has the name %s; motetctl explain lists the names, and motetctl config explain "
        "describes a setting\n",
        printable(name).c_str());
    return 1;
}

}  // namespace motet::ctl
