/* SPDX-License-Identifier: GPL-3.0-or-later */
/* The program: finds the command in the table and runs it. */
#include "base/core/error_prefix.h"
#include "base/core/file.h"
#include "base/core/installed.h"
#include "base/core/memory.h"
#include "base/run/hangup.h"
#include "installer/cli/audited.h"
#include "installer/cli/command_line.h"
#include "installer/cli/subcommand.h"
#include "profiles/yaml/suggest.h"

#include <libxml/parser.h>
#include <string.h>
#include <sys/stat.h>

/* The rows rf_cmd_NAME, in the order of the help. */
/* clang-format off */
#define COMMANDS(X) \
    X(new) X(check) X(profile_set) X(profile_flatten) X(inventory) X(plan) X(apply) X(docs) X(manual) \
    X(install) X(image_build) X(image_customize) X(image_netboot) X(image_inspect) X(recipe_check) X(recipe_list) \
    X(recipe_seed) X(proxmox_answer) X(proxmox_vm) X(artefact_list) X(artefact_fetch) X(artefact_verify) \
    X(fleet_status) X(fleet_trust) X(fleet_ssh) X(fleet_plan) X(fleet_apply) X(fleet_pull) X(fleet_update) \
    X(fleet_backup) X(fleet_deploy) X(fleet_remove_admin) X(fleet_audit) X(fleet_serve) X(fleet_work) X(fleet_lock) \
    X(status) X(report) X(handover) X(load) X(events) X(audit) X(audit_login) X(audit_send) X(profile_show) X(update) \
    X(reboot) X(rejoin) X(apt_guard) X(alerts_list) X(alerts_login) X(alerts_test) X(unlock) X(pool_list) \
    X(pool_login) X(pool_start) X(pool_prune) X(pool_forget) X(verify_boot) X(image_import) X(root_list) \
    X(root_deploy) X(root_rollback) X(root_snapshot) X(root_prune) X(root_good) X(root_carry) X(md_event) X(may_start) \
    X(watch_guests) X(watch_logins) X(monitor) X(login_limit) X(uplink) X(state_export) X(takeover) X(front_switch) \
    X(batch) X(as) X(download) \
    X(guest_list) X(guest_add) X(guest_set) X(guest_remove) \
    X(guest_screen) X(guest_console) X(guest_start) X(guest_shutdown) X(guest_reboot) X(guest_snapshot) \
    X(guest_rollback) X(guest_upgrade) X(guest_export) X(guest_inspect) X(guest_import) X(guest_cdrom) \
    X(guest_enroll_keys) X(guest_clone) X(guest_resize) X(guest_delete) X(guest_abandon) X(guest_move) \
    X(guest_replicate) X(guest_failover) X(guest_recover) X(guest_routes) X(public_network) \
    X(secrets_show) X(vpn_show) X(vpn_revoke) X(totp_show) X(user_list) X(user_add) X(user_import) X(user_set) \
    X(user_rename) X(user_disable) X(user_enable) X(user_reset) X(user_unlock) X(user_retire) X(group_list) \
    X(group_add) X(group_remove) X(mail_login) X(mail_test) X(directory_login) X(admin_revoke) X(staff_password) \
    X(drive_import) X(drive_status) X(drive_cancel) \
    X(backup_login) X(backup_run) X(backup_list) X(backup_restore) X(backup_confirm) X(backup_files) X(backup_test) \
    X(backup_check) X(backup_prune) X(backup_key) X(backup_restic) X(backup_copy) X(backup_pull) X(backup_due) \
    X(backup_cleanup) X(backup_browse) \
    X(cluster_status) X(cluster_ticket) X(cluster_join) X(cluster_sync) X(cluster_confirm) X(cluster_takeover) \
    X(cluster_remove) X(cluster_serve) X(cluster_drain) X(cluster_maintain) X(cluster_witness) X(cluster_run) \
    X(ha_promote) X(ha_agent) X(ha_fence) X(ha_unfence) X(ha_follow) X(ha_apply)
/* clang-format on */
#define DECLARE(name) extern const struct rf_subcommand rf_cmd_##name;
#define LIST(name) &rf_cmd_##name,

COMMANDS(DECLARE)
static const struct rf_subcommand *const commands[] = {COMMANDS(LIST)};

/* In the help, each stands before its first command. */
static const struct {
    const struct rf_subcommand *first;
    const char *title;
} headings[] = {
    {&rf_cmd_new, "Profiles and plans"},
    {&rf_cmd_install, "On a workstation"},
    {&rf_cmd_fleet_status, "Many nodes from a workstation"},
    {&rf_cmd_status, "On a node"},
    {&rf_cmd_guest_list, "Guests"},
    {&rf_cmd_secrets_show, "Users and access"},
    {&rf_cmd_drive_import, "Network drives"},
    {&rf_cmd_backup_login, "Backups"},
    {&rf_cmd_cluster_status, "Cluster"},
};

static const char exit_codes[] =
    "Exit status: 0 success, 1 invalid input, 2 refused or postponed, 3 the operation failed, 64 usage error.\n";

const struct rf_subcommand *rf_command_at(size_t index)
{
    return index < RF_COUNT(commands) ? commands[index] : NULL;
}

const char *rf_command_heading(const struct rf_subcommand *command)
{
    for (size_t i = 0; i < RF_COUNT(headings); i++)
        if (headings[i].first == command)
            return headings[i].title;
    return NULL;
}

char *rf_help_text(void)
{
    char *text = rf_format("Richtfest %s: from bare disks to a working customer environment.\n\n"
                           "usage: richtfest COMMAND …\n",
                           RF_VERSION);
    for (size_t i = 0; i < RF_COUNT(commands); i++) {
        if (rf_command_heading(commands[i]))
            rf_append(&text, "\n%s:\n", rf_command_heading(commands[i]));
        if (!commands[i]->hidden)
            rf_append(&text, "  %-18s %s\n", commands[i]->name, commands[i]->summary);
    }
    rf_append(&text, "\n  %-18s %s\n  %-18s %s\n\n%s", "help [COMMAND]", "show this list, or a command's options",
              "--version", "print the version and commit", exit_codes);
    return text;
}

static bool in_group(const struct rf_subcommand *command, const char *word)
{
    const size_t length = strlen(word);
    return !command->hidden && strncmp(command->name, word, length) == 0 && command->name[length] == ' ';
}

/* The first word of commands that have two. */
static bool is_group(const char *word)
{
    for (size_t i = 0; i < RF_COUNT(commands); i++)
        if (in_group(commands[i], word))
            return true;
    return false;
}

static void list_group(FILE *out, const char *word)
{
    fprintf(out, "usage: richtfest %s COMMAND …\n\n", word);
    for (size_t i = 0; i < RF_COUNT(commands); i++)
        if (in_group(commands[i], word))
            fprintf(out, "  %-18s %s\n", commands[i]->name, commands[i]->summary);
}

/* What administrators try first, and what it is called here. */
static const char *synonym(const char *typed)
{
    static const char *const synonyms[][2] = {{"guest restore", "backup restore"}, {"guest backup", "backup run"},
                                              {"guest stop", "guest shutdown"},    {"guest restart", "guest reboot"},
                                              {"guest migrate", "guest move"},     {"user delete", "user retire"},
                                              {"user remove", "user retire"},      {"ha status", "cluster status"},
                                              {"guest create", "guest add"},       {"guest edit", "guest set"}};
    for (size_t i = 0; i < RF_COUNT(synonyms); i++)
        if (strcmp(typed, synonyms[i][0]) == 0)
            return synonyms[i][1];
    return NULL;
}

/* A similar name in another group may be a destructive command, so suggestions stay within the group. */
static int unknown(int argc, char **argv)
{
    const bool grouped = argc > 1 && is_group(argv[0]);
    const size_t skipped = grouped ? strlen(argv[0]) + 1 : 0;
    const char *names[RF_COUNT(commands)] = {0};
    for (size_t i = 0; i < RF_COUNT(commands); i++)
        if (grouped ? in_group(commands[i], argv[0]) : !commands[i]->hidden)
            names[i] = commands[i]->name + skipped;
    rf_autofree char *typed = grouped ? rf_format("%s %s", argv[0], argv[1]) : rf_strdup(argv[0]);
    const char *similar = rf_suggest(typed + skipped, names, RF_COUNT(names));
    const char *near = synonym(typed) ?: similar ? similar - skipped : NULL;
    fprintf(stderr, RF_ERROR_PREFIX "unknown command `%s`", typed);
    fprintf(stderr, near ? "; did you mean `%s`?\n" : grouped ? "\n" : "; run `richtfest help` for a list\n", near);
    if (grouped)
        list_group(stderr, argv[0]);
    return RF_USAGE;
}

/* The commands of one group: asked for by `help GROUP` and `GROUP --help`, or met by `GROUP` alone. */
static int group(FILE *out, char *word)
{
    if (!is_group(word))
        return unknown(1, (char *[]){word, NULL});
    list_group(out, word);
    return out == stdout ? RF_OK : RF_USAGE;
}

static bool asks_help(const char *word)
{
    return strcmp(word, "--help") == 0 || strcmp(word, "-h") == 0;
}

static int help(int argc, char **argv)
{
    int words;
    if (argc == 0) {
        rf_autofree char *text = rf_help_text();
        fputs(text, stdout);
        return RF_OK;
    }
    const struct rf_subcommand *command = rf_command_find(argc, argv, &words);
    if (!command)
        return argc == 1 ? group(stdout, argv[0]) : unknown(argc, argv);
    rf_autofree char *options = rf_options_text(command->options);
    printf("usage: richtfest %s %s\n\n%s\n%s%s%s", command->name, command->usage, command->summary,
           *options || command->help ? "\n" : "", options, command->help ? command->help : "");
    return RF_OK;
}

static int dispatch(int argc, char **argv)
{
    if (argc == 0) {
        rf_autofree char *text = rf_help_text();
        fputs(text, stderr);
        return RF_USAGE;
    }
    if (strcmp(argv[0], "help") == 0 || asks_help(argv[0]))
        return help(argc - 1, argv + 1);
    if (strcmp(argv[0], "--version") == 0)
        return printf("richtfest %s (commit %s)\n", RF_VERSION, RF_COMMIT) < 0 ? RF_FAILED : RF_OK;
    int words;
    const struct rf_subcommand *command = rf_command_find(argc, argv, &words);
    if (!command && (argc == 1 || asks_help(argv[1])))
        return group(argc == 1 ? stderr : stdout, argv[0]);
    if (!command)
        return unknown(argc, argv);
    for (int i = words; i < argc && strcmp(argv[i], "--") != 0; i++)
        if (asks_help(argv[i]))
            return help(words, argv);
    if (command->outlives_session)
        rf_survive_hangup();
    return rf_run_audited(command, argc - words + 1, argv + words - 1);
}

/* An installed program uses the recipes below its prefix, and one that was built in a checkout uses that checkout's. */
static void find_recipes(void)
{
    rf_autofree char *installed = rf_installed_path("recipes");
    if (installed) {
        setenv("RICHTFEST_RECIPES", installed, 0);
        return;
    }
    char program[4096];
    ssize_t length = readlink("/proc/self/exe", program, sizeof(program) - 1);
    program[length > 0 ? length : 0] = '\0';
    char *slash = strrchr(program, '/');
    if (!slash)
        return;
    *slash = '\0';
    rf_autofree char *recipes = rf_format("%s/../postinstall/recipes", program);
    if (rf_exists(recipes))
        setenv("RICHTFEST_RECIPES", recipes, 0);
}

/* `su` without a dash leaves a PATH without the tools that an administrator needs. */
static void complete_path(void)
{
    const char *path = getenv("PATH");
    rf_autofree char *longer =
        rf_format("%s%s/usr/local/sbin:/usr/sbin:/sbin:/usr/bin:/bin", path ? path : "", path ? ":" : "");
    setenv("PATH", longer, 1);
}

int main(int argc, char **argv)
{
    complete_path();
    find_recipes();
    xmlInitParser(); /* libxml2 requires this before threads use it */
    umask(077);      /* what is meant for others says so */
    int code = dispatch(argc - 1, argv + 1);
    if (fflush(stdout) == 0 && !ferror(stdout)) /* what went wrong before the last buffer is not flushed again */
        return code;
    fputs(RF_ERROR_PREFIX "cannot write all output to standard output\n", stderr);
    return code == RF_OK ? RF_FAILED : code; /* "state export >full-disk" must not look like a backup */
}
