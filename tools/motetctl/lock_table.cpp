#include "tools/motetctl/lock_table.h"

#include <algorithm>

namespace motet::ctl {
namespace {

void put_name(Writer& out, const std::string& name) {
    out.u8(static_cast<std::uint8_t>(name.size()));
    out.bytes(as_bytes(name));
}

std::string take_name(Reader& in) { return std::string(as_text(in.bytes(in.u8()))); }

}  // namespace

Bytes LockTable::Command::encode() const {
    Bytes bytes;
    Writer out(bytes);
    out.u8(static_cast<std::uint8_t>(operation));
    put_name(out, name);
    out.u64(waiter);
    out.u64(number);
    return bytes;
}

std::uint64_t LockTable::apply(std::uint64_t index, ByteView command) {
    Reader in(command);
    const auto operation = static_cast<Operation>(in.u8());
    const std::string name = take_name(in);
    const std::uint64_t waiter = in.u64(), number = in.u64();
    if (!in.ok() || (!locks_.contains(name) && (operation != Operation::hold || locks_.size() == kLocksMax))) return 0;
    Lock& lock = locks_[name];
    if (operation == Operation::hold) {
        if (std::ranges::count(lock.waiters, waiter) == 0 && lock.waiters.size() < kWaitersMax)
            lock.waiters.push_back(waiter);
        if (lock.waiters.front() != waiter) return 0;
        lock.changed = index;
        lock.lease_ms = number;
        return lock.token = lock.token != 0 ? lock.token : index;
    }
    if (operation != Operation::release && (operation != Operation::expire || number != lock.changed)) return 0;
    if (lock.waiters.front() == waiter) lock.token = 0, lock.changed = index;
    std::erase(lock.waiters, waiter);
    if (lock.waiters.empty()) locks_.erase(name);
    return 0;
}

Bytes LockTable::save() const {
    Bytes bytes;
    Writer out(bytes);
    for (const auto& [name, lock] : locks_) {
        put_name(out, name);
        for (const std::uint64_t field : {lock.token, lock.changed, lock.lease_ms, std::uint64_t{lock.waiters.size()}})
            out.u64(field);
        for (const std::uint64_t waiter : lock.waiters) out.u64(waiter);
    }
    return bytes;
}

bool LockTable::restore(ByteView bytes) {
    locks_.clear();
    Reader in(bytes);
    while (in.ok() && in.remaining() > 0) {
        Lock& lock = locks_[take_name(in)];
        for (std::uint64_t* field : {&lock.token, &lock.changed, &lock.lease_ms}) *field = in.u64();
        const std::uint64_t waiters = in.u64();
        if (waiters == 0 || waiters > kWaitersMax) return false;
        for (std::uint64_t i = 0; i < waiters; ++i) lock.waiters.push_back(in.u64());
    }
    return in.ok();
}

}  // namespace motet::ctl
