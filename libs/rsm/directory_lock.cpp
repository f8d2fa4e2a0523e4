#include "libs/rsm/directory_lock.h"

#include <fcntl.h>
#include <pthread.h>

#include <cerrno>
#include <mutex>
#include <set>

namespace motet::rsm {
namespace {

// A fork waits for the mutex, so no file is open and not yet listed then.
std::mutex g_mutex;

// It is never destroyed, since a program may close its replica or fork while it exits.
std::set<DirectoryLock*>& all_locks() {
    static auto* const all = new std::set<DirectoryLock*>;
    return *all;
}

struct flock whole_file(short type) { return {.l_type = type, .l_whence = SEEK_SET, .l_start = 0, .l_len = 0, .l_pid = 0}; }

// By another open file.
bool is_locked(int file) {
    struct flock all = whole_file(F_WRLCK);
    return fcntl(file, F_OFD_GETLK, &all) == 0 && all.l_type != F_UNLCK;
}

}  // namespace

void DirectoryLock::close_all() {
    for (DirectoryLock* lock : all_locks()) lock->file_.reset(), lock->directory_.reset();
    g_mutex.unlock();
}

DirectoryLock::Taken DirectoryLock::take(int directory) {
    static const int problem = pthread_atfork([] { g_mutex.lock(); }, [] { g_mutex.unlock(); }, close_all);
    if (problem != 0) return errno = problem, Taken::failed;
    const std::lock_guard no_fork(g_mutex);
    all_locks().insert(this);
    UniqueFd file(openat(directory, "lock", O_RDWR | O_CREAT | O_CLOEXEC | O_NOFOLLOW, 0600));
    if (struct flock all = whole_file(F_WRLCK); !file || fcntl(file.get(), F_OFD_SETLK, &all) != 0)
        return file && (errno == EAGAIN || errno == EACCES) ? Taken::in_use : Taken::failed;
    UniqueFd again(openat(directory, ".", O_RDONLY | O_DIRECTORY | O_CLOEXEC));
    // A directory takes only shared locks of this kind. flock() would clash with what the program or its caller holds.
    if (struct flock all = whole_file(F_RDLCK); fcntl(again.get(), F_OFD_SETLK, &all) == 0 && is_locked(again.get()))
        return Taken::in_use;
    file_ = std::move(file);
    directory_ = std::move(again);
    return Taken::yes;
}

// A child that has only just been made may still have the file open.
DirectoryLock::~DirectoryLock() {
    const std::lock_guard no_fork(g_mutex);
    if (struct flock all = whole_file(F_UNLCK); file_) fcntl(file_.get(), F_OFD_SETLK, &all);
    if (struct flock all = whole_file(F_UNLCK); directory_) fcntl(directory_.get(), F_OFD_SETLK, &all);
    file_.reset();
    directory_.reset();
    all_locks().erase(this);
}

bool DirectoryLock::is_taken(int directory) {
    const UniqueFd file(openat(directory, "lock", O_RDONLY | O_CLOEXEC | O_NONBLOCK));
    return is_locked(file.get()) || is_locked(directory);
}

}  // namespace motet::rsm
