// motetctl's connections, which the supervisor has accepted. One request line, one answer:
//   sections (answers.h) and "end\n"      or      "error TEXT\n"
// While this process is away the supervisor says "again TEXT\n".
#pragma once
#include <functional>
#include <map>
#include <memory>
#include <string>

#include "libs/base/unique_fd.h"
#include "libs/control/messages.h"
#include "libs/loop/loop.h"

namespace motet::admin {

class Requests {
public:
    static constexpr std::size_t kRequestMax = 4096;  // bytes; more is an error
    // For the request, and then without a byte of the answer moving.
    static constexpr Duration kPatience = seconds(3);

    struct Reply {
        Reply(std::string now) : text(std::move(now)) {}
        Reply(const char* now) : text(now) {}
        // The answer comes by finish(). If it does not come in that time, it is `late`.
        Reply(Duration within, std::string late) : text(std::move(late)), after(within) {}
        std::string text;
        Duration after{};
    };
    using Answer = std::function<Reply(const std::string& request, const control::ConnEntry& client)>;

    // Sockets are registered under their connections' ids, which are not 0.
    Requests(loop::Poller& poller, Answer answer) : poller_(poller), answer_(std::move(answer)) {}

    void adopt(const control::ConnEntry& client, UniqueFd socket, Instant now);
    void on_ready(std::uint64_t id, Instant now);
    // To all that wait with this request.
    void finish(std::string_view request, const std::string& answer, Instant now);
    void on_time(Instant now);
    Instant deadline() const;

private:
    struct Client {
        control::ConnEntry who;
        UniqueFd socket;
        Instant due{};
        enum class Phase : std::uint8_t { asking, waiting, answered } phase = Phase::asking;
        std::string request = {};
        std::shared_ptr<const std::string> answer = {};  // Those who have waited together share it.
        std::size_t sent = 0;
    };
    bool take(Client& client, Instant now);
    void begin_answer(Client& client, std::shared_ptr<const std::string> answer, Instant now);
    void close(std::uint64_t id);

    loop::Poller& poller_;
    Answer answer_;
    std::map<std::uint64_t, Client> clients_;  // the supervisor bounds them
    std::vector<std::uint64_t> closed_;        // and does not know yet
};

}  // namespace motet::admin
