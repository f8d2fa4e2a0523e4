// Replicas in simulated time, with a group that loses messages around partitions and disks that lose what was not synced.
// The application keeps the list of its commands, each a number. Every callback checks the library's promises.
#pragma once
#include <gtest/gtest.h>

#include <filesystem>
#include <memory>
#include <random>
#include <set>

#include "libs/rsm/store.h"

namespace motet::rsm::test {

using Commands = std::vector<std::uint64_t>;
class World;

std::string read_file(const std::filesystem::path& path);
void write_file(const std::filesystem::path& path, const std::string& text);
bool says(const std::string& text, const char* words);

struct Disk {
    Promise promise;
    Log log;
    Bytes snapshot;
};

class Process final : public Host {
public:
    Process(World& world, Member member, Settings settings, Disk& disk);
    std::optional<std::uint64_t> write_command();  // its number, if it is taken
    bool barrier();
    bool primary() const { return status.state == State::primary; }

    const Member self;
    std::optional<Replica> replica;
    Commands state;
    Status status;
    std::map<std::uint64_t, Outcome> outcomes;  // by command
    std::deque<std::variant<std::vector<Member>, std::pair<Member, Bytes>>> inbox;
    bool hung = false, dies_in_sync = false, odd = false;  // the last: it applies differently
    bool spoils_received = false;                          // its directory does not keep a snapshot as it has come
    bool apart = false;  // it has a state of its own, which is not checked against the group's
    unsigned restores = 0, reads = 0, saves = 0, digests = 0;
    std::string reason, reasons;  // why it waits, as the application was told last, and all that it was told

private:
    friend class World;
    void send(Bytes message) override;
    bool quorate() override;
    void write(const Promise& promise) override;
    void write(Index index, const Entry& entry) override;
    bool sync() override;
    bool rewrite(const Promise& promise, const Log& log, Index snapshot) override;
    bool save(const Checkpoint& checkpoint) override;
    std::uint64_t snapshot_size() const override { return store_ ? store_->snapshot_size() : disk_.snapshot.size(); }
    bool read_snapshot(std::uint64_t offset, Bytes& piece) override;
    void drop_snapshot() override { disk_.snapshot.clear(); }
    bool receive(std::uint64_t offset, ByteView piece) override;
    std::optional<Checkpoint> check_received() override;
    bool restore_received() override;
    bool remove_word(const char* file) override { return store_->remove_word(file); }
    bool restore() override;
    void check_founding();
    bool write_state(rsm_out& to) const;
    Bytes apply(Index index, ByteView command) override;
    std::uint32_t checksum() override;
    Bytes digest() override;
    void done(std::uint64_t request, Outcome outcome, ByteView result) override;
    void tell(const Status& now) override;
    Checkpoint load(const Bytes& snapshot);
    Stored open_directory(Settings& settings);
    bool restore_stored();
    bool tear();

    World& world_;
    Disk& disk_;
    std::optional<Store> store_;  // in the place of disk_
    std::vector<std::function<void()>> unsynced_;
    Bytes received_;
    bool restored_ = false, named_ = false, was_quorate_ = false;
    std::vector<NodeId> nodes_;
    std::uint64_t done_ = 0;                           // the last request
    std::map<std::uint64_t, std::uint64_t> commands_;  // by request
    std::map<std::uint64_t, std::size_t> barriers_;    // by request: how many commands were done when it was asked for
};

class World {
public:
    World(NodeId nodes, bool durable, std::uint64_t seed = 1);
    ~World();
    // From now on replicas keep real directories, which a test can damage.
    void use_directories();
    std::filesystem::path directory(NodeId node) const { return root_ / std::to_string(node); }
    Process& operator[](NodeId node) { return *processes.at(node); }

    void start(NodeId node);
    void start_all();
    void kill(NodeId node, bool stays_in_view = false);
    void wipe(NodeId node);
    void visit(NodeId node);  // as motetctl rsm found does there, until the next call; 0: nobody
    // Nodes with the same letter are together; what is under way may be lost, for each receiver differently.
    void split(const std::string& sides);
    void run(Duration time, const std::function<void()>& each_step = {});
    bool until(const std::function<bool()>& reached, Duration most = seconds(60));
    bool all_primary();
    NodeId leader();
    void write(NodeId node, unsigned count);  // and waits for all to be applied
    void expect_equal_states();               // with every command that was reported as applied

    Settings settings;
    std::mt19937_64 random;
    std::map<NodeId, std::unique_ptr<Process>> processes;
    std::size_t padding = 0, command_padding = 0;  // the first: of each snapshot
    std::function<void(const Message&)> on_send;
    std::size_t bytes_sent = 0;
    unsigned syncs = 0;
    bool two_node = false;  // each half has quorum
    bool reuse_pids = false, saves_agreed_layout = false;
    bool states_outlive = false;            // as in a database: what a process has when it is killed becomes `held`
    std::map<NodeId, Commands> held;        // by the application when its process starts
    bool founded_without_snapshot = false;  // then apply may come before restore

private:
    friend class Process;
    void tell_views();

    Instant now_{1'000'000'000'000};
    const NodeId machines_;
    std::string sides_;
    std::optional<Member> visitor_;
    std::map<NodeId, std::set<Commands>> ever_held_;
    std::filesystem::path root_;
    std::map<NodeId, Disk> disks_;
    std::set<Member> ghosts_;  // dead, and still members
    std::map<NodeId, std::vector<Member>> views_;
    std::uint32_t pids_ = 0;
    std::uint64_t commands_ = 0;

public:
    // What the promises are checked against.
    std::optional<Commands> founded;  // what the last founder has held
    std::map<Index, std::uint64_t> order;
    std::set<std::uint64_t> applied, reported, rejected;
    std::size_t done_length = 0;  // of the longest state that any replica has had
    std::map<Term, NodeId> leaders;
    std::set<std::uint64_t> origins;  // of the states that replicas have applied
};

}  // namespace motet::rsm::test
