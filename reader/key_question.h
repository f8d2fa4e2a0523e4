// Whether the key exists decides what a silent file means. Only the parser knows its path, and only the process that has
// started the parser can look there, before it gives up its rights. So the parser asks once, before all else.
#pragma once
#include <string>

namespace motet::reader {

// `path` may be empty. What cannot be ruled out counts as a key: a start then fails, and sends no clear text.
bool ask_whether_key_exists(int socket, const std::string& path);
void answer_whether_key_exists(int socket);

}  // namespace motet::reader
