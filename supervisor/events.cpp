#include "supervisor/events.h"

#include <fcntl.h>
#include <sys/stat.h>
#include <sys/time.h>
#include <unistd.h>

#include <algorithm>
#include <cstdio>
#include <memory>
#include <string_view>

#include "libs/base/text.h"
#include "libs/base/unique_fd.h"
#include "supervisor/event_kinds.h"
#include "supervisor/take_over.h"
#include "supervisor/writer.h"

namespace motet::supervisor::events {
namespace {

// Used by the writer of the disk alone.
class File {
public:
    void open(const std::string& path);
    void append(std::string_view line);
    bool empty() const { return size_ == 0; }

private:
    void begin_anew();

    std::string path_;
    UniqueFd fd_;
    std::size_t size_ = 0;
};

std::deque<std::string> g_kept;
std::string g_path;
const auto g_file = std::make_shared<File>();
int g_quiet = 0;

void File::open(const std::string& path) {
    path_ = path;
    fd_ = UniqueFd(::open(path.c_str(), O_WRONLY | O_APPEND | O_CREAT | O_CLOEXEC | O_NOFOLLOW, 0640));
    struct stat st {};
    size_ = fd_ && fstat(fd_.get(), &st) == 0 ? static_cast<std::size_t>(st.st_size) : 0;
}

void File::begin_anew() {
    (void)!rename(path_.c_str(), (path_ + ".old").c_str());
    open(path_);
}

void File::append(std::string_view line) {
    if (fd_ && size_ + line.size() > kFileMax) begin_anew();
    // A full disk loses the line, not us.
    if (fd_ && ::write(fd_.get(), line.data(), line.size()) == static_cast<ssize_t>(line.size())) size_ += line.size();
}

void keep(std::string line) {
    g_kept.push_back(std::move(line));
    if (g_kept.size() > kKeptMax) g_kept.pop_front();
}

// Only whole lines that look like objects: a machine may have died while one was written.
void read_file(const std::string& path) {
    const UniqueFd fd(::open(path.c_str(), O_RDONLY | O_CLOEXEC | O_NOFOLLOW));
    std::string text(kFileMax * 2, '\0');
    const ssize_t size = fd ? ::read(fd.get(), text.data(), text.size()) : -1;
    text.resize(size > 0 ? static_cast<std::size_t>(size) : 0);
    for (std::size_t from = 0, end; (end = text.find('\n', from)) != std::string::npos; from = end + 1)
        if (end > from + 1 && text[from] == '{' && text[end - 1] == '}') keep(text.substr(from, end - from));
}

std::string printable(std::string_view text) { return motet::printable(text.substr(0, kTextMax)); }

std::string as_json(const Event& event) {
    timeval now{};
    gettimeofday(&now, nullptr);
    JsonWriter json;
    json.open('{').field("time_ms", static_cast<std::int64_t>(now.tv_sec) * 1000 + now.tv_usec / 1000);
    json.field("process", event.process).field("pid", event.pid).field("kind", event.kind).field("level", log::name(event.level));
    json.field("text", printable(event.text));
    write_fields(json, event.reported, event.fields);
    if (event.node != 0) json.field("node", event.node);
    if (event.exit_code >= 0) json.field("exit_code", event.exit_code);
    if (event.signal >= 0) json.field("signal", event.signal);
    if (event.system_call >= 0) json.field("system_call", event.system_call).field("system_call_name", event.system_call_name);
    if (!event.last.empty()) {
        json.open("last", '[');
        const std::size_t from = event.last.size() > kLastMax ? event.last.size() - kLastMax : 0;
        for (std::size_t i = from; i < event.last.size(); ++i) json.value(printable(event.last[i]));
        json.close();
    }
    json.close();
    return json.str();
}

}  // namespace

void open(const std::string& state_dir) {
    g_path = state_dir + "/events.log";
    g_kept.clear();
    read_file(g_path + ".old");
    read_file(g_path);
    g_file->open(g_path);
    if (!g_file->empty()) g_file->append("\n");   // a line that was cut must not take the next one with it
}

void note(const Event& event) {
    std::string line = as_json(event) + "\n";
    writers().disk.add(line.size(), [file = g_file, line] { file->append(line); });
    line.pop_back();
    keep(std::move(line));
}

void note_line(log::Level level, std::string_view process, std::string_view text) {
    if (g_quiet > 0 || static_cast<int>(level) > static_cast<int>(log::Level::warning)) return;
    note({.process = process.starts_with("motet-") ? process.substr(6) : process, .kind = "log", .level = level, .text = std::string(text)});
}

Quiet::Quiet() { ++g_quiet; }
Quiet::~Quiet() { --g_quiet; }

const std::deque<std::string>& kept() { return g_kept; }

void transfer(TakeOver& t) {
    t(g_path, g_kept);
    if (t.reading() && !g_path.empty()) g_file->open(g_path);
}

}  // namespace motet::supervisor::events
