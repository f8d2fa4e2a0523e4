// What a node remembers of its witness: <state_dir>/witness_<nodeid>, mode 0600. It is one line, written in place:
//
//   LABEL KEY IDENTITY AGREED CRC
//
// LABEL is a digest of the cluster's name and the witness's id. KEY is the last one that has worked there; nothing leads
// from it to a key of the cluster. A thread writes the file, as a busy disk can take seconds.
#pragma once
#include <memory>
#include <string>

#include "libs/base/result.h"
#include "membership/leases/witness_choice.h"

namespace motet {

class WitnessFile {
public:
    struct Contents {
        std::uint64_t label = 0;  // 0: the node has no witness
        std::string key = {};
        leases::WitnessChoice::Choice choice = {};
        friend bool operator==(const Contents&, const Contents&) = default;
    };

    // Opens or creates the file. A damaged one is taken for empty.
    WitnessFile(const std::string& state_dir, NodeId self);
    WitnessFile(const WitnessFile&) = delete;
    WitnessFile& operator=(const WitnessFile&) = delete;
    ~WitnessFile();

    void start_writer();
    // Never waits. After an error the writer goes on trying.
    void store(const Contents& contents);
    Contents stored() const;
    // Why the last store() has not reached the disk; mostly empty.
    std::string failure() const;

private:
    struct Writer;
    std::string path_;
    std::shared_ptr<Writer> writer_;
};

}  // namespace motet
