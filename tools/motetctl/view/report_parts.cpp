// This node's part of a report. It holds no key, and no value that Motet does not define.
#include <iterator>
#include <set>
#include <sstream>

#include "libs/base/format.h"
#include "libs/base/links.h"
#include "libs/base/text.h"
#include "libs/config/keys.h"
#include "libs/config/secrets.h"
#include "tools/motetctl/config/config.h"
#include "tools/motetctl/config/reading.h"
#include "tools/motetctl/files.h"
#include "tools/motetctl/programs.h"
#include "tools/motetctl/remote/agent.h"
#include "tools/motetctl/view/journal.h"
#include "tools/motetctl/view/own_values.h"
#include "tools/motetctl/view/why_run.h"

namespace motet::ctl {
namespace {

using namespace std::chrono_literals;

constexpr std::size_t kPartMax = std::size_t{2} << 20;  // of a longer part the end is kept
constexpr std::size_t kPieceMin = 8;                    // bytes of a secret that are recognised elsewhere

using Pieces = std::set<std::string, std::less<>>;

void add_pieces(Pieces& pieces, const std::string& secret) {
    for (std::size_t at = 0; at + kPieceMin <= secret.size(); ++at) pieces.insert(secret.substr(at, kPieceMin));
}

// The text as motet-config lets others see it. What it has kept back as secret goes to `pieces`.
std::string censored(const std::string& text, const std::string& file, Pieces& pieces) {
    const Outcome answer = run_one({{reader_path(), "--censor", "--config", file}, text}, 10s);
    if (answer.status != 0) return answer.complaint() + "\n";
    std::istringstream lines(answer.output);
    for (std::string secret; std::getline(lines, secret) && !secret.empty();) add_pieces(pieces, secret);
    return {std::istreambuf_iterator<char>(lines), {}};
}

// Logs may quote a file that has been mended since, or had another key, so the known secrets are not enough.
std::string without_secrets(std::string_view part, const Pieces& pieces) {
    const std::string text = config::without_random_words(part);
    std::string out;
    for (std::size_t at = 0, hidden_to = 0; at < text.size(); ++at) {
        if (pieces.contains(std::string_view(text).substr(at, kPieceMin))) {
            if (at >= hidden_to) out += config::kLeftOut;
            hidden_to = at + kPieceMin;
        }
        if (at >= hidden_to) out += text[at];
    }
    return out;
}

}  // namespace

std::string censored_again(const std::string& name, const std::string& part) {
    Pieces known;
    return name == "configuration" ? censored(part, "configuration", known) : part_with_own_values(name, part);
}

std::map<std::string, std::string> collect_report(const Invocation& invocation, const std::string& config_file) {
    std::map<std::string, std::string> parts;
    const Result<std::string> text = read_file(config_file);
    const Result<config::Snapshot> config = text ? compile(*text, config_file, 0, Scrutiny::as_start) : text.error();
    Pieces pieces;
    if (config) add_pieces(pieces, std::string(config->value("totem.key"_key)));
    parts["configuration"] = text ? formatted("# {}\n{}", printable(config_file), censored(*text, config_file, pieces))
                                  : text.error().text + "\n";

    std::vector<std::pair<std::string, Program>> programs;
    const auto own = [&](const char* name, std::vector<std::string> words) {
        words.insert(words.begin(), {"/proc/self/exe", "--runtime-dir", invocation.runtime_dir});
        programs.emplace_back(name, Program{std::move(words)});
    };
    for (const char* command : {"status", "quorum", "links", "groups", "timing", "events", "metrics"})
        own(command, {command});
    own("why", {"why", "--local", "--verbose"});
    own("version", {"--version"});
    own("status.json", {"--json", "status"});
    own("events.json", {"--json", "events"});
    own("cmap", {"confdb", "dump"});
    setenv("MOTET_RUNTIME_DIR", invocation.runtime_dir.c_str(), 1);
    programs.emplace_back("flight-recorder", Program{{"corosync-blackbox"}});
    programs.emplace_back("journal", Program{{"journalctl", "--no-pager", "-o", "short-iso-precise", "-n", "10000", "-u",
                                              "corosync", "-u", "motet"}});
    if (std::string fencing = fencing_history(invocation); !fencing.empty()) parts["fencing.xml"] = std::move(fencing);
    if (std::string warnings = journal_warnings(invocation); !warnings.empty())
        parts["warnings.json"] = std::move(warnings);
    programs.emplace_back("addresses", Program{{"ip", "address"}});
    programs.emplace_back("kernel", Program{{"uname", "-a"}});
    for (const auto& [name, program] : programs) {
        const Outcome outcome = run_one(program, 10s);
        parts[name] = outcome.output + (outcome.status == 0 ? "" : outcome.errors);
    }
    const std::string log_file(config ? config->value("logging.logfile"_key) : "");
    if (const Result<std::string> log = read_state_file(behind_trusted_links(log_file), kPartMax)) parts["logfile"] = *log;

    std::map<std::string, std::string> out;
    for (const auto& [name, whole] : parts) {
        const std::string part = without_secrets(part_with_own_values(name, whole), pieces);
        out[name] = part.substr(part.size() - std::min(part.size(), kPartMax));
    }
    return out;
}

}  // namespace motet::ctl
