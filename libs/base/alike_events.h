// How a service tells its frame that several clients are about to get the same bytes, so that those are stored once.
#pragma once
#include <cstdint>

namespace motet {

// `perhaps` is for one event in one piece, which is compared with the others of its cause.
enum class Alike : std::uint8_t { no, wholly, but_for_first_piece, perhaps };

// For as long as it lives, all events that are given to `out` are alike in that way.
template <class Output>
class AlikeEvents {
public:
    AlikeEvents(Output& out, Alike alike) : out_(alike == Alike::no ? nullptr : &out) {
        if (out_ != nullptr) out_->set_alike(alike);
    }
    AlikeEvents(const AlikeEvents&) = delete;
    AlikeEvents& operator=(const AlikeEvents&) = delete;
    ~AlikeEvents() {
        if (out_ != nullptr) out_->set_alike(Alike::no);
    }

private:
    Output* out_;
};

}  // namespace motet
