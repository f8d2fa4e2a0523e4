// cfg between Motet nodes: how a ring of them agrees on a new configuration. One node asks (prepare); every member reads
// its file and says what it found (vote); when the last vote has been delivered all know the same answer at the same place
// in the order. What was decided is carried out and reported (applied), and where the key has changed, sending with the
// new one is reported too (switched). `cancel` ends a question that gets no answers.
//
// If a file changes or removes a link, and every vote says that its node can try links, the last vote decides nothing yet.
// Every member tries the new links and reports that (tried), and the last report decides. The first `decided` tells that
// all members know the decision.
//
// Function numbers are far above Corosync's, whose nodes drop them with a log line; they are sent in rings of Motet
// nodes only.
#pragma once
#include <cstddef>
#include <cstdint>
#include <string_view>

#include "libs/wire/cfg.h"

namespace motet::wire::cfg {

enum class ReloadStep : std::uint32_t { prepare = 0x40, vote = 0x41, applied = 0x42, switched = 0x43, cancel = 0x44, tried = 0x45, decided = 0x46 };

inline constexpr std::size_t kReloadTextMax = std::size_t{64} * 1024;
inline constexpr std::size_t kReloadStepSize = 40;   // without the text

// Of a vote.
inline constexpr std::uint8_t kTriesLinks = 1;   // the node can
inline constexpr std::uint8_t kLosesLink = 2;    // its file changes or removes a link
inline constexpr std::uint8_t kSkipsTrial = 4;   // its administrator wants no trial
// The node puts totem.rrp_mode into force at a reload. One of 0.8 waits for a restart, as Corosync does.
inline constexpr std::uint8_t kReloadsRrpMode = 8;

struct ReloadMessage {
    ReloadStep step = ReloadStep::prepare;
    NodeId asker = 0;            // with `number`: which question
    std::uint64_t number = 0;
    bool good = false;           // vote, tried, applied: whether it went well here; switched: 0 from who has nothing to change, to be told so
    bool rekeyed = false;        // vote: the key or what encrypts has changed
    std::uint32_t key_check = 0; // vote, switched: the same on nodes with the same new key; 0: not known. cancel: the stage
    std::uint8_t same_links = 0; // vote: bit n: no node of before gets another address on link n
    std::uint8_t trial = 0;      // vote: kTriesLinks and the like
    std::string_view text;       // vote: the settings that must be equal everywhere, or why not; tried, applied: why not
};

// Any of the steps; `truncated` for another function.
Decoded<ReloadMessage> decode_reload_message(ByteView message, bool swap);
void encode_reload_message(const ReloadMessage& message, Bytes& out);   // a longer text is cut

}  // namespace motet::wire::cfg
