// motet-admin: writes the log, the events and the audit log, and answers motetctl. Started by motet with its control socket
// as descriptor 3, never by hand. It opens nothing, and what it has not written yet stays in the spool for its successor.
#include <malloc.h>
#include <pthread.h>
#include <sys/stat.h>

#include <cstring>
#include <ctime>
#include <future>
#include <thread>

#include "admin/answers.h"
#include "admin/history.h"
#include "admin/logs.h"
#include "admin/members.h"
#include "admin/requests.h"
#include "libs/base/json.h"
#include "libs/metrics/values.h"
#include "libs/sandbox/sandbox.h"

namespace motet::admin {
namespace {

constexpr std::uint64_t kControlTag = 0;
constexpr std::size_t kStartFds = 5, kStackBytes = std::size_t{256} << 10;
constexpr std::uint64_t kOpenFilesMax = 256;
constexpr int kControlPerWake = 32;
constexpr Duration kPublishEvery = milliseconds(500), kLoadMax = seconds(1);
// The health figure needs all pages parsed, which is the largest cost at rest: it waits longer while only counters move.
constexpr Duration kDiagnoseEveryMin = seconds(1), kDiagnoseEveryMax = seconds(5);
constexpr Duration kLossShown = seconds(std::int64_t{24} * 3600);

using Starts = std::array<std::promise<Destination*>, spool::kDestinations>;

[[noreturn]] void fatal(const std::string& why) {
    control::send(control::kChildFd, control::header_of(control::Fatal{}), as_bytes(why));
    std::_Exit(1);
}

template <class T>
T must(Result<T> result) {
    if (!result) fatal(result.error().text);
    return std::move(*result);
}

config::Snapshot snapshot_in(int fd) {
    struct stat st{};
    Bytes bytes(fstat(fd, &st) == 0 ? std::min(static_cast<std::size_t>(st.st_size), config::kSnapshotMax) : 0);
    (void)!pread(fd, bytes.data(), bytes.size(), 0);
    return must(config::Snapshot::decode(bytes));
}

// False: there is none now.
bool receive(control::Message& message) {
    for (const int fd : std::exchange(message.fds, {})) UniqueFd(fd).reset();
    const control::Received received = control::receive(control::kChildFd, true, message);
    if (received == control::Received::closed) std::_Exit(1);
    if (received == control::Received::malformed) fatal("a malformed control message");
    return received == control::Received::message;
}

class Server {
public:
    // The descriptors of `start` stay open.
    Server(loop::Poller& poller, const control::Message& start)
        : poller_(poller),
          page_(must(ring::Memory::map(start.fds[1], metrics::kPageSize, true))),
          shared_(must(spool::Spool::map(start.fds[2], false)),
                  must(ring::Memory::map(start.fds[3], spool::kProgressSize, true)), start.fds[3],
                  static_cast<log::Level>(start.as<control::StartAdmin>().log_level)),
          errors_(shared_, UniqueFd(start.fds[4])) {
        const std::string_view names = as_text(start.body);
        name_ = names.substr(0, names.find('\n'));
        config_file_ = names.substr(std::min(name_.size() + 1, names.size()));
        shared_.configure(snapshot_in(start.fds[0]));
    }

    [[noreturn]] void run(Starts& starts) {
        const std::array<Destination*, spool::kDestinations> all{&errors_, &system_log_, &log_files_, &events_, &audit_};
        for (std::size_t i = 0; i < all.size(); ++i) starts.at(i).set_value(all.at(i));
        for (control::Message message;;) {
            const Instant soon = early_.empty() ? kNever : loop::monotonic_now() + milliseconds(2);
            const auto ready = poller_.wait(std::min({publish_due_, requests_.deadline(), members_.deadline(), soon}));
            now_ = loop::monotonic_now();
            for (const loop::Ready& one : ready) {
                if (one.tag == Members::kTag)
                    members_.on_ready(now_);
                else if (one.tag != kControlTag)
                    requests_.on_ready(one.tag, now_);
                for (int i = 0; one.tag == kControlTag && i < kControlPerWake && receive(message); ++i) on_message(message);
            }
            // An answer without the earlier events would be wrong, but a disk that hangs must not keep all answers back.
            if ((events_.loaded() && audit_.loaded()) || now_ - started_ >= kLoadMax)
                for (auto& [client, socket] : std::exchange(early_, {})) requests_.adopt(client, std::move(socket), now_);
            members_.on_time(now_);
            requests_.on_time(now_);
            if (now_ >= publish_due_) publish();
        }
    }

private:
    void on_message(control::Message& message) {
        switch (message.type()) {
            case control::Type::pages: return answers_.take_pages(as_text(message.body), message.fds);
            case control::Type::go:
                publish();
                control::send(control::kChildFd, control::header_of(control::Type::ready));
                return;
            case control::Type::config:
                log::take_packed(message.as<control::Config>().logging);
                return shared_.configure(snapshot_in(message.fds.at(0)));
            case control::Type::conns:
                for (std::size_t i = 0; i < std::min(message.fds.size(), message.body.size() / sizeof(control::ConnEntry));
                     ++i) {
                    early_.emplace_back(control::ConnEntry(), UniqueFd(std::exchange(message.fds[i], -1)));
                    std::memcpy(&early_.back().first, &message.body[i * sizeof(control::ConnEntry)],
                                sizeof(control::ConnEntry));
                }
                return;
            case control::Type::flight_data_saved: {
                const std::string text(as_text(message.body));
                return requests_.finish("flight-data",
                                        message.as<control::FlightDataSaved>().done != 0 ? section("file", text) + "end\n"
                                                                                         : "error " + text + "\n",
                                        now_);
            }
            case control::Type::inquiry_line: return members_.take_line(message);
            default: return shared_.on_answer(message);
        }
    }

    Requests::Reply answer(const std::string& request, const control::ConnEntry& client) {
        const auto role = static_cast<config::Role>(client.role);
        constexpr std::string_view kAudit = "audit ";
        // Only these two do more than read.
        const config::Role needs = request.starts_with(kAudit) ? config::Role::root
                                   : request == "flight-data"  ? config::Role::admin
                                                               : config::Role::read;
        if (role < needs) {
            const control::Action action = role == config::Role::none ? control::Action::connect : control::Action::other;
            control::send(control::kChildFd,
                          control::header_of(control::Audit{client.id, static_cast<std::uint64_t>(action), 0, 1}),
                          as_bytes("motetctl\n" + request.substr(0, control::kLineMax)));
            return "error permission denied. Ask as root, or as a user whom uidgid gives at least the role " +
                   std::string(name(needs)) + ".\n";
        }
        if (request.starts_with(kAudit)) {
            const control::Audit entry{client.id, static_cast<std::uint64_t>(control::Action::other), 1, 1};
            const std::string text = "motetctl\n" + request.substr(kAudit.size());
            return control::send(control::kChildFd, control::header_of(entry), as_bytes(text))
                       ? "end\n"
                       : "again the supervisor takes no entry\n";
        }
        if (members_.begin(request, now_))
            return {inquiry::Asker::kRoundMax + seconds(1), "error the members have not answered in time\n"};
        if (request == "values") compared_ = diagnosed_ = {};
        publish();
        if (request == "status" || request == "members" || request == "groups" || request == "quorum")
            return answers_.status(request) + "end\n";
        if (request == "values") return answers_.values() + "end\n";
        // A line each, for what stands in a file may be damaged.
        if (request == "events") return section("events", merged(events_, audit_)) + "end\n";
        if (request == "configuration")
            return section("file", config_file_) + section("snapshot", as_text(shared_.configuration().encode())) + "end\n";
        if (request == "ignored-config") return answers_.ignored_config() + "end\n";
        if (request != "flight-data")
            return "error unknown request; known are status, members, groups, quorum, events, values, configuration, "
                   "ignored-config, summaries-of-members, events-of-members, flight-data\n";
        control::send(control::kChildFd, control::header_of(control::FlightData{}));
        return {seconds(2), "error the disk of the state directory has taken nothing for 2 s\n"};
    }

    Troubles troubles() {
        // A pause of this whole process is no stall of one place.
        const Duration passed = std::min(now_ - std::exchange(judged_, now_), kPublishEvery);
        Troubles all;
        for (History* file : std::initializer_list<History*>{&audit_, &events_}) {
            const std::string failure = file->trouble(), stall = file->stall(passed);
            all.push_back({"log-blocked", failure.empty() ? stall : failure});
        }
        for (Destination* log : std::initializer_list<Destination*>{&log_files_, &system_log_, &errors_})
            all.push_back({"log-blocked", log->stall(passed)});
        std::erase_if(all, [](const Trouble& one) { return one.text.empty(); });
        if (const spool::Progress& audit = shared_.progress(spool::Destination::audit);
            audit.lost != 0 && now_ - audit.lost_at < kLossShown)
            all.push_back({"audit-lost", std::to_string(audit.lost) + " entries of the audit log were lost, the last " +
                                             health::duration((now_ - audit.lost_at).ms()) +
                                             " ago: audit.log did not take them in time. The journal may have them"});
        return all;
    }

    void publish() {
        publish_due_ = now_ + kPublishEvery;
        metrics::StatusWriter(page_.data(), metrics::kStatusArea)
            .publish(status::to_json(status::Findings{{troubles()}, {}}), now_.ns);
        diagnose();
        // Also if nothing has changed: the age of the values shows that this process runs.
        const std::string base = "stats.worker." + name_ + ".health";
        values_.begin();
        values_.u32(base, static_cast<std::uint32_t>(diagnosis_.health));
        std::map<std::string, health::Health> messages;
        for (const Trouble& one : diagnosis_.troubles)
            messages[base + "_message." + one.name.str()] = one.name.row().gravity;
        for (const auto& [key, gravity] : messages) values_.u32(key, static_cast<std::uint32_t>(gravity));
        for (const auto& part : diagnosis_.unseen) values_.u32(base + "_unseen." + part.first, 1);
        values_.commit(now_.ns);
    }

    void diagnose() {
        if (now_ - compared_ < kDiagnoseEveryMin) return;
        compared_ = now_;
        const std::uint64_t digest = answers_.digest();
        if (std::exchange(digest_, digest) == digest && now_ - diagnosed_ < kDiagnoseEveryMax) return;
        diagnosed_ = now_;
        diagnosis_ = answers_.diagnosis();
        diagnosis_.unseen.try_emplace("pacemaker");  // One that has stopped everywhere looks like none.
    }

    loop::Poller& poller_;
    ring::Memory page_;
    metrics::ValueWriter values_{metrics::values_area(static_cast<void*>(page_.data()))};
    Shared shared_;
    StandardError errors_;
    SystemLog system_log_{shared_};
    LogFiles log_files_{shared_};
    EventLog events_{shared_};
    AuditLog audit_{shared_};
    Answers answers_;
    Requests requests_{poller_, [this](const auto& request, const auto& client) { return answer(request, client); }};
    Members members_{poller_, answers_, requests_, [this] { return merged(events_, audit_); }, loop::monotonic_now()};
    std::vector<std::pair<control::ConnEntry, UniqueFd>> early_;
    std::string name_, config_file_;
    Instant started_ = loop::monotonic_now(), now_ = started_, publish_due_ = kNever, compared_{}, diagnosed_{}, judged_{};
    std::uint64_t digest_ = 0;
    health::Diagnosis diagnosis_;
};

// One heap and small stacks: five idle threads are to cost next to nothing.
void start_threads(Starts& starts) {
    mallopt(M_ARENA_MAX, 1);
    pthread_attr_t small;
    pthread_attr_init(&small);
    pthread_attr_setstacksize(&small, kStackBytes);
    pthread_setattr_default_np(&small);
    for (auto& start : starts) std::thread([given = start.get_future()]() mutable { given.get()->run(); }).detach();
}

int run(int argc, char** argv) {
    control::meet_supervisor(argc, argv);
    Starts starts;
    sandbox::Options sandbox{.profile = sandbox::Profile::admin, .user = "motet-admin", .open_files_max = kOpenFilesMax};
    sandbox.start_threads = [&starts] { start_threads(starts); };
    Result<loop::Poller> poller = loop::Poller::create();
    if (!sandbox::take_options(argc, argv, sandbox) || !poller || !poller->add(control::kChildFd, kControlTag)) {
        log::write(log::Level::error, "motet-admin: this program is started by motet");
        return 2;
    }
    tzset();  // later there is no file to read it from
    const auto report = sandbox::enter(sandbox);
    if (!report) {
        log::write(log::Level::error, "motet-admin: %s", report.error().text.c_str());
        std::_Exit(sandbox::kExitCode);
    }
    log::set_sink([](log::Level level, std::string_view text, const EventFields& fields) {
        control::send_line(control::Type::log, static_cast<int>(level), text, fields);
    });
    std::string missing;
    for (const std::string& one : report->missing) missing += one + "\n";
    control::send(control::kChildFd, control::header_of(control::Hello::own()), as_bytes(missing));
    control::Message start;
    while (!receive(start)) poller->wait(kNever);
    if (start.type() != control::Type::start_admin || start.fds.size() != kStartFds)
        fatal("the supervisor's first message is not the start message");
    Server(*poller, start).run(starts);
}

}  // namespace
}  // namespace motet::admin

int main(int argc, char** argv) { return motet::admin::run(argc, argv); }
