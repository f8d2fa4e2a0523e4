// The keys uidgid.uid.N and uidgid.gid.N as a copy of the supervisor's list of grants. What a client changes is told to the
// supervisor until the list shows it, and only then does the client get its answer.
#pragma once
#include <compare>
#include <cstdint>
#include <map>
#include <optional>
#include <set>

#include "libs/worker/engine.h"
#include "workers/confdb/core/store.h"

namespace motet::confdb {

class Grants final : public Listener {
public:
    static constexpr std::size_t kWindow = 64;  // changes under way; the supervisor's socket drops what does not fit
    static constexpr Duration kRepeatAfter = milliseconds(500);

    Grants(worker::Host& host, Store& store) : host_(host), store_(store) {}

    void on_key(const KeyChange& change) override;
    void on_object_created(const Object&) override {}
    void on_object_deleted(const Object&, bool) override {}
    // A grant that is given again is newer than the removal of any item.
    void on_set(std::string_view key, const Value& value);
    // True: the request has changed a grant, and its reply is given later.
    bool holds_back(worker::ConnId conn, std::uint64_t request, std::span<const ByteView> pieces);
    void on_list(const control::Grants& head, ByteView ids);

    void settle();  // after every input
    Instant deadline() const { return wishes_.empty() ? kNever : repeat_at_; }
    void on_time(Instant now);

private:
    struct Subject {
        bool group = false;
        std::uint32_t id = 0;
        auto operator<=>(const Subject&) const = default;
        MOTET_FIELDS(group, id)
    };
    struct Wish {
        bool granted = false;
        std::uint64_t serial = 0;  // 0: not under way
        MOTET_FIELDS(granted, serial)
    };
    struct Reply {
        std::uint64_t request = 0;
        Bytes bytes;
        std::optional<Subject> grants;
        MOTET_FIELDS(request, bytes, grants)
    };
    static std::optional<Subject> subject_of(std::string_view key);
    void refuse(Subject subject);
    void copy(const std::set<Subject>& list);

    worker::Host& host_;
    Store& store_;
    std::map<Subject, Wish> wishes_;
    std::map<worker::ConnId, Reply> replies_;
    std::uint64_t serial_ = 0;
    Instant repeat_at_{};
    bool copying_ = false;
    std::optional<std::pair<Subject, bool>> changed_;  // by this input

    MOTET_FIELDS(wishes_, replies_, serial_, repeat_at_)
};

}  // namespace motet::confdb
