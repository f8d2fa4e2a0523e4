// The files of a witness. For each cluster NAME.key has the line "NAME KEY", and NAME.ring the record.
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
};

class Directory {
public:
    static constexpr std::size_t kClustersMax = 512;

    explicit Directory(std::filesystem::path path) : path_(std::move(path)) {}

    // A file that is of no use is named in the log and left out, so that it costs no other cluster its witness.
    Result<std::vector<KeyFile>> clusters() const;
    // Returns the cluster's name. Its record stays.
    Result<std::string> add(const std::string& file) const;
    Status remove(const std::string& name) const;

    // An empty one if there is none, or it is damaged.
    Record record(const std::string& name) const;
    Result<UniqueFd> open_record(const std::string& name) const;
    static Status store(int file, const Record& record);

private:
    Result<UniqueFd> create(const std::string& file, int flags) const;
    void sync() const;

    std::filesystem::path path_;
};

}  // namespace motet::witness
