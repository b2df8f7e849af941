/* SPDX-License-Identifier: GPL-3.0-or-later */
#include "installer/fleet/audit_check.h"

#include "base/core/file.h"

#include <string.h>

#define RECORD "audit"

enum { RECORD_MAX = 4 << 20, CLOCK_SECONDS = 3600 };

static void take_line(void *data, const char *line)
{
    struct rf_audit_check *check = data;
    struct rf_audit_chain *chain = &check->chain;
    if (!chain->lines) {
        rf_autojson json_t *first = json_loads(line, 0, NULL);
        check->first_time = rf_json_integer(first, "time", 0);
    }
    check->last = chain->next; /* the last line is no entry */
    check->last_bytes = chain->bytes;
    rf_audit_chain_add(chain, line, strlen(line));
    if (strcmp(chain->next.previous, rf_json_string(check->record, "hash") ?: "") == 0)
        check->found = chain->bytes;
}

void rf_audit_check_open(struct rf_audit_check *check, const struct rf_fleet *fleet, struct rf_fleet_task *task,
                         size_t limit)
{
    rf_autofree char *path = rf_fleet_state_path(fleet, task->node->id, RECORD);
    *check = (struct rf_audit_check){.chain.limit = limit, .record = rf_json_load(path, RECORD_MAX, NULL)};
    task->line = take_line;
    task->data = check;
    if (!json_object_get(check->record, "number") && rf_exists(path))
        rf_fleet_task_fail(task, "%s is damaged; delete it to start again", path);
}

/* Records of release 0.2.0 have only "hash" and "number". */
static json_int_t recorded(const struct rf_audit_check *check, const char *key)
{
    return rf_json_integer(check->record, key, 0);
}

static bool rotated_past(const struct rf_audit_check *check)
{
    const struct rf_audit_link *start = &check->chain.start;
    if (check->found || !recorded(check, "number") || check->chain.bytes <= RF_AUDIT_ROTATE_BYTES)
        return false;
    if (start->number == recorded(check, "number") + 1)
        return strcmp(start->previous, rf_json_string(check->record, "hash") ?: "") == 0;
    return start->number > recorded(check, "number") && check->first_time > recorded(check, "time") - CLOCK_SECONDS;
}

/* Names everything, because one acknowledgement accepts everything. */
static char *finding(const struct rf_audit_check *check)
{
    const struct rf_audit_chain *chain = &check->chain;
    const json_int_t removed = recorded(check, "bytes") - (json_int_t)check->found;
    rf_autofree char *gaps = rf_audit_chain_gaps(chain, json_object_get(check->record, "gaps"));
    rf_autofree char *text =
        gaps ? rf_format("; entries of its audit log before number %s are missing or altered", gaps) : NULL;
    if (check->found && removed > 0 && removed <= RF_AUDIT_ROTATE_BYTES &&
        chain->start.number > recorded(check, "start"))
        rf_append(&text, "; its audit log lacks the entries before number %lld, too few for a rotation",
                  chain->start.number);
    if (!check->found && recorded(check, "number") && !rotated_past(check))
        rf_append(&text,
                  "; its audit log no longer has entry %lld, which this workstation has seen (a reinstallation also "
                  "causes this)",
                  recorded(check, "number"));
    return text ? rf_strdup(text + strlen("; ")) : NULL;
}

char *rf_audit_check_finish(struct rf_audit_check *check, const struct rf_fleet *fleet, struct rf_fleet_task *task,
                            bool acknowledge)
{
    rf_audit_chain_end(&check->chain);
    rf_autofree char *found = finding(check), *path = rf_fleet_state_path(fleet, task->node->id, RECORD);
    rf_autojson json_t *record =
        json_pack("{s:I,s:s,s:I,s:I,s:I,s:O}", "start", check->chain.start.number, "hash", check->last.previous,
                  "number", check->last.number ? check->last.number - 1 : 0, "bytes", (json_int_t)check->last_bytes,
                  "time", (json_int_t)time(NULL), "gaps", check->chain.gaps);
    if (found && !acknowledge)
        rf_fleet_task_fail(task,
                           "%s; compare it with the backup or report.url's copy, then run 'richtfest fleet audit %s "
                           "--only %s --acknowledge'",
                           found, fleet->directory, task->node->id);
    else if (rf_fleet_state_save(fleet, task->node->id, RECORD, record, NULL) < 0)
        rf_fleet_task_fail(task, "cannot write %s", path);
    else if (found)
        return rf_format("acknowledged: %s", found);
    else if (!check->record)
        return rf_strdup("this is the first check from this directory, so an earlier rewrite cannot be ruled out");
    else if (rotated_past(check) && check->chain.start.number > recorded(check, "number") + 1)
        return rf_format(
            "its audit log was rotated, so entries %lld to %lld are unseen and a rewrite cannot be ruled out",
            recorded(check, "number") + 1, check->chain.start.number - 1);
    return NULL;
}

void rf_audit_check_clear(struct rf_audit_check *check)
{
    rf_audit_chain_clear(&check->chain);
    json_decref(RF_STEAL(check->record));
}
