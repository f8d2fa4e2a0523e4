// What tells the transports on this layer apart: a datagram, a greeting or a key of one means nothing to another, even
// where both have the same key of the cluster.
#pragma once
#include <cstdint>
#include <string_view>

namespace motet::transport::sealed {

struct Protocol {
    std::string_view magic, question, answer;               // the first four bytes of a datagram and of greetings
    std::uint8_t classes = 0;                               // highest number of a class that it has
    std::string_view key_info, key_id_info, greeting_info;  // labels of what is derived from the cluster's key
};

}  // namespace motet::transport::sealed
