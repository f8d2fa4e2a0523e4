// Goal: a configuration means the same however an editor, a shell or a copy from a web page has saved it, or its message
// names the cause.
#include <gtest/gtest.h>

#include <array>
#include <functional>
#include <string>
#include <vector>

#include "reader/compile.h"
#include "reader/text.h"
#include "tests/unit/needs_knet.h"

namespace motet::reader {
namespace {

class Hosts final : public Names {
public:
    std::optional<std::string> address(std::string_view host, config::IpVersion) override {
        if (host == "alpha") return "127.0.1.1";
        if (host == "beta") return "192.0.2.2";
        return std::nullopt;
    }
    std::optional<std::uint32_t> user(std::string_view) override { return 5; }
    std::optional<std::uint32_t> group(std::string_view) override { return 5; }
};

struct Outcome {
    bool ok = false, for_now = false;
    std::string said;
    config::Snapshot snapshot;
};

Outcome read(const std::string& name, const std::string& text, const config::Host& host = {"alpha", {"192.0.2.1"}},
             bool anywhere = false) {
    const Input input{{name, text}, {}, "", host, std::nullopt, anywhere};
    Hosts names;
    Problems problems;
    Outcome out;
    out.snapshot = compile(input, names, problems);
    out.ok = problems.ok();
    out.for_now = problems.for_now();
    for (const std::string& line : problems.lines()) out.said += line + "\n";
    return out;
}

std::map<std::string, std::string> in_force(const Outcome& outcome) {
    std::map<std::string, std::string> out(outcome.snapshot.entries().begin(), outcome.snapshot.entries().end());
    out.erase("motet.file");
    return out;
}

const std::string kConf =
    "# the cluster\ntotem {\n    version: 2\n    cluster_name: demo\n    crypto_cipher: aes256\n    crypto_hash: "
    "sha256\n}\nnodelist {\n    node {\n        ring0_addr: 192.0.2.1\n"
    "        name: alpha\n        nodeid: 1\n    }\n    node {\n        ring0_addr: 192.0.2.2\n        name: beta\n        "
    "nodeid: 2\n    }\n}\n"
    "quorum {\n    provider: corosync_votequorum\n    two_node: 1\n}\n";
const std::string kYaml =
    "# the cluster\ntotem:\n  version: 2\n  cluster_name: demo\nnodelist:\n  - nodeid: 1\n    name: alpha\n    ring0_addr: "
    "192.0.2.1\n  - nodeid: 2\n    name: beta\n"
    "    ring0_addr: 192.0.2.2\nquorum:\n  provider: corosync_votequorum\n  two_node: 1\n";

const std::string kTwoLinks =
    "# the cluster\ntotem:\n  version: 2\n  cluster_name: demo\n  transport: udps\n  interface:\n    - linknumber: 0\n     "
    " mcastport: "
    "5405\n    - linknumber: 1\n      mcastport: 5505\nnodelist:\n  - nodeid: 1\n    name: alpha\n    ring0_addr: "
    "192.0.2.1\n    ring1_addr: fd00::1\n  - nodeid: 2\n    name: beta\n    ring0_addr: 192.0.2.2\n    ring1_addr: "
    "fd00::2\n";

std::string replaced(std::string text, const std::string& from, const std::string& to) {
    for (std::size_t at = 0; (at = text.find(from, at)) != std::string::npos; at += to.size())
        text.replace(at, from.size(), to);
    return text;
}

std::string utf16(const std::string& text, bool mark, bool big) {
    std::string out = !mark ? "" : big ? "\xfe\xff" : "\xff\xfe";
    for (const char c : text) out += big ? std::string{'\0', c} : std::string{c, '\0'};
    return out;
}

TEST(Saved, OtherLineEndsMarksAndNamesMeanTheSame) {
    MOTET_NEEDS_KNET();
    for (const std::string& text : {kConf, kYaml, kTwoLinks}) {
        const std::string own = text == kConf ? "corosync.conf" : "motet.yaml";
        const Outcome clean = read(own, text);
        ASSERT_TRUE(clean.ok) << clean.said;
        EXPECT_EQ(clean.said, "");
        const std::vector<std::pair<const char*, std::string>> variants = {
            {"lines of Windows", replaced(text, "\n", "\r\n")},
            {"lines of old Macintoshes", replaced(text, "\n", "\r")},
            {"a byte-order mark", "\xef\xbb\xbf" + text},
            {"blanks at the ends of lines", replaced(text, "\n", "  \n")},
            {"empty lines", replaced(text, "\n", "\n\n")},
            {"no line end at the end", text.substr(0, text.size() - 1)},
            {"a foreign letter in a comment", "# B\xfcro\n" + text}};
        for (const auto& [what, variant] : variants) {
            const Outcome r = read(own, variant);
            EXPECT_EQ(in_force(r), in_force(clean)) << own << " with " << what << ": " << r.said;
        }
        // The text decides, not the name.
        for (const char* name :
             {"corosync.conf.new", "corosync.conf.bak", "COROSYNC.CONF", "motet.conf", "cluster.yaml", "cluster"})
            EXPECT_EQ(in_force(read(name, text)), in_force(clean)) << name;
    }
    EXPECT_EQ(in_force(read("corosync.conf", replaced(kConf, "    ", "\t"))), in_force(read("corosync.conf", kConf)));
}

std::string quoted_values(const std::string& text, char quote) {
    std::string out;
    for (std::size_t at = 0; at < text.size();) {
        const std::size_t end = text.find('\n', at), colon = text.find(": ", at);
        std::string line = text.substr(at, end - at);
        if (colon < end) line = line.substr(0, colon - at + 2) + quote + line.substr(colon - at + 2) + quote;
        out += line + "\n";
        at = end + 1;
    }
    return out;
}

TEST(Saved, IndentationAndPunctuationAreAMatterOfTaste) {
    MOTET_NEEDS_KNET();
    for (const std::string& text : {kYaml, kTwoLinks}) {
        const Outcome clean = read("motet.yaml", text);
        ASSERT_TRUE(clean.ok) << clean.said;
        const std::vector<std::pair<const char*, std::string>> variants = {
            {"wide indentation", replaced(replaced(text, "  ", "      "), "- ", "-     ")},
            {"lists in the column of their name", replaced(replaced(text, "\n  - ", "\n- "), "\n    ", "\n  ")},
            {"the whole text indented", "  " + replaced(text.substr(0, text.size() - 1), "\n", "\n  ") + "\n"},
            {"a document marker", "---\n" + text + "...\n"},
            {"double quotes", quoted_values(text, '"')},
            {"single quotes", quoted_values(text, '\'')},
            {"blanks before colons", replaced(text, ":", " :")},
            {"many blanks behind colons", replaced(text, ": ", ":    ")},
            {"tabs behind colons", replaced(text, ": ", ":\t")},
            {"comments behind values", replaced(text, "\n", "  # a remark\n")}};
        for (const auto& [what, variant] : variants) {
            if (text == kTwoLinks && std::string(what) == "lists in the column of their name")
                continue;  // its lists are nested
            const Outcome r = read("motet.yaml", variant);
            if (what == std::string("blanks before colons") && text == kTwoLinks)
                continue;  // they would part an IPv6 address
            EXPECT_EQ(in_force(r), in_force(clean)) << what << ":\n" << variant << r.said;
        }
    }
    const Outcome clean = read("corosync.conf", kConf);
    for (const std::string& variant :
         {replaced(kConf, "    ", ""), replaced(kConf, "    ", "\t"), replaced(kConf, " {", "{"),
          replaced(kConf, ": ", ":"), replaced(kConf, ": ", " :\t "), "  " + replaced(kConf, "\n", "\n  ")})
        EXPECT_EQ(in_force(read("corosync.conf", variant)), in_force(clean)) << variant;
}

TEST(Saved, AYamlLineInTheWrongColumnIsNamed) {
    MOTET_NEEDS_KNET();
    for (const auto& [from, to, said] : std::initializer_list<std::array<const char*, 3>>{
             {"    name: beta", "      name: beta",
              ":10:7: not valid YAML: stands in another column than the lines it belongs to; begin it below \"nodeid: 2\""},
             {"    name: beta", "   name: beta",
              ":10:4: not valid YAML: stands in another column than the lines it belongs to; begin it below \"nodeid: 2\""},
             {"  - nodeid: 2", "   - nodeid: 2",
              ":9:4: not valid YAML: stands in another column than the lines it belongs to; begin it below \"- nodeid: "
              "1\""},
             {"  - nodeid: 2", " - nodeid: 2",
              ":9:2: not valid YAML: stands in another column than the lines it belongs to; begin it below \"- nodeid: "
              "1\""},
             {"  cluster_name", " cluster_name",
              ":4:2: not valid YAML: stands in another column than the lines it belongs to; begin it below \"version: "
              "2\""}})
        EXPECT_EQ(read("a", replaced(kYaml, from, to)).said, "a" + std::string(said) + "\n") << to;
}

// Letters of several bytes before it do not hide where a quote is closed, or that it is not.
TEST(Saved, QuotesBehindLettersWithAccentsAreUnderstood) {
    EXPECT_EQ(read("a", kYaml + "\"x-\xc3\xa9\": \"\"\n").said.find("quote"), std::string::npos);
    EXPECT_NE(read("a", kYaml + "\"x-\xc3\xa9\": \"open\n").said.find("never closed"), std::string::npos);
}

// Names and words in other letters, or in quotes that Corosync's syntax does not have: the message says what to write.
TEST(Saved, LetterCaseAndQuotesAreNamed) {
    MOTET_NEEDS_KNET();
    struct Typed {
        const std::string& text;
        const char *from, *to, *said;
    };
    for (const Typed& t : std::initializer_list<Typed>{
             {kYaml, "totem:", "Totem:", "Totem: unknown key; did you mean totem?"},
             {kYaml, "nodelist:", "NODELIST:", "NODELIST: unknown key; did you mean nodelist?"},
             {kYaml, "ring0_addr", "Ring0_Addr", "Ring0_Addr: unknown key; did you mean ring0_addr?"},
             {kTwoLinks, "udps", "UDPS", "write udps, in small letters"},
             {kYaml, "corosync_v", "Corosync_V", "write corosync_votequorum, in small letters"},
             {kConf, "totem", "Totem", "write totem.version"},
             {kConf, "aes256", "AES256", "write aes256, in small letters"},
             {kConf, "nodeid: 1", "nodeid: \"1\"", "write it without quotes"},
             {kConf, "192.0.2.1", "\"192.0.2.1\"", "has quotes; write 192.0.2.1"},
         }) {
        const Outcome r = read("any", replaced(t.text, t.from, t.to));
        EXPECT_FALSE(r.ok) << t.to;
        EXPECT_NE(r.said.find(t.said), std::string::npos) << t.to << ": " << r.said;
    }
    // A running cluster may have such a name.
    const Outcome name = read("corosync.conf", replaced(kConf, "demo", "\"demo\""));
    EXPECT_TRUE(name.ok);
    EXPECT_NE(name.said.find("the quotes are part of the value"), std::string::npos) << name.said;
}

TEST(Saved, OtherEncodingsAreNamed) {
    MOTET_NEEDS_KNET();
    for (const std::string& text : {kConf, kYaml, kTwoLinks})
        for (const bool mark : {true, false})
            for (const bool big : {true, false})
                EXPECT_NE(read("motet.yaml", utf16(text, mark, big)).said.find("saved as UTF-16"), std::string::npos);
    EXPECT_EQ(read("motet.yaml", replaced(kYaml, "demo", "B\xfcro")).said,
              "motet.yaml:4:18: not UTF-8: the byte 0xfc, a letter of an old code page; save the file as UTF-8\n");
    // Corosync takes any byte, so a running cluster may have such a name.
    const Outcome old = read("corosync.conf", replaced(kConf, "demo", "B\xfcro"));
    EXPECT_TRUE(old.ok);
    EXPECT_EQ(old.snapshot.get("totem.cluster_name"), "B\xfcro");
    EXPECT_NE(old.said.find("not UTF-8"), std::string::npos);
}

// A blank that is none must never switch quorum off.
TEST(Saved, InvisibleCharactersAreNamedOrBlanks) {
    MOTET_NEEDS_KNET();
    for (const std::string& blank :
         {std::string("\xc2\xa0"), std::string("\xe2\x80\x8b"), std::string("\xe3\x80\x80"), std::string("\xef\xbb\xbf")}) {
        for (const std::string& text : {kConf, kYaml}) {
            const std::string lead = text == kConf ? "    " : "  ";
            for (const std::string& variant : {replaced(text, lead + "provider", blank + lead.substr(1) + "provider"),
                                               replaced(text, "provider:", "provider" + blank + ":"),
                                               replaced(text, "corosync_votequorum", "corosync_votequorum" + blank),
                                               replaced(text, ": corosync", ":" + blank + "corosync")}) {
                const Outcome r = read("a", variant);
                EXPECT_TRUE(!r.ok || r.snapshot.get("quorum.provider") == "corosync_votequorum") << variant;
                EXPECT_NE(r.said.find("U+"), std::string::npos) << variant << r.said;
            }
        }
    }
    // In old code pages it is one byte, which Corosync takes for a blank.
    const Outcome old = read("corosync.conf", replaced(kConf, "    provider: ", "\xa0   provider:\xa0"));
    EXPECT_TRUE(old.ok) << old.said;
    EXPECT_EQ(old.snapshot.get("quorum.provider"), "corosync_votequorum");
    EXPECT_EQ(trimmed("voil\xc3\xa0"), "voil\xc3\xa0");
}

TEST(Saved, SeveralNodesInOneSectionAreNoted) {
    MOTET_NEEDS_KNET();
    const Outcome r = read("corosync.conf", replaced(kConf, "    }\n    node {\n", ""));
    EXPECT_NE(r.said.find("nodelist.node.0.ring0_addr: stands in line 10 too, with another value; the last one counts, as "
                          "with Corosync. Give each node a node section of its own"),
              std::string::npos)
        << r.said;
}

TEST(Saved, TruthIsWrittenInManyWays) {
    MOTET_NEEDS_KNET();
    for (const char* yes : {"1", "yes", "Yes", "true", "True", "TRUE", "on", "On"}) {
        const Outcome r =
            read("motet.yaml", replaced(kYaml, "two_node: 1", std::string("two_node: ") + yes) +
                                   "logging:\n  to_syslog: " + (std::string(yes) == "1" ? "yes" : yes) + "\n");
        EXPECT_TRUE(r.ok) << r.said;
        EXPECT_EQ(r.snapshot.get("quorum.two_node"), "1") << yes;
        EXPECT_EQ(r.snapshot.get("logging.to_syslog"), "yes") << yes;
    }
    const Outcome conf = read(
        "corosync.conf",
        kConf + "logging {\n to_syslog: on\n to_stderr: off\n syslog_priority: error\n logfile_priority: Warning\n}\n");
    EXPECT_TRUE(conf.ok) << conf.said;
    EXPECT_EQ(conf.snapshot.get("logging.to_stderr"), "no");
    EXPECT_EQ(conf.snapshot.get("logging.syslog_priority"), "err");
    EXPECT_EQ(conf.snapshot.get("logging.logfile_priority"), "warning");
}

// Corosync 3 has no ringnumber: every such section is about link 0, and the last one counts.
TEST(Saved, RingnumberMeansWhatItMeansToCorosync) {
    MOTET_NEEDS_KNET();
    const std::string interfaces =
        " interface {\n  ringnumber: 0\n  mcastport: 5405\n }\n interface {\n  ringnumber: 1\n  mcastport: 5407\n }\n";
    const Outcome r =
        read("corosync.conf", replaced(kConf, "    cluster_name: demo\n", "    cluster_name: demo\n" + interfaces));
    EXPECT_TRUE(r.ok) << r.said;
    EXPECT_EQ(r.snapshot.get("totem.interface.0.mcastport"), "5407");
    EXPECT_FALSE(r.snapshot.get("totem.interface.1.mcastport"));
    EXPECT_NE(r.said.find("write linknumber: 1"), std::string::npos) << r.said;
}

// What pcs writes into each new cluster, and what guides for Corosync 2 had.
TEST(Saved, KeysOfOtherToolsAndReleasesAreKnown) {
    MOTET_NEEDS_KNET();
    const Outcome pcs = read(
        "corosync.conf", replaced(kConf, "cluster_name: demo", "cluster_name: demo\n    cluster_uuid: 0123456789abcdef"));
    EXPECT_TRUE(pcs.ok);
    EXPECT_EQ(pcs.said, "");
    const Outcome old = read("corosync.conf", replaced(kConf, "cluster_name: demo", "transport: udpu\n    secauth: on"));
    EXPECT_FALSE(old.ok);
    EXPECT_NE(old.said.find("Write transport: knet, which encrypts"), std::string::npos) << old.said;
}

TEST(Saved, NodeIdsThatFollowFromAddressesAreWrittenBack) {
    MOTET_NEEDS_KNET();
    const Outcome r = read("corosync.conf",
                           "totem {\n version: 2\n transport: udpu\n}\nnodelist {\n node {\n  ring0_addr: 192.0.2.1\n }\n "
                           "node {\n  ring0_addr: 192.0.2.2\n }\n}\n");
    ASSERT_TRUE(r.ok) << r.said;
    EXPECT_EQ(r.snapshot.get("nodelist.node.0.nodeid"), "3221225985");
    EXPECT_EQ(r.snapshot.get("nodelist.node.1.nodeid"), "3221225986");
}

TEST(Saved, NamesOnLoopbackAreNotedAndNamesWithoutAddressAreForNow) {
    MOTET_NEEDS_KNET();
    const Outcome loopback = read("motet.yaml", replaced(replaced(kYaml, "192.0.2.1", "alpha"), "192.0.2.2", "beta"));
    EXPECT_TRUE(loopback.ok);
    EXPECT_NE(loopback.said.find("alpha is 127.0.1.1 here, and that is a loopback address"), std::string::npos)
        << loopback.said;
    const Outcome peer = read("motet.yaml", replaced(kYaml, "192.0.2.2", "gamma"));
    EXPECT_TRUE(peer.ok);
    EXPECT_NE(peer.said.find("\"gamma\" does not resolve"), std::string::npos) << peer.said;
    const Outcome unknown = read("motet.yaml", replaced(kYaml, "192.0.2.1", "gamma"));
    EXPECT_FALSE(unknown.ok);
    EXPECT_TRUE(unknown.for_now) << unknown.said;
    EXPECT_FALSE(read("motet.yaml", replaced(replaced(kYaml, "192.0.2.1", "gamma"), "version: 2", "version: 3")).for_now);
}

TEST(Saved, AMachineOutsideTheClusterMayCheckItsFile) {
    MOTET_NEEDS_KNET();
    const config::Host elsewhere{"desk", {"127.0.0.1", "198.51.100.7"}};
    const Outcome start = read("motet.yaml", kYaml, elsewhere), check = read("motet.yaml", kYaml, elsewhere, true);
    EXPECT_FALSE(start.ok);
    EXPECT_TRUE(start.for_now);  // its address may still come
    EXPECT_TRUE(check.ok) << check.said;
    EXPECT_NE(check.said.find("warning: nodelist: this machine (\"desk\") is not in the nodelist"), std::string::npos)
        << check.said;
}

}  // namespace
}  // namespace motet::reader
