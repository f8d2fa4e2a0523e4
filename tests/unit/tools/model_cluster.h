// Machines as the commands that change a cluster see them: files, engines, rings, Pacemaker and locks, without any program.
// Each order is judged against the promises as it arrives.
#pragma once
#include <gtest/gtest.h>

#include <algorithm>
#include <functional>

#include "libs/base/text.h"
#include "tools/motetctl/change/run.h"
#include "tools/motetctl/change/wanted.h"

namespace motet::change::model {

struct Disk {
    std::optional<Settings> file;
    std::string comments, key;
    Words resources;  // of its CIB
};

struct Host {
    std::string name, address;
    Disk disk = {};
    bool up = true, running = false, enabled = false, pacemaker = false, blocked = false, foreign = false,
         diskless_sbd = false;
    std::string held_mounts = {};
    Settings in_force = {}, loaded = {};
    std::string key = {}, mark = {}, ignored_config = {};
    const void* holder = nullptr;
    bool primary = false;                                // of a database with a replica under each Pacemaker
    int lag = 0;                                         // so often Pacemaker is asked before this replica can be promoted
    bool standby = false, copy = false, broken = false;  // a clone's copy runs here; its next start fails
    bool fenceable = true;
    std::function<void(Seen&)> shows = {};  // what the model has no rules for
    std::string arbiter = {};               // that its quorum device asks
    int boots = 0, commands = 0;
    bool command_fails = false;
    std::string finished = {};
    bool takes_resources() const { return pacemaker && !standby; }
    void start_device() {
        if (arbiter.empty()) arbiter = loaded.get("quorum.device.net.host");
    }

    NodeId id_in(const Settings& settings) const { return settings.node_called(address).value_or(Node()).id; }
    bool boot() {
        if (!running && disk.file && id_in(*disk.file) != 0) {
            in_force = loaded = *disk.file;
            key = disk.key;
            running = true;
        }
        return running;
    }
    void halt() {
        running = pacemaker = copy = false;
        arbiter.clear();
    }
};

struct Interrupted {};

struct World {
    std::vector<Host> hosts;
    unsigned keys = 0;
    int lag_after_stop = 0;
    bool has_clone = false, witness_has_ssh = true;
    Words unclean;

    explicit World(std::size_t count) {
        for (std::size_t i = 1; i <= count; ++i) hosts.push_back({"n" + std::to_string(i), "192.0.2." + std::to_string(i)});
    }
    Host& host(const std::string& name) { return *std::ranges::find(hosts, name, &Host::name); }

    static Settings file_of(const std::vector<Host*>& hosts) {
        Settings file;
        file.keys = {{"totem.cluster_name", "motet"},
                     {"totem.transport", "udps"},
                     {"totem.version", "2"},
                     {"totem.config_version", "1"},
                     {"quorum.provider", "corosync_votequorum"}};
        NodeId id = 0;
        for (const Host* one : hosts) file.add({++id, one->name, {one->address}, {one->address}});
        return file;
    }

    Request request_of(const Words& all) {
        Request request;
        for (const std::string& word : all) {
            const auto* const risk = std::ranges::find(kRiskOptions, word.substr(std::min<std::size_t>(2, word.size())));
            if (risk != kRiskOptions.end())
                request.allowed.insert(static_cast<Risk>(risk - kRiskOptions.begin()));
            else if (word == "--restart")
                request.restart = true;
            else
                request.words.push_back(word);
        }
        const Words& words = request.words;
        const std::map<std::string, Verb> verbs{
            {"apply", Verb::apply},     {"create", Verb::create},  {"add", Verb::add},       {"remove", Verb::remove},
            {"replace", Verb::replace}, {"reset", Verb::reset},    {"rotate", Verb::rotate}, {"start", Verb::start},
            {"stop", Verb::stop},       {"restart", Verb::restart}};
        request.verb = verbs.at(words[std::min<std::size_t>(1, words.size() - 1)]);
        if (words[0] == "node" && request.verb >= Verb::start) {
            request.verb = request.verb == Verb::start ? Verb::start_node : Verb::stop_node;
            request.node = words.size() > 2 ? words[2] : "";
        }
        request.run = std::ranges::contains(words, "--run=patch") ? "patch" : "";
        request.reboot = std::ranges::contains(words, "--reboot");
        if (request.verb == Verb::remove || request.verb == Verb::replace) request.leaving = {words[2]};
        if (request.verb == Verb::add || request.verb == Verb::replace)
            request.coming = {{words.back(), {host(words.back()).address}}};
        if (request.verb == Verb::create) request.text = "";
        request.random = "key " + std::to_string(++keys);
        return request;
    }

    static bool hear(const Host& a, const Host& b) {
        const auto lists = [](const Host& one, const Host& other) {
            return one.id_in(other.loaded) == one.id_in(one.loaded);
        };
        return a.running && b.running && !a.blocked && !b.blocked && a.key == b.key && lists(a, b) && lists(b, a) &&
               a.in_force.get("totem.cluster_name") == b.in_force.get("totem.cluster_name");
    }
    // Each joins the first ring all of whose members it hears.
    std::vector<Host*> ring_of(const Host& host) {
        std::vector<std::vector<Host*>> rings;
        for (Host& one : hosts) {
            const auto fits = [&](const auto& ring) {
                return std::ranges::all_of(ring, [&](Host* other) { return hear(one, *other); });
            };
            const auto found = std::ranges::find_if(rings, fits);
            (found == rings.end() ? rings.emplace_back() : *found).push_back(&one);
        }
        return *std::ranges::find_if(rings, [&](const auto& ring) { return std::ranges::count(ring, &host) != 0; });
    }
    // With two_node it waits for all, and here does not even go on without the other.
    bool quorate(const Host& host) { return host.running && 2 * ring_of(host).size() > host.loaded.nodes().size(); }

    bool manages() {
        return std::ranges::any_of(hosts, [&](const Host& one) { return !one.foreign && one.pacemaker && quorate(one); });
    }

    Host* successor_of(const Host& primary) {
        const auto found = std::ranges::find_if(
            hosts, [&](const Host& one) { return &one != &primary && one.takes_resources() && one.lag == 0; });
        return found == hosts.end() ? nullptr : &*found;
    }
    auto copies() const { return std::ranges::count(hosts, true, &Host::copy); }
    Words lost_with(const Host& host) {
        Words out;
        if (host.copy && copies() == 1) out.emplace_back("web");
        if (host.primary && successor_of(host) == nullptr) out.emplace_back("the primary of db");
        return out;
    }
    Words stranded_without(const Words& names) {
        for (Host& one : hosts) one.lag = std::max(one.lag - 1, 0);
        return lost_with(host(names.at(0)));
    }
    void start_pacemaker(Host& host) const {
        if (!std::exchange(host.pacemaker, true)) host.copy = has_clone && !host.standby && !host.broken;
    }
    void stop_pacemaker(Host& host) {
        if (Host* next = successor_of(host); std::exchange(host.primary, false) && next != nullptr) next->primary = true;
        host.pacemaker = host.copy = false;
        host.lag = lag_after_stop;
    }

    Managed status_on(const Host& host) {
        Managed out{.activity = Managed::Activity::idle};
        for (const Host* one : ring_of(host)) {
            const NodeId id = one->id_in(one->loaded);
            if (one->pacemaker) out.online[id] = one->name;
            if (one->copy) out.instances["web"].push_back(id);
            if (one->primary) out.instances["the primary of db"].push_back(id);
        }
        return out;
    }

    Seen look(Host& host) {
        Seen seen;
        seen.host_name = host.name;
        seen.addresses = {host.address};
        seen.unfinished = host.mark;
        seen.finished = host.finished;
        seen.boot_id = std::to_string(host.boots);
        seen.pacemaker = {true, true, host.pacemaker};
        seen.pacemaker_tools = true;
        seen.engine = {true, host.enabled, host.running};
        seen.qdevice = {true, false, !host.arbiter.empty()};
        seen.device_votes = seen.qdevice.active;
        seen.watchdog_s = host.diskless_sbd ? 15 : 0;
        seen.sbd = {true, host.diskless_sbd, host.diskless_sbd && host.running};
        seen.held_mounts = host.held_mounts;
        seen.diskless_sbd = host.diskless_sbd && host.running;
        seen.resources = host.disk.resources;
        seen.ignored_config = host.ignored_config;
        if (host.disk.file) {
            seen.disk = {.path = "file",
                         .settings = host.disk.file,
                         .fault = "",
                         .self = host.id_in(*host.disk.file),
                         .removed = removed_in(host.disk.comments),
                         .key_path = "key",
                         .key_fingerprint = fingerprint_of(host.disk.key),
                         .text = host.disk.comments,
                         .key = host.disk.key};
        }
        if (!host.running) return seen;
        seen.running = true;
        seen.id = host.id_in(host.loaded);
        seen.cib_nodes[seen.id] = host.name;
        seen.quorate = quorate(host);
        seen.in_force = host.in_force;
        seen.loaded = host.loaded;
        seen.key_in_force = fingerprint_of(host.key);
        seen.health = 0;
        if (host.pacemaker) seen.managed = status_on(host);
        if (host.shows) host.shows(seen);
        seen.waiting = needing_restart(host.in_force, host.loaded);
        for (const Host* member : ring_of(host)) {
            seen.ring.insert(member->id_in(member->loaded));
            if (member->pacemaker) seen.controllers.insert(member->id_in(member->loaded));
        }
        return seen;
    }

    std::string reload(const Host& host) {
        const std::vector<Host*> ring = ring_of(host);
        for (const Host* one : ring)
            if (!one->disk.file || !host.disk.file || !agree(*one->disk.file, *host.disk.file) ||
                one->disk.key != host.disk.key || one->id_in(*one->disk.file) != one->id_in(one->loaded))
                return "the files differ";
        for (Host* one : ring) {
            const Words later = needing_restart(one->in_force, one->disk.file.value_or(Settings()));
            const Settings was = std::exchange(one->in_force, one->loaded = one->disk.file.value_or(Settings()));
            for (const std::string& key : later) one->in_force.set(key, was.get(key));
            one->key = one->disk.key;
        }
        return "";
    }
};

// One command's connections.
class Connections final : public Agents {
public:
    Connections(World& world, Host& origin, Request request)
        : world_(world), origin_(origin), request_(std::move(request)) {}
    ~Connections() override {
        for (Host& host : world_.hosts)
            if (host.holder == this) host.holder = nullptr;
    }
    Connections(const Connections&) = delete;
    Connections& operator=(const Connections&) = delete;

    // Before each order that changes something. True: it fails. It may throw Interrupted.
    std::function<bool(Host&)> fault = [](Host&) { return false; };
    std::function<void(const Host&, const Action&)> served = [](const Host&, const Action&) {};
    std::optional<Settings> given;

    std::vector<Reply> ask(const std::vector<Call>& calls, const std::string&) override {
        std::vector<Reply> replies;
        for (const Call& call : calls) {
            const auto found = std::ranges::find_if(world_.hosts, [&](const Host& one) {
                return call.host.empty() ? &one == &origin_ : one.name == call.host || one.address == call.host;
            });
            const bool fails = found != world_.hosts.end() && changes_something(call.action) && fault(*found);
            if (found == world_.hosts.end() || !found->up)
                replies.push_back({Reply::Failure::ssh, "no route"});
            else
                replies.push_back(fails ? Reply{Reply::Failure::refused, "the disk is full"} : serve(*found, call.action));
        }
        return replies;
    }
    Status reach_witness(const Contents&) override { return world_.witness_has_ssh ? Status(Done{}) : Error{"no ssh"}; }
    Status introduce(const Contents& files, const Words&) override { return reach_witness(files); }
    void pause(std::chrono::milliseconds time, const std::string&) override { now_ += 20 * time; }
    std::chrono::milliseconds now() override { return now_; }

private:
    static bool changes_something(const Action& action) {
        return needs_lock(action) &&
               !is<act::Check, act::PredictMove, act::PredictShutdown, act::Fetch, act::Propose>(action);
    }

    static void write(Host& host, const Contents& contents) {
        host.disk.file = contents.settings;
        host.disk.comments = contents.text.value_or(host.disk.comments);
        for (const std::string& line : contents.comments)
            if (host.disk.comments.find(line) == std::string::npos) host.disk.comments += line + "\n";
        if (!contents.key.empty()) host.disk.key = contents.key;
    }

    void judge(Host& host, const Action& action) {
        EXPECT_FALSE(host.foreign) << host.name << " belongs to another cluster";
        EXPECT_EQ(host.holder, this) << host.name;
        const bool stops = is<act::StopEngine, act::StopPacemaker, act::RestartEngine, act::Join>(action);
        const bool named = std::ranges::count(request_.leaving, host.name) != 0 || request_.verb >= Verb::start ||
                           request_.verb == Verb::reset || request_.restart;
        const bool member = world_.quorate(host) && world_.ring_of(host).size() > 1;
        EXPECT_TRUE(!stops || !member || named || request_.allows(Risk::stop_members))
            << host.name << " is stopped unasked";
        if (stops && member && request_.verb != Verb::stop && !request_.allows(Risk::drop_resources)) {
            EXPECT_EQ(joined(world_.lost_with(host)), "") << "ends with " << host.name;
        }
        const bool own_resources = host.disk.resources == Words{"trial"};
        EXPECT_TRUE(!is<act::Join>(action) || !own_resources || request_.allows(Risk::drop_resources)) << host.name;
        if (const auto* const write = std::get_if<act::Write>(&action);
            write != nullptr && host.disk.file && !request_.allows(Risk::overwrite)) {
            EXPECT_EQ(write->contents.settings.get("metrics.listen"), host.disk.file->get("metrics.listen")) << host.name;
        }
    }

    // It knows nothing of what the actions say of their effects.
    Reply serve(Host& host, const Action& action) {
        if (needs_lock(action)) judge(host, action);
        if (is<act::Join, act::StopEngine, act::StopDevice, act::StopPacemaker, act::StartEngine, act::StartDevice,
               act::StartPacemaker, act::StartDependents, act::RestartEngine>(action))
            stirred_.insert(&host);
        if (stirred_.contains(&host) || is<act::Write>(action)) before_.try_emplace(&host, host);
        Reply reply = std::visit([&](const auto& one) { return run(host, one); }, action);
        served(host, action);
        return reply;
    }

    template <class Other>
    static Reply run(Host&, const Other&) {
        return {};
    }
    Reply run(Host& host, const act::Look& look) {
        Reply reply{.seen = world_.look(host)};
        reply.seen.given.settings = given;
        if (!look.fenced.empty() && !host.arbiter.empty()) reply.seen.device["net.host"] = host.arbiter;
        for (const Host& one : world_.hosts)
            if (host.pacemaker && std::ranges::count(look.fenced, one.name) != 0)
                reply.seen.fencers[one.name].certain = one.fenceable;
        return reply;
    }
    Reply run(Host& host, const act::Lock&) {
        if (host.holder != nullptr) return {Reply::Failure::refused, "another change is under way"};
        return host.holder = this, Reply();
    }
    Reply run(Host&, const act::PredictMove& predict) { return {.names = world_.stranded_without(predict.nodes)}; }
    Reply run(Host&, const act::PredictShutdown& predict) { return {.names = world_.stranded_without(predict.nodes)}; }
    static Reply run(Host& host, const act::Mark& mark) { return host.mark = mark.text, Reply(); }
    static Reply run(Host& host, const act::Finish& finish) { return host.finished = finish.night, Reply(); }
    static Reply run(Host& host, const act::RunCommand&) {
        EXPECT_FALSE(host.pacemaker) << host.name << " is not empty";
        return ++host.commands, Reply{.error = host.command_fails ? "it has failed" : ""};
    }
    // Nothing starts by itself, and the answer is lost.
    static Reply run(Host& host, const act::Reboot&) {
        EXPECT_FALSE(host.running) << host.name;
        return ++host.boots, host.holder = nullptr, Reply{Reply::Failure::ssh, "closed"};
    }
    static Reply run(Host& host, const act::Write& action) { return write(host, action.contents), Reply(); }
    static Reply run(Host& host, const act::Join& join) {
        host.halt();
        host.disk = {};
        return write(host, join.contents), Reply();
    }
    Reply run(Host& host, const act::Reload&) { return {.error = world_.reload(host)}; }
    static Reply run(Host& host, const act::StopDevice&) { return host.arbiter.clear(), Reply(); }
    Reply run(Host& host, const act::StopPacemaker&) { return world_.stop_pacemaker(host), Reply(); }
    Reply run(Host& host, const act::StopEngine& stop) {
        host.enabled = host.enabled && !stop.disables;
        world_.stop_pacemaker(host);
        return host.halt(), Reply();
    }
    // Each unit pulls the engine in.
    static Reply boot(Host& host) { return {.error = host.boot() ? "" : "it does not start"}; }
    static Reply run(Host& host, const act::RestartEngine&) { return host.halt(), boot(host); }
    static Reply run(Host& host, const act::StartDependents&) { return boot(host); }
    static Reply run(Host& host, const act::StartEngine& start) {
        if (start.boot != Boot::as_before) host.enabled = start.boot == Boot::enabled;
        return start.with_device ? run(host, act::StartDevice{}) : boot(host);
    }
    static Reply run(Host& host, const act::StartDevice&) {
        Reply reply = boot(host);
        return host.start_device(), reply;
    }
    Reply run(Host& host, const act::StartPacemaker&) {
        Reply reply = boot(host);
        return world_.start_pacemaker(host), reply;
    }
    Reply run(Host&, const act::Forget&) { return {.names = world_.unclean}; }
    static Reply run(Host& host, const act::Retire&) { return host.disk = {}, Reply(); }
    Reply run(Host& host, const act::Commit&) { return before_.erase(&host), stirred_.erase(&host), Reply(); }
    Reply run(Host& host, const act::Undo& order) {
        const Host was = before_.contains(&host) ? before_.at(&host) : host;
        if (stirred_.contains(&host)) host.halt();
        host.disk = was.disk;
        if (order.contents) write(host, *order.contents);
        if (was.running) host.boot();
        host.enabled = was.enabled;
        if (was.pacemaker) world_.start_pacemaker(host);
        if (!was.arbiter.empty()) host.start_device();
        return run(host, act::Commit{});
    }

    World& world_;
    Host& origin_;
    Request request_;
    std::map<Host*, Host> before_;
    std::set<Host*> stirred_;
    std::chrono::milliseconds now_{0};
};

}  // namespace motet::change::model
