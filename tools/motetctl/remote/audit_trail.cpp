#include "tools/motetctl/remote/audit_trail.h"

#include <pwd.h>
#include <syslog.h>
#include <unistd.h>

#include <algorithm>

#include "libs/base/format.h"
#include "libs/config/audited_changes.h"
#include "libs/config/host.h"
#include "tools/motetctl/change/wanted.h"
#include "tools/motetctl/remote/logins.h"
#include "tools/motetctl/request.h"

namespace motet::ctl {
namespace {

constexpr std::size_t kWaitingEntriesMax = 16, kPersonMax = 96, kAuditedCommandMax = 320;

std::string as_audit_field(const std::string& text, std::size_t most) {
    std::string out = text.substr(0, most);
    std::ranges::replace_if(out, [](unsigned char c) { return c < ' ' || c > '~' || c == '"'; }, '?');
    return out;
}

}  // namespace

change::Words credentials_of(const std::string& command) {
    const uid_t uid = person();
    const passwd* const user = getpwuid(uid);
    const std::string name = user == nullptr ? std::to_string(uid) : user->pw_name;
    return {formatted("{}@{}", name, config::this_host().name), command};
}

void AuditTrail::enter(const std::string& key, const std::string& changes) {
    const char* const variable = secure_getenv("SUDO_USER");
    const std::string sudo_user = as_audit_field(variable == nullptr ? "" : variable, kPersonMax);
    const std::string request =
        formatted("audit {}\t{}\t{}\t{}{}{}", sudo_user, key, typed_by_, command_, changes.empty() ? "" : "\t", changes);
    if (ask(invocation_.runtime_dir, request, invocation_.limit_ms)) return;
    if (waiting_.size() < kWaitingEntriesMax) waiting_.push_back(request);
    syslog(LOG_DAEMON | LOG_NOTICE, "user %u, for user %u, asks for motetctl \"%s\"%s%s; said to be typed by \"%s\"%s%s",
           geteuid(), person(), command_.c_str(), key.empty() ? "" : "; new key ", key.c_str(), typed_by_.c_str(),
           changes.empty() ? "" : "; changed: ", joined(split(changes, '\t'), "; ").c_str());
}

void AuditTrail::follow_file(const change::Action& action, const change::Reply& reply) {
    using namespace change;
    // Where the command is typed, the file may have been edited already.
    if (const Settings* const state = reply.seen.state(); !file_ && is<act::Look>(action))
        file_ = committed_ = state != nullptr ? *state : Settings();
    if (!file_) return;
    const Settings before = *file_;
    if (const auto* const write = std::get_if<act::Write>(&action)) file_ = write->contents.settings;
    if (const auto* const join = std::get_if<act::Join>(&action)) file_ = join->contents.settings;
    if (const auto* const undo = std::get_if<act::Undo>(&action))
        file_ = undo->contents ? undo->contents->settings : committed_;
    if (is<act::Commit>(action)) committed_ = *file_;
    for (const std::string& changes : config::audited_changes(before.snapshot(), file_->snapshot())) enter("", changes);
}

void AuditTrail::served(const change::Action& action, const change::Reply& reply) {
    using namespace change;
    if (const auto* const lock = std::get_if<act::Lock>(&action); lock != nullptr && reply.error.empty()) {
        Words credentials = lock->credentials;
        credentials.resize(2);
        typed_by_ = as_audit_field(credentials[0], kPersonMax);
        command_ = as_audit_field(credentials[1], kAuditedCommandMax);
        locked_ = true;
        enter("");
    }
    if (!locked_) return;
    if (is<act::StartEngine, act::RestartEngine, act::StartPacemaker, act::StartDependents>(action))
        std::erase_if(waiting_, [&](const std::string& request) {
            return static_cast<bool>(ask(invocation_.runtime_dir, request, invocation_.limit_ms));
        });
    if (!reply.error.empty()) return;
    follow_file(action, reply);
    // A look shows the key that was there at first, and one that was put back.
    if (is<act::Look>(action) && !key_) key_ = committed_key_ = reply.seen.disk.key_fingerprint;
    if (is<act::Commit>(action)) committed_key_ = key_.value_or("");
    std::string written;
    if (const auto* const write = std::get_if<act::Write>(&action)) written = write->contents.key;
    if (const auto* const join = std::get_if<act::Join>(&action)) written = join->contents.key;
    if (const auto* const undo = std::get_if<act::Undo>(&action); undo != nullptr && undo->contents)
        written = undo->contents->key;
    const std::string key = !written.empty()        ? fingerprint_of(written)
                            : is<act::Undo>(action) ? committed_key_
                                                    : reply.seen.disk.key_fingerprint;
    if (!key.empty() && std::exchange(key_, key) != key) enter(key);
}

}  // namespace motet::ctl
