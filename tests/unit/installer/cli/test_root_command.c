/* SPDX-License-Identifier: GPL-3.0-or-later */
#include "installer/cli/root_command.h"
#include "tests/unit/installer/played_run.h"

enum { NO_LOOP = 77 };

static void walk(struct played *machine, const rf_plan *plan, enum rf_phase phase)
{
    rf_autoerror rf_error *error = NULL;
    struct rf_step_env env = {.runner = &machine->runner};
    const struct rf_apply_options options = {.phase = phase};
    if (rf_plan_apply(plan, &env, &options, NULL, &error) == 0)
        return;
    rf_autofree char *why = rf_error_text(error);
    fprintf(stderr, "%s\n", why);
    _exit(PLAYED_BROKEN);
}

/* As installer/cli/node/cmd_root_deploy.c does it. */
static void deploy(struct played *machine, const struct rf_root_command *command)
{
    static const struct rf_site_options options = {.medium = "/medium", .target = RF_ROOTS_TARGET};
    rf_autodeploy rf_deploy *deploy = rf_deploy_new(command->profile, command->machine, command->layout, &options);
    rf_autoplan rf_plan *plan = rf_plan_new();
    rf_deploy_make_beside(deploy, rf_roots_next(command->roots), command->roots->running);
    rf_deploy_beside_steps(deploy, false, plan);
    walk(machine, plan, RF_PHASE_NODE);
}

/* Why it does not work with that profile; the caller frees it. */
static char *refused(struct played *machine, const char *profile)
{
    rf_autorootcommand struct rf_root_command command = {.runner = &machine->runner};
    rf_autoerror rf_error *error = NULL;
    played_put("/profile.yaml", profile);
    NEED(rf_root_command_open_live(&command, "/profile.yaml", "a test", &error) < 0);
    return rf_error_text(error);
}

static void need_words(const char *text, const char *words)
{
    if (strstr(text, words))
        return;
    fprintf(stderr, "\"%s\" does not say \"%s\"\n", text, words);
    _exit(PLAYED_BROKEN);
}

/* What a person does who reads the messages, with the very command that the last one names. */
static void unlock_by_hand(struct played *machine, const char *profile)
{
    static const char opens[] = "`cryptsetup open --allow-discards --disable-keyring " RF_DATA_DEVICE " ";
    const char *storage = strstr(profile, "\nstorage:\n") + strlen("\nstorage:\n");
    rf_autofree char *encrypted =
        rf_format("%.*s  encryption: {unlock: passphrase}\n%s", (int)(storage - profile), profile, storage);
    rf_autofree char *unsaid = refused(machine, profile), *locked = refused(machine, encrypted);
    need_words(unsaid, RF_DATA_DEVICE " is encrypted, but the profile does not specify encryption");
    need_words(locked, "the recovery key must be entered manually");
    need_words(locked, opens);
    char *name = strstr(locked, opens) + strlen(opens);
    *strchr(name, '`') = '\0';
    NEED(rf_run_argv(&machine->runner, RF_ARGV("cryptsetup", "open", RF_DATA_DEVICE, name), NULL) == 0);
}

/* In the ISO's shell, after a restart. */
static int deploy_in_a_live_system(const char *top, enum rf_unlock unlock)
{
    struct played machine = {.runner.ops = &played_ops};
    rf_autoprofile rf_profile *profile = played_profile(RF_LEVEL_RAID1, 2);
    autoplayedrun struct played_run run = {0};
    rf_autorootcommand struct rf_root_command command = {.runner = &machine.runner};
    rf_autoerror rf_error *error = NULL;
    if (!played_enter(&machine, top, 2))
        return NO_LOOP;
    profile->storage.encryption.unlock = unlock;
    played_plan(profile, &run);
    machine.layout = run.layout;
    walk(&machine, run.plan, RF_PHASE_INSTALL);
    played_restart(&machine);
    played_put("/profile.yaml", profile->text);
    if (unlock != RF_UNLOCK_NONE)
        unlock_by_hand(&machine, profile->text);
    const int opened = rf_root_command_open_live(&command, "/profile.yaml", "a test", &error);
    rf_autofree char *why = rf_error_text(error);
    if (why)
        fprintf(stderr, "%s\n", why);
    NEED(opened == 0);
    NEED(command.roots->running == 1 && command.roots->count == 1);
    deploy(&machine, &command);
    rf_autoroots rf_roots *roots = NULL;
    NEED(rf_roots_read(RF_ROOTS_TOP, 0, &roots, NULL) == 0);
    NEED(roots->count == 2 && roots->choice.root == 2 && roots->choice.before == 1 && *roots->choice.trial);
    return 0;
}

static void check_deployed(enum rf_unlock unlock)
{
    int status;
    if (played_lacks()) {
        print_message("skipped: there is no %s\n", played_lacks());
        skip();
    }
    const pid_t pid = fork();
    if (pid == 0)
        _exit(deploy_in_a_live_system(unit_scratch(), unlock));
    assert_int_equal(waitpid(pid, &status, 0), pid);
    if (WIFEXITED(status) && WEXITSTATUS(status) == NO_LOOP) {
        print_message("skipped: no loop device to be had\n");
        skip();
    }
    assert_int_equal(status, 0);
}

static void a_node_that_does_not_start_gets_another_root(void **state)
{
    (void)state;
    check_deployed(RF_UNLOCK_NONE);
}

static void one_that_a_person_has_to_unlock(void **state)
{
    (void)state;
    check_deployed(RF_UNLOCK_PASSPHRASE);
}

int main(void)
{
    const struct CMUnitTest tests[] = {cmocka_unit_test(a_node_that_does_not_start_gets_another_root),
                                       cmocka_unit_test(one_that_a_person_has_to_unlock)};
    return cmocka_run_group_tests_name("installer/root_command", tests, unit_scratch_open, unit_scratch_close);
}
