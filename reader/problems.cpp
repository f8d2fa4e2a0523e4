// Collecting and printing problems.
#include "reader/problems.h"

#include <algorithm>
#include <tuple>
#include <utility>

#include "libs/base/format.h"
#include "libs/base/text.h"
#include "libs/config/secrets.h"

namespace motet::reader {

void Problems::fail(const Place& at, const std::string& key, std::string text) {
    if (!key.empty() && broken_.size() <= 10 * kErrorsMax) broken_.insert(key);
    if (errors_.size() == kErrorsMax) {
        ++more_errors_;
        return;
    }
    errors_.push_back({at, key, std::move(text)});
}

void Problems::fail_for_now(const Place& at, const std::string& key, std::string text) {
    ++for_now_;
    fail(at, key, std::move(text));
}

void Problems::warn(const Place& at, const std::string& key, std::string text) {
    if (warnings_.size() == kWarningsMax) {
        ++more_warnings_;
        return;
    }
    warnings_.push_back({at, key, std::move(text)});
}

void Problems::object(const Place& at, const std::string& key, std::string text, const std::string& consequence) {
    if (!tolerant) return fail(at, key, std::move(text));
    text += ". Until then " + consequence;
    if (objections_.size() < kObjectionsMax) objections_.push_back({at, key, text});
    else ++more_objections_;
    warn(at, key, std::move(text));
}

std::string Problems::objections() const {
    std::vector<std::string> all;
    append(all, objections_, "");
    if (more_objections_ > 0)
        all.push_back(formatted("the configuration has {} more faults; see motetctl config check", more_objections_));
    std::string text;
    for (const std::string& line : all) text += line + "\n";
    return text;
}

void Problems::append(std::vector<std::string>& out, std::vector<Problem> problems, const char* mark) {
    std::stable_sort(problems.begin(), problems.end(), [](const Problem& a, const Problem& b) {
        return std::tie(a.at.file, a.at.line, a.at.column) < std::tie(b.at.file, b.at.line, b.at.column);
    });
    for (const Problem& p : problems) {
        std::string line = p.at.file;
        if (p.at.line > 0) line += formatted(":{}:{}", p.at.line, p.at.column);
        line += std::string(": ") + mark;
        line += config::without_random_words(p.key.empty() ? p.text : formatted("{}: {}", p.key, p.text));
        // A key or value of the file may stand in the text: nothing of it may start a new line.
        out.push_back(printable(line));
    }
}

std::vector<std::string> Problems::lines() const {
    std::vector<std::string> out;
    append(out, warnings_, "warning: ");
    if (more_warnings_ > 0) out.push_back(formatted("and {} more warnings", more_warnings_));
    append(out, errors_, "");
    if (more_errors_ > 0) out.push_back(formatted("and {} more errors; correct the ones above first", more_errors_));
    return out;
}

}  // namespace motet::reader
