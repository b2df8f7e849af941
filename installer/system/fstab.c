/* SPDX-License-Identifier: GPL-3.0-or-later */
#include "installer/system/fstab.h"

#include "base/core/memory.h"

#include <string.h>

#define BLANK " \t"

enum { DEVICE, PLACE, TYPE, OPTIONS, WORDS }; /* fstab(5) */

struct word { /* "" where the line has less of them */
    const char *at;
    size_t length;
};

static void split(const char *line, struct word words[WORDS])
{
    for (size_t i = 0; i < WORDS; i++) {
        line += strspn(line, BLANK);
        words[i] = (struct word){line, strcspn(line, BLANK "\n")};
        line += words[i].length;
    }
}

static const char *next_line(const char *line)
{
    line += strcspn(line, "\n");
    return line + (*line == '\n');
}

/* The place that a line is about, "/backup/" as "/backup"; "" for a comment and an empty line. */
static struct word place_of(const char *line)
{
    struct word words[WORDS];
    split(line, words);
    if (*words[DEVICE].at == '#')
        return (struct word){"", 0};
    while (words[PLACE].length > 1 && words[PLACE].at[words[PLACE].length - 1] == '/')
        words[PLACE].length--;
    return words[PLACE];
}

static bool same(struct word one, struct word other)
{
    return one.length == other.length && strncmp(one.at, other.at, one.length) == 0;
}

static bool is_about(const char *text, struct word place)
{
    for (; *text; text = next_line(text))
        if (same(place_of(text), place))
            return true;
    return false;
}

static size_t span(struct word options)
{
    const char *comma = memchr(options.at, ',', options.length);
    return comma ? (size_t)(comma - options.at) : options.length;
}

/* The next of `options`, which loses it; of no length behind the last. */
static struct word next_option(struct word *options)
{
    while (options->length && *options->at == ',')
        *options = (struct word){options->at + 1, options->length - 1};
    const struct word option = {options->at, span(*options)};
    *options = (struct word){options->at + option.length, options->length - option.length};
    return option;
}

static bool has(struct word options, struct word wanted)
{
    for (struct word option; (option = next_option(&options)).length;)
        if (same(option, wanted))
            return true;
    return false;
}

static bool has_nofail(struct word options)
{
    return has(options, (struct word){"nofail", 6});
}

/* "subvol=roots/2", "subvolid=257" */
static bool is_subvolume(struct word option)
{
    return rf_starts_with(option.at, "subvol");
}

/* "nofail", "x-systemd.requires-mounts-for=/var/lib/libvirt/swtpm" */
static bool says_when(struct word option)
{
    static const char needs[] = "x-systemd.requires-mounts-for=";
    return has_nofail(option) || rf_starts_with(option.at, needs);
}

/* The head of a file that this program wrote, or that a fresh image has. */
static bool is_header(const char *line)
{
    static const char *const headers[] = {"# Written by Richtfest", "# UNCONFIGURED FSTAB"};
    for (size_t i = 0; i < RF_COUNT(headers); i++)
        if (rf_starts_with(line, headers[i]))
            return true;
    return false;
}

/* Swap has no mount point, only a type. */
static void add_mount(char **text, char **kept, const char *line)
{
    struct word words[WORDS];
    split(line, words);
    const struct word options = words[OPTIONS], swap = {"swap", 4};
    const struct word name = same(words[TYPE], swap) ? swap : words[PLACE];
    const char *end = options.at + options.length;
    const char *more = has_nofail(options)  ? ""
                       : options.length     ? ",nofail"
                       : words[TYPE].length ? " nofail"
                                            : " auto nofail";
    rf_append(text, "%.*s%s%.*s\n", (int)(end - line), line, more, (int)strcspn(end, "\n"), end);
    rf_append(kept, "%s%.*s", *kept ? ", " : "", (int)name.length, name.at);
}

/* What `former` says of our own device at its own place; of no length where that is not in it. */
static struct word options_in(const char *former, const struct word own[WORDS])
{
    struct word words[WORDS];
    for (; *former; former = next_line(former)) {
        split(former, words);
        if (same(words[DEVICE], own[DEVICE]) && same(place_of(former), own[PLACE]) && same(words[TYPE], own[TYPE]))
            return words[OPTIONS];
    }
    return (struct word){"", 0};
}

static void add_option(char **text, struct word option)
{
    rf_append(text, "%s%.*s", *text ? "," : "", (int)option.length, option.at);
}

/* A person's options, but for three that are never theirs: the subvolume says which root this is, what may be missing at the start still may, and what must be
 * there before it still must: their line may be older than that. */
static char *merged(struct word own, struct word theirs)
{
    char *text = NULL;
    struct word rest = own;
    for (struct word option; (option = next_option(&rest)).length;)
        if (is_subvolume(option))
            add_option(&text, option);
    rest = theirs;
    for (struct word option; (option = next_option(&rest)).length;)
        if (!is_subvolume(option))
            add_option(&text, option);
    rest = own;
    for (struct word option; (option = next_option(&rest)).length;)
        if (says_when(option) && !has(theirs, option))
            add_option(&text, option);
    return text ? text : rf_strdup("defaults");
}

struct asked {
    rf_fstab_mounts *mounts;
    void *data;
};

/* "ro", "rw" */
static bool is_way(struct word option)
{
    return same(option, (struct word){"ro", 2}) || same(option, (struct word){"rw", 2});
}

/* The subvolume may have another name still, or none (installer/deploy/deploy.h). And the guests' volume is mounted for writing while this is asked: XFS can't be mounted for reading
 * beside that (EBUSY). */
static bool can_be_mounted(const struct asked *asked, const struct word words[WORDS], struct word options)
{
    rf_autofree char *device = rf_format("%.*s", (int)words[DEVICE].length, words[DEVICE].at),
                     *type = rf_format("%.*s", (int)words[TYPE].length, words[TYPE].at), *text = NULL;
    for (struct word option; (option = next_option(&options)).length;)
        if (!is_subvolume(option) && !is_way(option))
            rf_append(&text, "%s%.*s", text ? "," : "", (int)option.length, option.at);
    return asked->mounts(asked->data, device, type, text ? text : "defaults");
}

static void add_place(char **list, struct word place)
{
    rf_append(list, "%s%.*s", *list ? ", " : "", (int)place.length, place.at);
}

static void add_own(char **text, struct rf_fstab_kept *kept, const char *line, const char *former,
                    const struct asked *asked)
{
    struct word words[WORDS];
    split(line, words);
    const struct word own = words[OPTIONS], place = place_of(line);
    const struct word theirs = place.length ? options_in(former, words) : (struct word){"", 0};
    const char *end = own.at + own.length;
    rf_autofree char *both = theirs.length ? merged(own, theirs) : NULL;
    struct word options = both ? (struct word){both, strlen(both)} : own;
    if (!same(options, own) && asked->mounts && !can_be_mounted(asked, words, options) &&
        can_be_mounted(asked, words, own)) {
        add_place(&kept->refused, place);
        options = own;
    }
    rf_append(text, "%.*s%.*s%.*s\n", (int)(own.at - line), line, (int)options.length, options.at,
              (int)strcspn(end, "\n"), end);
    if (!same(options, own))
        add_place(&kept->options, place);
}

char *rf_fstab_text(const char *own, const char *former, rf_fstab_mounts *mounts, void *data,
                    struct rf_fstab_kept *ret_kept)
{
    const struct asked asked = {mounts, data};
    char *text = rf_strdup("");
    *ret_kept = (struct rf_fstab_kept){0};
    former = former ? former : "";
    for (const char *line = own; *line; line = next_line(line))
        add_own(&text, ret_kept, line, former, &asked);
    for (const char *line = former; *line; line = next_line(line)) {
        const struct word place = place_of(line);
        if (place.length == 0 && !is_header(line))
            rf_append(&text, "%.*s\n", (int)strcspn(line, "\n"), line);
        else if (place.length > 0 && !is_about(own, place))
            add_mount(&text, &ret_kept->mounts, line);
    }
    return text;
}

void rf_fstab_kept_clear(struct rf_fstab_kept *kept)
{
    free(kept->mounts);
    free(kept->options);
    free(kept->refused);
    *kept = (struct rf_fstab_kept){0};
}
