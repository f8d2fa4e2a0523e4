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
#include <tuple>
#include <utility>

#include "libs/base/format.h"
#include "libs/base/text.h"

namespace motet::reader {
namespace {

using config::IpVersion;

bool is_loopback(const sockaddr& address) {
    if (address.sa_family == AF_INET) return ntohl(reinterpret_cast<const sockaddr_in&>(address).sin_addr.s_addr) >> 24 == 127;
    return address.sa_family == AF_INET6 && IN6_IS_ADDR_LOOPBACK(&reinterpret_cast<const sockaddr_in6&>(address).sin6_addr);
}

// A link-local address with its interface, as nss-myhostname makes them up. No peer has it for this node.
bool is_scoped(const sockaddr& address) { return address.sa_family == AF_INET6 && reinterpret_cast<const sockaddr_in6&>(address).sin6_scope_id != 0; }

// One question for both families, as Corosync asks: the first source that knows the name answers, and no other is asked.
std::optional<std::string> look_up(const std::string& host, IpVersion version) {
    const int preferred = version == IpVersion::ipv6 || version == IpVersion::ipv6_4 ? AF_INET6 : AF_INET;
    addrinfo hints{};
    hints.ai_family = version == IpVersion::ipv4 || version == IpVersion::ipv6 ? preferred : AF_UNSPEC;
    hints.ai_socktype = SOCK_DGRAM;
    addrinfo* list = nullptr;
    if (getaddrinfo(host.c_str(), nullptr, &hints, &list) != 0) return std::nullopt;
    // Debian's /etc/hosts gives the machine's own name a loopback address before the one that others reach.
    const auto rank = [preferred](const addrinfo* one) { return std::tuple(is_scoped(*one->ai_addr), is_loopback(*one->ai_addr), one->ai_family != preferred); };
    const addrinfo* best = list;
    for (const addrinfo* one = list; one != nullptr; one = one->ai_next)
        if (rank(one) < rank(best)) best = one;
    char text[NI_MAXHOST] = {};
    const int rc = getnameinfo(best->ai_addr, best->ai_addrlen, text, sizeof text, nullptr, 0, NI_NUMERICHOST);
    freeaddrinfo(list);
    if (rc != 0) return std::nullopt;
    return std::string(text);
}

// Sorted, so that a name server which rotates them changes nothing.
std::optional<std::string> look_up_all(const std::string& host) {
    addrinfo hints{};
    hints.ai_socktype = SOCK_DGRAM;
    addrinfo* list = nullptr;
    if (getaddrinfo(host.c_str(), nullptr, &hints, &list) != 0) return std::nullopt;
    std::set<std::string> found;
    for (const addrinfo* one = list; one != nullptr; one = one->ai_next) {
        char text[NI_MAXHOST] = {};
        if (!is_scoped(*one->ai_addr) && getnameinfo(one->ai_addr, one->ai_addrlen, text, sizeof text, nullptr, 0, NI_NUMERICHOST) == 0) found.insert(text);
    }
    freeaddrinfo(list);
    while (found.size() > config::kWitnessAddressesMax) found.erase(std::prev(found.end()));
    const std::string all = joined(std::vector(found.begin(), found.end()), " ");
    return all.empty() ? std::nullopt : std::optional(all);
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

std::string question_for(const Host& host) { return std::string{'H', host.all ? '*' : static_cast<char>('0' + static_cast<int>(host.version))} + host.name; }

}  // namespace

std::vector<std::string> Names::addresses(const std::vector<Host>& hosts) {
    std::vector<std::string> out;
    for (const Host& host : hosts)
        out.push_back(host.name.size() > kNameMax ? "" : (host.all ? all_addresses(host.name) : address(host.name, host.version)).value_or(""));
    return out;
}

std::optional<std::string> SystemNames::address(std::string_view host, IpVersion version) {
    return look_up(std::string(host), version);
}

std::optional<std::string> SystemNames::all_addresses(std::string_view host) { return look_up_all(std::string(host)); }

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
        if (!host.name.empty() && host.name.size() <= kNameMax && known.insert(question_for(host)).second) questions.push_back(question_for(host));
    std::map<std::string, std::string> answers;   // by question; empty: no address
    std::size_t sent = 0, answered = 0;
    while (answered < questions.size()) {
        for (; sent < questions.size() && sent - answered < kLookupsAtOnce; ++sent)
            (void)!send(socket_, questions[sent].data(), questions[sent].size(), MSG_NOSIGNAL);
        const std::optional<std::string> text = answer();
        const std::size_t end = text ? text->find('\0') : 0;
        if (end == 0 || end == std::string::npos) break;
        ++answered;
        answers[text->substr(end + 1)] = text->substr(1, end - 1);
    }
    if (answered != sent) left_ms_ = 0;
    std::vector<std::string> out;
    for (const Host& host : hosts) out.push_back(answers[question_for(host)]);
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
            } else if (plain && question[0] == 'H' && detail == '*') {
                if (const auto found = names.all_addresses(name)) answer = "+" + *found;
            } else if (plain && question[0] == 'u') {
                if (const auto found = names.user(name)) answer = formatted("+{}", *found);
            } else if (plain && question[0] == 'g') {
                if (const auto found = names.group(name)) answer = formatted("+{}", *found);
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
