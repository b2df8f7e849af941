/* SPDX-License-Identifier: GPL-3.0-or-later */
#include "postinstall/harden/confinement.h"

#include "base/core/file.h"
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
        if (strncmp(word, prefix, strlen(prefix)) == 0)
            return rf_format("%.*s", (int)strcspn(word + strlen(prefix), ","), word + strlen(prefix));
    return NULL;
}

json_t *rf_confinement(const char *proc)
{
    json_t *guests = json_object();
    rf_autodir DIR *processes = opendir(proc);
    for (struct dirent *entry; processes && (entry = readdir(processes));) {
        rf_autofree char *process = rf_format("%s/%s", proc, entry->d_name);
        rf_autofree char *guest = isdigit((unsigned char)entry->d_name[0]) ? guest_of(process) : NULL;
        if (!guest)
            continue;
        rf_autofree char *path = rf_format("%s/attr/apparmor/current", process), *label = rf_read_line(path);
        const bool own = label && strncmp(label, "libvirt-", strlen("libvirt-")) == 0;
        json_object_set_new(guests, guest, json_boolean(own && strstr(label, " (enforce)")));
    }
    return guests;
}
