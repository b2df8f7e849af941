/* SPDX-License-Identifier: GPL-3.0-or-later */
#include "image/cache/artefact.h"

#include "base/core/digest.h"
#include "base/core/file.h"
#include "base/core/memory.h"
#include "base/core/units.h"
#include "image/medium/region.h"
#include "profiles/yaml/reader.h"
#include "profiles/yaml/yaml.h"

#include <ctype.h>
#include <string.h>
#include <time.h>

enum { MANIFEST_MAX = 256 << 10, MIRRORS_MAX = 16, STRIP_MAX = 9 };

#define DEFAULT_SIZE (UINT64_C(512) * RF_MIB)
#define UNKNOWN "unknown"

static const char *const keys[] = {"title", "version",   "licence", "url",   "mirrors", "sha256",
                                   "size",  "signature", "format",  "strip", "pinned"};
static const char *const formats[] = {"tar.bz2", "tar.gz", "tar.xz", "zip", "file"};

void rf_artefact_clear(struct rf_artefact *artefact)
{
    free(artefact->name);
    free(artefact->title);
    free(artefact->version);
    free(artefact->licence);
    free(artefact->file);
    free(artefact->url);
    for (size_t i = 0; artefact->mirrors && artefact->mirrors[i]; i++)
        free(artefact->mirrors[i]);
    free(artefact->mirrors);
    free(artefact->sha256);
    free(artefact->format);
    free(artefact->signature_url);
    free(artefact->signature_key);
    free(artefact->signed_sha512);
    free(artefact->pinned);
}

void rf_artefacts_clear(struct rf_artefacts *artefacts)
{
    for (size_t i = 0; i < artefacts->count; i++)
        rf_artefact_clear(&artefacts->items[i]);
    free(artefacts->items);
    free(artefacts->file);
    *artefacts = (struct rf_artefacts){0};
}

/* A copy of the required, non-empty string at `key`; NULL after reporting a problem. */
static char *text_of(const struct rf_reader *at, const char *key)
{
    const char *text = rf_reader_string(at, key, true);
    if (text && !text[0])
        rf_reader_problem(at, key, "must not be empty");
    return text && text[0] ? rf_strdup(text) : NULL;
}

/* Names and versions become names of files and directories. */
static bool plain(const char *text)
{
    return isalnum((unsigned char)text[0]) &&
           text[strspn(text, "abcdefghijklmnopqrstuvwxyzABCDEFGHIJKLMNOPQRSTUVWXYZ0123456789.+-_~")] == '\0' &&
           !strstr(text, "..");
}

static void check_url(const struct rf_reader *at, const char *key, const char *url)
{
    rf_autoerror rf_error *error = NULL;
    if (!url || rf_url_check(url, &error) == 0)
        return;
    rf_autofree char *why = rf_error_text(error);
    rf_reader_problem(at, key, "%s", why);
}

static char **mirrors_of(const struct rf_reader *at)
{
    rf_autojson json_t *urls = rf_reader_strings(at, "mirrors");
    char **mirrors = rf_alloc((MIRRORS_MAX + 1) * sizeof(*mirrors));
    if (json_array_size(urls) > MIRRORS_MAX)
        rf_reader_problem(at, "mirrors", "expected a list of at most %d URLs", MIRRORS_MAX);
    for (size_t i = 0; i < json_array_size(urls) && i < MIRRORS_MAX; i++) {
        mirrors[i] = rf_strdup(json_string_value(json_array_get(urls, i)));
        check_url(at, "mirrors", mirrors[i]);
    }
    return mirrors;
}

static char *sha256_of(const struct rf_reader *at, struct rf_artefact *artefact)
{
    rf_autofree char *text = text_of(at, "sha256");
    const rf_node *node = rf_node_child(at->node, "sha256");
    artefact->line = node ? node->line : 0;
    artefact->column = node ? node->column : 0;
    if (!text || strcmp(text, UNKNOWN) == 0)
        return NULL;
    if (strlen(text) == RF_SHA256_HEX - 1 && strspn(text, "0123456789abcdef") == RF_SHA256_HEX - 1)
        return RF_STEAL(text);
    rf_reader_problem(at, "sha256", "expected 64 lower-case hexadecimal digits, or `unknown`");
    return NULL;
}

static char *format_of(const struct rf_reader *at)
{
    if (!rf_reader_string(at, "format", true))
        return NULL;
    const size_t index = rf_reader_word(at, "format", formats, RF_COUNT(formats), RF_COUNT(formats));
    return index < RF_COUNT(formats) ? rf_strdup(formats[index]) : NULL;
}

static uint64_t size_of(const struct rf_reader *at)
{
    const char *text = rf_reader_string(at, "size", false);
    uint64_t size = DEFAULT_SIZE;
    if (text && (rf_parse_size(text, &size, NULL) < 0 || size == 0 || size > RF_ARTEFACT_MAX))
        rf_reader_problem(at, "size", "expected a size such as `300 MB`, at most 2 GiB");
    return size;
}

char *rf_artefact_today(void)
{
    char today[sizeof("2026-01-01")];
    strftime(today, sizeof(today), "%F", gmtime(&(time_t){time(NULL)}));
    return rf_strdup(today);
}

static char *pinned_of(const struct rf_reader *at)
{
    const char *text = rf_reader_string(at, "pinned", false), *end = text ? strptime(text, "%F", &(struct tm){0}) : "";
    if (!end || *end)
        rf_reader_problem(at, "pinned", "expected a date such as 2026-11-21");
    return rf_strdup(text);
}

static void read_signature(const struct rf_reader *at, struct rf_artefact *artefact)
{
    const struct rf_reader signature = rf_reader_map(at, "signature");
    if (!signature.node)
        return;
    RF_READER_KNOWN(&signature, "url", "key");
    artefact->signature_url = text_of(&signature, "url");
    artefact->signature_key = text_of(&signature, "key");
    check_url(&signature, "url", artefact->signature_url);
    const char *key = artefact->signature_key;
    if (key && (strlen(key) != 40 || strspn(key, "0123456789ABCDEF") != 40))
        rf_reader_problem(&signature, "key", "expected a fingerprint of 40 upper-case hexadecimal digits");
}

static void read_artefact(const struct rf_reader *at, struct rf_artefact *artefact)
{
    rf_reader_known(at, keys, RF_COUNT(keys));
    artefact->name = rf_strdup(at->node->key);
    artefact->title = text_of(at, "title");
    artefact->version = text_of(at, "version");
    artefact->licence = text_of(at, "licence");
    artefact->url = text_of(at, "url");
    artefact->mirrors = mirrors_of(at);
    artefact->sha256 = sha256_of(at, artefact);
    artefact->format = format_of(at);
    artefact->strip = (unsigned)rf_reader_integer(at, "strip", 0, STRIP_MAX);
    artefact->size = size_of(at);
    artefact->pinned = pinned_of(at);
    check_url(at, "url", artefact->url);
    read_signature(at, artefact);
    if (!plain(artefact->name) || strchr(artefact->name, '.'))
        rf_reader_problem(at, "name", "a name may contain only letters, digits and `-`");
    if (artefact->version && !plain(artefact->version))
        rf_reader_problem(at, "version", "a version may contain only letters, digits and `.+-_~`");
    artefact->file = rf_format("%s-%s.%s", artefact->name, artefact->version ? artefact->version : "",
                               artefact->format ? artefact->format : "");
}

void rf_artefacts_parse(const char *file, const char *text, size_t size, struct rf_artefacts *ret_artefacts,
                        rf_problems *problems)
{
    *ret_artefacts = (struct rf_artefacts){.file = rf_strdup(file)};
    rf_autonode rf_node *root = rf_yaml_read(file, text, size, problems);
    if (!root)
        return;
    const struct rf_reader top = {.file = file, .problems = problems, .node = root};
    const char *version = rf_reader_string(&top, "manifest", false);
    if (!version || strcmp(version, "1") != 0)
        rf_reader_problem(&top, "manifest", "write `manifest: 1`");
    const rf_node *entries = rf_node_child(root, "artefacts");
    if (!entries || rf_node_empty(entries))
        return;
    struct rf_reader list = rf_reader_map(&top, "artefacts"), entry;
    for (size_t i = 0; rf_reader_entry(&list, i, &entry); i++) {
        if (entry.node->kind != RF_NODE_MAP)
            rf_reader_problem(&entry, NULL, "a mapping (key: value) is expected here");
        else
            read_artefact(&entry,
                          rf_array_add(&ret_artefacts->items, &ret_artefacts->count, sizeof(struct rf_artefact)));
    }
}

void rf_artefacts_read(const char *file, struct rf_artefacts *ret_artefacts, rf_problems *problems)
{
    rf_autofree char *text = NULL;
    rf_autoerror rf_error *error = NULL;
    size_t size = 0;
    *ret_artefacts = (struct rf_artefacts){.file = rf_strdup(file)};
    if (!rf_exists(file))
        return;
    if (rf_read_file(file, MANIFEST_MAX, &text, &size, &error) < 0) {
        rf_autofree char *why = rf_error_text(error);
        rf_problem_at(problems, file, 0, 0, NULL, "%s", why);
        return;
    }
    rf_artefacts_clear(ret_artefacts);
    rf_artefacts_parse(file, text, size, ret_artefacts, problems);
}

const struct rf_artefact *rf_artefact_named(const struct rf_artefacts *artefacts, const char *name)
{
    for (size_t i = 0; i < artefacts->count; i++)
        if (strcmp(artefacts->items[i].name, name) == 0)
            return &artefacts->items[i];
    return NULL;
}
