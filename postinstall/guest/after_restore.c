/* SPDX-License-Identifier: GPL-3.0-or-later */
#include "postinstall/guest/after_restore.h"

#include "base/core/json.h"
#include "base/core/memory.h"
#include "base/core/units.h"
#include "postinstall/guest/account_hook.h"
#include "postinstall/guest/programs.h"
#include "postinstall/health/booting.h"
#include "postinstall/health/condition_record.h"
#include "postinstall/health/guest_exec.h"
#include "postinstall/libvirt/agent_libvirt.h"
#include "postinstall/libvirt/domain.h"
#include "postinstall/libvirt/ports.h"
#include "postinstall/model/restored.h"
#include "postinstall/probe/probe.h"

enum { RETRY_SECONDS = 30 };

/* The disk may be older than the hook, so the guest borrows the node's programs. It keeps them only through
 * `configure`, which adapts the guest to them. */
static int run_hook(struct rf_step_env *env, const struct rf_node_guest *guest, rf_agent *agent, unsigned seconds,
                    rf_error **err)
{
    const bool ours = !rf_guest_foreign(guest);
    rf_autojson json_t *record = rf_condition_load(guest);
    rf_autojson json_t *request = json_pack("{s:O?}", "remembered", json_object_get(record, "remembered"));
    rf_autofree char *input = json_dumps(request, JSON_COMPACT);
    if (ours && rf_programs_bring(env, guest, agent, seconds, err) < 0)
        return -1;
    int result = rf_account_sync(guest, agent, seconds, err);
    if (json_array_size(guest->recipe->after_restore) &&
        rf_guest_exec(env, agent, guest->recipe->after_restore, input, seconds, result < 0 ? NULL : err) < 0)
        result = -1;
    if (result == 0 && (rf_ports_connect(guest, true, err) < 0 || rf_restored_clear(guest, err) < 0))
        return -1;
    if (result == 0) /* at once, because a second rollback may follow before the next check */
        rf_condition_check(guest, agent, true, time(NULL));
    if (ours && rf_programs_back(env, guest, agent, seconds, result < 0 ? NULL : err) < 0)
        return -1;
    return result;
}

int rf_after_restore(struct rf_step_env *env, const struct rf_node_guest *guest, rf_agent *agent, unsigned seconds,
                     rf_error **err)
{
    rf_autoerror rf_error *why = NULL;
    if (!rf_restored_pending(guest))
        return 0;
    if (run_hook(env, guest, agent, seconds, &why) == 0)
        return 0;
    if (rf_ports_connect(guest, true, err) < 0) /* the administrator needs SSH for the repair */
        return -1;
    rf_autofree char *text = rf_error_text(why), *line = rf_probe_last_line(text);
    rf_autofree char *known = rf_restored_failure(guest); /* kept, because a changed alert is sent again */
    if (!known && rf_restored_pending(guest) && rf_restored_mark(guest, line, err) < 0)
        return -1;
    return rf_fail(err, RF_FAILED, "the after-restore hook of %s failed: %s; 'richtfest apply --node' runs it again",
                   guest->asked->name, text);
}

void rf_after_restore_retry(const rf_node_model *model)
{
    for (const struct rf_node_guest *guest = model->guests; guest < model->guests + model->guests_count; guest++) {
        if (!rf_restored_pending(guest) || !rf_guest_is_local(guest) || rf_domain_running(guest, NULL) != 1)
            continue;
        rf_autoagent rf_agent *agent = rf_agent_libvirt(model->libvirt, guest->asked->name);
        struct rf_step_env env = {.started = rf_now()};
        if (!rf_booting(guest, time(NULL)))
            rf_after_restore(&env, guest, agent, rf_guest_answer_seconds(guest, RETRY_SECONDS), NULL);
    }
}
