/* SPDX-License-Identifier: GPL-3.0-or-later */
/* A build of a small checkout, with tools that only leave the files that the next one needs. */
#pragma once

#include "base/core/file.h"
#include "image/builder/build.h"
#include "image/builder/image.h"
#include "tests/unit/unit.h"

#include <pthread.h>
#include <sys/stat.h>

struct fake {
    rf_runner runner;
    char *top;            /* what stands for it in the text is "TOP" */
    char *text;           /* argv lines */
    char *failing;        /* the command with this word in its argv fails */
    const char *slow;     /* the one with this word goes on until such commands were begun; NULL: none does */
    const char *until[3]; /* a word of each, up to NULL */
    bool in_vain;
    pthread_mutex_t lock;
};

static inline void put(const char *top, const char *name, const char *text, size_t size)
{
    rf_autofree char *path = rf_format("%s/%s", top, name), *above = rf_strdup(path);
    *strrchr(above, '/') = '\0';
    assert_int_equal(rf_make_dirs(above, 0755, NULL), 0);
    assert_int_equal(rf_write_file(path, text, size, 0644, NULL), 0);
}

static inline void note(struct fake *self, const char *const *argv)
{
    char *line = NULL;
    for (size_t i = 0; argv[i]; i++) {
        const char *at = strstr(argv[i], self->top);
        rf_append(&line, "%s%.*s%s%s", i ? " " : "", at ? (int)(at - argv[i]) : (int)strlen(argv[i]), argv[i],
                  at ? "TOP" : "", at ? at + strlen(self->top) : "");
    }
    pthread_mutex_lock(&self->lock);
    rf_append(&self->text, "%s\n", line);
    pthread_mutex_unlock(&self->lock);
    free(line);
}

static inline const char *last(const char *const *argv)
{
    size_t count = 0;
    while (argv[count])
        count++;
    return argv[count - 1];
}

static inline const char *behind(const char *const *argv, const char *word)
{
    for (size_t i = 0; argv[i] && argv[i + 1]; i++)
        if (strcmp(argv[i], word) == 0)
            return argv[i + 1];
    return NULL;
}

static inline bool has(const char *const *argv, const char *word)
{
    for (size_t i = 0; argv[i]; i++)
        if (strstr(argv[i], word))
            return true;
    return false;
}

static inline void unpack(const char *root)
{
    char boot[512] = "boot";
    put(root, "usr/lib/modules/6.12.1-amd64/modules.dep", "", 0);
    put(root, "boot/vmlinuz-6.12.1-amd64", "kernel", 6);
    put(root, "etc/dpkg/dpkg.cfg.d/99mmdebstrap", "force-unsafe-io\npath-exclude=x\n", 31);
    put(root, "etc/apt/sources.list", "", 0);
    put(root, "tmp/x", "", 0);
    put(root, "usr/sbin/x", "", 0);
    put(root, "etc/initramfs-tools/update-initramfs.conf", "", 0);
    put(root, "usr/lib/grub/i386-pc/boot.img", boot, sizeof(boot));
}

static inline void put_disk(const char *path)
{
    put("", path, "disk", 4);
    assert_int_equal(truncate(path, UINT64_C(7999586304)), 0);
}

static inline void in_root(const char *root, const char *const *argv)
{
    char core[1024] = "core";
    core[508] = 1; /* one further sector (base/tools/bios_boot.c) */
    if (behind(argv, "-o") && has(argv, "grub-mkimage"))
        put(root, behind(argv, "-o"), core, sizeof(core));
    if (has(argv, "mkinitrd")) {
        put(root, last(argv), "initrd", 6);
        put(root, behind(argv, "6.12.1-amd64"), "microcode initrd", 16);
    }
    if (has(argv, "make")) {
        put(root, "richtfest/stage/usr/bin/richtfest", "program", 7);
        put(root, "richtfest/stage/usr/share/richtfest/recipes/.gitkeep", "", 0);
    }
}

static inline void leave_files(const char *const *argv)
{
    if (has(argv, "mmdebstrap")) {
        for (size_t i = 1; argv[i]; i++)
            if (argv[i][0] == '/')
                unpack(argv[i]);
    } else if (strcmp(argv[0], "unshare") == 0)
        in_root(behind(argv, "--root"), argv);
    else if (strcmp(argv[0], "cp") == 0 && has(argv, "--link"))
        unpack(last(argv));
    else if (strcmp(argv[0], "cp") == 0)
        put_disk(last(argv));
    else if (strcmp(argv[0], "mount") == 0 && has(argv, "loop,"))
        unpack(last(argv));
    else if (strcmp(argv[0], "mksquashfs") == 0)
        put("", argv[2], "squashfs", 8);
    else if (strcmp(argv[0], "qemu-img") == 0)
        put("", last(argv), "qcow2", 5);
    else if (strcmp(argv[0], "xorriso") == 0)
        put("", behind(argv, "-o"), "iso", 3);
    else if (has(argv, "download-file"))
        put("", last(argv), "Suite: x\nDate: Sat, 21 Nov 2026 02:30:00 UTC\n", 46);
}

static inline bool were_begun(struct fake *self)
{
    bool all = true;
    pthread_mutex_lock(&self->lock);
    for (size_t i = 0; self->until[i]; i++)
        all = all && strstr(self->text, self->until[i]);
    pthread_mutex_unlock(&self->lock);
    return all;
}

static inline void take_time(struct fake *self)
{
    for (int i = 0; i < 1000 && !were_begun(self); i++)
        usleep(10000);
    self->in_vain = !were_begun(self);
}

static inline int fake_run(rf_runner *runner, const struct rf_command *command, struct rf_result *result,
                           rf_error **err)
{
    (void)err;
    struct fake *self = (struct fake *)runner;
    note(self, command->argv);
    if (self->slow && has(command->argv, self->slow))
        take_time(self);
    const bool fails = self->failing && has(command->argv, self->failing);
    if (!fails)
        leave_files(command->argv);
    *result = (struct rf_result){fails, rf_strdup("apt 3.0\n"), 8, rf_strdup(fails ? "no luck" : "")};
    return 0;
}

static const struct rf_runner_ops fake_ops = {"fake", fake_run, NULL};

struct fixture {
    struct fake fake;
    char *source, *output, *cache;
    unsigned at_once; /* 0: one after the other, in the order of the plan */
};

static inline void copy_tree(const char *from, const char *to)
{
    rf_autorunner rf_runner *runner = rf_runner_real();
    rf_autofree char *above = rf_strdup(to);
    *strrchr(above, '/') = '\0';
    rf_make_dirs(above, 0755, NULL);
    assert_int_equal(rf_run_argv(runner, RF_ARGV("cp", "--archive", from, to), NULL), 0);
}

static inline void start(struct fixture *self)
{
    *self = (struct fixture){.fake = {.runner = {&fake_ops}, .top = unit_directory(), .text = rf_strdup("")}};
    pthread_mutex_init(&self->fake.lock, NULL);
    self->source = rf_format("%s/source", self->fake.top);
    self->output = rf_format("%s/out.iso", self->fake.top);
    self->cache = rf_format("%s/cache", self->fake.top);
    rf_autofree char *data = rf_format("%s/image/data", self->source);
    copy_tree("image/data", data);
    static const char *const files[] = {
        "base/a.c",      "profiles/a.c", "raid/a.c", "postinstall/recipes/ad/files/etc/x",
        "installer/a.c", "docs/a.md",    "Makefile"};
    for (size_t i = 0; i < RF_COUNT(files); i++)
        put(self->source, files[i], "x", 1);
    put(self->source, "VERSION", "0.1.0\n", 6);
    static const char recipe[] =
        "image:\n  file: ad.qcow2\n  packages: [samba]\n  enable: [a.service]\n  mask: [b.service]\n"
        "  remove: [/etc/gone]\n";
    put(self->source, "postinstall/recipes/ad/recipe.yaml", recipe, sizeof(recipe) - 1);
    setenv("SOURCE_DATE_EPOCH", "1795054374", 1);
}

static inline void finish(struct fixture *self)
{
    rf_remove_tree(self->fake.top, NULL);
    free(self->fake.top);
    free(self->fake.text);
    free(self->source);
    free(self->output);
    free(self->cache);
}

#define FIXTURE(self)                                                                                                  \
    (void)state;                                                                                                       \
    RF_CLEANUP(finish) struct fixture self;                                                                            \
    start(&self)

static inline struct rf_image_options options_of(const struct fixture *self)
{
    return (struct rf_image_options){.output = self->output,
                                     .cache = self->cache,
                                     .source = self->source,
                                     .mirror = "http://mirror/debian",
                                     .keyring = "/keyring.gpg"};
}

/* As rf_image_build does it, but with tools that are not real and therefore without namespaces. */
static inline int new_build(struct fixture *self, const struct rf_image_options *options, rf_build **ret_build,
                            rf_error **err)
{
    rf_autobuild rf_build *build = NULL;
    if (rf_build_open(options, &self->fake.runner, &build, err) < 0)
        return -1;
    build->bare = true;
    rf_build_fetch(build, &self->fake.runner, NULL);
    if (rf_build_seal(build, err) < 0)
        return -1;
    *ret_build = RF_STEAL(build);
    return 0;
}

/* Runs the plan; *ret_done gets the ids of the pieces that were made, in the order of the plan. */
static inline int build_all(struct fixture *self, const struct rf_image_options *options, char **ret_made,
                            const char *kill_at, rf_error **err)
{
    rf_autobuild rf_build *build = NULL;
    if (new_build(self, options, &build, err) < 0)
        return -1;
    rf_autoplan rf_plan *plan = rf_build_plan(build);
    for (size_t i = 0; i < plan->count; i++) {
        if (plan->steps[i].lane && !self->at_once)
            plan->steps[i].lane = 1;
        if (ret_made && strcmp(plan->steps[i].ops->name, "piece") == 0 && !plan->steps[i].done)
            rf_append(ret_made, "%s%s", *ret_made ? " " : "", plan->steps[i].id);
    }
    struct rf_step_env env = {.runner = &self->fake.runner};
    /* the fake xorriso's output holds no files, so the ISO's own step can't verify itself */
    const struct rf_step_ops iso = {.name = "iso", .apply = rf_step_iso.apply};
    if (!build->guests_only)
        plan->steps[plan->count - 2].ops = &iso;
    const struct rf_apply_options how = {.phase = RF_PHASE_BUILD, .kill_at = kill_at, .at_once = self->at_once};
    return rf_plan_apply(plan, &env, &how, NULL, err);
}

static inline void remade(struct fixture *self, const char *wanted)
{
    const struct rf_image_options options = options_of(self);
    rf_autofree char *made = NULL;
    assert_int_equal(build_all(self, &options, &made, NULL, NULL), 0);
    assert_string_equal(made ? made : "", wanted);
}
