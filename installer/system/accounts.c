/* SPDX-License-Identifier: GPL-3.0-or-later */
#include "installer/system/accounts.h"

#include "base/core/file.h"
#include "base/core/memory.h"

#include <string.h>

enum { PASSWD_MAX = 1 << 20 };

static bool has_account(const char *root, const char *name)
{
    rf_autofree char *path = rf_format("%s/etc/passwd", root), *line = rf_format("\n%s:", name), *text = NULL;
    return rf_read_file(path, PASSWD_MAX, &text, NULL, NULL) == 0 && strstr(text, line);
}

bool rf_accounts_exist(const char *root, const rf_profile *profile)
{
    for (size_t i = 0; i < profile->node.admins_count; i++)
        if (!has_account(root, profile->node.admins[i].name))
            return false;
    return true;
}

/* What a killed useradd(8) left: its locks hold a process id that may be somebody else's by now. */
static void drop_locks(const char *root)
{
    static const char *const locks[] = {"passwd", "shadow", "group", "gshadow", "subuid", "subgid"};
    for (size_t i = 0; i < RF_COUNT(locks); i++) {
        rf_autofree char *path = rf_format("%s/etc/%s.lock", root, locks[i]);
        unlink(path);
    }
}

int rf_accounts_make(rf_runner *runner, const char *root, const rf_profile *profile, rf_error **err)
{
    drop_locks(root);
    for (size_t i = 0; i < profile->node.admins_count; i++) {
        const char *name = profile->node.admins[i].name;
        if (!has_account(root, name) && rf_run_argv(runner,
                                                    RF_ARGV("useradd", "--root", root, "--create-home", "--shell",
                                                            "/bin/bash", "--groups", "sudo", name),
                                                    err) < 0)
            return rf_wrap(err, "node.admins: cannot create the account %s", name);
    }
    return 0;
}
