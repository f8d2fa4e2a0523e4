#include "tools/motetctl/migrate/check.h"

#include <unistd.h>

#include <array>
#include <cstdio>
#include <filesystem>
#include <fstream>

#include "libs/base/format.h"
#include "libs/base/text.h"
#include "libs/config/totem_settings.h"
#include "tools/motetctl/config/config.h"
#include "tools/motetctl/config/reading.h"
#include "tools/motetctl/fields.h"
#include "tools/motetctl/files.h"
#include "tools/motetctl/migrate/steps.h"
#include "tools/motetctl/migrate/this_site.h"
#include "tools/motetctl/programs.h"
#include "tools/motetctl/remote/units.h"
#include "tools/motetctl/request.h"

namespace motet::ctl {
namespace {

constexpr std::chrono::seconds kLookLimit{80};

bool has_client_library(const std::filesystem::path& process) {
    constexpr std::array kLibraries{"/libcpg.so",    "/libcmap.so",       "/libcfg.so",
                                    "/libquorum.so", "/libvotequorum.so", "/libsam.so"};
    std::ifstream maps(process / "maps");
    for (std::string line; std::getline(maps, line);)
        if (std::ranges::any_of(kLibraries, [&](const char* name) { return line.find(name) != std::string::npos; }))
            return true;
    return false;
}

// What somebody has started from a shell or by cron must not get sshd or cron stopped.
std::string service_of(const std::filesystem::path& process) {
    std::ifstream groups(process / "cgroup");
    for (std::string line; std::getline(groups, line);) {
        if (line.find(":/system.slice/") == std::string::npos || !line.ends_with(".service")) continue;
        const std::string unit = std::filesystem::path(line).stem();
        return unit == "ssh" || unit == "sshd" || unit == "cron" ? "" : unit;
    }
    return {};
}

void look_at_processes(migrate::Machine& machine) {
    std::error_code ignored;
    const auto pids_of = [&ignored](const std::filesystem::path& process) {
        return std::filesystem::read_symlink(process / "ns/pid", ignored);
    };
    for (const std::filesystem::directory_entry& entry : std::filesystem::directory_iterator("/proc", ignored)) {
        const std::string pid = entry.path().filename();
        if (pid.find_first_not_of("0123456789") != std::string::npos || pid == std::to_string(getpid())) continue;
        if (pids_of(entry.path()) != pids_of("/proc/self")) continue;  // a container has its own libraries
        std::string program;
        std::getline(std::ifstream(entry.path() / "comm"), program);
        machine.runs = machine.runs || program == "corosync";
        if (has_client_library(entry.path())) machine.clients.push_back({program, pid, service_of(entry.path())});
    }
}

migrate::Machine this_machine() {
    migrate::Machine machine;
    look_at_processes(machine);
    machine.configured = machine.runs || !config_at_rest().empty();
    machine.version = run_one({{"/usr/sbin/corosync", "-v"}}, kLookLimit).output;
    machine.votes = migrate::votes_in(run_one({{"/usr/sbin/corosync-quorumtool", "-s", "-i"}}, kLookLimit).output);
    for (const char* unit : {"pve-ha-lrm", "pve-ha-crm"})
        if (unit_state(unit).active) machine.proxmox_ha.insert(unit);
    const std::string package = run_one({{"dpkg-query", "-W", "-f", "${Version}", "corosync"}}, kLookLimit).output;
    machine.newer_package = run_one({{"dpkg", "--compare-versions", package, "gt", "3.1.9+motet"}}, kLookLimit).status == 0;
    return machine;
}

void judge_files(const migrate::Machine& machine, migrate::Steps& steps) {
    const std::string file = config_at_rest();
    if (file.empty() && machine.runs)
        steps.obstacles.push_back("Corosync runs, and Motet would find no file; put it at " + place_for_config(false));
    if (file.empty()) return;
    if (file == place_for_config(true))
        steps.obstacles.push_back(formatted("Motet would read {} and not Corosync's file; remove it", file));
    const Outcome read = run_one({{reader_path(), "--check", "--as-start", "--config", file}}, kLookLimit);
    steps.notes.append_range(lines_of(read.errors));
    if (read.status == 1)
        steps.obstacles.push_back(formatted("Motet would not start with {}; fix the errors in the notes", file));
    // The check only warns of this, but the node would wait for its place in the list.
    const Result<std::string> text = read_file(file);
    const Result<config::Snapshot> config = text ? compile(*text, file, 0, Scrutiny::as_start) : text.error();
    if (!config && read.status == 0)
        steps.obstacles.push_back(formatted("{} could not be checked: {}", file, config.error().text));
    if (config && !config->get(config::kLocalPosition))
        steps.obstacles.push_back(formatted("no node in {} is this machine; correct the nodelist", file));
    if (config) migrate::compare_encryption(machine, *config, file, steps);
    if (config && machine.runs) {
        const Outcome members = run_one({{"/usr/sbin/corosync-quorumtool", "-l", "-a", "-i"}}, kLookLimit);
        migrate::compare_addresses(config::LinkTable::of(config::derive(*config)), members.output, steps);
    }
    if (read.status != 0 && read.status != 1)
        steps.obstacles.push_back(file +
                                  " could not be checked; install the libraries that dpkg -f motet_*.deb Depends names");
}

// For a node on which nothing is left to be refused.
std::vector<std::string> remarks_on_site() {
    migrate::Steps steps;
    migrate::Site site = migrate::this_site();
    // No reload is advised here: just after the installation, it can make systemd forget a running Corosync.
    std::erase(site.unit, migrate::kUnitChanged);
    migrate::judge_site(site, steps);
    std::ranges::move(steps.obstacles, std::back_inserter(steps.notes));
    return steps.notes;
}

}  // namespace

int run_site_notes(const Invocation& /*invocation*/) {
    for (const std::string& remark : remarks_on_site())
        if (std::puts(printable(remark).c_str()) < 0) return 1;
    return 0;
}

int run_migrate(const Invocation& invocation) {
    if (!invocation.given.has("check")) return bad_usage(invocation, "--check is missing");
    if (geteuid() != 0)
        return std::fputs("motetctl: only root sees the key and all processes; run this command as root\n", stderr), 1;
    migrate::Steps steps;
    if (is_down(invocation.runtime_dir)) {
        const migrate::Machine machine = this_machine();
        steps = migrate::steps_for(machine);
        judge_files(machine, steps);
        migrate::judge_site(migrate::this_site(), steps);
    } else {
        steps.notes.emplace_back("Motet runs on this node already");
        std::ranges::move(remarks_on_site(), std::back_inserter(steps.notes));
    }
    if (!steps.obstacles.empty()) steps.commands.clear();
    if (!steps.condition.empty()) steps.obstacles.push_back(steps.condition);
    std::string text;
    for (const std::string& note : steps.notes) text += formatted("Note: {}\n", printable(note));
    for (const std::string& obstacle : steps.obstacles) text += formatted("Not yet: {}\n", printable(obstacle));
    if (!steps.commands.empty())
        text += std::string(steps.obstacles.empty() ? "This node can be moved. In" : "Only then, in") +
                " the folder above Motet's packages, run:\n";
    for (const std::string& command : steps.commands) text += formatted("    {}\n", printable(command));
    if (invocation.json)
        text =
            dumped(
                {{"schema", kSchema}, {"obstacles", steps.obstacles}, {"notes", steps.notes}, {"steps", steps.commands}}) +
            "\n";
    return std::fputs(text.c_str(), stdout) < 0 || !steps.obstacles.empty() ? 1 : 0;
}

}  // namespace motet::ctl
