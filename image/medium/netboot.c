/* SPDX-License-Identifier: GPL-3.0-or-later */
#include "image/medium/netboot.h"

#include "base/core/digest.h"
#include "base/core/memory.h"
#include "base/core/units.h"
#include "image/medium/envblk.h"

#include <string.h>

#define INSTALLER_MEMORY (512 * RF_MIB) /* as for an installation from the ISO */
#define UNPACK_MARGIN (256 * RF_MIB)    /* the kernel and the initrd's own programs */
#define KEXEC_MARGIN (128 * RF_MIB)     /* the uploaded copy of this program */

void rf_netboot_free(rf_netboot *boot)
{
    if (!boot)
        return;
    free(boot->iso);
    rf_medium_free(boot->medium);
    json_decref(boot->manifest);
    free(boot->images);
    free(boot->live_arguments);
    free(boot->custom_arguments);
    free(boot);
}

static int locate(const rf_netboot *boot, const char *path, struct rf_netboot_file *ret_file, rf_error **err)
{
    *ret_file = (struct rf_netboot_file){.place.path = path};
    if (rf_isofile_find(boot->iso, &ret_file->place, 1, err) < 0)
        return -1;
    if (!ret_file->place.offset)
        return rf_fail(err, RF_BAD_MACHINE, "%s is not a Richtfest ISO: %s is missing; build one with `make iso`",
                       boot->iso, path);
    return 0;
}

static int read_text(const rf_netboot *boot, const char *path, char **ret_text, rf_error **err)
{
    struct rf_netboot_file file;
    if (locate(boot, path, &file, err) < 0)
        return -1;
    return rf_isofile_read(boot->iso, &file.place, RF_MANIFEST_MAX, ret_text, err);
}

static int read_manifest(rf_netboot *boot, rf_error **err)
{
    rf_autofree char *text = NULL;
    if (read_text(boot, RF_MEDIUM_MANIFEST_FILE, &text, err) < 0)
        return -1;
    boot->manifest = json_loads(text, 0, NULL);
    return rf_medium_from_json(boot->manifest, &boot->medium, err) < 0 ? rf_wrap(err, "%s", boot->iso) : 0;
}

/* The arguments must fit the ISO's initrd, so they come from the ISO and not from this program. */
static int read_arguments(rf_netboot *boot, rf_error **err)
{
    static const char assignment[] = "\nset live_common=\"";
    rf_autofree char *menu = NULL, *block = NULL;
    if (read_text(boot, RF_MEDIUM_MENU_FILE, &menu, err) < 0 || read_text(boot, RF_ENVBLK_FILE, &block, err) < 0)
        return -1;
    const char *value = strstr(menu, assignment);
    if (!value)
        return rf_fail(err, RF_BAD_MACHINE, "%s is too old to boot by kexec or iPXE; rebuild it with `make iso`",
                       boot->iso);
    value += strlen(assignment);
    boot->live_arguments = rf_format("%.*s", (int)strcspn(value, "\"\n"), value);
    char *custom = rf_envblk_get(block, strlen(block), RF_ARGUMENTS_VARIABLE);
    boot->custom_arguments = custom ? custom : rf_strdup("");
    return 0;
}

int rf_netboot_open(const char *iso, rf_netboot **ret_boot, rf_error **err)
{
    static const char images[] = RF_MEDIUM_GUESTS_DIR "/";
    rf_autonetboot rf_netboot *boot = rf_alloc(sizeof(*boot));
    boot->iso = rf_strdup(iso);
    if (read_manifest(boot, err) < 0 || read_arguments(boot, err) < 0 ||
        locate(boot, RF_MEDIUM_KERNEL_FILE, &boot->kernel, err) < 0 ||
        locate(boot, RF_MEDIUM_INITRD_FILE, &boot->initrd, err) < 0 ||
        locate(boot, RF_MEDIUM_ROOT_FILE, &boot->root, err) < 0 || locate(boot, RF_REGION_FILE, &boot->region, err) < 0)
        return -1;
    for (size_t i = 0; i < boot->medium->payloads_count; i++) {
        const char *path = boot->medium->payloads[i].path;
        if (rf_starts_with(path, images) &&
            locate(boot, path, rf_array_add(&boot->images, &boot->images_count, sizeof(*boot->images)), err) < 0)
            return -1;
    }
    *ret_boot = RF_STEAL(boot);
    return 0;
}

int rf_netboot_region(const rf_netboot *boot, struct rf_region *ret_region, rf_error **err)
{
    rf_autosecret char *bytes = NULL;
    if (rf_isofile_read(boot->iso, &boot->region.place, RF_REGION_SIZE, &bytes, err) < 0)
        return -1;
    return rf_region_parse(bytes, boot->region.place.size, ret_region, err);
}

int rf_netboot_require(const rf_netboot *boot, char *const *images, rf_error **err)
{
    for (; *images; images++) {
        rf_autofree char *path = rf_format(RF_MEDIUM_GUESTS_DIR "/%s", *images);
        if (!rf_medium_payload(boot->medium, path))
            return rf_fail(err, RF_BAD_MACHINE, "%s lacks the guest image %s; build an ISO that includes its recipe",
                           boot->iso, *images);
    }
    return 0;
}

void rf_netboot_select(rf_netboot *boot, char *const *images)
{
    size_t kept = 0;
    for (size_t i = 0; i < boot->images_count; i++) {
        const char *path = boot->images[i].place.path;
        if (rf_medium_common(path) || rf_medium_named(images, strrchr(path, '/') + 1))
            boot->images[kept++] = boot->images[i];
    }
    boot->images_count = kept;
}

static int verify(const rf_netboot *boot, const struct rf_netboot_file *file, rf_error **err)
{
    const struct rf_payload *payload = rf_medium_payload(boot->medium, file->place.path);
    char found[RF_SHA256_HEX];
    if (payload && rf_sha256_part(boot->iso, file->place.offset, file->place.size, found, NULL) == 0 &&
        strcmp(found, payload->sha256) == 0)
        return 0;
    return rf_fail(err, RF_BAD_MACHINE, "%s is damaged: %s does not match its checksum; rebuild or copy the ISO again",
                   boot->iso, file->place.path);
}

int rf_netboot_verify(const rf_netboot *boot, rf_error **err)
{
    if (verify(boot, &boot->kernel, err) < 0 || verify(boot, &boot->initrd, err) < 0)
        return -1;
    for (size_t i = 0; i < boot->images_count; i++)
        if (verify(boot, &boot->images[i], err) < 0)
            return -1;
    return verify(boot, &boot->root, err);
}

static bool is_selected(const rf_netboot *boot, const char *path)
{
    for (size_t i = 0; i < boot->images_count; i++)
        if (strcmp(boot->images[i].place.path, path) == 0)
            return true;
    return strcmp(path, RF_MEDIUM_ROOT_FILE) == 0;
}

char *rf_netboot_manifest(const rf_netboot *boot)
{
    rf_autojson json_t *manifest = json_deep_copy(boot->manifest);
    json_t *payloads = json_object_get(manifest, "payloads");
    for (size_t i = json_array_size(payloads); i-- > 0;)
        if (!is_selected(boot, rf_json_string(json_array_get(payloads, i), "path")))
            json_array_remove(payloads, i);
    return rf_json_text(manifest);
}

/* The default rootfs is a tmpfs limited to half of the memory that the packed initrd leaves; ramfs has no limit. */
char *rf_netboot_command_line(const rf_netboot *boot, const char *kept, const char *extra)
{
    return rf_format("%s%srichtfest.medium=memory rootfstype=ramfs %s %s", kept, *kept ? " --- " : "",
                     boot->live_arguments, extra);
}

uint64_t rf_netboot_images_size(const rf_netboot *boot)
{
    uint64_t size = 0;
    for (size_t i = 0; i < boot->images_count; i++)
        size += boot->images[i].place.size;
    return size;
}

/* Three copies exist at the peak: the file in tmpfs, kexec_file_load's read buffer, and the loaded segments. */
uint64_t rf_netboot_kexec_memory(const rf_netboot *boot)
{
    return 3 * (boot->kernel.place.size + boot->initrd.place.size + boot->root.place.size) + KEXEC_MARGIN;
}

/* The kernel frees the packed initrd only after unpacking all of it. */
uint64_t rf_netboot_live_memory(const rf_netboot *boot, bool images_in_initrd)
{
    const uint64_t images = rf_netboot_images_size(boot), root = boot->root.place.size;
    const uint64_t unpacking = 2 * (boot->initrd.place.size + root + (images_in_initrd ? images : 0)) + UNPACK_MARGIN;
    const uint64_t installing = root + images + INSTALLER_MEMORY;
    return unpacking > installing ? unpacking : installing;
}

/* The EFI stub copies iPXE's initrd into one contiguous block, after the kernel's random address has split the free
 * memory in two. */
uint64_t rf_netboot_uefi_memory(const rf_netboot *boot)
{
    const uint64_t initrd = boot->initrd.place.size + boot->root.place.size + rf_netboot_images_size(boot);
    return rf_netboot_live_memory(boot, true) + initrd;
}
