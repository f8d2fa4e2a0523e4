#include "libs/base/archive.h"

#include <gtest/gtest.h>

#include <deque>
#include <map>
#include <set>
#include <unordered_map>

#include "libs/base/bounded_vector.h"
#include "libs/base/shape.h"

namespace motet {
namespace {

enum class Colour : std::uint8_t { red, green, far = 200 };
struct Idle {};

class Even {
public:
    Even() = default;
    explicit Even(std::int32_t number) : number_(number) {}
    std::int32_t half() const { return half_; }

private:
    bool is_valid() const { return number_ % 2 == 0; }
    bool on_loaded() {
        half_ = number_ / 2;
        return half_ != 50;
    }
    std::int32_t number_ = 0, half_ = 0;
    MOTET_FIELDS(number_)
};

struct Word {
    std::string_view saved_form() const { return text; }
    bool load_form(std::string_view form) {
        text = form;
        return !form.contains(' ');
    }
    std::string text;
};

struct Everything {
    bool flag = false;
    Colour colour = Colour::red;
    Instant at;
    RingId ring;
    char name[3] = {};
    std::array<Colour, 2> two{};
    Bytes bytes;
    std::unique_ptr<Even> owned;
    std::deque<std::optional<Word>> words;
    std::variant<Idle, double> state;
    std::set<std::uint16_t> set;
    std::unordered_map<std::string, std::unique_ptr<Duration>> map;
    BoundedVector<std::uint8_t, 2> few;
    MOTET_FIELDS(flag, colour, at, ring, name, two, bytes, owned, words, state, set, map, few)
};

Everything filled() {
    Everything all{true, Colour::far, {7},    {1, 2}, "ab", {Colour::green}, {1, 2}, std::make_unique<Even>(8),
                   {},   0.5,         {3, 4}, {},     {}};
    all.words = {Word{"one"}, std::nullopt};
    for (const char* key : {"x", "yy", "zzz"}) all.map[key] = std::make_unique<Duration>(seconds(1));
    all.few.push(9);
    return all;
}

template <class T>
bool loads_as(const auto& value) {
    T into{};
    return load(saved(value), into);
}

TEST(Archive, WhatIsSavedIsLoaded) {
    const Bytes bytes = saved(filled());
    Everything all;
    all.set = {99};
    ASSERT_TRUE(load(bytes, all));
    EXPECT_EQ(all.colour, Colour::far);
    EXPECT_EQ(all.ring, (RingId{1, 2}));
    EXPECT_STREQ(all.name, "ab");
    EXPECT_EQ(all.owned->half(), 4);
    EXPECT_EQ(all.words.at(0)->text, "one");
    EXPECT_EQ(std::get<double>(all.state), 0.5);
    EXPECT_EQ(all.set, (std::set<std::uint16_t>{3, 4}));
    EXPECT_EQ(*all.map.at("yy"), seconds(1));
    EXPECT_EQ(saved(all), bytes);
}

TEST(Archive, TooFewBytesAndTooManyAreRefused) {
    Bytes bytes = saved(filled());
    Everything all;
    for (std::size_t size = 0; size < bytes.size(); ++size) EXPECT_FALSE(load(ByteView(bytes).first(size), all)) << size;
    bytes.push_back(0);
    EXPECT_FALSE(load(bytes, all));
}

TEST(Archive, ImpossibleValuesAreRefused) {
    using Pairs = std::vector<std::pair<int, int>>;
    EXPECT_FALSE(loads_as<bool>(std::uint8_t{2}));
    EXPECT_FALSE(loads_as<Colour>(std::uint8_t{2}));
    EXPECT_FALSE(loads_as<std::optional<Idle>>(std::uint8_t{2}));
    EXPECT_FALSE((loads_as<std::variant<Idle, int>>(std::uint8_t{2})));
    EXPECT_FALSE(loads_as<std::vector<std::uint64_t>>(UINT32_MAX));
    EXPECT_FALSE(loads_as<std::vector<std::string>>(UINT32_MAX));
    EXPECT_FALSE(loads_as<std::set<int>>(std::vector{1, 1}));
    EXPECT_TRUE((loads_as<std::map<int, int>>(Pairs{{1, 2}, {2, 3}})));
    EXPECT_FALSE((loads_as<std::map<int, int>>(Pairs{{1, 2}, {1, 3}})));
    EXPECT_FALSE((loads_as<BoundedVector<int, 2>>(std::vector{1, 2, 3})));
}

TEST(Archive, EveryHookCanRefuse) {
    EXPECT_TRUE(loads_as<Even>(2));
    EXPECT_FALSE(loads_as<Even>(3));
    EXPECT_FALSE(loads_as<Even>(100));
    EXPECT_FALSE(loads_as<Word>(std::string("two words")));
}

struct Handle {
    int number = 0;
};
struct HandleSaver : Saver {
    using Saver::Saver;
    void carry(const Handle& handle) {
        seen.push_back(handle.number);
        (*this)(handle.number);
    }
    std::vector<int> seen;
};
struct HandleLoader : Loader {
    using Loader::Loader;
    void carry(Handle& handle) {
        (*this)(handle.number);
        need(handle.number >= 0);
    }
};

TEST(Archive, ADerivedArchiveCarriesATypeOfItsOwn) {
    Bytes bytes;
    HandleSaver saver(bytes);
    saver(std::vector<Handle>{{4}, {5}}, Handle{-1});
    EXPECT_EQ(saver.seen, (std::vector{4, 5, -1}));

    HandleLoader loader(bytes);
    std::vector<Handle> handles;
    loader(handles);
    ASSERT_TRUE(loader.ok());
    EXPECT_EQ(handles.at(1).number, 5);
    loader(handles[0]);
    EXPECT_FALSE(loader.ok());
    EXPECT_EQ(shape_of<Handle>(), "Handle");
}

TEST(Archive, AShapeNamesEveryFieldAndItsType) {
    EXPECT_EQ(shape_of<Everything>(), R"({
  flag: bool
  colour: enum8 red=0 green=1 far=200
  at: Instant
  ring: RingId
  name: 3 of char
  two: 2 of enum8 red=0 green=1 far=200
  bytes: list of u8
  owned: maybe {
    number: i32
  }
  words: list of maybe list of char
  state: one of (Idle, f64)
  set: set of u16
  map: set of pair (list of char, maybe Duration)
  few: list of u8
})");
}

}  // namespace
}  // namespace motet
