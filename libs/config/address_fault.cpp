#include "libs/config/address_fault.h"

#include <algorithm>

namespace motet::config {
namespace {

constexpr std::string_view kDigits = "0123456789";

bool all_of(std::string_view text, std::string_view letters) {
    return !text.empty() && text.find_first_not_of(letters) == std::string_view::npos;
}

std::string without(const char* what, std::string_view address) {
    return std::string("has ") + what + "; write " + std::string(address);
}

}  // namespace

// In the order in which one mistake hides another.
std::string address_fault(std::string_view text) {
    if (const std::size_t hash = text.find('#'); hash != std::string_view::npos)
        return "has a comment behind it, which needs a line of its own; write " +
               std::string(text.substr(0, text.find_last_not_of(" \t", hash == 0 ? 0 : hash - 1) + 1));
    if (std::any_of(text.begin(), text.end(), [](char c) { return static_cast<unsigned char>(c) >= 0x80; }))
        return "has a letter that no address has, perhaps an invisible one; type it anew";
    const auto quote = [](char c) { return c == '"' || c == '\''; };
    if (text.size() > 2 && quote(text.front()) && quote(text.back()))
        return without("quotes", text.substr(1, text.size() - 2));
    if (text.starts_with('[')) {
        const std::size_t close = text.find(']');
        const std::string_view inside = text.substr(1, close == std::string_view::npos ? close : close - 1);
        return without(close != std::string_view::npos && close + 1 < text.size()
                           ? "brackets and a port, which is mcastport in totem.interface"
                           : "brackets",
                       inside);
    }
    if (const std::size_t percent = text.find('%'); percent != std::string_view::npos)
        return "is a link-local address with its interface, which is not the same on every node; give the interfaces fixed "
               "addresses, such as fd00::1, and write those";
    if (const std::size_t slash = text.find('/');
        slash != std::string_view::npos && all_of(text.substr(slash + 1), kDigits))
        return without("a prefix length", text.substr(0, slash));
    const std::size_t colon = text.find(':');
    if (colon != std::string_view::npos && text.find(':', colon + 1) == std::string_view::npos &&
        all_of(text.substr(colon + 1), kDigits))
        return without("a port, which is mcastport in totem.interface", text.substr(0, colon));
    if (text.find_first_of(" ,;") != std::string_view::npos)
        return "is more than one word; write one address, further ones of the node are ring1_addr and so on";
    if (all_of(text, "0123456789.")) return "is no IPv4 address, which has four numbers up to 255; correct it";
    if (text.find(':') != std::string_view::npos) return "is no IPv6 address; correct it";
    return "";
}

}  // namespace motet::config
