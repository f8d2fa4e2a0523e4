// The usual mistakes in writing an address.
#pragma once
#include <string>
#include <string_view>

namespace motet::config {

// Of a text that is no address: what is wrong with it and what to write; "" if it may be the name of a host.
std::string address_fault(std::string_view text);

}  // namespace motet::config
