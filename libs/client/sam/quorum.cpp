#include "libs/client/sam/quorum.h"

#include <cstring>

#include "libs/client/ask.h"
#include "libs/client/sam/clock.h"
#include "libs/wire/client_quorum.h"

namespace motet::client::sam {

namespace protocol = motet::wire::quorum_client;

cs_error_t Quorum::open() {
    const cs_error_t result = advance(now() + kLongWait);
    wanted_ = result == CS_OK;
    if (!wanted_) forget();
    return result;
}

void Quorum::request() {
    const auto type = [](protocol::Request request) { return static_cast<std::uint16_t>(request); };
    if (step_ == Step::open) line_.ask(type(protocol::Request::open), {bytes_of(protocol::OpenRequest{})});
    else if (step_ == Step::track) line_.ask(type(protocol::Request::track_start), {bytes_of(protocol::TrackRequest{.flags = CS_TRACK_CHANGES})});
    else line_.ask(type(protocol::Request::get_quorate), {});
}

// Goes on from the step at which time ran out before.
cs_error_t Quorum::advance(Instant until) {
    if (step_ == Step::connect) {
        if (const cs_error_t made = line_.connect("quorum", until); made != CS_OK) return made;
        step_ = Step::open;
    }
    for (; step_ != Step::following; step_ = static_cast<Step>(static_cast<int>(step_) + 1)) {
        if (!line_.busy()) request();
        std::uint32_t value = 0;
        if (const cs_error_t told = line_.answer(until, &value); told != CS_OK) {
            if (!line_.busy()) forget();
            return told;
        }
        if (step_ == Step::ask) quorate_ = value != 0;
    }
    return CS_OK;
}

void Quorum::look(Instant at) {
    if (!wanted_) return;
    if (step_ != Step::following) {
        if (at < retry_at_) return;
        const cs_error_t result = advance(at + kShortWait);
        retry_at_ = now() + kRetry;
        if (result != CS_OK && at - lost_at_ >= (result == CS_ERR_TRY_AGAIN ? kPatienceIfSlow : kPatienceIfGone)) quorate_ = false;
        if (result != CS_OK) return;
    }
    const bool up = line_.listen([this](const ring::Record& record) {
        protocol::RingEvent event;
        if (record.type != static_cast<std::uint16_t>(protocol::Event::quorum) || record.payload.size() < sizeof event) return;
        std::memcpy(&event, record.payload.data(), sizeof event);
        quorate_ = event.quorate != 0;
    });
    if (!up) take_over(quorate_, at);
}

void Quorum::forget() {
    line_.close();
    step_ = Step::connect;
}

void Quorum::take_over(bool quorate, Instant at) {
    forget();
    quorate_ = quorate;
    lost_at_ = retry_at_ = at;
}

}  // namespace motet::client::sam
