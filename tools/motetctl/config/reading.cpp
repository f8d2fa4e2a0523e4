#include "tools/motetctl/config/reading.h"

#include <filesystem>

#include "libs/config/key_file.h"
#include "tools/motetctl/config/config.h"
#include "tools/motetctl/files.h"
#include "tools/motetctl/programs.h"

namespace motet::ctl {
namespace {

namespace fs = std::filesystem;

constexpr std::chrono::seconds kReaderLimit{80};

std::string with_folder(std::string text, const std::string& trial, const std::string& real) {
    for (std::size_t at = 0; (at = text.find(trial, at)) != std::string::npos; at += real.size())
        text.replace(at, trial.size(), real);
    return text;
}

}  // namespace

Result<config::Snapshot> compile(std::string_view text, const std::string& path, NodeId node, Scrutiny scrutiny) {
    const Scratch scratch;
    if (scratch.path().empty()) return Error{"no folder for temporary files can be made; see TMPDIR"};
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

Result<Edited> edited(std::string_view text, const std::string& path, const config::Edits& edits) {
    const Outcome answer =
        run_one({{reader_path(), "--edit", "--config", path}, config::EditRequest{std::string(text), edits}.encode()},
                kReaderLimit);
    if (answer.status != 0) return Error{answer.complaint()};
    return Edited{answer.output.substr(answer.output.find('\n') + 1), answer.output.starts_with("yaml\n")};
}

}  // namespace motet::ctl
