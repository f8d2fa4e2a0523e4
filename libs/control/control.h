// The supervisor's private line to each child: one SOCK_SEQPACKET pair, descriptor 3 of the child. But for `buffers`,
// descriptors flow only from the supervisor. A message is a 64-byte header, whose fields messages.h names, optionally followed by a body.
#pragma once
#include <cstdint>
#include <cstring>
#include <span>
#include <type_traits>
#include <vector>

#include "libs/base/bytes.h"
#include "libs/base/event_fields.h"
#include "libs/base/result.h"

namespace motet::control {

inline constexpr int kChildFd = 3;                // where a child finds its control socket
inline constexpr std::size_t kBodyMax = 32 * 1024;
inline constexpr std::size_t kLineMax = 448;      // bytes of text in `log`, `event` and `fatal`
inline constexpr int kSocketBuffer = 8 << 20;     // bytes, in each direction
// More than the queue of a hung adapter holds, so that the queue drops packets first: libknet waits for ever at a full socket.
inline constexpr int kSendBuffer = 512 << 20;
inline constexpr std::size_t kFdsMax = 240;       // descriptors of one message

enum class Type : std::uint32_t {
    hello = 1,        // child -> : sandbox entered, ready for START; body: what could not be enforced (sandbox::Report), a line each
    start = 2,        // -> child : fds below
    conns = 3,        // -> worker: n ConnEntry in the body; fds per entry: socket, worker segment rw, client segment ro. To admin the socket alone
    go = 4,           // -> child : hand-over complete
    ready = 5,        // child -> : serving (worker: recovery done; membership: first ring formed)
    drop = 6,         // worker -> : a connection has ended; the supervisor closes its copies
    stop = 10,        // -> child : finish and exit 0
    dump = 11,        // -> child : write your state to the log (USR1)
    link = 12,        // -> membership: body: the worker's name; fds: link socket, delivery segment rw, submit segment ro;
                      //                without fds: that worker has died, its link is over
    link_broken = 13, // membership -> : that worker broke the ring's rules: replace it
    key = 14,         // -> membership: the cluster's key, before `start`, or a new one before `config`; fds: key ro
    // A new configuration while the node runs, and what else the cfg service asks of the daemon.
    operation = 30,   // membership -> : body: text
    prepared = 31,    // -> worker of cfg: body: what is wrong, a line each; fds if good: what would be in force
    applied = 32,     // -> worker of cfg: body: why not
    config = 33,      // -> child : fds: the configuration now in force
    config_taken = 34,  // membership -> : body: why not
    buffers = 35,     // membership -> : fds: its UDP sockets, which are to get kSocketBuffer
    change = 37,      // confdb -> : body: keys that a client has changed while the node runs (libs/config/live.h), for motet-config
    look_up = 38,     // membership -> : body: u32 peer and u8 link of each link that is down and has a host name, or is to change its family, for motet-config
    reload = 36,      // -> worker of cfg: ask the ring to reload (SIGHUP)
    event = 60,       // membership -> : as `log`, but for motetctl events alone: a change of the ring and why
    log = 16,         // child -> : body: up to kLineMax bytes of text, then the fields of an event
    shutdown = 20,    // confdb -> : stop the node in order; body: why
    access = 21,      // confdb -> : a client gives a grant, or takes it back
    grants = 25,      // -> confdb: all grants, at its start and after a change; body: u32 ids
    // Of the worker that counts votes.
    expected_votes = 40,       // -> : the highest expected votes seen, to be kept; and, before `go`, <- the ones kept
    cancel_wait_for_all = 41,  // confdb -> : an administrator does not want to wait for all nodes; passed on to that worker
    pages = 22,       // -> confdb, metrics, admin: the pages of all children (libs/metrics/values.h), read-only, in the order of the plan, then
                      //            the supervisor's own; body: their names, a line each
    fatal = 17,       // child -> : body: why it cannot go on; the exit follows
    flight_data = 24, // confdb, admin -> : a client wants the state in the log, or the flight recorder in a file
    audit = 70,       // worker, admin -> : body: the request's name, an end of line, what it is about
    revoke = 71,      // -> worker: body: u64 connections whose users have lost a right; cut them off
    quarantine = 23,  // -> worker: its request that ends at that position has ended two workers; cut the client off
    start_admin = 80,        // -> admin: body: its name, an end of line, the path of the configuration; fds below
    open_file = 81,          // admin -> :
    opened_file = 82,        // -> admin: fds: the file
    system_log = 83,         // admin -> : body: a datagram for the system log or the journal
    outcome = 84,            // -> admin:
    flight_data_saved = 85,  // -> admin: body: the path, or why there is none
    inquiry_line = 86,       // -> admin, membership: fds: an end of the line between them (inquiry_line.h)
};
// Descriptors of `start` and `start_admin`, in this order:
//   worker:     config snapshot ro, status page rw, link socket, submit segment rw, delivery segment ro, state rw, overflow rw
//   metrics:    config snapshot ro, status page rw, listening socket         (`pages` follow, then `go`)
//   admin:      config snapshot ro, status page rw, spool ro, progress rw, standard error   (the same)
//   membership: config snapshot ro, status page rw                       (links follow as `link` messages, then `go`)

struct Header {
    std::uint32_t type = 0;
    std::uint32_t n = 0;
    std::uint64_t words[7] = {};
};
static_assert(sizeof(Header) == 64);

// Of a message without fields.
inline Header header_of(Type type) { return {.type = static_cast<std::uint32_t>(type)}; }

template <class Fields>
Header header_of(const Fields& fields) {
    static_assert(std::has_unique_object_representations_v<Fields> && sizeof(Fields) <= sizeof(Header::words));
    Header header = header_of(Fields::kType);
    std::memcpy(header.words, &fields, sizeof fields);
    return header;
}

template <class Fields>
Fields fields_of(const Header& header) {
    Fields fields;
    std::memcpy(static_cast<void*>(&fields), header.words, sizeof fields);
    return fields;
}

struct ConnEntry {
    std::uint64_t id = 0;
    std::int32_t pid = 0;
    std::uint32_t uid = 0, gid = 0;
    std::uint32_t role = 0;       // config::Role
    std::uint64_t reserved = 0;
    char process[16] = {};        // name of the program, ended by NUL
};
static_assert(sizeof(ConnEntry) == 48);

struct Message {
    Header header;
    Bytes body;
    std::vector<int> fds;         // owned by the receiver of the message
    Type type() const { return static_cast<Type>(header.type); }
    template <class Fields>
    Fields as() const { return fields_of<Fields>(header); }
};

enum class Received { message, nothing, closed, malformed };

// Non-blocking. Without `accept_fds` descriptors that come along are closed.
Received receive(int socket, bool accept_fds, Message& out);
// Non-blocking; false if the socket is full or closed (errno says which).
bool send(int socket, const Header& header, ByteView body = {}, std::span<const int> fds = {});
// A child's `log` or `event`. A full socket loses it: a child waits for nobody.
void send_line(Type type, int level, std::string_view text, const EventFields& fields);

}  // namespace motet::control
