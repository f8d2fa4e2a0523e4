// What needs root and may have to wait for a disk: opening motet-admin's files, saving the flight recorder, keeping the
// highest expected votes, and looking at files for the status. Each job is a short-lived copy of this process, so a disk
// that hangs holds up nothing else.
#pragma once
#include <array>
#include <functional>

#include "libs/control/messages.h"
#include "supervisor/children/children.h"

namespace motet::supervisor {

class Disk {
public:
    Disk(Node& node, Children& children) : node_(node), children_(children) {}

    void open_for_admin(const control::OpenFile& wanted);

    // To a new file in the state directory, to which `fdata` there then points, as with Corosync. The oldest files go.
    void save_flight_data();
    // From now on also when this process crashes.
    void save_flight_data_at_crash();

    // In the file ev_tracking, four bytes in native order as Corosync writes them. Deleting it forgets. 0: none are kept.
    // The file is read only once, so that the successor of a worker does not make this process wait for the disk.
    std::uint32_t remembered_votes();
    void remember_votes(std::uint32_t votes);

    // An empty file, for which even a full disk has room. Health warns until somebody deletes it.
    static constexpr const char* kAuditIncomplete = "/audit.incomplete";
    void mark_audit_incomplete();

    // `done` gets what `work` has found, before this returns if that takes less than `wait`. Nothing happens while an
    // earlier look lasts.
    void look(const std::function<Bytes()>& work, std::function<void(ByteView)> done, Duration wait);

    void on_ready(std::size_t number);
    bool busy() const;

private:
    // The first ones are numbered as spool::Destination.
    static constexpr std::size_t kFlightData = 5, kVotes = 6, kMark = 7, kLook = 8, kJobs = 9;
    struct Job {
        Process process;
        std::function<void(int failure)> done;
    };

    // `work` finds `kept` as descriptor 3, and the program that its job may start. It returns an errno for `done`.
    void run(std::size_t number, int kept, const std::function<int()>& work, std::function<void(int)> done);
    void write_votes();
    static void on_crash(int signal);

    Node& node_;
    Children& children_;
    std::array<Job, kJobs> jobs_;
    UniqueFd found_;           // by the look
    std::uint32_t votes_ = 0;  // the file may be behind
    bool votes_read_ = false;
};

}  // namespace motet::supervisor
