// The files of a witness. For each cluster NAME.key has the line "NAME KEY", NAME.old the earlier keys that still have
// access, and NAME.ring the record. The file "identity" has that of the witness.
#pragma once
#include <filesystem>
#include <string>
#include <vector>

#include "libs/base/result.h"
#include "libs/base/unique_fd.h"
#include "libs/witness/messages.h"

namespace motet::witness {

struct KeyFile {
    std::string name, key;
    // Only of a line for add(): the fingerprints of the keys that the cluster has used. Empty: the line does not tell.
    std::string succeeds;
};

class Directory {
public:
    static constexpr std::size_t kClustersMax = 512, kEarlierKeysMax = 4;

    explicit Directory(std::filesystem::path path) : path_(std::move(path)) {}

    // A file that is of no use is named in the log and left out, so that it costs no other cluster its witness.
    Result<std::vector<KeyFile>> clusters() const;
    struct Added {
        std::string name;
        bool replaces = false;
    };
    // The cluster's record stays, and its present key becomes an earlier one.
    Result<Added> add(const std::string& file) const;
    Status remove(const std::string& name) const;

    // It is made if there is none.
    Result<Identity> identity() const;

    std::vector<std::string> earlier_keys(const std::string& name) const;
    UniqueFd open_earlier_keys(const std::string& name) const;
    static Status erase_keys(int file);

    // An empty one if there is none, or it is damaged.
    Record record(const std::string& name) const;
    Result<UniqueFd> open_record(const std::string& name) const;
    static Status store(int file, const Record& record);

private:
    Result<UniqueFd> create(const std::string& file, int flags) const;
    Status replace(const std::string& file, const std::string& text) const;
    void sync() const;

    std::filesystem::path path_;
};

}  // namespace motet::witness
