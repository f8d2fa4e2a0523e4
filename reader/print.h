// The schema as people read it: the manual page and the commented default file.
#pragma once
#include <string>
#include <string_view>

namespace motet::reader {

// A page with what stands between its lines ".\" BEGIN schema: WHAT" and ".\" END schema" printed anew. WHAT is "keys", as in
// corosync.conf, "keys SECTION" for that and its subsections, or "cmap".
std::string refreshed_page(std::string_view page);
std::string manual_page();     // motet.yaml(5), roff
std::string default_file();    // etc/motet.yaml: valid as it stands, one node on the loopback address

}  // namespace motet::reader
