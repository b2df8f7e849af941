/* SPDX-License-Identifier: GPL-3.0-or-later */
/* Runs Prometheus' node-exporter while the profile lists who may scrape it. */
#pragma once

#include "base/run/step.h"
#include "postinstall/model/node.h"

#define RF_EXPORTER_FILE "/etc/default/richtfest-exporter" /* richtfest-exporter.service starts only if it exists */
#define RF_METRICS_DIR "/run/richtfest-metrics"            /* of the textfile collector */

/* The file's text, or NULL if no exporter runs. The caller frees it. Pure. */
char *rf_exporter_text(const rf_profile *profile);

/* Argument: rf_node_model. The step `firewall` opens the port. */
extern const struct rf_step_ops rf_step_exporter;
