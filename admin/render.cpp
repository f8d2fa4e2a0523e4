#include "admin/render.h"

#include <syslog.h>

#include <algorithm>
#include <charconv>
#include <cstring>

#include "admin/event_fields.h"
#include "libs/base/text.h"
#include "libs/metrics/recorder.h"
#include "libs/spool/lines.h"

namespace motet::admin {
namespace {

constexpr std::size_t kProgramMax = 128, kRequestMax = 48, kSubjectMax = 320;  // bytes; more is cut
constexpr std::size_t kLastMax = 20;
constexpr uid_t kNoLogin = static_cast<uid_t>(-1);

// What a client has chosen can neither end the line nor the quotes around it, nor drive a terminal.
std::string quotable(std::string_view text, std::size_t most) {
    std::string out(text.substr(0, most));
    for (char& c : out)
        if (const auto byte = static_cast<unsigned char>(c); byte < ' ' || byte > '~' || c == '"' || c == '\\') c = '?';
    return out;
}

struct Audited {
    std::string program, request, subject, role, action, text;
    std::string sudo_user, key, typed_by;  // of a command
    std::vector<std::string> changes;      // of the settings, by a command or a reload
    uid_t login = kNoLogin;

    explicit Audited(const spool::Record& entry)
        : program(quotable(entry.label, kProgramMax)), role(name(entry.is.role)), action(name(entry.is.action)) {
        const std::string_view both = entry.text;
        const std::size_t end = std::min(both.find('\n'), both.size());
        request = quotable(both.substr(0, end), kRequestMax);
        std::string_view rest = both.substr(std::min(end + 1, both.size()));
        // The supervisor's own entries have no client.
        if (entry.is.allowed && entry.is.pid == 0 && request.empty()) {
            action = "change", role = "root";
            take_changes(rest);
            text = "changed by a reload: " + joined(changes, "; ");
            return;
        }
        // From motetctl's agent, which is root: three fields, the command and its changes, with tabs between them.
        if (entry.is.allowed && entry.process == "motet" && request == "motetctl") {
            action = "command";
            for (std::string* field : {&sudo_user, &key, &typed_by}) {
                *field = quotable(rest.substr(0, rest.find('\t')), rest.size());
                rest.remove_prefix(std::min(field->size() + 1, rest.size()));
            }
            if (const std::size_t tab = rest.find('\t'); tab != std::string_view::npos)
                take_changes(rest.substr(tab + 1)), rest = rest.substr(0, tab);
        }
        subject = quotable(rest, kSubjectMax);
        // Refusals that are counted together may come from several logins.
        if (entry.is.count == 1) std::from_chars(entry.fields.data(), entry.fields.data() + entry.fields.size(), login);
        text = "user " + std::to_string(entry.is.uid) + " (pid " + std::to_string(entry.is.pid) + ", \"" + program +
               "\", role " + role + ") " + (entry.is.allowed ? "asks for " : "is refused ") + request;
        if (!subject.empty()) text += " \"" + subject + "\"";
        if (!key.empty()) text += "; new key " + key;
        if (login != kNoLogin && login != entry.is.uid) text += "; login uid " + std::to_string(login);
        if (!sudo_user.empty()) text += "; by sudo of \"" + sudo_user + "\"";
        if (!typed_by.empty()) text += "; said to be typed by \"" + typed_by + "\"";
        if (!changes.empty()) text += "; changed: " + joined(changes, "; ");
        if (entry.is.count > 1) text += "; this stands for " + std::to_string(entry.is.count) + " refusals";
        if (!entry.is.allowed && entry.is.role == config::Role::none) text += "; list the user under uidgid to allow it";
    }

    void take_changes(std::string_view all) {
        for (std::string& change : split(all, '\t')) {
            std::ranges::replace(change, ';', '?');  // It stands between the changes in the text.
            changes.push_back(quotable(change, change.size()));
        }
    }
};

JsonWriter begin_event(const spool::Numbers& is, std::string_view process, pid_t pid, std::string_view kind) {
    JsonWriter json;
    json.open('{').field("time_ms", is.time_ns / 1'000'000).field("process", process).field("pid", pid);
    return json.field("kind", kind).field("level", log::name(is.level));
}

std::string audit_event(const spool::Record& entry) {
    const Audited said(entry);
    JsonWriter json = begin_event(entry.is, entry.process, 0, "audit");
    json.field("allowed", entry.is.allowed)
        .field("uid", entry.is.uid)
        .field("action", said.action)
        .field("role", said.role);
    json.field("client_pid", entry.is.pid)
        .field("program", said.program)
        .field("request", said.request)
        .field("subject", said.subject);
    if (said.login != kNoLogin) json.field("login_uid", said.login);
    if (!said.sudo_user.empty()) json.field("sudo_user", said.sudo_user);
    if (!said.typed_by.empty()) json.field("typed_by", said.typed_by);
    if (!said.key.empty()) json.field("key_fingerprint", said.key);
    if (!said.changes.empty()) json.list("changes", said.changes);
    return json.field("count", entry.is.count).field("text", said.text).close().str();
}

std::string own_event(const spool::Record& event) {
    const spool::Numbers& is = event.is;
    JsonWriter json = begin_event(is, event.process, is.pid,
                                  is.reported == EventKind::none ? event.label : name(is.reported, event.fields));
    json.field("text", spool::tamed(event.text));
    write_fields(json, is.reported, event.fields);
    if (is.node != 0) json.field("node", is.node);
    if (is.exit_code >= 0) json.field("exit_code", is.exit_code);
    if (is.signal >= 0) json.field("signal", is.signal);
    if (is.system_call >= 0) json.field("system_call", is.system_call).field("system_call_name", event.fields);
    std::vector<std::string> last =
        event.recorder.size() == metrics::kRecorderArea ? last_words(event.recorder.data()) : std::vector<std::string>();
    if (last.size() > kLastMax) last.erase(last.begin(), last.end() - kLastMax);
    if (!last.empty()) json.list("last", last);
    return json.close().str();
}

}  // namespace

std::optional<spool::Record> as_line(const spool::Record& record) {
    if (record.is.kind == spool::Kind::line) return record;
    if (record.is.kind != spool::Kind::audit) return std::nullopt;
    return spool::Record{.is = record.is, .process = "motet", .text = Audited(record).text};
}

std::string as_event(const spool::Record& record) {
    if (record.is.kind == spool::Kind::audit) return audit_event(record);
    if (record.is.kind == spool::Kind::event) return own_event(record);
    if (record.is.kind != spool::Kind::line || record.is.has_event || record.is.level > log::Level::warning) return {};
    constexpr std::string_view kOurs = "motet-";
    const std::string_view process =
        std::string_view(record.process).substr(record.process.starts_with(kOurs) ? kOurs.size() : 0);
    return begin_event(record.is, process, 0, "log").field("text", spool::tamed(record.text)).close().str();
}

std::string with_fields(const spool::Record& entry, int facility) {
    const Audited said(entry);
    std::string more = said.login == kNoLogin ? "" : "MOTET_LOGIN_UID=" + std::to_string(said.login) + "\n";
    if (!said.sudo_user.empty()) more += "MOTET_SUDO_USER=" + said.sudo_user + "\n";
    if (!said.typed_by.empty()) more += "MOTET_TYPED_BY=" + said.typed_by + "\n";
    if (!said.key.empty()) more += "MOTET_KEY_FINGERPRINT=" + said.key + "\n";
    for (const std::string& change : said.changes) more += "MOTET_CHANGE=" + change + "\n";
    return "MESSAGE=" + said.text + "\nPRIORITY=" + std::to_string(static_cast<int>(entry.is.level)) +
           "\nSYSLOG_IDENTIFIER=motet\nSYSLOG_FACILITY=" + std::to_string(LOG_FAC(facility)) +
           "\nMOTET_ACTION=" + said.action + "\nMOTET_ALLOWED=" + (entry.is.allowed ? "yes" : "no") +
           "\nMOTET_UID=" + std::to_string(entry.is.uid) + "\nMOTET_PID=" + std::to_string(entry.is.pid) +
           "\nMOTET_PROGRAM=" + said.program + "\nMOTET_ROLE=" + said.role + "\nMOTET_REQUEST=" + said.request +
           "\nMOTET_SUBJECT=" + said.subject + "\nMOTET_COUNT=" + std::to_string(entry.is.count) + "\n" + more;
}

std::vector<std::string> last_words(const void* recorder) {
    constexpr std::size_t kDate = 7;  // "Dec 24 "
    std::vector<std::string> lines;
    for (const metrics::Recorded& one : metrics::read_records(recorder))
        lines.push_back(spool::time_stamp(std::max<std::int64_t>(one.at_ns, 0), "hires").substr(kDate) +
                        spool::tamed(one.text));
    return lines;
}

}  // namespace motet::admin
