/* SPDX-License-Identifier: GPL-3.0-or-later */
#include "installer/system/fstab.h"
#include "tests/unit/unit.h"

#define OWN                                                                                                            \
    "# Written by Richtfest. Something.\nUUID=1 / btrfs subvol=roots/2,noatime 0 0\nUUID=2 /images xfs "               \
    "noatime,nofail 0 0\n"

static void check(const char *former, const char *wanted, const char *mounts, const char *options)
{
    RF_CLEANUP(rf_fstab_kept_clear) struct rf_fstab_kept kept = {0};
    rf_autofree char *text = rf_fstab_text(OWN, former, NULL, NULL, &kept);
    assert_string_equal(text, wanted);
    assert_string_equal(kept.mounts ? kept.mounts : "", mounts);
    assert_string_equal(kept.options ? kept.options : "", options);
}

static void gives(const char *former, const char *behind_own, const char *kept)
{
    rf_autofree char *wanted = rf_format(OWN "%s", behind_own);
    check(former, wanted, kept, "");
    check(wanted, wanted, kept, ""); /* or a step that was taken would never be found done */
}

#define HEAD "# Written by Richtfest. Something.\n"

/* `root` and `images`: the options that come out for these in the former file. */
static void options_give(const char *former_root, const char *former_images, const char *root, const char *images,
                         const char *changed)
{
    rf_autofree char *former = rf_format(HEAD "UUID=1 / btrfs %s 0 0\nUUID=2\t/images/  xfs\t%s 0 2\n", former_root,
                                         former_images),
                     *wanted = rf_format(HEAD "UUID=1 / btrfs %s 0 0\nUUID=2 /images xfs %s 0 0\n", root, images);
    check(former, wanted, "", changed);
    check(wanted, wanted, "", changed);
}

static void nothing_but_our_own(void **state)
{
    (void)state;
    gives(NULL, "", "");
    gives("", "", "");
    gives(OWN, "", "");
    gives("# UNCONFIGURED FSTAB FOR BASE SYSTEM\n", "", "");
    gives("# Written by Richtfest. Long ago.\nUUID=9\t/\tbtrfs subvol=roots/1 0 0\n/dev/sdb1 /images/ ext4", "", "");
}

static void other_places_stay(void **state)
{
    (void)state;
    gives(OWN "# the backup disk\nUUID=3 /backup ext4 defaults 0 2\n",
          "# the backup disk\nUUID=3 /backup ext4 defaults,nofail 0 2\n", "/backup");
    gives("nas:/b\t/images/nas  nfs\trw,nofail,soft\t0\t0\nUUID=9 / btrfs defaults 0 0\n//nas/s /s cifs "
          "password=x,nofails 0 0\n",
          "nas:/b\t/images/nas  nfs\trw,nofail,soft\t0\t0\n//nas/s /s cifs password=x,nofails,nofail 0 0\n",
          "/images/nas, /s");
    gives("/swap none swap sw 0 0", "/swap none swap sw,nofail 0 0\n", "swap");
}

/* The subvolume is the new root's, and a node starts without the guests' volume whatever its line said. */
static void options_of_our_own_places_stay(void **state)
{
    (void)state;
    options_give("subvol=roots/1,noatime", "noatime,nofail", "subvol=roots/2,noatime", "noatime,nofail", "");
    options_give("noatime,compress=zstd,subvolid=256,subvol=/roots/1", "noatime,nofail,discard",
                 "subvol=roots/2,noatime,compress=zstd", "noatime,nofail,discard", "/, /images");
    options_give("subvol=roots/1,noatime", "relatime", "subvol=roots/2,noatime", "relatime,nofail", "/images");
    options_give("subvol=roots/1", "defaults", "subvol=roots/2", "defaults,nofail", "/, /images");
}

/* A guest without its TPM would get a new one: its disk waits for the places of those, also where the line was written before there were any. */
static void what_a_volume_waits_for_is_no_option_of_a_person(void **state)
{
    (void)state;
    static const char format[] = HEAD "UUID=2 /images xfs %s 0 0\n", needs[] = "x-systemd.requires-mounts-for=/tpm",
                      more[] = "x-systemd.requires-mounts-for=/backup";
    rf_autofree char *options = rf_format("noatime,nofail,%s", needs), *own = rf_format(format, options);
    const struct {
        char *theirs, *then;
        bool changed;
    } rows[] = {
        {rf_strdup("noatime,nofail"), rf_strdup(options), false},
        {rf_strdup("relatime"), rf_format("relatime,nofail,%s", needs), true},
        {rf_format("nofail,%s", more), rf_format("nofail,%s,%s", more, needs), true},
    };
    for (size_t i = 0; i < RF_COUNT(rows); i++) {
        RF_CLEANUP(rf_fstab_kept_clear) struct rf_fstab_kept kept = {0}, again = {0};
        rf_autofree char *theirs = rows[i].theirs, *then = rows[i].then, *former = rf_format(format, theirs),
                         *wanted = rf_format(format, then), *text = rf_fstab_text(own, former, NULL, NULL, &kept),
                         *twice = rf_fstab_text(own, text, NULL, NULL, &again);
        assert_string_equal(text, wanted);
        assert_string_equal(twice, wanted);
        assert_int_equal(kept.options != NULL, rows[i].changed);
    }
}

static void options_of_another_device_go(void **state)
{
    (void)state;
    gives("UUID=9 /images xfs noatime,nofail,discard 0 0\nUUID=1 / ext4 discard 0 0\n#UUID=2 /images xfs discard\n",
          "#UUID=2 /images xfs discard\n", "");
    gives("UUID=2 /images xfs", "", "");
}

/* As mount(8): no word that it does not know, no device that is not there, and none for reading that is mounted for writing. */
static bool mounts(void *gone, const char *device, const char *type, const char *options)
{
    assert_null(strstr(options, "subvol"));
    assert_string_equal(type, strcmp(device, "UUID=1") == 0 ? "btrfs" : "xfs");
    return strcmp(device, gone) != 0 && !strstr(options, "relatme") && !strstr(options, "discrad") &&
           !strstr(options, ",ro");
}

static void options_that_nothing_mounts_with_go(void **state)
{
    (void)state;
    static const struct {
        const char *gone, *root, *images, *root_then, *images_then, *options, *refused;
    } rows[] = {
        {"", "relatme,subvol=roots/1", "noatime,nofail,discard", "subvol=roots/2,noatime", "noatime,nofail,discard",
         "/images", "/"},
        {"", "ssd,relatme", "nofail,discrad", "subvol=roots/2,noatime", "noatime,nofail", NULL, "/, /images"},
        {"UUID=2", "subvol=roots/2,noatime", "nofail,discrad", "subvol=roots/2,noatime", "nofail,discrad", "/images",
         NULL}, /* nobody can tell */
        {"", "subvol=roots/2,noatime", "noatime,ro,nofail", "subvol=roots/2,noatime", "noatime,ro,nofail", "/images",
         NULL},
    };
    for (size_t i = 0; i < RF_COUNT(rows); i++) {
        RF_CLEANUP(rf_fstab_kept_clear) struct rf_fstab_kept kept = {0};
        static const char format[] = HEAD "UUID=1 / btrfs %s 0 0\nUUID=2 /images xfs %s 0 0\n";
        rf_autofree char *former = rf_format(format, rows[i].root, rows[i].images),
                         *wanted = rf_format(format, rows[i].root_then, rows[i].images_then),
                         *text = rf_fstab_text(OWN, former, mounts, (void *)rows[i].gone, &kept);
        assert_string_equal(text, wanted);
        assert_string_equal(kept.options ? kept.options : "", rows[i].options ? rows[i].options : "");
        assert_string_equal(kept.refused ? kept.refused : "", rows[i].refused ? rows[i].refused : "");
    }
}

/* mount(8) takes lines without the last words, too; what it does not understand is not ours to remove. */
static void short_lines(void **state)
{
    (void)state;
    gives("  UUID=3 /a ext4\nUUID=4 /b\nUUID=5\n\n #UUID=6 /images xfs",
          "  UUID=3 /a ext4 nofail\nUUID=4 /b auto nofail\nUUID=5\n\n #UUID=6 /images xfs\n", "/a, /b");
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(nothing_but_our_own),
        cmocka_unit_test(other_places_stay),
        cmocka_unit_test(options_of_our_own_places_stay),
        cmocka_unit_test(what_a_volume_waits_for_is_no_option_of_a_person),
        cmocka_unit_test(options_of_another_device_go),
        cmocka_unit_test(options_that_nothing_mounts_with_go),
        cmocka_unit_test(short_lines),
    };
    return cmocka_run_group_tests_name("installer/fstab", tests, NULL, NULL);
}
