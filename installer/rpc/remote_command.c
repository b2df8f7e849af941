// SPDX-License-Identifier: GPL-3.0-or-later
#include "installer/rpc/remote_command.h"

#include "base/core/base64.h"
#include "base/run/argv.h"
#include "installer/run/actor.h"
#include "installer/run/service.h"

#include <errno.h>
#include <string.h>

/* The request is on the command line, because standard input belongs to the command. */
int rf_remote_exec(const rf_cluster *cluster, rf_runner *runner, const struct rf_cluster_member *member,
                   const char *const *words, rf_error **err)
{
    rf_autojson json_t *request = json_pack("{s:o,s:[]}", "actor", rf_actor(), "words");
    if (member == cluster->self)
        return rf_service_exec(json_object_get(request, "actor"), words, err);
    for (const char *const *word = words; *word; word++)
        if (json_array_append_new(json_object_get(request, "words"), json_string(*word)) < 0)
            return rf_fail(err, RF_USAGE, "the command is not UTF-8 text");
    /* An earlier release would answer an unknown stream with exit status 0. */
    if (rf_rpc(cluster, runner, member, &(struct rf_rpc_call){.verb = RF_RUN_CHECK_VERB}, NULL, err) < 0)
        return rf_wrap(err, "cannot run a command on %s", member->id);
    rf_autofree char *text = json_dumps(request, JSON_COMPACT), *encoded = rf_base64_encode(text, strlen(text));
    execlp("ssh", "ssh", "-F", RF_CLUSTER_SSH_CONFIG, member->id, RF_RUN_VERB, encoded, (char *)NULL);
    return rf_fail_errno(err, RF_FAILED, errno, "cannot run ssh");
}

int rf_verb_run_check(const struct rf_rpc_request *request, json_t **ret_result, rf_error **err)
{
    (void)request;
    (void)ret_result;
    (void)err;
    return 0;
}

int rf_verb_run(const struct rf_rpc_request *request, rf_error **err)
{
    size_t size;
    rf_autofree char *text = rf_base64_decode(request->words, &size);
    rf_autojson json_t *given = text ? json_loadb(text, size, 0, NULL) : NULL;
    const json_t *actor = json_object_get(given, "actor"), *words = json_object_get(given, "words");
    if (!rf_json_string(actor, "admin") || !json_array_size(words))
        return rf_fail(err, RF_FAILED, "the request is incomplete");
    rf_autoargv struct rf_argv argv = {0};
    for (size_t i = 0; i < json_array_size(words); i++)
        rf_argv_add(&argv, json_string_value(json_array_get(words, i)) ?: "");
    rf_argv_add(&argv, NULL);
    return rf_service_exec(actor, argv.words, err);
}
