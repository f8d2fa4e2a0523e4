// What a Motet node tells the others about its configuration. It travels behind votequorum's message "reconfigure" with a
// parameter of its own, which Corosync passes over.
#pragma once
#include <cstdint>
#include <optional>
#include <string>
#include <vector>

#include "libs/base/bytes.h"
#include "libs/base/fields.h"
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

    MOTET_FIELDS(version, quorum, other)
    bool is_valid() const { return quorum.size() <= kTermsTextMax && other.size() <= kTermsTextMax; }
};

struct Statement {
    std::uint64_t serial = 0;  // counts the sender's statements
    bool quorate = false;
    Terms terms;
    FileRule file;                   // the sender's own
    std::vector<FileRule> binding;   // in the ring that it comes from
    std::uint32_t members = 0;       // of that ring
    std::uint64_t counted_ring = 0;  // the sequence of its last quorate ring, as Voting::quorate_ring() has it
    std::optional<FileRule> heard;   // of a quorate ring outside; it is in force for all members from here on
    NodeId preferred = 0;            // The half with this node wins a tie after that ring. 0: the sender does not know.

    // This list is for a saved state. The wire has a layout of its own, which is in terms.cpp.
    MOTET_FIELDS(serial, quorate, terms, file, binding, members, counted_ring, heard, preferred)
    bool is_valid() const { return binding.size() <= kBindingFilesMax; }
};

// `service` is the one in whose step of a synchronisation it is sent. Appends.
void encode_statement(Service service, const Statement& statement, Bytes& out);
// Nothing for every other message.
std::optional<Statement> decode_statement(ByteView message, bool swap);

}  // namespace motet::wire
