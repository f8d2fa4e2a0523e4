#include "witness/core/entry.h"

#include <algorithm>

namespace motet::witness {

Entry::Entry(const Start& start)
    : identity_(start.identity),
      session_(start.session),
      voter_(start.record, start.session, start.at),
      storage_(start.record),
      earlier_(start.earlier_keys ? Earlier::have_access : Earlier::gone) {}

// A node that has the new key and is not quorate must not end the access of those that are.
void Entry::note_key(const Request& request) {
    if (with_newest_key_.size() >= kNodesMax && !with_newest_key_.contains(request.node)) with_newest_key_.clear();
    with_newest_key_.insert(request.node);
    if (request.quorate && request.counted && std::ranges::includes(with_newest_key_, request.ring))
        earlier_ = Earlier::on_disk;
}

std::optional<Answer> Entry::on_request(const Request& request, bool newest_key, Instant now) {
    // Once a node has the newest key, whoever has its id and an earlier key is the machine that it has replaced.
    if (!newest_key && (earlier_ != Earlier::have_access || with_newest_key_.contains(request.node))) return std::nullopt;
    if (request.echo.session == session_) copies_.on_request(request, now);
    Answer answer = voter_.on_request(request, now);
    if (newest_key && earlier_ == Earlier::have_access && answer.verdict != Verdict::stale) note_key(request);

    answer.storing = answer.verdict == Verdict::confirmed && storage_.lacks(record(), now);
    if (answer.storing) answer.verdict = request.renews ? Verdict::renewed : Verdict::refused;
    if (const Duration stored = storage_.lease(now); stored != Duration{}) answer.lease = std::min(answer.lease, stored);
    answer.identity = identity_;
    answer.slow_disk = storage_.slow(now);
    answer.failing_disk = storage_.fails(now);
    answer.several_keys = earlier_ != Earlier::gone;
    answer.earlier_key = !newest_key;
    answer.cluster_copy = copies_.sees_copy(now);
    return answer;
}

std::optional<Entry::Write> Entry::take_write(Instant now) {
    const bool erases = earlier_ == Earlier::on_disk;
    if (!storage_.begin(record(), erases, now)) return std::nullopt;
    if (erases) earlier_ = Earlier::being_erased;
    return Write{record(), erases};
}

void Entry::on_written(bool written, Instant at) {
    storage_.end(written, at);
    if (earlier_ == Earlier::being_erased) earlier_ = written ? Earlier::gone : Earlier::on_disk;
}

}  // namespace motet::witness
