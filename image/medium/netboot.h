/* SPDX-License-Identifier: GPL-3.0-or-later */
/*
 * An ISO's contents in the form that boots from memory, by kexec or iPXE: the kernel, and the ISO's initrd followed by
 * a cpio archive of the medium's files. The initrd therefore needs no network.
 */
#pragma once

#include "image/medium/isofile.h"
#include "image/medium/medium.h"
#include "image/medium/region.h"

#define RF_COMMAND_LINE_MAX 2047 /* x86: COMMAND_LINE_SIZE without the NUL */

/* A file of the medium: a part of the ISO, or `bytes` if that is set. */
struct rf_netboot_file {
    struct rf_isofile place;
    const char *bytes;
};

typedef struct rf_netboot {
    char *iso;
    rf_medium *medium;
    json_t *manifest;
    struct rf_netboot_file kernel, initrd, root, region;
    struct rf_netboot_file *images; /* the selected guest images, including their base */
    size_t images_count;
    char *live_arguments;   /* from the ISO's boot menu */
    char *custom_arguments; /* from `image customize`, or "" */
} rf_netboot;

/* Locates the files and selects all images. RF_BAD_MACHINE if `iso` is not a Richtfest ISO that boots from memory. */
int rf_netboot_open(const char *iso, rf_netboot **ret_boot, rf_error **err);
void rf_netboot_free(rf_netboot *boot);
RF_GUARD(rf_netboot, rf_netboot_free);
#define rf_autonetboot RF_CLEANUP(rf_guard_rf_netboot)

/* Reads what `image customize` stored in the ISO. */
int rf_netboot_region(const rf_netboot *boot, struct rf_region *ret_region, rf_error **err);

/* RF_BAD_MACHINE unless the ISO has all `images` ("debian.qcow2", NULL-terminated). */
int rf_netboot_require(const rf_netboot *boot, char *const *images, rf_error **err);

/* Deselects all images except `images` and their base. */
void rf_netboot_select(rf_netboot *boot, char *const *images);

/* Checks kernel, initrd, root and the selected images against their SHA-256. RF_BAD_MACHINE if one differs. */
int rf_netboot_verify(const rf_netboot *boot, rf_error **err);

/* The manifest of the medium in memory, listing the root and the selected images. The caller frees it. */
char *rf_netboot_manifest(const rf_netboot *boot);

/* The kernel command line: the node inherits `kept`, and `extra` is for the live system only. The caller frees it. */
char *rf_netboot_command_line(const rf_netboot *boot, const char *kept, const char *extra);

/* Total size of the selected images. */
uint64_t rf_netboot_images_size(const rf_netboot *boot);

/* Available memory that a running system needs to load kernel, initrd and root by kexec. */
uint64_t rf_netboot_kexec_memory(const rf_netboot *boot);

/* Total memory that the live system needs if the selected images are in the initrd, or are uploaded after booting. */
uint64_t rf_netboot_live_memory(const rf_netboot *boot, bool images_in_initrd);

/* Total memory for booting the initrd with the selected images from iPXE under UEFI. */
uint64_t rf_netboot_uefi_memory(const rf_netboot *boot);

/* A file or pipe being written. */
struct rf_netboot_output {
    int fd;
    uint64_t written;
    int error;                                    /* errno of the first failed write */
    void (*progress)(void *data, uint64_t added); /* or NULL */
    void *data;
};

/* Writes one file's content. */
int rf_netboot_write_file(const rf_netboot *boot, const struct rf_netboot_file *file, struct rf_netboot_output *output,
                          rf_error **err);

/* Writes the initrd. Its medium holds the root, `files` and the manifest, all readable by root only. */
int rf_netboot_write_initrd(const rf_netboot *boot, const struct rf_netboot_file *files, size_t count,
                            struct rf_netboot_output *output, rf_error **err);

/* A file of the medium with that text; borrows both arguments. */
struct rf_netboot_file rf_netboot_text(const char *path, const char *text);
