// The fields of each control message. They fill the header's words in this order. What follows the header is named in
// control.h.
#pragma once
#include <array>
#include <cstdint>

#include "libs/control/control.h"
#include "libs/control/inner_formats.h"

namespace motet::control {

// The number and the layout of this message never change, so that the supervisor can refuse any child with other formats.
struct Hello {
    static constexpr Type kType = Type::hello;
    std::array<char, 32> formats{};
    static Hello own() {
        Hello hello;
        std::strncpy(hello.formats.data(), inner_formats(), hello.formats.size() - 1);
        return hello;
    }
};

struct Start {
    static constexpr Type kType = Type::start;
    std::uint64_t incarnation = 0, node = 0;
    std::uint64_t services = 0;  // of a worker: a ServiceSet
};

struct Drop {
    static constexpr Type kType = Type::drop;
    std::uint64_t connection = 0;
};

struct Link {
    static constexpr Type kType = Type::link;
    std::uint64_t worker = 0, incarnation = 0, services = 0;
};

struct LinkBroken {
    static constexpr Type kType = Type::link_broken;
    std::uint64_t worker = 0, incarnation = 0;
};

struct Operation {
    static constexpr Type kType = Type::operation;
    std::uint64_t what = 0;  // cfg::Operation
    std::uint64_t number = 0, worker = 0;
};

struct Prepared {
    static constexpr Type kType = Type::prepared;
    static constexpr std::uint64_t kRekeyed = 1;  // another key or encryption
    static constexpr std::uint64_t kMoved = 2;    // another address of a node
    std::uint64_t number = 0, good = 0, differences = 0;
    std::uint64_t key_check = 0;  // tells one new key from another; 0: there is none
};

struct Applied {
    static constexpr Type kType = Type::applied;
    std::uint64_t number = 0, done = 0;
};

struct Config {
    static constexpr Type kType = Type::config;
    std::uint64_t number = 0;
    std::uint64_t logging = 0;  // log::packed()
    std::uint64_t by_client = 0;
};

struct ConfigTaken {
    static constexpr Type kType = Type::config_taken;
    std::uint64_t number = 0, done = 0;
};

// Also the fields of Type::event.
struct Log {
    static constexpr Type kType = Type::log;
    std::uint64_t level = 0, event_kind = 0;
    std::uint64_t field_bytes = 0;  // at the end of the body
};

struct Fatal {
    static constexpr Type kType = Type::fatal;
    std::uint64_t exit_code = 0;   // from membership: for the daemon
    std::uint64_t state_lost = 0;  // from a worker: what it keeps for a successor is of no use
};

struct Shutdown {
    static constexpr Type kType = Type::shutdown;
    std::uint64_t exit_code = 0;
};

struct Access {
    static constexpr Type kType = Type::access;
    std::uint64_t is_group = 0, id = 0, granted = 0;
    std::uint64_t serial = 0;  // rises with each change
};

struct Grants {
    static constexpr Type kType = Type::grants;
    std::uint64_t serial = 0;  // of the last Access that is in force
    std::uint64_t users = 0;   // so many of the ids in the body; the others are groups
};

struct ExpectedVotes {
    static constexpr Type kType = Type::expected_votes;
    std::uint64_t votes = 0;
};

struct FlightData {
    static constexpr Type kType = Type::flight_data;
    static constexpr std::uint64_t kDumpState = 1, kSave = 2;
    std::uint64_t what = kSave;
};

struct Audit {
    static constexpr Type kType = Type::audit;
    std::uint64_t connection = 0;
    std::uint64_t action = 0;  // Action
    std::uint64_t allowed = 0;
    std::uint64_t count = 0;  // of refusals that it stands for
};

struct Quarantine {
    static constexpr Type kType = Type::quarantine;
    std::uint64_t connection = 0, position = 0;
};

// What follows is between the supervisor and motet-admin.

struct StartAdmin {
    static constexpr Type kType = Type::start_admin;
    std::uint64_t log_level = 0;  // where the configuration names none
};

// motet-admin never names a path.
struct OpenFile {
    static constexpr Type kType = Type::open_file;
    enum class File : std::uint64_t {  // NOLINT(performance-enum-size): one word of the header
        log,
        events,
        older_events,  // to be read
        next_events,   // the present file becomes the older one
        audit,
        new_audit,       // an empty file beside it
        keep_new_audit,  // which now takes its place
    };
    File file = File::log;
    std::array<char, 16> subsystem{};  // whose key names the log file; empty: logging.logfile
};

struct SystemLog {
    static constexpr Type kType = Type::system_log;
    std::uint64_t record = 0;                 // its number: none is sent twice
    std::uint64_t with_fields = 0, copy = 0;  // the copy of a record comes before it
};

// To OpenFile and SystemLog.
struct Outcome {
    static constexpr Type kType = Type::outcome;
    std::uint64_t destination = 0;  // spool::Destination
    std::uint64_t error = 0;        // an errno
};

// It comes before its Outcome.
struct OpenedFile {
    static constexpr Type kType = Type::opened_file;
    std::uint64_t destination = 0;
};

struct FlightDataSaved {
    static constexpr Type kType = Type::flight_data_saved;
    std::uint64_t done = 0;
};

}  // namespace motet::control
