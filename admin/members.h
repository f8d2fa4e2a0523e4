// What motetctl is told about the other members, and what they are told about this node. A member tells only what the
// role `read` may read there. The answer has a section "nodeID" for each other member, with an age of -1 and the reason
// if that one has told nothing. Events that have all come begin with an empty line.
#pragma once
#include <array>

#include "admin/answers.h"
#include "admin/inquiry.h"
#include "admin/requests.h"
#include "libs/control/inquiry_line.h"

namespace motet::admin {

class Members {
public:
    static constexpr std::uint64_t kTag = UINT64_MAX - 1;  // in the poller, beside the ids of connections

    Members(loop::Poller& poller, Answers& answers, Requests& requests, std::function<std::string()> events, Instant now);

    void take_line(control::Message& message) { line_.take(message); }
    // False: it is another request. The answer comes by Requests::finish(). All who ask meanwhile share it.
    bool begin(std::string_view request, Instant now);
    void on_ready(Instant now);
    void on_time(Instant now);
    Instant deadline() const;

private:
    struct Topic {
        const char* request;
        inquiry::Asker asker;
        inquiry::Teller teller;
        std::string unasked = {};  // the sections of the running round for those that cannot be asked
    };

    control::InquiryLine line_;
    Answers& answers_;
    Requests& requests_;
    std::array<Topic, inquiry::kSubjects> topics_;  // by their subjects
};

}  // namespace motet::admin
