// The service manager, played by a socket of our own.
#include "supervisor/machine/notify.h"

#include <gtest/gtest.h>
#include <sys/socket.h>
#include <sys/un.h>
#include <unistd.h>

#include <cstdlib>
#include <cstring>
#include <string>

namespace motet::supervisor {
namespace {

struct Manager {
    Manager() : socket(::socket(AF_UNIX, SOCK_DGRAM | SOCK_CLOEXEC | SOCK_NONBLOCK, 0)) {
        sockaddr_un address{};
        address.sun_family = AF_UNIX;
        std::strcpy(address.sun_path, path.c_str());
        unlink(path.c_str());
        EXPECT_EQ(bind(socket.get(), reinterpret_cast<const sockaddr*>(&address), sizeof address), 0);
        setenv("NOTIFY_SOCKET", path.c_str(), 1);
    }
    ~Manager() { unlink(path.c_str()); }
    std::string read() const {
        char text[8192];
        const ssize_t size = recv(socket.get(), text, sizeof text, MSG_DONTWAIT);
        return size > 0 ? std::string(text, static_cast<std::size_t>(size)) : std::string();
    }
    const std::string path = "/tmp/motet-notify-" + std::to_string(getpid());
    UniqueFd socket;
};

TEST(Notify, SaysAStatusOnceUntilItChanges) {
    Manager manager;
    Notify notify;
    EXPECT_EQ(getenv("NOTIFY_SOCKET"), nullptr) << "not for children";
    notify.status("starting");
    notify.status("starting");
    notify.status("ready");
    EXPECT_EQ(manager.read(), "STATUS=starting\n");
    EXPECT_EQ(manager.read(), "STATUS=ready\n");
    EXPECT_EQ(manager.read(), "");
}

TEST(Notify, ReadinessIsNotLostWhileTheManagerIsBusy) {
    Manager manager;
    Notify notify;
    for (int i = 0; i < 1000; ++i) notify.say("STATUS=" + std::to_string(i));  // more than its queue takes
    notify.say("READY=1");
    std::string all;
    for (std::string one; !(one = manager.read()).empty();) all += one;
    notify.say_again();
    for (std::string one; !(one = manager.read()).empty();) all += one;
    EXPECT_NE(all.find("READY=1\n"), std::string::npos);
}

}  // namespace
}  // namespace motet::supervisor
