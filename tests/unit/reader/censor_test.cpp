// Goal: however the line of the key is damaged, no piece of the key is in the censored text or in the reader's messages.
#include "reader/censor.h"

#include <gtest/gtest.h>

#include <algorithm>

#include "libs/config/changes.h"
#include "libs/config/secrets.h"
#include "reader/compile.h"

namespace motet::reader {
namespace {

class Nobody final : public Names {
    std::optional<std::string> address(std::string_view, config::IpVersion) override { return std::nullopt; }
    std::optional<std::uint32_t> user(std::string_view) override { return std::nullopt; }
    std::optional<std::uint32_t> group(std::string_view) override { return std::nullopt; }
};

constexpr std::size_t kPiece = 6;

bool has_piece(const std::string& text, const std::string& key) {
    for (std::size_t at = 0; at + kPiece <= key.size(); ++at)
        if (text.find(key.substr(at, kPiece)) != text.npos) return true;
    return false;
}

std::vector<std::string> files_with(const std::string& key) {
    const std::string head = key.substr(0, 70), rest = key.substr(70);
    const std::vector<std::string> lines{"key: " + key,
                                         "key = " + key,
                                         "Key: " + key,
                                         "key:" + key,
                                         "key " + key,
                                         "kye: " + key,
                                         "\"key\": '" + key,
                                         "key: |\n    " + head + "\n    " + rest,
                                         "key:\n  " + key,
                                         "key: " + head + "\n  " + rest,
                                         "key: " + head + "\n" + rest,
                                         "key: " + key + "\n token: 1",
                                         "token: 1 key: " + key,
                                         "token: 1\n    key = " + key,
                                         "# key: " + head + "\n  # " + rest,
                                         "# the old key was\n  # " + key,
                                         "#key: " + head + "\n  " + rest};
    std::vector<std::string> files{"{totem: {version: 2, key: \"" + key + "\"}}"};
    for (const std::string& line : lines) {
        files.push_back("totem:\n  version: 2\n  " + line + "\n  transport: udps\n");
        files.push_back("totem:\n  " + line + "\n");
        files.push_back("totem {\n  version: 2\n  " + line + "\n  transport: udps\n}\n");
    }
    return files;
}

std::string repeated(const std::string& piece) { return piece + piece + piece + piece; }

TEST(Censor, NoPieceOfAKeyIsShown) {
    const std::string base64 = repeated("q7Zp/0xKc+Vw3LmN8rTe/yB5uHs1GdJf"),
                      words = repeated("purple walrus juggles nine kiwis ");
    for (const std::string& key : {base64, repeated("9f86d081884c7d659a2feaa0c55ad015"), words}) {
        for (const std::string& file : files_with(key)) {
            const Censored censored = censor("motet.yaml", file);
            EXPECT_FALSE(has_piece(censored.text, key)) << file << censored.text;
            Nobody names;
            Problems problems;
            const config::Snapshot snapshot = compile({{"motet.yaml", file}, {}, "", {}, std::nullopt}, names, problems);
            std::string said;
            for (const std::string& line : problems.lines()) said += line + "\n";
            for (const config::Change& change : config::changes({}, snapshot)) said += config::describe(change) + "\n";
            // Plain words cannot be told by their looks: a report knows them from the file.
            const bool known = key == words && !censored.secrets.empty();
            EXPECT_TRUE(known || !has_piece(said, key)) << file << said;
        }
    }
}

TEST(Censor, SettingsStayInTheirLines) {
    const std::string yaml = "totem:\n  keyfile: /etc/motet/authkey\nnodelist:\n  - {nodeid: 1, name: \"a\"}\n";
    const std::string conf = "totem {\n\ttoken: 30OO\n}\nnodelist {\n\tnode {\n\t\tring0_addr: fd00::1\n\t}\n}\n";
    for (const std::string& text : {yaml, conf}) {
        EXPECT_EQ(censor("a", text).text, text);
        EXPECT_EQ(censor("a", text + "# key: an old secret\n").text, text + "# (left out)\n");
        const Censored damaged = censor("a", text + "key = abc\ndef\nquorum: {\n");
        EXPECT_TRUE(damaged.text.contains("\n(left out)\n(left out)\n")) << damaged.text;
        EXPECT_EQ(std::ranges::count(damaged.text, '\n'), std::ranges::count(text, '\n') + 3);
        EXPECT_EQ(damaged.secrets.at(1), "def");
    }
    EXPECT_EQ(censor("a", "totem:\r  key: abc\r  token: 1\r").text, "totem:\n  key: (left out)\n  token: 1\n");
}

TEST(Censor, OfForeignKeysAndCommandsOnlyTheNamesStay) {
    const std::string yaml =
        "# x-old: plum\nx-db: plum\nshop:\n  name: plum\n  token: plum\nflow: {user: plum}\n"
        "quorum:\n  device:\n    heuristics:\n      exec_db: /bin/ask plum\ntotem:\n  version: 2 # plum\n";
    const std::string conf =
        "# old: plum\nx-db {\n name: plum\n token: plum\n}\n"
        "quorum {\n device {\n heuristics {\n exec_db: /bin/ask plum\n}\n}\n}\ntotem {\n version: 2\n name: plum\n}\n";
    for (const std::string& text : {yaml, conf}) {
        const std::string whole = censor("a", text).text, damaged = censor("a", text + "a: [\n}\n").text;
        EXPECT_TRUE(whole.contains("x-db") && whole.contains("exec_db: (left out)")) << whole;
        EXPECT_TRUE(whole.contains("version: 2")) << whole;
        EXPECT_FALSE((whole + damaged).contains("plum")) << whole << damaged;
    }
}

TEST(Censor, NamesNumbersAndEscapesAreNoRandomWords) {
    const std::string text = "token_retransmits_before_loss_const 18446744073709551615 /tmp/motet-a1B2c3D4e5/motet.yaml";
    EXPECT_EQ(config::without_random_words(text), text);
    EXPECT_EQ(config::without_random_words("\"\\n" + std::string(40, 'a') + "\""), "\"\\n(left out)\"");
}

}  // namespace
}  // namespace motet::reader
