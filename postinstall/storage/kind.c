/* SPDX-License-Identifier: GPL-3.0-or-later */
#include "postinstall/storage/kind.h"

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
    if (json_is_true(json_object_get(pool, "shared")) &&
        strcmp(rf_pool_shared_lun.kind, rf_pool_text(pool, "kind")) == 0)
        return &rf_pool_shared_lun;
    for (size_t i = 0; i < RF_COUNT(kinds); i++)
        if (strcmp(kinds[i]->kind, rf_pool_text(pool, "kind")) == 0)
            return kinds[i];
    return &xfs;
}

bool rf_pool_shared(const json_t *pool)
{
    return json_is_true(json_object_get(pool, "shared")) && rf_pool_ops_of(pool)->sharing;
}

bool rf_pool_fences_nodes(const json_t *pool)
{
    return rf_pool_shared(pool) && rf_pool_ops_of(pool)->sharing->keep_access;
}

const char *rf_pool_text(const json_t *pool, const char *key)
{
    return rf_json_string(pool, key) ?: "";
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
        if (strncmp(json_string_value(json_array_get(names, i)) ?: "", prefix, strlen(prefix)) != 0)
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
    if (rf_run_status(runner, &command, &result, err) < 0)
        return NULL;
    if (!result.status)
        return RF_STEAL(result.out);
    rf_autofree char *cause = NULL; /* the last line of these tools seldom has it */
    for (char *rest = result.err, *line; (line = strsep(&rest, "\n"));)
        if (line[strspn(line, " ")] && !isdigit((unsigned char)*line)) /* Ceph's log lines begin with the date */
            rf_append(&cause, " %s", line + strspn(line, " "));
    rf_fail(err, RF_FAILED, "%s exited with status %d:%.600s", program[0], result.status, cause ?: " no message");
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
    rf_autofree char *why = rf_error_text(error);
    if (why && strstr(why, "No such file or directory") && !strstr(why, "cannot start"))
        return rf_strdup("");
    if (why)
        rf_fail(err, RF_FAILED, "%s", why);
    return output;
}
