// Totem over libknet: up to eight links to each peer, encryption, compression, fragmentation. libknet's threads do the
// network; this room gives it frames and takes frames over one local socket, and watches the links. Frames for one node may be sent directly.
//
// Threads. libknet starts seven threads when its handle is made, and none later. They are made without privileges
// (`start_threads`); sockets are opened by the caller, who still has its own. They inherit its scheduling class. After start they need: epoll_wait, epoll_ctl, poll, futex, clock_nanosleep, sendmsg, sendmmsg,
// sendto, recvmsg, recvmmsg, recvfrom, read, write, readv, writev, setsockopt, getsockopt, madvise, mmap, munmap, mprotect,
// rt_sigprocmask, exit; adding a link also socket, bind. Plug-ins for cryptography and compression are loaded by open_knet(): none later.
//
// Links always have both addresses: a link that learns its peer's address from packets ("dynamic") is never configured.
#pragma once
#include <memory>
#include <string>
#include <vector>

#include "libs/base/result.h"
#include "membership/transport/key.h"
#include "membership/transport/knet/core/config.h"
#include "membership/transport/transport.h"

namespace motet::transport {

// Opens sockets and starts libknet's threads. `key` is needed with crypto, and wiped. Errors name what failed and the remedy.
// What could not be had but is not needed (large socket buffers) is appended to `missing`.
Result<std::unique_ptr<Transport>> open_knet(const KnetConfig& config, Key key, std::vector<std::string>& missing);

}  // namespace motet::transport
