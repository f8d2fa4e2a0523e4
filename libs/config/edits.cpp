#include "libs/config/edits.h"

#include <algorithm>

#include "libs/base/bytes.h"
#include "libs/config/schema.h"
#include "libs/config/snapshot.h"

namespace motet::config {
namespace {

constexpr std::size_t kPlaceDigitsMax = 5;

bool is_word(std::string_view text) {
    return !text.empty() &&
           text.find_first_not_of("abcdefghijklmnopqrstuvwxyzABCDEFGHIJKLMNOPQRSTUVWXYZ0123456789_-") == text.npos;
}

bool is_number(std::string_view text) {
    return !text.empty() && text.size() <= kPlaceDigitsMax && text.find_first_not_of("0123456789") == text.npos &&
           (text == "0" || text[0] != '0');
}

// Takes the last name off a path.
std::string cut_last(std::string& path) {
    const std::size_t dot = path.rfind('.');
    std::string last = path.substr(dot + 1);
    path.resize(dot == path.npos ? 0 : dot);
    return last;
}

void put(Writer& out, std::string_view text) {
    out.u64(text.size());
    out.bytes(as_bytes(text));
}

std::string take(Reader& in) { return std::string(as_text(in.bytes(in.u64()))); }

std::size_t count(Reader& in) {
    const std::uint64_t said = in.u64();
    if (said > kEditsMax) in.skip(in.remaining() + 1);  // fails the reader
    return in.ok() ? said : 0;
}

}  // namespace

std::optional<EditedKey> edited_key(std::string_view key) {
    EditedKey out{std::string(key), "", ""};
    out.name = cut_last(out.section);
    if (key.size() > kKeyMax || key.starts_with('.') || !is_word(out.name) || is_section(key)) return std::nullopt;
    if (const Section* section = find_section(out.section)) return section->list ? std::nullopt : std::optional(out);
    out.item = cut_last(out.section);
    const bool of_node = out.section == "nodelist.node" && is_number(out.item);
    const bool of_link = out.section == "totem.interface" && is_number(out.item) && out.name != "linknumber" &&
                         normalise(*find_key(out.section, "linknumber"), out.item, false);
    const bool of_subsystem = out.section == "logging.logger_subsys" && is_word(out.item);
    if (is_section(out.section + "." + out.name) || !(of_node || of_link || of_subsystem)) return std::nullopt;
    return out;
}

bool is_editable(std::string_view key) { return edited_key(key).has_value(); }

std::string EditRequest::encode() const {
    Bytes bytes;
    Writer out(bytes);
    put(out, text);
    out.u64(edits.keys.size());
    for (const auto& [key, value] : edits.keys) {
        put(out, key);
        out.u8(value ? 1 : 0);
        if (value) put(out, *value);
    }
    out.u64(edits.removed_nodes.size());
    for (const std::size_t place : edits.removed_nodes) out.u64(place);
    out.u64(edits.added_nodes.size());
    for (const Edits::Node& node : edits.added_nodes) {
        out.u64(node.size());
        for (const auto& [name, value] : node) {
            put(out, name);
            put(out, value);
        }
    }
    out.u64(edits.comments.size());
    for (const std::string& comment : edits.comments) put(out, comment);
    return std::string(as_text(bytes));
}

Result<EditRequest> EditRequest::decode(std::string_view bytes) {
    Reader in(as_bytes(bytes));
    EditRequest out{take(in), {}};
    for (std::size_t left = count(in); left > 0; --left) {
        std::optional<std::string>& value = out.edits.keys[take(in)];
        if (in.u8() != 0) value = take(in);
    }
    for (std::size_t left = count(in); left > 0; --left) out.edits.removed_nodes.push_back(in.u64());
    out.edits.added_nodes.resize(count(in));
    for (Edits::Node& node : out.edits.added_nodes) {
        for (std::size_t left = count(in); left > 0; --left) {
            std::string& value = node[take(in)];
            value = take(in);
        }
    }
    out.edits.comments.resize(count(in));
    for (std::string& comment : out.edits.comments) comment = take(in);
    if (!in.ok() || in.remaining() != 0) return error("the changes are malformed, or more than %zu", kEditsMax);
    return out;
}

}  // namespace motet::config
