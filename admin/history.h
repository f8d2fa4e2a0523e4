// What has happened on this node, for motetctl: events.log and audit.log in the state directory, one JSON object a line.
// Each is synced when no other entry waits, and at least ten times a second while some do.
// What a file does not take waits in the spool, and is shown from there.
#pragma once
#include <vector>

#include "admin/destination.h"
#include "admin/kept_events.h"
#include "admin/ledger.h"
#include "libs/base/budget.h"

namespace motet::admin {

class History : public Destination {
public:
    // From any thread: oldest first.
    std::vector<std::string> lines() const;
    // From any thread: why the file cannot be written; empty if it can.
    std::string trouble() const;
    // The file has been read, or cannot be.
    bool loaded() const { return loaded_; }

protected:
    History(Shared& shared, spool::Destination which, const char* name) : Destination(shared, which, name), name_(name) {}

    virtual bool wants(const spool::Record& record) const = 0;
    // These two are called with the lock.
    virtual void keep(std::string line) = 0;
    virtual std::vector<std::string> kept() const = 0;
    // Opens the file and gives load() what it holds; an errno.
    virtual int open_file() = 0;
    virtual control::OpenFile::File which_file() const = 0;
    // Between two writes, when the file has grown beyond its bound; an errno.
    virtual int shorten(off_t size) = 0;

    void load(std::string_view text);
    bool caught_up() override;
    virtual void before_sync() {}
    // False, and says so, unless it is 0.
    bool succeeded(int failure);
    std::vector<std::string> kept_now() const;

    UniqueFd file_;
    off_t synced_ = -1;  // its size at the last sync
    bool cut_ = false;   // its last line

private:
    int reopen();
    bool prepare() override;
    bool take(const spool::Record& record) override;
    void advance(std::uint64_t position) override;

    const char* name_;
    mutable std::mutex mutex_;
    std::string taken_, trouble_;
    std::atomic<bool> loaded_ = false;
    Instant unsynced_since_ = kNever;
};

class EventLog final : public History {
public:
    static constexpr off_t kFileMax = off_t{512} * 1024;  // then the file becomes events.log.old, and that one is lost

    explicit EventLog(Shared& shared) : History(shared, spool::Destination::events, "events.log") {}

private:
    bool wants(const spool::Record& record) const override;
    void keep(std::string line) override { kept_.add(std::move(line)); }
    std::vector<std::string> kept() const override { return kept_.all(); }
    control::OpenFile::File which_file() const override { return control::OpenFile::File::events; }
    int open_file() override;
    int shorten(off_t size) override;
    void before_sync() override;

    static constexpr off_t kReserve = off_t{64} * 1024;  // behind the end of the file
    static constexpr Duration kSyncPause = milliseconds(400);
    KeptEvents kept_;
    Budget syncs_{64, kSyncPause};
};

class AuditLog final : public History {
public:
    static constexpr off_t kFileMax = off_t{1024} * 1024;  // then it is written anew with what is kept

    explicit AuditLog(Shared& shared) : History(shared, spool::Destination::audit, "audit.log") {}

private:
    bool wants(const spool::Record& record) const override { return record.is.kind == spool::Kind::audit; }
    bool counts(const spool::Record& record) const override { return wants(record); }
    std::uint64_t number_of(const spool::Record& record) const override { return record.is.audits_before; }
    void keep(std::string line) override { ledger_.add(std::move(line)); }
    std::vector<std::string> kept() const override;
    control::OpenFile::File which_file() const override { return control::OpenFile::File::audit; }
    int open_file() override;
    int shorten(off_t size) override;

    Ledger ledger_;
    off_t rewritten_ = 0;  // Entries with many changes may fill the file by themselves.
};

// Both, by their time, a line each.
std::string merged(const EventLog& events, const AuditLog& audit);

}  // namespace motet::admin
