// motet-config: reads one configuration, tells everything that is wrong with it, or writes the snapshot. Two processes:
// the one that was started keeps the network and the user database and only looks up names; its child has the bytes of
// the files, enters the sandbox and parses.
#include <dirent.h>
#include <fcntl.h>
#include <getopt.h>
#include <limits.h>
#include <signal.h>
#include <sys/mman.h>
#include <sys/socket.h>
#include <sys/stat.h>
#include <sys/wait.h>
#include <unistd.h>

#include <algorithm>
#include <cerrno>
#include <charconv>
#include <cstdio>
#include <cstdlib>
#include <cstring>
#include <exception>
#include <filesystem>
#include <string>
#include <utility>

#include "libs/base/archive.h"
#include "libs/base/files.h"
#include "libs/base/format.h"
#include "libs/base/result.h"
#include "libs/base/text.h"
#include "libs/base/version.h"
#include "libs/config/default_file.h"
#include "libs/config/host.h"
#include "libs/control/inner_formats.h"
#include "libs/sandbox/sandbox.h"
#include "reader/compile.h"
#include "reader/conversion.h"
#include "reader/defaults.h"
#include "reader/host_names.h"
#include "reader/key_question.h"
#include "reader/machine.h"
#include "reader/print.h"
#include "reader/requests.h"
#include "reader/running.h"
#include "reader/way_back.h"

namespace motet::reader {
namespace {

constexpr int kOk = 0, kBadConfiguration = 1, kBadUsage = 2, kCannot = 3, kNotYet = 4;
constexpr std::size_t kAccessFilesMax = 256;          // files in uidgid.d
constexpr std::size_t kAccessBytesMax = kFileMax;     // all of them together
constexpr unsigned kTotalTimeout_s = 70;              // then the kernel ends us; the supervisor gives up first

constexpr const char* kUsage =
    "usage: motet-config [--config FILE] [--node NAME-or-ID] [--check | --snapshot-fd N [--running] [--report-fd N]]\n"
    "       motet-config --snapshot-fd N --report-fd N --changes | --look-up\n"
    "       motet-config --convert | --for-corosync [--config FILE]\n"
    "       motet-config --edit | --censor [--config FILE]\n"
    "       motet-config --print-man | --print-default | --refresh-page\n"
    "  --config FILE      in YAML or in Corosync's syntax, whichever its text shows\n"
    "                     (default: " MOTET_SYSCONFDIR "/motet/motet.yaml, else " MOTET_SYSCONFDIR "/corosync/corosync.conf)\n"
    "  --node NAME-or-ID  the local node, where host name and address do not decide\n"
    "  --check            only tell what is wrong, in the file and with this machine's key, log files and addresses\n"
    "  --as-start         judge as a start or a reload does, which only warn of the faults that Corosync accepts\n"
    "  --snapshot-fd N    write the validated configuration to this descriptor\n"
    "  --running          the descriptor holds the present configuration of a node that is to reload this file\n"
    "  --report-fd N      write what the supervisor needs to know to this descriptor, the warnings too\n"
    "  --changes          no file: the first descriptor holds the running configuration, the second what clients have changed\n"
    "  --look-up          the same, but the second holds links that are down; their host names are looked up again\n"
    "  --convert          print the file in the other syntax; what has no counterpart is told on stderr\n"
    "  --for-corosync     print the file with which Corosync runs this cluster, or tell what has to change first\n"
    "  --edit             for motetctl: a text and changes to it on standard input; FILE is only its name\n"
    "  --censor           likewise: the secrets of a text, an empty line, and the text without them\n"
    "  --refresh-page     copy a manual page from standard input, with its parts from the schema printed anew\n"
    "exit: 0 valid, 1 not valid (reasons on stderr), 2 usage, 3 could not do the work,\n"
    "4 with --snapshot-fd: valid but for names of hosts that do not resolve now\n";

struct Options {
    std::string file, node;
    std::string absolute;         // path of the file
    bool check = false, running = false, convert = false, print_man = false, print_default = false, refresh_page = false, help = false, version = false;
    bool changes = false, look_up = false, as_start = false, for_corosync = false;
    std::vector<Source> access_there;   // of a conversion: the files of the uidgid.d that will be read with its result
    Request request = nullptr;
    int snapshot_fd = -1, report_fd = -1;
};

bool parse_options(int argc, char** argv, Options& out) {
    static const option kLong[] = {{"config", required_argument, nullptr, 'c'}, {"node", required_argument, nullptr, 'n'},
                                   {"check", no_argument, nullptr, 'k'}, {"running", no_argument, nullptr, 'r'}, {"snapshot-fd", required_argument, nullptr, 's'},
                                   {"report-fd", required_argument, nullptr, 't'}, {"changes", no_argument, nullptr, 'g'}, {"as-start", no_argument, nullptr, 'a'},
                                   {"edit", no_argument, nullptr, 'e'}, {"censor", no_argument, nullptr, 'x'}, {"look-up", no_argument, nullptr, 'l'},
                                   {"convert", no_argument, nullptr, 'o'}, {"print-man", no_argument, nullptr, 'm'}, {"print-default", no_argument, nullptr, 'd'},
                                   {"for-corosync", no_argument, nullptr, 'b'},
                                   {"refresh-page", no_argument, nullptr, 'p'}, {"help", no_argument, nullptr, 'h'}, {"version", no_argument, nullptr, 'v'}, {}};
    for (int c; (c = getopt_long(argc, argv, "", kLong, nullptr)) != -1;) {
        switch (c) {
        case 'c': out.file = optarg; break;
        case 'n': out.node = optarg; break;
        case 'k': out.check = true; break;
        case 'a': out.as_start = true; break;
        case 'r': out.running = true; break;
        case 'o': out.convert = true; break;
        case 'b': out.for_corosync = true; break;
        case 'e': out.request = answer_edit; break;
        case 'x': out.request = answer_censor; break;
        case 'g': out.changes = true; break;
        case 'l': out.look_up = true; break;
        case 't':
        case 's': {
            int& fd = c == 's' ? out.snapshot_fd : out.report_fd;
            const char* end = optarg + std::strlen(optarg);
            const auto [stop, failure] = std::from_chars(optarg, end, fd);
            if (failure != std::errc() || stop != end || fd < 0) {
                std::fprintf(stderr, "motet-config: --%s-fd %s: not a descriptor; give the number of an open one\n", c == 's' ? "snapshot" : "report", optarg);
                return false;
            }
            break;
        }
        case 'm': out.print_man = true; break;
        case 'p': out.refresh_page = true; break;
        case 'd': out.print_default = true; break;
        case 'h': out.help = true; break;
        case 'v': out.version = true; break;
        default: return false;
        }
    }
    if (optind != argc) {
        std::fprintf(stderr, "motet-config: unexpected argument %s\n", argv[optind]);
        return false;
    }
    if (out.running && out.snapshot_fd < 0) {
        std::fprintf(stderr, "motet-config: --running needs --snapshot-fd\n");
        return false;
    }
    if (!out.check && !out.convert && !out.for_corosync && out.request == nullptr && out.snapshot_fd < 0 && !out.print_man && !out.print_default && !out.refresh_page && !out.help && !out.version) {
        std::fprintf(stderr, "motet-config: nothing to do; give --check or --snapshot-fd\n");
        return false;
    }
    return true;
}

bool write_all(int fd, const void* data, std::size_t size) {
    const char* at = static_cast<const char*>(data);
    while (size > 0) {
        const ssize_t n = write(fd, at, size);
        if (n < 0 && errno == EINTR) continue;
        if (n <= 0) return false;
        at += n;
        size -= static_cast<std::size_t>(n);
    }
    return true;
}

// One byte more than the limit, so that the parser sees the file was too large.
Result<std::string> read_file(const std::string& path, std::size_t limit) {
    const UniqueFd file(open(path.c_str(), O_RDONLY | O_CLOEXEC | O_NONBLOCK | O_NOCTTY));   // a FIFO must not make us wait
    if (!file)
        return Error{
            formatted("cannot be read: {}; name an existing file or correct its permissions", std::strerror(errno))};
    struct stat status{};
    if (fstat(file.get(), &status) != 0 || !S_ISREG(status.st_mode))
        return Error{"is not a regular file; name the configuration file itself"};
    Result<std::string> text = read_at_most(file.get(), limit + 1);
    if (!text) return Error{formatted("cannot be read: {}; check the disk that holds the file", text.error().text)};
    return text;
}

std::string default_path() {
    const std::string file = config::default_file();
    return file.empty() ? MOTET_SYSCONFDIR "/motet/motet.yaml" : file;
}

// The files of a uidgid.d, by name; none if there is no such directory. Unlike Corosync, Motet skips hidden files and backups.
enum class Backups : std::uint8_t { skipped, read };
Result<std::vector<Source>> read_access_files(const std::string& folder, Backups backups, std::vector<Source>& unreadable) {
    std::vector<Source> files;
    DIR* directory = opendir(folder.c_str());
    if (directory == nullptr) return files;
    std::vector<std::string> names;
    while (const dirent* entry = readdir(directory)) {
        const std::string name = entry->d_name;
        if (backups == Backups::skipped && (name.starts_with('.') || name.ends_with('~'))) continue;
        names.push_back(name);
        if (names.size() > kAccessFilesMax) break;
    }
    closedir(directory);
    if (names.size() > kAccessFilesMax)
        return Error{formatted("{}: more than {} files; remove what is not needed", folder, kAccessFilesMax)};
    std::sort(names.begin(), names.end());
    std::size_t total = 0;
    for (const std::string& name : names) {
        const std::string path = folder + "/" + name;
        struct stat status{};
        if (stat(path.c_str(), &status) == 0 && !S_ISREG(status.st_mode)) continue;
        const auto text = read_file(path, kAccessBytesMax);
        if (!text) {
            unreadable.push_back({path, text.error().text});
            continue;
        }
        total += text->size();
        if (total > kAccessBytesMax)
            return Error{formatted("{}: more than {} bytes; remove what is not needed", folder, kAccessBytesMax)};
        files.push_back({path, *text});
    }
    return files;
}

// What the supervisor has left on the descriptor; afterwards it is empty again.
Result<Bytes> take_contents(int fd) {
    Bytes bytes;
    std::uint8_t buffer[65536];
    for (ssize_t n; (n = pread(fd, buffer, sizeof buffer, static_cast<off_t>(bytes.size()))) != 0;) {
        if (n < 0 || bytes.size() + static_cast<std::size_t>(n) > config::kSnapshotMax) return Error{"the running configuration cannot be read"};
        bytes.insert(bytes.end(), buffer, buffer + n);
    }
    if (ftruncate(fd, 0) != 0 || lseek(fd, 0, SEEK_SET) != 0) return Error{std::string("the descriptor of the snapshot: ") + std::strerror(errno)};
    return bytes;
}

Result<config::Snapshot> take_running(int fd) {
    const Result<Bytes> bytes = take_contents(fd);
    return bytes ? config::Snapshot::decode(*bytes) : bytes.error();
}

int write_result(int fd, const Bytes& bytes) {
    if (write_all(fd, bytes.data(), bytes.size())) return kOk;
    std::fprintf(stderr, "motet-config: the snapshot could not be written: %s\n", std::strerror(errno));
    return kCannot;
}

void complain(const std::vector<std::string>& lines) {
    std::string text;
    for (const std::string& line : lines) text += printable(line) + "\n";
    write_all(STDERR_FILENO, text.data(), text.size());
}

int apply_changes(const Options& options, int names_socket = -1) {
    const config::Host machine = options.look_up ? config::this_host() : config::Host();
    const auto entered = sandbox::enter({.profile = sandbox::Profile::config, .user = "motet-config"});
    const Result<Bytes> messages = entered ? take_contents(options.report_fd) : entered.error();
    const Result<config::Snapshot> running = messages ? take_running(options.snapshot_fd) : messages.error();
    if (!running) return complain({"motet-config: " + running.error().text}), kCannot;
    std::vector<std::string> errors;
    RemoteNames names(names_socket);
    const config::Snapshot fresh = options.look_up ? with_new_addresses(*running, *messages, names, machine) : with_client_changes(*running, *messages, errors);
    complain(errors);
    const int written = write_result(options.report_fd, saved(report_on(&*running, fresh)));
    return written != kOk ? written : write_result(options.snapshot_fd, fresh.encode());
}

std::string standard_input() {
    std::string text;
    for (int c; (c = std::getchar()) != EOF;) text += static_cast<char>(c);
    return text;
}

int serve(const Options& options) {
    const Result<std::string> answer = in_sandbox(options.request, options.file.empty() ? default_path() : options.file);
    if (!answer) return complain({answer.error().text}), kBadConfiguration;
    return write_all(STDOUT_FILENO, answer->data(), answer->size()) ? kOk : kCannot;
}

int convert(const Input& input, const Options& options, Names& names) {
    Problems problems;
    const std::string text = in_other_syntax(input, options.absolute, options.access_there, names, problems);
    complain(problems.lines());
    if (!problems.ok()) return kBadConfiguration;
    return write_all(STDOUT_FILENO, text.data(), text.size()) ? kOk : kCannot;
}

// Everything that looks at a byte of the files. Runs in the child.
int parse_in_sandbox(Input input, int names_socket, const Options& options) {
    // What is missing here is missing for the workers too, and the supervisor reports it there.
    const auto entered = sandbox::enter({.profile = sandbox::Profile::config, .user = "motet-config"});
    if (!entered) {
        std::fprintf(stderr, "motet-config: the sandbox could not be entered: %s\n", entered.error().text.c_str());
        return kCannot;
    }
    // Without a supervisor nobody else would say that the parser can see the machine.
    const auto of_namespaces = [](const std::string& one) { return one.starts_with("own namespaces"); };
    if (options.check && std::ranges::any_of(entered->missing, of_namespaces)) complain({"motet-config: " + entered->line()});
    Problems problems, told_later;
    const std::string keyfile = deciding_keyfile(parse(input.main.name, input.main.text, syntax_by_name(input.main.name), told_later));
    input.keyfile_exists = ask_whether_key_exists(names_socket, keyfile);
    RemoteNames names(names_socket);
    if (options.convert) return convert(input, options, names);
    if (options.for_corosync) {
        const ForCorosync result = for_corosync(input, options.absolute, options.access_there, names, problems);
        complain(problems.lines());
        if (!problems.ok()) return kBadConfiguration;
        return write_all(STDOUT_FILENO, result.text.data(), result.text.size()) ? write_result(options.snapshot_fd, result.snapshot.encode()) : kCannot;
    }
    problems.tolerant = options.as_start || options.report_fd >= 0;
    config::Snapshot snapshot = compile(input, names, problems);
    snapshot.set(config::kFileDigest, config::key_fingerprint(as_bytes(input.main.text)));
    std::vector<std::string> lines = problems.lines();
    if (options.report_fd >= 0) {
        config::Report report = problems.ok() ? report_on(input.running ? &*input.running : nullptr, snapshot) : config::Report();
        const auto errors = lines.begin() + static_cast<std::ptrdiff_t>(problems.warning_lines());
        report.warnings.assign(lines.begin(), errors);
        lines.erase(lines.begin(), errors);
        if (problems.ok() && !input.running) {
            const Result<config::TotemSettings> settings = config::totem_settings(snapshot, input.node_wanted, input.host);
            if (!settings) return complain({settings.error().text}), kBadConfiguration;
            report.node_id = settings->self().id;
            report.node_name = settings->self().name;
        }
        if (write_result(options.report_fd, saved(report)) != kOk) return kCannot;
    }
    complain(lines);
    if (!problems.ok()) return problems.for_now() ? kNotYet : kBadConfiguration;
    return options.snapshot_fd < 0 ? kOk : write_result(options.snapshot_fd, snapshot.encode());
}

int child(const Input& input, int names_socket, const Options& options) {
    try {
        return options.look_up ? apply_changes(options, names_socket) : parse_in_sandbox(input, names_socket, options);
    } catch (const std::exception& e) {
        std::fprintf(stderr, "%s: could not be parsed: %s; check it for damage\n", input.main.name.c_str(), e.what());
        return kBadConfiguration;
    }
}

int exit_code(int status) {
    if (WIFEXITED(status)) return WEXITSTATUS(status) <= kNotYet ? WEXITSTATUS(status) : kCannot;
    constexpr std::string_view kText = "motet-config: the parser was ended by a signal; the configuration was not read\n";
    write_all(STDERR_FILENO, kText.data(), kText.size());
    return kCannot;
}

// The parser has finished, perhaps without waiting for an answer: a lookup that still waits for the network ends with us.
void on_child_ended(int) {
    int status = 0;
    if (waitpid(-1, &status, WNOHANG) > 0) _exit(exit_code(status));
}

// Whoever started us may have blocked or ignored what we rely on.
void on_alarm(int) {
    constexpr std::string_view kLate = "motet-config: the configuration was not read within 70 s; try again when the machine is less busy, and "
                                       "check that its file system and the name server answer\n";
    (void)!write(STDERR_FILENO, kLate.data(), kLate.size());
    _exit(kCannot);
}

void prepare_signals() {
    struct sigaction action{};
    action.sa_handler = on_child_ended;
    action.sa_flags = SA_NOCLDSTOP | SA_RESTART;
    sigaction(SIGCHLD, &action, nullptr);
    action.sa_handler = on_alarm;
    sigaction(SIGALRM, &action, nullptr);
    sigset_t ours;
    sigemptyset(&ours);
    sigaddset(&ours, SIGCHLD);
    sigaddset(&ours, SIGALRM);
    sigprocmask(SIG_UNBLOCK, &ours, nullptr);
}

int beside_resolver(const Input& input, const Options& options);

// Between the two usual places, the result of a conversion meets what is left in the other uidgid.d. Nothing may stay unseen.
Status look_beside_both(Input& input, Options& options) {
    const std::string places[] = {MOTET_SYSCONFDIR "/motet/", MOTET_SYSCONFDIR "/corosync/"};
    const std::string own = options.absolute.substr(0, options.absolute.rfind('/') + 1);
    std::vector<std::string> folders{own + "uidgid.d"};
    std::error_code missing;
    for (const int place : {0, 1})
        if (std::filesystem::equivalent(own, places[place], missing)) folders.push_back(places[1 - place] + "uidgid.d");
    for (const std::string& folder : folders)
        if (access(folder.c_str(), R_OK | X_OK) != 0 && errno == EACCES)
            return Error{formatted("{}: cannot be read, and may say who can do what; run this command as root", folder)};
    if (folders.size() == 1) return Done{};
    auto files = read_access_files(folders[1], Backups::skipped, input.unreadable);
    if (!files) return files.error();
    options.access_there = std::move(*files);
    return Done{};
}

int run(Options options) {
    Input input;
    input.main.name = options.file.empty() ? default_path() : options.file;
    char here[PATH_MAX];
    options.absolute = input.main.name.starts_with('/') || getcwd(here, sizeof here) == nullptr ? input.main.name : std::string(here) + "/" + input.main.name;
    input.node_wanted = options.node;
    input.anywhere = options.check || options.for_corosync;
    input.starts = options.report_fd >= 0 && !options.running;
    const auto text = read_file(input.main.name, kFileMax);
    if (!text) {
        complain({formatted("{}: {}", input.main.name, text.error().text)});
        return kBadConfiguration;
    }
    input.main.text = *text;
    auto access_files = read_access_files(input.main.name.substr(0, input.main.name.rfind('/') + 1) + "uidgid.d", Backups::skipped, input.unreadable);
    if (!access_files) {
        complain({access_files.error().text});
        return kBadConfiguration;
    }
    input.uidgid = std::move(*access_files);
    if (const Status seen = options.convert ? look_beside_both(input, options) : Status(Done{}); !seen)
        return complain({seen.error().text}), kBadConfiguration;
    input.host = config::this_host();
    if (options.running) {
        auto running = take_running(options.snapshot_fd);
        if (!running) {
            std::fprintf(stderr, "motet-config: %s\n", running.error().text.c_str());
            return kCannot;
        }
        input.running = std::move(*running);
    }
    return beside_resolver(input, options);
}

// This process looks up names for a child, which does the work.
int beside_resolver(const Input& input, const Options& options) {
    int pair[2];
    if (socketpair(AF_UNIX, SOCK_SEQPACKET | SOCK_CLOEXEC, 0, pair) != 0) {
        std::fprintf(stderr, "motet-config: no socket pair: %s\n", std::strerror(errno));
        return kCannot;
    }
    prepare_signals();
    alarm(kTotalTimeout_s);
    const pid_t pid = fork();
    if (pid < 0) {
        std::fprintf(stderr, "motet-config: no second process: %s\n", std::strerror(errno));
        return kCannot;
    }
    if (pid == 0) {
        close(pair[0]);
        signal(SIGALRM, SIG_DFL);                          // the parent's rings first, and says so
        alarm(kTotalTimeout_s + 1);                        // not inherited
        std::fflush(nullptr);
        _exit(child(input, pair[1], options));
    }
    close(pair[1]);
    if (options.snapshot_fd >= 0) close(options.snapshot_fd);
    if (options.report_fd >= 0) close(options.report_fd);
    if (!options.look_up) answer_whether_key_exists(pair[0]);
    // What is left here is looking up names for a parser that may have been taken over by what it read.
    setenv("RES_OPTIONS", "timeout:2 attempts:1", 0);      // before the first lookup: a dead name server must not hold us up
    const sandbox::Options confined{.profile = sandbox::Profile::lookup, .user = "motet-config", .open_files_max = 8 * kLookupsAtOnce,
                                    .start_threads = [&pair] { start_lookup_threads(pair[0]); }};
    if (const auto bare = sandbox::enter(confined); !bare) {
        std::fprintf(stderr, "motet-config: %s\n", bare.error().text.c_str());
        return kCannot;
    }
    SystemNames names;
    serve_names(pair[0], names);
    shutdown(pair[0], SHUT_RDWR);                          // so that nobody waits for an answer any more
    for (;;) pause();                                      // until on_child_ended() or the alarm
}

// The file is read as for a start, by a process of its own, so that nothing can change the snapshot any more. That process prints
// to `output`. Returns its exit code.
int read_apart(Options options, int output, config::Snapshot& snapshot) {
    signal(SIGCHLD, SIG_DFL);   // ignored, it would keep the child's exit code from us
    const int memory = output < 0 ? -1 : memfd_create("motet-check", MFD_CLOEXEC);
    const pid_t pid = memory < 0 ? -1 : fork();
    if (pid < 0) {
        std::fprintf(stderr, "motet-config: no second process: %s\n", std::strerror(errno));
        return kCannot;
    }
    if (pid == 0) {
        options.snapshot_fd = memory;
        _exit(output != STDOUT_FILENO && dup2(output, STDOUT_FILENO) < 0 ? kCannot : run(options));
    }
    int status = 0;
    while (waitpid(pid, &status, 0) < 0 && errno == EINTR) {}
    if (const int code = WIFEXITED(status) ? WEXITSTATUS(status) : kCannot; code != kOk) return code == kNotYet ? kBadConfiguration : code;
    auto taken = take_running(memory);
    if (!taken) return complain({"motet-config: " + taken.error().text}), kCannot;
    snapshot = std::move(*taken);
    return kOk;
}

// Whether all of them are only warnings.
bool tell(const std::string& file, const std::vector<config::Finding>& findings) {
    for (const config::Finding& finding : findings)
        complain({formatted("{}: {}{}{}{}", file, finding.warning ? "warning: " : "", finding.key, finding.key.empty() ? "" : ": ", finding.text)});
    return std::ranges::all_of(findings, &config::Finding::warning);
}

// The snapshot is held against this machine with the rights that motet would have.
int check(const Options& options) {
    const std::string file = options.file.empty() ? default_path() : options.file;
    if (const auto ignored = config::ignored_file(file)) std::fprintf(stderr, "%s: warning: %s\n", file.c_str(), ignored->text.c_str());
    config::Snapshot snapshot;
    if (const int code = read_apart(options, STDOUT_FILENO, snapshot); code != kOk) return code;
    if (!tell(file, look_at_machine(snapshot, config::this_host(), !options.as_start))) return kBadConfiguration;
    return std::printf("%s: valid\n", printable(file).c_str()) < 0 || std::fflush(stdout) != 0 ? kCannot : kOk;
}

// Nothing is printed unless the file and this machine have both passed.
int go_back(Options options) {
    const std::string file = options.file.empty() ? default_path() : options.file;
    std::vector<Source> unreadable;
    auto access_files = read_access_files(kCorosyncAccessFolder, Backups::read, unreadable);
    if (!access_files) return complain({access_files.error().text}), kBadConfiguration;
    if (!unreadable.empty())
        return complain({formatted("{}: {}", unreadable[0].name, unreadable[0].text)}), kBadConfiguration;
    options.access_there = std::move(*access_files);
    const int output = memfd_create("motet-converted", MFD_CLOEXEC);
    config::Snapshot snapshot;
    int code = read_apart(options, output, snapshot);
    if (code == kOk && !tell(file, look_at_machine_for_corosync(snapshot))) code = kBadConfiguration;
    if (code == kBadConfiguration) complain({"Not ready for Corosync. Change what is named above, and run this command again."});
    if (code != kOk) return code;
    const Result<Bytes> text = take_contents(output);
    return text && write_all(STDOUT_FILENO, text->data(), text->size()) ? kOk : kCannot;
}

}  // namespace
}  // namespace motet::reader

int main(int argc, char** argv) {
    using namespace motet::reader;
    motet::control::meet_supervisor(argc, argv);
    Options options;
    if (!parse_options(argc, argv, options)) {
        std::fputs(kUsage, stderr);
        return kBadUsage;
    }
    if (options.help) return std::fputs(kUsage, stdout) < 0 ? kCannot : kOk;
    if (options.version) return std::printf("motet-config %s\n", motet::version()) < 0 ? kCannot : kOk;
    if (options.print_man || options.print_default || options.refresh_page) {
        const std::string text = options.refresh_page ? refreshed_page(standard_input()) : options.print_man ? manual_page() : default_file();
        return write_all(STDOUT_FILENO, text.data(), text.size()) ? kOk : kCannot;
    }
    if (options.request != nullptr) return serve(options);
    if (options.for_corosync) return go_back(options);
    if (options.look_up) return beside_resolver({}, options);
    if (options.changes) return apply_changes(options);
    return options.check && options.snapshot_fd < 0 ? check(options) : run(options);
}
