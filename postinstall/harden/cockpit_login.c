/* SPDX-License-Identifier: GPL-3.0-or-later */
#include "postinstall/harden/cockpit_login.h"

#include "base/core/config_file.h"
#include "base/core/memory.h"
#include "postinstall/harden/totp.h"

#include <string.h>

enum { FILE_MAX = 1 << 16 };

#define MARK " # richtfest"
#define LIMIT "pam_exec.so quiet /usr/bin/richtfest login-limit" MARK "\n"

/* Cockpit shows pam_exec's failure as an internal error and hides its output; these two give a reason instead.
 * The file must not end with a newline, which Cockpit would copy unescaped into JSON. */
#define DENY                                                                                                           \
    "auth       optional     pam_nologin.so file=/usr/lib/richtfest/login-blocked" MARK "\n"                           \
    "auth       requisite    pam_debug.so auth=perm_denied" MARK "\n"

/* `required` asks for the code after a wrong password too, so the reply does not reveal which of the two was wrong. */
#define TOTP "auth       required     pam_oath.so usersfile=" RF_TOTP_FILE " window=1" MARK "\n"

char *rf_cockpit_pam_text(const char *current, bool totp)
{
    rf_autofree char *copy = rf_strdup(current), *text = NULL;
    bool found = false;
    for (char *rest = copy, *line; (line = strsep(&rest, "\n")) && (rest || *line);) {
        if (strstr(line, MARK))
            continue;
        const bool password = !found && *line != '#' && strstr(line, "common-auth");
        if (password) /* PAM runs the account modules only after a successful authentication */
            rf_append(&text, "auth       [success=2 default=ignore] " LIMIT DENY "account    optional     " LIMIT);
        rf_append(&text, "%s\n%s", line, password && totp ? TOTP : "");
        found |= password;
    }
    return found ? RF_STEAL(text) : NULL;
}

static char *read_pam(const char *root, rf_error **err)
{
    rf_autofree char *path = rf_format("%s" RF_COCKPIT_PAM, root);
    char *text = NULL;
    return rf_read_file(path, FILE_MAX, &text, NULL, err) < 0 ? NULL : text;
}

const char *rf_cockpit_login_state(const char *root)
{
    rf_autofree char *text = read_pam(root, NULL);
    if (!text)
        return NULL;
    return strstr(text, TOTP) ? "totp" : strstr(text, LIMIT) ? "limit" : "none";
}

static char *wanted_text(const rf_node_model *model, rf_error **err)
{
    rf_autofree char *current = read_pam(model->root, err);
    char *text = current ? rf_cockpit_pam_text(current, model->profile->access.cockpit_totp) : NULL;
    if (current && !text)
        rf_fail(err, RF_FAILED, RF_COCKPIT_PAM " does not include common-auth; restore Debian's version of the file");
    return text;
}

static enum rf_probe probe(struct rf_step_env *env, const void *arg, rf_error **err)
{
    (void)env;
    const rf_node_model *model = arg;
    rf_autofree char *text = wanted_text(model, err);
    if (!text)
        return RF_PROBE_ERROR;
    const bool seeds = !model->profile->access.cockpit_totp || rf_totp_complete(model->root, model->profile);
    return seeds && rf_config_file_is(model->root, RF_COCKPIT_PAM, text) ? RF_PROBE_DONE : RF_PROBE_TODO;
}

static int apply(struct rf_step_env *env, const void *arg, rf_error **err)
{
    const rf_node_model *model = arg;
    if (model->profile->access.cockpit_totp) {
        if (rf_totp_update(model->root, model->profile, NULL, err) < 0)
            return -1;
        rf_step_note(env, "Cockpit now asks for a one-time code; each admin logs in over SSH and runs "
                          "'sudo richtfest totp show ADMIN' to set up an authenticator app");
    }
    rf_autofree char *text = wanted_text(model, err);
    return text ? rf_config_file_set(model->root, RF_COCKPIT_PAM, text, 0644, err) : -1;
}

const struct rf_step_ops rf_step_cockpit_login = {"cockpit-login", probe, apply, NULL};
