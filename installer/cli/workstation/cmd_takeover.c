/* SPDX-License-Identifier: GPL-3.0-or-later */
/* richtfest takeover: the part of `richtfest install` that runs on the provider's system. */
#include "base/core/kvm.h"
#include "base/core/memory.h"
#include "installer/cli/frame.h"
#include "installer/remote/host_network.h"
#include "installer/remote/kexec.h"
#include "installer/remote/takeover.h"
#include "installer/run/inputs.h"

static int probe(rf_runner *runner, rf_error **err)
{
    rf_automachine rf_machine *machine = NULL;
    if (rf_kexec_check(runner, RF_TAKEOVER_KERNEL, err) < 0 || rf_read_machine(NULL, &machine, err) < 0)
        return -1;
    rf_takeover_predict(machine, rf_kvm_module("") != NULL);
    rf_autojson json_t *facts =
        json_pack("{s:o,s:o}", "machine", rf_machine_to_json(machine), "network", rf_host_network_read(runner));
    rf_print_json(RF_STEAL(facts));
    return 0;
}

static int boot(rf_runner *runner, const char *arguments, rf_error **err)
{
    if (rf_kexec_load(runner, RF_TAKEOVER_KERNEL, RF_TAKEOVER_INITRD, arguments, err) < 0)
        return -1;
    unlink(RF_TAKEOVER_INITRD);
    return rf_kexec_start(runner, err);
}

static int run(struct rf_call *call, rf_error **err)
{
    if (call->count == 1 && rf_same(call->words[0], "probe"))
        return probe(rf_call_runner(call), err);
    if (call->count == 2 && rf_same(call->words[0], "boot"))
        return boot(rf_call_runner(call), call->words[1], err);
    return rf_wrong_words(call);
}

const struct rf_subcommand rf_cmd_takeover = {
    RF_HIDDEN_COMMAND("takeover", "probe | boot ARGUMENTS", run),
    .summary = "inspect or replace the running system on behalf of `richtfest install`",
    .words = {1, 2, "this command is internal; use `richtfest install`"},
    .effects = RF_GIVES_ROOT | RF_CHANGES_NODE,
    .verbatim = true,
};
