/* SPDX-License-Identifier: GPL-3.0-or-later */
#include "postinstall/host/login_hook.h"

#include "base/core/config_file.h"
#include "base/core/memory.h"

#include <string.h>

/* pam-auth-update keeps what follows its block. There, pam_systemd has created the session's cgroup already. */
#define FILE_NAME "/etc/pam.d/common-session"
#define RULES                                                                                                          \
    "session [success=ignore default=1] pam_succeed_if.so quiet service in sshd:cockpit:login\n"                       \
    "session optional pam_exec.so quiet seteuid type=open_session /usr/bin/richtfest audit-login\n"

enum { FILE_MAX = 65536 };

/* The file's text if it lacks the rules. */
static char *lacking(const rf_node_model *model)
{
    rf_autofree char *path = rf_node_path(model, FILE_NAME), *text = NULL;
    return rf_read_file(path, FILE_MAX, &text, NULL, NULL) < 0 || strstr(text, RULES) ? NULL : RF_STEAL(text);
}

bool rf_login_hook_installed(const rf_node_model *model)
{
    rf_autofree char *text = lacking(model);
    return !text;
}

int rf_login_hook_install(const rf_node_model *model, rf_error **err)
{
    rf_autofree char *text = lacking(model);
    if (!text)
        return 0;
    rf_append(&text, "\n# Written by Richtfest: the audit log.\n" RULES);
    return rf_config_file_set(model->root, FILE_NAME, text, 0644, err);
}
