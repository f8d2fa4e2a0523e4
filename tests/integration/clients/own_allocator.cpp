// Operators new and delete whose memory free() does not take, and which take none of malloc(). Linked into a program, they
// end it when something is freed by another allocator than its own.
#include <unistd.h>

#include <cstddef>
#include <cstdint>
#include <cstdlib>
#include <new>
#include <string_view>

namespace {

struct alignas(std::max_align_t) Mark {
    std::uint64_t ours = 0;
};
constexpr std::uint64_t kOurs = 0x5a5a'1234'a5a5'4321;

void say(std::string_view line) {
    if (write(STDERR_FILENO, line.data(), line.size()) < 0) std::abort();
}

}  // namespace

void* operator new(std::size_t size) {
    static bool told = false;
    if (!told && std::get_new_handler() != nullptr) {
        told = true;
        say("own allocator: there is a handler\n");
    }
    void* const memory = std::malloc(sizeof(Mark) + size);
    if (memory == nullptr) throw std::bad_alloc();
    return new (memory) Mark{kOurs} + 1;
}

void operator delete(void* memory) noexcept {
    if (memory == nullptr) return;
    Mark* const mark = static_cast<Mark*>(memory) - 1;
    if (mark->ours != kOurs) {
        say("own allocator: foreign memory\n");
        std::abort();
    }
    std::free(mark);
}

void operator delete(void* memory, std::size_t /*size*/) noexcept { operator delete(memory); }
