// Name lookups, and the small protocol between the process that may do them and the one that may not: a question is
// kind, detail, name; an answer is "+" and the result, or "-". One SOCK_SEQPACKET record each. Several questions of kind
// 'H' may be open at a time, so their answers go on with a zero byte and the question.
#include "reader/names.h"

#include <arpa/inet.h>
#include <grp.h>
#include <malloc.h>
#include <netdb.h>
#include <netinet/in.h>
#include <poll.h>
#include <pthread.h>
#include <pwd.h>
#include <sys/socket.h>
#include <time.h>
#include <unistd.h>

#include <array>
#include <cerrno>
#include <charconv>
#include <map>
#include <set>
#include <utility>

namespace motet::reader {
namespace {

using config::IpVersion;

bool is_loopback(const sockaddr& address) {
    if (address.sa_family == AF_INET) return ntohl(reinterpret_cast<const sockaddr_in&>(address).sin_addr.s_addr) >> 24 == 127;
    return address.sa_family == AF_INET6 && IN6_IS_ADDR_LOOPBACK(&reinterpret_cast<const sockaddr_in6&>(address).sin6_addr);
}

std::optional<std::string> look_up(const std::string& host, int family) {
    addrinfo hints{};
    hints.ai_family = family;
    hints.ai_socktype = SOCK_DGRAM;
    addrinfo* list = nullptr;
    if (getaddrinfo(host.c_str(), nullptr, &hints, &list) != 0) return std::nullopt;
    // Debian's /etc/hosts gives the machine's own name a loopback address before the one that others reach.
    const addrinfo* best = list;
    while (best != nullptr && is_loopback(*best->ai_addr)) best = best->ai_next;
    if (best == nullptr) best = list;
    char text[NI_MAXHOST] = {};
    const int rc = getnameinfo(best->ai_addr, best->ai_addrlen, text, sizeof text, nullptr, 0, NI_NUMERICHOST);
    freeaddrinfo(list);
    if (rc != 0) return std::nullopt;
    return std::string(text);
}

std::int64_t now_ms() {
    timespec now{};
    clock_gettime(CLOCK_MONOTONIC, &now);
    return std::int64_t{now.tv_sec} * 1000 + now.tv_nsec / 1'000'000;
}

std::optional<std::uint32_t> to_number(const std::optional<std::string>& text) {
    std::uint32_t value = 0;
    if (!text) return std::nullopt;
    const auto [end, failure] = std::from_chars(text->data(), text->data() + text->size(), value);
    if (failure != std::errc() || end != text->data() + text->size()) return std::nullopt;
    return value;
}

// One for each family, the preferred one first.
std::vector<std::string> questions_for(const Host& host) {
    if (host.name.empty() || host.name.size() > kNameMax) return {};
    const auto of = [&host](IpVersion family) { return std::string{'H', static_cast<char>('0' + static_cast<int>(family))} + host.name; };
    if (host.version == IpVersion::ipv4_6) return {of(IpVersion::ipv4), of(IpVersion::ipv6)};
    if (host.version == IpVersion::ipv6_4) return {of(IpVersion::ipv6), of(IpVersion::ipv4)};
    return {of(host.version)};
}

using Answers = std::map<std::string, std::string>;   // by question; empty: no address

// `open` is set if an answer that is still to come could change the result.
std::string best_of(const Host& host, const Answers& answers, bool& open) {
    for (const std::string& question : questions_for(host)) {
        const auto found = answers.find(question);
        if (found == answers.end()) open = true;
        else if (!found->second.empty()) return found->second;
    }
    return {};
}

}  // namespace

std::vector<std::string> Names::addresses(const std::vector<Host>& hosts) {
    std::vector<std::string> out;
    for (const Host& host : hosts) out.push_back(host.name.size() <= kNameMax ? address(host.name, host.version).value_or("") : "");
    return out;
}

std::optional<std::string> SystemNames::address(std::string_view host, IpVersion version) {
    const std::string name(host);
    const bool ipv6_first = version == IpVersion::ipv6 || version == IpVersion::ipv6_4;
    const bool only_one = version == IpVersion::ipv4 || version == IpVersion::ipv6;
    auto result = look_up(name, ipv6_first ? AF_INET6 : AF_INET);
    if (!result && !only_one) result = look_up(name, ipv6_first ? AF_INET : AF_INET6);
    return result;
}

std::optional<std::uint32_t> SystemNames::user(std::string_view name) {
    const passwd* entry = getpwnam(std::string(name).c_str());   // not for several threads, but these are asked one by one
    if (entry == nullptr) return std::nullopt;
    return entry->pw_uid;
}

std::optional<std::uint32_t> SystemNames::group(std::string_view name) {
    const struct group* entry = getgrnam(std::string(name).c_str());
    if (entry == nullptr) return std::nullopt;
    return entry->gr_gid;
}

std::optional<std::string> RemoteNames::ask(char kind, char detail, std::string_view name) {
    if (name.empty() || name.size() > kNameMax || left_ms_ <= 0) return std::nullopt;
    const std::string question = std::string{kind, detail} + std::string(name);
    if (send(socket_, question.data(), question.size(), MSG_NOSIGNAL) < 0) return std::nullopt;
    const std::optional<std::string> text = answer();
    if (!text || text->size() < 2 || text->front() != '+') return std::nullopt;
    return text->substr(1);
}

std::optional<std::string> RemoteNames::answer() {
    const std::int64_t begin = now_ms();
    pollfd wait{socket_, POLLIN, 0};
    const int ready = left_ms_ > 0 ? poll(&wait, 1, left_ms_) : 0;
    left_ms_ -= static_cast<int>(now_ms() - begin);
    if (ready != 1) {
        left_ms_ = 0;          // a late answer would be taken for the next one's
        return std::nullopt;
    }
    std::array<char, NI_MAXHOST + kNameMax + 4> text{};
    const ssize_t size = recv(socket_, text.data(), text.size(), 0);
    if (size <= 0) return std::nullopt;
    return std::string(text.data(), static_cast<std::size_t>(size));
}

std::vector<std::string> RemoteNames::addresses(const std::vector<Host>& hosts) {
    std::vector<std::string> questions;
    std::set<std::string> known;
    for (const Host& host : hosts)
        for (const std::string& question : questions_for(host))
            if (known.insert(question).second) questions.push_back(question);
    Answers answers;
    std::vector<std::string> out(hosts.size());
    std::size_t sent = 0, answered = 0;
    for (bool open = true; open && answered < questions.size();) {
        for (; sent < questions.size() && sent - answered < kLookupsAtOnce; ++sent)
            (void)!send(socket_, questions[sent].data(), questions[sent].size(), MSG_NOSIGNAL);
        const std::optional<std::string> text = answer();
        const std::size_t end = text ? text->find('\0') : 0;
        if (end == 0 || end == std::string::npos) break;
        ++answered;
        answers[text->substr(end + 1)] = text->substr(1, end - 1);
        open = sent < questions.size();
        for (std::size_t i = 0; i < hosts.size() && !open; ++i) best_of(hosts[i], answers, open);
    }
    if (answered != sent) left_ms_ = 0;
    bool ignored = false;
    for (std::size_t i = 0; i < hosts.size(); ++i) out[i] = best_of(hosts[i], answers, ignored);
    return out;
}

std::optional<std::string> RemoteNames::address(std::string_view host, IpVersion version) {
    return ask('h', static_cast<char>('0' + static_cast<int>(version)), host);
}
std::optional<std::uint32_t> RemoteNames::user(std::string_view name) { return account('u', name); }
std::optional<std::uint32_t> RemoteNames::group(std::string_view name) { return account('g', name); }

std::optional<std::uint32_t> RemoteNames::account(char kind, std::string_view name) {
    if (left_ms_ <= 0) return std::nullopt;
    const int for_hosts = std::exchange(left_ms_, kAccountsTimeoutMs);
    const std::optional<std::string> number = ask(kind, '0', name);
    left_ms_ = std::min(left_ms_, for_hosts);
    return to_number(number);
}

void serve_names(int socket, Names& names, std::size_t questions_max) {
    std::array<char, kNameMax + 2> question{};
    for (std::size_t served = 0; served < questions_max; ++served) {
        ssize_t size = 0;
        do size = recv(socket, question.data(), question.size(), MSG_TRUNC);
        while (size < 0 && errno == EINTR);
        if (size <= 0) return;
        std::string answer = "-";
        if (size > 2 && static_cast<std::size_t>(size) <= question.size()) {
            const std::string_view name(question.data() + 2, static_cast<std::size_t>(size) - 2);
            const bool plain = name.find('\0') == name.npos;
            const char detail = question[1];
            if (plain && (question[0] == 'h' || question[0] == 'H') && detail >= '0' && detail <= '3') {
                if (const auto found = names.address(name, static_cast<IpVersion>(detail - '0'))) answer = "+" + *found;
            } else if (plain && question[0] == 'u') {
                if (const auto found = names.user(name)) answer = "+" + std::to_string(*found);
            } else if (plain && question[0] == 'g') {
                if (const auto found = names.group(name)) answer = "+" + std::to_string(*found);
            }
            if (question[0] == 'H') answer.append(1, '\0').append(question.data(), static_cast<std::size_t>(size));
        }
        if (send(socket, answer.data(), answer.size(), MSG_NOSIGNAL) < 0) return;
    }
}

// One heap and small stacks, for the address space is limited.
void start_lookup_threads(int socket) {
    constexpr std::size_t kStackBytes = std::size_t{1} << 20;
    static int served = -1;
    served = socket;
    mallopt(M_ARENA_MAX, 1);
    pthread_attr_t small;
    pthread_attr_init(&small);
    pthread_attr_setstacksize(&small, kStackBytes);
    pthread_attr_setdetachstate(&small, PTHREAD_CREATE_DETACHED);
    const auto serve = [](void*) -> void* {
        SystemNames names;
        serve_names(served, names);
        return nullptr;
    };
    pthread_t thread{};
    for (std::size_t i = 1; i < kLookupsAtOnce && pthread_create(&thread, &small, serve, nullptr) == 0;) ++i;
    pthread_attr_destroy(&small);
}

}  // namespace motet::reader
