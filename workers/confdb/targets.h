// What a request of libcmap or libconfdb would write, and the role that this needs.
#pragma once
#include "libs/worker/requests.h"
#include "workers/confdb/core/store.h"

namespace motet::confdb {

// Of a request that is malformed or names no object: no key, for admins. Its part answers it.
worker::Target target_of(const Store& store, std::uint16_t type, ByteView payload);

}  // namespace motet::confdb
