// motetctl's editor of configuration files, on any text. It may refuse, or write what the reader refuses, since each
// result is read before it is used. But where the reader accepts a file before and after, the edit has changed what was
// asked for and nothing else. First byte: which edit.
#include "tools/motetctl/config/file_edit.h"

#include <exception>
#include <map>

#include "reader/compile.h"
#include "reader/document.h"
#include "tests/fuzz/driver.h"

namespace {

using namespace motet;
using Keys = std::map<std::string, std::string>;

constexpr const char* kFile = "/etc/motet/motet.yaml";

struct Contents {
    Keys keys;
    std::vector<Keys> nodes;
    bool operator==(const Contents&) const = default;
};

class NoNames final : public reader::Names {
    std::optional<std::string> address(std::string_view, config::IpVersion) override { return std::nullopt; }
    std::optional<std::uint32_t> user(std::string_view) override { return 1; }
    std::optional<std::uint32_t> group(std::string_view) override { return 1; }
};

std::optional<Contents> contents_of(const std::string& text) {
    reader::Problems problems;
    const reader::Document document = reader::parse(kFile, text, reader::Syntax::yaml, problems);
    if (!problems.ok()) return std::nullopt;
    Contents contents;
    std::map<std::string, int> seen;
    for (const reader::Part& part : document.parts) {
        const bool node = part.path == "nodelist.node", edited = part.path == "totem" || part.path == "quorum";
        Keys& keys = node ? contents.nodes.emplace_back() : contents.keys;
        const std::string prefix = node ? "" : part.path + (edited ? "" : std::to_string(seen[part.path]++)) + ".";
        for (const reader::Setting& setting : part.settings) keys[prefix + setting.name] = setting.value;
    }
    return contents;
}

// As on the first node, which is never the one that is removed.
bool accepted(const std::string& text) {
    reader::Input input;
    input.main = {kFile, text};
    input.host = {"alpha.example.net", {"127.0.0.1", "192.0.2.1"}};
    NoNames names;
    reader::Problems problems;
    (void)reader::compile(input, names, problems);
    return problems.ok();
}

// The edits that motetctl makes, each to the text and to what it is expected to say.
bool apply(std::uint8_t which, ctl::FileEdit& edit, Contents& wanted) {
    const auto set = [&](const std::string& section, const std::string& key, const std::string& value) {
        wanted.keys[section + "." + key] = value;
        return edit.set(section, key, value);
    };
    const bool counted = edit.nodes() == wanted.nodes.size();  // motetctl touches no node otherwise
    switch (which % 8) {
        case 0: return set("totem", "config_version", "77");
        case 1: return set("totem", "key", std::string(128, 'k'));
        case 2: return set("quorum", "two_node", "1");
        case 3: wanted.keys.erase("quorum.two_node"); return edit.erase("quorum", "two_node");
        case 4: {
            const ctl::FileEdit::Settings node{{"nodeid", "77"}, {"name", "new"}, {"ring0_addr", "192.0.2.77"}};
            wanted.nodes.emplace_back(node.begin(), node.end());
            return edit.add_node(node) && counted;
        }
        case 5: edit.add_comment("removed: 2"); return true;
        default: {
            const std::size_t position = which % 8U - 5;
            if (position < wanted.nodes.size()) wanted.nodes.erase(wanted.nodes.begin() + static_cast<long>(position));
            return edit.remove_node(position) && counted;
        }
    }
}

}  // namespace

extern "C" int LLVMFuzzerTestOneInput(const std::uint8_t* data, std::size_t size) {
    if (size == 0) return 0;
    const std::string before(as_text({data + 1, size - 1}));
    ctl::FileEdit edit(before);
    try {
        Contents wanted = contents_of(before).value_or(Contents{});
        if (!apply(data[0], edit, wanted)) return 0;
        const std::string after = edit.text();
        if (contents_of(after).value_or(wanted) == wanted) return 0;
        if (accepted(before) && accepted(after)) {
            std::fprintf(stderr, "edit %d has made of\n%s\nthis:\n%s\n", data[0] % 8, before.c_str(), after.c_str());
            MOTET_ASSERT(false, "the file does not say what was asked for");
        }
    } catch (const std::exception&) {
        return 0;  // motet-config says "could not be parsed" then
    }
    return 0;
}
