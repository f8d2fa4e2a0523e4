// What a record of the spool becomes: a line of the log, an event as in motetctl-json(5), an entry of the journal. The same
// record always gives the same bytes.
#pragma once
#include <optional>
#include <string>
#include <vector>

#include "libs/spool/record.h"

namespace motet::admin {

// Of a line, or of an entry of the audit log.
std::optional<spool::Record> as_line(const spool::Record& record);
// One JSON object. Warnings and errors are events too. Empty: the record is none.
std::string as_event(const spool::Record& record);
// Of an entry of the audit log, in the journal's native protocol.
std::string with_fields(const spool::Record& entry, int facility);
// "hh:mm:ss.mmm text", oldest first, from the recorder of a process's page.
std::vector<std::string> last_words(const void* recorder);

}  // namespace motet::admin
