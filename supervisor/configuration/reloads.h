// A new configuration while the node runs. A reload has two steps: first the file is read and nothing changes; then, when
// the ring has agreed, what was read is put into force and given to every child. Keys that a client has changed are put
// into force at once. motet-config works out both, and whether to do any of it is not decided here.
#pragma once
#include <deque>
#include <functional>

#include "libs/config/default_file.h"
#include "supervisor/children/children.h"
#include "supervisor/configuration/keyfile.h"

namespace motet::supervisor {

class Reloads {
public:
    // `put_into_force` does that for the supervisor's own part of a configuration.
    Reloads(Node& node, Children& children, std::function<void()> put_into_force)
        : node_(node), children_(children), put_into_force_(std::move(put_into_force)) {}
    // The key of the first configuration.
    Status open();

    // These are carried out in their order. Number 0: of nobody who could be answered.
    void prepare(std::uint64_t number) { add({Step::prepare, number}); }
    void commit(std::uint64_t number) { add({Step::commit, number}); }
    void discard(std::uint64_t number) { add({Step::discard, number}); }
    void change(ByteView keys);
    // Host names of links that are down. It gives way to all of the above; membership asks again.
    void look_up(ByteView links);

    // The ring is asked to reload, as a client would.
    void on_hup();
    void on_taken(const control::ConfigTaken& taken, std::string_view why);
    void on_child_ready(std::size_t index);
    void on_membership_exit();
    void on_ready(const loop::Ready& ready);
    void on_time();
    Instant deadline() const { return std::min(taking_due_, run_ ? run_->deadline() : kNever); }
    // A run of motet-config is a child that only its own supervisor can read from.
    bool busy() const { return !tasks_.empty(); }
    bool under_way() const { return prepared_ || taking_due_ != kNever; }

    // These two look at the disk.
    std::optional<config::IgnoredFile> ignored_file() const;
    std::string key_exposure() const;
    std::uint64_t count() const { return count_; }
    const std::string& last_outcome() const { return last_outcome_; }
    const std::vector<std::string>& last_changes() const { return last_changes_; }

    // No run is under way at a take-over.
    MOTET_FIELDS(prepared_, answer_, taking_, taking_due_, count_, last_outcome_, last_changes_)
    void resume();

private:
    enum class Step : std::uint8_t { prepare, commit, discard, change, look_up };
    struct Task {
        Step step = Step::prepare;
        std::uint64_t number = 0;
        Bytes changes = {};
    };
    struct Prepared {
        std::uint64_t number = 0;
        Configuration configuration;
        UniqueFd key;
        bool rekeyed = false;  // another key, cipher or hash
        KeyLock key_lock = {};
        MOTET_FIELDS(number, configuration, key, rekeyed)
    };
    struct Answer {
        control::Header header;
        std::string body;
        MOTET_FIELDS(header.type, header.n, header.words, body)
    };

    void add(Task task);
    void work();
    void begin(const Task& task);
    void finish(const Task& task, Reading reading);
    void finish_prepare(std::uint64_t number, Reading reading);
    void refuse(std::uint64_t number, const std::string& why);
    void switch_over(std::uint64_t number);
    void look_after_key();
    // False: membership was not asked to confirm it.
    bool spread(std::uint64_t number, bool by_client);
    void answer(const control::Header& header, std::string_view body);
    void answer_again();

    Node& node_;
    Children& children_;
    std::function<void()> put_into_force_;
    KeyLock key_lock_;
    std::deque<Task> tasks_;
    std::optional<ConfigurationRun> run_;  // for the first of them
    std::optional<Prepared> prepared_;
    std::optional<Answer> answer_;  // the last one to the worker of cfg: a successor may need it
    std::uint64_t taking_ = 0;      // what membership is to confirm until taking_due_
    Instant taking_due_ = kNever;
    std::uint64_t count_ = 0;
    std::string last_outcome_ = "none";
    std::vector<std::string> last_changes_;  // as the log has them
};

}  // namespace motet::supervisor
