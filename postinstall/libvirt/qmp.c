/* SPDX-License-Identifier: GPL-3.0-or-later */
#include "postinstall/libvirt/qmp.h"

#include "base/core/memory.h"

#include <libvirt/libvirt-qemu.h>

json_t *rf_qmp(virDomainPtr domain, const char *command, json_t *arguments, rf_error **err)
{
    rf_autojson json_t *request = json_pack("{s:s,s:o}", "execute", command, "arguments", arguments);
    rf_autofree char *text = json_dumps(request, JSON_COMPACT), *reply = NULL;
    if (virDomainQemuMonitorCommand(domain, text, &reply, 0) < 0) {
        rf_libvirt_fail(err, "cannot reach the QEMU of %s", virDomainGetName(domain));
        return NULL;
    }
    rf_autojson json_t *answer = json_loads(reply, 0, NULL);
    const char *refusal = rf_json_string(json_object_get(answer, "error"), "desc");
    json_t *result = json_incref(json_object_get(answer, "return"));
    if (!result)
        rf_fail(err, RF_FAILED, "%s: %s failed: %s", virDomainGetName(domain), command, refusal ? refusal : reply);
    return result;
}
