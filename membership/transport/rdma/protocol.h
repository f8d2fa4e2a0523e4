// Datagrams over RDMA on the sealed layer: magic, labels and classes.
#pragma once
#include "libs/seal/envelope.h"
#include "libs/seal/protocol.h"
#include "libs/seal/seal.h"
#include "membership/transport/sealed/greeting.h"
#include "membership/transport/sealed/incarnation.h"
#include "membership/transport/sealed/keyring.h"
#include "membership/transport/sealed/session.h"

namespace motet::transport::rdma {

using namespace sealed;

inline constexpr Protocol kProtocol{.magic = "MTRD",
                                    .question = "MTRQ",
                                    .answer = "MTRA",
                                    .classes = 3,
                                    .key_info = "motet-rdma-1",
                                    .key_id_info = "motet-rdma-key-id-1",
                                    .greeting_info = "motet-rdma-greeting-1"};

// A greeting names the number of the process. That of its session follows from it and the salt, so one answer tells of
// both.
inline Session session_of(NodeId node, std::uint64_t incarnation, const Nonce& salt) {
    std::uint64_t step = 0;
    for (std::size_t i = 0; i < 4; ++i) step = step << 8 | salt[i];
    return {.node = node, .incarnation = incarnation + step + 1, .salt = salt, .process = incarnation};
}

}  // namespace motet::transport::rdma
