#include "supervisor/audit.h"

#include <fcntl.h>
#include <unistd.h>

#include <algorithm>
#include <charconv>
#include <chrono>
#include <cstdio>
#include <fstream>
#include <map>

#include "libs/base/json.h"
#include "libs/base/unique_fd.h"
#include "supervisor/ledger.h"
#include "supervisor/logging.h"
#include "supervisor/writer.h"

namespace motet::supervisor::audit {
namespace {

constexpr std::size_t kProgramMax = 128, kRequestMax = 48, kSubjectMax = 320;  // bytes; more is cut
constexpr std::size_t kCountedMax = 64, kCountsAtOnce = 16;                    // users; further ones are counted together
constexpr Duration kCountsEvery = seconds(3);
constexpr std::string_view kTime = "{\"time_ms\":";
constexpr int kOpen = O_WRONLY | O_CREAT | O_CLOEXEC | O_NOFOLLOW;
constexpr mode_t kMode = 0640;

struct State {
    Ledger ledger;
    std::string path;
    std::size_t written = 0;
    control::Allowance of_user{kRefusalsAtOnce, kRefusalsPerSecond}, of_all{4 * kRefusalsAtOnce, 4 * kRefusalsPerSecond};
    std::map<uid_t, Entry> counted;
    Instant counts_due{};
    std::string last_refusal;
};

State& state() {
    static State one;
    return one;
}

// What a client has chosen can neither end the line nor the quotes around it, nor drive a terminal.
std::string tamed(std::string_view text, std::size_t most) {
    std::string out(text.substr(0, most));
    for (char& c : out)
        if (const auto byte = static_cast<unsigned char>(c); byte < ' ' || byte > '~' || c == '"' || c == '\\') c = '?';
    return out;
}

void write_anew() {
    std::string all;
    for (const std::string& line : state().ledger.lines()) all += line + "\n";
    state().written = all.size();
    writers().disk.add(all.size(), [path = state().path, all] {
        const std::string fresh = path + ".new";
        const UniqueFd file(::open(fresh.c_str(), kOpen | O_TRUNC, kMode));
        if (file && ::write(file.get(), all.data(), all.size()) == static_cast<ssize_t>(all.size()) &&
            fsync(file.get()) == 0)
            (void)!std::rename(fresh.c_str(), path.c_str());
    });
}

void keep(const std::string& line) {
    state().ledger.add(line);
    if (state().path.empty()) return;
    state().written += line.size() + 1;
    if (state().written > kFileMax) return write_anew();
    // The end of line comes first: one that a crash has cut must not take this one with it.
    writers().disk.add(line.size(), [path = state().path, text = "\n" + line] {
        const UniqueFd file(::open(path.c_str(), kOpen | O_APPEND, kMode));
        if (file) write_whole(file.get(), text);
    });
}

void write(const Entry& entry) {
    const std::string program = tamed(entry.program, kProgramMax), request = tamed(entry.request, kRequestMax),
                      subject = tamed(entry.subject, kSubjectMax);
    const std::string role(name(entry.role)), action(name(entry.action));
    std::string text = "user " + std::to_string(entry.uid) + " (pid " + std::to_string(entry.pid) + ", \"" + program +
                       "\", role " + role + ") " + (entry.allowed ? "asks for " : "is refused ") + request;
    if (!subject.empty()) text += " \"" + subject + "\"";
    if (entry.count > 1) text += "; this stands for " + std::to_string(entry.count) + " refusals";
    if (!entry.allowed && entry.role == config::Role::none) text += "; list the user under uidgid to allow it";

    const log::Level level = entry.allowed ? log::Level::notice : log::Level::warning;
    const auto now = std::chrono::system_clock::now().time_since_epoch();
    JsonWriter json;
    json.open('{').field("time_ms", std::chrono::duration_cast<std::chrono::milliseconds>(now).count());
    json.field("process", entry.service).field("pid", 0).field("kind", "audit").field("level", log::name(level));
    json.field("allowed", entry.allowed).field("uid", entry.uid).field("action", action).field("role", role);
    json.field("client_pid", entry.pid).field("program", program).field("request", request).field("subject", subject);
    keep(json.field("count", entry.count).field("text", text).close().str());

    logging::line_with_fields(level, text,
                              {{"MOTET_ACTION", action},
                               {"MOTET_ALLOWED", entry.allowed ? "yes" : "no"},
                               {"MOTET_UID", std::to_string(entry.uid)},
                               {"MOTET_PID", std::to_string(entry.pid)},
                               {"MOTET_PROGRAM", program},
                               {"MOTET_ROLE", role},
                               {"MOTET_REQUEST", request},
                               {"MOTET_SUBJECT", subject},
                               {"MOTET_COUNT", std::to_string(entry.count)}});
}

std::int64_t time_of(std::string_view line) {
    std::int64_t time = 0;
    if (line.starts_with(kTime)) std::from_chars(line.data() + kTime.size(), line.data() + line.size(), time);
    return time;
}

}  // namespace

void open(const std::string& state_dir) {
    state().path = state_dir + "/audit.log";
    const UniqueFd file(::open(state().path.c_str(), O_RDONLY | O_CLOEXEC | O_NOFOLLOW | O_NONBLOCK));
    std::string text(2 * kFileMax, '\0');
    text.resize(static_cast<std::size_t>(std::max<ssize_t>(file ? ::read(file.get(), text.data(), text.size()) : 0, 0)));
    state().written = text.size();
    for (std::string_view rest = text; !rest.empty();) {
        const std::string_view line = rest.substr(0, rest.find('\n'));
        if (line.starts_with(kTime) && line.ends_with("\"}")) state().ledger.add(std::string(line));
        rest.remove_prefix(std::min(line.size() + 1, rest.size()));
    }
}

void note(const Entry& entry, Instant now) {
    if (entry.allowed) return write(entry);
    std::string refusal = std::to_string(entry.uid) + " " + std::to_string(entry.pid) + " " + std::string(entry.request) +
                          " " + std::string(entry.subject);
    if (refusal != state().last_refusal && state().of_user.take(entry.uid, now) && state().of_all.take(0, now)) {
        state().last_refusal = std::move(refusal);
        return write(entry);
    }
    auto& counted = state().counted;
    const uid_t uid = counted.size() < kCountedMax || counted.contains(entry.uid) ? entry.uid : control::Allowance::kOthers;
    const Entry first{.service = "motet",
                      .uid = uid,
                      .pid = entry.pid,
                      .role = entry.role,
                      .program = entry.program,
                      .request = "further requests",
                      .count = 0};
    counted.try_emplace(uid, first).first->second.count += entry.count;
}

void on_time(Instant now) {
    if (now < state().counts_due) return;
    state().counts_due = now + kCountsEvery;
    auto& counted = state().counted;
    for (std::size_t i = 0; i < kCountsAtOnce && !counted.empty(); ++i) {
        const auto most = std::ranges::max_element(counted, {}, [](const auto& user) { return user.second.count; });
        write(counted.extract(most).mapped());
    }
}

std::string merged_with(const std::deque<std::string>& events) {
    const std::deque<std::string>& own = state().ledger.lines();
    std::string all;
    auto next = own.begin();
    for (const std::string& event : events) {
        for (; next != own.end() && time_of(*next) <= time_of(event); ++next) all += *next + "\n";
        all += event + "\n";
    }
    for (; next != own.end(); ++next) all += *next + "\n";
    return all;
}

std::string program_of(pid_t pid) {
    const std::string process = "/proc/" + std::to_string(pid);
    std::string program(kProgramMax, '\0');
    const ssize_t size = readlink((process + "/exe").c_str(), program.data(), program.size());
    program.resize(static_cast<std::size_t>(std::max<ssize_t>(size, 0)));
    if (program.empty()) std::getline(std::ifstream(process + "/comm"), program);
    return program;
}

}  // namespace motet::supervisor::audit
