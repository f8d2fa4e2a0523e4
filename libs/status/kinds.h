// Fields that are more than a number, a text, a list or a struct.
#pragma once
#include <cstdint>
#include <utility>

#include "libs/base/trouble.h"
#include "libs/status/fields.h"

namespace motet::status {

struct AnyField {
    void operator()(std::string_view /*name*/, const auto& /*field*/) const {}
};
template <class T>
concept HasFields = requires(const T& what) { what.each_field(AnyField()); };

// Text from outside, which is cut so that the page holds it.
template <std::size_t Most>
struct Text : std::string {
    Text() = default;
    Text(std::string text) : std::string(std::move(text)) {}
    Text(const char* text) : std::string(text) {}
    void write_value(JsonWriter& out) const { out.value(*this, Most); }
};

// The fields "troubles" and "trouble_names": two lists of one length, because readers of the first expect only texts.
template <std::size_t Most = std::string::npos>
struct Warnings {
    Troubles all;
    void write_fields(JsonWriter& out) const {
        out.open("troubles", '[');
        for (const Trouble& one : all) out.value(one.text, Most);
        out.close().open("trouble_names", '[');
        for (const Trouble& one : all) out.value(one.name.str());
        out.close();
    }
};

// An object of numbers whose names are added freely. So nothing may rely on them, and they are not read back.
struct Counters {
    std::vector<std::pair<std::string, std::uint64_t>> all;
    void write_value(JsonWriter& out) const {
        out.open('{');
        for (const auto& [name, number] : all) out.field(name, number);
        out.close();
    }
};

// The same as fields of the object around it.
struct MoreCounters {
    std::vector<std::pair<std::string, std::uint64_t>> all;
    void write_fields(JsonWriter& out) const {
        for (const auto& [name, number] : all) out.field(name, number);
    }
};

struct Null {
    static void write_value(JsonWriter& out) { out.literal("null"); }
};

}  // namespace motet::status
