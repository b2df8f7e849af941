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

#include <string.h>
#include <sys/stat.h>

static const struct rf_subcommand *const commands[] = {
    &rf_cmd_new,
    &rf_cmd_check,
    &rf_cmd_profile_flatten,
    &rf_cmd_inventory,
    &rf_cmd_plan,
    &rf_cmd_apply,
    &rf_cmd_docs,
    &rf_cmd_manual,
    &rf_cmd_install,
    &rf_cmd_image_build,
    &rf_cmd_image_customize,
    &rf_cmd_image_netboot,
    &rf_cmd_image_inspect,
    &rf_cmd_recipe_check,
    &rf_cmd_recipe_list,
    &rf_cmd_recipe_seed,
    &rf_cmd_proxmox_answer,
    &rf_cmd_proxmox_vm,
    &rf_cmd_artefact_list,
    &rf_cmd_artefact_fetch,
    &rf_cmd_artefact_verify,
    &rf_cmd_fleet_status,
    &rf_cmd_fleet_trust,
    &rf_cmd_fleet_ssh,
    &rf_cmd_fleet_plan,
    &rf_cmd_fleet_apply,
    &rf_cmd_fleet_pull,
    &rf_cmd_fleet_update,
    &rf_cmd_fleet_backup,
    &rf_cmd_fleet_deploy,
    &rf_cmd_fleet_remove_admin,
    &rf_cmd_fleet_audit,
    &rf_cmd_fleet_serve,
    &rf_cmd_fleet_work,
    &rf_cmd_fleet_lock,
    &rf_cmd_status,
    &rf_cmd_report,
    &rf_cmd_handover,
    &rf_cmd_load,
    &rf_cmd_events,
    &rf_cmd_audit,
    &rf_cmd_audit_login,
    &rf_cmd_audit_send,
    &rf_cmd_profile_show,
    &rf_cmd_update,
    &rf_cmd_reboot,
    &rf_cmd_rejoin,
    &rf_cmd_apt_guard,
    &rf_cmd_alerts_list,
    &rf_cmd_alerts_login,
    &rf_cmd_alerts_test,
    &rf_cmd_unlock,
    &rf_cmd_pool_list,
    &rf_cmd_pool_login,
    &rf_cmd_pool_start,
    &rf_cmd_pool_prune,
    &rf_cmd_pool_forget,
    &rf_cmd_verify_boot,
    &rf_cmd_image_import,
    &rf_cmd_root_list,
    &rf_cmd_root_deploy,
    &rf_cmd_root_rollback,
    &rf_cmd_root_snapshot,
    &rf_cmd_root_prune,
    &rf_cmd_root_good,
    &rf_cmd_root_carry,
    &rf_cmd_md_event,
    &rf_cmd_may_start,
    &rf_cmd_watch_guests,
    &rf_cmd_watch_logins,
    &rf_cmd_monitor,
    &rf_cmd_login_limit,
    &rf_cmd_uplink,
    &rf_cmd_state_export,
    &rf_cmd_takeover,
    &rf_cmd_front_switch,
    &rf_cmd_guest_list,
    &rf_cmd_guest_console,
    &rf_cmd_guest_start,
    &rf_cmd_guest_shutdown,
    &rf_cmd_guest_reboot,
    &rf_cmd_guest_snapshot,
    &rf_cmd_guest_rollback,
    &rf_cmd_guest_upgrade,
    &rf_cmd_guest_export,
    &rf_cmd_guest_inspect,
    &rf_cmd_guest_import,
    &rf_cmd_guest_cdrom,
    &rf_cmd_guest_enroll_keys,
    &rf_cmd_guest_clone,
    &rf_cmd_guest_resize,
    &rf_cmd_guest_delete,
    &rf_cmd_guest_abandon,
    &rf_cmd_guest_move,
    &rf_cmd_guest_replicate,
    &rf_cmd_guest_failover,
    &rf_cmd_guest_routes,
    &rf_cmd_secrets_show,
    &rf_cmd_vpn_show,
    &rf_cmd_vpn_revoke,
    &rf_cmd_totp_show,
    &rf_cmd_user_list,
    &rf_cmd_user_add,
    &rf_cmd_user_import,
    &rf_cmd_user_set,
    &rf_cmd_user_rename,
    &rf_cmd_user_disable,
    &rf_cmd_user_enable,
    &rf_cmd_user_reset,
    &rf_cmd_user_unlock,
    &rf_cmd_user_retire,
    &rf_cmd_group_list,
    &rf_cmd_group_add,
    &rf_cmd_group_remove,
    &rf_cmd_mail_login,
    &rf_cmd_mail_test,
    &rf_cmd_directory_login,
    &rf_cmd_admin_revoke,
    &rf_cmd_backup_login,
    &rf_cmd_backup_run,
    &rf_cmd_backup_list,
    &rf_cmd_backup_restore,
    &rf_cmd_backup_confirm,
    &rf_cmd_backup_files,
    &rf_cmd_backup_test,
    &rf_cmd_backup_check,
    &rf_cmd_backup_prune,
    &rf_cmd_backup_key,
    &rf_cmd_backup_restic,
    &rf_cmd_backup_copy,
    &rf_cmd_backup_pull,
    &rf_cmd_backup_due,
    &rf_cmd_backup_cleanup,
    &rf_cmd_cluster_status,
    &rf_cmd_cluster_ticket,
    &rf_cmd_cluster_join,
    &rf_cmd_cluster_sync,
    &rf_cmd_cluster_confirm,
    &rf_cmd_cluster_takeover,
    &rf_cmd_cluster_remove,
    &rf_cmd_cluster_serve,
    &rf_cmd_cluster_drain,
    &rf_cmd_cluster_maintain,
    &rf_cmd_cluster_witness,
    &rf_cmd_ha_promote,
    &rf_cmd_ha_agent,
    &rf_cmd_ha_fence,
    &rf_cmd_ha_unfence,
    &rf_cmd_ha_follow,
    &rf_cmd_ha_apply,
};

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
                                              {"user remove", "user retire"},      {"ha status", "cluster status"}};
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
    umask(077); /* what is meant for others says so */
    int code = dispatch(argc - 1, argv + 1);
    if (fflush(stdout) == 0 && !ferror(stdout)) /* what went wrong before the last buffer is not flushed again */
        return code;
    fputs(RF_ERROR_PREFIX "cannot write all output to standard output\n", stderr);
    return code == RF_OK ? RF_FAILED : code; /* "state export >full-disk" must not look like a backup */
}
