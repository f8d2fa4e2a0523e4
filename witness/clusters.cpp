#include "witness/clusters.h"

#include <sstream>

#include "libs/base/log.h"
#include "libs/loop/loop.h"

namespace motet::witness {

std::string describe(const Record& record) {
    if (record.ring.empty()) return "no quorate ring is known, so no node may start alone";
    std::ostringstream text;
    text << "last quorate ring " << std::hex << record.ring_seq << std::dec
         << (record.ring.size() == 1 ? ": node" : ": nodes");
    for (const NodeId node : record.ring) text << ' ' << node;
    return text.str();
}

Status Clusters::admit(const std::string& key, std::size_t cluster, bool newest) {
    Result<Channel> channel = Channel::make(key);
    if (!channel) return channel.error();
    const std::uint64_t tag = channel->tag();
    keys_.emplace(tag, Key{std::move(*channel), cluster, newest});
    return Done{};
}

Status Clusters::load(const Directory& directory) {
    const Result<std::vector<KeyFile>> files = directory.clusters();
    if (!files) return files.error();
    if (files->empty()) return Done{};
    Entry::Start start{.session = random_number()};
    if (const Result<Identity> identity = directory.identity())
        start.identity = *identity;
    else
        MOTET_LOG(error, "%s; nodes that know this witness may take it for another; mend that, and restart the witness",
                  identity.error().text.c_str());
    if (start.identity != kAnonymous)
        MOTET_LOG(notice, "the identity of this witness is %s", in_digits(start.identity).c_str());
    for (const KeyFile& one : *files) {
        Result<UniqueFd> file = directory.open_record(one.name);
        start.record = directory.record(one.name);
        if (!file) {
            // A record that cannot be written may be old.
            MOTET_LOG(error, "%s; mend that, and restart the witness", file.error().text.c_str());
            start.record.ring.clear();
            file = UniqueFd();
        }
        const std::vector<std::string> earlier = directory.earlier_keys(one.name);
        Status good = admit(one.key, clusters_.size(), true);
        for (const std::string& key : earlier)
            if (good) good = admit(key, clusters_.size(), false);
        if (!good) return good;
        start.earlier_keys = !earlier.empty();
        start.at = loop::monotonic_now();
        MOTET_LOG(notice, "%s: %s", one.name.c_str(), describe(start.record).c_str());
        clusters_.push_back({one.name, std::move(*file),
                             earlier.empty() ? UniqueFd() : directory.open_earlier_keys(one.name), Entry(start),
                             start.record.ring});
    }
    return Done{};
}

void Clusters::follow_disk() {
    for (const Disk::Job& job : disk_.take_ended()) {
        Cluster& cluster = clusters_.at(job.cluster);
        const char* const name = cluster.name.c_str();
        cluster.entry.on_written(static_cast<bool>(job.outcome), job.ended);
        if (!job.outcome && !cluster.told.failing_disk)
            MOTET_LOG(error, "the files of %s cannot be written: %s; mend that, or delete %s.ring before the next start",
                      name, job.outcome.error().text.c_str(), name);
        if (!job.outcome) continue;
        if (job.write.erases_earlier_keys)
            MOTET_LOG(notice, "%s: all members use the newest key, and the earlier keys have no access any more", name);
        if (std::exchange(cluster.told_ring, job.write.record.ring) != job.write.record.ring)
            MOTET_LOG(notice, "%s: %s", name, describe(job.write.record).c_str());
    }
}

void Clusters::tell(Cluster& cluster, const Request& request, const Answer& answer, const std::string& from) {
    constexpr std::size_t kCopiesTold = 16;
    constexpr std::string_view kOverIpv4 = "::ffff:";
    const char* const name = cluster.name.c_str();
    const Answer before = std::exchange(cluster.told, answer);
    if (answer.slow_disk && !before.slow_disk)
        MOTET_LOG(warning, "%s.ring takes more than %lld ms to write, and the cluster waits for that when a node fails",
                  name, static_cast<long long>(Storage::kSlow.ms()));
    if (answer.cluster_copy && !before.cluster_copy)
        MOTET_LOG(warning, "%s: a copy of this cluster runs, and the next failure may cost quorum; stop one of them", name);
    if (!answer.cluster_copy && before.cluster_copy) MOTET_LOG(notice, "%s: only one copy of this cluster calls now", name);
    if (!answer.cluster_copy) return cluster.copies.clear();
    if (request.node != 0 && cluster.copies.size() < kCopiesTold && cluster.copies.insert(request.sent.session).second)
        MOTET_LOG(warning, "%s: node %u calls from %s", name, request.node,
                  from.c_str() + (from.starts_with(kOverIpv4) ? kOverIpv4.size() : 0));
}

Bytes Clusters::answer_to(ByteView datagram, const std::string& from) {
    const auto found = keys_.find(Channel::tag_of(datagram));
    if (found == keys_.end()) return {};
    const Key& key = found->second;
    const std::optional<Bytes> message = key.channel.open(Channel::Way::request, datagram);
    const std::optional<Request> request = message ? decode_request(*message) : std::nullopt;
    if (!request) return {};
    follow_disk();
    Cluster& cluster = clusters_.at(key.cluster);
    const Instant now = loop::monotonic_now();
    const std::optional<Answer> answer = cluster.entry.on_request(*request, key.newest, now);
    if (!answer) return {};
    tell(cluster, *request, *answer, from);
    if (std::optional<Entry::Write> write = cluster.entry.take_write(now))
        disk_.write({key.cluster, cluster.record_file.get(), cluster.earlier_keys_file.get(), std::move(*write)});
    return key.channel.seal(Channel::Way::answer, encode(*answer));
}

}  // namespace motet::witness
