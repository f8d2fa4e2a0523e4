#include "tests/unit/libs/rsm/world.h"

#include <algorithm>
#include <cstdlib>
#include <fstream>
#include <numeric>

namespace motet::rsm::test {

bool says(const std::string& text, const char* words) { return text.find(words) != std::string::npos; }

std::string read_file(const std::filesystem::path& path) {
    std::ostringstream text;
    text << std::ifstream(path, std::ios::binary).rdbuf();
    return text.str();
}

void write_file(const std::filesystem::path& path, const std::string& text) {
    std::ofstream(path, std::ios::binary) << text;
}

Process::Process(World& world, Member member, Settings settings, Disk& disk)
    : self(member), state(world.held[member.node]), world_(world), disk_(disk) {
    nodes_ = settings.nodes;
    world.ever_held_[member.node].insert(state);
    if (disk.promise.identity == 0) disk.promise.identity = world.random() | 1U;
    Stored stored{disk.promise, {}, {}};
    if (!disk.snapshot.empty()) stored.log = Log(stored.snapshot = load(disk.snapshot));
    if (disk.log.has(stored.snapshot.index, stored.snapshot.term))
        for (Index index = stored.snapshot.index + 1; index <= disk.log.last(); ++index)
            stored.log.put(index, disk.log.at(index));
    disk.log = stored.log;
    if (!world.root_.empty()) stored = open_directory(settings);
    settings.random = world.random() | 1U;
    settings.least_term = static_cast<Term>(world.now_.ns / 1'000'000);
    replica.emplace(std::move(settings), std::move(stored), *this);
}

Stored Process::open_directory(Settings& settings) {
    Stored stored;
    store_ = Store();
    EXPECT_EQ(store_->open(world_.directory(self.node), world_.random() | 1U, stored, settings.log_bytes),
              Store::Opened::ok)
        << store_->error();
    EXPECT_TRUE(stored.snapshot.index == 0 || restore_stored());
    settings.damaged = store_->damaged();
    settings.recover = store_->recovering();
    named_ = settings.found = store_->founding();
    return stored;
}

bool Process::restore_stored() {
    rsm_in in = store_->state();
    state.clear();
    restored_ = true;
    for (Bytes number(sizeof(std::uint64_t)); in.read(number);) state.push_back(Reader(number).u64());
    return true;
}

// The power fails while a frame is written: some of its sectors arrive, and the record of its end is never written.
bool Process::tear() {
    constexpr std::size_t kSector = 64;  // small, as the frames are
    const std::filesystem::path log = world_.directory(self.node) / "log", end = world_.directory(self.node) / "end";
    const std::string log_before = read_file(log), end_before = read_file(end);
    EXPECT_TRUE(store_->sync());
    std::string torn = read_file(log);
    for (std::size_t at = 0; at < std::min(torn.size(), log_before.size()); at += kSector)
        if (world_.random() % 2 == 0) log_before.copy(&torn[at], kSector, at);
    write_file(log, torn);
    write_file(end, end_before);
    return false;
}

std::optional<std::uint64_t> Process::write_command() {
    Bytes command;
    Writer(command).u64(world_.commands_ + 1);
    command.resize(command.size() + world_.command_padding);
    const auto request = replica->submit(Kind::command, command);
    if (!request) return std::nullopt;
    return commands_[*request] = ++world_.commands_;
}

bool Process::barrier() {
    const auto request = replica->submit(Kind::barrier, {});
    if (request) barriers_[*request] = world_.done_length;
    return request.has_value();
}

void Process::send(Bytes message) {
    world_.bytes_sent += message.size();
    if (world_.on_send) world_.on_send(decode_message(message).value_or(Message{}));
    for (auto& [node, process] : world_.processes)
        if (world_.sides_[node - 1] == world_.sides_[self.node - 1]) process->inbox.emplace_back(std::pair(self, message));
}

void Process::write(const Promise& promise) {
    if (store_) return store_->write(promise);
    unsynced_.emplace_back([this, promise] { disk_.promise = promise; });
}

void Process::write(Index index, const Entry& entry) {
    if (store_) return store_->write(index, entry);
    unsynced_.emplace_back([this, index, entry] { disk_.log.put(index, entry); });
}

bool Process::sync() {
    ++world_.syncs;
    if (store_) return dies_in_sync ? tear() : store_->sync();
    if (dies_in_sync && world_.random() % 2 == 0) return false;
    for (const auto& write : std::exchange(unsynced_, {})) write();
    return !dies_in_sync;
}

bool Process::rewrite(const Promise& promise, const Log& log, Index snapshot) {
    if (dies_in_sync) return false;  // between the snapshot and the log
    if (store_) return store_->rewrite(promise, log, snapshot);
    unsynced_.clear();
    disk_.promise = promise;
    for (disk_.log = log; disk_.log.base() < snapshot;) disk_.log.drop_oldest();
    return true;
}

bool Process::write_state(rsm_out& to) const {
    EXPECT_TRUE(!world_.saves_agreed_layout || to.set_layout(to.agreed));
    return to.write({reinterpret_cast<const std::uint8_t*>(state.data()), state.size() * sizeof state[0]});
}

bool Process::quorate() {
    const std::string_view sides = std::string_view(world_.sides_).substr(0, world_.machines_);
    return was_quorate_ =
               world_.two_node || 2 * std::ranges::count(sides, world_.sides_[self.node - 1]) > std::ssize(sides);
}

void Process::check_founding() {
    EXPECT_TRUE(was_quorate_) << "node " << self.node << " founds a state without quorum";
    for (const NodeId node : nodes_)
        EXPECT_TRUE(named_ || world_.ever_held_[node].contains(state))
            << "node " << self.node << " replaces the data of node " << node << ", and nobody has named it";
    if (!apart) world_.founded = state;
}

bool Process::restore() {
    if (store_) return restore_stored();
    load(disk_.snapshot);
    return true;
}

bool Process::save(const Checkpoint& checkpoint) {
    ++saves;
    if (checkpoint.index == 1 && !restored_ && !world_.founded_without_snapshot) check_founding();
    if (store_) return store_->save(checkpoint, [this](rsm_out& to) { return write_state(to); });
    for (const auto& write : std::exchange(unsynced_, {})) write();
    disk_.snapshot = encoded(checkpoint);
    Writer out(disk_.snapshot);
    out.u64(state.size());
    for (const std::uint64_t command : state) out.u64(command);
    out.zeros(world_.padding);
    return true;
}

Checkpoint Process::load(const Bytes& snapshot) {
    Reader in(snapshot);
    Checkpoint checkpoint;
    EXPECT_TRUE(get(in, checkpoint));
    restored_ = true;
    state.resize(in.u64());
    for (std::uint64_t& command : state) command = in.u64();
    EXPECT_EQ(in.remaining(), world_.padding);
    return checkpoint;
}

bool Process::read_snapshot(std::uint64_t offset, Bytes& piece) {
    if (store_) return store_->read_snapshot(offset, piece);
    std::copy_n(disk_.snapshot.begin() + static_cast<std::ptrdiff_t>(offset), piece.size(), piece.begin());
    return true;
}

bool Process::receive(std::uint64_t offset, ByteView piece) {
    if (store_) return store_->receive(offset, spoils_received ? piece.subspan(1) : piece);
    EXPECT_TRUE(offset == 0 || offset == received_.size());
    received_.resize(offset);
    received_.insert(received_.end(), piece.begin(), piece.end());
    return true;
}

std::optional<Checkpoint> Process::check_received() {
    if (store_) return store_->check_received();
    Reader in(received_);
    Checkpoint checkpoint;
    return get(in, checkpoint) ? std::optional(checkpoint) : std::nullopt;
}

bool Process::restore_received() {
    ++restores;
    if (store_) return store_->keep_received() && restore_stored();
    load(disk_.snapshot = received_);
    return true;
}

Bytes Process::apply(Index index, ByteView bytes) {
    const std::uint64_t command = Reader(bytes).u64();
    EXPECT_TRUE(restored_ || world_.founded_without_snapshot) << "apply comes before restore on node " << self.node;
    if (apart) return state.push_back(command), Bytes(bytes.begin(), bytes.end());
    const auto [known, fresh] = world_.order.emplace(index, command);
    EXPECT_EQ(known->second, command) << "two commands at index " << index;
    EXPECT_TRUE(!fresh || world_.applied.insert(command).second) << command << " is applied twice";
    EXPECT_FALSE(world_.rejected.contains(command)) << command << " was rejected";
    state.push_back(command + (odd ? 1 : 0));
    world_.done_length = std::max(world_.done_length, state.size());
    return {bytes.begin(), bytes.end()};
}

std::uint32_t Process::checksum() {
    return static_cast<std::uint32_t>(std::accumulate(state.begin(), state.end(), std::uint64_t{0}));
}

Bytes Process::digest() {
    ++digests;
    Bytes all(1);
    for (const std::uint64_t command : state) Writer(all).u64(command);
    return all;
}

void Process::done(std::uint64_t request, Outcome outcome, ByteView result) {
    EXPECT_EQ(request, ++done_) << "outcomes are out of order on node " << self.node;
    if (apart) return;
    if (const auto barrier = barriers_.find(request); barrier != barriers_.end()) {
        reads += outcome == Outcome::applied ? 1 : 0;
        EXPECT_TRUE(outcome != Outcome::applied || state.size() >= barrier->second) << "a stale read on node " << self.node;
    }
    if (!commands_.contains(request)) return;
    const std::uint64_t command = commands_[request];
    EXPECT_TRUE(outcomes.emplace(command, outcome).second) << command << " is done twice";
    if (outcome == Outcome::rejected) {
        EXPECT_FALSE(world_.applied.contains(command)) << command << " is rejected and applied";
        world_.rejected.insert(command);
    }
    if (outcome != Outcome::applied) return;
    EXPECT_EQ(Reader(result).u64(), command);
    world_.reported.insert(command);
}

void Process::tell(const Status& now) {
    status = now;
    reason = replica->obstacle();
    reasons += reason + "\n";
    EXPECT_TRUE(now.state != State::minority || !reason.empty()) << "node " << self.node << " waits without a reason";
    if (apart) return;
    if (now.config.origin != 0) world_.origins.insert(now.config.origin);
    EXPECT_TRUE(now.token == 0 || world_.leaders.emplace(now.token, now.leader).first->second == now.leader)
        << "two leaders with one token";
}

World::World(NodeId nodes, bool durable, std::uint64_t seed) : random(seed), machines_(nodes), sides_(16, 'a') {
    for (NodeId node = 1; node <= nodes; ++node) settings.nodes.push_back(node);
    settings.durable = durable;
}

World::~World() {
    if (!root_.empty()) std::filesystem::remove_all(root_);
}

// In memory where that is possible, as replicas sync all the time.
void World::use_directories() {
    root_ = std::filesystem::is_directory("/dev/shm") ? "/dev/shm" : std::filesystem::temp_directory_path();
    root_ /= "motet-rsm-world-" + std::to_string(getpid());
    std::filesystem::create_directory(root_);
}

void World::wipe(NodeId node) {
    disks_.erase(node);
    if (!root_.empty()) std::filesystem::remove_all(directory(node));
}

void World::visit(NodeId node) {
    if (visitor_) ghosts_.erase(*visitor_);
    visitor_ = node != 0 ? std::optional(Member{node, ++pids_}) : std::nullopt;
    if (visitor_) ghosts_.insert(*visitor_);
    tell_views();
}

void World::start(NodeId node) {
    if (!settings.durable) wipe(node);
    processes[node] = std::make_unique<Process>(*this, Member{node, reuse_pids ? 1 : ++pids_}, settings, disks_[node]);
    tell_views();
}

void World::start_all() {
    for (const NodeId node : settings.nodes) start(node);
    ASSERT_TRUE(until([this] { return all_primary(); }));
}

void World::kill(NodeId node, bool stays_in_view) {
    if (stays_in_view) ghosts_.insert(processes.at(node)->self);
    if (states_outlive) held[node] = processes.at(node)->state;
    processes.erase(node);
    views_.erase(node);
    tell_views();
}

void World::split(const std::string& sides) {
    sides_.replace(0, sides.size(), sides);
    for (auto& [node, process] : processes)
        std::erase_if(process->inbox, [this](const auto& event) { return event.index() == 1 && random() % 3 == 0; });
    views_.clear();
    tell_views();
}

void World::tell_views() {
    for (auto& [node, process] : processes) {
        std::vector<Member> view(ghosts_.begin(), ghosts_.end());
        for (const auto& [other, member] : processes) view.push_back(member->self);
        std::erase_if(view, [&, here = node](const Member& member) { return sides_[member.node - 1] != sides_[here - 1]; });
        if (std::exchange(views_[node], view) == view) continue;
        process->inbox.emplace_back(view);
        if (!visitor_ || !std::ranges::contains(view, *visitor_)) continue;
        process->inbox.emplace_back(std::pair(*visitor_, encode({.from = 1, .body = Found{}})));
        process->named_ = process->named_ || node == visitor_->node;
    }
}

void World::run(Duration time, const std::function<void()>& each_step) {
    for (const Instant end = now_ + time; now_ < end; now_ = now_ + milliseconds(10)) {
        if (each_step) each_step();
        std::vector<NodeId> dead;
        for (auto& [node, process] : processes) {
            if (process->hung || random() % 4 == 0 || (process->inbox.empty() && process->replica->deadline() > now_))
                continue;
            // Some of what waits: replicas are at different places of the order.
            for (std::size_t events = random() % 2 == 0 ? process->inbox.size() : random() % (process->inbox.size() + 1);
                 events > 0; --events) {
                const auto event = std::move(process->inbox.front());
                process->inbox.pop_front();
                if (event.index() == 0)
                    process->replica->on_view(process->self, std::get<0>(event));
                else
                    process->replica->on_message(std::get<1>(event).first, std::get<1>(event).second);
            }
            process->replica->flush(now_);
            if (process->replica->failure().empty()) {
                ASSERT_EQ(process->reason, process->replica->obstacle()) << "node " << node << " was not told";
            }
            if (process->dies_in_sync && !process->replica->failure().empty()) dead.push_back(node);
        }
        for (const NodeId node : dead) kill(node);
    }
}

bool World::until(const std::function<bool()>& reached, Duration most) {
    for (const Instant end = now_ + most; now_ < end && !reached();) run(milliseconds(10));
    return reached();
}

bool World::all_primary() {
    return std::ranges::all_of(processes, [this](const auto& one) {
        const Process& process = *one.second;
        return process.hung || (process.primary() && processes.contains(process.status.leader) &&
                                process.status.token == leaders.rbegin()->first);
    });
}

NodeId World::leader() { return leaders.rbegin()->second; }

void World::write(NodeId node, unsigned count) {
    Process& process = (*this)[node];
    std::optional<std::uint64_t> last;
    for (unsigned i = 0; i < count; ++i)
        ASSERT_TRUE(until([&] { return process.primary(); }) && (last = process.write_command()));
    ASSERT_TRUE(until([&] { return process.outcomes.contains(*last); }));
    EXPECT_EQ(process.outcomes[*last], Outcome::applied);
}

void World::expect_equal_states() {
    Commands expected = founded.value_or(Commands{});
    until([&] {
        return std::ranges::all_of(
            processes, [&](const auto& one) { return one.second->state.size() == expected.size() + order.size(); });
    });
    for (const auto& [index, command] : order) expected.push_back(command);
    for (const auto& [node, process] : processes) {
        EXPECT_EQ(process->replica->failure(), "") << "node " << node;
        EXPECT_TRUE(process->state == expected)
            << "node " << node << " has " << process->state.size() << " of " << expected.size();
    }
    EXPECT_TRUE(std::ranges::includes(applied, reported));
}

}  // namespace motet::rsm::test
