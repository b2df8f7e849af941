/* SPDX-License-Identifier: GPL-3.0-or-later */
/* What makes a copied root this node: who gets in, what boots, what time it is. */
#include "tests/unit/installer/deploy.h"

#include <sys/stat.h>
#include <unistd.h>

#define ROOT "target/system/roots/1"
#define FRESH "target/system/roots/2.new"

/* What the step finds in an unpacked root of ours. */
static void put_root(const struct deployed *self, const char *root)
{
    static const char *const files[][2] = {
        {"/boot/vmlinuz-6.12.1-amd64", "kernel"},
        {"/boot/initrd.img-6.12.1-amd64", "initrd"},
        {"/usr/share/zoneinfo/Europe/Berlin", "TZif"},
        {"/etc/passwd", "root:x:0:0:root:/root:/bin/bash\n"},
    };
    for (size_t i = 0; i < RF_COUNT(files); i++) {
        rf_autofree char *path = rf_format("%s%s", root, files[i][0]);
        deployed_put(self, path, files[i][1]);
    }
}

#define CONFIGURED(self, runner)                                                                                       \
    DEPLOYED(self, runner);                                                                                            \
    put_root(&self, ROOT)

static void points_to(const struct deployed *self, const char *below, const char *wanted)
{
    rf_autofree char *path = rf_format("%s/" ROOT "%s", self->top, below);
    char found[128] = "";
    assert_true(readlink(path, found, sizeof(found) - 1) > 0);
    assert_string_equal(found, wanted);
}

static void everything_is_written(void **state)
{
    CONFIGURED(self, rf_runner_dry());
    assert_int_equal(deployed_apply(&self, &rf_step_configure, NULL), 0);
    points_to(&self, "/boot/vmlinuz", "vmlinuz-6.12.1-amd64");
    points_to(&self, "/boot/initrd.img", "initrd.img-6.12.1-amd64");
    points_to(&self, "/etc/localtime", "/usr/share/zoneinfo/Europe/Berlin");
    rf_autofree char *fstab = deployed_read(&self, ROOT "/etc/fstab"),
                     *grub = deployed_read(&self, ROOT "/boot/grub/grub.cfg"),
                     *keys = deployed_read(&self, ROOT "/etc/ssh/authorized_keys.d/jiku");
    assert_non_null(strstr(fstab, rf_layout_filesystem(self.layout, "system")->uuid));
    assert_non_null(strstr(grub, "/boot/vmlinuz"));
    assert_non_null(strstr(keys, "ssh-ed25519 "));
    assert_int_equal(deployed_mode(&self, ROOT "/boot/grub/grub.cfg"), 0600);
    const char *said = rf_runner_dry_text(self.runner);
    assert_non_null(strstr(said, "useradd --root"));
    assert_non_null(strstr(said, "--groups sudo jiku"));
}

/* A node that an earlier version encrypted has no such volume, and would wait for it at each boot. */
static void the_volume_for_secrets_is_mounted_where_there_is_one(void **state)
{
    CONFIGURED(self, rf_runner_dry());
    assert_int_equal(deployed_apply(&self, &rf_step_configure, NULL), 0);
    rf_autofree char *without = deployed_read(&self, ROOT "/etc/fstab"),
                     *place = rf_format("%s/target/system/state/private", self.top);
    assert_null(strstr(without, "private"));
    assert_int_equal(rf_make_dirs(place, 0755, NULL), 0);
    assert_int_equal(deployed_apply(&self, &rf_step_configure, NULL), 0);
    rf_autofree char *fstab = deployed_read(&self, ROOT "/etc/fstab"),
                     *line = rf_format("\n%s /var/lib/richtfest/private xfs ", self.layout->private.device);
    assert_non_null(strstr(fstab, line));
}

/* An earlier version made the node, and its disks have lost their marks: the secrets of all its roots move, and it may go back to any of them. */
static void the_other_roots_mount_it_too(void **state)
{
    (void)state;
    RF_CLEANUP(deployed_close) struct deployed self;
    deployed_open_as(&self, rf_runner_dry(), RF_UNLOCK_PASSPHRASE);
    if (!deployed_mounted(&self))
        skip();
    const struct rf_step step = {.id = (char *)"x", .title = (char *)"x"};
    struct rf_step_env env = {.runner = self.runner, .step = &step};
    const char *images = rf_layout_filesystem(self.layout, "images")->uuid;
    rf_autofree char *line = rf_format(
                         "UUID=%s /var/lib/libvirt/images xfs noatime,nofail,x-systemd.device-timeout=60s", images),
                     *former =
                         rf_format("UUID=%s / btrfs subvol=roots/2,noatime 0 0\nnas:/b /b nfs nofail 0 0\n%s 0 0\n",
                                   rf_layout_filesystem(self.layout, "system")->uuid, line),
                     *private = rf_format("\n%s /var/lib/richtfest/private xfs ", self.layout->private.device),
                     *waits = rf_format("\n%s,x-systemd.requires-mounts-for=/var/lib/libvirt/swtpm,", line);
    put_root(&self, ROOT);
    deployed_put(&self, ROOT "/etc/passwd", "root:x:0:0::/root:/bin/bash\njiku:x:1000:1000::/home/jiku:/bin/bash\n");
    deployed_put(&self, "target/system/roots/2/etc/fstab", former);
    deployed_put(&self, FRESH "/etc/fstab", former);
    assert_int_equal(rf_step_configure.apply(&env, self.deploy, NULL), 0);
    rf_autofree char *fstab = deployed_read(&self, "target/system/roots/2/etc/fstab"),
                     *rest = deployed_read(&self, FRESH "/etc/fstab");
    assert_non_null(strstr(fstab, private));
    assert_non_null(strstr(fstab, waits));
    assert_non_null(strstr(fstab, " / btrfs subvol=roots/2,noatime "));
    assert_non_null(strstr(fstab, "\nnas:/b /b nfs nofail 0 0\n"));
    assert_string_equal(rest, former); /* nothing that is booted */
    assert_int_equal(rf_step_configure.probe(&env, self.deploy, NULL), RF_PROBE_DONE);
    deployed_put(&self, "target/system/roots/2/etc/fstab", former); /* killed before it */
    assert_int_equal(rf_step_configure.probe(&env, self.deploy, NULL), RF_PROBE_TODO);
}

static void an_account_that_is_there_is_not_made_again(void **state)
{
    CONFIGURED(self, rf_runner_dry());
    deployed_put(&self, ROOT "/etc/passwd", "root:x:0:0::/root:/bin/bash\njiku:x:1000:1000::/home/jiku:/bin/bash\n");
    assert_int_equal(deployed_apply(&self, &rf_step_configure, NULL), 0);
    assert_null(strstr(rf_runner_dry_text(self.runner), "useradd"));
}

/* useradd(8) was killed with its locks taken: the next one would wait for a process that is none. */
static void locks_of_a_killed_run_are_dropped(void **state)
{
    CONFIGURED(self, rf_runner_dry());
    deployed_put(&self, ROOT "/etc/passwd.lock", "123");
    deployed_put(&self, ROOT "/etc/gshadow.lock", "123");
    assert_int_equal(deployed_apply(&self, &rf_step_configure, NULL), 0);
    assert_null(deployed_read(&self, ROOT "/etc/passwd.lock"));
    assert_null(deployed_read(&self, ROOT "/etc/gshadow.lock"));
}

/* An ISO that repairs a node works on the root in use: the node's own name is the profile's, all other lines are people's. */
static void lines_that_a_person_added_to_hosts_stay(void **state)
{
    CONFIGURED(self, rf_runner_dry());
    deployed_put(&self, ROOT "/etc/hosts", "127.0.0.1 localhost\n127.0.1.1 old.name old\n192.0.2.9 backup\n");
    assert_int_equal(deployed_apply(&self, &rf_step_configure, NULL), 0);
    rf_autofree char *hosts = deployed_read(&self, ROOT "/etc/hosts"),
                     *name = rf_format("\n127.0.1.1 %s ", self.profile->node.hostname);
    assert_non_null(strstr(hosts, "\n192.0.2.9 backup\n"));
    assert_non_null(strstr(hosts, name));
    assert_null(strstr(hosts, "old.name"));
}

/* With who may read them, because of passwords; what is said names places only. */
static void mounts_that_a_person_added_stay(void **state)
{
    CONFIGURED(self, rf_runner_dry());
    deployed_put(&self, ROOT "/etc/fstab",
                 "UUID=old / btrfs subvol=roots/1 0 0\n//nas/b /backup cifs password=secret 0 0\n");
    rf_autofree char *path = rf_format("%s/" ROOT "/etc/fstab", self.top), *stream = rf_format("%s/events", self.top);
    assert_int_equal(chmod(path, 0600), 0);
    rf_events *events = rf_events_new("n1");
    rf_events_add(events, rf_sink_file(stream, NULL));
    struct rf_step_env env = {.runner = self.runner, .events = events};
    assert_int_equal(rf_step_configure.apply(&env, self.deploy, NULL), 0);
    rf_events_free(events);
    rf_autofree char *fstab = deployed_read(&self, ROOT "/etc/fstab"), *said = deployed_read(&self, "events");
    assert_non_null(strstr(fstab, "\n//nas/b /backup cifs password=secret,nofail 0 0\n"));
    assert_null(strstr(fstab, "UUID=old"));
    assert_int_equal(deployed_mode(&self, ROOT "/etc/fstab"), 0600);
    assert_non_null(strstr(said, ": /backup\""));
    assert_null(strstr(said, "secret"));
}

/* The root that runs has them, and the new one takes them over. */
static void a_root_beside_has_the_lines_of_the_running_one(void **state)
{
    DEPLOYED(self, rf_runner_dry());
    rf_deploy_make_beside(self.deploy, 2, 1);
    deployed_put(&self, ROOT "/etc/hosts", "127.0.1.1 old.name old\n192.0.2.9 backup\n");
    deployed_put(&self, ROOT "/etc/fstab", "UUID=old / btrfs subvol=roots/1 0 0\nUUID=b /backup ext4 defaults 0 2\n");
    put_root(&self, FRESH);
    deployed_put(&self, FRESH "/etc/fstab", "# UNCONFIGURED FSTAB FOR BASE SYSTEM\n");
    assert_int_equal(deployed_apply(&self, &rf_step_configure, NULL), 0);
    rf_autofree char *hosts = deployed_read(&self, FRESH "/etc/hosts"),
                     *fstab = deployed_read(&self, FRESH "/etc/fstab"),
                     *name = rf_format("127.0.1.1 %s ", self.profile->node.hostname);
    assert_int_equal(strncmp(hosts, name, strlen(name)), 0);
    assert_non_null(strstr(hosts, "\n192.0.2.9 backup\n"));
    assert_non_null(strstr(fstab, " / btrfs subvol=roots/2,"));
    assert_non_null(strstr(fstab, "\nUUID=b /backup ext4 defaults,nofail 0 2\n"));
}

static void what_is_missing_is_named(void **state)
{
    rf_error *error = NULL;
    CONFIGURED(self, rf_runner_fault(rf_runner_dry(), 1, 1));
    assert_int_equal(deployed_apply(&self, &rf_step_configure, &error), -1);
    assert_error_has(error, "node.admins: cannot create the account jiku");
    rf_autofree char *zone = rf_format("%s/" ROOT "/usr/share/zoneinfo/Europe/Berlin", self.top);
    assert_int_equal(unlink(zone), 0);
    assert_int_equal(deployed_apply(&self, &rf_step_configure, &error), -1);
    assert_error(error, "node.timezone: time zone Europe/Berlin is not available in this image");
}

static void a_root_without_a_kernel_is_none_of_ours(void **state)
{
    DEPLOYED(self, rf_runner_dry());
    deployed_put(&self, ROOT "/boot/config", "x");
    rf_error *error = NULL;
    assert_int_equal(deployed_apply(&self, &rf_step_configure, &error), -1);
    assert_error_has(error, "contains no kernel");
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(everything_is_written),
        cmocka_unit_test(the_volume_for_secrets_is_mounted_where_there_is_one),
        cmocka_unit_test(the_other_roots_mount_it_too),
        cmocka_unit_test(an_account_that_is_there_is_not_made_again),
        cmocka_unit_test(locks_of_a_killed_run_are_dropped),
        cmocka_unit_test(lines_that_a_person_added_to_hosts_stay),
        cmocka_unit_test(mounts_that_a_person_added_stay),
        cmocka_unit_test(a_root_beside_has_the_lines_of_the_running_one),
        cmocka_unit_test(what_is_missing_is_named),
        cmocka_unit_test(a_root_without_a_kernel_is_none_of_ours),
    };
    return cmocka_run_group_tests_name("installer/step_configure", tests, NULL, NULL);
}
