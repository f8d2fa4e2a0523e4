// other_runtime throw|cancel|reload LIBRARY: what a C++ program with another runtime than that inside libcpg may do with
// it. The exit status says whether it went right. The library is loaded by hand, so that nothing else keeps it in the
// process.
#include <corosync/cpg.h>
#include <dlfcn.h>
#include <malloc.h>
#include <poll.h>
#include <pthread.h>
#include <sys/uio.h>

#include <atomic>
#include <cstdint>
#include <cstdio>
#include <exception>
#include <stdexcept>
#include <string>

namespace {

constexpr int kLoads = 1000, kTries = 600, kPause_ms = 50;
// A runtime's reserve for exceptions alone is four times as much.
constexpr std::size_t kGrowthMax = std::size_t{16} << 10;

void* library = nullptr;
#define CPG(function) reinterpret_cast<decltype(&(function))>(dlsym(library, #function))

template <class Call>
bool patiently(Call call) {
    cs_error_t result = call();
    for (int i = 0; i < kTries && result == CS_ERR_TRY_AGAIN; ++i) {
        poll(nullptr, 0, kPause_ms);
        result = call();
    }
    return result == CS_OK;
}

bool join(cpg_handle_t& handle, cpg_deliver_fn_t deliver) {
    cpg_callbacks_t callbacks{deliver, nullptr};
    const cpg_name group{5, "other"};
    return patiently([&] { return CPG(cpg_initialize)(&handle, &callbacks); }) &&
           patiently([&] { return CPG(cpg_join)(handle, &group); });
}

bool send(cpg_handle_t handle, std::string text) {
    const iovec piece{text.data(), text.size()};
    return patiently([&] { return CPG(cpg_mcast_joined)(handle, CPG_TYPE_AGREED, &piece, 1); });
}

void throw_it(cpg_handle_t, const cpg_name*, std::uint32_t, std::uint32_t, void* message, std::size_t size) {
    throw std::runtime_error(std::string(static_cast<const char*>(message), size));
}

bool throws() {
    cpg_handle_t handle = 0;
    if (!join(handle, throw_it)) return false;
    for (const char* text : {"one", "two"}) {
        std::string caught;
        try {
            if (send(handle, text)) CPG(cpg_dispatch)(handle, CS_DISPATCH_BLOCKING);
        } catch (const std::runtime_error& thrown) {
            caught = thrown.what();
        }
        if (caught != text || std::uncaught_exceptions() != 0) return false;
    }
    return CPG(cpg_finalize)(handle) == CS_OK;
}

std::atomic<bool> delivered{false}, unwound{false};

void* dispatch(void* handle) {
    const struct Witness {
        ~Witness() { unwound = true; }
    } witness;
    CPG(cpg_dispatch)(*static_cast<cpg_handle_t*>(handle), CS_DISPATCH_BLOCKING);
    return nullptr;
}

bool cancels() {
    cpg_handle_t handle = 0;
    pthread_t thread{};
    const auto note = [](cpg_handle_t, const cpg_name*, std::uint32_t, std::uint32_t, void*, std::size_t) {
        delivered = true;
    };
    if (!join(handle, note) || !send(handle, "one") || pthread_create(&thread, nullptr, dispatch, &handle) != 0)
        return false;
    if (!patiently([] { return delivered ? CS_OK : CS_ERR_TRY_AGAIN; })) return false;
    void* result = nullptr;
    return pthread_cancel(thread) == 0 && pthread_join(thread, &result) == 0 && result == PTHREAD_CANCELED && unwound &&
           CPG(cpg_finalize)(handle) == CS_OK;
}

bool reloads(const char* path) {
    std::size_t first = 0;
    for (int load = 0; load < kLoads; ++load) {
        cpg_handle_t handle = 0;
        if (!patiently([&] { return CPG(cpg_initialize)(&handle, nullptr); }) || CPG(cpg_finalize)(handle) != CS_OK)
            return false;
        if (dlclose(library) != 0 || (library = dlopen(path, RTLD_NOW)) == nullptr) return false;
        if (load == 0) first = mallinfo2().uordblks;
    }
    std::printf("%zu bytes at first, %zu in the end\n", first, mallinfo2().uordblks);
    return mallinfo2().uordblks <= first + kGrowthMax;
}

}  // namespace

int main(int argc, char** argv) {
    if (argc != 3 || (library = dlopen(argv[2], RTLD_NOW)) == nullptr) return 2;
    const std::string what = argv[1];
    return (what == "throw" ? throws() : what == "cancel" ? cancels() : reloads(argv[2])) ? 0 : 1;
}
