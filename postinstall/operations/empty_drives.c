/* SPDX-License-Identifier: GPL-3.0-or-later */
#include "postinstall/operations/empty_drives.h"

#include "base/core/file.h"
#include "base/core/memory.h"
#include "postinstall/libvirt/xml.h"

#include <errno.h>
#include <fcntl.h>
#include <libgen.h>
#include <string.h>

/* libvirt itself ejects a missing medium that has a startup policy. */
static bool requires_file(const xmlNode *devices, const char *path)
{
    for (const xmlNode *device = devices ? devices->children : NULL; device; device = device->next) {
        const xmlNode *source = rf_xml_child(device, "source");
        rf_autofree char *file = rf_xml_attribute(source, "file"), *policy = rf_xml_attribute(source, "startupPolicy");
        if (file && !policy && strcmp(file, path) == 0)
            return true;
    }
    return false;
}

static int create_if_missing(const char *path, rf_error **err)
{
    rf_autofree char *directory = rf_strdup(path);
    if (rf_make_dirs(dirname(directory), 0711, err) < 0)
        return -1;
    rf_autofd int fd = open(path, O_WRONLY | O_CREAT | O_EXCL | O_CLOEXEC, 0600);
    return fd < 0 && errno != EEXIST ? rf_fail_errno(err, RF_FAILED, errno, "cannot create %s", path) : 0;
}

int rf_empty_drives_create(const rf_node_model *model, const char *name, const char *xml, rf_error **err)
{
    if (!rf_record_exists(rf_record(model->root, RF_REC_SETTLED, name)))
        return 0;
    rf_autoxml xmlDoc *document = rf_xml_parse("domain", xml, err);
    if (!document)
        return -1;
    const xmlNode *devices = rf_xml_child(rf_xml_root(document), "devices");
    rf_autofree char *seed = rf_node_seed_path(model, name), *artefacts = rf_node_artefacts_path(model, name);
    rf_autofree char *installer = rf_node_installer_path(model, name);
    const char *const paths[] = {seed, artefacts, installer};
    for (size_t i = 0; i < RF_COUNT(paths); i++)
        if (requires_file(devices, paths[i]) && create_if_missing(paths[i], err) < 0)
            return -1;
    return 0;
}
