// A sudo that wants a password, here or behind ssh. The password is asked for once, on the terminal, and is sent only in
// answer to sudo's own prompt. Machines that must not learn each other's password need a Sudo each.
#pragma once
#include <array>
#include <functional>
#include <optional>
#include <set>

#include "tools/motetctl/remote/logins.h"

namespace motet::ctl {

class Sudo {
public:
    // Waits for input on a descriptor, and keeps other connections alive meanwhile. False: nothing has come.
    using Wait = std::function<bool(int fd, std::chrono::milliseconds limit)>;

    // In the question, `machines` stands behind the name of the first one that asks.
    Sudo(Wait wait, const char* machines) : wait_(std::move(wait)), machines_(machines) {}
    ~Sudo();
    Sudo(const Sudo&) = delete;
    Sudo& operator=(const Sudo&) = delete;

    // An empty `host` is this machine. The program has to know --version. What is sent from now on is its input.
    Result<Channel> start(Login login, const std::string& host, const std::vector<std::string>& words);
    // To its end; its output is dropped.
    Status run(Login login, const std::string& host, const Program& program);

private:
    static constexpr std::size_t kLineMax = 4096;  // of a terminal

    void ask(const std::string& place);
    Status answer(const Channel& channel, const std::string& place);
    Result<bool> get_through(const Channel& channel, const std::string& place);

    Wait wait_;
    const char* machines_;
    std::array<char, kLineMax> password_{};  // with its end of line
    std::size_t size_ = 0;
    // Once there is one, only those who have taken the password get it: failures lock accounts.
    std::optional<Error> failure_;
    std::set<std::string> takers_;
};

}  // namespace motet::ctl
