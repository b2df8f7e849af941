/* SPDX-License-Identifier: GPL-3.0-or-later */
/*
 * An installation that is killed at every step of its plan, before it looks, when it has looked, when it has worked and when it is done; and between
 * its commands, each run one command later than the last. The next run goes on from what is there, every other time after the machine was started
 * again. In the end there is what an undisturbed run makes, and a disk that no profile means is as it was. The same with real kernels and power
 * cuts: tests/lab/test_kill_points.py.
 */
#include "tests/unit/installer/played_run.h"

#include <signal.h>
#include <sys/prctl.h>

enum { ENOUGH = 200, POINT = 64 };

static const struct {
    const char *name;
    enum rf_level level;
    size_t disks;
    enum rf_unlock unlock;
} shapes[] = {{"single", RF_LEVEL_SINGLE, 1, RF_UNLOCK_NONE},
              {"raid1", RF_LEVEL_RAID1, 2, RF_UNLOCK_NONE},
              {"raid5", RF_LEVEL_RAID5, 3, RF_UNLOCK_NONE},
              {"encrypted", RF_LEVEL_SINGLE, 1, RF_UNLOCK_TANG}};

struct kills {
    struct played machine;
    rf_profile *profile;
    char *wanted; /* what an undisturbed run makes */
    unsigned count;
};

static int install_here(struct kills *self, const char *kill_at, unsigned command)
{
    autoplayedrun struct played_run run = {0};
    rf_autoerror rf_error *error = NULL;
    played_plan(self->profile, &run);
    self->machine.layout = run.layout;
    played_udev(&self->machine); /* it has gone on when the last run was killed */
    rf_autorunner rf_runner *runner = rf_runner_fault(&self->machine.runner, command, -1);
    struct rf_step_env env = {.runner = runner};
    const struct rf_apply_options options = {.phase = RF_PHASE_INSTALL, .kill_at = kill_at};
    if (rf_plan_apply(run.plan, &env, &options, NULL, &error) == 0)
        return 0;
    rf_autofree char *why = rf_error_text(error);
    fprintf(stderr, "%s\n", why);
    return 1;
}

/* A run in a process of its own. Whether it was killed; else it has come to its good end. `command`: from 1, 0: at none. */
static bool install(struct kills *self, const char *kill_at, unsigned command)
{
    const pid_t pid = fork();
    if (pid == 0)
        _exit(install_here(self, kill_at, command));
    int status;
    NEED(waitpid(pid, &status, 0) == pid);
    if (WIFSIGNALED(status) && WTERMSIG(status) == SIGKILL) {
        if (++self->count % 2)
            played_restart(&self->machine);
        return true;
    }
    if (status != 0)
        fprintf(stderr, "the run of `%s`, command %u, ended with %d\n", kill_at ? kill_at : "", command, status);
    NEED(status == 0);
    return false;
}

/* Random, or of the moment, or of the run that wrote it. */
static bool is_of_its_own(const char *path)
{
    static const char *const names[] = {"/machine-id", "/state/machine.json", "/roots/1.json"};
    for (size_t i = 0; i < RF_COUNT(names); i++)
        if (strlen(path) > strlen(names[i]) && strcmp(path + strlen(path) - strlen(names[i]), names[i]) == 0)
            return true;
    return false;
}

static void add_files(char **text, const char *path)
{
    struct stat status;
    char xxh3[33] = "";
    NEED(lstat(path, &status) == 0);
    if (S_ISREG(status.st_mode) && !is_of_its_own(path))
        NEED(rf_xxh3_file(path, xxh3, NULL, NULL, NULL) == 0);
    rf_append(text, "%s %o %s\n", path, status.st_mode, xxh3);
    rf_autonames char **names = S_ISDIR(status.st_mode) ? rf_sys_names("", "%s", path) : NULL;
    for (char **name = names; name && *name; name++) {
        rf_autofree char *below = rf_format("%s/%s", path, *name);
        add_files(text, below);
    }
}

/* As the node's start does: a run on a finished node leaves the volume for its secrets alone. */
static void activate_all(struct kills *self)
{
    rf_autofree char *group = played_lvm("group"), *private = played_lvm("private"), *ignored = NULL;
    rf_autofree char *path = rf_format("%s/%s", group, private);
    if (private)
        play_lvchange(&self->machine, RF_ARGV("lvchange", path), &ignored);
}

/* All signatures, partitions and arrays, and every file. */
static char *picture(struct kills *self)
{
    activate_all(self);
    rf_automachine rf_machine *machine = NULL;
    NEED(rf_machine_probe("", &machine, NULL) == 0);
    rf_autojson json_t *all = rf_machine_to_json(machine);
    rf_autofree char *disks = rf_json_text(json_object_get(all, "disks"));
    rf_autofree char *volumes = rf_json_text(json_object_get(all, "volumes"));
    char *text = rf_format("%s%s", disks, volumes);
    add_files(&text, "/content");
    return text;
}

/* It comes to its end now, and there is what there should be. */
static void finished(struct kills *self, const char *how)
{
    NEED(!install(self, NULL, 0));
    rf_autofree char *found = picture(self);
    const char *is = found, *wanted = self->wanted;
    while (*is && *is == *wanted) {
        is++;
        wanted++;
    }
    if (*is == *wanted)
        return;
    while (is > found && is[-1] != '\n') {
        is--;
        wanted--;
    }
    fprintf(stderr, "killed %s, there is\n%.*s\nand not\n%.*s\n", how, (int)strcspn(is, "\n"), is,
            (int)strcspn(wanted, "\n"), wanted);
    _exit(1);
}

/* One installation that is killed over and over, each run taking up what the one before has left. */
static void at_steps(struct kills *self, const rf_plan *plan, const char *const *places)
{
    played_blank(&self->machine);
    for (size_t i = 0; i < plan->count; i++)
        for (const char *const *place = places; *place; place++) {
            char point[POINT];
            snprintf(point, sizeof(point), "%s:%s", plan->steps[i].id, *place);
            if (!install(self, point, 0)) {
                fprintf(stderr, "%s was not reached\n", point);
                _exit(1);
            }
        }
    finished(self, "around every step");
}

static void at_commands(struct kills *self)
{
    played_blank(&self->machine);
    unsigned command = 1;
    while (install(self, NULL, command))
        command++;
    finished(self, "between commands");
}

/* "after" leaves a step that is done, and has nothing to be killed in any more. */
static const char *const before_done[] = {"before", "probed", "applied", NULL}, *const done[] = {"after", NULL};

/* On the volume behind the encryption, and not on the system's: there their names lead nowhere as long as that is not mounted. */
static void secrets_are_apart(void)
{
    static const char *const names[] = {"guests", "ca", "vpn", "caddy"};
    struct stat status;
    for (size_t i = 0; i < RF_COUNT(names); i++) {
        rf_autofree char *apart = rf_format("/content/dm-1/%s", names[i]),
                         *name = rf_format("/content/md127/state/%s", names[i]);
        NEED(rf_exists(apart) && lstat(name, &status) == 0 && !rf_exists(name));
    }
}

static unsigned kill_all(struct kills *self)
{
    autoplayedrun struct played_run run = {0};
    char before[33], after[33];
    NEED(rf_xxh3_file(PLAYED_OTHER, before, NULL, NULL, NULL) == 0);
    played_plan(self->profile, &run);
    NEED(!install(self, NULL, 0));
    self->wanted = picture(self);
    if (self->profile->storage.encryption.unlock != RF_UNLOCK_NONE)
        secrets_are_apart();
    at_steps(self, run.plan, before_done);
    at_steps(self, run.plan, done);
    at_commands(self);
    NEED(rf_xxh3_file(PLAYED_OTHER, after, NULL, NULL, NULL) == 0);
    NEED(strcmp(before, after) == 0); /* else a disk that no profile means was written to */
    return self->count;
}

/* Of one shape, in a process of its own, which goes into the machine's root directory. */
struct child {
    pid_t pid;
    int answer; /* the number of points, which an exit status has no room for */
};

static void kill_shape(const char *top, size_t shape, int answer)
{
    struct kills self = {.machine.runner.ops = &played_ops};
    NEED(prctl(PR_SET_PDEATHSIG, SIGKILL) == 0); /* where another shape fails first */
    self.profile = played_profile(shapes[shape].level, shapes[shape].disks);
    self.profile->storage.encryption.unlock = shapes[shape].unlock;
    self.profile->storage.encryption.tang.url = rf_strdup("http://tang.example");
    self.profile->storage.encryption.tang.thumbprint = rf_strdup("thumbprint");
    const unsigned count = played_enter(&self.machine, top, shapes[shape].disks) ? kill_all(&self) : 0;
    NEED(write(answer, &count, sizeof(count)) == sizeof(count));
}

static struct child begin(const char *top, size_t shape)
{
    int ends[2];
    assert_int_equal(pipe2(ends, O_CLOEXEC), 0);
    const struct child child = {.pid = fork(), .answer = ends[0]};
    if (child.pid == 0) {
        kill_shape(top, shape, ends[1]);
        _exit(0);
    }
    close(ends[1]);
    return child;
}

static unsigned points_of(const struct child *child)
{
    unsigned count = 0;
    int status;
    const ssize_t got = read(child->answer, &count, sizeof(count));
    close(child->answer);
    assert_int_equal(waitpid(child->pid, &status, 0), child->pid);
    assert_int_equal(status, 0);
    assert_int_equal(got, sizeof(count));
    return count;
}

/* All shapes at once: each process sees its own mounts only. */
static void killed_anywhere_it_ends_the_same(void **state)
{
    (void)state;
    struct child children[RF_COUNT(shapes)];
    unsigned all = 0;
    if (played_lacks()) {
        print_message("skipped: there is no %s\n", played_lacks());
        skip();
    }
    for (size_t i = 0; i < RF_COUNT(shapes); i++)
        children[i] = begin(unit_scratch(), i);
    for (size_t i = 0; i < RF_COUNT(shapes); i++) {
        const unsigned count = points_of(&children[i]);
        print_message("%s: killed at %u points\n", shapes[i].name, count);
        all += count;
    }
    if (all == 0) {
        print_message("skipped: no loop device to be had\n");
        skip();
    }
    assert_true(all >= ENOUGH);
}

int main(void)
{
    const struct CMUnitTest tests[] = {cmocka_unit_test(killed_anywhere_it_ends_the_same)};
    return cmocka_run_group_tests_name("installer/kill_points", tests, unit_scratch_open, unit_scratch_close);
}
