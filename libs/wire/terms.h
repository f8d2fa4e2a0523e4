// What a Motet node tells the others about its configuration. It travels behind votequorum's message "reconfigure" with a
// parameter of its own, which Corosync and older releases pass over.
#pragma once
#include <cstdint>
#include <optional>
#include <string>
#include <vector>

#include "libs/base/bytes.h"
#include "libs/wire/file_rule.h"
#include "libs/wire/service.h"

namespace motet::wire {

inline constexpr std::size_t kTermsTextMax = 8192;  // bytes of each of the two texts
inline constexpr std::size_t kBindingFilesMax = 8;

// The settings that must be equal on all nodes, as lines "key=value".
struct Terms {
    std::uint64_t version = 0;  // totem.config_version
    std::string quorum;         // those by which quorum is decided; empty: there is nothing to compare
    std::string other;
    friend bool operator==(const Terms&, const Terms&) = default;
};

struct Statement {
    std::uint64_t serial = 0;  // counts the sender's statements
    bool quorate = false;
    Terms terms;
    // The rest is empty in a statement of release 0.3.
    FileRule file;                   // the sender's own
    std::vector<FileRule> binding;   // in the ring that it comes from
    std::uint32_t members = 0;       // of that ring
    std::uint64_t counted_ring = 0;  // the sequence of its last quorate ring, as Voting::quorate_ring() has it
    std::optional<FileRule> heard;   // of a quorate ring outside; it is in force for all members from here on
};

// `service` is the one in whose step of a synchronisation it is sent. Appends.
void encode_statement(Service service, const Statement& statement, Bytes& out);
// Nothing for every other message.
std::optional<Statement> decode_statement(ByteView message, bool swap);

// Without the message around them.
void write_terms(Writer& out, const Terms& terms);
bool read_terms(Reader& in, Terms& terms);
void write_statement(Writer& out, const Statement& statement);
bool read_statement(Reader& in, Statement& statement);
bool read_statement_head(Reader& in, Statement& statement);  // up to the terms
void write_files(Writer& out, const std::vector<FileRule>& files);
bool read_files(Reader& in, std::vector<FileRule>& files);

}  // namespace motet::wire
