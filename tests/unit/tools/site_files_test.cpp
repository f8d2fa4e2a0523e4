#include "tools/motetctl/migrate/site_files.h"

#include <gtest/gtest.h>

namespace motet::migrate {
namespace {

Steps judged(const Site& site) {
    Steps steps;
    judge_site(site, steps);
    return steps;
}

// What is said of one drop-in, after its name.
std::vector<std::string> notes_on_drop_in(const std::string& text) {
    Site site;
    site.drop_ins = {{"site.conf", text}};
    const std::vector<std::string> notes = judged(site).notes;
    EXPECT_TRUE(notes.at(0).starts_with("site.conf "));
    return {notes.begin() + 1, notes.end()};
}

std::vector<std::string> notes_on_logs(const std::vector<SiteFile>& rotations, const std::vector<std::string>& logs) {
    Site site;
    site.rotations = rotations;
    site.logs = logs;
    return judged(site).notes;
}

TEST(SiteFiles, ACopyOfTheUnitIsNamed) {
    Site site;
    EXPECT_TRUE(judged(site).notes.empty());
    site.unit_copy = "/etc/systemd/system/corosync.service";
    EXPECT_TRUE(judged(site).notes.at(0).starts_with(site.unit_copy));
    site.edited_unit = "/lib/systemd/system/corosync.service";
    EXPECT_TRUE(judged(site).notes.at(1).starts_with(site.edited_unit));
}

TEST(SiteFiles, LinesThatMayFailAreQuoted) {
    for (const std::string line : {"ExecStartPre=/sbin/modprobe softdog", "ExecStartPost=-/bin/chmod +x /root/a",
                                   "ExecStop=!/root/a", "ExecStart=/root/wrapper /usr/sbin/corosync",
                                   "ExecStart=+/usr/local/sbin/wrapper", "ExecStopPost=", "Restart=always"}) {
        for (const std::string end : {"\n", "\r\n", ""}) {
            const std::vector<std::string> notes =
                notes_on_drop_in(std::string("\xef\xbb\xbf[Service]\r\n  ").append(line + end));
            ASSERT_EQ(notes.size(), 1U) << line;
            EXPECT_TRUE(notes[0].starts_with("site.conf: " + line + " ")) << notes[0];
        }
    }
}

TEST(SiteFiles, AWrapperIsToldOfExecAndOfTheRestrictionsThatApplyToIt) {
    const std::string confined = notes_on_drop_in("[Service]\nExecStart=/usr/local/sbin/corosync").at(0);
    EXPECT_NE(confined.find("by exec"), std::string::npos);
    EXPECT_NE(confined.find("/home"), std::string::npos);
    const std::string lifted = notes_on_drop_in("[Service]\nExecStart=+/root/wrapper").at(0);
    EXPECT_NE(lifted.find("by exec"), std::string::npos);
    EXPECT_EQ(lifted.find("/home"), std::string::npos);
}

TEST(SiteFiles, LinesThatWorkAsBeforeAreNot) {
    for (const std::string lines :
         {"ExecStartPre=+/sbin/modprobe softdog", "ExecStartPre=-+/root/a", "#ExecStartPre=/root/a",
          "; ExecStartPre=/root/a", "ExecStart=\nExecStart=/usr/sbin/corosync -f",
          "ExecStartPre=+/bin/echo \\\n# a comment\n ExecStop=/root/a", "Restart=always\nRestart=no", "Nice=-20",
          "[X-Site]\nExecStartPre=/root/a"})
        EXPECT_EQ(notes_on_drop_in("[Service]\n" + lines), std::vector<std::string>()) << lines;
}

TEST(SiteFiles, AForkingUnitIsAnObstacleUnlessALaterFileTakesThatBack) {
    Site site;
    site.drop_ins = {{"a.conf", "[Service]\nType = forking\n"}};
    EXPECT_TRUE(judged(site).obstacles.at(0).starts_with("a.conf: Type=forking"));
    site.drop_ins.push_back({"b.conf", "[Service]\nType=notify\n"});
    EXPECT_TRUE(judged(site).obstacles.empty());
}

TEST(SiteFiles, ASitesRuleForTheLogIsNamed) {
    const std::string log = "/var/log/corosync/corosync.log";
    for (const std::string head :
         {"/var/log/corosync/corosync.log {", "/var/log/a \"/var/log/corosync/*.log\"\n{", "/var/log/*/*{"}) {
        const std::vector<std::string> notes = notes_on_logs({{"rule", head + "\nrotate 365\n}\n"}}, {log});
        ASSERT_EQ(notes.size(), 1U) << head;
        EXPECT_TRUE(notes[0].starts_with("rule: "));
        EXPECT_TRUE(notes_on_logs({{"rule", head, true}}, {log}).empty()) << head;
    }
    EXPECT_EQ(notes_on_logs({{"rule", log + " {"}}, {}).size(), 1U);
    EXPECT_TRUE(
        notes_on_logs({{"rule", "/var/log/corosync.log {\nolddir /var/log/corosync/a.log\n}\n# " + log}}, {}).empty());
}

TEST(SiteFiles, ALogThatWasNeverRotatedIsNamed) {
    const std::vector<std::string> logs{"/var/log/cluster/corosync.log", "/var/log/corosync/corosync.log"};
    const std::vector<std::string> notes =
        notes_on_logs({{"corosync", logs[1] + " {", true}, {"other", "/var/log/*.log {"}}, logs);
    ASSERT_EQ(notes.size(), 1U);
    EXPECT_TRUE(notes[0].starts_with(logs[0]));
}

TEST(SiteFiles, LogFoldersThatAreOneAreNamed) {
    Site site;
    site.log_folders_are_one = true;
    EXPECT_NE(judged(site).notes.at(0).find("rotated twice"), std::string::npos);
}

}  // namespace
}  // namespace motet::migrate
