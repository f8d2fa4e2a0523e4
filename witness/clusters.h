// The clusters that a witness serves: from a datagram to its answer, with the files and the log.
#pragma once
#include <map>
#include <set>

#include "libs/witness/channel.h"
#include "witness/directory.h"
#include "witness/disk.h"

namespace motet::witness {

class Clusters {
public:
    // Opens all that is needed later.
    Status load(const Directory& directory);
    Disk& disk() { return disk_; }
    std::size_t size() const { return clusters_.size(); }

    // Empty: there is none. `from`: the sender's address, for the log.
    Bytes answer_to(ByteView datagram, const std::string& from);

private:
    struct Cluster {
        std::string name;
        UniqueFd record_file, earlier_keys_file;
        Entry entry;
        std::vector<NodeId> told_ring;
        Answer told = {};                     // the last answer, whose flags the log knows
        std::set<std::uint64_t> copies = {};  // the processes that the log has named, while there is a copy
    };
    struct Key {
        Channel channel;
        std::size_t cluster = 0;
        bool newest = false;
    };

    Status admit(const std::string& key, std::size_t cluster, bool newest);
    void follow_disk();
    static void tell(Cluster& cluster, const Request& request, const Answer& answer, const std::string& from);

    std::vector<Cluster> clusters_;
    std::map<std::uint64_t, Key> keys_;  // by their tags
    Disk disk_;
};

// "last quorate ring 1c: nodes 1 2"
std::string describe(const Record& record);

}  // namespace motet::witness
