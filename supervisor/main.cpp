// motet: the supervisor. From the command line to the running loop; every way out before it says why and what to do.
#include <cap-ng.h>
#include <sys/auxv.h>
#include <sys/resource.h>
#include <sys/stat.h>
#include <sys/syscall.h>
#include <sys/wait.h>
#include <unistd.h>

#include <csignal>
#include <cstdio>
#include <cstdlib>
#include <optional>
#include <string>
#include <vector>

#include "libs/base/log.h"
#include "libs/base/text.h"
#include "libs/base/version.h"
#include "libs/config/services.h"
#include "supervisor/as_corosync.h"
#include "supervisor/machine/capabilities.h"
#include "supervisor/machine/daemon.h"
#include "supervisor/log/logging.h"
#include "supervisor/machine/oom.h"
#include "supervisor/machine/state_dir.h"
#include "supervisor/supervisor.h"

namespace motet::supervisor {
namespace {

constexpr unsigned kLookAgain_s = 2;
constexpr Duration kManagerWaitsMax = seconds(300);

int fail(int code, const Error& why) {
    MOTET_LOG(error, "%s", why.text.c_str());
    return code;
}

// Three descriptors per client and some; as many as we may.
void raise_open_files() {
    rlimit files{};
    if (getrlimit(RLIMIT_NOFILE, &files) != 0) return;
    constexpr rlim_t kWanted = 256 + 4 * kConnectionsMax * (std::size(kChildren) + config::kForeignServicesMax);
    if (files.rlim_max < kWanted && geteuid() == 0) files.rlim_max = kWanted;
    files.rlim_cur = files.rlim_max == RLIM_INFINITY ? kWanted : files.rlim_max;
    setrlimit(RLIMIT_NOFILE, &files);
}

// As in a container that has dropped all capabilities: no child could give up being root.
bool is_root_for_good() {
    return geteuid() == 0 && capng_get_caps_process() == 0 &&
           (capng_have_capability(CAPNG_EFFECTIVE, CAP_SETUID) == 0 || capng_have_capability(CAPNG_EFFECTIVE, CAP_SETGID) == 0);
}

void give_up_capabilities() {
    if (const Status dropped = drop_unused_capabilities(); !dropped) MOTET_LOG(warning, "%s", dropped.error().text.c_str());
}

// motet-config says everything itself, and its exit codes are ours.
int check(const std::string& program, const std::string& file, const Options& options) {
    std::vector<const char*> words = {program.c_str(), "--check", "--config", file.c_str()};
    if (!options.node.empty()) words.insert(words.end(), {"--node", options.node.c_str()});
    if (options.corosync) words.push_back("--as-start");
    words.push_back(nullptr);
    const pid_t reader = fork();
    if (reader == 0) {
        if (options.corosync) (void)!std::freopen("/dev/null", "w", stdout);   // which says nothing of a good file
        execv(program.c_str(), const_cast<char* const*>(words.data()));
        std::perror(program.c_str());
        _exit(kExitStart);
    }
    int status = 0;
    if (reader < 0 || waitpid(reader, &status, 0) != reader || !WIFEXITED(status)) return fail(kExitStart, error("%s has not finished", program.c_str()));
    return WEXITSTATUS(status);
}

// After a boot a name server or an interface may come later than this node: it waits, because nobody would start it again. A
// service manager holds up the boot meanwhile, so there the wait has an end.
Reading read_when_possible(const Options& options, const std::string& file, const Programs& programs, Notify& notify) {
    const Instant end = notify.has_manager() ? loop::monotonic_now() + kManagerWaitsMax : kNever;
    // These would end the process; the loop takes them later.
    sigset_t later;
    sigemptyset(&later);
    for (const int s : {SIGHUP, SIGUSR1, SIGUSR2}) sigaddset(&later, s);
    sigprocmask(SIG_BLOCK, &later, nullptr);
    for (bool said = false;; said = true) {
        Reading reading = read_configuration(programs, file, options.node);
        if (!reading.early || loop::monotonic_now() >= end) return reading;
        if (!said) {
            const std::string why = joined(reading.errors, "; ");
            MOTET_LOG(warning, "waiting until this configuration can be used, looking again every %u s: %s", kLookAgain_s, why.c_str());
            notify.status("waiting: " + why);
        }
        notify.say("EXTEND_TIMEOUT_USEC=90000000\nWATCHDOG=1\n");
        sleep(kLookAgain_s);
    }
}

// From here on in the background, unless asked to stay.
int serve(Options options, char* const* arguments, const std::string& file, Programs programs, Daemon& daemon, Notify& notify) {
    const auto fail = [&notify](int code, const Error& why) {
        notify.status(why.text);   // `systemctl status` shows it
        return supervisor::fail(code, why);
    };
    if (const Status spool = logging::open_spool(); !spool) return fail(kExitStart, spool.error());
    Reading reading = read_when_possible(options, file, programs, notify);
    reading.log_problems();
    std::optional<Configuration>& configuration = reading.configuration;
    if (!configuration) {
        notify.status(reading.errors.front());
        return reading.early ? kExitStart : kExitConfig;
    }
    Result<Plan> plan = Plan::make(configuration->snapshot);
    if (!plan) return fail(kExitConfig, plan.error());

    Result<RuntimeDir> runtime = RuntimeDir::open(options.runtime_dir);
    if (!runtime) return fail(RuntimeDir::is_in_use(options.runtime_dir) ? kExitRunsAlready : int{kExitStart}, runtime.error());
    if (const auto named = configuration->snapshot.get("system.state_dir"); named && !options.state_dir_given)
        options.state_dir = settle_state_dir(std::string(*named), options.state_dir);
    if (const Status made = make_directory(options.state_dir, 0755); !made) return fail(kExitStart, made.error());
    if (const Status written = runtime->write_pid(); !written) return fail(kExitStart, written.error());
    if (!options.pid_link.empty()) runtime->link_pid(options.pid_link);
    const Result<std::string> program = own_program();
    Node node;
    node.options = options;
    node.program = program ? *program : std::string();
    node.config_file = file;
    node.programs = std::move(programs);
    node.id = configuration->report.node_id;
    node.name = configuration->report.node_name;
    node.arguments = arguments;
    node.configuration = std::move(*configuration);
    logging::configure(node.snapshot(), options.log_level);
    logging::print_directly(false);
    Supervisor supervisor(std::move(node), std::move(*plan), *runtime, notify, [&daemon] { daemon.ready(); });
    const Status opened = supervisor.open();
    const int code = opened ? supervisor.run() : fail(kExitStart, opened.error());
    if (!opened) {
        logging::print_the_rest();
        logging::write_log_file();
    }
    runtime->clean_up();
    return code;
}

// In the place of a supervisor that has become this program; its children are ours. Whatever fails here ends them, because
// they die with us.
int take_over(const char* descriptor, char* const* arguments) {
    const Result<Bytes> before = state_in(UniqueFd(std::atoi(descriptor)));
    unsetenv(kTakeOverVariable);
    if (!before) return fail(kExitStart, before.error());
    give_up_capabilities();
    RuntimeDir runtime;
    Notify notify;
    Node node;
    node.arguments = arguments;
    Supervisor supervisor(std::move(node), Plan(), runtime, notify, [] {});
    if (const Status resumed = supervisor.resume(*before); !resumed) return logging::print_the_rest(), fail(kExitStart, resumed.error());
    const int code = supervisor.run();
    runtime.clean_up();
    return called_as_corosync(arguments[0]) ? corosync_exit_code(code) : code;
}

int run(int argc, char** argv) {
    control::meet_supervisor(argc, argv);
    logging::open(logging::To::terminal);
    if (const char* before = getauxval(AT_SECURE) == 0 ? getenv(kTakeOverVariable) : nullptr; before != nullptr) return take_over(before, argv);
    Options as_corosync;
    const bool corosync = called_as_corosync(argv[0]);
    if (corosync)
        if (const std::optional<int> done = corosync_options(argc, argv, as_corosync)) return *done;
    const Result<Options> options = corosync ? Result<Options>(as_corosync) : parse_options(argc, argv);
    if (!options) return fail(kExitUsage, options.error());
    if (options->help) return std::fputs(kHelp, stdout) < 0 ? kExitStart : kExitOk;
    if (options->version) return std::printf("motet %s\n", version()) < 0 ? kExitStart : kExitOk;
    log::set_level(options->log_level);
    umask(022);
    avoid_oom_killer();
    raise_open_files();
    give_up_capabilities();

    const auto exit_code = [corosync](int code) { return corosync ? corosync_exit_code(code) : code == kExitRunsAlready ? int{kExitStart} : code; };
    if (is_root_for_good())
        return exit_code(fail(kExitStart, error("started as root without CAP_SETUID and CAP_SETGID, so its processes cannot become other users. "
                                                "Grant both, or start motet as an ordinary user.")));
    // The caller's files would keep their file systems busy. A check may be given its file as one of them.
    if (!options->check) syscall(SYS_close_range, STDERR_FILENO + 1, ~0U, 0);
    Result<Programs> programs = Programs::find();
    if (!programs) return exit_code(fail(kExitStart, programs.error()));
    const Result<std::string> file = config_file(*options);
    if (!file) return exit_code(fail(kExitConfig, file.error()));
    if (options->check) return exit_code(check((*programs)["motet-config"].path, *file, *options));

    Daemon daemon;
    if (!options->foreground) {
        Result<Daemon> background = Daemon::begin();
        if (!background) return exit_code(fail(kExitStart, background.error()));
        daemon = std::move(*background);
        logging::open(logging::To::log_and_complaints);
    }
    Notify notify;   // after the fork: the watchdog is for the process that stays
    const int code = exit_code(serve(*options, argv, *file, std::move(*programs), daemon, notify));
    daemon.finish(code);
    return code;
}

}  // namespace
}  // namespace motet::supervisor

int main(int argc, char** argv) { return motet::supervisor::run(argc, argv); }
