// The structs of the status: their manual page, and what Health makes of the pages of the last release.
#include <gtest/gtest.h>

#include <cstdlib>
#include <filesystem>
#include <fstream>
#include <sstream>

#include "libs/health/health.h"

namespace motet::status {
namespace {

std::filesystem::path vectors() {
    const char* folder = std::getenv("MOTET_TEST_VECTORS");
    return folder != nullptr ? folder : "tests/vectors";
}

std::string contents(const std::filesystem::path& path) {
    std::ostringstream text;
    text << std::ifstream(path).rdbuf();
    return text.str();
}

template <class T>
void add_names(std::vector<std::string>& names) {
    if constexpr (HasFields<T>) {
        T().each_field([&names]<class Field>(std::string_view name, const Field&) {
            if (!std::same_as<Field, MoreCounters>) names.emplace_back(name);
            add_names<Field>(names);
        });
    } else if constexpr (requires { typename T::value_type; }) {
        add_names<typename T::value_type>(names);
    }
}

// It looks from one heading of the manual page up to another.
template <class Page>
void expect_explained(const std::string& from, const std::string& to) {
    const std::string manual = contents(vectors() / "../../docs/man/motetctl-json.5");
    const std::size_t begin = manual.find(from);
    ASSERT_NE(begin, std::string::npos) << from;
    const std::string part = manual.substr(begin, manual.find(to, begin + 1) - begin);
    std::vector<std::string> names;
    add_names<Page>(names);
    ASSERT_FALSE(names.empty());
    for (const std::string& name : names)
        EXPECT_NE(part.find("\\fB" + name + "\\fR"), std::string::npos) << name << " is missing under " << from;
}

TEST(Status, TheManualPageHasEveryField) {
    expect_explained<Supervisor>(".SS The section supervisor", ".SS");
    expect_explained<Membership>(".SS The section membership", ".SS motetctl groups");
    expect_explained<Cpg>(".SS The section cpg", ".SS");
    expect_explained<Clients>(".SS The section cpg", ".SS");
    expect_explained<Quorum>(".SS motetctl quorum", ".SS");
    expect_explained<Sam>(".SS motetctl sam", ".SH");
    expect_explained<Confdb>(".SS The other pages", ".SH");
    expect_explained<Metrics>(".SS The other pages", ".SH");
    expect_explained<Findings>(".SS The other pages", ".SH");
}

TEST(Status, WhatIsWrittenIsReadAgain) {
    Membership page;
    page.name = std::string(kLongTextMax + 1, 'n');
    page.wait = {.for_ = "lease", .at = 1, .node = 2, .ms = 3, .text = "a\033b"};
    page.witness_state.emplace(Membership::Witness{}).troubles = {{{"witness-disk", "full"}}};
    const health::Json json = health::Json::parse(to_json(page));
    EXPECT_EQ(json["wait"]["for"], "lease");
    EXPECT_FALSE(json.contains("links"));

    const auto again = health::read<Membership>(json);
    EXPECT_EQ(again.name.size(), kLongTextMax);
    EXPECT_EQ(again.wait.value_or(Membership::Wait()).text, "a?b");
    EXPECT_EQ(again.witness_state.value_or(Membership::Witness()).troubles.all.at(0).line(), "full [witness-disk]");
    EXPECT_FALSE(again.links);
}

TEST(Status, AFieldOfAnotherTypeCountsAsMissing) {
    const auto page =
        health::read<Membership>(health::Json::parse(R"({"state":1,"wait":[],"members":[7,{"id":2}],"links":{}})"));
    EXPECT_EQ(page.state, "unknown");
    EXPECT_FALSE(page.wait || page.links);
    ASSERT_EQ(page.members.size(), 1U);
    EXPECT_EQ(page.members[0].id, 2U);
}

TEST(Status, ThePagesOfARunningEngineOfTheLastReleaseGiveTheirHealth) {
    std::ifstream file(vectors() / "status/released.jsonl");
    unsigned seen = 0;
    for (std::string line; std::getline(file, line); ++seen) {
        const health::Json stored = health::Json::parse(line);
        health::Answer answer;
        for (const auto& page : stored["pages"].items()) answer[page.key()] = {page.value().dump(), 0};
        EXPECT_EQ(health::diagnose(answer).as_json(), stored["health"]) << stored["release"] << stored["case"];
    }
    EXPECT_GE(seen, 2U);
}

}  // namespace
}  // namespace motet::status
