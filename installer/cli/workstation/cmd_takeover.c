/* SPDX-License-Identifier: GPL-3.0-or-later */
/* richtfest takeover: the part of `richtfest install` that runs on the provider's system. */
#include "base/core/file.h"
#include "base/core/kvm.h"
#include "base/core/memory.h"
#include "installer/cli/subcommand.h"
#include "installer/remote/host_network.h"
#include "installer/remote/kexec.h"
#include "installer/remote/takeover.h"
#include "installer/run/inputs.h"

#include <string.h>

static int probe(rf_runner *runner, rf_error **err)
{
    rf_automachine rf_machine *machine = NULL;
    if (rf_kexec_check(runner, RF_TAKEOVER_KERNEL, err) < 0 || rf_read_machine(NULL, &machine, err) < 0)
        return -1;
    rf_takeover_predict(machine, rf_kvm_module("") != NULL);
    rf_autojson json_t *facts =
        json_pack("{s:o,s:o}", "machine", rf_machine_to_json(machine), "network", rf_host_network_read(runner));
    rf_autofree char *text = rf_json_text(facts);
    fputs(text, stdout);
    return 0;
}

static int boot(rf_runner *runner, const char *arguments, rf_error **err)
{
    if (rf_kexec_load(runner, RF_TAKEOVER_KERNEL, RF_TAKEOVER_INITRD, arguments, err) < 0)
        return -1;
    unlink(RF_TAKEOVER_INITRD);
    return rf_kexec_start(runner, err);
}

static int run(const struct rf_subcommand *self, int argc, char **argv)
{
    rf_autorunner rf_runner *runner = rf_runner_real();
    rf_error *error = NULL;
    if (argc == 2 && strcmp(argv[1], "probe") == 0)
        return probe(runner, &error) < 0 ? rf_say_error(error) : RF_OK;
    if (argc == 3 && strcmp(argv[1], "boot") == 0)
        return boot(runner, argv[2], &error) < 0 ? rf_say_error(error) : RF_OK;
    return rf_say_usage(self, "this command is internal; use `richtfest install`");
}

const struct rf_subcommand rf_cmd_takeover = {
    .name = "takeover",
    .usage = "probe | boot ARGUMENTS",
    .summary = "inspect or replace the running system on behalf of `richtfest install`",
    .hidden = true,
    .run = run,
};
