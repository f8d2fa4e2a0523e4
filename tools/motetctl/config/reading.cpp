#include "tools/motetctl/config/reading.h"

#include <sys/mman.h>
#include <unistd.h>

#include <cstring>
#include <filesystem>

#include "libs/base/unique_fd.h"
#include "libs/config/key_file.h"
#include "tools/motetctl/config/config.h"
#include "tools/motetctl/files.h"
#include "tools/motetctl/programs.h"

namespace motet::ctl {
namespace {

namespace fs = std::filesystem;

constexpr std::chrono::seconds kReaderLimit{80};
constexpr const char* kNoScratch = "no folder for temporary files can be made; see TMPDIR";

std::string with_folder(std::string text, const std::string& trial, const std::string& real) {
    for (std::size_t at = 0; (at = text.find(trial, at)) != std::string::npos; at += real.size())
        text.replace(at, trial.size(), real);
    return text;
}

}  // namespace

Result<config::Snapshot> compile(std::string_view text, const std::string& path, NodeId node, Scrutiny scrutiny) {
    const Scratch scratch;
    if (scratch.path().empty()) return Error{kNoScratch};
    std::error_code ignored;
    const fs::path real = fs::absolute(path, ignored);
    const std::string folder = real.parent_path(), trial = scratch.path() + "/" + real.filename().string();
    for (const char* beside : {"/authkey", "/uidgid.d"})
        if (scrutiny > Scrutiny::text) fs::create_symlink(folder + beside, scratch.path() + beside, ignored);
    if (const Status written = replace_file(trial, text, 0600); !written) return written.error();

    Program reader{{reader_path(), "--check", "--config", trial}};
    if (scrutiny == Scrutiny::as_start) reader.words.emplace_back("--as-start");
    if (node != 0) reader.words.insert(reader.words.end(), {"--node", std::to_string(node)});
    Outcome read =
        scrutiny == Scrutiny::machine ? run_one(reader, kReaderLimit) : Outcome{.status = 0, .output = {}, .errors = {}};
    reader.words.insert(reader.words.end(), {"--snapshot-fd", "1"});
    if (read.status == 0) read = run_one(reader, kReaderLimit);
    if (read.status != 0)
        return Error{with_folder(read.errors.substr(0, read.errors.find_last_not_of('\n') + 1), scratch.path(), folder)};
    Result<config::Snapshot> snapshot = config::Snapshot::decode(as_bytes(read.output));
    if (snapshot && snapshot->get(config::kKeyfile))
        snapshot->set(std::string(config::kKeyfile),
                      with_folder(std::string(snapshot->get_or(config::kKeyfile, "")), scratch.path(), folder));
    return snapshot;
}

Result<config::Snapshot> as_reloaded(std::string_view text, const std::string& path, NodeId node,
                                     const config::Snapshot& running) {
    const Scratch scratch;
    if (scratch.path().empty()) return Error{kNoScratch};
    const std::string trial = scratch.path() + "/" + fs::path(path).filename().string();
    if (const Status written = replace_file(trial, text, 0600); !written) return written.error();
    // The reader finds the running configuration on this descriptor, and leaves its result there.
    const UniqueFd memory(memfd_create("snapshot", 0));
    const Bytes before = running.encode();
    if (!memory || pwrite(memory.get(), before.data(), before.size(), 0) != static_cast<ssize_t>(before.size()))
        return Error{std::string("no file in memory can be made: ") + std::strerror(errno)};
    const std::string descriptor = std::to_string(memory.get());
    const Outcome read = run_one({{reader_path(), "--as-start", "--running", "--config", trial, "--node",
                                   std::to_string(node), "--snapshot-fd", descriptor}},
                                 kReaderLimit);
    if (read.status != 0) return Error{with_folder(read.complaint(), trial, path)};
    Bytes after(static_cast<std::size_t>(std::max<off_t>(lseek(memory.get(), 0, SEEK_END), 0)));
    after.resize(static_cast<std::size_t>(std::max<ssize_t>(pread(memory.get(), after.data(), after.size(), 0), 0)));
    return config::Snapshot::decode(after);
}

Result<Edited> edited(std::string_view text, const std::string& path, const config::Edits& edits) {
    const Outcome answer =
        run_one({{reader_path(), "--edit", "--config", path}, config::EditRequest{std::string(text), edits}.encode()},
                kReaderLimit);
    if (answer.status != 0) return Error{answer.complaint()};
    return Edited{answer.output.substr(answer.output.find('\n') + 1), answer.output.starts_with("yaml\n")};
}

}  // namespace motet::ctl
