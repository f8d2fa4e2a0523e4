// The libraries for services allocate with the operators of the program that has loaded them, and not with those of their
// own hidden C++ runtime. Strings, vectors and engines cross the interface, so each side frees what the other has
// allocated, and the program may have an allocator of its own or a sanitizer. The handler for a lack of memory has to reach
// the program's runtime too.
//
// The linker sends every call of these three functions here (module.mk). All other forms of new and delete end in them,
// except the aligned ones, whose objects stay inside. A weak reference takes nothing from libstdc++.a, so the loader binds
// it to the program's.
#include <algorithm>
#include <cstdlib>
#include <new>

namespace motet::service {

// They are null in a program that hides its runtime as Motet's own do. That runtime allocates with malloc().
[[gnu::weak, gnu::visibility("default")]] void* programs_new(std::size_t size) asm("__real__Znwm");
[[gnu::weak, gnu::visibility("default")]] void programs_delete(void* memory) noexcept asm("__real__ZdlPv");
[[gnu::weak, gnu::visibility("default")]] std::new_handler programs_set_new_handler(std::new_handler handler) noexcept
    asm("__real__ZSt15set_new_handlerPFvvE");

// In libstdc++.a, std::nothrow would bring set_new_handler() along, and the weak reference would end there.
extern const std::nothrow_t nothrow asm("_ZSt7nothrow");
const std::nothrow_t nothrow;

void* allocate(std::size_t size) asm("__wrap__Znwm");
void release(void* memory) noexcept asm("__wrap__ZdlPv");
std::new_handler set_new_handler(std::new_handler handler) noexcept asm("__wrap__ZSt15set_new_handlerPFvvE");

void* allocate(std::size_t size) {
    if (programs_new != nullptr) return programs_new(size);
    if (void* const memory = std::malloc(std::max<std::size_t>(size, 1))) return memory;
    throw std::bad_alloc();
}

void release(void* memory) noexcept { (programs_delete != nullptr ? programs_delete : std::free)(memory); }

std::new_handler set_new_handler(std::new_handler handler) noexcept {
    return programs_set_new_handler != nullptr ? programs_set_new_handler(handler) : nullptr;
}

}  // namespace motet::service
