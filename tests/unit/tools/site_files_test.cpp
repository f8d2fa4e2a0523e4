#include "tools/motetctl/migrate/site_files.h"

#include <gtest/gtest.h>

namespace motet::migrate {
namespace {

Steps judged(Site site) {
    site.unit.emplace_back("Id=corosync.service");
    Steps steps;
    judge_site(site, steps);
    return steps;
}

// As systemd shows it.
std::string command(const std::string& key, const std::string& program) {
    return key + "={ path=" + program + " ; argv[]=" + program + " ; ignore_errors=no ; start_time=[n/a] ; pid=0 }";
}

// What is said of one drop-in, after its name, if systemd has all the commands of these tests in force.
std::vector<std::string> notes_on_drop_in(const std::string& text) {
    Site site;
    site.drop_ins = {{"site.conf", text}};
    site.unit = {"Restart=always"};
    for (const char* key : {"ExecStartPre", "ExecStart", "ExecStartPost", "ExecStop"})
        for (const char* program : {"/sbin/modprobe", "/bin/chmod", "/bin/echo", "/root/a", "/root/wrapper", "/opt/a b",
                                    "/usr/sbin/corosync", "/usr/local/sbin/wrapper", "/usr/local/sbin/corosync"})
            site.unit.push_back(command(key, program));
    const std::vector<std::string> notes = judged(site).notes;
    EXPECT_TRUE(notes.at(0).starts_with("site.conf "));
    return {notes.begin() + 1, notes.end()};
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
    for (const std::string line :
         {"ExecStartPre=/sbin/modprobe softdog", "ExecStartPost=-/bin/chmod +x /root/a", "ExecStop=!/root/a",
          "ExecStart=/root/wrapper /usr/sbin/corosync", "ExecStart=+/usr/local/sbin/wrapper",
          "ExecStopPost=", "Restart=always", "ExecStop=\"/opt/a b\"", "ExecStop=%h/a"}) {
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
          "ExecStartPre=+/bin/echo \\\n# a comment\n ExecStop=/root/a", "Nice=-20", "[X-Site]\nExecStartPre=/root/a"})
        EXPECT_EQ(notes_on_drop_in("[Service]\n" + lines), std::vector<std::string>()) << lines;
}

TEST(SiteFiles, ALineIsNamedWithItsFileOnlyWhileSystemdHasItInForce) {
    Site site;
    site.drop_ins = {{"a.conf", "[Service]\nType = forking\nRestart=always\nExecStop=/root/a\n"}, {"b.conf", ""}};
    site.unit = {"Type=forking", "Restart=always", command("ExecStop", "/root/a")};
    EXPECT_TRUE(judged(site).obstacles.at(0).starts_with("a.conf: Type=forking"));
    EXPECT_EQ(judged(site).notes.size(), 4U);
    site.unit = {"Type=notify", "Restart=no", command("ExecStop", "/root/b"), command("ExecStopPost", "/root/a")};
    EXPECT_TRUE(judged(site).obstacles.empty());
    EXPECT_EQ(judged(site).notes.size(), 2U);
}

TEST(SiteFiles, WhatSystemdCannotTellIsSaid) {
    Site site;
    Steps unanswered;
    judge_site(site, unanswered);
    EXPECT_TRUE(unanswered.notes.at(0).starts_with("systemd does not answer"));
    site.runs_systemd = true;
    judge_site(site, unanswered);
    EXPECT_TRUE(unanswered.obstacles.at(0).starts_with("systemd does not answer"));
    site.unit = {"NeedDaemonReload=yes"};
    EXPECT_TRUE(judged(site).obstacles.at(0).contains("daemon-reload"));
}

}  // namespace
}  // namespace motet::migrate
