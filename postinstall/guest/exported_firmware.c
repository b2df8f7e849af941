/* SPDX-License-Identifier: GPL-3.0-or-later */
#include "postinstall/guest/exported_firmware.h"

#include "base/core/file.h"
#include "base/core/json.h"
#include "base/core/memory.h"
#include "postinstall/libvirt/definition.h"
#include "postinstall/libvirt/lifecycle.h"
#include "postinstall/libvirt/uefi.h"

#include <string.h>
#include <sys/stat.h>

enum { VARIABLES_BYTES = 540672 }; /* of OVMF's 4 MB build */

static int convert(rf_runner *runner, const char *from_format, const char *from, const char *to_format, const char *to,
                   rf_error **err)
{
    rf_autotemporary char *fresh = rf_format("%s.converted", to);
    if (rf_run_argv(runner, RF_ARGV("qemu-img", "convert", "-f", from_format, "-O", to_format, "--", from, fresh),
                    err) < 0)
        return -1;
    return rf_copy_file(fresh, to, 0600, NULL, NULL, err);
}

/* A restore or import leaves the guest undefined, with its firmware state in place. */
static json_t *capture(const rf_node_model *model, const char *name, struct rf_firmware *ret_place, rf_error **err)
{
    const struct rf_node_guest *guest = rf_node_guest_named(model, name);
    struct rf_domain_status status;
    if (rf_domain_status(model->libvirt, name, &status, err) < 0)
        return NULL;
    if (guest && !status.defined) {
        *ret_place = rf_firmware_named(model->root, name, guest->uuid, rf_uefi_raw(guest) ? "fd" : "qcow2");
        return rf_firmware_read(ret_place, err);
    }
    rf_autojson json_t *definition = rf_definition_read(model->libvirt, name, err);
    *ret_place = rf_firmware_of_xml(model->root, rf_json_string(definition, "domain"));
    return definition ? rf_firmware_capture(model->libvirt, name, ret_place, err) : NULL;
}

static int store(rf_runner *runner, const json_t *state, const struct rf_firmware *from, const char *disk,
                 bool with_tpm, rf_error **err)
{
    rf_autofree char *directory = rf_path_beside(disk, "firmware"), *tpm = rf_format("%s/tpm", directory);
    rf_autofree char *raw = rf_format("%s/nvram.raw", directory);
    rf_autotemporary char *native = rf_format("%s/nvram", directory);
    if (rf_remove_tree(directory, err) < 0 || (json_object_size(state) && rf_make_dirs(directory, 0700, err) < 0) ||
        rf_firmware_write(state, &(struct rf_firmware){native, with_tpm ? tpm : NULL}, err) < 0)
        return -1;
    return rf_exists(native) ? convert(runner, strstr(from->nvram, ".qcow2") ? "qcow2" : "raw", native, "raw", raw, err)
                             : 0;
}

int rf_exported_firmware_write(rf_runner *runner, const rf_node_model *model, const char *name, const char *disk,
                               bool with_tpm, rf_error **err)
{
    rf_autofirmware struct rf_firmware own = {0};
    rf_autojson json_t *state = capture(model, name, &own, err);
    if (!state)
        return -1;
    if (store(runner, state, &own, disk, with_tpm, err) < 0)
        return rf_wrap(err, "cannot export the firmware state of %s", name);
    return own.tpm && !with_tpm;
}

int rf_exported_firmware_copy(rf_runner *runner, const struct rf_firmware *from, const char *disk, rf_error **err)
{
    rf_autojson json_t *state = rf_firmware_read(from, err);
    return state ? store(runner, state, from, disk, true, err) : -1;
}

json_t *rf_exported_firmware_read(const struct rf_node_guest *guest, const char *disk, rf_error **err)
{
    rf_autofree char *directory = rf_path_beside(disk, "firmware");
    rf_autofirmware struct rf_firmware place = {guest->recipe->uefi ? rf_format("%s/nvram.raw", directory) : NULL,
                                                guest->recipe->tpm ? rf_format("%s/tpm", directory) : NULL};
    struct stat file;
    if (place.nvram && stat(place.nvram, &file) == 0 && file.st_size != VARIABLES_BYTES) {
        rf_fail(err, RF_FAILED, "%s does not hold this firmware's UEFI variables; remove it to start with new ones",
                place.nvram);
        return NULL;
    }
    return rf_firmware_read(&place, err);
}

int rf_exported_firmware_install(rf_runner *runner, const struct rf_node_guest *guest, const json_t *state,
                                 rf_error **err)
{
    const char *root = guest->node->root, *name = guest->asked->name;
    rf_autofirmware struct rf_firmware raw = rf_firmware_named(root, name, guest->uuid, "fd");
    rf_autofirmware struct rf_firmware own = rf_firmware_named(root, name, guest->uuid, "qcow2");
    if (rf_firmware_write(state, &raw, err) < 0)
        return -1;
    if (!json_object_get(state, "nvram"))
        return 0;
    return convert(runner, "raw", raw.nvram, "qcow2", own.nvram, err) < 0 ? -1 : rf_remove_file(raw.nvram, err);
}
