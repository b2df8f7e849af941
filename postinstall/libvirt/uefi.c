/* SPDX-License-Identifier: GPL-3.0-or-later */
#include "postinstall/libvirt/uefi.h"

#include "base/core/file.h"
#include "base/core/memory.h"
#include "base/run/argv.h"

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

static bool lacks_variables(const struct rf_node_guest *guest)
{
    rf_autofree char *path = path_of(guest, "", ".qcow2");
    return guest->recipe->uefi && !rf_uefi_raw(guest) && !rf_exists(path);
}

static int create_from(rf_runner *runner, const struct rf_node_guest *guest, const char *first, rf_error **err)
{
    rf_autofree char *path = path_of(guest, "", ".qcow2"), *fresh = path_of(guest, ".", ".qcow2.new");
    if (rf_run_argv(runner, RF_ARGV("qemu-img", "convert", "-f", "raw", "-O", "qcow2", first, fresh), err) < 0 ||
        rf_disk_flush(fresh, err) < 0)
        return rf_wrap(err, "cannot create the UEFI variables of %s", guest->asked->name);
    if (rename(fresh, path) < 0) /* libvirt gives it to the guest's user when it starts */
        return rf_fail_errno(err, RF_FAILED, errno, "cannot create %s", path);
    return 0;
}

int rf_uefi_make(rf_runner *runner, const struct rf_node_guest *guest, rf_error **err)
{
    return lacks_variables(guest) ? create_from(runner, guest, files[guest->recipe->tpm].variables, err) : 0;
}

/* These systems may install no \EFI\BOOT. The firmware looks for a bare path on every disk, and skips a missing one. */
int rf_uefi_make_for_import(rf_runner *runner, const struct rf_node_guest *guest, rf_error **err)
{
    static const char *const loaders[] = {"\\EFI\\debian\\shimx64.efi",     "\\EFI\\debian\\grubx64.efi",
                                          "\\EFI\\ubuntu\\shimx64.efi",     "\\EFI\\ubuntu\\grubx64.efi",
                                          "\\EFI\\univention\\shimx64.efi", "\\EFI\\GRUB\\grubx64.efi"};
    rf_autotemporary char *variables = path_of(guest, ".", ".fd.new");
    rf_autoargv struct rf_argv argv = {0};
    if (!lacks_variables(guest))
        return 0;
    rf_argv_list(&argv, RF_ARGV("virt-fw-vars", "--input", files[guest->recipe->tpm].variables, "--output", variables));
    for (size_t i = 0; i < RF_COUNT(loaders); i++)
        rf_argv_list(&argv, RF_ARGV("--append-boot-filepath", loaders[i]));
    rf_argv_add(&argv, NULL);
    return rf_run_argv(runner, argv.words, err) < 0 ? -1 : create_from(runner, guest, variables, err);
}
