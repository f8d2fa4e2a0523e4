// This node's part of a report. It holds no key.
#include <sstream>

#include "tools/motetctl/config/reading.h"
#include "tools/motetctl/files.h"
#include "tools/motetctl/programs.h"
#include "tools/motetctl/remote/agent.h"

namespace motet::ctl {
namespace {

using namespace std::chrono_literals;

constexpr std::size_t kPartMax = std::size_t{2} << 20;  // of a longer part the end is kept
constexpr std::size_t kSecretMin = 16;
constexpr const char* kLeftOut = "(left out)";

// Whatever follows "key:" on a line, in a comment too, and the lines that a value of YAML goes on in.
std::string without_keys(const std::string& text) {
    std::istringstream lines(text);
    std::string out;
    std::size_t inside = std::string::npos;  // the indentation of such a line
    for (std::string line; std::getline(lines, line);) {
        const std::size_t indent = line.find_first_not_of(" \t\r");
        if (inside != std::string::npos && indent > inside) continue;
        inside = std::string::npos;
        for (std::size_t at = 0; (at = line.find("key", at)) != std::string::npos; at += 3) {
            const std::size_t colon = line.find_first_not_of(" \t\"'", at + 3);
            if (colon == std::string::npos || line[colon] != ':') continue;
            line.replace(colon + 1, std::string::npos, std::string(" ") + kLeftOut);
            inside = indent;
        }
        out += line + "\n";
    }
    return out;
}

}  // namespace

Json collect_report(const Invocation& invocation, const std::string& config_file) {
    std::map<std::string, std::string> parts;
    const Result<std::string> text = read_file(config_file);
    const Result<config::Snapshot> config = text ? compile(*text, config_file, 0) : text.error();
    parts["configuration"] = text ? "# " + printable(config_file) + "\n" + without_keys(*text) : text.error().text + "\n";

    std::vector<std::pair<std::string, Program>> programs;
    const auto own = [&](const char* name, std::vector<std::string> words) {
        words.insert(words.begin(), {"/proc/self/exe", "--runtime-dir", invocation.runtime_dir});
        programs.emplace_back(name, Program{std::move(words)});
    };
    for (const char* command : {"status", "quorum", "links", "groups", "timing", "why", "events", "metrics"})
        own(command, {command});
    own("version", {"--version"});
    own("status.json", {"--json", "status"});
    own("events.json", {"--json", "events"});
    own("cmap", {"confdb", "dump"});
    setenv("MOTET_RUNTIME_DIR", invocation.runtime_dir.c_str(), 1);
    programs.emplace_back("flight-recorder", Program{{"corosync-blackbox"}});
    programs.emplace_back("journal",
                          Program{{"journalctl", "--no-pager", "-o", "short-iso-precise", "-n", "10000", "-u", "motet"}});
    programs.emplace_back("addresses", Program{{"ip", "address"}});
    programs.emplace_back("kernel", Program{{"uname", "-a"}});
    for (const auto& [name, program] : programs) {
        const Outcome outcome = run_one(program, 10s);
        parts[name] = outcome.output + (outcome.status == 0 ? "" : outcome.errors);
    }
    if (const Result<std::string> log =
            config ? read_file(std::string(config->get_or("logging.logfile", "")), kPartMax) : config.error())
        parts["logfile"] = *log;

    const std::string secret(config ? config->get_or("totem.key", "") : "");
    Json out = Json::object();
    for (auto& [name, part] : parts) {
        for (std::size_t at = 0; secret.size() >= kSecretMin && (at = part.find(secret)) != std::string::npos;)
            part.replace(at, secret.size(), kLeftOut);
        out[name] = hex(std::string_view(part).substr(part.size() - std::min(part.size(), kPartMax)));
    }
    return out;
}

}  // namespace motet::ctl
