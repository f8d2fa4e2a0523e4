// A saved state as bytes, written and read by the lists of MOTET_FIELDS. The bytes are private to one build on one machine:
// they have no version, no names and the machine's byte order. Do not use this for the wire or for the disk.
//
// The loader trusts nothing. It checks every count against the bytes that are left, and refuses a flag that is neither 0
// nor 1, a value of an enumeration that has no name, an index beyond a variant, a key that comes twice, and bytes behind
// the end. A type with a list may add two hooks, which are called in this order once all its fields are read and accepted:
//
//     bool is_valid() const;  // named maxima, and whatever else has to hold among the fields
//     bool on_loaded();       // makes what follows from the fields, such as an index; it may still refuse
//
// A type that cannot be filled field by field names another type that stands for it:
//
//     Form saved_form() const;
//     bool load_form(Form form);
//
// A class that is derived from Saver or Loader adds a type of its own, such as a descriptor, with a public carry(value).
// No type may contain itself, so that no input decides how deep the stack gets.
#pragma once
#include <algorithm>
#include <array>
#include <cstdint>
#include <cstring>
#include <memory>
#include <optional>
#include <ranges>
#include <string>
#include <type_traits>
#include <utility>
#include <variant>
#include <vector>

#include "libs/base/assert.h"
#include "libs/base/bytes.h"
#include "libs/base/enum_names.h"
#include "libs/base/fields.h"
#include "libs/base/ids.h"
#include "libs/base/time.h"

namespace motet {

// The kinds of types that are stored. The first that fits decides.
namespace stored {

template <class T, template <class...> class Template>
inline constexpr bool kIs = false;
template <template <class...> class Template, class... Arguments>
inline constexpr bool kIs<Template<Arguments...>, Template> = true;

template <class T>
concept Listed = FieldAccess::has_list<T>();
template <class T>
concept ByForm = requires(const T& value) { value.saved_form(); };
template <class T>
concept Number = std::is_arithmetic_v<T> && !std::same_as<T, bool>;
template <class T>
concept Time = std::same_as<T, Instant> || std::same_as<T, Duration>;
template <class T>
concept Maybe = kIs<T, std::optional> || kIs<T, std::unique_ptr>;
// A view that is loaded points into the loader's bytes.
template <class T>
concept View = std::same_as<T, std::string_view> || std::same_as<T, ByteView>;
template <class T>
concept Array = std::is_bounded_array_v<T> || (std::ranges::range<T> && requires { std::tuple_size<T>::value; });
template <class T>
concept Keyed = requires { typename T::key_type; };
template <class T>
concept Map = requires { typename T::mapped_type; };
// These are copied in one piece.
template <class T>
concept Numbers = std::ranges::contiguous_range<T> && Number<std::ranges::range_value_t<T>>;

}  // namespace stored

class Saver {
public:
    explicit Saver(Bytes& out) : out_(out) {}

    void operator()(this auto& self, const auto&... values) { (self.one(values), ...); }

private:
    template <class Self, class T>
    void one(this Self& self, const T& value) {
        Saver& base = self;
        if constexpr (requires { self.carry(value); }) {
            self.carry(value);
        } else if constexpr (stored::Listed<T>) {
            FieldAccess::with_fields(value, self);
        } else if constexpr (stored::ByForm<T>) {
            self(value.saved_form());
        } else if constexpr (std::is_arithmetic_v<T> || std::is_enum_v<T>) {
            base.copy(&value, sizeof value);
        } else if constexpr (stored::Time<T>) {
            self(value.ns);
        } else if constexpr (std::same_as<T, RingId>) {
            self(value.rep, value.seq);
        } else if constexpr (stored::Maybe<T>) {
            self(static_cast<bool>(value));
            if (value) self(*value);
        } else if constexpr (stored::kIs<T, std::pair>) {
            self(value.first, value.second);
        } else if constexpr (stored::kIs<T, std::variant>) {
            self(static_cast<std::uint8_t>(value.index()));
            std::visit(self, value);
        } else if constexpr (std::ranges::range<T>) {
            if constexpr (!stored::Array<T>) base.count(std::size(value));
            self.items(value);
        } else {
            static_assert(std::is_empty_v<T>, "this type needs MOTET_FIELDS");
        }
    }

    template <class Self, class T>
    void items(this Self& self, const T& all) {
        if constexpr (stored::Numbers<T>) {
            static_cast<Saver&>(self).copy(std::ranges::data(all), std::size(all) * sizeof(std::ranges::range_value_t<T>));
        } else if constexpr (requires { typename T::hasher; }) {
            // Equal states give equal bytes, whatever the history of a hash table.
            std::vector<const typename T::value_type*> sorted;
            sorted.reserve(all.size());
            for (const auto& item : all) sorted.push_back(&item);
            std::sort(sorted.begin(), sorted.end(), [](const auto* a, const auto* b) { return a->first < b->first; });
            for (const auto* item : sorted) self(*item);
        } else {
            for (const auto& item : all) self(item);
        }
    }

    void count(std::size_t size) {
        MOTET_ASSERT(size <= UINT32_MAX);
        out_.u32(static_cast<std::uint32_t>(size));
    }
    void copy(const void* from, std::size_t size) { out_.bytes({static_cast<const std::uint8_t*>(from), size}); }

    Writer out_;
};

// After a failure the values are partly filled and unchecked, so the caller has to throw them away.
class Loader {
public:
    explicit Loader(ByteView bytes) : in_(bytes) {}

    void operator()(this auto& self, auto&... values) { (self.one(values), ...); }

    void need(bool condition) { ok_ = ok_ && condition; }
    bool ok() const { return ok_ && in_.ok(); }
    bool complete() const { return ok() && in_.remaining() == 0; }
    ByteView rest() const { return in_.rest(); }

private:
    template <class Self, class T>
    void one(this Self& self, T& value) {
        Loader& base = self;
        if (!base.ok()) return;
        if constexpr (requires { self.carry(value); }) {
            self.carry(value);
        } else if constexpr (stored::Listed<T>) {
            FieldAccess::with_fields(value, self);
            base.need(base.ok() && FieldAccess::accept(value));
        } else if constexpr (stored::ByForm<T>) {
            decltype(value.saved_form()) form{};
            self(form);
            base.need(base.ok() && value.load_form(std::move(form)));
        } else if constexpr (std::same_as<T, bool>) {
            value = base.flag();
        } else if constexpr (stored::Number<T>) {
            base.copy(&value, sizeof value);
        } else if constexpr (std::is_enum_v<T>) {
            base.copy(&value, sizeof value);
            base.need(has_name(value));
        } else if constexpr (stored::Time<T>) {
            self(value.ns);
        } else if constexpr (std::same_as<T, RingId>) {
            self(value.rep, value.seq);
        } else if constexpr (stored::Maybe<T>) {
            value.reset();
            if (!base.flag()) return;
            using Item = std::remove_reference_t<decltype(*value)>;
            if constexpr (stored::kIs<T, std::optional>)
                value.emplace(Item());
            else
                value = std::make_unique<Item>();
            self(*value);
        } else if constexpr (stored::kIs<T, std::pair>) {
            self(value.first, value.second);
        } else if constexpr (stored::kIs<T, std::variant>) {
            self.template alternative<0>(value, base.in_.u8());
        } else if constexpr (stored::View<T>) {
            const ByteView bytes = base.in_.bytes(base.count(1));
            value = T(reinterpret_cast<const T::value_type*>(bytes.data()), bytes.size());
        } else if constexpr (stored::Array<T> && stored::Numbers<T>) {
            base.copy(std::data(value), std::size(value) * sizeof value[0]);
        } else if constexpr (stored::Array<T>) {
            for (auto& item : value) self(item);
        } else if constexpr (stored::Numbers<T> && requires { value.resize(0); }) {
            value.resize(base.count(sizeof value[0]));
            base.copy(value.data(), value.size() * sizeof value[0]);
        } else if constexpr (std::ranges::range<T>) {
            // The list grows only by what was really read, so a false count allocates nothing.
            value.clear();
            for (std::size_t left = base.count(1); left > 0 && base.ok(); --left) self.append(value);
        } else {
            static_assert(std::is_empty_v<T>, "this type needs MOTET_FIELDS");
        }
    }

    template <class Self, class T>
    void append(this Self& self, T& all) {
        const std::size_t before = all.size();
        if constexpr (stored::Map<T>) {
            typename T::key_type key{};
            self(key);
            if (self.ok()) self(all.try_emplace(all.end(), std::move(key))->second);
        } else {
            std::ranges::range_value_t<T> item{};
            self(item);
            if (!self.ok()) return;
            if constexpr (stored::Keyed<T>)
                all.insert(all.end(), std::move(item));
            else if constexpr (requires { all.push(item); })
                all.push(item);
            else
                all.push_back(std::move(item));
        }
        self.need(all.size() == before + 1);  // it is not, if a key comes twice or a BoundedVector is full
    }

    template <std::size_t Index, class Self, class T>
    void alternative(this Self& self, T& value, std::size_t index) {
        if constexpr (Index == std::variant_size_v<T>)
            self.need(false);
        else if (index == Index)
            self(value.template emplace<Index>(std::variant_alternative_t<Index, T>()));
        else
            self.template alternative<Index + 1>(value, index);
    }

    bool flag() {
        const std::uint8_t value = in_.u8();
        need(value <= 1);
        return value == 1;
    }
    // A number of items that take at least `size` bytes each.
    std::size_t count(std::size_t size) {
        const std::uint32_t value = in_.u32();
        need(value <= in_.remaining() / size);
        return ok() ? value : 0;
    }
    void copy(void* to, std::size_t size) {
        const ByteView from = in_.bytes(size);
        if (!from.empty()) std::memcpy(to, from.data(), from.size());
    }

    Reader in_;
    bool ok_ = true;
};

// Appends to `out`.
void save(const auto& value, Bytes& out) {
    Saver saver(out);
    saver(value);
}

Bytes saved(const auto& value) {
    Bytes out;
    save(value, out);
    return out;
}

// Members that are not in a list keep their values. After a failure `value` has to be thrown away.
[[nodiscard]] bool load(ByteView bytes, auto& value) {
    Loader loader(bytes);
    loader(value);
    return loader.complete();
}

}  // namespace motet
