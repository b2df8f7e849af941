/* SPDX-License-Identifier: GPL-3.0-or-later */
#include "postinstall/health/condition_record.h"

#include "base/core/file.h"
#include "base/core/json.h"
#include "base/core/memory.h"
#include "base/core/paths.h"
#include "postinstall/health/guest_exec.h"
#include "postinstall/libvirt/agent_libvirt.h"
#include "postinstall/libvirt/domain.h"
#include "postinstall/model/record.h"
#include "postinstall/model/restored.h"
#include "postinstall/probe/probe.h"

#include <ctype.h>
#include <pthread.h>
#include <string.h>

enum { FILESYSTEMS_MAX = 32, AGENT_SECONDS = 10, REPORT_SECONDS = 30, REPORT_INTERVAL = 3600 };

json_t *rf_condition_load(const struct rf_node_guest *guest)
{
    return rf_record_load(rf_record(guest->node->root, RF_REC_CONDITION, guest->asked->name));
}

bool rf_condition_is_current(const struct rf_node_guest *guest, const json_t *record)
{
    rf_autofree char *born = rf_guest_born(guest);
    const char *recorded = rf_json_string(record, "born");
    return recorded && strcmp(recorded, born ?: "") == 0;
}

/* Images and CDs are always full. Windows also lists volumes without a drive letter, such as its recovery partition. */
static bool can_fill_up(const char *mount, const char *type)
{
    static const char *const read_only[] = {"squashfs", "erofs", "cramfs", "iso9660", "cd9660", "udf", "cdfs"};
    for (size_t i = 0; i < RF_COUNT(read_only); i++)
        if (strcasecmp(type, read_only[i]) == 0)
            return false;
    return mount[0] == '/' || (isalpha((unsigned char)mount[0]) && mount[1] == ':');
}

/* "total-bytes" excludes the blocks reserved for root, so the difference is what an application can still write. */
static json_t *filesystem_of(const json_t *info)
{
    const char *mount = rf_json_string(info, "mountpoint");
    const json_int_t size = rf_json_integer(info, "total-bytes", 0), used = rf_json_integer(info, "used-bytes", -1);
    if (!mount || size <= 0 || used < 0 || !can_fill_up(mount, rf_json_string(info, "type") ?: ""))
        return NULL;
    rf_autofree char *printable = rf_probe_last_line(mount);
    return json_pack("{s:s,s:I,s:I}", "mount", printable, "size", size, "free", used < size ? size - used : 0);
}

/* One entry per device and mount point; of bind mounts and subvolumes, that with the shortest path. */
static json_t *filesystems_of(const json_t *infos)
{
    rf_autojson json_t *devices = json_object(), *mounts = json_object();
    json_t *list = json_array(), *filesystem;
    const char *device;
    for (size_t i = 0; i < json_array_size(infos); i++) {
        rf_autojson json_t *found = filesystem_of(json_array_get(infos, i));
        if (!found)
            continue;
        const char *mount = rf_json_string(found, "mount");
        device = rf_json_string(json_array_get(infos, i), "name") ?: mount;
        const char *known = rf_json_string(json_object_get(devices, device), "mount");
        if (!known || strlen(mount) < strlen(known))
            json_object_set(devices, device, found);
    }
    json_object_foreach(devices, device, filesystem)
    {
        const char *mount = rf_json_string(filesystem, "mount");
        if (json_array_size(list) < FILESYSTEMS_MAX && !json_object_get(mounts, mount))
            json_array_append(list, filesystem);
        json_object_set(mounts, mount, json_true());
    }
    return list;
}

static bool report_due(const json_t *record, time_t now)
{
    const json_t *report = json_object_get(record, "report");
    const json_int_t age = now - rf_json_integer(record, "asked", 0);
    return age < 0 || age >= REPORT_INTERVAL || rf_json_string(report, "updates_problem") ||
           rf_json_string(report, "restore_warning") || rf_json_string(report, "mail_problem") ||
           rf_json_string(report, "warning") || rf_json_true(report, "reboot_required");
}

static void ask_report(const struct rf_node_guest *guest, rf_agent *agent, json_t *record, time_t now)
{
    rf_autojson json_t *argv = json_pack("[s,s]", "/usr/lib/richtfest/guest-health", "condition");
    rf_autoagentresult struct rf_agent_result result = {0};
    if (rf_agent_ask(agent, argv, "", rf_guest_answer_seconds(guest, REPORT_SECONDS), &result, NULL) < 0)
        return;
    json_object_set_new(record, "asked", json_integer(now));
    rf_autojson json_t *report = result.status ? NULL : json_loads(result.out, 0, NULL);
    if (!json_is_object(report))
        return;
    /* The pending hook needs what the guest knew before the restore. */
    if (json_object_get(report, "remember") && !rf_restored_pending(guest))
        json_object_set(record, "remembered", json_object_get(report, "remember"));
    json_object_del(report, "remember");
    /* Its network is disconnected until that hook has run. */
    if (rf_restored_pending(guest) && json_object_del(report, "mail_problem") == 0)
        json_object_del(record, "asked");
    json_object_set(record, "report", report);
}

static json_t *current_record(const struct rf_node_guest *guest)
{
    rf_autojson json_t *record = rf_condition_load(guest);
    rf_autofree char *born = rf_guest_born(guest);
    if (rf_condition_is_current(guest, record))
        return RF_STEAL(record);
    return json_pack("{s:s,s:O*}", "born", born ?: "", "remembered", json_object_get(record, "remembered"));
}

void rf_condition_check(const struct rf_node_guest *guest, rf_agent *agent, bool thorough, time_t now)
{
    rf_autojson json_t *record = current_record(guest);
    rf_autojson json_t *infos = rf_agent_call(agent, "guest-get-fsinfo", NULL, AGENT_SECONDS, NULL);
    if (!json_is_array(infos))
        return;
    json_object_set_new(record, "filesystems", filesystems_of(infos));
    if (!rf_guest_foreign(guest) && (thorough || report_due(record, now)))
        ask_report(guest, agent, record, now);
    if (rf_condition_is_current(guest, record))
        rf_record_save(rf_record(guest->node->root, RF_REC_CONDITION, guest->asked->name), record,
                       NULL); /* on failure, the next check tries again */
}

static void *check_one(void *data)
{
    const struct rf_node_guest *guest = data;
    rf_autoagent rf_agent *agent = rf_agent_libvirt(guest->node->libvirt, guest->asked->name);
    if (rf_guest_settled(guest) && rf_guest_is_local(guest) && rf_domain_running(guest, NULL) == 1)
        rf_condition_check(guest, agent, false, time(NULL));
    return NULL;
}

void rf_condition_check_all(const rf_node_model *model)
{
    rf_autofree pthread_t *threads = rf_alloc((model->guests_count + 1) * sizeof(*threads));
    for (size_t i = 0; i < model->guests_count; i++)
        if (pthread_create(&threads[i], NULL, check_one, &model->guests[i]) != 0)
            abort();
    for (size_t i = 0; i < model->guests_count; i++)
        pthread_join(threads[i], NULL);
}

int rf_condition_remove(const rf_node_model *model, const char *name, rf_error **err)
{
    return rf_record_remove(rf_record(model->root, RF_REC_CONDITION, name), err);
}
