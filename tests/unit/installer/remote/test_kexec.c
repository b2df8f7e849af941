/* SPDX-License-Identifier: GPL-3.0-or-later */
#include "installer/remote/kexec.h"
#include "tests/unit/unit.h"

#include <errno.h>

static void put(const char *directory, const char *name, const char *text)
{
    rf_autofree char *parent = rf_format("%s%s", unit_scratch(), directory), *path = rf_format("%s/%s", parent, name);
    assert_int_equal(rf_make_dirs(parent, 0700, NULL), 0);
    assert_int_equal(rf_write_file(path, text, strlen(text), 0600, NULL), 0);
}

static void expect(int errnum, const char *cause)
{
    rf_error *error = NULL;
    rf_kexec_explain(unit_scratch(), errnum, &error);
    assert_int_equal(rf_error_code(error), RF_BAD_MACHINE);
    assert_error_has(error, cause);
}

static void each_refusal_names_its_cause(void **state)
{
    (void)state;
    put("/proc/sys/kernel", "kexec_load_disabled", "0\n");
    put("/sys/kernel/security", "lockdown", "[none] integrity confidentiality\n");
    expect(EPERM, "container");
    expect(ENOSYS, "install kexec-tools");
    expect(EKEYREJECTED, "Secure Boot");
    put("/sys/kernel/security", "lockdown", "none [integrity] confidentiality\n");
    expect(EPERM, "locked down");
    expect(ENOMEM, "out of memory");
    put("/proc/sys/kernel", "kexec_load_disabled", "1\n");
    expect(EPERM, "kernel.kexec_load_disabled");
}

int main(void)
{
    const struct CMUnitTest tests[] = {cmocka_unit_test(each_refusal_names_its_cause)};
    return cmocka_run_group_tests(tests, unit_scratch_open, unit_scratch_close);
}
