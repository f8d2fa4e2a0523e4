// The answer of motetctl cluster check, for people and for programs.
#pragma once
#include "tools/motetctl/check/rows.h"
#include "tools/motetctl/fields.h"

namespace motet::check {

struct Report {
    Site site;
    bool has_pacemaker = false;
    Words already;  // what needs attention before anything more has failed
    std::vector<Row> rows;

    // As of a monitoring plug-in.
    int status() const;
    std::string text() const;
    ctl::Json json() const;
};

}  // namespace motet::check
