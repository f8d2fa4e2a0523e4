// Linked into each shared library. A program that was linked with -static-libgcc throws with an unwinder of its own, while
// the library's frames are handled with the functions of libgcc_s. Those abort until libgcc_s has once begun to unwind.
#include <unwind.h>

namespace motet {
namespace {

[[gnu::constructor]] void prepare_unwinder() {
    _Unwind_Backtrace([](_Unwind_Context*, void*) { return _URC_END_OF_STACK; }, nullptr);
}

}  // namespace
}  // namespace motet
