// libknet's plug-in for zstd takes its working memory from the model that the node itself is set to. So a packet of zstd
// crashes every node that is set to another model, or to none. Here that plug-in gets a way to read that needs no such
// memory. Other programs lack that, and nothing tells what a peer is set to, so no packet of zstd is ever sent.
#include "membership/transport/knet/compression.h"

extern "C" {
#include <libknet.h>
}

#include <dlfcn.h>

#include <algorithm>
#include <cerrno>
#include <cstdint>

namespace motet::transport {
namespace {

// The table that each plug-in exports. Its first member is raised whenever the others change.
struct PluginTable {
    static constexpr std::uint8_t kKnownVersion = 2;
    using Function = void (*)();

    std::uint8_t version;
    Function has_memory, make_memory, free_memory;  // all null in a plug-in that keeps nothing between packets
    Function check_level, pack;
    int (*unpack)(knet_handle*, const unsigned char* in, ssize_t in_size, unsigned char* out, ssize_t* out_size);
};

// Of the libzstd that the plug-in has brought along.
std::size_t (*zstd_decompress)(void* out, std::size_t room, const void* in, std::size_t size) = nullptr;

// In libknet's receiving thread. libknet offers more room here than the buffer has into which it copies the result.
int unpack_zstd(knet_handle*, const unsigned char* in, ssize_t in_size, unsigned char* out, ssize_t* out_size) {
    const auto room = static_cast<std::size_t>(std::clamp<ssize_t>(*out_size, 0, KNET_MAX_PACKET_SIZE));
    const std::size_t size = in_size > 0 ? zstd_decompress(out, room, in, static_cast<std::size_t>(in_size)) : SIZE_MAX;
    // zstd's codes for errors are the highest numbers of the type.
    if (size > room) {
        errno = EINVAL;
        return -1;
    }
    *out_size = static_cast<ssize_t>(size);
    return 0;
}

bool mend_zstd(void* plugin) {
    if (plugin == nullptr) return false;
    auto* const table = static_cast<PluginTable*>(dlsym(plugin, "compress_model"));
    void* const decompress = dlsym(plugin, "ZSTD_decompress");
    if (table == nullptr || decompress == nullptr || table->version != PluginTable::kKnownVersion) return false;
    zstd_decompress = reinterpret_cast<decltype(zstd_decompress)>(decompress);
    table->has_memory = table->make_memory = table->free_memory = nullptr;
    table->unpack = unpack_zstd;
    return true;
}

// Null if it is not installed. A peer that uses it cannot be heard then.
void* map_plugin(const std::string& folder, const char* model) {
    return folder.empty() ? nullptr : dlopen((folder + "compress_" + model + ".so").c_str(), RTLD_NOW | RTLD_LOCAL);
}

bool set_model(knet_handle* handle, std::string_view model, std::uint32_t threshold, std::int32_t level) {
    knet_handle_compress_cfg wanted{};
    model.copy(wanted.compress_model, sizeof wanted.compress_model - 1);
    wanted.compress_threshold = threshold;
    wanted.compress_level = level;
    return knet_handle_compress(handle, &wanted) == 0;
}

}  // namespace

bool map_compression_plugins(const std::string& folder) {
    for (const char* model : {"zlib", "lz4", "lz4hc", "lzo2", "lzma", "bzip2"}) (void)map_plugin(folder, model);
    // Only once, since the threads of an earlier handle may be using the table.
    static const bool mended = mend_zstd(map_plugin(folder, "zstd"));
    return mended;
}

Status set_compression(knet_handle* handle, const KnetConfig& config, bool reads_zstd) {
    if (config.compression_model == "none") return Done{};
    if (config.compression_model != "zstd") {
        if (set_model(handle, config.compression_model, config.compression_threshold, config.compression_level))
            return Done{};
        return error("libknet refuses %s at level %d; install its plug-in, or correct totem.knet_compression_level",
                     config.compression_model.c_str(), config.compression_level);
    }
    // An unknown plug-in reads zstd only as the node's own model. No packet is longer than this threshold.
    if (!reads_zstd)
        return set_model(handle, "zstd", KNET_MAX_PACKET_SIZE, 1)
                   ? error("Motet does not know this libknet's plug-in for zstd; set totem.knet_compression_model to lz4")
                   : error("libknet refuses zstd; install its plug-in");
    if (set_model(handle, "lz4", config.compression_threshold, 1)) return Done{};
    return error("libknet refuses lz4, which is sent in the place of zstd; install its plug-in");
}

}  // namespace motet::transport
