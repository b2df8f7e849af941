/* SPDX-License-Identifier: GPL-3.0-or-later */
#include "postinstall/libvirt/permit.h"

#include "base/core/file.h"
#include "base/core/memory.h"
#include "postinstall/model/claim.h"

#include <string.h>

static char *permit_path(const char *name)
{
    return rf_format(RF_CLAIMS_DIR "/%s.permit", name);
}

struct rf_lock rf_start_permit(virDomainPtr domain)
{
    struct rf_lock permit = {0};
    rf_autofree char *uri = virConnectGetURI(virDomainGetConnect(domain));
    rf_autofree char *path = permit_path(virDomainGetName(domain));
    if (uri && strcmp(uri, RF_LIBVIRT_URI) == 0 && rf_make_dirs(RF_CLAIMS_DIR, 0700, NULL) == 0)
        rf_lock_take(path, "richtfest", NULL, NULL, &permit, NULL, NULL);
    return permit;
}

int rf_domain_create(virDomainPtr domain, unsigned flags)
{
    rf_autolock struct rf_lock permit = rf_start_permit(domain);
    return flags ? virDomainCreateWithFlags(domain, flags) : virDomainCreate(domain);
}

bool rf_start_permitted(const char *name)
{
    rf_autofree char *path = permit_path(name), *holder = rf_lock_holder(path);
    return holder != NULL;
}
