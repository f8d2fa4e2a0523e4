// What one supervisor leaves to the next when it re-executes itself: a saved state (libs/base/archive.h) in a memory file,
// behind the mark of the inner formats. A descriptor is saved as its number, and stays open across the exec.
#pragma once
#include <optional>
#include <set>
#include <string>

#include "libs/base/archive.h"
#include "libs/base/result.h"
#include "libs/base/unique_fd.h"
#include "libs/sandbox/room.h"

namespace motet::supervisor {

// This variable names the memory file to the process that takes over.
inline constexpr const char* kTakeOverVariable = "MOTET_TAKE_OVER";

class HandOver : public Saver {
public:
    explicit HandOver(Bytes& out);
    void carry(const UniqueFd& file) { descriptor(file.get()); }
    void carry(const std::optional<sandbox::Room>& room);
    const std::set<int>& descriptors() const { return descriptors_; }

private:
    void descriptor(int number);
    std::set<int> descriptors_;
};

class TakeOver : public Loader {
public:
    explicit TakeOver(ByteView bytes);
    void carry(UniqueFd& file);
    void carry(std::optional<sandbox::Room>& room);

private:
    std::set<int> descriptors_;
};

// Where this process was started from. Asked at the start: the answer follows a file that is renamed.
Result<std::string> own_program();
// Runs the program in the place of this process. It returns only if that has failed, with everything as before.
Error become(const UniqueFd& program, char* const* arguments, ByteView state, const std::set<int>& descriptors);
Result<Bytes> state_in(const UniqueFd& file);

}  // namespace motet::supervisor
