/* SPDX-License-Identifier: GPL-3.0-or-later */
#include "installer/run/actor.h"

#include "base/core/file.h"
#include "base/core/listing.h"
#include "base/core/memory.h"
#include "base/core/paths.h"
#include "base/core/printable.h"
#include "postinstall/harden/lockout.h"
#include "postinstall/model/record.h"

#include <string.h>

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
    const struct rf_record record = rf_record("", RF_REC_ACTOR, unit);
    return actor ? rf_record_save(record, actor, err) : rf_record_remove(record, err);
}

static json_t *recorded_for(const char *unit)
{
    if (rf_starts_with(unit, RF_ACTOR_SERVICE))
        return json_loads(getenv(RF_ACTOR_VARIABLE) ?: "", 0, NULL);
    return rf_record_load(rf_record("", RF_REC_ACTOR, unit));
}

json_t *rf_actor(void)
{
    rf_autofree char *unit = rf_actor_unit(), *groups = NULL;
    rf_read_file("/proc/self/cgroup", FILE_MAX, &groups, NULL, NULL);
    /* Below user@UID.service, a user can give a scope any name. */
    json_t *recorded = groups && !strstr(groups, "/user@") ? recorded_for(unit) : NULL;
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
        rf_autofree char *unit = rf_format("session-%s.scope", entry.name);
        json_t *actor = rf_record_load(rf_record("", RF_REC_ACTOR, unit));
        json_object_set_new(actor, "unit", json_string(unit));
        json_array_append_new(sessions, actor);
    }
    return sessions;
}
