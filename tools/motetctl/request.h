// One request to the node's control socket, with a limit on the waiting.
#pragma once
#include <cstdint>
#include <string>

#include "libs/base/result.h"
#include "libs/health/answer.h"

namespace motet::ctl {

inline constexpr int kConnectLimitMs = 2500;         // of the whole exchange, unless --timeout says otherwise
inline constexpr std::size_t kAnswerMax = 8u << 20;  // bytes

using health::Answer;
using health::Section;

// An error is one line for the administrator. `withheld`: the node runs, and has said why it gives no answer.
Result<Answer> ask(const std::string& runtime_dir, const std::string& request, int limit_ms, bool* withheld = nullptr);
// No motet listens there, as opposed to one that does not answer or does not let this user in.
bool is_down(const std::string& runtime_dir);
// The answer's text taken apart; an error if it is cut or malformed.
Result<Answer> parse_answer(const std::string& text);

}  // namespace motet::ctl
