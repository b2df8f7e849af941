/* SPDX-License-Identifier: GPL-3.0-or-later */
#include "profiles/schema/patterns_backup.h"

#include "base/core/installed.h"
#include "base/core/memory.h"
#include "profiles/schema/patterns_cluster.h"

#include <ctype.h>
#include <string.h>

#define HOST "([A-Za-z0-9][A-Za-z0-9.-]*|\\[[0-9A-Fa-f:.]+\\])"
#define PORT "(:[0-9]{1,5})?"
#define PATH "[A-Za-z0-9._~/+=-]"
#define SPACED PATH "+( +" PATH "+)*"
#define USER "[A-Za-z0-9_][A-Za-z0-9._+-]*@([A-Za-z0-9][A-Za-z0-9.-]*@)?"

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
    if (rf_starts_with(text, "sftp:") || !strchr(text, '@'))
        return NULL;
    if (text[strcspn(text, ":@/")] == '@')
        return rf_strdup("an SFTP repository starts with `sftp:`; write \"sftp:USER@HOST:PATH\"");
    return rf_strdup("the repository contains credentials; remove them and store them with `richtfest backup login`");
}

static char *spell_repository(const char *text)
{
    return rf_starts_with(text, "s3://") ? rf_format("s3:%s", text + strlen("s3://")) : rf_strdup(text);
}

/* A path has no colon, so the last one precedes the port or, in the short form of SFTP, the path. */
static char *wrong_port(const char *text)
{
    const char *colon = strrchr(text, ':');
    const size_t digits = colon && colon != strchr(text, ':') ? strspn(colon + 1, "0123456789") : 0;
    if (!digits || !strchr("/", colon[1 + digits]))
        return NULL;
    const long port = strtol(colon + 1, NULL, 10);
    if (rf_starts_with(text, "sftp:") && text[strlen("sftp:")] != '/')
        return rf_format("%ld would be a directory; for a port, write \"sftp://USER@HOST:%ld/PATH\", and for the "
                         "directory \"./%ld\"",
                         port, port, port);
    return port < 1 || port > 65535 ? rf_strdup("the port must be between 1 and 65535") : NULL;
}

/* A repository that matches the pattern, split as restic splits it. The parts point into the text. */
struct location {
    enum { LOCAL, REST, S3, SFTP } kind;
    bool url;
    const char *user, *host, *path; /* the user ends where the host begins */
    int host_length;
    long port; /* 0 for the scheme's default */
};

static struct location locate(const char *text)
{
    static const struct {
        const char *prefix;
        int kind;
        long port;
    } forms[] = {{"rest:https://", REST, 443},
                 {"rest:http://", REST, 80},
                 {"s3:https://", S3, 443},
                 {"s3:http://", S3, 80},
                 {"s3:", S3, 443},
                 {"sftp://", SFTP, 22},
                 {"sftp:", SFTP, 0}};
    for (size_t i = 0; i < RF_COUNT(forms); i++) {
        if (!rf_starts_with(text, forms[i].prefix))
            continue;
        struct location at = {forms[i].kind, strchr(forms[i].prefix, '/'), .user = text + strlen(forms[i].prefix)};
        at.host = strrchr(text, '@') ? strrchr(text, '@') + 1 : at.user;
        at.host_length = (int)(*at.host == '[' ? strcspn(at.host, "]") + 1 : strcspn(at.host, ":/"));
        char *end = (char *)at.host + at.host_length;
        const long port = forms[i].port && *end == ':' ? strtol(end + 1, &end, 10) : 0;
        at.port = port == forms[i].port ? 0 : port;
        at.path = end + (*end != '\0');
        return at;
    }
    return (struct location){LOCAL, .user = text, .host = text, .path = text};
}

/* Without empty names, "." and "..", each name after a slash. */
static char *clean_path(const char *path)
{
    char *clean = rf_strdup("");
    for (size_t length; *(path += strspn(path, "/")); path += length) {
        char *last = strrchr(clean, '/');
        length = strcspn(path, "/");
        if (length == 2 && strncmp(path, "..", 2) == 0 && last && strcmp(last, "/..") != 0)
            *last = '\0';
        else if (length != 1 || *path != '.')
            rf_append(&clean, "/%.*s", (int)length, path);
    }
    return clean;
}

static char *host_of(const struct location *at)
{
    const bool rooted = at->host_length && at->host[at->host_length - 1] == '.';
    char *host = rf_format("%.*s", at->host_length - rooted, at->host);
    for (char *c = host; *c; c++)
        *c = (char)tolower((unsigned char)*c);
    return host;
}

static char *normalize(const char *text)
{
    const struct location at = locate(text);
    rf_autofree char *host = host_of(&at), *path = clean_path(at.path);
    return rf_format("%d %.*s%s %ld %s%s", (int)at.kind, (int)(at.host - at.user), at.user, host, at.port,
                     at.kind == SFTP && *at.path != '/' ? "." : "", path);
}

bool rf_repository_same(const char *first, const char *second)
{
    rf_autofree char *one = normalize(first), *other = normalize(second);
    return strcmp(one, other) == 0;
}

char *rf_repository_host(const char *repository)
{
    const struct location at = locate(repository);
    return host_of(&at);
}

unsigned rf_repository_port(const char *repository)
{
    const struct location at = locate(repository);
    if (at.kind == LOCAL || at.port)
        return (unsigned)at.port;
    return at.kind == SFTP ? 22 : strstr(repository, ":http://") ? 80 : 443;
}

char *rf_repository_s3_provider(const char *repository)
{
    const struct location at = locate(repository);
    if (at.kind != S3)
        return NULL;
    rf_autofree char *host = host_of(&at);
    const char *last = strrchr(host, '.');
    const char *before = last && isalpha((unsigned char)last[1]) ? memrchr(host, '.', (size_t)(last - host)) : NULL;
    return rf_strdup(before ? before + 1 : host);
}

static char *deprecated_repository(const char *text)
{
    const struct location at = locate(text);
    rf_autofree char *path = clean_path(at.path);
    if (strncmp(text, "//", 2) == 0)
        return rf_strdup("a path that starts with \"//\" is a directory on the node, not a network share; for a NAS, "
                         "use `sftp:USER@HOST:PATH` (see " RF_DOCS "/how-to/office.md)");
    if (at.kind == SFTP && !at.url && *at.host == '[')
        return rf_format("restic takes an IPv6 address only in a URL; write \"sftp://%.*s/%s\"",
                         (int)(at.host - at.user) + at.host_length, at.user, at.path);
    if (at.kind == SFTP && *at.path != '/' && strncmp(path, "/~", 2) == 0)
        return rf_strdup("restic refuses a path that starts with \"~\"; write it relative to the home directory");
    if (at.kind == S3 && !at.url && at.host[strcspn(at.host, ".:/")] == '/')
        return rf_format("\"%.*s\" would be the host, not the bucket; write \"s3:HOST/%s\", or \"s3:https://%s\" if it "
                         "is the host",
                         at.host_length, at.host, at.host, at.host);
    return wrong_port(text);
}

const struct rf_pattern rf_pattern_repository = {
    .name = "restic repository",
    .regex = "^(rest:https?://" HOST PORT "(/" PATH "*)?|s3:(https?://)?" HOST PORT "/" PATH "+|sftp:" USER HOST
             ":" SPACED "|sftp://" USER HOST PORT "/" SPACED "|/" SPACED ")$",
    .max = 512,
    .wants = "\"rest:https://HOST/PATH\", \"s3:HOST/BUCKET\", \"sftp:USER@HOST:PATH\" or an absolute path",
    .secret = true,
    .mistake = repository_mistake,
    .deprecated = deprecated_repository,
    .respell = spell_repository,
    .spellings = "^((rest:|s3:)[^ ]+|(sftp:|/).+)$",
};
