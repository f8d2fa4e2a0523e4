#include "reader/requests.h"

#include <cstdio>
#include <exception>

#include "libs/base/format.h"
#include "libs/sandbox/sandbox.h"
#include "reader/censor.h"
#include "reader/compile.h"
#include "reader/edit.h"

namespace motet::reader {
namespace {

constexpr std::size_t kRequestMax = 4 * kFileMax;  // bytes

}  // namespace

Result<std::string> answer_edit(const std::string& file, const std::string& input) {
    const Result<config::EditRequest> request = config::EditRequest::decode(input);
    const Result<std::string> text = request ? edit(file, request->text, request->edits) : request.error();
    if (!text) return text.error();
    return (syntax_of(Plain(*text).text, syntax_by_name(file)) == Syntax::yaml ? "yaml\n" : "corosync\n") + *text;
}

Result<std::string> answer_censor(const std::string& file, const std::string& input) {
    const Censored censored = censor(file, input);
    std::string answer;
    for (const std::string& secret : censored.secrets) answer += secret + "\n";
    return formatted("{}\n{}", answer, censored.text);
}

Result<std::string> in_sandbox(Request request, const std::string& file) {
    std::string input;
    for (int c = 0; input.size() <= kRequestMax && (c = std::getchar()) != EOF;) input += static_cast<char>(c);
    if (input.size() > kRequestMax) return Error{file + ": too large for a configuration"};
    if (const auto entered = sandbox::enter({.profile = sandbox::Profile::config, .user = "motet-config"}); !entered)
        return Error{"motet-config: the sandbox could not be entered: " + entered.error().text};
    try {
        return request(file, input);
    } catch (const std::exception& e) {
        return Error{formatted("{}: could not be parsed: {}; check it for damage", file, e.what())};
    }
}

}  // namespace motet::reader
