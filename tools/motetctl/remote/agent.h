// motetctl agent: the part of a change or a report that is done on one node. It reads one request as JSON and prints one
// answer; the motetctl that an administrator has started runs it over ssh, and on its own machine.
//
//   do        given                     does
//   look                                tells what runs here, and which file and key are in force and on disk
//   check     text, node, new           tells whether this machine could go on, or start, with that file
//   put       text, node, key, replaces writes them, and keeps what was there; with `start` it then starts Motet for good
//   reload                              has this node's ring reload
//   stop      retire                    stops Motet for good; with `retire` its file is renamed, so that it cannot come
//   back report                              what motetctl report collects
//
// Texts and keys are hexadecimal, as JSON holds only UTF-8. An answer with "error" says why it was not done.
#pragma once
#include <string>

#include "tools/motetctl/fields.h"
#include "tools/motetctl/invocation.h"

namespace motet::ctl {

inline constexpr int kAgentProtocol = 1;

int run_agent(const Invocation& invocation);

// Bytes in a field.
std::string bytes_of(const Json& object, const char* key);

// The files of this node's part of a report, by name.
Json collect_report(const Invocation& invocation, const std::string& config_file);

}  // namespace motet::ctl
