// Writes JSON in the order of the calls. Reading is left to nlohmann-json, which only the tools link.
#pragma once
#include <concepts>
#include <cstddef>
#include <string>
#include <string_view>

namespace motet {

class JsonWriter {
public:
    // `bracket` is '{' or '['; close() ends the innermost one.
    JsonWriter& open(char bracket);
    JsonWriter& open(std::string_view name, char bracket) { return key(name).open(bracket); }
    JsonWriter& close();
    JsonWriter& key(std::string_view name);

    // Any bytes. UTF-8 stays as it is; a control character, or a byte that is no UTF-8, becomes \u00XX. The text is cut
    // when it has grown to `most` bytes.
    JsonWriter& value(std::string_view text, std::size_t most = std::string::npos);
    template <std::integral T>
    JsonWriter& value(T number) {
        if constexpr (std::same_as<T, bool>)
            return literal(number ? "true" : "false");
        else
            return literal(std::to_string(number));
    }
    // What is JSON already.
    JsonWriter& literal(std::string_view json);

    template <class T>
    JsonWriter& field(std::string_view name, const T& what) {
        return key(name).value(what);
    }
    template <class Range>
    JsonWriter& list(std::string_view name, const Range& items) {
        open(name, '[');
        for (const auto& item : items) value(item);
        return close();
    }

    const std::string& str() const { return out_; }

private:
    std::string out_;
    std::string closers_;  // of what is open, the innermost last
    bool first_ = true;    // no comma is needed in front of what comes next
};

}  // namespace motet
