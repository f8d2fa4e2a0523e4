// A model cluster of which a test sets the state, and in which it runs single commands.
#pragma once
#include "tests/unit/tools/model_cluster.h"

namespace motet::change::model {

using Kind = Verdict::Kind;

class ChangeCases : public testing::Test, public Console {
public:
    void say(List, const std::string& line) override { said += line + "\n"; }
    std::optional<bool> confirm(const std::string&) override { return std::nullopt; }

    void start(const std::vector<Host*>& nodes, const std::string& transport = "udps") {
        Settings file = World::file_of(nodes);
        file.set("totem.transport", transport);
        file.set("totem.crypto_cipher", "aes256");
        for (Host* one : nodes) {
            one->disk = {file, "", "the key", {"work"}};
            one->enabled = one->pacemaker = one->boot();
        }
    }

    static void edit(Host& host, const std::function<void(Settings&)>& change) {
        Settings file = host.disk.file.value_or(Settings());
        change(file);
        host.disk.file = file;
    }

    // An interrupted command is an unfinished one.
    Verdict run(Host& origin, const Words& words) {
        const Request request = world.request_of(words);
        Connections connections(world, origin, request);
        connections.fault = std::exchange(fault, [](Host&) { return false; });
        connections.served = std::exchange(served, [](const Host&, const Action&) {});
        try {
            return carry_out(connections, *this, request);
        } catch (const Interrupted&) {
            return {Kind::unfinished};
        }
    }

    void expect_refusal(Host& origin, const Words& words, const std::string& option) {
        const Verdict verdict = run(origin, words);
        ASSERT_EQ(verdict.kind, Kind::refused) << said;
        ASSERT_FALSE(verdict.advice.empty()) << verdict.error;
        EXPECT_EQ(verdict.advice.back().words.back(), option) << verdict.error;
    }

    World world{4};
    Host &a = world.hosts[0], &b = world.hosts[1], &c = world.hosts[2];
    std::function<bool(Host&)> fault = [](Host&) { return false; };
    std::function<void(const Host&, const Action&)> served = [](const Host&, const Action&) {};
    std::string said;
};

}  // namespace motet::change::model
