/* SPDX-License-Identifier: GPL-3.0-or-later */
#include "postinstall/libvirt/uefi.h"

#include "base/core/file.h"
#include "base/core/memory.h"

#include <errno.h>
#include <stdio.h>

#define VARIABLES "/var/lib/libvirt/qemu/nvram/" /* where libvirt has them, too */

/* Debian's package ovmf. With a TPM: Secure Boot by Microsoft's keys. */
static const struct {
    const char *code, *variables;
} files[] = {
    {"/usr/share/OVMF/OVMF_CODE_4M.fd", "/usr/share/OVMF/OVMF_VARS_4M.fd"},
    {"/usr/share/OVMF/OVMF_CODE_4M.ms.fd", "/usr/share/OVMF/OVMF_VARS_4M.ms.fd"},
};

static char *path_of(const struct rf_node_guest *guest, const char *before, const char *suffix)
{
    return rf_node_path(guest->node, VARIABLES "%s%s_VARS%s", before, guest->asked->name, suffix);
}

bool rf_uefi_raw(const struct rf_node_guest *guest)
{
    rf_autofree char *path = path_of(guest, "", ".fd");
    return rf_exists(path);
}

void rf_uefi_add(xmlNode *os, const struct rf_node_guest *guest)
{
    const bool secure = guest->recipe->tpm;
    rf_autofree char *path = path_of(guest, "", ".qcow2");
    xmlNode *loader = rf_xml_add_text(os, "loader", files[secure].code);
    xmlNewProp(loader, (const xmlChar *)"readonly", (const xmlChar *)"yes");
    if (secure)
        xmlNewProp(loader, (const xmlChar *)"secure", (const xmlChar *)"yes");
    xmlNewProp(loader, (const xmlChar *)"type", (const xmlChar *)"pflash");
    xmlNode *variables = rf_xml_add_text(os, "nvram", path);
    xmlNewProp(variables, (const xmlChar *)"format", (const xmlChar *)"qcow2");
}

int rf_uefi_make(rf_runner *runner, const struct rf_node_guest *guest, rf_error **err)
{
    rf_autofree char *path = path_of(guest, "", ".qcow2"), *fresh = path_of(guest, ".", ".qcow2.new");
    if (!guest->recipe->uefi || rf_uefi_raw(guest) || rf_exists(path))
        return 0;
    const char *first = files[guest->recipe->tpm].variables;
    if (rf_run_argv(runner, RF_ARGV("qemu-img", "convert", "-f", "raw", "-O", "qcow2", first, fresh), err) < 0 ||
        rf_disk_flush(fresh, err) < 0)
        return rf_wrap(err, "cannot create the UEFI variables of %s", guest->asked->name);
    if (rename(fresh, path) < 0) /* libvirt gives it to the guest's user when it starts */
        return rf_fail_errno(err, RF_FAILED, errno, "cannot create %s", path);
    return 0;
}
