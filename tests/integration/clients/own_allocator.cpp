// Operators new and delete whose memory free() does not take, and which take none of malloc(). Linked into a program, they
// end it when something is freed by another allocator than its own.
#include <unistd.h>

#include <cstddef>
#include <cstdint>
#include <cstdlib>
#include <exception>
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

// The handler gives up in the end, stays in place, and leaves this runtime's count of exceptions right.
bool fails_in_order() {
    try {
        operator delete(operator new(std::size_t{1} << 60));
    } catch (const std::bad_alloc&) {
        return std::uncaught_exceptions() == 0 && std::get_new_handler() != nullptr;
    }
    return false;
}

}  // namespace

void* operator new(std::size_t size) {
    static bool told = false;
    if (!told && std::get_new_handler() != nullptr) {
        told = true;
        if (fails_in_order()) say("own allocator: there is a handler\n");
    }
    void* memory = nullptr;
    while ((memory = std::malloc(sizeof(Mark) + size)) == nullptr) {
        if (std::get_new_handler() == nullptr) throw std::bad_alloc();
        std::get_new_handler()();
    }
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
