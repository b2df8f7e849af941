/* SPDX-License-Identifier: GPL-3.0-or-later */
#include "profiles/schema/patterns_backup.h"

#include "base/core/memory.h"
#include "profiles/schema/patterns_cluster.h"

#include <string.h>

#define HOST "([A-Za-z0-9][A-Za-z0-9.-]*|\\[[0-9A-Fa-f:.]+\\])"
#define PORT "(:[0-9]{1,5})?"
#define PATH "[A-Za-z0-9._~/+=-]"
#define USER "[A-Za-z0-9_][A-Za-z0-9._-]*@"

const struct rf_choice rf_prune_choices[] = {{"node", RF_PRUNE_NODE}, {"elsewhere", RF_PRUNE_ELSEWHERE}, {NULL, 0}};
const struct rf_choice rf_test_choices[] = {{"daily", RF_TEST_DAILY},
                                            {"weekly", RF_TEST_WEEKLY},
                                            {"monthly", RF_TEST_MONTHLY},
                                            {"never", RF_TEST_NEVER},
                                            {NULL, 0}};

const struct rf_choice rf_restore_choices[] = {{"complete", RF_RESTORE_COMPLETE}, {"live", RF_RESTORE_LIVE}, {NULL, 0}};

static char *check_hours(const char *text)
{
    const unsigned seconds = rf_interval_seconds(text);
    if (seconds % 3600 == 0 && seconds <= 24 * 3600)
        return NULL;
    return rf_format("\"%s\" is not a whole number of hours from 1 to 24", text);
}

const struct rf_pattern rf_pattern_hours = {
    .name = "number of hours",
    .regex = RF_INTERVAL_REGEX,
    .max = 12,
    .wants = "a number with `h`, from \"1h\" to \"24h\"",
    .check = check_hours,
};

static char *repository_mistake(const char *text)
{
    if (strncmp(text, "sftp:", strlen("sftp:")) == 0 || !strchr(text, '@'))
        return NULL;
    if (text[strcspn(text, ":@/")] == '@')
        return rf_strdup("an SFTP repository starts with `sftp:`; write \"sftp:USER@HOST:PATH\"");
    return rf_strdup("the repository contains credentials; remove them and store them with `richtfest backup login`");
}

static char *spell_repository(const char *text)
{
    return strncmp(text, "s3://", strlen("s3://")) == 0 ? rf_format("s3:%s", text + strlen("s3://")) : rf_strdup(text);
}

/* A path has no colon, so the last one precedes the port or, in the short form of SFTP, the path. */
static char *wrong_port(const char *text)
{
    const char *colon = strrchr(text, ':');
    const size_t digits = colon && colon != strchr(text, ':') ? strspn(colon + 1, "0123456789") : 0;
    if (!digits || !strchr("/", colon[1 + digits]))
        return NULL;
    const long port = strtol(colon + 1, NULL, 10);
    if (strncmp(text, "sftp:", strlen("sftp:")) == 0 && text[strlen("sftp:")] != '/')
        return rf_format("%ld would be a directory; for a port, write \"sftp://USER@HOST:%ld/PATH\", and for the "
                         "directory \"./%ld\"",
                         port, port, port);
    return port < 1 || port > 65535 ? rf_strdup("the port must be between 1 and 65535") : NULL;
}

static char *deprecated_repository(const char *text)
{
    if (strncmp(text, "//", 2) != 0)
        return wrong_port(text);
    return rf_strdup("a path that starts with \"//\" is a directory on the node, not a network share; mount the share "
                     "in /etc/fstab and write its mount point");
}

const struct rf_pattern rf_pattern_repository = {
    .name = "restic repository",
    .regex = "^(rest:https?://" HOST PORT "(/" PATH "*)?|s3:(https?://)?" HOST PORT "/" PATH "+|sftp:" USER HOST
             ":" PATH "+|sftp://" USER HOST PORT "/" PATH "+|/" PATH "+)$",
    .max = 512,
    .wants = "\"rest:https://HOST/PATH\", \"s3:HOST/BUCKET\", \"sftp:USER@HOST:PATH\" or an absolute path",
    .secret = true,
    .mistake = repository_mistake,
    .deprecated = deprecated_repository,
    .respell = spell_repository,
    .spellings = "^(rest:|s3:|sftp:|/)[^ ]+$",
};
