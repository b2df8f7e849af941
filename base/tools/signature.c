/* SPDX-License-Identifier: GPL-3.0-or-later */
#include "base/tools/signature.h"

#include "base/core/file.h"
#include "base/core/memory.h"

#include <string.h>

enum { SECONDS = 60 };

/* sqv prints the fingerprint of each certificate whose signature is good. */
static int run_sqv(rf_runner *runner, const struct rf_signature *self, const char *key, rf_error **err)
{
    rf_autofree char *keyring = rf_format("--keyring=%s", key);
    const struct rf_command command = {.argv = RF_ARGV("sqv", keyring, self->signature, self->file),
                                       .seconds = SECONDS};
    rf_autoresult struct rf_result result = {0};
    if (rf_run(runner, &command, &result, err) < 0)
        return rf_wrap(err, "the signature of %s is invalid; file rejected", self->name);
    if (!strcasestr(result.out, self->fingerprint))
        return rf_fail(err, RF_FAILED, "%s is signed, but not by the key %s; file rejected", self->name,
                       self->fingerprint);
    return 1;
}

static char *key_path(const char *keys, const char *fingerprint)
{
    return rf_format("%s/%s.asc", keys, fingerprint);
}

char *rf_signature_hindrance(rf_runner *runner, const char *keys, const char *fingerprint)
{
    rf_autofree char *key = key_path(keys, fingerprint);
    if (!rf_exists(key))
        return rf_format("the key file %s is missing", key);
    if (rf_run_argv(runner, RF_ARGV("sqv", "--version"), NULL) < 0)
        return rf_strdup("sqv is missing: apt-get install sqv");
    return NULL;
}

int rf_signature_check(rf_runner *runner, const struct rf_signature *self, char **ret_why, rf_error **err)
{
    rf_autofree char *key = key_path(self->keys, self->fingerprint);
    *ret_why = rf_signature_hindrance(runner, self->keys, self->fingerprint);
    if (!*ret_why && !rf_exists(self->signature))
        *ret_why = rf_strdup("the signature is unavailable");
    return *ret_why ? 0 : run_sqv(runner, self, key, err);
}
