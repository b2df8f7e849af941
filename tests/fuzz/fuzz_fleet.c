/* SPDX-License-Identifier: GPL-3.0-or-later */
/* A fleet request: the input as a whole envelope and as a listed request; also as a node's audit log. */
#include "installer/fleet/request.h"
#include "installer/run/audit_log.h"
#include "tests/fuzz/fuzz.h"

static void open_envelope(const struct rf_fleet_envelope *envelope)
{
    struct rf_fleet_request request = {0}, again = {0};
    rf_error *error = NULL;
    if (!fuzz_accepted(rf_fleet_envelope_open(envelope, "n1", 1000, &request, &error), &error))
        return;
    /* The id becomes a file's and a unit's name. */
    REQUIRE(!strpbrk(request.id, "/. \n") && request.size >= 0 && request.expires >= 1000);
    rf_autofree char *written = rf_fleet_request_text(&request);
    REQUIRE(rf_fleet_request_parse(written, &again, NULL) == 0);
    REQUIRE(again.action == request.action && strcmp(again.payload, request.payload) == 0);
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
    rf_autofree char *text = fuzz_text(data, size);
    rf_autofile FILE *in = fmemopen(text, size, "r");
    rf_autoenvelope struct rf_fleet_envelope envelope = {0};
    char digest[RF_SHA256_HEX];
    if (in && rf_fleet_envelope_read(in, &envelope, NULL) == 0)
        open_envelope(&envelope);
    rf_sha256(text, strlen(text), digest);
    open_envelope(&(struct rf_fleet_envelope){.list = digest, .request = text});
    rf_autochain struct rf_audit_chain chain = {.limit = 3};
    rf_audit_chain_read(&chain, text);
    rf_autojson json_t *entries = rf_audit_chain_entries(&chain);
    rf_autofree char *line = rf_audit_entry_text(json_array_get(entries, 0));
    rf_autofree char *gaps = rf_audit_chain_gaps(&chain, NULL);
    REQUIRE(!strpbrk(line, "\n\033") && !gaps == !json_object_size(chain.gaps));
    return 0;
}
