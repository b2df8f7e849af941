/* SPDX-License-Identifier: GPL-3.0-or-later */
#include "base/http/release_feed.h"

#include "base/core/file.h"
#include "base/core/memory.h"
#include "base/core/version.h"
#include "base/http/fetch.h"
#include "base/tools/code_signing.h"

#include <libxml/parser.h>
#include <string.h>
#include <time.h>

enum { ANSWER_MAX = 1 << 20, CATALOG_MAX = 96 << 20, SECONDS = 600, STALL_SECONDS = 30, ATTEMPTS = 2, URL_MAX = 2048 };

enum { URLS_MAX = 8 };

#define CONFIGURATION "releases.json"
#define APP_AUTHORITY "app-authority.pem"

struct rf_feed {
    char *directory;
    json_t *settings;
    json_t *catalog;       /* the app store's, once fetched */
    char *revocation_list; /* fetched with it */
    char *store_failure;   /* so that an unreachable store is tried only once */
};

bool rf_feed_exists(const char *recipe_directory)
{
    rf_autofree char *path = rf_format("%s/" CONFIGURATION, recipe_directory);
    return rf_exists(path);
}

void rf_feed_free(rf_feed *feed)
{
    if (!feed)
        return;
    free(feed->directory);
    json_decref(feed->settings);
    json_decref(feed->catalog);
    free(feed->revocation_list);
    free(feed->store_failure);
    free(feed);
}

rf_feed *rf_feed_open(const char *recipe_directory, rf_error **err)
{
    static const char *const keys[] = {"update_server", "app_store", "revocation_list", "php"};
    rf_autofree char *path = rf_format("%s/" CONFIGURATION, recipe_directory);
    rf_autofeed rf_feed *feed = rf_alloc(sizeof(*feed));
    feed->directory = rf_strdup(recipe_directory);
    feed->settings = rf_json_load(path, ANSWER_MAX, err);
    for (size_t i = 0; feed->settings && i < RF_COUNT(keys); i++)
        if (!rf_json_string(feed->settings, keys[i])) {
            rf_fail(err, RF_BAD_MACHINE, "%s lacks the string \"%s\"", path, keys[i]);
            return NULL;
        }
    return feed->settings ? RF_STEAL(feed) : NULL;
}

static char *fetch(const char *url, size_t max, rf_error **err)
{
    const struct rf_fetch request = {.url = url,
                                     .max = max,
                                     .seconds = SECONDS,
                                     .attempts = ATTEMPTS,
                                     .pause_max = 1,
                                     .floor_seconds = STALL_SECONDS,
                                     .compressed = true};
    rf_autoerror rf_error *error = NULL;
    char *body = NULL;
    size_t size = 0;
    if (rf_fetch(&request, &body, &size, &error) == 0)
        return body;
    rf_autofree char *why = rf_error_text(error);
    rf_fail(err, RF_FAILED, "%s", why);
    return NULL;
}

static void collect(json_t *texts, const xmlNode *parent, const char *name, const char *inner)
{
    for (const xmlNode *child = parent ? parent->children : NULL; child; child = child->next) {
        if (child->type != XML_ELEMENT_NODE || !xmlStrEqual(child->name, BAD_CAST name))
            continue;
        xmlChar *content = inner ? NULL : xmlNodeGetContent(child);
        if (inner)
            collect(texts, child, inner, NULL);
        else
            json_array_append_new(texts, json_string((const char *)content));
        xmlFree(content);
    }
}

/* The texts of the root's children `name`, or of their children `inner`. */
static json_t *element_texts(const char *xml, const char *name, const char *inner)
{
    xmlDoc *document =
        xmlReadMemory(xml, (int)strlen(xml), NULL, NULL, XML_PARSE_NONET | XML_PARSE_NOERROR | XML_PARSE_NOWARNING);
    json_t *texts = json_array();
    collect(texts, document && !document->intSubset ? xmlDocGetRootElement(document) : NULL, name, inner);
    xmlFreeDoc(document);
    return texts;
}

/* The text of a child of the root element, or NULL. */
static char *element_text(const char *xml, const char *name)
{
    rf_autojson json_t *texts = element_texts(xml, name, NULL);
    return rf_strdup(json_string_value(json_array_get(texts, 0)));
}

/* The guest would also open file: URLs. */
static bool is_web_url(const char *url)
{
    for (const char *c = url ?: ""; *c; c++)
        if (*c <= ' ' || *c > '~')
            return false;
    return url && strlen(url) < URL_MAX && (strncmp(url, "https://", 8) == 0 || strncmp(url, "http://", 7) == 0);
}

static int signed_checksum(const rf_feed *feed, const char *app, const json_t *release, char ret_hex[RF_SHA512_HEX],
                           rf_error **err)
{
    rf_autofree char *key = rf_format("%s/%s", feed->directory, app ? APP_AUTHORITY : "release-key.pem");
    const char *signature = rf_json_string(release, "signature");
    const struct rf_code_signer signer = {.authority_file = key,
                                          .revocation_list = feed->revocation_list,
                                          .certificate = rf_json_string(release, "certificate"),
                                          .name = app};
    return app ? rf_certified_checksum(&signer, signature, ret_hex, err)
               : rf_signed_checksum(key, signature, ret_hex, err);
}

int rf_feed_confirm(const rf_feed *feed, const char *app, const json_t *release, rf_error **err)
{
    char sha512[RF_SHA512_HEX];
    if (signed_checksum(feed, app, release, sha512, err) < 0)
        return -1;
    if (strcmp(sha512, rf_json_string(release, "sha512") ?: "") != 0)
        return rf_fail(err, RF_BAD_MACHINE, "the signature is for another file");
    return 0;
}

/* Takes `offer`, and returns it with its checksum. */
static json_t *verified(const rf_feed *feed, const char *app, json_t *offer, rf_error **err)
{
    rf_autojson json_t *release = offer;
    char sha512[RF_SHA512_HEX];
    if (signed_checksum(feed, app, release, sha512, err) < 0)
        return NULL;
    if (!is_web_url(rf_json_string(release, "url"))) {
        rf_fail(err, RF_BAD_MACHINE, "its download URL is invalid");
        return NULL;
    }
    json_object_set_new(release, "sha512", json_string(sha512));
    return RF_STEAL(release);
}

/* <url> is the publisher's own host, which is slow; <downloads> has faster ones first. */
static json_t *server_offer(const char *answer, const char *version)
{
    rf_autojson json_t *listed = element_texts(answer, "downloads", "zip"), *seen = json_object();
    rf_autofree char *own = element_text(answer, "url"), *signature = element_text(answer, "signature");
    rf_autofree char *end = element_text(answer, "eolDate");
    json_t *offer = json_pack("{s:s,s:s*,s:[]}", "version", version, "signature", signature, "mirrors");
    json_array_append_new(listed, json_string(own));
    for (size_t i = 0; i < json_array_size(listed); i++) {
        const char *url = json_string_value(json_array_get(listed, i));
        if (!is_web_url(url) || json_object_get(seen, url) || json_object_size(seen) == URLS_MAX)
            continue;
        if (json_object_size(seen))
            json_array_append_new(json_object_get(offer, "mirrors"), json_string(url));
        else
            json_object_set_new(offer, "url", json_string(url));
        json_object_set(seen, url, json_true());
    }
    const char *rest = end ? strptime(end, "%F", &(struct tm){0}) : NULL;
    if (rest && !*rest)
        json_object_set_new(offer, "end_of_support", json_string(end));
    return offer;
}

static json_t *verify_server(const rf_feed *feed, const char *answer, const char *version, const char *known,
                             rf_error **err)
{
    if (rf_version_compare(version, known) < 0)
        rf_fail(err, RF_BAD_MACHINE, "it is older than %s", known);
    else if (rf_version_major(version) != rf_version_major(known))
        rf_fail(err, RF_BAD_MACHINE, "it is not a %u.x release", rf_version_major(known));
    else
        return verified(feed, NULL, server_offer(answer, version), err);
    return NULL;
}

json_t *rf_feed_server(rf_feed *feed, const char *known, rf_error **err)
{
    /* Asked as the latest release, the server would offer the next major one. */
    rf_autofree char *php = rf_replace(rf_json_string(feed->settings, "php"), ".", "x");
    rf_autofree char *url = rf_format("%s?version=%ux0x0x0xxxstablexxx%s",
                                      rf_json_string(feed->settings, "update_server"), rf_version_major(known), php);
    rf_autofree char *answer = fetch(url, ANSWER_MAX, err), *host = rf_url_host(url);
    if (!answer)
        return NULL;
    rf_autofree char *version = element_text(answer, "version");
    if (!rf_version_is_final(version)) {
        rf_fail(err, RF_FAILED, "%s offers no %u.x release", host, rf_version_major(known));
        return NULL;
    }
    unsigned parts[3] = {0}; /* the fourth is a build number */
    sscanf(version, "%u.%u.%u", &parts[0], &parts[1], &parts[2]);
    rf_autofree char *shown = rf_format("%u.%u.%u", parts[0], parts[1], parts[2]);
    json_t *release = verify_server(feed, answer, shown, known, err);
    if (!release)
        rf_wrap(err, "release %s from %s is refused", shown, host);
    return release;
}

static int fetch_store(rf_feed *feed, const char *platform, rf_error **err)
{
    rf_autofree char *url =
        rf_format("%s/platform/%s/apps.json", rf_json_string(feed->settings, "app_store"), platform);
    rf_autofree char *text = fetch(url, CATALOG_MAX, err), *host = rf_url_host(url);
    if (!text)
        return -1;
    rf_autojson json_t *catalog = json_loads(text, JSON_ALLOW_NUL, NULL);
    if (json_array_size(catalog) == 0)
        return rf_fail(err, RF_FAILED, "%s lists no apps for %s", host, platform);
    feed->revocation_list = fetch(rf_json_string(feed->settings, "revocation_list"), ANSWER_MAX, err);
    if (!feed->revocation_list)
        return rf_wrap(err, "cannot fetch the certificate revocation list");
    feed->catalog = RF_STEAL(catalog);
    return 0;
}

int rf_feed_load_store(rf_feed *feed, const char *platform, rf_error **err)
{
    rf_autoerror rf_error *error = NULL;
    if (!feed->catalog && !feed->store_failure && fetch_store(feed, platform, &error) < 0)
        feed->store_failure = rf_error_text(error);
    return feed->catalog ? 0 : rf_fail(err, RF_FAILED, "%s", feed->store_failure);
}

int rf_feed_check_revocations(const rf_feed *feed, rf_error **err)
{
    rf_autofree char *authority = rf_format("%s/" APP_AUTHORITY, feed->directory);
    return rf_revocation_list_check(authority, feed->revocation_list ?: "", err);
}

static const json_t *find_app(const rf_feed *feed, const char *name)
{
    return rf_json_find(feed->catalog, "id", name);
}

static const json_t *newer_release(const rf_feed *feed, const json_t *app, const char *platform, const char *known)
{
    const json_t *releases = json_object_get(app, "releases"), *newest = NULL;
    for (size_t i = 0; i < json_array_size(releases); i++) {
        const json_t *release = json_array_get(releases, i);
        const char *version = rf_json_string(release, "version");
        if (rf_version_is_final(version) && !rf_json_true(release, "isNightly") &&
            rf_version_in_range(platform, rf_json_string(release, "platformVersionSpec") ?: "*") &&
            rf_version_in_range(rf_json_string(feed->settings, "php"),
                                rf_json_string(release, "phpVersionSpec") ?: "*") &&
            rf_version_compare(version, newest ? rf_json_string(newest, "version") : known) > 0)
            newest = release;
    }
    return newest;
}

int rf_feed_app(rf_feed *feed, const char *platform, const char *app, const char *known, json_t **ret_release,
                rf_error **err)
{
    if (rf_feed_load_store(feed, platform, err) < 0)
        return -1;
    const json_t *entry = find_app(feed, app), *release = newer_release(feed, entry, platform, known);
    if (!release)
        return 0;
    const char *version = rf_json_string(release, "version");
    *ret_release = verified(
        feed, app,
        json_pack("{s:s,s:s*,s:s*,s:s*}", "version", version, "url", rf_json_string(release, "download"), "signature",
                  rf_json_string(release, "signature"), "certificate", rf_json_string(entry, "certificate")),
        err);
    return *ret_release ? 1 : rf_wrap(err, "release %s of the app %s is refused", version, app);
}

char *rf_feed_version_file(const char *app)
{
    return app ? rf_format("%s/appinfo/info.xml", app) : rf_strdup("nextcloud/version.php");
}

char *rf_feed_version_in(const char *app, const char *text)
{
    rf_autofree char *element = app ? element_text(text, "version") : NULL;
    const char *at = app ? element : strstr(text, "$OC_VersionString");
    char version[32];
    const int found = !at   ? 0
                      : app ? sscanf(at, " %31[0-9A-Za-z.-]", version)
                            : sscanf(at, "%*[^']'%31[0-9A-Za-z. -]", version);
    return found == 1 ? rf_strdup(version) : NULL;
}
