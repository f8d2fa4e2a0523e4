// The store behind cmap and the object database, with bounds that an input can reach: whatever has been stored is saved and
// restored.
#include "libs/base/archive.h"
#include "tests/fuzz/driver.h"
#include "workers/confdb/core/store.h"

namespace {

using namespace motet;
using namespace motet::confdb;

struct Watcher final : Listener {
    void on_key(const KeyChange& change) override {
        MOTET_ASSERT(change.object != nullptr && (change.before != nullptr || change.after != nullptr));
        seen += change.key.size() + change.flat.size();
    }
    void on_object_created(const Object& object) override { seen += object.name().size(); }
    void on_object_deleted(const Object& object, bool) override { seen += object.name().size(); }
    std::size_t seen = 0;
};

std::string name(fuzz::Draw& draw) {
    std::string out;
    for (std::uint32_t parts = 1 + draw.below(4); parts > 0; --parts) {
        constexpr const char* kWords[] = {
            "a", "b", "1", "2", "node", "nodelist", "totem", "interface", "0", "", "long-word-of-a-name", "\xff"};
        out += std::string(out.empty() ? "" : ".") + kWords[draw.below(12)];
    }
    return out;
}

}  // namespace

extern "C" int LLVMFuzzerTestOneInput(const std::uint8_t* data, std::size_t size) {
    fuzz::Draw draw({data, size});
    Watcher watcher;
    const Limits limits{.objects = 24, .keys = 32, .bytes = 900, .value = 300, .depth = 6};
    Store store(watcher, limits);
    while (draw.more()) {
        const std::uint8_t choice = draw.u8() % 12;
        const ObjectId object = draw.one_in(4) ? kRoot : 1 + draw.below(64);
        const std::string text = name(draw), word = text.substr(0, text.find('.'));
        const Value value{static_cast<Type>(draw.one_in(2) ? 12 : 11), std::string(draw.u8() % 160, 'v')};
        ObjectId made = 0;
        switch (choice) {
            case 0:
            case 1:
            case 2:
                if (is_flat_name(text)) store.set(text, value);
                break;
            case 3: store.erase(text); break;
            case 4:
            case 5: store.create(object, word, made); break;
            case 6: store.destroy(object); break;
            case 7:
            case 8: store.put(object, word, value); break;
            case 9: store.replace(object, word, value.bytes); break;
            case 10: store.erase(object, word); break;
            default: store.set("abc", Value::u32(1)), store.add("abc", static_cast<std::int64_t>(draw.number()));
        }
        const Key* last = nullptr;
        for (const Key* key = store.next("", ""); key != nullptr; key = store.next("", key->flat)) {
            MOTET_ASSERT(store.find(key->flat) == key && (last == nullptr || last->flat < key->flat));
            last = key;
        }
    }
    Watcher other;
    Store successor(other, limits);
    const Bytes bytes = saved(store);
    MOTET_ASSERT(load(bytes, successor), "what was saved is refused: %zu objects, %zu keys, %zu of %zu bytes",
                 store.objects(), store.keys(), store.bytes(), limits.bytes);
    MOTET_ASSERT(saved(successor) == bytes && successor.bytes() == store.bytes());
    return 0;
}
