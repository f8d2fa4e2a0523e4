#include "membership/observers/wait_lines.h"

namespace motet {

using For = node::Node::Wait::For;

const char* name_of(For reason) {
    switch (reason) {
        case For::nothing: break;
        case For::lease: return "lease";
        case For::inherited_lease: return "inherited_lease";
        case For::member: return "member";
        case For::outsiders: return "outsiders";
        case For::witness: return "witness";
        case For::device: return "device";
    }
    return "";
}

std::string describe(const node::Node::Wait& wait, NodeId self, Instant now) {
    const std::int64_t tenths = ((wait.until - now).ms() + 99) / 100;
    const std::string waits = " waits up to " + std::to_string(tenths / 10) + "." + std::to_string(tenths % 10) + " s for ";
    const std::string node = "node " + std::to_string(wait.node);
    const std::string granter = wait.at == self ? "this node" : "node " + std::to_string(wait.at);
    const std::string counts = node + ", which may still count the vote of " + granter;
    switch (wait.reason) {
        case For::nothing: break;
        case For::lease: return "the ring" + waits + counts;
        case For::inherited_lease: return "the ring" + waits + counts + " from before its start";
        case For::member: return "the ring" + waits + "the first answer of " + node + "; see motetctl links";
        case For::outsiders: return "the ring" + waits + "nodes that are about to join, as the quorum needs them";
        // Each renewal of the witness's lease makes this wait longer, so its end is not known.
        case For::witness: return "the ring waits for the witness to choose a half";
        case For::device: return "the vote of the quorum device" + waits + counts + " from before its start";
    }
    return "";
}

}  // namespace motet
