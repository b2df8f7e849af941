/* SPDX-License-Identifier: GPL-3.0-or-later */
/* A cluster ticket: the input as a whole ticket, and as the content of one with a valid checksum. */
#include "base/core/base64.h"
#include "base/core/digest.h"
#include "postinstall/cluster/ticket.h"
#include "tests/fuzz/fuzz.h"

static void parse(const char *text)
{
    rf_autoticket struct rf_ticket ticket = {0}, again = {0};
    rf_error *error = NULL;
    if (!fuzz_accepted(rf_ticket_parse(text, &ticket, &error), &error))
        return;
    /* Both reach ssh, one as an argument and one as a line of known_hosts. */
    REQUIRE(*ticket.endpoint != '-' && !strpbrk(ticket.endpoint, " \t\r\n") && !strpbrk(ticket.host_key, "\r\n"));
    fuzz_accepted(rf_ticket_check_expiry(&ticket, &error), &error);
    rf_autofree char *written = rf_ticket_text(&ticket);
    REQUIRE(rf_ticket_parse(written, &again, NULL) == 0);
    REQUIRE(strcmp(again.seed, ticket.seed) == 0 && again.expires == ticket.expires);
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
    char checksum[RF_SHA256_HEX];
    rf_autofree char *text = fuzz_text(data, size), *body = rf_base64_encode(data, size);
    parse(text);
    rf_sha256(body, strlen(body), checksum);
    rf_autofree char *sealed = rf_format("RICHTFEST-TICKET-%d.%s.%.8s", RF_CLUSTER_FORMAT, body, checksum);
    parse(sealed);
    return 0;
}
