/* SPDX-License-Identifier: GPL-3.0-or-later */
/* The program's commands: one file each (cmd_*.c), one row each in installer/cli/main.c. */
#pragma once

#include "base/core/error.h"
#include "base/core/problem.h"
#include "installer/cli/options.h"
#include "profiles/schema/profile.h"

#include <stdbool.h>

struct rf_subcommand {
    const char *name;  /* "image build": one or two words */
    const char *usage; /* what follows the name: "PROFILE [--machine FILE]" */
    const char *summary;
    const struct rf_option *options; /* its table; or NULL */
    const char *help;                /* what is to be said beyond the options: exit codes, whole lines; or NULL */
    bool hidden;                     /* for the project's own files: not listed */
    bool outlives_session;           /* it may take long, and goes on if its SSH session is dropped */
    /* `argv[0]` is the command's name. Returns the exit code. */
    int (*run)(const struct rf_subcommand *self, int argc, char **argv);
};

extern const struct rf_subcommand rf_cmd_check, rf_cmd_inventory, rf_cmd_plan, rf_cmd_apply, rf_cmd_status,
    rf_cmd_verify_boot, rf_cmd_image_build, rf_cmd_image_customize, rf_cmd_image_inspect, rf_cmd_image_import,
    rf_cmd_recipe_check, rf_cmd_recipe_list, rf_cmd_recipe_seed, rf_cmd_secrets_show, rf_cmd_vpn_show,
    rf_cmd_guest_list, rf_cmd_guest_console, rf_cmd_guest_snapshot, rf_cmd_guest_rollback, rf_cmd_guest_export,
    rf_cmd_guest_import, rf_cmd_guest_resize, rf_cmd_guest_delete, rf_cmd_artefact_list, rf_cmd_artefact_fetch,
    rf_cmd_artefact_verify, rf_cmd_root_list, rf_cmd_root_deploy, rf_cmd_root_rollback, rf_cmd_root_snapshot,
    rf_cmd_root_prune, rf_cmd_root_good, rf_cmd_docs, rf_cmd_md_event, rf_cmd_watch_guests, rf_cmd_watch_logins,
    rf_cmd_uplink, rf_cmd_state_export, rf_cmd_unlock, rf_cmd_install, rf_cmd_takeover, rf_cmd_image_netboot;

extern const struct rf_subcommand rf_cmd_cluster_ticket, rf_cmd_cluster_join, rf_cmd_cluster_sync,
    rf_cmd_cluster_confirm, rf_cmd_cluster_takeover, rf_cmd_cluster_remove, rf_cmd_cluster_serve, rf_cmd_cluster_status;
extern const struct rf_subcommand rf_cmd_update, rf_cmd_guest_upgrade, rf_cmd_monitor, rf_cmd_alerts_list,
    rf_cmd_alerts_login, rf_cmd_alerts_test, rf_cmd_totp_show, rf_cmd_login_limit;
extern const struct rf_subcommand rf_cmd_backup_login, rf_cmd_backup_run, rf_cmd_backup_list, rf_cmd_backup_restore,
    rf_cmd_backup_files, rf_cmd_backup_test, rf_cmd_backup_check, rf_cmd_backup_prune, rf_cmd_backup_key,
    rf_cmd_backup_confirm, rf_cmd_backup_restic, rf_cmd_backup_copy, rf_cmd_backup_pull, rf_cmd_backup_due,
    rf_cmd_backup_cleanup;
extern const struct rf_subcommand rf_cmd_load, rf_cmd_events, rf_cmd_profile_show;
extern const struct rf_subcommand rf_cmd_guest_start, rf_cmd_guest_shutdown, rf_cmd_guest_reboot;
extern const struct rf_subcommand rf_cmd_reboot, rf_cmd_rejoin, rf_cmd_cluster_maintain, rf_cmd_apt_guard,
    rf_cmd_root_carry;
extern const struct rf_subcommand rf_cmd_guest_move, rf_cmd_cluster_drain, rf_cmd_guest_replicate,
    rf_cmd_guest_failover;
extern const struct rf_subcommand rf_cmd_guest_routes, rf_cmd_front_switch, rf_cmd_cluster_witness;
extern const struct rf_subcommand rf_cmd_ha_promote, rf_cmd_ha_agent, rf_cmd_ha_fence, rf_cmd_ha_unfence,
    rf_cmd_ha_follow, rf_cmd_ha_apply;

extern const struct rf_subcommand rf_cmd_guest_inspect, rf_cmd_guest_cdrom, rf_cmd_guest_clone, rf_cmd_guest_abandon,
    rf_cmd_may_start;

extern const struct rf_subcommand rf_cmd_user_list, rf_cmd_user_add, rf_cmd_user_import, rf_cmd_user_disable,
    rf_cmd_user_enable, rf_cmd_user_reset, rf_cmd_user_unlock, rf_cmd_user_set, rf_cmd_user_rename, rf_cmd_user_retire;
extern const struct rf_subcommand rf_cmd_group_list, rf_cmd_group_add, rf_cmd_group_remove;
extern const struct rf_subcommand rf_cmd_mail_login, rf_cmd_mail_test, rf_cmd_vpn_revoke, rf_cmd_directory_login,
    rf_cmd_admin_revoke;
extern const struct rf_subcommand rf_cmd_pool_list, rf_cmd_pool_login, rf_cmd_pool_start, rf_cmd_pool_prune,
    rf_cmd_pool_forget;
extern const struct rf_subcommand rf_cmd_new, rf_cmd_manual, rf_cmd_report, rf_cmd_guest_enroll_keys;
extern const struct rf_subcommand rf_cmd_handover, rf_cmd_proxmox_answer, rf_cmd_proxmox_vm;
extern const struct rf_subcommand rf_cmd_profile_flatten, rf_cmd_audit, rf_cmd_audit_login, rf_cmd_audit_send;
extern const struct rf_subcommand rf_cmd_fleet_status, rf_cmd_fleet_trust, rf_cmd_fleet_plan, rf_cmd_fleet_apply,
    rf_cmd_fleet_pull, rf_cmd_fleet_update, rf_cmd_fleet_backup, rf_cmd_fleet_deploy, rf_cmd_fleet_audit,
    rf_cmd_fleet_serve, rf_cmd_fleet_work, rf_cmd_fleet_lock, rf_cmd_fleet_ssh, rf_cmd_fleet_remove_admin;

/* A row of the command table, or NULL after the last one. Defined in installer/cli/main.c. */
const struct rf_subcommand *rf_command_at(size_t index);

/* The title of the section that begins with this command, or NULL. Defined in installer/cli/main.c. */
const char *rf_command_heading(const struct rf_subcommand *command);

/* The list that `help` prints; the caller frees it. Defined in installer/cli/main.c. */
char *rf_help_text(void);

/* "richtfest: error: …" on standard error; returns the error's exit code. Frees the error. */
int rf_say_error(rf_error *err);

/* The profile that a command was given (installer/run/inputs.h): RF_OK and *ret_profile, which the caller frees, or the exit code of what
 * is wrong, which was said. `install`: the example key is wrong, too. */
int rf_command_profile(const char *path, bool install, rf_profile **ret_profile);

/* The problems on standard error, one line each, and `code` returned. */
int rf_say_problems(const rf_problems *problems, enum rf_code code);

/* rf_options_parse for the command's own table. Where it fails, that is said like rf_say_usage does and -1 returned: the command ends with
 * RF_USAGE. */
int rf_read_options(const struct rf_subcommand *command, int argc, char **argv, void *target, char ***ret_words);

/* The same for a command that takes options at most. False where it was given a word, too: RF_USAGE, and it was said. */
bool rf_read_options_only(const struct rf_subcommand *command, int argc, char **argv, void *target);

/* "richtfest COMMAND: what" and the usage line on standard error; returns RF_USAGE. */
int rf_say_usage(const struct rf_subcommand *command, const char *format, ...) RF_PRINTF(2, 3);
