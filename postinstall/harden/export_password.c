/* SPDX-License-Identifier: GPL-3.0-or-later */
#include "postinstall/harden/export_password.h"

#include "base/core/config_file.h"

#define EXPORT                                                                                                         \
    "# Written by Richtfest: access.passwordless_export is false.\n"                                                   \
    "%sudo ALL=(root) PASSWD: /usr/bin/richtfest state export\n"
#define FLEET                                                                                                          \
    "# Written by Richtfest: access.fleet is true. The command acts only on requests that the admin has signed.\n"     \
    "%sudo ALL=(root) NOPASSWD: /usr/bin/richtfest fleet serve\n"

const char *rf_export_password_rule(const rf_profile *profile)
{
    if (profile->access.passwordless_export)
        return profile->access.fleet ? FLEET : NULL;
    return profile->access.fleet ? EXPORT FLEET : EXPORT;
}

static enum rf_probe probe(struct rf_step_env *env, const void *arg, rf_error **err)
{
    (void)env;
    (void)err;
    const rf_node_model *model = arg;
    const char *rule = rf_export_password_rule(model->profile);
    return rf_config_file_is(model->root, RF_EXPORT_SUDOERS, rule) ? RF_PROBE_DONE : RF_PROBE_TODO;
}

static int apply(struct rf_step_env *env, const void *arg, rf_error **err)
{
    (void)env;
    const rf_node_model *model = arg;
    return rf_config_file_set(model->root, RF_EXPORT_SUDOERS, rf_export_password_rule(model->profile), 0440, err);
}

const struct rf_step_ops rf_step_export_password = {"export-password", probe, apply, NULL};
