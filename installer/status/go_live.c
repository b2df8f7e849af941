/* SPDX-License-Identifier: GPL-3.0-or-later */
#include "installer/status/go_live.h"

#include "base/core/file.h"
#include "base/core/json.h"
#include "base/core/memory.h"
#include "base/core/paths.h"
#include "postinstall/cluster/backup_keys.h"
#include "postinstall/monitor/channel.h"

#include <string.h>

#define MARK RF_STATE_DIR "/go-live.%s"

void rf_go_live_done(const char *item)
{
    rf_autofree char *path = rf_format(MARK, item);
    rf_write_file(path, "", 0, 0644, NULL);
}

static bool is_done(const json_t *status, const char *item)
{
    rf_autofree char *path = rf_format(MARK, item);
    return status && rf_exists(path);
}

static bool has_succeeded(const json_t *status, const char *prefix)
{
    size_t index;
    json_t *job;
    json_array_foreach(json_object_get(json_object_get(status, "backup"), "jobs"), index, job)
    {
        if (rf_starts_with(rf_json_string(job, "id") ?: "", prefix) && json_object_get(job, "success"))
            return true;
    }
    return false;
}

json_t *rf_go_live_open(const rf_profile *profile, const json_t *status)
{
    const bool backup = profile->backup.repository, alerts = rf_channel_name(profile, 0);
    const bool exported = backup ? status && rf_exists(RF_BACKUP_EXPORTED) : is_done(status, RF_GO_LIVE_EXPORT);
    const bool testable = backup && profile->backup.test != RF_TEST_NEVER &&
                          (status ? has_succeeded(status, "backup/") : profile->guests_count > 0);
    const struct {
        bool open;
        const char *key, *text;
    } items[] = {
        {profile->storage.encryption.unlock != RF_UNLOCK_NONE && !is_done(status, RF_GO_LIVE_RECOVERY_KEY),
         RF_GO_LIVE_RECOVERY_KEY,
         "Decrypt the disks' recovery key from 'richtfest secrets show storage/data', and keep it off the node."},
        {!profile->access.ssh.from.count || !profile->access.cockpit.from.count, "access",
         "Restrict `access.ssh.from` and `access.cockpit.from`."},
        {!backup, "backup", "Add `backup` to the profile."},
        {backup && !has_succeeded(status, "backup-node"), "first-backup",
         "Run 'richtfest backup login' and 'richtfest backup run'."},
        {!exported, RF_GO_LIVE_EXPORT, "Run 'richtfest state export', and keep the file off the node."},
        {testable && !has_succeeded(status, "backup-test/"), "restore-test",
         "Rehearse a restore with 'richtfest backup test GUEST'."},
        {!alerts, "alerts", "Add `monitoring.email` or `monitoring.webhooks`."},
        {alerts && !is_done(status, RF_GO_LIVE_ALERT_TEST), RF_GO_LIVE_ALERT_TEST,
         "Store any password or webhook URL with 'richtfest alerts login', and run 'richtfest alerts test'."},
        {profile->updates.automatic && !profile->updates.window &&
             profile->storage.encryption.unlock != RF_UNLOCK_PASSPHRASE,
         "window", "Set `updates.window`, so that kernel updates take effect."},
    };
    json_t *open = json_array();
    for (size_t i = 0; i < RF_COUNT(items); i++)
        if (items[i].open)
            json_array_append_new(open, json_pack("{s:s,s:s}", "key", items[i].key, "text", items[i].text));
    return open;
}

char *rf_go_live_text(const json_t *items)
{
    char *text = rf_strdup(json_array_size(items) ? "Before going live:\n" : "");
    for (size_t i = 0; i < json_array_size(items); i++)
        rf_append(&text, "  - %s\n", rf_json_string(json_array_get(items, i), "text"));
    return text;
}
