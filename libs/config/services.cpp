#include "libs/config/services.h"

#include <algorithm>
#include <iterator>

namespace motet::config {
namespace {

// Names of our own processes and sockets.
constexpr std::string_view kTaken[] = {"membership", "cpg", "confdb", "quorum", "sam", "config", "control", "supervisor", "events", "metrics"};

bool good_name(std::string_view name) {
    const auto good = [](char c) { return (c >= 'a' && c <= 'z') || (c >= '0' && c <= '9') || c == '-'; };
    return !name.empty() && name.size() <= kForeignNameMax && name[0] >= 'a' && name[0] <= 'z' && std::all_of(name.begin(), name.end(), good);
}

bool good_path(std::string_view path) {
    return path.size() > 1 && path[0] == '/' && path.back() != '/' && path.find("/../") == path.npos && path.find("//") == path.npos;
}

bool good_user(std::string_view user) {
    const auto good = [](char c) { return (c >= 'a' && c <= 'z') || (c >= 'A' && c <= 'Z') || (c >= '0' && c <= '9') || c == '-' || c == '_' || c == '.'; };
    return !user.empty() && user.size() <= 32 && user != "root" && user[0] != '-' && std::all_of(user.begin(), user.end(), good);
}

}  // namespace

Result<std::vector<ForeignService>> foreign_services(const Snapshot& snapshot, ServiceFault* fault) {
    std::vector<ForeignService> out;
    for (std::size_t i = 0;; ++i) {
        const std::string prefix = "services." + std::to_string(i) + ".";
        const auto any = snapshot.entries().lower_bound(prefix);
        if (any == snapshot.entries().end() || !any->first.starts_with(prefix)) return out;
        ForeignService s;
        s.name = snapshot.get_or(prefix + "name", "");
        s.program = snapshot.get_or(prefix + "program", "");
        s.user = snapshot.get_or(prefix + "user", "motet-" + s.name);
        const std::uint64_t id = snapshot.number_or(prefix + "id", 0);
        const auto refuse = [&](const char* part, const Error& why) {
            const std::string key = "services." + std::to_string(i) + part;
            if (fault != nullptr) *fault = {key, why.text};
            return Error{key + ": " + why.text};
        };
        if (i == kForeignServicesMax) return refuse("", error("more than %zu services; remove some", kForeignServicesMax));
        if (!good_name(s.name))
            return refuse(".name", error("\"%.40s\" is no name of a service; 1 to %zu lower-case letters, digits and -, beginning with a letter", s.name.c_str(), kForeignNameMax));
        if (std::find(std::begin(kTaken), std::end(kTaken), s.name) != std::end(kTaken))
            return refuse(".name", error("%s is one of Motet's own; choose another", s.name.c_str()));
        if (!good_path(s.program)) return refuse(".program", error("\"%.80s\" is not the absolute path of a program", s.program.c_str()));
        if (!good_user(s.user)) return refuse(".user", error("\"%.40s\" cannot be the user of a service; name one that is not root", s.user.c_str()));
        if (id < kForeignIdMin || id > kForeignIdMax)
            return refuse(".id", error("missing or not from %u to %u, the range for services of third parties", kForeignIdMin, kForeignIdMax));
        s.id = static_cast<std::uint32_t>(id);
        for (const ForeignService& other : out) {
            if (other.name == s.name) return refuse(".name", error("%s appears twice; give each service its own", s.name.c_str()));
            if (other.id == s.id) return refuse(".id", error("%u appears twice; give each service its own", s.id));
        }
        out.push_back(std::move(s));
    }
}

}  // namespace motet::config
