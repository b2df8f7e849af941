/* SPDX-License-Identifier: GPL-3.0-or-later */
#include "postinstall/guest/untold.h"

#include "base/core/file.h"
#include "base/core/json.h"
#include "base/core/memory.h"
#include "postinstall/model/description.h"
#include "postinstall/model/record.h"

#include <string.h>

/* Of the guest's description, and how the profile calls it. */
static const struct {
    const char *key, *name;
} parts[] = {{"admins", "node.admins"},
             {"timezone", "node.timezone"},
             {"fqdn", "its FQDN"},
             {"lan", "its `lan`"},
             {"ipv6", "its `ipv6`"}};

static json_t *wanted(const struct rf_node_guest *guest)
{
    rf_autojson json_t *description = rf_description(guest);
    json_t *some = json_object();
    for (size_t i = 0; i < RF_COUNT(parts); i++)
        if (json_object_get(description, parts[i].key))
            json_object_set(some, parts[i].key, json_object_get(description, parts[i].key));
    return some;
}

static json_t *recorded(const struct rf_node_guest *guest)
{
    return rf_record_load(rf_guest_record(guest, RF_REC_UNTOLD));
}

static enum rf_probe untold_probe(struct rf_step_env *env, const void *arg, rf_error **err)
{
    (void)env;
    (void)err;
    rf_autojson json_t *now = wanted(arg), *then = recorded(arg);
    return then && json_equal(then, now) ? RF_PROBE_DONE : RF_PROBE_TODO;
}

/* "node.admins, node.timezone"; the caller frees it. */
static char *changed(const json_t *then, const json_t *now)
{
    char *names = NULL;
    for (size_t i = 0; i < RF_COUNT(parts); i++) {
        const json_t *old = json_object_get(then, parts[i].key), *new = json_object_get(now, parts[i].key);
        if (old != new && !json_equal(old, new))
            rf_append(&names, "%s%s", names ? ", " : "", parts[i].name);
    }
    return names;
}

static int remember_admins(const struct rf_node_guest *guest, json_t *admins, rf_error **err)
{
    rf_autojson json_t *former =
        rf_record_load(rf_guest_record(guest, RF_REC_FORMER_ADMINS)) ?: json_pack("{s:[]}", "admins");
    json_array_extend(json_object_get(former, "admins"), admins);
    return rf_record_save(rf_guest_record(guest, RF_REC_FORMER_ADMINS), former, err);
}

/* Said before it is written down: a kill between them says it twice. */
static int untold_apply(struct rf_step_env *env, const void *arg, rf_error **err)
{
    const struct rf_node_guest *guest = arg;
    rf_autojson json_t *now = wanted(guest), *then = recorded(guest);
    rf_autofree char *names = then ? changed(then, now) : NULL;
    if (names)
        rf_emit_message(env->events, RF_PROGRESS,
                        "profile changes are not applied to %s (%s), because recipe '%s' does not reconfigure its "
                        "guests; apply them manually in the guest%s",
                        guest->asked->name, names, guest->recipe->name,
                        strstr(names, "node.admins") ? "; admins removed from node.admins can still log in" : "");
    if (names && strstr(names, "node.admins") && remember_admins(guest, json_object_get(then, "admins"), err) < 0)
        return -1;
    return rf_record_save(rf_guest_record(guest, RF_REC_UNTOLD), now, err);
}

const struct rf_step_ops rf_step_untold = {"untold", untold_probe, untold_apply, NULL};
