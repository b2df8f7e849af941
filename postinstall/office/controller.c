/* SPDX-License-Identifier: GPL-3.0-or-later */
#include "postinstall/office/controller.h"

#include "base/core/json.h"
#include "base/core/memory.h"
#include "postinstall/guest/account_hook.h"
#include "postinstall/guest/existing_domain.h"
#include "postinstall/libvirt/agent_libvirt.h"
#include "postinstall/model/directories.h"

enum { QUICK_SECONDS = 10, PING_SECONDS = 5 };

json_t *rf_controller_call(const struct rf_node_guest *controller, json_t *request, unsigned seconds, rf_error **err)
{
    rf_autojson json_t *owned = request;
    if (controller->existing) {
        rf_fail(err, RF_BAD_PROFILE,
                "manage the users of %s with that domain's own tools; here, 'user disable', 'user enable' and 'user "
                "retire' control only the guests and the VPN",
                controller->zone);
        return NULL;
    }
    if (!owned) {
        rf_fail(err, RF_USAGE, "the name is not UTF-8");
        return NULL;
    }
    rf_autoagent rf_agent *agent = rf_agent_anywhere(controller);
    if (rf_domain_portal(controller))
        json_object_set(owned, "must_change", json_true());
    json_t *reply = rf_account_call(controller, agent, owned, seconds, err);
    json_object_del(reply, "revocations");
    return reply;
}

json_t *rf_account_ask(const struct rf_node_guest *guest, json_t *request, rf_error **err)
{
    rf_autojson json_t *owned = request;
    rf_autoagent rf_agent *agent = rf_agent_anywhere(guest);
    if (rf_agent_ping(agent, PING_SECONDS, err) < 0)
        return NULL;
    return rf_account_call(guest, agent, owned, RF_CONTROLLER_SECONDS, err);
}

static json_t *find(const struct rf_node_guest *controller, const char *name, const char *id, unsigned seconds,
                    rf_error **err)
{
    rf_autojson json_t *request = json_pack("{s:s,s:s,s:s*}", "action", "find", "name", name ?: "", "id", id);
    rf_autorunner rf_runner *runner = rf_runner_real();
    if (controller->existing && request)
        return rf_existing_find(runner, controller, request, err);
    return rf_controller_call(controller, json_incref(request), seconds, err);
}

json_t *rf_controller_find(const struct rf_node_guest *controller, const char *name, const char *id, rf_error **err)
{
    return find(controller, name, id, RF_CONTROLLER_SECONDS, err);
}

json_t *rf_controller_find_quickly(const struct rf_node_guest *controller, const char *name, rf_error **err)
{
    return find(controller, name, NULL, QUICK_SECONDS, err);
}
