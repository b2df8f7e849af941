/* SPDX-License-Identifier: GPL-3.0-or-later */
#include "postinstall/update/stale.h"

#include "base/core/file.h"
#include "base/core/listing.h"
#include "base/core/memory.h"
#include "base/core/paths.h"

#include <ctype.h>
#include <string.h>

#define MICROCODE RF_RUN_DIR "/microcode-updated" /* from a hook in apt.conf.d/90richtfest-updates */

enum { CGROUP_MAX = 1 << 16, ARGUMENTS_MAX = 1 << 20 };

static bool maps_deleted_code(const char *process)
{
    rf_autofree char *path = rf_format("%s/maps", process), *line = NULL;
    rf_autofile FILE *maps = fopen(path, "re");
    size_t size = 0;
    while (maps && getline(&line, &size, maps) > 0)
        if (strstr(line, " r-xp ") && strstr(line, " /usr/") && strstr(line, " (deleted)\n"))
            return true;
    return false;
}

/* The service's name, else the program's. NULL in a login session. */
static char *name_of(const char *process)
{
    static const char services[] = "::/system.slice/";
    rf_autofree char *path = rf_format("%s/cgroup", process), *comm = rf_format("%s/comm", process), *groups = NULL;
    rf_read_file(path, CGROUP_MAX, &groups, NULL, NULL);
    if (groups && strstr(groups, "::/user.slice/"))
        return NULL;
    const char *unit = groups ? strstr(groups, services) : NULL;
    const char *end = unit ? strstr(unit, ".service") : NULL;
    if (!end)
        return rf_read_line(comm);
    unit = (const char *)memrchr(unit, '/', (size_t)(end - unit)) + 1;
    return rf_format("%.*s", (int)strcspn(unit, "@."), unit);
}

/* libvirt starts QEMU with "-name guest=NAME,…". NULL for any other process. */
static char *guest_of(const char *process)
{
    static const char option[] = "-name\0guest=";
    rf_autofree char *path = rf_format("%s/cmdline", process), *words = NULL;
    size_t size = 0;
    if (rf_read_file(path, ARGUMENTS_MAX, &words, &size, NULL) < 0 || !strstr(words, "qemu"))
        return NULL;
    const char *found = memmem(words, size, option, sizeof(option) - 1),
               *name = found ? found + sizeof(option) - 1 : NULL;
    return name ? rf_format("%.*s", (int)strcspn(name, ","), name) : NULL;
}

/* Their directories in /proc. */
static json_t *stale_processes(const char *root)
{
    json_t *processes = json_array();
    rf_autofree char *proc = rf_format("%s/proc", root);
    for (rf_autolisting entry = rf_list_directory(proc); rf_listing_next(&entry);)
        if (isdigit((unsigned char)entry.name[0]) && maps_deleted_code(entry.path))
            json_array_append_new(processes, json_string(entry.path));
    return processes;
}

/* An object with the names as keys. */
static json_t *names_of(const json_t *processes, char *(*identify)(const char *process))
{
    json_t *names = json_object();
    for (size_t i = 0; i < json_array_size(processes); i++) {
        rf_autofree char *name = identify(json_string_value(json_array_get(processes, i)));
        if (name && strcmp(name, "richtfest-update") != 0) /* the updater itself, which ends */
            json_object_set_new(names, name, json_true());
    }
    return names;
}

static json_t *append_keys(json_t *list, json_t *object)
{
    for (void *at = json_object_iter(object); at; at = json_object_iter_next(object, at))
        json_array_append_new(list, json_string(json_object_iter_key(at)));
    return list;
}

static json_t *reboot_reasons(const char *root, const json_t *processes)
{
    rf_autofree char *flag = rf_format("%s/run/reboot-required", root); /* from unattended-upgrades' kernel hook */
    rf_autojson json_t *names = names_of(processes, name_of);
    json_t *reasons = rf_exists(flag) ? json_pack("[s]", "the kernel") : json_array();
    rf_autofree char *microcode = rf_format("%s" MICROCODE, root);
    if (rf_exists(microcode))
        json_array_append_new(reasons, json_string("the CPU microcode"));
    return append_keys(reasons, names);
}

json_t *rf_reboot_reasons(const char *root)
{
    rf_autojson json_t *processes = stale_processes(root);
    return reboot_reasons(root, processes);
}

json_t *rf_outdated_status(const char *root)
{
    rf_autojson json_t *processes = stale_processes(root), *guests = names_of(processes, guest_of);
    return json_pack("{s:o,s:o}", "reboot_required", reboot_reasons(root, processes), "outdated_guests",
                     append_keys(json_array(), guests));
}

int rf_restart_exposed(const char *root, rf_runner *runner, rf_error **err)
{
    static const char *const exposed[] = {"ssh", "caddy", "cockpit", "richtfest-cluster-ssh", "richtfest-exporter"};
    rf_autojson json_t *processes = stale_processes(root), *names = names_of(processes, name_of);
    for (size_t i = 0; i < RF_COUNT(exposed); i++)
        if (json_object_get(names, exposed[i]) &&
            rf_run_service(runner, RF_ARGV("systemctl", "try-restart", exposed[i]), err) < 0)
            return -1;
    return 0;
}
