#include "admin/requests.h"

#include <sys/socket.h>

#include <algorithm>
#include <array>
#include <cerrno>

namespace motet::admin {

void Requests::adopt(const control::ConnEntry& client, UniqueFd socket, Instant now) {
    const bool watched = static_cast<bool>(poller_.add(socket.get(), client.id));
    clients_[client.id] = {client, std::move(socket), now + kPatience};
    if (!watched) close(client.id);
}

void Requests::on_ready(std::uint64_t id, Instant now) {
    const auto found = clients_.find(id);
    if (found == clients_.end()) return;
    Client& client = found->second;
    if (client.phase == Client::Phase::waiting) return close(id);  // only its hang-up is listened for
    if (client.phase == Client::Phase::asking && !take(client, now)) return close(id);
    if (client.phase != Client::Phase::answered) return;
    const std::string_view rest = std::string_view(*client.answer).substr(client.sent);
    const ssize_t sent = send(client.socket.get(), rest.data(), rest.size(), MSG_DONTWAIT | MSG_NOSIGNAL);
    if (sent > 0) {
        client.sent += static_cast<std::size_t>(sent);
        client.due = now + kPatience;
    }
    if (client.sent == client.answer->size() || (sent < 0 && errno != EAGAIN && errno != EINTR)) close(id);
}

// Reads up to the end of the line. False: the client is gone.
bool Requests::take(Client& client, Instant now) {
    std::array<char, kRequestMax> bytes{};
    const ssize_t size = recv(client.socket.get(), bytes.data(), bytes.size(), MSG_DONTWAIT);
    if (size <= 0) return size < 0 && (errno == EAGAIN || errno == EINTR);
    client.request.append(bytes.data(), static_cast<std::size_t>(size));
    const std::size_t end = client.request.find('\n');
    if (end == std::string::npos && client.request.size() <= kRequestMax) return true;
    client.request.resize(std::min(end, kRequestMax));
    Reply reply =
        end > kRequestMax ? "error a request is one line of at most 4096 bytes\n" : answer_(client.request, client.who);
    client.answer = std::make_shared<const std::string>(std::move(reply.text));
    if (reply.after == Duration{}) {
        begin_answer(client, client.answer, now);
    } else {
        client.phase = Client::Phase::waiting;
        client.due = now + reply.after;
        (void)!poller_.modify(client.socket.get(), client.who.id, {.read = false});
    }
    return true;
}

void Requests::begin_answer(Client& client, std::shared_ptr<const std::string> answer, Instant now) {
    client.phase = Client::Phase::answered;
    client.answer = std::move(answer);
    client.due = now + kPatience;
    (void)!poller_.modify(client.socket.get(), client.who.id, {.read = false, .write = true});
}

void Requests::finish(std::string_view request, const std::string& answer, Instant now) {
    const auto shared = std::make_shared<const std::string>(answer);
    for (auto& [id, client] : clients_)
        if (client.phase == Client::Phase::waiting && client.request == request) begin_answer(client, shared, now);
}

// The supervisor has the socket open too.
void Requests::close(std::uint64_t id) {
    const UniqueFd socket = std::move(clients_.extract(id).mapped().socket);
    poller_.remove(socket.get());
    shutdown(socket.get(), SHUT_RDWR);
    closed_.push_back(id);
}

void Requests::on_time(Instant now) {
    for (auto at = clients_.begin(); at != clients_.end();) {
        Client& client = (at++)->second;
        if (client.due <= now)
            client.phase == Client::Phase::waiting ? begin_answer(client, client.answer, now) : close(client.who.id);
    }
    while (!closed_.empty() && control::send(control::kChildFd, control::header_of(control::Drop{closed_.back()})))
        closed_.pop_back();
}

Instant Requests::deadline() const {
    Instant first = kNever;
    for (const auto& [id, client] : clients_) first = std::min(first, client.due);
    return first;
}

}  // namespace motet::admin
