// The supervisor opens the programs of its children once, and starts them from these descriptors. An installation therefore
// changes nothing that runs, and a child that is replaced days later still fits the others.
#pragma once
#include <map>
#include <string>

#include "libs/base/fields.h"
#include "libs/base/result.h"
#include "libs/base/unique_fd.h"

namespace motet::supervisor {

struct Program {
    std::string path;
    int held = -1;  // Without a descriptor, the path is used.
};

struct Programs {
    // The frame of the services of third parties has the inner formats too.
    static constexpr const char* kServiceLibrary = "libmotet-service.so.0";

    std::string folder;
    std::map<std::string, UniqueFd> held;
    MOTET_FIELDS(folder, held)

    // Opens the programs in the first of config::program_folders() that has them.
    static Result<Programs> find();
    static Result<Programs> open(const std::string& folder);
    Program operator[](const std::string& name) const;
};

// The descriptor lies above all numbers that a child is given. It is invalid if the file cannot be run.
UniqueFd hold(const std::string& path, int access_mode);

}  // namespace motet::supervisor
