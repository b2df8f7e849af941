/* SPDX-License-Identifier: GPL-3.0-or-later */
#include "base/http/distrust.h"

#include "base/core/memory.h"
#include "base/core/units.h"

#include <openssl/x509_vfy.h>
#include <string.h>

bool rf_distrust_is_date(long verdict)
{
    return verdict == X509_V_ERR_CERT_NOT_YET_VALID || verdict == X509_V_ERR_CERT_HAS_EXPIRED;
}

static bool is_issuer(long verdict)
{
    static const long unknown[] = {
        X509_V_ERR_UNABLE_TO_GET_ISSUER_CERT,       X509_V_ERR_DEPTH_ZERO_SELF_SIGNED_CERT,
        X509_V_ERR_SELF_SIGNED_CERT_IN_CHAIN,       X509_V_ERR_UNABLE_TO_GET_ISSUER_CERT_LOCALLY,
        X509_V_ERR_UNABLE_TO_VERIFY_LEAF_SIGNATURE, X509_V_ERR_CERT_SIGNATURE_FAILURE,
    };
    for (size_t i = 0; i < RF_COUNT(unknown); i++)
        if (verdict == unknown[i])
            return true;
    return false;
}

/* Without the words that stand in front of every one of libcurl's reasons. */
static const char *bare(const char *detail)
{
    static const char *const prefixes[] = {"SSL certificate problem: ", "SSL: "};
    for (size_t i = 0; i < RF_COUNT(prefixes); i++)
        if (rf_starts_with(detail, prefixes[i]))
            return detail + strlen(prefixes[i]);
    return detail;
}

char *rf_distrust_text(const char *host, long verdict, const char *detail, time_t now)
{
    rf_autofree char *clock = rf_date_text(now);
    const char *why = bare(detail);
    if (rf_distrust_is_date(verdict))
        return rf_format("the certificate of %s is not valid at this machine's time, %s (%s); if that time is wrong, "
                         "set the clock in the firmware setup; otherwise renew the server's certificate",
                         host, clock, why);
    if (is_issuer(verdict))
        return rf_format("the certificate of %s is not signed by a trusted CA (%s); add its CA with `richtfest image "
                         "customize --ca FILE` (on an installed node: update-ca-certificates(8)), or use a certificate "
                         "from a public CA on the server",
                         host, why);
    if (verdict == X509_V_OK)
        return rf_format("the certificate of %s does not match the host name (%s); use one of its names in the URL, or "
                         "install a certificate for this name on the server",
                         host, why);
    return rf_format(
        "cannot accept the certificate of %s (%s; this machine's time is %s); replace the server's certificate", host,
        why, clock);
}
