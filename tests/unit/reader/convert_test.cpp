// A file in the other syntax means the same.
#include "reader/convert.h"

#include <gtest/gtest.h>

#include <map>
#include <set>
#include <sstream>

#include "libs/config/changes.h"
#include "libs/config/schema.h"
#include "reader/compile.h"
#include "tests/unit/needs_knet.h"
#include "tests/unit/reader/in_force.h"

namespace motet::reader {
namespace {

class SomeNames final : public Names {
public:
    std::optional<std::string> address(std::string_view, config::IpVersion) override { return std::nullopt; }
    std::optional<std::uint32_t> user(std::string_view name) override { return name == "hacluster" ? std::optional<std::uint32_t>(189) : std::nullopt; }
    std::optional<std::uint32_t> group(std::string_view) override { return std::nullopt; }
};

const std::string kYaml = R"(allow_unencrypted: yes
totem:
  version: 2
  cluster_name: "demo: one"
  transport: udpu
  token: 1500
  interface:
    - linknumber: 0
      mcastport: 5500
nodelist:
  - nodeid: 1
    name: alpha
    ring0_addr: 192.0.2.1
    x-rack: "7 # left"
  - nodeid: 2
    name: beta
    ring0_addr: 192.0.2.2
quorum:
  provider: corosync_votequorum
  two_node: 1
logging:
  debug: on
  logger_subsys:
    - subsys: CPG
      debug: off
    - subsys: QUORUM
      debug: on
uidgid:
  - uid: hacluster
  - gid: 5
)";

config::Snapshot snapshot_of(const std::string& file, const std::string& text) {
    const Input input{{file, text}, {}, "1", {"alpha", {"192.0.2.1"}}, std::nullopt};
    SomeNames names;
    Problems problems;
    config::Snapshot out = compile(input, names, problems);
    std::string said;
    for (const std::string& line : problems.lines()) said += line + "\n";
    EXPECT_TRUE(problems.ok()) << text << said;
    return out;
}
Converted converted(const std::string& file, const std::string& text) {
    Problems problems;
    const Document document = parse(file, text, syntax_by_name(file), problems);
    EXPECT_TRUE(problems.ok());
    return document.yaml ? to_corosync(document, "/etc/motet/" + file) : to_yaml(document, "/etc/corosync/" + file);
}
std::string differences(const config::Snapshot& a, const config::Snapshot& b) {
    std::string out;
    for (const config::Change& change : config::changes(a, b)) out += config::describe(change) + "\n";
    return out;
}

TEST(Convert, ThereAndBackMeansTheSame) {
    const Converted conf = converted("motet.yaml", kYaml);
    EXPECT_TRUE(conf.remarks.empty()) << conf.remarks[0];
    EXPECT_EQ(differences(snapshot_of("motet.yaml", kYaml), snapshot_of("corosync.conf", conf.text)), "") << conf.text;
    const Converted yaml = converted("corosync.conf", conf.text);
    EXPECT_TRUE(yaml.remarks.empty()) << yaml.remarks[0];
    EXPECT_EQ(differences(snapshot_of("motet.yaml", kYaml), snapshot_of("motet.yaml", yaml.text)), "") << yaml.text;
}

TEST(Convert, WhatCorosyncLeavesOutIsWrittenInYaml) {
    const Converted yaml = converted("corosync.conf", "totem {\n version: 2\n transport: udpu\n}\nnodelist {\n node {\n  ring0_addr: 192.0.2.1\n }\n}\n");
    EXPECT_NE(yaml.text.find("allow_unencrypted: yes\n"), std::string::npos);
    const Converted encrypted = converted("corosync.conf", "totem {\n version: 2\n crypto_cipher: aes256\n crypto_hash: sha256\n}\n");
    EXPECT_EQ(encrypted.text.find("allow_unencrypted"), std::string::npos);
    EXPECT_NE(encrypted.text.find("  keyfile: /etc/corosync/authkey\n"), std::string::npos) << encrypted.text;
}

// The defaults of the two differ, so what a file leaves out is written.
TEST(Convert, EncryptionAndItsKeyStayInForce) {
    const Converted conf = converted("motet.yaml", "totem:\n  version: 2\nnodelist:\n  - nodeid: 1\n    ring0_addr: 192.0.2.1\n");
    for (const char* line : {"\tcrypto_cipher: aes256\n", "\tcrypto_hash: sha256\n", "\tkeyfile: /etc/motet/authkey\n"}) EXPECT_NE(conf.text.find(line), std::string::npos) << conf.text;
    const Converted yaml = converted("corosync.conf", "totem {\n version: 2\n crypto_cipher: none\n crypto_hash: none\n secauth: on\n}\n");
    EXPECT_NE(yaml.text.find("allow_unencrypted: yes\n"), std::string::npos) << yaml.text;
    EXPECT_EQ(yaml.text.find("keyfile"), std::string::npos) << yaml.text;
    const Converted clear = converted("corosync.conf", "totem {\n version: 2\n}\n");
    for (const char* line : {"allow_unencrypted: yes\n", "  crypto_cipher: none\n", "  crypto_hash: none\n"}) EXPECT_NE(clear.text.find(line), std::string::npos) << clear.text;
}

TEST(Convert, WordsBecomeThoseOfTheOtherSyntax) {
    const Converted conf = converted("motet.yaml", "totem:\n  version: 2\nquorum:\n  provider: corosync_votequorum\n  two_node: True\nlogging:\n  to_syslog: true\n  debug: false\nsystem:\n  sched_rr: auto\n");
    for (const char* line : {"\tto_syslog: yes\n", "\tdebug: off\n", "\ttwo_node: 1\n"}) EXPECT_NE(conf.text.find(line), std::string::npos) << conf.text;
    EXPECT_EQ(conf.text.find("sched_rr"), std::string::npos) << conf.text;
    EXPECT_TRUE(conf.remarks.empty()) << conf.remarks[0];
}

TEST(Convert, DefaultsThatCorosyncRefusesToReadAreLeftOut) {
    const Converted conf = converted("motet.yaml", "totem:\n  version: 2\n  knet_compression_model: none\nuidgid:\n  - {uid: 7, role: admin}\n");
    EXPECT_EQ(conf.text.find("compression"), std::string::npos) << conf.text;
    EXPECT_TRUE(conf.text.ends_with("uidgid {\n\tuid: 7\n}\n\n")) << conf.text;
    EXPECT_EQ(conf.remarks, std::vector<std::string>{});
}

// Any valid configuration, there and back: drawn from the schema, each key with values of its own kind.
class Drawn {
public:
    explicit Drawn(std::uint64_t seed) : random_(seed * 2654435761u + 88172645463325252u) {}

    std::string yaml() {
        const std::string transport = pick({"knet", "knet", "udps", "udpu", "udp"});
        const bool several = transport == "knet" || transport == "udps";
        std::string text = transport == "udpu" || transport == "udp" || next(3) == 0 ? "allow_unencrypted: yes\n" : "";
        for (const config::Section& section : config::sections()) {
            const std::string path(section.path);
            if (path.empty() || path == "nozzle" || path == "services" || path == "totem.interface.member" || path == "metrics") continue;
            if (path.find('.') != std::string::npos && path != "nodelist.node") continue;       // drawn with its parent
            if (path == "totem") text += "totem:\n  version: 2\n  cluster_name: demo\n  transport: " + transport + "\n" + keys("totem", "  ") + interfaces(several);
            else if (path == "nodelist.node") text += nodes(several);
            else if (path == "uidgid") text += "uidgid:\n  - uid: hacluster\n  - gid: 5\n";
            else if (path == "quorum") text += "quorum:\n  provider: corosync_votequorum\n" + keys(path, "  ") + device();
            else if (path == "logging") text += "logging:\n  x-a: 1\n" + keys(path, "  ") + subsystems();
            else text += path + ":\n  x-a: 1\n" + keys(path, "  ");
        }
        return text;
    }

    std::set<std::string> drawn;

private:
    std::uint64_t next(std::uint64_t below) {
        random_ ^= random_ << 13, random_ ^= random_ >> 7, random_ ^= random_ << 17;
        return random_ % below;
    }
    std::string pick(const std::vector<std::string>& from) { return from[next(from.size())]; }

    std::string value(const config::Key& key) {
        if (key.type == config::Type::word) {
            std::vector<std::string> words;
            std::istringstream in{std::string(key.unit)};
            for (std::string word; in >> word;) words.push_back(word);
            return pick(words);
        }
        if (key.name.ends_with("logfile")) return "/var/log/a.log";
        if (key.name == "state_dir" || key.name == "keyfile") return "/srv/here";
        if (key.name == "key") return std::string(128, 'k');
        if (key.name == "priority") return pick({"max", "7"});
        if (key.name == "auto_tie_breaker_node") return pick({"lowest", "highest", "1 2"});
        if (key.name == "mcastaddr") return "239.192.7.7";
        if (key.type == config::Type::text) return pick({"plain", "\"two words\"", "\"a: b\"", "\"#7\"", "\"~\"", "'it''s'"});
        const std::uint64_t most = std::min<std::uint64_t>(key.max, key.min + 5000);
        return std::to_string(key.min + next(most - key.min + 1));
    }

    // Few at a time: most pairs of keys go together, most dozens do not.
    std::string keys(const std::string& section, const std::string& indent) {
        std::string out;
        for (const config::Key& key : config::keys()) {
            const std::string name(key.name);
            if (key.section != section || key.has(config::kRefused) || name.find('<') != name.npos || next(14) != 0) continue;
            if (name == "version" || name == "cluster_name" || name == "transport" || name == "provider" || name == "nodeid" || name == "name" || name == "subsys" || name == "linknumber") continue;
            drawn.insert(section + "." + name);
            out += indent + name + ": " + value(key) + "\n";
        }
        return out;
    }
    std::string interfaces(bool several) {
        std::string out;
        for (int link = 0; link <= (several ? 1 : 0); ++link) out += "    - linknumber: " + std::to_string(link) + "\n" + keys("totem.interface", "      ");
        return "  interface:\n" + out;
    }
    std::string nodes(bool several) {
        std::string out = "nodelist:\n";
        for (int i = 1; i <= 2; ++i) {
            out += "  - nodeid: " + std::to_string(i) + "\n    name: n" + std::to_string(i) + "\n    ring0_addr: 192.0.2." + std::to_string(i) + "\n" + keys("nodelist.node", "    ");
            if (several) out += "    ring1_addr: 198.51.100." + std::to_string(i) + "\n";
        }
        return out;
    }
    std::string device() { return next(4) == 0 ? "  device:\n    votes: 1\n    net:\n      host: arbiter\n" + keys("quorum.device.net", "      ") : ""; }
    std::string subsystems() { return "  logger_subsys:\n    - subsys: CPG\n" + keys("logging.logger_subsys", "      ") + "    - subsys: QUORUM\n" + keys("logging.logger_subsys", "      "); }

    std::uint64_t random_;
};

TEST(Convert, EveryValidConfigurationMeansTheSameThereAndBack) {
    MOTET_NEEDS_KNET();
    std::set<std::string> drawn;
    int valid = 0;
    for (std::uint64_t seed = 1; seed <= 1500; ++seed) {
        Drawn draw(seed);
        const std::string text = draw.yaml();
        const Input input{{"/etc/motet/motet.yaml", text}, {}, "1", {"n1", {"192.0.2.1"}}, std::nullopt, false};
        SomeNames names;
        Problems problems;
        const config::Snapshot before = compile(input, names, problems);
        if (!problems.ok()) continue;                       // keys that do not go together
        ++valid;
        drawn.insert(draw.drawn.begin(), draw.drawn.end());
        const Converted conf = converted("motet.yaml", text);
        EXPECT_EQ(in_force(before), in_force(snapshot_of("/etc/corosync/corosync.conf", conf.text))) << "seed " << seed << "\n" << text << conf.text;
        const Converted back = converted("corosync.conf", conf.text);
        EXPECT_EQ(in_force(before), in_force(snapshot_of("/etc/motet/motet.yaml", back.text))) << "seed " << seed << "\n" << text << back.text;
        if (HasFailure()) return;
    }
    EXPECT_GT(valid, 300);
    // Every key that a valid file may have was in one.
    const std::set<std::string_view> fixed = {"version", "cluster_name", "transport", "nodeid"};
    for (const config::Key& key : config::keys()) {
        if (key.section != "totem" || key.name.find('<') != key.name.npos || key.has(config::kRdmaOnly) || fixed.contains(key.name)) continue;
        EXPECT_TRUE(drawn.contains("totem." + std::string(key.name))) << key.name;
    }
}

TEST(Convert, SectionsThatCorosyncMergesBecomeOneAndTheLastValueCounts) {
    const Converted yaml = converted("corosync.conf", "totem {\n version: 2\n token: 1000\n}\nnodelist {\n node {\n  nodeid: 1\n }\n}\ntotem {\n token: 2000\n}\n"
                                                      "nodelist {\n node {\n  nodeid: 2\n }\n}\n");
    EXPECT_NE(yaml.text.find("  token: 2000\n"), std::string::npos) << yaml.text;
    EXPECT_EQ(yaml.text.find("1000"), std::string::npos) << yaml.text;
    EXPECT_NE(yaml.text.find("nodelist:\n  - nodeid: 1\n  - nodeid: 2\n"), std::string::npos) << yaml.text;
}

const std::string kSmallConf = "totem {\n version: 2\n transport: udpu\n}\nnodelist {\n node {\n  nodeid: 1\n  ring0_addr: 192.0.2.1\n }\n}\n";

void expect_same_in_force(const std::string& from, const std::string& text) {
    const Converted other = converted(from, text);
    EXPECT_EQ(other.remarks, std::vector<std::string>{});
    EXPECT_EQ(in_force(snapshot_of(from, text)), in_force(snapshot_of(from == "motet.yaml" ? "corosync.conf" : "motet.yaml", other.text))) << other.text;
}

TEST(Convert, EveryUserAndGroupKeepsItsAccess) {
    expect_same_in_force("corosync.conf", kSmallConf + "uidgid {\n uid: hacluster\n gid: 5\n uid: 7\n gid: 8\n gid: 9\n}\n");
    expect_same_in_force("corosync.conf", kSmallConf + "uidgid {\n uid: 6\n uid: 7\n role: member\n uid: 8\n cpg_groups: a b*\n}\n");
}

TEST(Convert, SectionsOfOneLinkBecomeOneItemWithAllMembers) {
    expect_same_in_force("corosync.conf", kSmallConf + "totem {\n interface {\n  linknumber: 00\n  mcastport: 5500\n }\n"
                                                       " interface {\n  member {\n   memberaddr: 192.0.2.1\n   memberaddr: 192.0.2.2\n  }\n }\n}\n");
}

TEST(Convert, SectionsWithDotsInTheirNamesAreNested) {
    expect_same_in_force("corosync.conf", kSmallConf + "totem.interface {\n mcastport: 5500\n}\nnodelist.node {\n nodeid: 2\n ring0_addr: 192.0.2.2\n}\n");
    expect_same_in_force("motet.yaml", kYaml + "resources.system.memory_used:\n  max: 90\nquorum.device:\n  timeout: 7000\n");
}

TEST(Convert, LoggingDaemonBecomesLogging) {
    expect_same_in_force("corosync.conf", kSmallConf + "logging {\n logging_daemon {\n  name: corosync\n  debug: on\n }\n debug: off\n"
                                                       " logger_subsys {\n  subsys: CPG\n  debug: on\n }\n"
                                                       " logging_daemon {\n  name: corosync\n  subsys: CPG\n  debug: trace\n }\n}\n");
}

TEST(Convert, AnotherSectionInTheNodelistIsNoNode) {
    const Converted yaml = converted("corosync.conf", kSmallConf + "nodelist {\n old_node {\n  nodeid: 2\n  ring0_addr: 192.0.2.2\n }\n}\n");
    EXPECT_EQ(yaml.text, converted("corosync.conf", kSmallConf).text);
    EXPECT_EQ(yaml.remarks, std::vector<std::string>{"section nodelist.old_node means nothing to Motet and is left out"});
}

TEST(Convert, AnOwnKeyAtTheTopDoesNotHideTheSyntax) { expect_same_in_force("motet.yaml", "x-rack: \"#7\"\n" + kYaml); }

TEST(Convert, WhatCorosyncsSyntaxCannotHoldIsToldAndLeftOut) {
    for (const char* more : {"    x-why: backup\n", "x-a:b: 1\n", "x-note: |\n  one\n  two: 2\n"}) {
        const Converted conf = converted("motet.yaml", kYaml + more);
        EXPECT_EQ(conf.text, converted("motet.yaml", kYaml).text);
        EXPECT_EQ(conf.remarks.size(), 1u) << more;
    }
}

TEST(Convert, ANameInTwoCodePagesIsWrittenOnce) {
    const Converted yaml = converted("corosync.conf", kSmallConf + "x-\xc3\xbc: 1\nx-\xfc: 2\n");
    EXPECT_EQ(yaml.text, converted("corosync.conf", kSmallConf + "x-\xc3\xbc: 1\n").text);
    EXPECT_EQ(yaml.remarks.size(), 1u);
}

TEST(Convert, AKnownNameThatBecomesUtf8IsTold) {
    const Converted yaml = converted("corosync.conf", "quorum.device.heuristics {\n exec_\xfc: /bin/true\n}\n");
    ASSERT_EQ(yaml.remarks.size(), 1u);
    EXPECT_TRUE(yaml.remarks[0].starts_with("quorum.device.heuristics.exec_\xc3\xbc (line 2)")) << yaml.remarks[0];
}

TEST(Convert, ACarriageReturnInAValueDoesNotEndTheLine) {
    const Converted yaml = converted("corosync.conf", kSmallConf + "x-a: b\rc\n");
    EXPECT_NE(yaml.text.find("x-a: \"b\\rc\"\n"), std::string::npos) << yaml.text;
}

TEST(Convert, WhatMeansNothingIsToldAndKeptAsanOwnKeyOrLeftOut) {
    const Converted yaml = converted("corosync.conf", "totem {\n version: 2\n frobnicate: 1\n}\nfoo {\n bar: 1\n}\nnodelist {\n node {\n  standby: on\n }\n}\n");
    EXPECT_NE(yaml.text.find("  x-frobnicate: 1\n"), std::string::npos) << yaml.text;
    EXPECT_NE(yaml.text.find("x-standby: on\n"), std::string::npos) << yaml.text;
    EXPECT_EQ(yaml.text.find("foo"), std::string::npos);
    EXPECT_EQ(yaml.remarks.size(), 3u);
}

TEST(Convert, NamesThatMeanNothingStayApartAndReadable) {
    const Converted yaml = converted("corosync.conf", "totem {\n version: 2\n old #_addr: 1\n name: 2\n x-name: 3\n}\n");
    Problems problems;
    const Document back = parse("motet.yaml", yaml.text, Syntax::yaml, problems);
    ASSERT_TRUE(problems.ok()) << yaml.text << problems.lines()[0];
    std::map<std::string, std::string> found;
    for (const Part& part : back.parts)
        for (const Setting& s : part.settings)
            if (s.name.starts_with("x-")) found[s.name] = s.value;
    const std::map<std::string, std::string> kept{{"x-old #_addr", "1"}, {"x-x-name", "2"}, {"x-name", "3"}};
    EXPECT_EQ(found, kept) << yaml.text;
}

TEST(Convert, LettersOfAnOldCodePageBecomeUtf8AndAreTold) {
    const Converted yaml = converted("corosync.conf", "totem {\n version: 2\n cluster_name: Z\xfcrich\n}\n");
    EXPECT_NE(yaml.text.find("cluster_name: \"Z\xc3\xbcrich\""), std::string::npos) << yaml.text;
    ASSERT_FALSE(yaml.remarks.empty());
    EXPECT_NE(yaml.remarks[0].find("totem.cluster_name (line 3) has letters of an old code page"), std::string::npos) << yaml.remarks[0];
    const Converted key = converted("corosync.conf", "totem {\n version: 2\n gr\xfc\xdf""e: 1\n}\n");
    EXPECT_NE(key.text.find("\"x-gr\xc3\xbc\xc3\x9f""e\": 1"), std::string::npos) << key.text;
}

TEST(Convert, ANoncharacterDoesNotChangeWithoutAWord) {
    const Converted yaml = converted("corosync.conf", "totem {\n version: 2\n cluster_name: a\xef\xbf\xbe\n}\n");
    ASSERT_FALSE(yaml.remarks.empty());
    EXPECT_NE(yaml.remarks[0].find("another value than before"), std::string::npos) << yaml.remarks[0];
}

TEST(Convert, ValuesThatYamlWouldReadDifferentlyAreQuoted) {
    for (const std::string value : {"~", "null", "a: b", "# no comment", "[x]", "\"quoted\"", "back\\slash", "* alias", "- item", "@x", "{a", "yes"}) {
        const Converted yaml = converted("corosync.conf", "totem {\n version: 2\n}\nlogging {\n logfile: /x\n}\npload {\n}\nquorum {\n device {\n  net {\n   algorithm: lms\n  }\n }\n}\nsystem {\n}\n"
                                                          "resources {\n}\nuidgid {\n}\nnozzle {\n name: " + (value.find('{') == value.npos ? value : "brace") + "\n}\n");
        Problems problems;
        const Document back = parse("motet.yaml", yaml.text, Syntax::yaml, problems);
        ASSERT_TRUE(problems.ok()) << yaml.text << problems.lines()[0];
        bool found = false;
        for (const Part& part : back.parts)
            for (const Setting& s : part.settings) found |= part.path == "nozzle" && s.value == (value.find('{') == value.npos ? value : "brace");
        EXPECT_TRUE(found) << value << "\n" << yaml.text;
    }
}

}  // namespace
}  // namespace motet::reader
