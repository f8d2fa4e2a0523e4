// A configuration from text to snapshot, both syntaxes; then what everybody does with a snapshot that the reader called
// good. Input: 'y' or 'c' for the syntax, then files separated by bytes 01 (which no file may contain): the configuration,
// a second one that a node running with the first is to take over, and one of uidgid.d.
#include <exception>

#include "libs/config/changes.h"
#include "reader/compile.h"
#include "reader/convert.h"
#include "tests/fuzz/driver.h"
#include "tests/unit/reader/in_force.h"
#include "workers/confdb/fill.h"

namespace {

using namespace motet;
using namespace motet::reader;

class FixedNames final : public Names {
public:
    std::optional<std::string> address(std::string_view host, config::IpVersion version) override {
        if (host.size() % 2 == 0) return std::nullopt;
        return version == config::IpVersion::ipv6_4 ? "2001:db8::1" : "192.0.2.1";
    }
    std::optional<std::uint32_t> user(std::string_view name) override {
        return name == "hacluster" ? std::optional(189u) : std::nullopt;
    }
    std::optional<std::uint32_t> group(std::string_view name) override {
        return name == "haclient" ? std::optional(190u) : std::nullopt;
    }
};

class NoListener final : public confdb::Listener {
    void on_key(const confdb::KeyChange&) override {}
    void on_object_created(const confdb::Object&) override {}
    void on_object_deleted(const confdb::Object&, bool) override {}
};

std::string take_file(std::string_view& text) {
    const std::size_t end = std::min(text.find('\x01'), text.size());
    std::string file(text.substr(0, end));
    text.remove_prefix(std::min(end + 1, text.size()));
    return file;
}

// What processes make of a configuration in force.
void use(const config::Snapshot& snapshot) {
    const auto again = config::Snapshot::decode(snapshot.encode());
    MOTET_ASSERT(again, "%s", again.error().text.c_str());
    MOTET_ASSERT(again->entries() == snapshot.entries(), "another snapshot comes back");
    const auto settings = config::totem_settings(snapshot, "");
    MOTET_ASSERT(settings, "the reader called it good: %s", settings.error().text.c_str());
    (void)config::shared_settings(snapshot);
    NoListener nobody;
    confdb::Store store(nobody);
    confdb::fill(store, snapshot, settings->self().id);
}

const char* file_name(bool yaml) { return yaml ? "/etc/motet/motet.yaml" : "/etc/corosync/corosync.conf"; }

// `good`: what the file puts into force, if it is valid.
void convert(Input input, const std::optional<config::Snapshot>& good) {
    const std::string name = input.main.name;
    Problems problems;
    const Document document = parse(name, input.main.text, syntax_by_name(name), problems);
    if (!problems.ok() || document.parts.empty()) return;
    const Converted converted = document.yaml ? to_corosync(document, name) : to_yaml(document, name);
    if (good && converted.remarks.empty()) {
        // Nothing changes without a word.
        input.main = {file_name(!document.yaml), converted.text};
        FixedNames names;
        const config::Snapshot other = compile(input, names, problems);
        MOTET_ASSERT(problems.ok(), "%s in\n%s", problems.lines().back().c_str(), converted.text.c_str());
        MOTET_ASSERT(in_force(other) == in_force(*good), "other settings are in force with\n%s", converted.text.c_str());
        return;
    }
    if (document.yaml) return;
    // What is written for YAML's reader is YAML.
    Problems more;
    (void)parse_yaml("converted.yaml", converted.text, more);
    MOTET_ASSERT(more.ok() || converted.text.find_first_not_of("\n ") == std::string::npos, "%s in\n%s",
                 more.lines().front().c_str(), converted.text.c_str());
}

}  // namespace

extern "C" int LLVMFuzzerTestOneInput(const std::uint8_t* data, std::size_t size) {
    if (size < 1) return 0;
    std::string_view text = as_text({data + 1, size - 1});
    Input input;
    input.main = {file_name(data[0] != 'c'), take_file(text)};
    input.host = {"alpha.example.net", {"127.0.0.1", "192.0.2.1"}};
    const std::string second = take_file(text);
    if (!text.empty())
        input.uidgid.push_back(
            {"/etc/motet/uidgid.d/one" + std::string(text.size() % 2 == 0 ? ".yaml" : ""), std::string(text)});
    FixedNames names;
    std::optional<config::Snapshot> good;
    try {
        Problems problems;
        config::Snapshot running = compile(input, names, problems);
        (void)problems.lines();
        if (problems.ok()) use(good.emplace(std::move(running)));
        if (good && !second.empty()) {
            Input reload = input;
            reload.main.text = second;
            reload.running = good;
            Problems more;
            const config::Snapshot fresh = compile(reload, names, more);
            (void)more.lines();
            if (more.ok()) use(fresh);
        }
    } catch (const std::exception&) {
        // motet-config says "could not be parsed" then
    }
    convert(std::move(input), good);
    return 0;
}
