/* SPDX-License-Identifier: GPL-3.0-or-later */
/*
 * The whole build with tools that only leave the files that the next one needs: which commands are run (golden), what is made
 * again when an input changes, what a failure and a kill leave.
 */
#include "image/rootfs/guest_disk.h"
#include "tests/unit/image/played_build.h"

#include <sys/wait.h>
#include <utime.h>

/* Keys, and what derives from them, differ with every change of the data; the number of jobs, and whether the page cache can be
 * avoided, from machine to machine. */
static char *masked(const char *text)
{
    static const char jobs[] = " -j", cached[] = "unsafe";
    char *all = rf_strdup("");
    for (const char *at = text; *at; at++) {
        if (strncmp(at, cached, strlen(cached)) == 0) {
            rf_append(&all, "none");
            at += strlen(cached) - 1;
            continue;
        }
        const size_t key = at[0] == '-' && strspn(at + 1, "0123456789abcdef") == 16 ? 16 : 0;
        const size_t date = at[0] == '=' && strspn(at + 1, "0123456789") == 16 ? 16 : 0;
        const size_t number =
            strncmp(at, jobs, 3) == 0 && strspn(at + 3, "0123456789") ? 2 + strspn(at + 3, "0123456789") : 0;
        rf_append(&all, key ? "-KEY" : date ? "=DATE" : number ? " -jN" : "%c", *at);
        at += key + date + number;
    }
    return all;
}

static void commands_are_as_reviewed(void **state)
{
    FIXTURE(self);
    const struct rf_image_options options = options_of(&self);
    rf_autofree char *made = NULL;
    rf_autoerror rf_error *error = NULL;
    if (build_all(&self, &options, &made, NULL, &error) < 0)
        fail_msg("%s", rf_error_text(error));
    assert_string_equal(
        made, "node-root initrd build-root guest-packages guest-base program squashfs guest-image/ad manifest");
    rf_autofree char *text = masked(self.fake.text);
    unit_golden("tests/golden/image/build.commands", text);
}

static void only_what_changed_is_made_again(void **state)
{
    FIXTURE(self);
    remade(&self, "node-root initrd build-root guest-packages guest-base program squashfs guest-image/ad manifest");
    remade(&self, "");
    static const struct {
        const char *file, *made;
    } changes[] = {
        {"installer/a.c", "program squashfs manifest"},
        {"Makefile", "program squashfs manifest"},
        {"docs/a.md", "program squashfs manifest"},
        {"image/data/root/etc/hostname", "program squashfs manifest"}, /* it lies in the program's room, too */
        {"image/data/root/usr/lib/richtfest/initrd/modules", "initrd program squashfs manifest"},
        {"image/data/node.packages", "node-root initrd program squashfs manifest"},
        {"image/data/node.hook", "node-root initrd program squashfs manifest"},
        {"image/data/guest.mask", "guest-base program squashfs guest-image/ad manifest"},
        {"image/data/guest.packages", "guest-packages guest-base program squashfs guest-image/ad manifest"},
        {"image/data/build.packages", "build-root guest-base program squashfs guest-image/ad manifest"},
        {"postinstall/recipes/ad/files/etc/x", "program squashfs guest-image/ad manifest"},
    };
    for (size_t i = 0; i < RF_COUNT(changes); i++) {
        put(self.source, changes[i].file, "# other\nother\n", 14);
        remade(&self, changes[i].made);
        remade(&self, "");
    }
    setenv("SOURCE_DATE_EPOCH", "1795054375", 1);
    remade(&self, "squashfs manifest");
}

static void the_iso_is_readable_and_names_its_commit(void **state)
{
    FIXTURE(self);
    const struct rf_image_options options = options_of(&self);
    put(self.source, "image/builder/commit.sh", "", 0); /* the mocked runner answers every command with "apt 3.0" */
    const mode_t before = umask(077);
    assert_int_equal(build_all(&self, &options, NULL, NULL, NULL), 0);
    umask(before);
    struct stat status;
    assert_int_equal(stat(self.output, &status), 0);
    assert_int_equal(status.st_mode & 0777, 0644);
    rf_autofree char *path = rf_format("%s.json", self.output);
    rf_autojson json_t *manifest = rf_json_load(path, 1 << 20, NULL);
    assert_string_equal(rf_json_string(manifest, "commit"), "apt 3.0");
}

static void a_failure_leaves_nothing_half_made(void **state)
{
    FIXTURE(self);
    self.fake.failing = (char *)"mksquashfs";
    const struct rf_image_options options = options_of(&self);
    rf_error *error = NULL;
    assert_int_equal(build_all(&self, &options, NULL, NULL, &error), -1);
    assert_error(error, "Pack the root file system: mksquashfs exited with status 1: no luck");
    rf_autofree char *rubbish = rf_format("%s/.new-squashfs", self.cache);
    assert_false(rf_exists(rubbish));
    assert_false(rf_exists(self.output));
    self.fake.failing = NULL;
    remade(&self, "squashfs guest-image/ad manifest");
}

static void a_kill_anywhere_is_survived(void **state)
{
    FIXTURE(self);
    static const char *const points[] = {"node-root:probed", "program:applied", "squashfs:probed", "iso:applied",
                                         "checksum:after"};
    for (size_t i = 0; i < RF_COUNT(points); i++) {
        pid_t pid = fork();
        if (pid == 0) {
            const struct rf_image_options options = options_of(&self);
            build_all(&self, &options, NULL, points[i], NULL);
            _exit(0);
        }
        int status;
        assert_int_equal(waitpid(pid, &status, 0), pid);
        assert_true(WIFSIGNALED(status));
    }
    remade(&self, "");
}

static void archive_is_asked_once(void **state)
{
    FIXTURE(self);
    struct rf_image_options options = options_of(&self);
    for (size_t i = 0; i < 3; i++) {
        rf_autobuild rf_build *build = NULL;
        options.refresh = i == 2;
        assert_int_equal(new_build(&self, &options, &build, NULL), 0);
        assert_int_equal(build->archive.date, 1795228200);
        assert_string_equal(build->archive.sources,
                            "deb [signed-by=/keyring.gpg] http://mirror/debian trixie main\n"
                            "deb [signed-by=/keyring.gpg] http://mirror/debian trixie-updates main\n"
                            "deb [signed-by=/keyring.gpg] http://mirror/debian-security trixie-security "
                            "main\n");
    }
    size_t asked = 0;
    for (const char *at = self.fake.text; (at = strstr(at, "download-file")); at++)
        asked++;
    assert_int_equal(asked, 6);
}

static void a_cached_archive_expires_after_a_day(void **state)
{
    FIXTURE(self);
    struct rf_image_options options = options_of(&self);
    for (size_t i = 0; i < 3; i++) {
        rf_autobuild rf_build *build = NULL;
        options.no_refresh = i == 1;
        assert_int_equal(new_build(&self, &options, &build, NULL), 0);
        size_t asked = 0;
        for (const char *at = self.fake.text; (at = strstr(at, "download-file")); at++)
            asked++;
        assert_int_equal(asked, i < 2 ? 3 : 6);
        rf_autofree char *path = rf_piece_path(&build->archive.piece, "archive.json");
        assert_int_equal(utime(path, &(struct utimbuf){.modtime = time(NULL) - 25 * 3600}), 0);
    }
}

static void only_suites_that_were_tried(void **state)
{
    FIXTURE(self);
    struct rf_image_options options = options_of(&self);
    rf_build *build = NULL;
    static const char *const others[] = {"bookworm", "stable", "trixie-backports", "Trixie", ""};
    for (size_t i = 0; i < RF_COUNT(others); i++) {
        rf_error *error = NULL;
        options.suite = others[i];
        assert_int_equal(new_build(&self, &options, &build, &error), -1);
        assert_int_equal(rf_error_code(error), RF_USAGE);
        assert_error_has(error, "is not supported: the package lists are not tested with it; supported: trixie");
    }
    assert_string_equal(self.fake.text, ""); /* nobody was asked */
    options.suite = "trixie";
    assert_int_equal(new_build(&self, &options, &build, NULL), 0);
    rf_build_free(build);
}

static void archive_without_updates_is_enough(void **state)
{
    FIXTURE(self);
    const struct rf_image_options options = options_of(&self);
    rf_autobuild rf_build *build = NULL;
    self.fake.failing = (char *)"trixie-updates";
    assert_int_equal(new_build(&self, &options, &build, NULL), 0);
    assert_string_equal(build->archive.sources,
                        "deb [signed-by=/keyring.gpg] http://mirror/debian trixie main\n"
                        "deb [signed-by=/keyring.gpg] http://mirror/debian-security trixie-security main\n");
}

static void unreachable_archive_is_said(void **state)
{
    FIXTURE(self);
    const struct rf_image_options options = options_of(&self);
    rf_build *build = NULL;
    self.fake.failing = (char *)"trixie";
    rf_error *error = NULL;
    assert_int_equal(new_build(&self, &options, &build, &error), -1);
    assert_int_equal(rf_error_code(error), RF_BAD_MACHINE);
    assert_error_has(error, "cannot reach suite trixie in the archive");
}

static void wrong_recipes_are_said(void **state)
{
    FIXTURE(self);
    static const char recipe[] = "image:\n  file: ../x\n  packages: [--option, ok]\n  enable: word\n";
    put(self.source, "postinstall/recipes/bad/recipe.yaml", recipe, sizeof(recipe) - 1);
    const struct rf_image_options options = options_of(&self);
    rf_build *build = NULL;
    rf_error *error = NULL;
    assert_int_equal(new_build(&self, &options, &build, &error), -1);
    rf_autofree char *said = rf_error_text(error);
    rf_error_free(error);
    static const char *const parts[] = {"bad/recipe.yaml:3:14: error: image.packages[0]: not a valid name or path",
                                        "bad/recipe.yaml:4:11: error: image.enable: a list is expected here",
                                        "error: image.file: expected a plain file name"};
    for (size_t i = 0; i < RF_COUNT(parts); i++)
        if (!strstr(said, parts[i]))
            fail_msg("\"%s\" does not say \"%s\"", said, parts[i]);
}

static void date_must_be_a_number(void **state)
{
    FIXTURE(self);
    const struct rf_image_options options = options_of(&self);
    rf_build *build = NULL;
    setenv("SOURCE_DATE_EPOCH", "yesterday", 1);
    rf_error *error = NULL;
    assert_int_equal(new_build(&self, &options, &build, &error), -1);
    assert_int_equal(rf_error_code(error), RF_USAGE);
    rf_error_free(error);
}

static void some_recipes_only(void **state)
{
    FIXTURE(self);
    static const char recipe[] = "image:\n  file: crm.qcow2\n  build: [/usr/bin/make-it, now]\n";
    put(self.source, "postinstall/recipes/crm/recipe.yaml", recipe, sizeof(recipe) - 1);
    remade(&self, "node-root initrd build-root guest-packages guest-base program squashfs guest-image/ad "
                  "guest-image/crm manifest");
    assert_non_null(strstr(self.fake.text, " env -i PATH="));
    assert_non_null(strstr(self.fake.text, " /usr/bin/make-it now\n"));
    struct rf_image_options options = options_of(&self);
    rf_autofree char *made = NULL, *directory = rf_format("%s/guests", self.fake.top);
    rf_autofree char *image = rf_format("%s/crm.qcow2", directory), *other = rf_format("%s/ad.qcow2", directory);
    options.recipe = "crm";
    assert_int_equal(build_all(&self, &options, &made, NULL, NULL), 0);
    assert_string_equal(made, "manifest");
    options.guests_only = directory;
    options.no_firmware = !options.no_firmware; /* changes only the node's pieces, which must stay */
    assert_int_equal(build_all(&self, &options, NULL, NULL, NULL), 0);
    assert_true(rf_exists(image));
    assert_false(rf_exists(other));
    remade(&self, ""); /* all again: nothing was lost meanwhile */
}

static void add_recipe(const struct fixture *self, const char *name, const char *package)
{
    rf_autofree char *path = rf_format("postinstall/recipes/%s/recipe.yaml", name);
    rf_autofree char *recipe = rf_format("image:\n  file: %s.qcow2\n  packages: [%s]\n", name, package);
    put(self->source, path, recipe, strlen(recipe));
}

/* By its lane, by what it waits for, or by what that waits for. */
static bool awaits(const rf_plan *plan, size_t index, size_t other)
{
    const struct rf_step *step = &plan->steps[index];
    for (size_t i = 0; i < index; i++) {
        const bool directly = !step->lane || plan->steps[i].lane == step->lane ||
                              (step->after && strcmp(step->after, plan->steps[i].id) == 0);
        if (directly && (i == other || awaits(plan, i, other)))
            return true;
    }
    return false;
}

/* Whatever the lanes are: what counts for a piece's key must be there when it is made. */
static void a_piece_waits_for_what_it_is_made_of(void **state)
{
    FIXTURE(self);
    add_recipe(&self, "crm", "tryton");
    const struct rf_image_options options = options_of(&self);
    rf_autobuild rf_build *build = NULL;
    assert_int_equal(new_build(&self, &options, &build, NULL), 0);
    rf_autoplan rf_plan *plan = rf_build_plan(build);
    size_t found = 0;
    for (size_t i = 0; i < build->pieces_count; i++)
        for (size_t j = 0; j < build->pieces_count; j++) {
            if (i == j || !strstr(build->pieces[i].cached.key.inputs, build->pieces[j].cached.digest))
                continue;
            found++;
            if (!awaits(plan, i, j))
                fail_msg("%s does not wait for %s", plan->steps[i].id, plan->steps[j].id);
        }
    assert_int_equal(found, 13);
}

/* The images waited for the node's packages, minutes during which one processor had nothing to do. */
static void images_do_not_wait_for_the_node(void **state)
{
    FIXTURE(self);
    add_recipe(&self, "crm", "tryton");
    self.at_once = 2;
    self.fake.slow = ".new-node-root/root";
    self.fake.until[0] = ".new-guest-image-crm/crm.qcow2";
    const struct rf_image_options options = options_of(&self);
    rf_autoerror rf_error *error = NULL;
    if (build_all(&self, &options, NULL, NULL, &error) < 0)
        fail_msg("%s", rf_error_text(error));
    assert_false(self.fake.in_vain);
    remade(&self, "");
}

/* What is at work meanwhile comes to its end, and is there for the next build. */
static void a_failed_image_leaves_the_other(void **state)
{
    FIXTURE(self);
    add_recipe(&self, "crm", "tryton");
    self.at_once = 3;
    remade(&self, "node-root initrd build-root guest-packages guest-base program squashfs guest-image/ad "
                  "guest-image/crm manifest");
    add_recipe(&self, "ad", "samba-ad-dc");
    add_recipe(&self, "crm", "tryton-server");
    self.fake.failing = (char *)"samba-ad-dc";
    self.fake.text[0] = '\0';
    self.fake.slow = "samba-ad-dc"; /* fails when the others have begun: nothing is begun after a failure */
    self.fake.until[0] = "tryton-server";
    self.fake.until[1] = ".new-squashfs";
    const struct rf_image_options options = options_of(&self);
    rf_error *error = NULL;
    assert_int_equal(build_all(&self, &options, NULL, NULL, &error), -1);
    assert_error_has(error, "Build the guest image: ad: the archive is unreachable or lacks a package of samba-ad-dc");
    rf_autofree char *rubbish = rf_format("%s/.new-guest-image-ad", self.cache);
    assert_false(rf_exists(rubbish));
    assert_false(self.fake.in_vain);
    self.fake.failing = NULL;
    remade(&self, "guest-image/ad manifest");
}

static void guest_disks(void **state)
{
    (void)state;
    assert_int_equal(rf_guest_disk_size(0), UINT64_C(7999586304)); /* no more than 8 GB */
    assert_int_equal(rf_guest_disk_size(UINT64_C(4) << 30), UINT64_C(8) << 30);
    assert_int_equal(rf_guest_disk_size((UINT64_C(4) << 30) + 1), (UINT64_C(8) << 30) + (1 << 20));
    rf_autofree char *table = rf_guest_disk_table("ad", UINT64_C(2) << 30);
    assert_non_null(strstr(table, "3: start=36864, size=4155392, type="));
    const struct rf_guest_disk_part part = rf_guest_disk_root(UINT64_C(2) << 30);
    assert_int_equal(part.offset, 36864 * 512);
    assert_int_equal(part.size, UINT64_C(4155392) * 512);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(commands_are_as_reviewed),
        cmocka_unit_test(only_what_changed_is_made_again),
        cmocka_unit_test(the_iso_is_readable_and_names_its_commit),
        cmocka_unit_test(a_failure_leaves_nothing_half_made),
        cmocka_unit_test(a_kill_anywhere_is_survived),
        cmocka_unit_test(archive_is_asked_once),
        cmocka_unit_test(a_cached_archive_expires_after_a_day),
        cmocka_unit_test(only_suites_that_were_tried),
        cmocka_unit_test(archive_without_updates_is_enough),
        cmocka_unit_test(unreachable_archive_is_said),
        cmocka_unit_test(wrong_recipes_are_said),
        cmocka_unit_test(date_must_be_a_number),
        cmocka_unit_test(some_recipes_only),
        cmocka_unit_test(a_piece_waits_for_what_it_is_made_of),
        cmocka_unit_test(images_do_not_wait_for_the_node),
        cmocka_unit_test(a_failed_image_leaves_the_other),
        cmocka_unit_test(guest_disks),
    };
    return cmocka_run_group_tests_name("image/build", tests, NULL, NULL);
}
