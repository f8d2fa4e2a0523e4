#include "tools/motetctl/remote/cfg_requests.h"

#include <corosync/cfg.h>
#include <corosync/cmap.h>

#include <array>
#include <cstdlib>

#include "libs/client/dispatch.h"
#include "libs/ipc/client_link.h"
#include "libs/wire/client_cfg.h"

namespace motet::ctl {
namespace {

namespace client = wire::cfg_client;

// For the requests that libcfg has no function for. `text`: what stands behind the result.
cs_error_t call(client::Request type, ByteView payload, std::string& text) {
    std::unique_ptr<ipc::ClientLink> link;
    std::array<std::uint8_t, sizeof(client::Reply) + client::kVerdictMax> reply{};
    std::size_t size = 0;
    ipc::Outcome outcome = ipc::ClientLink::connect("confdb", static_cast<std::uint32_t>(payload.size()), link);
    if (outcome == ipc::Outcome::ok) outcome = link->call(static_cast<std::uint16_t>(type), {&payload, 1}, reply, size);
    if (outcome != ipc::Outcome::ok) return motet::client::to_cs(outcome);
    motet::Reader in(ByteView(reply).first(size));
    const std::uint32_t result = in.u32();
    in.skip(sizeof(client::Reply) - sizeof result);
    text = as_text(in.rest());
    return in.ok() && result >= CS_OK && result <= CS_ERR_SECURITY ? static_cast<cs_error_t>(result) : CS_ERR_LIBRARY;
}

cs_error_t reload(bool untried) {
    std::string ignored;
    if (untried) return call(client::Request::reload_untried, {}, ignored);
    corosync_cfg_handle_t cfg = 0;
    cs_error_t result = corosync_cfg_initialize(&cfg, nullptr);
    if (result == CS_OK) result = corosync_cfg_reload_config(cfg);
    corosync_cfg_finalize(cfg);
    return result;
}

}  // namespace

Status reload_ring(const std::string& runtime_dir, bool untried) {
    setenv("MOTET_RUNTIME_DIR", runtime_dir.c_str(), 1);
    const cs_error_t result = reload(untried);
    if (result == CS_OK) return Done{};
    if (result == CS_ERR_TRY_AGAIN) return Error{"the ring is being formed, so nothing has changed; see motetctl status"};
    cmap_handle_t map = 0;
    char* reason = nullptr;
    const bool told = (result == CS_ERR_INVALID_PARAM || result == CS_ERR_FAILED_OPERATION) &&
                      cmap_initialize(&map) == CS_OK &&
                      cmap_get_string(map, "config.reload_error_message", &reason) == CS_OK;
    const Error why{told ? reason : cs_strerror(result)};
    std::free(reason);
    cmap_finalize(map);
    return why;
}

Result<std::string> try_links(const std::string& runtime_dir, const config::LinkTable& links, const std::string& digest) {
    setenv("MOTET_RUNTIME_DIR", runtime_dir.c_str(), 1);
    const std::string request = static_cast<char>(digest.size()) + digest + links.encoded();
    std::string failure;
    const cs_error_t result = call(client::Request::try_links, as_bytes(request), failure);
    if (result == CS_OK || result == CS_ERR_FAILED_OPERATION) return failure;
    if (result == CS_ERR_BUSY) return Error{"a reload is under way"};
    return Error{result == CS_ERR_TRY_AGAIN ? "the ring is changing" : cs_strerror(result)};
}

}  // namespace motet::ctl
