/* SPDX-License-Identifier: GPL-3.0-or-later */
/* Signed fleet requests. docs/reference/fleet.md defines the format. */
#pragma once

#include "base/core/digest.h"
#include "base/core/ident.h"
#include "base/core/json.h"

#include <time.h>

#define RF_FLEET_FORMAT 1
#define RF_FLEET_NODES_MAX 10000
#define RF_FLEET_LIFETIME (24 * 3600)

enum rf_fleet_payload { RF_PAYLOAD_NONE, RF_PAYLOAD_PROFILE, RF_PAYLOAD_ISO, RF_PAYLOAD_NAME };

struct rf_fleet_action {
    const char *name;
    const char *words[5]; /* of the command; the payload's path follows them, or a name itself */
    enum rf_fleet_payload payload;
    bool replaces; /* the stored profile */
    bool switches; /* reboots afterwards if another boot environment is the default then */
    bool reads;    /* is answered directly, without a unit or record */
    bool applies;  /* takes effect only with a run of the stored profile, which follows */
};

/* NULL for an unknown name. */
const struct rf_fleet_action *rf_fleet_action(const char *name);

struct rf_fleet_request {
    const struct rf_fleet_action *action;
    char node[64], id[RF_UUID_TEXT];
    char payload[RF_SHA256_HEX], replaces[RF_SHA256_HEX]; /* empty if the action has none */
    json_int_t size, expires;
};

/* One line without its end. The caller frees it. */
char *rf_fleet_request_text(const struct rf_fleet_request *request);
int rf_fleet_request_parse(const char *line, struct rf_fleet_request *ret_request, rf_error **err);

/* What precedes the payload on the wire. */
struct rf_fleet_envelope {
    char *signature; /* of `list` */
    char *list;      /* the SHA-256 of each node's request, a line each */
    char *request;
};

/* The caller frees it. */
char *rf_fleet_envelope_text(const struct rf_fleet_envelope *envelope);

/* Only splits the input, within bounds, and leaves `in` at the payload. */
int rf_fleet_envelope_read(FILE *in, struct rf_fleet_envelope *ret_envelope, rf_error **err);

/* Parses the request of an envelope whose signature has been verified. Fails unless it is listed, for `node` and
 * current. */
int rf_fleet_envelope_open(const struct rf_fleet_envelope *envelope, const char *node, time_t now,
                           struct rf_fleet_request *ret_request, rf_error **err);

void rf_fleet_envelope_clear(struct rf_fleet_envelope *envelope);
#define rf_autoenvelope RF_CLEANUP(rf_fleet_envelope_clear)
