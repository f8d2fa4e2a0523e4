// How one node fetches a text from the other members. The asker sets the pace: it asks for a few parts at a time, and
// asks again for what is lost. So little is ever on its way, and the teller keeps nothing for an asker. Pure.
#pragma once
#include <bitset>
#include <functional>
#include <map>
#include <optional>
#include <span>
#include <string>
#include <utility>
#include <variant>
#include <vector>

#include "libs/base/budget.h"
#include "libs/base/bytes.h"
#include "libs/base/ids.h"

namespace motet::admin::inquiry {

enum class Subject : std::uint8_t { summary, events };
inline constexpr std::size_t kSubjects = 2;

inline constexpr std::size_t kPartBytes = 1024, kPartsAsked = 4;
inline constexpr std::size_t kRoundBytesMax = std::size_t{6} << 20, kTextMax = std::size_t{4} << 20;

// For the parts from `offset` on. Of a text that has more than `most` bytes, the first ones count.
struct Ask {
    Subject subject = Subject::summary;
    std::uint32_t round = 0, offset = 0, most = 0;
};
struct Part {
    Subject subject = Subject::summary;
    std::uint32_t round = 0, offset = 0;
    std::uint32_t size = 0, checksum = 0;  // of the whole text
    std::string bytes = {};
};
using Message = std::variant<Ask, Part>;

// Numbers are big-endian. Bytes behind an ask are left to later releases.
Bytes encode(const Message& message);
std::optional<Message> decode(ByteView contents);

class Teller {
public:
    explicit Teller(std::function<std::string()> read) : read_(std::move(read)) {}
    // None beyond the pace that all askers share.
    std::vector<Part> on_ask(const Ask& ask, Instant now);

private:
    static constexpr Duration kFresh = milliseconds(100);

    std::function<std::string()> read_;
    std::string text_;
    std::uint32_t checksum_ = 0;
    std::optional<Instant> read_at_;
    Budget pace_{256, milliseconds(1)};
};

class Asker {
public:
    using Texts = std::map<NodeId, std::optional<std::string>>;  // as far as each has come; none: not at all

    static constexpr std::size_t kAtOnceMax = 4;  // nodes from which parts are on their way
    static constexpr int kTriesMax = 8;           // in a row without a new part
    static constexpr Duration kRetry = milliseconds(200), kBetweenRounds = milliseconds(200), kRoundMax = seconds(8);

    // `first_round`: another one in each process, so that answers to its predecessor do not count.
    Asker(Subject subject, std::uint32_t first_round) : subject_(subject), round_(first_round) {}

    bool busy() const { return busy_; }
    // Unless it is busy.
    void begin(std::span<const NodeId> nodes, Instant now);
    void on_part(NodeId from, const Part& part);
    // After each of these calls, and at the deadline.
    std::vector<std::pair<NodeId, Ask>> on_time(Instant now);
    Instant deadline() const { return busy_ ? due_ : kNever; }
    // Once, when the round has ended.
    std::optional<Texts> take_texts() { return std::exchange(ended_, std::nullopt); }

private:
    struct Transfer {
        std::optional<std::uint32_t> checksum;  // none: no part has come yet
        std::string text;                       // as long as the whole
        std::size_t offset = 0;                 // all before it has come
        std::bitset<kPartsAsked> got;           // of the parts from there on
        Instant asked_at;
        bool awaited = false;
        int tries = 0;

        bool whole() const { return checksum && offset >= text.size(); }
    };

    void end();

    Subject subject_;
    std::uint32_t round_, most_ = 0;
    std::map<NodeId, Transfer> transfers_;
    bool busy_ = false;
    Instant begins_at_, due_;
    Budget pace_{64, milliseconds(1)};
    std::optional<Texts> ended_;
};

}  // namespace motet::admin::inquiry
