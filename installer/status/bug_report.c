/* SPDX-License-Identifier: GPL-3.0-or-later */
#include "installer/status/bug_report.h"

#include "base/core/file.h"
#include "base/core/memory.h"
#include "base/core/paths.h"
#include "installer/status/redact.h"
#include "installer/status/redact_profile.h"

#include <errno.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

enum { PROFILE_MAX = 4 << 20, ARCHIVE_MAX = 256 << 20, PART_SECONDS = 120 };

#define FOLDER "richtfest-report"
#define SELF "richtfest"
#define UPGRADE_LOGS "/var/log/unattended-upgrades/unattended-upgrades"
#define JOURNAL "journalctl", "--no-pager", "--quiet", "--output=short-iso", "--lines=10000"

const char rf_bug_report_notice[] =
    "This report contains software versions, hardware and firmware details, the profile, the status and recent logs.\n"
    "Passwords, keys, tokens, the paths of URLs and free-text guest settings were removed.\n"
    "It contains nothing from the guests' disks, no login log and no audit log.\n"
    "\n"
    "It does contain this personal and identifying data:\n"
    "- the customer's node ID, hostnames and domain names\n"
    "- names of admins, users, groups, shares and VPN devices\n"
    "- email addresses, and fingerprints of SSH keys\n"
    "- IP and MAC addresses, also of VPN clients\n"
    "- serial numbers of the server and its disks\n"
    "\n"
    "Read it before you publish it.\n";

/* Consecutive rows with the same file are joined. Logs are chosen by unit, since those of sudo, SSH and the guests'
 * consoles hold what people typed. DMI type 11 is left out, since providers pass credentials in it. */
static const struct part {
    const char *file;
    const char *const *argv;
} parts[] = {
    {"versions.txt", RF_ARGV(SELF, "--version")},
    {"versions.txt", RF_ARGV("uname", "--all")},
    {"versions.txt", RF_ARGV("cat", "/etc/debian_version", "/proc/cmdline")},
    {"versions.txt", RF_ARGV("dpkg-query", "--show")},
    {"inventory.json", RF_ARGV(SELF, "inventory")},
    {"firmware.txt", RF_ARGV("dmidecode", "--type=0,1,2,3,4,16,17")},
    {"firmware.txt", RF_ARGV("efibootmgr", "--verbose")},
    {"firmware.txt", RF_ARGV("mokutil", "--sb-state")},
    {"firmware.txt", RF_ARGV("grep", "--max-count=1", "microcode", "/proc/cpuinfo")},
    {"firmware.txt", RF_ARGV("lscpu")},
    {"storage.txt", RF_ARGV("lsblk", "--output=NAME,SIZE,TYPE,FSTYPE,PARTLABEL,MOUNTPOINTS,MODEL,SERIAL,REV,LOG-SEC")},
    {"storage.txt", RF_ARGV("cat", "/proc/mdstat")},
    {"storage.txt", RF_ARGV("df", "--local", "--human-readable")},
    {"network.txt", RF_ARGV("ip", "-details", "address")},
    {"network.txt", RF_ARGV("ip", "route", "show", "table", "all")},
    {"status.json", RF_ARGV(SELF, "status", "--json", "--recorded")},
    {"failed-units.txt", RF_ARGV("systemctl", "--failed", "--no-pager")},
    {"events.jsonl", RF_ARGV("tail", "--quiet", "--lines=5000", RF_LIVE_EVENTS, RF_STATE_EVENTS)},
    {"updates.log",
     RF_ARGV("tail", "--lines=500", "/var/log/apt/history.log", UPGRADE_LOGS ".log", UPGRADE_LOGS "-dpkg.log")},
    {"qemu.log", RF_ARGV("find", "/var/log/libvirt/qemu", "-name", "*.log", "!", "-name", "*-console.log", "-exec",
                         "tail", "--verbose", "--lines=200", "{}", "+")},
    {"kernel.log", RF_ARGV(JOURNAL, "--dmesg")},
    {"kernel-previous-boot.log", RF_ARGV(JOURNAL, "--dmesg", "--boot=-1")},
    {"services.log",
     RF_ARGV(JOURNAL, "--unit=richtfest*", "--unit=libvirtd", "--unit=systemd-networkd", "--unit=nftables",
             "--unit=mdmonitor", "--unit=smartmontools", "--unit=corosync", "--unit=pacemaker")},
};

/* The live system has no journal. */
static const struct part live_parts[] = {
    {"kernel.log", RF_ARGV("dmesg")},
    {"services.log", RF_ARGV("tail", "--lines=3000", "/run/udevd.log", "/run/networkd.log", "/run/resolved.log")},
};

static const struct part *for_this_system(const struct part *part)
{
    for (size_t i = 0; i < RF_COUNT(live_parts) && !rf_exists("/run/systemd/journal"); i++)
        if (strcmp(live_parts[i].file, part->file) == 0)
            return &live_parts[i];
    return part;
}

/* The running program, which need not be the one in PATH. */
static int run_part(rf_runner *runner, const struct part *part, struct rf_result *result, rf_error **err)
{
    rf_autofree char *self = strcmp(part->argv[0], SELF) == 0 ? realpath("/proc/self/exe", NULL) : NULL;
    const char *argv[20] = {self ?: part->argv[0]};
    for (size_t i = 1; part->argv[i] && i + 1 < RF_COUNT(argv); i++)
        argv[i] = part->argv[i];
    return rf_run_status(runner, &(struct rf_command){.argv = argv, .seconds = PART_SECONDS, .may_hang = true}, result,
                         err);
}

static void append_part(rf_runner *runner, const struct part *part, char **text)
{
    rf_autoresult struct rf_result result = {0};
    rf_autoerror rf_error *error = NULL;
    if (strstr(part->file, ".txt"))
        rf_append(text, "%s### %s %s\n", *text ? "\n" : "", part->argv[0], part->argv[1] ?: "");
    rf_autofree char *failure = run_part(runner, part, &result, &error) < 0 ? rf_error_text(error) : NULL;
    const char *output = failure ?: *result.out ? result.out : result.err;
    /* Output that is too long is cut from the front, possibly within a secret. */
    rf_append(text, "%s", result.out_size >= RF_COMMAND_OUTPUT_MAX / 2 ? strchrnul(output, '\n') : output);
}

static int write_redacted(const char *folder, const char *file, const json_t *secrets, const char *text, rf_error **err)
{
    rf_autofree char *path = rf_format("%s/%s", folder, file), *redacted = rf_redact(secrets, text);
    return rf_write_file(path, redacted, strlen(redacted), 0600, err);
}

static char *profile_text(json_t *secrets)
{
    rf_autosecret char *text = NULL;
    size_t size;
    const char *path = rf_exists(RF_STATE_PROFILE) ? RF_STATE_PROFILE : RF_LIVE_PROFILE;
    return rf_read_file(path, PROFILE_MAX, &text, &size, NULL) == 0 ? rf_redact_profile(text, size, secrets)
                                                                    : rf_strdup("# This machine has no profile.\n");
}

static int collect(rf_runner *runner, const char *folder, rf_error **err)
{
    rf_autojson json_t *secrets = rf_redact_stored_secrets("");
    rf_autosecret char *profile = profile_text(secrets), *text = NULL;
    if (rf_make_dirs(folder, 0700, err) < 0 ||
        write_redacted(folder, "README.txt", NULL, rf_bug_report_notice, err) < 0 ||
        write_redacted(folder, "profile.yaml", secrets, profile, err) < 0)
        return -1;
    for (size_t i = 0; i < RF_COUNT(parts); i++) {
        append_part(runner, for_this_system(&parts[i]), &text);
        if (i + 1 < RF_COUNT(parts) && strcmp(parts[i].file, parts[i + 1].file) == 0)
            continue;
        if (write_redacted(folder, parts[i].file, secrets, text, err) < 0)
            return -1;
        rf_free_secret(RF_STEAL(text));
    }
    return 0;
}

int rf_bug_report(rf_runner *runner, struct rf_result *ret_archive, rf_error **err)
{
    char work[] = "/run/richtfest-report.XXXXXX"; /* in memory, so a full or broken disk does not matter */
    if (!mkdtemp(work))
        return rf_fail_errno(err, RF_FAILED, errno, "cannot create a directory in /run");
    rf_autofree char *folder = rf_format("%s/" FOLDER, work);
    const struct rf_command pack = {.argv = RF_ARGV("tar", "--sort=name", "-czf", "-", "-C", work, FOLDER),
                                    .output_max = ARCHIVE_MAX};
    const int result = collect(runner, folder, err) < 0 ? -1 : rf_run(runner, &pack, ret_archive, err);
    rf_remove_tree(work, NULL);
    return result;
}
