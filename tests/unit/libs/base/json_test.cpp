#include "libs/base/json.h"

#include <gtest/gtest.h>

#include <cstdint>
#include <vector>

namespace motet {
namespace {

std::string json_of(std::string_view text, std::size_t most = std::string::npos) {
    return JsonWriter().value(text, most).str();
}

TEST(JsonWriter, PutsCommasAndBracketsWhereTheyBelong) {
    JsonWriter json;
    json.open('{').field("a", UINT64_MAX).field("b", -1).field("c", true).field("d", "text");
    json.list("e", std::vector<int>{})
        .list("f", std::vector<int>{1, 2})
        .open("g", '[')
        .open('{')
        .close()
        .literal("null")
        .close();
    EXPECT_EQ(json.close().str(),
              R"({"a":18446744073709551615,"b":-1,"c":true,"d":"text","e":[],"f":[1,2],"g":[{},null]})");
}

TEST(JsonWriter, KeepsUtf8AndEscapesControlCharacters) {
    EXPECT_EQ(json_of("büro € \xf0\x9f\x8e\xb5"), "\"büro € \xf0\x9f\x8e\xb5\"");
    EXPECT_EQ(json_of({"\"\\\n\0\x7f\xc2\x9b", 7}), R"("\"\\\u000a\u0000\u007f\u009b")");
}

TEST(JsonWriter, EscapesBytesThatAreNoUtf8) {
    EXPECT_EQ(json_of("\xff\x80"), R"("\u00ff\u0080")");
    EXPECT_EQ(json_of("\xc0\xa2"), R"("\u00c0\u00a2")") << "an overlong quotation mark";
    EXPECT_EQ(json_of("\xed\xa0\x80"), R"("\u00ed\u00a0\u0080")") << "a surrogate";
    EXPECT_EQ(json_of("\xf4\x90\x80\x80"), R"("\u00f4\u0090\u0080\u0080")") << "beyond Unicode";
    EXPECT_EQ(json_of("\xe2\x82"), R"("\u00e2\u0082")") << "cut off";
}

TEST(JsonWriter, CutsLongTextsBetweenCharacters) { EXPECT_EQ(json_of("üüüü", 3), "\"üü\""); }

}  // namespace
}  // namespace motet
