// One place that records go to. Each has a thread and a position in the spool of its own, so that one that takes nothing
// holds up no other.
#pragma once
#include <string>

#include "admin/shared.h"

namespace motet::admin {

class Destination {
public:
    // `place`: for the line that tells of a loss.
    Destination(Shared& shared, spool::Destination which, const char* place)
        : shared_(shared), which_(which), place_(place) {}
    virtual ~Destination() = default;
    Destination(const Destination&) = delete;
    Destination& operator=(const Destination&) = delete;

    [[noreturn]] void run();
    // From the main thread, `interval` after its last call: a line for Health while records wait and none is taken.
    std::string stall(Duration interval);

protected:
    // Before each record, and every few seconds without any. False, here and from take(): the same again in a second.
    virtual bool prepare() { return true; }
    virtual bool take(const spool::Record& record) = 0;
    // Before the position reaches the end of the spool.
    virtual bool caught_up() { return true; }
    // By which lost records are counted.
    virtual std::uint64_t number_of(const spool::Record& record) const { return record.is.number; }
    virtual bool counts(const spool::Record& /*record*/) const { return true; }
    // Sets the position. Whoever shows what has been taken does both under one lock.
    virtual void advance(std::uint64_t position) { progress().position = position; }

    spool::Progress& progress() const { return shared_.progress(which_); }
    Shared::Answer open(control::OpenFile::File file, std::string_view subsystem = {}) const;
    static bool is_deleted(int fd);
    void lose(std::uint64_t records) const;

    Shared& shared_;
    const spool::Destination which_;

private:
    bool step();

    const char* place_;
    std::uint64_t seen_at_ = 0;  // the position at the last call of stall()
    Duration stalled_{};
};

}  // namespace motet::admin
