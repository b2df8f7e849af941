/* SPDX-License-Identifier: GPL-3.0-or-later */
#include "image/cache/artefact_pin.h"

#include "base/core/file.h"
#include "base/core/memory.h"
#include "base/core/version.h"
#include "image/cache/artefact_version.h"

#include <ctype.h>
#include <string.h>

enum { MANIFEST_MAX = 256 << 10, SECONDS = 600 };

#define UNKNOWN "unknown"

/* Not inside a longer dotted number, such as an IP address. */
static bool stands_alone(const char *line, const char *at, size_t length)
{
    const char *end = at + length;
    const bool continues = isdigit((unsigned char)end[0]) || (end[0] == '.' && isdigit((unsigned char)end[1]));
    const bool preceded = (at > line && isdigit((unsigned char)at[-1])) ||
                          (at > line + 1 && at[-1] == '.' && isdigit((unsigned char)at[-2]));
    return !continues && !preceded;
}

static void append_with_version(char **text, const char *line, const char *old, const char *new)
{
    const size_t length = strlen(old);
    const char *rest = line;
    for (const char *at; (at = strstr(rest, old)); rest = at + length)
        rf_append(text, "%.*s%s", (int)(at - rest), rest, stands_alone(line, at, length) ? new : old);
    rf_append(text, "%s\n", rest);
}

static void append_entry_line(char **text, const char *line, const struct rf_artefact *artefact, const char *version,
                              const char *sha256)
{
    const int indent = (int)strspn(line, " ");
    const char *content = line + indent;
    /* A downgrade must not silence the warning about an old pin. */
    const bool older = artefact->pinned && rf_version_compare(version, artefact->version) < 0;
    rf_autofree char *day = older ? rf_strdup(artefact->pinned) : rf_artefact_today();
    if (rf_starts_with(content, "sha256:"))
        rf_append(text, "%*ssha256: %s\n%*spinned: %s\n", indent, "", sha256, indent, "", day);
    else if (rf_starts_with(content, "version:") || strstr(content, "://"))
        append_with_version(text, line, artefact->version, version);
    else if (!rf_starts_with(content, "pinned:"))
        rf_append(text, "%s\n", line);
}

/* An entry in flow style may share its lines with others, so only its missing checksum is filled in. */
static char *fill_in(const char *manifest, const struct rf_artefact *artefact, const char *sha256)
{
    const char *at = manifest;
    for (unsigned line = 1; line < artefact->line; line++)
        at = strchr(at, '\n') + 1;
    at += artefact->column - 1;
    return rf_starts_with(at, UNKNOWN)
               ? rf_format("%.*s%s%s", (int)(at - manifest), manifest, sha256, at + strlen(UNKNOWN))
               : rf_strdup(manifest);
}

/* The entry is the run of lines around its checksum that are indented at least as far. */
static char *rewrite(const char *manifest, const struct rf_artefact *artefact, const char *version, const char *sha256)
{
    rf_autofree char *copy = rf_strdup(manifest);
    rf_autofree char **lines = NULL;
    size_t count = 0, first = artefact->line - 1, last = first;
    for (char *rest = copy, *line; (line = strsep(&rest, "\n")) && (rest || *line);)
        *(char **)rf_array_add(&lines, &count, sizeof(*lines)) = line;
    const size_t indent = first < count ? strspn(lines[first], " ") : 0;
    if (first < count && !rf_starts_with(lines[first] + indent, "sha256:"))
        return fill_in(manifest, artefact, sha256);
    while (first && first < count && (!*lines[first - 1] || strspn(lines[first - 1], " ") >= indent))
        first--;
    while (last + 1 < count && (!*lines[last + 1] || strspn(lines[last + 1], " ") >= indent))
        last++;
    char *text = NULL;
    for (size_t i = 0; i < count; i++)
        if (i < first || i > last)
            rf_append(&text, "%s\n", lines[i]);
        else if (lines[i][strspn(lines[i], " ")] != '#')
            append_entry_line(&text, lines[i], artefact, version, sha256);
    return text ?: rf_strdup("");
}

/* Parses the entry as it would be, without a checksum. */
static const struct rf_artefact *parse_changed(const char *file, const char *text, const struct rf_artefact *artefact,
                                               const char *version, struct rf_artefacts *ret_changed, rf_error **err)
{
    rf_autofree char *draft = rewrite(text, artefact, version, UNKNOWN);
    rf_autoproblems rf_problems problems = {0};
    rf_artefacts_parse(file, draft, strlen(draft), ret_changed, &problems);
    const struct rf_artefact *changed = problems.count ? NULL : rf_artefact_named(ret_changed, artefact->name);
    if (!changed || changed->sha256 || strcmp(changed->version, version) != 0)
        rf_fail(err, RF_FAILED, "cannot rewrite the entry %s in %s; it needs one key on each line", artefact->name,
                file);
    else if (strcmp(version, artefact->version) != 0 && strcmp(changed->url, artefact->url) == 0)
        rf_fail(err, RF_FAILED, "the URL of %s does not contain its version; edit %s", artefact->name, file);
    else
        return changed;
    return NULL;
}

/* A server may answer with a login page. GitHub names the top directory after the version. */
static int check_archive(rf_runner *runner, const struct rf_artefact *entry, const char *path, rf_error **err)
{
    const struct rf_command command = {.argv = RF_ARGV("bsdtar", "--list", "--fast-read", "--file", path, "*"),
                                       .seconds = SECONDS};
    rf_autoresult struct rf_result result = {0};
    if (strcmp(entry->format, "file") == 0)
        return 0;
    if (rf_run(runner, &command, &result, err) < 0)
        return rf_wrap(err, "%s is not an archive", entry->file);
    result.out[strcspn(result.out, "/\n")] = '\0';
    const char *dash = strrchr(result.out, '-');
    if (dash && strchr(dash, '.') && rf_version_is_final(dash + 1) && rf_version_compare(dash + 1, entry->version) != 0)
        return rf_fail(err, RF_FAILED, "%s contains version %s", entry->file, dash + 1);
    return 0;
}

int rf_artefact_repin(struct rf_artefact_store *store, const struct rf_artefacts *manifest, const char *name,
                      const struct rf_pin *pin, struct rf_step_env *env, char ret_sha256[RF_SHA256_HEX],
                      bool *ret_signed, rf_error **err)
{
    rf_autofree char *text = NULL;
    rf_autoartefacts struct rf_artefacts present = {0}, drafts = {0};
    rf_autoproblems rf_problems problems = {0};
    if (rf_read_file(manifest->file, MANIFEST_MAX, &text, NULL, err) < 0)
        return -1;
    /* Pinning an earlier entry has moved this one. */
    rf_artefacts_parse(manifest->file, text, strlen(text), &present, &problems);
    const struct rf_artefact *artefact = problems.count ? NULL : rf_artefact_named(&present, name);
    if (!artefact)
        return rf_fail(err, RF_FAILED, "%s has changed meanwhile; run the command again", manifest->file);
    const struct rf_artefact *changed = parse_changed(manifest->file, text, artefact, pin->version, &drafts, err);
    if (!changed || rf_artefact_fetch_unpinned(store, changed, env, ret_sha256, ret_signed, err) < 0)
        return -1;
    const char *expected = pin->sha256 ?: strcmp(pin->version, artefact->version) == 0 ? artefact->sha256 : NULL;
    if (!expected && changed->signature_key && !*ret_signed)
        return rf_fail(err, RF_FAILED,
                       "the signature of %s cannot be checked; add --sha256 with the publisher's checksum",
                       changed->file);
    /* A pin would bypass the app store's signature. An entry without a checksum has always been pinned on trust. */
    if (!expected && rf_artefact_app(changed) && artefact->sha256)
        return rf_fail(err, RF_FAILED,
                       "a pinned app is not checked against the app store; add --sha256 with the "
                       "publisher's checksum");
    if (expected && strcasecmp(expected, ret_sha256) != 0)
        return rf_fail(err, RF_FAILED, "%s has the SHA-256 %s, not %s; the pin is unchanged", changed->file, ret_sha256,
                       expected);
    if (strcmp(pin->version, artefact->version) == 0 && strcasecmp(artefact->sha256 ?: "", ret_sha256) == 0)
        return 0; /* a new date would silence the warning about an old pin */
    struct rf_artefact cached = *changed;
    cached.sha256 = ret_sha256;
    rf_autofree char *path = rf_artefact_path(store, &cached);
    if (strcmp(pin->version, artefact->version) != 0 &&
        (check_archive(env->runner, changed, path, err) < 0 ||
         rf_artefact_confirm_version(env->runner, changed, path, err) < 0))
        return -1;
    rf_autofree char *pinned = rewrite(text, artefact, pin->version, ret_sha256);
    if (!strstr(pinned, ret_sha256))
        return rf_fail(err, RF_FAILED, "cannot rewrite the entry %s in %s; enter sha256: %s manually", name,
                       manifest->file, ret_sha256);
    return rf_write_file(manifest->file, pinned, strlen(pinned), 0644, err);
}
