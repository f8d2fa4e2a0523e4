#include "tools/motetctl/view/journal.h"

#include <syslog.h>

#include "libs/base/format.h"
#include "libs/base/text.h"
#include "tools/motetctl/fields.h"
#include "tools/motetctl/fixed_words.h"
#include "tools/motetctl/programs.h"

namespace motet::ctl {
namespace {

constexpr std::chrono::seconds kJournalLimit{10};
constexpr std::size_t kQuotedBytesMax = 300;
// As in "warning: Cluster node gamma will be fenced: db failed there", of Pacemaker 2 and 3.
constexpr std::string_view kFenced = " will be fenced", kLevel = "warning: ";
// As in "notice: Client stonith_admin.143 wants to fence (reboot) gamma using any device".
constexpr std::string_view kWants = " wants to fence (", kClient = "Client ";

Program journal_query(std::vector<std::string> words) {
    words.insert(words.begin(),
                 {"journalctl", "--quiet", "--no-pager", "--output=json", "--output-fields=MESSAGE,PRIORITY"});
    return {std::move(words)};
}

// The journal gives its numbers as text.
std::int64_t figure_of(const Json& entry, const char* field) {
    return std::strtoll(text_of(entry, field).c_str(), nullptr, 10);
}

void add_entry(Json& warnings, const Json& entry, bool of_kernel) {
    if (!entry.contains("MESSAGE") || !entry["MESSAGE"].is_string()) return;
    std::string text = printable(text_of(entry, "MESSAGE").substr(0, kQuotedBytesMax));
    const std::int64_t time_ms = figure_of(entry, "__REALTIME_TIMESTAMP") / 1000;
    if (of_kernel) {
        warnings.push_back({{"time_ms", time_ms},
                            {"text", text},
                            {"priority", figure_of(entry, "PRIORITY")},
                            {"boot_ms", time_ms - figure_of(entry, "__MONOTONIC_TIMESTAMP") / 1000}});
        return;
    }
    if (const std::size_t level = text.find(kLevel); level != std::string::npos) text.erase(0, level + kLevel.size());
    if (const std::size_t end = text.find(kFenced); end != std::string::npos) {
        const std::string before = text.substr(0, end);
        warnings.push_back({{"time_ms", time_ms}, {"text", text}, {"target", before.substr(before.rfind(' ') + 1)}});
    }
    const std::size_t client = text.find(std::string(kClient).append(fixed::kFencingByHand)), wants = text.find(kWants);
    if (client == std::string::npos || wants == std::string::npos) return;
    if (const std::vector<std::string> words = words_of(text.substr(wants + kWants.size()));
        words.size() > 1 && words[0] != "on)")
        warnings.push_back({{"time_ms", time_ms}, {"text", text.substr(client)}, {"target", words[1]}, {"by_hand", true}});
}

}  // namespace

std::string journal_warnings(const Invocation& invocation) {
    // The journal is about the node in the usual directory.
    if (invocation.runtime_dir != MOTET_RUNDIR) return "";
    std::vector<Program> queries{journal_query({"--identifier=pacemaker-schedulerd", "--priority=warning", "--lines=2000"}),
                                 journal_query({"--identifier=pacemaker-fenced", "--priority=notice", "--lines=2000"})};
    const std::size_t of_pacemaker = queries.size();
    // Each priority has its own share of lines, or a long trace would push its cause out.
    for (const char* boot : {"--boot=-2", "--boot=-1", "--boot=0"})
        for (int priority = LOG_EMERG; priority <= LOG_WARNING; ++priority)
            queries.push_back(
                journal_query({"--dmesg", boot, formatted("--priority={}..{}", priority, priority), "--lines=300"}));
    const std::vector<Outcome> answers = run_all(queries, kJournalLimit);
    if (answers.front().status != 0) return "";
    Json warnings = Json::array();
    for (const Outcome& answer : answers) {
        for (const std::string& line : lines_of(answer.output))
            add_entry(warnings, Json::parse(line, nullptr, false), &answer >= &answers[of_pacemaker]);
    }
    return dumped({{"schema", kSchema}, {"warnings", warnings}}) + "\n";
}

}  // namespace motet::ctl
