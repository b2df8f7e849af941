/* SPDX-License-Identifier: GPL-3.0-or-later */
#include "postinstall/storage/kind.h"

#include "base/core/memory.h"
#include "base/run/argv.h"

#include <ctype.h>
#include <string.h>

enum { RECORD_MAX = 1 << 16 };

static const struct rf_pool_ops xfs = {.kind = "xfs", .clones = true};
static const struct rf_pool_ops *const kinds[] = {&rf_pool_lvm_thin, &rf_pool_zfs,   &rf_pool_nfs,
                                                  &rf_pool_smb,      &rf_pool_iscsi, &rf_pool_ceph};

json_t *rf_pool_load(const char *root, const char *name)
{
    rf_autofree char *path = rf_format("%s" RF_STATE_POOLS "/%s.json", root, name);
    rf_autojson json_t *pool = rf_json_load(path, RECORD_MAX, NULL);
    if (rf_json_integer(pool, "format", 0) != 1)
        return NULL;
    json_object_set_new(pool, "name", json_string(name));
    return RF_STEAL(pool);
}

const struct rf_pool_ops *rf_pool_ops_of(const json_t *pool)
{
    if (rf_json_true(pool, "shared") && strcmp(rf_pool_shared_lun.kind, rf_json_field(pool, "kind")) == 0)
        return &rf_pool_shared_lun;
    for (size_t i = 0; i < RF_COUNT(kinds); i++)
        if (strcmp(kinds[i]->kind, rf_json_field(pool, "kind")) == 0)
            return kinds[i];
    return &xfs;
}

bool rf_pool_shared(const json_t *pool)
{
    return rf_json_true(pool, "shared") && rf_pool_ops_of(pool)->sharing;
}

bool rf_pool_fences_nodes(const json_t *pool)
{
    return rf_pool_shared(pool) && rf_pool_ops_of(pool)->sharing->keep_access;
}

char *rf_pool_volume_prefix(const json_t *pool)
{
    return rf_format("%s_", rf_json_string(pool, "prefix") ?: "rf");
}

json_t *rf_pool_volumes(const json_t *pool, rf_error **err)
{
    rf_autofree char *prefix = rf_pool_volume_prefix(pool);
    json_t *names = rf_pool_ops_of(pool)->volumes->list(pool, err);
    for (size_t i = json_array_size(names); i--;)
        if (!rf_starts_with(json_string_value(json_array_get(names, i)) ?: "", prefix))
            json_array_remove(names, i);
    return names;
}

char *rf_pool_run(const char *const *program, const char *const *words, const char *input, unsigned seconds,
                  rf_error **err)
{
    rf_autorunner rf_runner *runner = rf_runner_real();
    rf_autoargv struct rf_argv argv = {0};
    rf_autoresult struct rf_result result = {0};
    rf_argv_list(&argv, program);
    if (words)
        rf_argv_list(&argv, words);
    rf_argv_add(&argv, NULL);
    const struct rf_command command = {.argv = argv.words,
                                       .input = input,
                                       .input_size = input ? strlen(input) : 0,
                                       .seconds = seconds,
                                       .may_hang = true};
    rf_autoerror rf_error *error = NULL;
    if (rf_run_status(runner, &command, &result, &error) < 0) {
        rf_autofree char *why = rf_error_text(error); /* without its kinds: a missing tool is no missing file */
        rf_fail(err, rf_error_code(error), "%s", why);
        return NULL;
    }
    if (!result.status)
        return RF_STEAL(result.out);
    rf_autofree char *cause = NULL; /* the last line of these tools seldom has it */
    for (char *rest = result.err, *line; (line = strsep(&rest, "\n"));)
        if (line[strspn(line, " ")] && !isdigit((unsigned char)*line)) /* Ceph's log lines begin with the date */
            rf_append(&cause, " %s", line + strspn(line, " "));
    rf_fail(err, RF_FAILED, "%s exited with status %d:%.600s", program[0], result.status, cause ?: " no message");
    rf_error_mark(err, rf_error_kinds_in(cause ?: ""));
    return NULL;
}

char *rf_pool_ask(const char *const *program, const char *const *words, rf_error **err)
{
    return rf_pool_run(program, words, NULL, RF_POOL_ANSWER_SECONDS, err);
}

int rf_pool_change(const char *const *program, const char *const *words, const char *input, rf_error **err)
{
    rf_autofree char *output = rf_pool_run(program, words, input, RF_PATIENT_SECONDS, err);
    return output ? 0 : -1;
}

char *rf_pool_ask_optional(const char *const *program, const char *const *words, rf_error **err)
{
    rf_autoerror rf_error *error = NULL;
    char *output = rf_pool_ask(program, words, &error);
    if (rf_error_has(error, RF_ERROR_ABSENT))
        return rf_strdup("");
    if (error)
        rf_fail_as(err, RF_FAILED, error);
    return output;
}
