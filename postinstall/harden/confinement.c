/* SPDX-License-Identifier: GPL-3.0-or-later */
#include "postinstall/harden/confinement.h"

#include "base/core/file.h"
#include "base/core/listing.h"
#include "base/core/memory.h"

#include <ctype.h>
#include <string.h>

enum { COMMAND_LINE_MAX = 1 << 20 };

/* libvirt passes "-name guest=NAME,debug-threads=on". */
static char *guest_of(const char *process)
{
    static const char prefix[] = "guest=";
    rf_autofree char *path = rf_format("%s/cmdline", process), *words = NULL;
    size_t size = 0;
    if (rf_read_file(path, COMMAND_LINE_MAX, &words, &size, NULL) < 0 || !strstr(words, "qemu-system-"))
        return NULL;
    for (const char *word = words; word < words + size; word += strlen(word) + 1)
        if (rf_starts_with(word, prefix))
            return rf_format("%.*s", (int)strcspn(word + strlen(prefix), ","), word + strlen(prefix));
    return NULL;
}

json_t *rf_confinement(const char *proc)
{
    json_t *guests = json_object();
    for (rf_autolisting entry = rf_list_directory(proc); rf_listing_next(&entry);) {
        rf_autofree char *guest = isdigit((unsigned char)entry.name[0]) ? guest_of(entry.path) : NULL;
        if (!guest)
            continue;
        rf_autofree char *path = rf_format("%s/attr/apparmor/current", entry.path), *label = rf_read_line(path);
        const bool own = label && rf_starts_with(label, "libvirt-");
        json_object_set_new(guests, guest, json_boolean(own && strstr(label, " (enforce)")));
    }
    return guests;
}
