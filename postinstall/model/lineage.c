/* SPDX-License-Identifier: GPL-3.0-or-later */
#include "postinstall/model/lineage.h"

#include "base/core/file.h"
#include "base/core/json.h"
#include "base/core/memory.h"
#include "postinstall/model/opened.h"
#include "postinstall/model/record.h"

#include <string.h>
#include <uuid/uuid.h>

static bool set_id(struct rf_lineage *lineage, const char *id)
{
    uuid_t parsed;
    if (!id || uuid_parse(id, parsed) < 0)
        return false;
    uuid_unparse_lower(parsed, lineage->id);
    return true;
}

struct rf_lineage rf_lineage_named(const char *id)
{
    struct rf_lineage lineage = {.inherits = false};
    set_id(&lineage, id);
    return lineage;
}

json_t *rf_fork_json(struct rf_fork fork)
{
    return json_pack("{s:I,s:I,s:I}", "epoch", (json_int_t)fork.epoch, "from", (json_int_t)fork.from, "term",
                     (json_int_t)fork.term);
}

struct rf_fork rf_fork_of(const json_t *object)
{
    const time_t epoch = rf_json_integer(object, "epoch", 0);
    return (struct rf_fork){epoch, rf_json_integer(object, "from", 0), rf_json_integer(object, "term", epoch)};
}

bool rf_fork_later(struct rf_fork one, struct rf_fork other)
{
    return one.term != other.term ? one.term > other.term : one.epoch > other.epoch;
}

static bool load(const char *path, const char *name, struct rf_lineage *lineage)
{
    rf_autojson json_t *record = rf_record_load_from(RF_REC_LINEAGE, path, NULL);
    const char *guest = rf_json_string(record, "guest");
    if (!guest || strcmp(guest, name) != 0 || !set_id(lineage, rf_json_string(record, "id")))
        return false;
    lineage->inherits = rf_json_true(record, "inherits");
    lineage->fork = rf_fork_of(record);
    lineage->exported = rf_json_integer(record, "exported", 0);
    for (size_t i = 0; i < RF_TERMS_KEPT; i++)
        lineage->earlier[i] = json_integer_value(json_array_get(json_object_get(record, "earlier"), i));
    return true;
}

static json_t *describe(const struct rf_lineage *lineage, const char *name)
{
    json_t *record = json_pack("{s:s,s:s,s:b}", "guest", name, "id", lineage->id, "inherits", lineage->inherits);
    if (lineage->fork.epoch)
        json_object_update_new(record, rf_fork_json(lineage->fork));
    if (lineage->exported)
        json_object_set_new(record, "exported", json_integer(lineage->exported));
    if (lineage->earlier[0])
        json_object_set_new(record, "earlier", json_array());
    for (size_t i = 0; i < RF_TERMS_KEPT && lineage->earlier[i]; i++)
        json_array_append_new(json_object_get(record, "earlier"), json_integer(lineage->earlier[i]));
    return record;
}

int rf_lineage_save(const struct rf_lineage *lineage, const char *name, const char *path, rf_error **err)
{
    rf_autojson json_t *record = describe(lineage, name);
    return rf_json_save(path, record, err);
}

static int store(const struct rf_node_guest *guest, const struct rf_lineage *lineage, rf_error **err)
{
    rf_autojson json_t *record = describe(lineage, guest->asked->name);
    return rf_record_save(rf_guest_record(guest, RF_REC_LINEAGE), record, err);
}

/* A guest from before lineages takes its generation ID, which a cluster has shared already. A failover before the new
 * record has reached the other node then yields the same lineage there. */
struct rf_lineage rf_lineage_of(const struct rf_node_guest *guest)
{
    rf_autofree char *path = rf_record_path(rf_guest_record(guest, RF_REC_LINEAGE)), *born = rf_guest_born(guest);
    struct rf_lineage lineage = {.inherits = rf_guest_settled(guest)};
    if (!load(path, guest->asked->name, &lineage) && lineage.inherits)
        set_id(&lineage, born);
    return lineage;
}

struct rf_lineage rf_lineage_by_name(const rf_node_model *model, const char *name)
{
    rf_autoopened rf_opened *opened = rf_guest_open(model, name);
    return rf_lineage_of(opened->guest);
}

int rf_lineage_ensure(const struct rf_node_guest *guest, struct rf_lineage *ret_lineage, rf_error **err)
{
    rf_autofree char *path = rf_record_path(rf_guest_record(guest, RF_REC_LINEAGE));
    if (load(path, guest->asked->name, ret_lineage))
        return 0;
    *ret_lineage = rf_lineage_of(guest);
    if (!*ret_lineage->id)
        rf_uuid_random(ret_lineage->id);
    return store(guest, ret_lineage, err);
}

struct rf_lineage rf_lineage_of_export(const struct rf_node_guest *guest, const char *source)
{
    rf_autofree char *path = source ? rf_path_beside(source, RF_LINEAGE_FILE) : NULL;
    struct rf_lineage lineage = {.inherits = false};
    if (path)
        load(path, guest->asked->name, &lineage);
    return lineage;
}

int rf_lineage_begin(const struct rf_node_guest *guest, struct rf_lineage lineage, const struct rf_lineage *former,
                     rf_error **err)
{
    if (!*lineage.id)
        rf_uuid_random(lineage.id);
    /* A former host that is cut off must not get its successor's term from an export. */
    if (former && strcmp(lineage.id, former->id) == 0 &&
        (guest->node->cluster || rf_fork_later(former->fork, lineage.fork)))
        lineage = *former;
    lineage.exported = 0;
    return store(guest, &lineage, err);
}

int rf_lineage_continue(const struct rf_node_guest *guest, const struct rf_lineage *former, rf_error **err)
{
    const struct rf_lineage now = rf_lineage_of(guest);
    if (strcmp(now.id, former->id) != 0 || !rf_fork_later(former->fork, now.fork))
        return 0;
    return store(guest, former, err);
}

int rf_lineage_advance(const struct rf_node_guest *guest, struct rf_fork fork, rf_error **err)
{
    struct rf_lineage lineage = rf_lineage_of(guest);
    if (!rf_fork_later(fork, lineage.fork))
        return 0;
    if (rf_lineage_ensure(guest, &lineage, err) < 0)
        return -1;
    if (fork.term != lineage.fork.term) {
        memmove(lineage.earlier + 1, lineage.earlier, sizeof(lineage.earlier) - sizeof(*lineage.earlier));
        lineage.earlier[0] = lineage.fork.term;
    }
    lineage.fork = fork;
    return store(guest, &lineage, err);
}

int rf_lineage_export(const rf_node_model *model, const char *name, const char *disk, time_t exported, rf_error **err)
{
    rf_autoopened rf_opened *opened = rf_guest_open(model, name);
    rf_autofree char *path = rf_path_beside(disk, RF_LINEAGE_FILE);
    struct rf_lineage lineage;
    if (!rf_guest_settled(opened->guest))
        return rf_remove_file(path, err);
    if (rf_lineage_ensure(opened->guest, &lineage, err) < 0)
        return -1;
    lineage.exported = exported;
    return rf_lineage_save(&lineage, name, path, err);
}
