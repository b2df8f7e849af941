/* SPDX-License-Identifier: GPL-3.0-or-later */
#include "image/medium/region.h"

#include "base/core/digest.h"
#include "base/core/file.h"
#include "base/core/json.h"
#include "base/core/memory.h"

#include <string.h>
#include <strings.h>

static const char magic[] = "RICHTFEST-REGION ";

enum {
    FORMAT_AT = sizeof(magic) - 1, /* "01 " */
    LENGTH_AT = FORMAT_AT + 3,     /* "00001234 " */
    DIGEST_AT = LENGTH_AT + 9,
    DIGEST_LENGTH = 32,
    NEWLINE_AT = RF_REGION_HEADER - 1,
};
static_assert(DIGEST_AT + DIGEST_LENGTH + 2 <= RF_REGION_HEADER, "the header's fields fit");

void rf_region_clear(struct rf_region *region)
{
    free(region->profile_url);
    rf_free_secret(region->profile);
    free(region->name);
    free(region->ca);
    rf_free_secret(region->state_key);
    rf_free_secret(region->ticket);
    free(region->signers);
    free(region->signature);
    rf_free_secret(region->token);
    rf_free_secret(region->client_identity);
    *region = (struct rf_region){0};
}

/* The optional texts, in the order in which they are written. */
static const struct {
    const char *key;
    size_t offset;
    int format;
} extras[] = {
    {"ca", offsetof(struct rf_region, ca), RF_REGION_FORMAT},
    {"state_key", offsetof(struct rf_region, state_key), RF_REGION_FORMAT},
    {"ticket", offsetof(struct rf_region, ticket), RF_REGION_FORMAT},
    {"allowed_signers", offsetof(struct rf_region, signers), RF_REGION_FORMAT_TRUSTED},
    {"signature", offsetof(struct rf_region, signature), RF_REGION_FORMAT_TRUSTED},
    {"token", offsetof(struct rf_region, token), RF_REGION_FORMAT_TRUSTED},
    {"client_identity", offsetof(struct rf_region, client_identity), RF_REGION_FORMAT_TRUSTED},
};

static char **extra(const struct rf_region *region, size_t index)
{
    return (char **)((char *)region + extras[index].offset);
}

bool rf_region_is_empty(const struct rf_region *region)
{
    for (size_t i = 0; i < RF_COUNT(extras); i++)
        if (*extra(region, i))
            return false;
    return !region->profile_url && !region->profile;
}

bool rf_url_has_placeholder(const char *url)
{
    return strstr(url, "{mac}") || strstr(url, "{serial}") || strstr(url, "{uuid}");
}

int rf_region_needs_format(const struct rf_region *region)
{
    int format = RF_REGION_FORMAT;
    if (region->profile_url && rf_url_has_placeholder(region->profile_url))
        format = RF_REGION_FORMAT_TRUSTED;
    for (size_t i = 0; i < RF_COUNT(extras); i++)
        if (*extra(region, i) && extras[i].format > format)
            format = extras[i].format;
    return format;
}

/* NULL where the profile is no UTF-8 text. */
static json_t *source_of(const struct rf_region *region)
{
    const int format = rf_region_needs_format(region);
    if (region->profile_url)
        return json_pack("{s:i,s:s}", "format", format, "profile_url", region->profile_url);
    if (region->profile)
        return json_pack("{s:i,s:s%,s:s?}", "format", format, "profile", region->profile, region->profile_size, "name",
                         region->name);
    return json_pack("{s:i}", "format", format);
}

static char *content_of(const struct rf_region *region, rf_error **err)
{
    if (rf_region_is_empty(region))
        return rf_strdup("");
    rf_autojson json_t *json = source_of(region);
    for (size_t i = 0; json && i < RF_COUNT(extras); i++)
        if (*extra(region, i) && json_object_set_new(json, extras[i].key, json_string(*extra(region, i))) < 0) {
            rf_fail(err, RF_USAGE, "the %s is not UTF-8 text", extras[i].key);
            return NULL;
        }
    char *text = json ? json_dumps(json, JSON_COMPACT) : NULL;
    if (!text)
        rf_fail(err, RF_USAGE, "the profile is not UTF-8 text");
    return text;
}

int rf_region_format(const struct rf_region *region, char **ret_bytes, rf_error **err)
{
    rf_autosecret char *content = content_of(region, err);
    if (!content)
        return -1;
    const size_t length = strlen(content), room = RF_REGION_SIZE - RF_REGION_HEADER;
    if (length > room)
        return rf_fail(err, RF_USAGE,
                       "the profile%s needs %zu bytes, but the ISO reserves only %zu; use a profile URL instead",
                       region->ca ? " with the CA" : "", length, room);
    char digest[RF_SHA256_HEX];
    rf_sha256(content, length, digest);
    char *bytes = rf_alloc(RF_REGION_SIZE);
    snprintf(bytes, RF_REGION_HEADER, "%s%02d %08zu %.*s", magic, rf_region_needs_format(region), length, DIGEST_LENGTH,
             digest);
    size_t used = strlen(bytes);
    memset(bytes + used, ' ', NEWLINE_AT - used);
    bytes[NEWLINE_AT] = '\n';
    memcpy(bytes + RF_REGION_HEADER, content, length);
    *ret_bytes = bytes;
    return 0;
}

/* `width` decimal digits, or -1. */
static long digits(const char *text, size_t width)
{
    long value = 0;
    for (size_t i = 0; i < width; i++) {
        if (text[i] < '0' || text[i] > '9')
            return -1;
        value = value * 10 + (text[i] - '0');
    }
    return value;
}

static int read_content(const char *content, size_t length, long format, struct rf_region *ret_region, rf_error **err)
{
    rf_autojson json_t *json = json_loadb(content, length, JSON_REJECT_DUPLICATES, NULL);
    rf_autoregion struct rf_region region = {.profile_url = rf_strdup(rf_json_string(json, "profile_url")),
                                             .name = rf_strdup(rf_json_string(json, "name"))};
    const json_t *profile = json_object_get(json, "profile");
    if (!region.profile_url && json_is_string(profile)) {
        region.profile_size = json_string_length(profile);
        region.profile = rf_alloc(region.profile_size + 1);
        memcpy(region.profile, json_string_value(profile), region.profile_size);
    }
    for (size_t i = 0; i < RF_COUNT(extras); i++)
        *extra(&region, i) = rf_strdup(rf_json_string(json, extras[i].key));
    const bool lost_signers = !region.signers && json_object_get(json, "allowed_signers");
    if (rf_json_integer(json, "format", 0) != format || rf_region_is_empty(&region) || lost_signers)
        return rf_fail(err, RF_BAD_PROFILE,
                       "cannot parse the ISO's customization; customize the ISO again with the version that built it");
    *ret_region = region;
    region = (struct rf_region){0};
    return 0;
}

int rf_region_parse(const char *bytes, size_t size, struct rf_region *ret_region, rf_error **err)
{
    if (size < RF_REGION_HEADER || memcmp(bytes, magic, sizeof(magic) - 1) != 0 || bytes[NEWLINE_AT] != '\n')
        return rf_fail(err, RF_BAD_PROFILE,
                       "the ISO's reserved region is damaged; write the ISO again and customize it");
    const long format = digits(bytes + FORMAT_AT, 2), length = digits(bytes + LENGTH_AT, 8);
    if (format != RF_REGION_FORMAT && format != RF_REGION_FORMAT_TRUSTED)
        return rf_fail(err, RF_BAD_PROFILE,
                       "the ISO's reserved region has format %ld, but this version supports up to %d; customize the "
                       "ISO again with the version that built it",
                       format, RF_REGION_FORMAT_TRUSTED);
    char digest[RF_SHA256_HEX];
    const bool fits = length >= 0 && (size_t)length <= size - RF_REGION_HEADER;
    if (fits)
        rf_sha256(bytes + RF_REGION_HEADER, (size_t)length, digest);
    if (!fits || memcmp(digest, bytes + DIGEST_AT, DIGEST_LENGTH) != 0)
        return rf_fail(err, RF_BAD_PROFILE,
                       "the checksum of the ISO's customization is wrong, possibly after an interrupted `image "
                       "customize`; customize the ISO again");
    if (length > 0)
        return read_content(bytes + RF_REGION_HEADER, (size_t)length, format, ret_region, err);
    *ret_region = (struct rf_region){0};
    return 0;
}

int rf_region_read(const char *path, struct rf_region *ret_region, rf_error **err)
{
    rf_autosecret char *bytes = NULL;
    size_t size;
    rf_autoerror rf_error *error = NULL;
    if (rf_read_file(path, RF_REGION_SIZE, &bytes, &size, &error) < 0)
        return rf_fail_as(err, RF_BAD_PROFILE, error);
    return rf_region_parse(bytes, size, ret_region, err) < 0 ? rf_wrap(err, "%s", path) : 0;
}

void rf_source_id_url(const char *url, char ret[RF_UUID_TEXT])
{
    rf_uuid(url, "source/url", ret);
}

void rf_source_id_node(const char *node_id, char ret[RF_UUID_TEXT])
{
    rf_uuid(node_id, "source/node", ret);
}

int rf_url_check(const char *url, rf_error **err)
{
    if (strlen(url) > RF_URL_MAX)
        return rf_fail(err, RF_USAGE, "the URL is longer than %d bytes", RF_URL_MAX);
    for (const char *c = url; *c; c++)
        if (*c <= ' ' || *c > '~')
            return rf_fail(err, RF_USAGE, "the URL contains a space or another character that must be encoded as %%XX");
    const char *host = strncasecmp(url, "https://", 8) == 0  ? url + 8
                       : strncasecmp(url, "http://", 7) == 0 ? url + 7
                                                             : NULL;
    if (!host)
        return rf_fail(err, RF_USAGE, "the URL must begin with http:// or https://");
    const size_t authority = strcspn(host, "/?#");
    const char *at = memrchr(host, '@', authority);
    const char *name = at ? at + 1 : host;
    if (name == host + authority || *name == ':')
        return rf_fail(err, RF_USAGE, "the URL has no host");
    if (memchr(name, '{', (size_t)(host + authority - name)))
        return rf_fail(err, RF_USAGE, "the URL has a placeholder in its host; put it into the path or the query");
    return 0;
}
