/* SPDX-License-Identifier: GPL-3.0-or-later */
#include "postinstall/libvirt/identity.h"

#include "base/core/file.h"
#include "base/core/memory.h"
#include "postinstall/libvirt/xml.h"

#include <string.h>

enum { COMMAND_LINE_MAX = 1 << 20 };

char *rf_domain_marked(virDomainPtr domain, unsigned where, const char *attribute)
{
    rf_autofree char *text = virDomainGetMetadata(domain, VIR_DOMAIN_METADATA_ELEMENT, RF_DOMAIN_NAMESPACE, where);
    rf_autoxml xmlDoc *mark = text ? rf_xml_parse("metadata", text, NULL) : NULL;
    return mark ? rf_xml_attribute(rf_xml_root(mark), attribute) : NULL;
}

char *rf_domain_digest_of(virDomainPtr domain)
{
    return rf_domain_marked(domain, VIR_DOMAIN_AFFECT_CONFIG, "digest");
}

bool rf_domain_ours(virDomainPtr domain)
{
    rf_autofree char *digest = rf_domain_digest_of(domain);
    return digest != NULL;
}

pid_t rf_domain_process(const char *name)
{
    rf_autofree char *file = rf_format("/run/libvirt/qemu/%s.pid", name), *number = rf_read_line(file);
    const pid_t pid = number ? atoi(number) : 0;
    rf_autofree char *path = rf_format("/proc/%d/cmdline", pid), *mark = rf_format("guest=%s,", name), *line = NULL;
    size_t size;
    if (pid <= 0 || rf_read_file(path, COMMAND_LINE_MAX, &line, &size, NULL) < 0)
        return 0;
    return memmem(line, size, mark, strlen(mark)) ? pid : 0;
}

bool rf_snapshot_is_before(const char *name, const char *what)
{
    rf_autofree char *suffix = rf_format("-%s", what);
    return rf_starts_with(name, RF_SNAPSHOT_PREFIX) && strlen(name) > strlen(suffix) &&
           strcmp(name + strlen(name) - strlen(suffix), suffix) == 0;
}

bool rf_snapshot_is_expendable(const char *name)
{
    return rf_starts_with(name, RF_SNAPSHOT_PREFIX) && !rf_snapshot_is_before(name, RF_SNAPSHOT_UNDO);
}
