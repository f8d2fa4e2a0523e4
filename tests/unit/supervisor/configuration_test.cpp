// What children are given of the configuration holds no key of the cluster.
#include "supervisor/configuration/configuration.h"

#include <gtest/gtest.h>
#include <unistd.h>

#include <array>
#include <string>
#include <string_view>

namespace motet::supervisor {
namespace {

std::string content(const UniqueFd& file) {
    std::array<char, 4096> bytes{};
    const ssize_t size = pread(file.get(), bytes.data(), bytes.size(), 0);
    return {bytes.data(), static_cast<std::size_t>(size > 0 ? size : 0)};
}

TEST(Configuration, ChildrenAreNotGivenTheKey) {
    const std::string secret(128, 'k');
    config::Snapshot snapshot;
    snapshot.set("totem.cluster_name", "demo");
    snapshot.set("totem.key", secret);
    Result<Configuration> configuration = Configuration::of(snapshot);
    ASSERT_TRUE(configuration);
    ASSERT_NE(content(configuration->file).find(secret), std::string::npos);

    ASSERT_TRUE(configuration->take_key_out());
    EXPECT_EQ(configuration->key, secret);
    EXPECT_FALSE(configuration->snapshot.get("totem.key"));
    EXPECT_EQ(content(configuration->file).find(secret), std::string::npos);
    EXPECT_NE(content(configuration->file).find("demo"), std::string::npos);
}

}  // namespace
}  // namespace motet::supervisor
