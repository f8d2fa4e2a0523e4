// The processes of one node share messages, rings, pages and saved states. These inner formats belong to one build, and no
// program reads those of another. One mark stands for all of them.
#pragma once

namespace motet::control {

// A child finds the supervisor's mark in this variable.
inline constexpr const char* kFormatsVariable = "MOTET_INNER_FORMATS";
// With this option alone, every program of the engine prints its mark.
inline constexpr const char* kFormatsOption = "--inner-formats";
// A child is started from this descriptor, or finds libmotet-service behind it.
inline constexpr int kProgramFd = 9;
inline constexpr int kExitOtherFormats = 113;

// The mark, such as "inner formats 9.1".
const char* inner_formats();

// Every program of the engine calls this first. It ends the process with one line if a supervisor with other formats has
// started it. False: no supervisor has named its formats.
bool meet_supervisor(int argc, char** argv);

}  // namespace motet::control
