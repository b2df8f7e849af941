/* SPDX-License-Identifier: GPL-3.0-or-later */
#include "base/http/signature_fetch.h"

#include "base/core/file.h"
#include "base/core/memory.h"
#include "base/http/fetch.h"

#include <string.h>
#include <unistd.h>

enum { SIGNATURE_MAX = 64 << 10, SECONDS = 60 };

/* ASCII armor (RFC 9580, 6.2) or a binary packet, whose first bit is set (4.2). A captive portal's page is neither. */
static bool is_signature(const char *body, size_t size)
{
    return size > 0 && ((body[0] & 0x80) || strstr(body, "-----BEGIN PGP SIGNATURE-----"));
}

int rf_signature_fetch(const char *url, const char *path, unsigned attempts, rf_error **err)
{
    const struct rf_fetch fetch = {
        .url = url, .max = SIGNATURE_MAX, .seconds = SECONDS, .attempts = attempts, .pause_max = 1};
    rf_autofree char *body = NULL, *shown = rf_url_public(url);
    size_t size = 0;
    unlink(path);
    if (rf_fetch(&fetch, &body, &size, err) < 0)
        return -1;
    if (!is_signature(body, size))
        return rf_fail(err, RF_BAD_PROFILE, "%s is not a signature", shown);
    return rf_write_file(path, body, size, 0644, err);
}
