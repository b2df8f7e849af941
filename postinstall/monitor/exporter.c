/* SPDX-License-Identifier: GPL-3.0-or-later */
#include "postinstall/monitor/exporter.h"

#include "base/core/config_file.h"
#include "base/core/memory.h"
#include "postinstall/network/sources.h"

#define UNIT "richtfest-exporter.service"

char *rf_exporter_text(const rf_profile *profile)
{
    const struct rf_sources *from = &profile->monitoring.metrics_from;
    if (!from->count)
        return NULL;
    const bool remote = rf_sources_have_address(from) || rf_sources_have(from, RF_SOURCE_VPN);
    return rf_format("# Written by richtfest.\nLISTEN=%s:" RF_METRICS_PORT "\n", remote ? "" : "127.0.0.1");
}

static enum rf_probe probe(struct rf_step_env *env, const void *arg, rf_error **err)
{
    (void)err;
    const rf_node_model *model = arg;
    rf_autofree char *text = rf_exporter_text(model->profile);
    if (!rf_config_file_is(model->root, RF_EXPORTER_FILE, text))
        return RF_PROBE_TODO;
    const bool runs = rf_run_argv(env->runner, RF_ARGV("systemctl", "is-active", "--quiet", UNIT), NULL) == 0;
    return runs || !text ? RF_PROBE_DONE : RF_PROBE_TODO;
}

/* Stopped first, so that a kill never leaves it running with other settings than the file's. */
static int apply(struct rf_step_env *env, const void *arg, rf_error **err)
{
    const rf_node_model *model = arg;
    rf_autofree char *text = rf_exporter_text(model->profile);
    if (rf_run_service(env->runner, RF_ARGV("systemctl", "stop", UNIT), err) < 0 ||
        rf_config_file_set(model->root, RF_EXPORTER_FILE, text, 0644, err) < 0)
        return -1;
    return text ? rf_run_service(env->runner, RF_ARGV("systemctl", "start", UNIT), err) : 0;
}

const struct rf_step_ops rf_step_exporter = {"exporter", probe, apply, NULL};
