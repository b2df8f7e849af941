/* SPDX-License-Identifier: GPL-3.0-or-later */
#include "image/cache/artefact_version.h"

#include "base/core/memory.h"
#include "base/core/version.h"
#include "base/http/release_feed.h"

#include <stdio.h>
#include <string.h>

enum { SECONDS = 600 };

#define APP_PREFIX "nextcloud-"

/* The first member that matches `pattern`. The caller frees it. */
static char *member_text(rf_runner *runner, const char *path, const char *pattern, rf_error **err)
{
    const struct rf_command command = {
        .argv = RF_ARGV("bsdtar", "--extract", "--to-stdout", "--fast-read", "--file", path, pattern),
        .seconds = SECONDS};
    rf_autoresult struct rf_result result = {0};
    return rf_run(runner, &command, &result, err) < 0 ? NULL : RF_STEAL(result.out);
}

static int compare(const struct rf_artefact *expected, const char *found, rf_error **err)
{
    if (rf_version_is_final(found) && rf_version_compare(found, expected->version) == 0)
        return 0;
    return rf_fail(err, RF_BAD_MACHINE, "the archive that was offered as %s contains %s", expected->version,
                   found ?: "no version");
}

int rf_artefact_confirm_nextcloud(rf_runner *runner, const char *app, const struct rf_artefact *expected,
                                  const char *path, rf_error **err)
{
    rf_autoerror rf_error *error = NULL;
    rf_autofree char *member = rf_feed_version_file(app);
    rf_autofree char *text = member_text(runner, path, member, &error);
    if (!text)
        return rf_fail_from(err, RF_BAD_MACHINE, error, "cannot read the version in %s", expected->file);
    rf_autofree char *found = rf_feed_version_in(app, text);
    return compare(expected, found, err);
}

/* The value of PHP's define('NAME', 'VALUE'), or NULL. The caller frees it. */
static char *php_constant(const char *text, const char *name)
{
    rf_autofree char *start = rf_format("define('%s',", name);
    const char *at = text ? strstr(text, start) : NULL;
    char value[32];
    return at && sscanf(at + strlen(start), " '%31[0-9A-Za-z.-]", value) == 1 ? rf_strdup(value) : NULL;
}

/* Newer releases define it in two parts, in a file of its own. */
static char *dolibarr_version(rf_runner *runner, const char *path)
{
    rf_autofree char *old = member_text(runner, path, "*/htdocs/filefunc.inc.php", NULL);
    rf_autofree char *whole = php_constant(old, "DOL_VERSION");
    if (whole)
        return RF_STEAL(whole);
    rf_autofree char *text = member_text(runner, path, "*/htdocs/version.inc.php", NULL);
    rf_autofree char *major = php_constant(text, "DOL_MAJOR_VERSION"), *minor = php_constant(text, "DOL_MINOR_VERSION");
    return major && minor ? rf_format("%s.%s", major, minor) : php_constant(text, "DOL_VERSION");
}

const char *rf_artefact_app(const struct rf_artefact *artefact)
{
    return rf_starts_with(artefact->name, APP_PREFIX) ? artefact->name + strlen(APP_PREFIX) : NULL;
}

int rf_artefact_confirm_version(rf_runner *runner, const struct rf_artefact *expected, const char *path, rf_error **err)
{
    const char *app = rf_artefact_app(expected);
    if (app || strcmp(expected->name, "nextcloud") == 0)
        return rf_artefact_confirm_nextcloud(runner, app, expected, path, err);
    if (strcmp(expected->name, "dolibarr") != 0)
        return 0;
    rf_autofree char *found = dolibarr_version(runner, path);
    return compare(expected, found, err);
}
