/* SPDX-License-Identifier: GPL-3.0-or-later */
#include "base/core/config_file.h"
#include "postinstall/update/stale.h"
#include "tests/unit/unit.h"

#define OLD_LIBRARY "7f0-7f1 r-xp 0 00:1f 9 /usr/lib/x86_64-linux-gnu/libssl.so.3 (deleted)\n"

static void add_process(int pid, const char *group, const char *maps)
{
    rf_autofree char *folder = rf_format("%s/proc/%d", unit_scratch(), pid), *line = rf_format("0::%s\n", group);
    assert_int_equal(rf_config_file_set(folder, "/cgroup", line, 0644, NULL), 0);
    assert_int_equal(rf_config_file_set(folder, "/maps", maps, 0644, NULL), 0);
    assert_int_equal(rf_config_file_set(folder, "/comm", "qemu-system-x86\n", 0644, NULL), 0);
}

static void replaced_code_needs_a_restart_or_a_reboot(void **state)
{
    (void)state;
    add_process(2, "/system.slice/caddy.service", OLD_LIBRARY);
    add_process(3, "/system.slice/system-getty.slice/getty@tty1.service", OLD_LIBRARY);
    add_process(4, "/machine.slice/machine-qemu.scope/libvirt/emulator", OLD_LIBRARY);
    add_process(5, "/user.slice/user-1000.slice/session-3.scope", OLD_LIBRARY);
    add_process(6, "/system.slice/ssh.service", "7f0-7f1 rw-s 0 00:01 9 /memfd:buffer (deleted)\n");
    assert_int_equal(rf_config_file_set(unit_scratch(), "/run/reboot-required", "", 0644, NULL), 0);
    rf_autojson json_t *reasons = rf_reboot_reasons(unit_scratch());
    rf_autofree char *text = rf_json_text(reasons);
    assert_int_equal(json_array_size(reasons), 4);
    assert_true(strstr(text, "\"the kernel\"") && strstr(text, "\"caddy\"") && strstr(text, "\"getty\"") &&
                strstr(text, "\"qemu-system-x86\""));
    rf_autorunner rf_runner *runner = rf_runner_dry();
    assert_int_equal(rf_restart_exposed(unit_scratch(), runner, NULL), 0);
    assert_string_equal(rf_runner_dry_text(runner), "systemctl try-restart caddy\n");
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(replaced_code_needs_a_restart_or_a_reboot),
    };
    return cmocka_run_group_tests_name("postinstall/update/stale", tests, unit_scratch_open, unit_scratch_close);
}
