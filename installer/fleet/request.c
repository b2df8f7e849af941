/* SPDX-License-Identifier: GPL-3.0-or-later */
#include "installer/fleet/request.h"

#include "base/core/memory.h"
#include "base/core/units.h"
#include "image/medium/signers.h"
#include "profiles/schema/profile.h"

#include <string.h>

#define HEX "0123456789abcdef"

enum { REQUEST_MAX = 1024, CLOCK_SKEW = 3600 };

static const struct rf_fleet_action actions[] = {
    {"plan", {"plan"}, .payload = RF_PAYLOAD_PROFILE},
    {"apply", {"apply"}, RF_PAYLOAD_PROFILE, .replaces = true},
    {"pull", .words = {"profile", "show"}, .reads = true},
    {"update", .words = {"update"}},
    {"update-reboot", .words = {"update", "--reboot"}},
    {"backup", .words = {"backup", "run"}},
    {"deploy", {"root", "deploy"}, .payload = RF_PAYLOAD_ISO},
    {"deploy-reboot", {"root", "deploy"}, RF_PAYLOAD_ISO, .switches = true},
    {"lock", {"fleet", "lock", "--"}, .payload = RF_PAYLOAD_NAME},
    {"revoke", {"admin", "revoke", "--yes", "--"}, RF_PAYLOAD_NAME, .applies = true},
    {"audit", .words = {"audit", "--raw"}, .reads = true},
    {"events", .words = {"events", "--json", "--limit=10000"}, .reads = true},
};

static const uint64_t payload_max[] =
    {[RF_PAYLOAD_PROFILE] = RF_PROFILE_MAX, [RF_PAYLOAD_ISO] = 64 * RF_GIB, [RF_PAYLOAD_NAME] = 64};

const struct rf_fleet_action *rf_fleet_action(const char *name)
{
    for (size_t i = 0; i < RF_COUNT(actions); i++)
        if (strcmp(actions[i].name, name) == 0)
            return &actions[i];
    return NULL;
}

char *rf_fleet_request_text(const struct rf_fleet_request *request)
{
    rf_autojson json_t *json =
        json_pack("{s:i,s:s,s:s,s:I,s:s,s:s,s:I,s:s}", "richtfest_fleet", RF_FLEET_FORMAT, "node", request->node, "id",
                  request->id, "expires", request->expires, "action", request->action->name, "payload",
                  request->payload, "size", request->size, "replaces", request->replaces);
    return json_dumps(json, JSON_COMPACT);
}

static bool copy(char *to, const char *from, const char *alphabet, size_t shortest, size_t longest)
{
    const size_t length = strspn(from, alphabet);
    return !from[length] && length >= shortest && length <= longest && memcpy(to, from, length + 1);
}

static bool copy_digest(char *to, const char *from, bool required)
{
    const size_t length = required ? RF_SHA256_HEX - 1 : 0;
    return copy(to, from, HEX, length, length);
}

int rf_fleet_request_parse(const char *line, struct rf_fleet_request *ret_request, rf_error **err)
{
    rf_autojson json_t *json = json_loads(line, JSON_REJECT_DUPLICATES, NULL);
    struct rf_fleet_request *request = ret_request;
    const char *node, *id, *action, *payload, *replaces;
    json_int_t format;
    if (json_unpack(json, "{s:I,s:s,s:s,s:I,s:s,s:s,s:I,s:s!}", "richtfest_fleet", &format, "node", &node, "id", &id,
                    "expires", &request->expires, "action", &action, "payload", &payload, "size", &request->size,
                    "replaces", &replaces) < 0 ||
        format != RF_FLEET_FORMAT || !(request->action = rf_fleet_action(action)))
        return rf_fail(err, RF_BAD_MACHINE, "Richtfest " RF_VERSION " does not know this request; upgrade the node");
    if (!copy(request->node, node, "abcdefghijklmnopqrstuvwxyz0123456789-", 1, sizeof(request->node) - 1) ||
        !copy(request->id, id, HEX "-", RF_UUID_TEXT - 1, RF_UUID_TEXT - 1) ||
        !copy_digest(request->payload, payload, request->action->payload != RF_PAYLOAD_NONE) ||
        !copy_digest(request->replaces, replaces, request->action->replaces) ||
        (uint64_t)request->size > payload_max[request->action->payload])
        return rf_fail(err, RF_BAD_MACHINE, "the request is malformed");
    return 0;
}

char *rf_fleet_envelope_text(const struct rf_fleet_envelope *envelope)
{
    return rf_format("%s\n%s\n%s\n\n", envelope->signature, envelope->list, envelope->request);
}

/* The lines before the next empty one; NULL if there is none within `max` bytes. */
static char *paragraph(FILE *in, size_t max)
{
    rf_autofree char *text = rf_alloc(max + 1);
    int c;
    for (size_t size = 0; size <= max && (c = getc(in)) > 0; size++) {
        if (c == '\n' && size && text[size - 1] == '\n')
            return rf_strdup(text);
        text[size] = (char)c;
    }
    return NULL;
}

int rf_fleet_envelope_read(FILE *in, struct rf_fleet_envelope *ret_envelope, rf_error **err)
{
    if (!(ret_envelope->signature = paragraph(in, RF_SIGNATURE_MAX)) ||
        !(ret_envelope->list = paragraph(in, RF_FLEET_NODES_MAX * RF_SHA256_HEX)) ||
        !(ret_envelope->request = paragraph(in, REQUEST_MAX)))
        return rf_fail(err, RF_BAD_MACHINE, "the input is not a fleet request");
    ret_envelope->request[strlen(ret_envelope->request) - 1] = '\0';
    return 0;
}

int rf_fleet_envelope_open(const struct rf_fleet_envelope *envelope, const char *node, time_t now,
                           struct rf_fleet_request *ret_request, rf_error **err)
{
    char digest[RF_SHA256_HEX];
    rf_sha256(envelope->request, strlen(envelope->request), digest);
    if (!strstr(envelope->list, digest))
        return rf_fail(err, RF_BAD_MACHINE, "the request was changed after it was signed");
    if (rf_fleet_request_parse(envelope->request, ret_request, err) < 0)
        return -1;
    if (strcmp(ret_request->node, node) != 0)
        return rf_fail(err, RF_BAD_MACHINE, "the request is for another node");
    if (ret_request->expires < now)
        return rf_fail(err, RF_BAD_MACHINE, "the request has expired; check the clocks of node and workstation");
    /* Its id would be forgotten before then. */
    if (ret_request->expires > now + RF_FLEET_LIFETIME + CLOCK_SKEW)
        return rf_fail(err, RF_BAD_MACHINE,
                       "the request is valid for too long; check the clocks of node and workstation");
    return 0;
}

void rf_fleet_envelope_clear(struct rf_fleet_envelope *envelope)
{
    free(RF_STEAL(envelope->signature));
    free(RF_STEAL(envelope->list));
    free(RF_STEAL(envelope->request));
}
