#include "tools/motetctl/sam/sam.h"

#include <unistd.h>

#include <csignal>
#include <cstdio>
#include <cstdlib>
#include <cstring>
#include <ctime>
#include <memory>
#include <nlohmann/json.hpp>
#include <string>
#include <vector>

#include "libs/base/format.h"
#include "libs/base/text.h"
#include "libs/ipc/client_link.h"
#include "libs/wire/client_sam.h"
#include "tools/motetctl/sam/sam_run.h"

namespace motet::ctl {
namespace {

namespace wire = motet::wire::sam_client;
using Json = nlohmann::ordered_json;

constexpr int kOk = 0, kNoAnswer = 1;
constexpr std::size_t kReplyMax = 64 * 1024;
constexpr std::size_t kPagesMax = 1000;   // of a list or of data; far more than the worker keeps

std::unique_ptr<ipc::ClientLink> connect(const Invocation& line) {
    std::unique_ptr<ipc::ClientLink> link;
    const ipc::Outcome outcome = ipc::ClientLink::connect("sam", sizeof(wire::TargetRequest), link);
    const std::string where = line.runtime_dir + "/sam.sock";
    if (outcome == ipc::Outcome::access)
        std::fprintf(stderr, "motetctl: %s: not permitted. Run motetctl as root or as a user listed under uidgid.\n", where.c_str());
    else if (outcome != ipc::Outcome::ok)
        std::fprintf(stderr, "motetctl: %s: the sam service does not answer (error %u). Is motet running here? See motetctl status.\n", where.c_str(),
                     static_cast<unsigned>(outcome));
    return link;
}

template <class T>
bool ask(ipc::ClientLink& link, wire::Request type, const T& request, wire::Reply& head, std::string& body) {
    std::vector<std::uint8_t> reply(kReplyMax);
    std::size_t got = 0;
    const ByteView pieces[] = {{reinterpret_cast<const std::uint8_t*>(&request), sizeof request}};
    if (link.call(static_cast<std::uint16_t>(type), pieces, reply, got) != ipc::Outcome::ok || got < sizeof head) {
        std::fprintf(stderr, "motetctl: the sam service went away while answering\n");
        return false;
    }
    std::memcpy(&head, reply.data(), sizeof head);
    body.assign(reinterpret_cast<const char*>(reply.data()) + sizeof head, got - sizeof head);
    return true;
}

std::string text_of(const Json& app, const char* key) {
    if (!app.contains(key)) return "-";
    return printable(app[key].is_string() ? app[key].get<std::string>() : app[key].dump());
}

std::string age_of(const Json& app, const char* key) {
    const std::uint64_t since = app.value(key, std::uint64_t{0});
    timespec now{};
    clock_gettime(CLOCK_REALTIME, &now);
    const std::uint64_t at = static_cast<std::uint64_t>(now.tv_sec) * 1'000'000'000 + static_cast<std::uint64_t>(now.tv_nsec);
    if (since == 0 || since > at) return "-";
    const std::uint64_t s = (at - since) / 1'000'000'000;
    if (s < 120) return formatted("{} s", s);
    if (s < 7200) return formatted("{} min", s / 60);
    return s < 172'800 ? formatted("{} h", s / 3600) : formatted("{} d", s / 86'400);
}

int list(const Invocation& line) {
    const auto link = connect(line);
    if (!link) return kNoAnswer;
    Json apps = Json::array();
    wire::ListRequest wanted;
    for (std::size_t page = 0; page < kPagesMax; ++page) {
        wire::Reply head;
        std::string body;
        if (!ask(*link, wire::Request::list, wanted, head, body)) return kNoAnswer;
        for (const std::string& one : lines_of(body)) {
            Json app = Json::parse(one, nullptr, false);
            if (!app.is_object()) continue;
            wanted.after = std::max(wanted.after, app.value("id", std::uint64_t{0}));
            apps.push_back(std::move(app));
        }
        if (head.more == 0) break;
    }
    if (line.json) {
        std::printf("%s\n", Json{{"schema", 1}, {"applications", apps}}.dump(2, ' ', true, Json::error_handler_t::replace).c_str());
        return kOk;
    }
    if (apps.empty()) return std::puts("no applications") < 0 ? kNoAnswer : kOk;
    std::printf("%-5s %-16s %-8s %-10s %-19s %-17s %-9s %-8s %-9s %s\n", "ID", "NAME", "PID", "SUPERVISOR", "STATE", "POLICY", "INTERVAL", "INSTANCE", "RESTARTS", "UP");
    for (const Json& app : apps) {
        const std::string supervision = text_of(app, "supervision");
        const std::string state = (supervision == "lost" ? "unknown" : text_of(app, "state")) + (supervision == "watched" ? "" : ", " + supervision);
        std::printf("%-5s %-16s %-8s %-10s %-19s %-17s %-9s %-8s %-9s %s\n", text_of(app, "id").c_str(), text_of(app, "name").c_str(), text_of(app, "pid").c_str(),
                    text_of(app, "supervisor").c_str(), state.c_str(), text_of(app, "policy").c_str(), (text_of(app, "interval_ms") + " ms").c_str(),
                    text_of(app, "instance").c_str(), text_of(app, "restarts").c_str(), age_of(app, "started_ns").c_str());
    }
    return kOk;
}

bool target_of(const std::string& word, wire::TargetRequest& out) {
    char* end = nullptr;
    errno = 0;
    out.target = std::strtoull(word.c_str(), &end, 10);
    return errno == 0 && !word.empty() && *end == '\0' && word[0] != '-';
}

int about_one(const Invocation& line, wire::Request type) {
    wire::TargetRequest wanted;
    if (!target_of(line.given.operands[0], wanted)) return bad_usage(line, line.given.operands[0] + " is neither an id nor a pid");
    const auto link = connect(line);
    if (!link) return kNoAnswer;
    wire::Reply head;
    std::string body, data;
    do {
        if (!ask(*link, type, wanted, head, body)) return kNoAnswer;
        if (head.error == 12) return std::fprintf(stderr, "motetctl: no application has the id or pid %s, or nobody supervises it; see motetctl sam list\n", line.given.operands[0].c_str()), kNoAnswer;
        if (head.error == 11) return std::fprintf(stderr, "motetctl: application %s belongs to another user. Run motetctl as root.\n", line.given.operands[0].c_str()), kNoAnswer;
        if (head.error == 26) return std::fprintf(stderr, "motetctl: the node has no copy of the data of application %s, as it is too large; the application itself still has it\n", line.given.operands[0].c_str()), kNoAnswer;
        if (head.error != 1) return std::fprintf(stderr, "motetctl: the sam service answers with error %u\n", head.error), kNoAnswer;
        if (type == wire::Request::data_of) data += body;
        wanted.offset += body.size();
    } while (type == wire::Request::data_of && !body.empty() && data.size() <= kPagesMax * kReplyMax);
    // A file or a pipe is to get the application's own bytes back.
    if (isatty(STDOUT_FILENO) != 0) data = printable(data);
    std::fwrite(data.data(), 1, data.size(), stdout);
    if (type == wire::Request::show) {
        const Json app = Json::parse(body, nullptr, false);
        if (!app.is_object()) return kNoAnswer;
        if (line.json) {
            Json out{{"schema", 1}, {"application", app}};
            std::printf("%s\n", out.dump(2, ' ', true, Json::error_handler_t::replace).c_str());
        } else {
            for (const auto& [key, value] : app.items()) std::printf("%-15s %s\n", key.c_str(), text_of(app, key.c_str()).c_str());
        }
    } else if (type != wire::Request::data_of) {
        std::puts(line.json ? "{\"schema\": 1, \"ordered\": true}" : "ordered");
    }
    return std::fflush(stdout) == 0 ? kOk : kNoAnswer;
}

int start(const Invocation& line) {
    const Arguments& given = line.given;
    RunOptions options;
    const std::string policy = given.value("policy", "restart");
    if (policy != "restart" && policy != "quit") return bad_usage(line, formatted("--policy {}: restart or quit", policy));
    options.restart = policy == "restart";
    options.always = given.has("always");
    options.quorum = given.has("quorum");
    options.publish = given.has("publish");
    options.health = given.value("health");
    if (given.has("interval") || !options.health.empty()) {
        const std::string interval = given.value("interval", "5");
        char* end = nullptr;
        const double seconds = std::strtod(interval.c_str(), &end);
        if (*end != '\0' || !(seconds >= 0.01 && seconds <= 86400))
            return bad_usage(line, formatted("--interval {}: 0.01 to 86400 seconds", interval));
        options.interval_ms = static_cast<int>(seconds * 1000);
    }
    const std::string signal = given.value("warn-signal");
    if (given.has("warn-signal")) options.warn_signal = std::atoi(signal.c_str());
    if (signal.size() > 2 || signal.find_first_not_of("0123456789") != std::string::npos || options.warn_signal < 1 || options.warn_signal > 64)
        return bad_usage(line, formatted("--warn-signal {}: a signal number from 1 to 64", given.value("warn-signal")));
    std::vector<std::string> words = given.operands;
    std::vector<char*> program;
    for (std::string& word : words) program.push_back(word.data());
    program.push_back(nullptr);
    options.command = program.data();
    return run(options);
}

}  // namespace

int run_sam(const Invocation& line) {
    // The client library looks there for the daemon. A supervised program inherits the variable, so it is set only at need.
    if (line.runtime_dir != MOTET_RUNDIR || std::getenv("MOTET_RUNTIME_DIR") != nullptr) setenv("MOTET_RUNTIME_DIR", line.runtime_dir.c_str(), 1);
    if (line.command == "sam list") return list(line);
    if (line.command == "sam show") return about_one(line, wire::Request::show);
    if (line.command == "sam restart") return about_one(line, wire::Request::restart);
    if (line.command == "sam fail") return about_one(line, wire::Request::fail);
    if (line.command == "sam forget") return about_one(line, wire::Request::forget);
    if (line.command == "sam data") return about_one(line, wire::Request::data_of);
    return start(line);
}

}  // namespace motet::ctl
