// Everything wrong with a configuration, with its place, collected instead of stopping at the first.
#pragma once
#include <set>
#include <string>
#include <vector>

namespace motet::reader {

struct Place {
    std::string file;
    int line = 0, column = 0;   // from 1; 0: the file as a whole
};

class Problems {
public:
    static constexpr std::size_t kErrorsMax = 50, kWarningsMax = 50, kObjectionsMax = 8;   // further ones are counted

    // One error per key: what follows from a broken value is not told again.
    void fail(const Place& at, const std::string& key, std::string text);
    // An error that may go away while the file stays as it is: a name that does not resolve yet.
    void fail_for_now(const Place& at, const std::string& key, std::string text);
    void warn(const Place& at, const std::string& key, std::string text);
    // An error where a person asks. Where `tolerant` it is a warning that ends with the `consequence`, and is kept for Health.
    void object(const Place& at, const std::string& key, std::string text, const std::string& consequence);
    std::string objections() const;   // a line for each

    bool tolerant = false;

    bool ok() const { return errors_.empty(); }
    // Not ok(), but by nothing that is wrong in the file.
    bool for_now() const { return !errors_.empty() && for_now_ == errors_.size() + more_errors_; }
    // Told by another name: what follows from it is not told again.
    void mark_broken(const std::string& key) { broken_.insert(key); }
    bool is_broken(const std::string& key) const { return broken_.count(key) != 0; }
    // "file:line:column: key: reason, what to do", sorted by place; warnings first.
    std::vector<std::string> lines() const;
    std::size_t warning_lines() const { return warnings_.size() + (more_warnings_ > 0 ? 1 : 0); }

private:
    struct Problem {
        Place at;
        std::string key, text;
    };
    static void append(std::vector<std::string>& out, std::vector<Problem> problems, const char* mark);

    std::vector<Problem> errors_, warnings_, objections_;
    std::set<std::string> broken_;
    std::size_t more_errors_ = 0, more_warnings_ = 0, more_objections_ = 0, for_now_ = 0;
};

}  // namespace motet::reader
