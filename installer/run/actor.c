/* SPDX-License-Identifier: GPL-3.0-or-later */
#include "installer/run/actor.h"

#include "base/core/file.h"
#include "base/core/listing.h"
#include "base/core/memory.h"
#include "base/core/paths.h"
#include "base/core/printable.h"
#include "postinstall/harden/lockout.h"

#include <string.h>

#define ACTORS RF_RUN_DIR "/actors"

enum { FILE_MAX = 65536 };

char *rf_actor_unit(void)
{
    rf_autofree char *text = NULL;
    rf_read_file("/proc/self/cgroup", FILE_MAX, &text, NULL, NULL);
    const char *last = text ? strrchr(text, '/') : NULL; /* the unified hierarchy comes last */
    return last ? rf_format("%.*s", (int)strcspn(last + 1, "\n"), last + 1) : rf_strdup("");
}

int rf_actor_record(const char *unit, const json_t *actor, rf_error **err)
{
    rf_autofree char *path = rf_format(ACTORS "/%s", unit), *text = actor ? rf_json_text(actor) : NULL;
    if (!actor)
        return rf_remove_file(path, err);
    return rf_make_dirs(ACTORS, 0700, err) < 0 ? -1 : rf_write_file(path, text, strlen(text), 0600, err);
}

json_t *rf_actor(void)
{
    rf_autofree char *unit = rf_actor_unit(), *path = rf_format(ACTORS "/%s", unit), *groups = NULL;
    rf_read_file("/proc/self/cgroup", FILE_MAX, &groups, NULL, NULL);
    /* Below user@UID.service, a user can give a scope any name. */
    json_t *recorded = groups && !strstr(groups, "/user@") ? rf_json_load(path, FILE_MAX, NULL) : NULL;
    if (recorded)
        return recorded;
    rf_autofree char *client = rf_ssh_client("/proc", getpid()),
                     *user = rf_format("%.64s", getenv("SUDO_USER") ?: "root");
    rf_autofree char *source = client ? rf_printable(rf_format("%.64s", client)) : NULL;
    return json_pack("{s:s,s:s*}", "admin", rf_printable(user), "source", source);
}

json_t *rf_actor_sessions(void)
{
    json_t *sessions = json_array();
    for (rf_autolisting entry = rf_list_directory("/run/systemd/sessions"); rf_listing_next(&entry);) {
        rf_autofree char *path = rf_format(ACTORS "/session-%s.scope", entry.name);
        json_t *actor = rf_json_load(path, FILE_MAX, NULL);
        json_object_set_new(actor, "unit", json_string(strrchr(path, '/') + 1));
        json_array_append_new(sessions, actor);
    }
    return sessions;
}
