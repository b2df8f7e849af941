/* SPDX-License-Identifier: GPL-3.0-or-later */
#include "postinstall/network/renewal.h"

#include "base/core/file.h"
#include "base/core/json.h"
#include "base/core/memory.h"
#include "base/core/units.h"
#include "base/tools/certificate.h"
#include "postinstall/model/record.h"
#include "postinstall/network/proxy.h"

#include <string.h>

/* Caddy renews in the last third of a certificate's lifetime; halfway through that, renewal is failing. */
enum { OVERDUE_DIVISOR = 6 };

char *rf_renewal_warning(const struct rf_node_guest *guest, time_t now)
{
    if (guest->node->profile->access.tls != RF_TLS_ACME)
        return NULL;
    rf_autofree char *certificate = rf_proxy_acme_certificate(guest);
    time_t from, until;
    if (!rf_certificate_validity(certificate, &from, &until) || until - now > (until - from) / OVERDUE_DIVISOR)
        return NULL;
    rf_autofree char *date = rf_date_text(until);
    return rf_format(
        "the certificate for %s %s on %s and has not been renewed; check its DNS record, ports 80 and 443, "
        "and 'journalctl -u caddy'",
        guest->published, until > now ? "expires" : "expired", date);
}

static json_t *change_of(const struct rf_node_guest *guest, time_t now)
{
    const char *name = guest->asked->name;
    rf_autofree char *reported = rf_record_line(rf_guest_record(guest, RF_REC_RENEWAL));
    rf_autofree char *warning = rf_renewal_warning(guest, now);
    if (warning && (!reported || strcmp(warning, reported) != 0))
        return json_pack("{s:s,s:b,s:s}", "guest", name, "over", 0, "message", warning);
    if (!warning && reported)
        return json_pack("{s:s,s:b,s:s+}", "guest", name, "over", 1, "message",
                         "certificate renewal is no longer overdue for ", name);
    return NULL;
}

json_t *rf_renewal_changes(const rf_node_model *model, time_t now)
{
    json_t *changes = json_array();
    for (size_t i = 0; i < model->guests_count; i++) {
        json_t *change = change_of(&model->guests[i], now);
        if (change)
            json_array_append_new(changes, change);
    }
    return changes;
}

void rf_renewal_reported(const rf_node_model *model, const json_t *changes)
{
    for (size_t i = 0; i < json_array_size(changes); i++) {
        const json_t *change = json_array_get(changes, i);
        const struct rf_node_guest *guest = rf_node_guest_named(model, rf_json_string(change, "guest"));
        rf_autofree char *line = rf_format("%s\n", rf_json_string(change, "message"));
        if (rf_json_true(change, "over"))
            rf_record_remove(rf_guest_record(guest, RF_REC_RENEWAL), NULL);
        else
            rf_record_write(rf_guest_record(guest, RF_REC_RENEWAL), line, NULL);
    }
}
