/* SPDX-License-Identifier: GPL-3.0-or-later */
#include "installer/boot/uefi_entry.h"

#include "base/core/file.h"
#include "base/core/memory.h"

#include <stdio.h>
#include <string.h>

#define LABEL "Richtfest disk "
#define LOADER "\\EFI\\debian\\shimx64.efi"
#define ORDER "BootOrder: "

enum { DIGITS = 4 };

struct entry {
    char number[DIGITS + 1];
    bool active;
    const char *label, *path;
};

/* efibootmgr's listing; all strings point into `text`. */
struct listing {
    char *text;
    const char *order; /* "0003,0001" */
    struct entry *entries;
    size_t count;
};

static void listing_clear(struct listing *listing)
{
    free(listing->text);
    free(listing->entries);
    *listing = (struct listing){0};
}

/* "Boot0003* LABEL<tab>DEVICE PATH" */
static void parse_entry(struct listing *listing, char *line)
{
    struct entry entry = {0};
    char state, *tab = strchr(line, '\t');
    int end = 0;
    if (!tab || sscanf(line, "Boot%4[0-9A-Fa-f]%c%*1[ ]%n", entry.number, &state, &end) != 2 || !end)
        return;
    *tab = '\0';
    entry.active = state == '*';
    entry.label = line + end;
    entry.path = tab + 1;
    *(struct entry *)rf_array_add(&listing->entries, &listing->count, sizeof(entry)) = entry;
}

static int listing_read(rf_runner *runner, struct listing *listing, rf_error **err)
{
    listing_clear(listing);
    listing->order = "";
    if (rf_run_output(runner, RF_ARGV("efibootmgr", "--verbose"), &listing->text, err) < 0)
        return -1;
    for (char *rest = listing->text, *line; (line = strsep(&rest, "\n"));) {
        if (rf_starts_with(line, ORDER))
            listing->order = line + strlen(ORDER);
        else
            parse_entry(listing, line);
    }
    return 0;
}

/* Ignores case and label: firmware rewrites both. */
static const struct entry *entry_of(const struct listing *listing, const struct rf_layout_disk *disk)
{
    for (size_t i = 0; i < listing->count; i++) {
        const struct entry *entry = &listing->entries[i];
        if (strcasestr(entry->path, disk->parts[RF_PART_ESP].uuid) && strcasestr(entry->path, LOADER))
            return entry;
    }
    return NULL;
}

static bool partition_is_gone(const struct entry *entry)
{
    char uuid[RF_UUID_TEXT];
    const char *signature = strstr(entry->path, ",GPT,");
    if (!signature || sscanf(signature, ",GPT,%36[-0-9a-f]", uuid) != 1)
        return false;
    rf_autofree char *link = rf_format("/dev/disk/by-partuuid/%s", uuid);
    return !rf_exists(link);
}

/* Every installation under another node ID would otherwise leave its entries in the small NVRAM. */
static int delete_stale(rf_runner *runner, const struct listing *listing, const char *label, rf_error **err)
{
    for (size_t i = 0; i < listing->count; i++) {
        const struct entry *entry = &listing->entries[i];
        if (strcmp(entry->label, label) == 0 && partition_is_gone(entry) &&
            rf_run_argv(runner, RF_ARGV("efibootmgr", "--bootnum", entry->number, "--delete-bootnum"), err) < 0)
            return -1;
    }
    return 0;
}

/* --create would put the entry first, ahead of the provider's network boot. */
static int create(rf_runner *runner, const struct listing *listing, const struct rf_layout_disk *disk, rf_error **err)
{
    rf_autofree char *label = rf_format(LABEL "%u", disk->member), *device = rf_format("/dev/%s", disk->name);
    rf_autofree char *part = rf_format("%u", disk->parts[RF_PART_ESP].number);
    if (delete_stale(runner, listing, label, err) < 0)
        return -1;
    return rf_run_argv(
        runner,
        RF_ARGV("efibootmgr", "--create-only", "--disk", device, "--part", part, "--label", label, "--loader", LOADER),
        err);
}

/* Would the firmware stop at this entry, in a shell or in another system on a fixed disk? */
static bool competes(const struct entry *entry)
{
    if (!entry->active || rf_starts_with(entry->label, LABEL))
        return false;
    const bool removable = strstr(entry->path, "USB(") || strstr(entry->path, "CDROM(");
    return strcasestr(entry->label, "shell") || (strstr(entry->path, "HD(") && !removable);
}

static char *order_with(const struct listing *listing, const char *number)
{
    const char *order = listing->order, *first = NULL;
    for (size_t i = 0; i < listing->count; i++) {
        const char *place = competes(&listing->entries[i]) ? strcasestr(order, listing->entries[i].number) : NULL;
        if (place && (!first || place < first))
            first = place;
    }
    if (first)
        return rf_format("%.*s%s,%s", (int)(first - order), order, number, first);
    return rf_format("%s%s%s", order, *order ? "," : "", number);
}

/* efibootmgr refuses an order that names a missing entry, which firmware often leaves behind. */
static char *existing_only(const struct listing *listing, char *order)
{
    char *kept = NULL;
    for (const char *number; (number = strsep(&order, ","));)
        for (size_t i = 0; i < listing->count; i++)
            if (strcasecmp(listing->entries[i].number, number) == 0)
                rf_append(&kept, "%s%s", kept ? "," : "", number);
    return kept;
}

int rf_uefi_entry_ensure(rf_runner *runner, const struct rf_layout_disk *disk, rf_error **err)
{
    RF_CLEANUP(listing_clear) struct listing listing = {0};
    if (listing_read(runner, &listing, err) < 0)
        return -1;
    if (!entry_of(&listing, disk) &&
        (create(runner, &listing, disk, err) < 0 || listing_read(runner, &listing, err) < 0))
        return -1;
    const struct entry *entry = entry_of(&listing, disk);
    if (!entry)
        return rf_fail(err, RF_FAILED, "the firmware did not store the new entry");
    if (strcasestr(listing.order, entry->number))
        return 0;
    rf_autofree char *wanted = order_with(&listing, entry->number), *order = existing_only(&listing, wanted);
    return rf_run_argv(runner, RF_ARGV("efibootmgr", "--bootorder", order), err);
}
