/* SPDX-License-Identifier: GPL-3.0-or-later */
#include "postinstall/libvirt/uefi.h"

#include "base/core/file.h"
#include "base/core/memory.h"
#include "base/run/argv.h"

#include <errno.h>
#include <stdio.h>
#include <string.h>
#include <sys/mman.h>

#define VARIABLES "/var/lib/libvirt/qemu/nvram/" /* where libvirt has them, too */

#define CERTIFICATES "/usr/lib/python3/dist-packages/virt/firmware/certs/" /* of virt-fw-vars */
#define MICROSOFT "77fa9abd-0359-4d32-bd60-28f4e78f784b"                   /* the owner's GUID */

enum { VARIABLES_MAX = 16 << 20 };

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

/* Debian's template has only the certificates of 2011, which expired in 2026. Present ones are not added twice. */
static void add_certificates(struct rf_argv *argv)
{
    rf_argv_list(argv, RF_ARGV("--add-kek", MICROSOFT, CERTIFICATES "MicrosoftCorporationKEK2KCA2023.pem", "--add-db",
                               MICROSOFT, CERTIFICATES "WindowsUEFICA2023.pem", "--add-db", MICROSOFT,
                               CERTIFICATES "MicrosoftUEFICA2023.pem"));
}

/* `loaders` ends with NULL. */
static int create(rf_runner *runner, const struct rf_node_guest *guest, const char *const *loaders, rf_error **err)
{
    const char *template = files[guest->recipe->tpm].variables;
    if (!lacks_variables(guest))
        return 0;
    if (!guest->recipe->tpm && !*loaders)
        return create_from(runner, guest, template, err);
    rf_autotemporary char *variables = path_of(guest, ".", ".fd.new");
    rf_autoargv struct rf_argv argv = {0};
    rf_argv_list(&argv, RF_ARGV("virt-fw-vars", "--input", template, "--output", variables));
    if (guest->recipe->tpm)
        add_certificates(&argv);
    for (; *loaders; loaders++)
        rf_argv_list(&argv, RF_ARGV("--append-boot-filepath", *loaders));
    return rf_argv_run(runner, &argv, RF_COMMAND_SECONDS, err) < 0 ? -1 : create_from(runner, guest, variables, err);
}

int rf_uefi_make(rf_runner *runner, const struct rf_node_guest *guest, rf_error **err)
{
    return create(runner, guest, (const char *const[]){NULL}, err);
}

/* These systems may install no \EFI\BOOT. The firmware looks for a bare path on every disk, and skips a missing one. */
int rf_uefi_make_for_import(rf_runner *runner, const struct rf_node_guest *guest, rf_error **err)
{
    return create(runner, guest,
                  RF_ARGV("\\EFI\\debian\\shimx64.efi", "\\EFI\\debian\\grubx64.efi", "\\EFI\\ubuntu\\shimx64.efi",
                          "\\EFI\\ubuntu\\grubx64.efi", "\\EFI\\univention\\shimx64.efi", "\\EFI\\GRUB\\grubx64.efi"),
                  err);
}

static char *present_path(const struct rf_node_guest *guest)
{
    return path_of(guest, "", rf_uefi_raw(guest) ? ".fd" : ".qcow2");
}

int rf_uefi_has_keys(const struct rf_node_guest *guest)
{
    static const char *const subjects[] = {"KEK 2K CA 2023", "Windows UEFI CA 2023", "Microsoft UEFI CA 2023"};
    if (!guest->recipe->uefi || !guest->recipe->tpm)
        return -1;
    rf_autorunner rf_runner *runner = rf_runner_real();
    rf_autofd int memory = memfd_create("variables", MFD_CLOEXEC);
    rf_autofree char *path = present_path(guest), *active = rf_format("/proc/%d/fd/%d", (int)getpid(), memory);
    rf_autofree char *data = NULL;
    size_t size = 0;
    /* The file's snapshots may have the certificate although the guest does not. */
    const char *const *argv =
        RF_ARGV("qemu-img", "convert", "-U", "-f", rf_uefi_raw(guest) ? "raw" : "qcow2", "-O", "raw", path, active);
    if (!rf_exists(path) || rf_run_argv(runner, argv, NULL) < 0 ||
        rf_read_file(active, VARIABLES_MAX, &data, &size, NULL) < 0)
        return -1;
    for (size_t i = 0; i < RF_COUNT(subjects); i++)
        if (!memmem(data, size, subjects[i], strlen(subjects[i])))
            return 0;
    return 1;
}

/* Writing into a copy of the file keeps its snapshots. */
int rf_uefi_enroll_keys(rf_runner *runner, const struct rf_node_guest *guest, rf_error **err)
{
    const char *format = rf_uefi_raw(guest) ? "raw" : "qcow2";
    rf_autofree char *path = present_path(guest);
    rf_autotemporary char *plain = path_of(guest, ".", ".fd.new"), *copy = path_of(guest, ".", ".qcow2.new");
    rf_autoargv struct rf_argv argv = {0};
    rf_argv_list(&argv, RF_ARGV("virt-fw-vars", "--inplace", plain));
    add_certificates(&argv);
    if (rf_copy_file(path, copy, 0600, NULL, NULL, err) < 0 ||
        rf_run_argv(runner, RF_ARGV("qemu-img", "convert", "-f", format, "-O", "raw", copy, plain), err) < 0 ||
        rf_argv_run(runner, &argv, RF_COMMAND_SECONDS, err) < 0 ||
        rf_run_argv(runner, RF_ARGV("qemu-img", "convert", "-n", "-f", "raw", "-O", format, plain, copy), err) < 0 ||
        rf_disk_flush(copy, err) < 0)
        return rf_wrap(err, "cannot change the UEFI variables of %s", guest->asked->name);
    return rename(copy, path) < 0 ? rf_fail_errno(err, RF_FAILED, errno, "cannot replace %s", path) : 0;
}
