// motetctl's connections, which the supervisor has accepted. One request line, one answer:
//   sections (answers.h) and "end\n"      or      "error TEXT\n"
// While this process is away the supervisor says "again TEXT\n".
#pragma once
#include <functional>
#include <map>
#include <optional>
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

    // Nothing: it comes by finish(), within kLaterMax.
    using Answer = std::function<std::optional<std::string>(const std::string& request, const control::ConnEntry& client)>;
    static constexpr Duration kLaterMax = seconds(2);

    // Sockets are registered under their connections' ids, which are not 0. `late` is the answer after kLaterMax.
    Requests(loop::Poller& poller, Answer answer, std::string late)
        : poller_(poller), answer_(std::move(answer)), late_(std::move(late)) {}

    void adopt(const control::ConnEntry& client, UniqueFd socket, Instant now);
    void on_ready(std::uint64_t id, Instant now);
    // To all that wait.
    void finish(const std::string& answer, Instant now);
    void on_time(Instant now);
    Instant deadline() const;

private:
    struct Client {
        control::ConnEntry who;
        UniqueFd socket;
        Instant due{};
        enum class Phase : std::uint8_t { asking, waiting, answered } phase = Phase::asking;
        std::string text = {};  // the request, then what is left of the answer
    };
    bool take(Client& client, Instant now);
    void begin_answer(Client& client, std::string answer, Instant now);
    void close(std::uint64_t id);

    loop::Poller& poller_;
    Answer answer_;
    std::string late_;
    std::map<std::uint64_t, Client> clients_;  // the supervisor bounds them
    std::vector<std::uint64_t> closed_;        // and does not know yet
};

}  // namespace motet::admin
