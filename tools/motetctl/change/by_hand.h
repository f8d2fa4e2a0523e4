// A plan as commands for an administrator whose ssh does not reach the nodes. Pure.
#pragma once
#include "libs/base/format.h"
#include "tools/motetctl/change/plan.h"

namespace motet::change {

// The lines so far, and the machine whose action is being printed.
class Script {
public:
    Script(const Survey& survey, const File& file, const Files& companions, bool by_sudo)
        : survey_(survey), file_(file), companions_(companions), by_sudo_(by_sudo) {}
    void add(const Step& step);
    void run_here(const std::string& command) { by_sudo_ ? run_on(kHere, command) : lines.push_back(command); }
    Words lines;

    // For the actions.
    const Seen& seen() const { return survey_[machine_].seen; }
    bool is_here() const { return machine_ == kHere; }
    const std::string& key_file() const { return file_.inline_key ? file_.path : file_.key_path; }
    void run(const std::string& command, const char* remark = "") { run_on(machine_, command, remark); }
    // `is_new`: the machine has no key any more.
    void copy_files(const std::string& key, bool is_new);
    void take_companions() { fetched_ = true; }
    void copy_companions();

private:
    void put(const std::string& place, const std::string& command) {
        lines.push_back(formatted("{}     # on {}", command, place));
    }
    void run_on(Index machine, const std::string& command, const char* remark = "");
    void carry(const std::string& source, const std::string& host, const std::string& place, const std::string& taker);
    void introduce(const std::string& host);
    void copy(const std::string& from, const std::string& to, unsigned mode);

    const Survey& survey_;
    const File& file_;
    const Files& companions_;
    bool by_sudo_, fetched_ = false;
    Index machine_ = kHere;
};

// Takes the machines that were not reached to be like this one: the nodes of the list with its files, others unused.
Survey assume_reached(Survey survey, const Request& request);

// `plan` has one reload, whose files lie here as *.proposed. `companions` as act::Fetch gives them.
Words steps_by_hand(const Survey& survey, const Request& request, const Plan& plan, const Files& companions);

}  // namespace motet::change
