// motetctl top: the state of this node and its cluster on one screen. What is drawn follows from two samples of what the
// processes publish; it has no clock and no terminal of its own.
#pragma once
#include <cstdint>
#include <string>
#include <vector>

#include "tools/motetctl/config/config.h"
#include "tools/motetctl/fields.h"
#include "tools/motetctl/request.h"
#include "tools/motetctl/view/values.h"

namespace motet::ctl {

// Answers of the daemon at one moment.
struct Sample {
    std::int64_t at_ms = 0;  // of a clock that does not jump
    Answer status, values, events;
    std::string problem;  // why the daemon did not answer; then the answers are those from before
};

class Top {
public:
    enum class View { overview, members, services, groups, events };

    void take(Sample sample);
    void show(View view) { view_ = view; }
    // Lines of at most `width` characters, `height` of them at most; 0: as many as it takes.
    std::vector<std::string> draw(std::size_t width, std::size_t height) const;

private:
    struct Lines;
    void header(Lines& out) const;
    void members(Lines& out, std::size_t most) const;
    void services(Lines& out) const;
    void groups(Lines& out, std::size_t most) const;
    void events(Lines& out, std::size_t most) const;
    // Of one process and value: now, and its growth a second since the sample before; -1: not known.
    double value(const std::string& process, const std::string& name) const;
    double rate(const std::string& process, const std::string& name) const;

    Sample now_;
    Values values_, before_;
    std::int64_t before_ms_ = 0;
    View view_ = View::overview;
};

// top [--once] [--interval SECONDS]
int run_top(const Invocation& invocation);

}  // namespace motet::ctl
