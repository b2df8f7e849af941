/* SPDX-License-Identifier: GPL-3.0-or-later */
#include "postinstall/libvirt/firmware.h"

#include "base/core/base64.h"
#include "base/core/file.h"
#include "base/core/json.h"
#include "base/core/listing.h"
#include "base/core/memory.h"
#include "postinstall/libvirt/lifecycle.h"
#include "postinstall/libvirt/xml.h"

#include <endian.h>
#include <fcntl.h>
#include <libvirt/libvirt-qemu.h>
#include <string.h>

#define VARIABLES "/var/lib/libvirt/qemu/nvram"
#define TPMS "/var/lib/libvirt/swtpm"
#define QCOW2_MAGIC "QFI\xfb"

enum { FILE_MAX = 32 << 20, READS_MAX = 50, READ_PAUSE_MS = 20, QCOW2_SNAPSHOTS_WORD = 15 };

void rf_firmware_clear(struct rf_firmware *place)
{
    free(RF_STEAL(place->nvram));
    free(RF_STEAL(place->tpm));
}

struct rf_firmware rf_firmware_of_xml(const char *root, const char *xml)
{
    rf_autoxml xmlDoc *document = xml ? rf_xml_parse("domain", xml, NULL) : NULL;
    struct rf_firmware place = {0};
    if (!document)
        return place;
    const xmlNode *domain = rf_xml_root(document), *nvram = rf_xml_child(rf_xml_child(domain, "os"), "nvram");
    rf_autofree char *uuid = (char *)xmlNodeGetContent(rf_xml_child(domain, "uuid"));
    if (nvram && nvram->children)
        place.nvram = (char *)xmlNodeGetContent(nvram);
    if (uuid && *uuid && !strpbrk(uuid, "./") && rf_xml_child(rf_xml_child(domain, "devices"), "tpm"))
        place.tpm = rf_format("%s" TPMS "/%s", root, uuid);
    return place;
}

struct rf_firmware rf_firmware_named(const char *root, const char *name, const char *uuid, const char *suffix)
{
    return (struct rf_firmware){rf_format("%s" VARIABLES "/%s_VARS.%s", root, name, suffix),
                                rf_format("%s" TPMS "/%s", root, uuid)};
}

/* Adds nothing for a file that does not exist. */
static int read_into(json_t *object, const char *key, const char *path, rf_error **err)
{
    rf_autosecret char *data = NULL;
    size_t size;
    if (!rf_exists(path))
        return 0;
    if (rf_read_file(path, FILE_MAX, &data, &size, err) < 0)
        return -1;
    rf_autosecret char *text = rf_base64_encode(data, size);
    return json_object_set_new(object, key, json_string(text));
}

/* The files in the TPM's directories, relative to `tpm`, without swtpm's hidden lock. */
static json_t *list_tpm(const char *tpm)
{
    json_t *names = json_array();
    rf_autofree char *pattern = rf_format("%s/*/*", tpm);
    for (rf_autolisting found = rf_list_matches(pattern); rf_listing_next(&found);)
        json_array_append_new(names, json_string(found.path + strlen(tpm) + 1));
    return names;
}

/* swtpm writes "TMP..." and renames it. With a volatile state, which exists for a moment during a migration, a TPM
 * would resume instead of starting. */
static bool persistent(const char *name)
{
    return !strstr(name, "/TMP") && !strstr(name, ".volatilestate");
}

static json_t *read_once(const struct rf_firmware *place, rf_error **err)
{
    rf_autojson json_t *state = json_object(), *tpm = json_object(), *names = place->tpm ? list_tpm(place->tpm) : NULL;
    if (place->nvram && read_into(state, "nvram", place->nvram, err) < 0)
        return NULL;
    for (size_t i = 0; i < json_array_size(names); i++) {
        const char *name = json_string_value(json_array_get(names, i));
        rf_autofree char *path = rf_format("%s/%s", place->tpm, name);
        if (persistent(name) && read_into(tpm, name, path, err) < 0)
            return NULL;
    }
    if (json_object_size(tpm))
        json_object_set(state, "tpm", tpm);
    return RF_STEAL(state);
}

/* The firmware recovers from a power cut at any instant, but not from a mix of two instants. */
json_t *rf_firmware_read(const struct rf_firmware *place, rf_error **err)
{
    for (unsigned i = 0; i < READS_MAX; i++, usleep(READ_PAUSE_MS * 1000)) {
        rf_autojson json_t *first = read_once(place, err), *second = first ? read_once(place, err) : NULL;
        if (!second || json_equal(first, second))
            return RF_STEAL(second);
    }
    rf_fail(err, RF_FAILED, "the guest keeps changing %s; try again", place->nvram ? place->nvram : place->tpm);
    return NULL;
}

static bool has_snapshots(const char *path)
{
    uint32_t header[QCOW2_SNAPSHOTS_WORD + 1];
    rf_autofd int fd = open(path, O_RDONLY | O_CLOEXEC);
    return fd >= 0 && read(fd, header, sizeof(header)) == (ssize_t)sizeof(header) &&
           memcmp(header, QCOW2_MAGIC, strlen(QCOW2_MAGIC)) == 0 && be32toh(header[QCOW2_SNAPSHOTS_WORD]) > 0;
}

/* After a snapshot, a write to the variables moves their cluster. QEMU caches the new mapping until a flush, which a
 * flash chip never requests, so the file keeps showing the old contents. */
static int flush_variables(rf_libvirt *libvirt, const char *name, rf_error **err)
{
    struct rf_domain_status status;
    rf_autofree char *reply = NULL;
    if (rf_domain_status(libvirt, name, &status, err) < 0)
        return -1;
    if (!status.running)
        return 0;
    rf_autodomain virDomainPtr domain = rf_domain_require(libvirt, name, err);
    if (!domain)
        return -1;
    if (virDomainQemuMonitorCommand(domain, "qemu-io libvirt-pflash1-format flush", &reply,
                                    VIR_DOMAIN_QEMU_MONITOR_COMMAND_HMP) < 0)
        return rf_libvirt_fail(err, "cannot flush the UEFI variables of %s", name);
    if (strstr(reply, "Error"))
        return rf_fail(err, RF_FAILED, "cannot flush the UEFI variables of %s: %s", name, reply);
    return 0;
}

json_t *rf_firmware_capture(rf_libvirt *libvirt, const char *name, const struct rf_firmware *place, rf_error **err)
{
    if (place->nvram && has_snapshots(place->nvram) && flush_variables(libvirt, name, err) < 0)
        return NULL;
    return rf_firmware_read(place, err);
}

static int write_changed(const char *path, const json_t *encoded, rf_error **err)
{
    size_t size = 0;
    rf_autojson json_t *present = json_object();
    rf_autosecret char *data = json_is_string(encoded) ? rf_base64_decode(json_string_value(encoded), &size) : NULL;
    rf_autofree char *directory = rf_format("%.*s", (int)(strrchr(path, '/') - path), path);
    if (!data)
        return rf_fail(err, RF_FAILED, "the new contents of %s are not valid base64", path);
    if (read_into(present, "data", path, NULL) == 0 && json_equal(json_object_get(present, "data"), encoded))
        return 0;
    return rf_make_dirs(directory, 0711, err) < 0 ? -1 : rf_write_file(path, data, size, 0600, err);
}

static bool is_tpm_file(const char *name)
{
    const char *slash = strchr(name, '/');
    return slash && slash != name && name[0] != '.' && slash[1] && slash[1] != '.' && !strchr(slash + 1, '/');
}

/* When the domain starts, libvirt hands the files and their directory to swtpm's user, but none above. */
static int write_tpm(const char *directory, json_t *files, rf_error **err)
{
    const char *name;
    json_t *encoded;
    json_object_foreach(files, name, encoded)
    {
        rf_autofree char *path = rf_format("%s/%s", directory, name);
        if (!is_tpm_file(name))
            return rf_fail(err, RF_FAILED, "'%s' is not a file of a TPM", name);
        if (write_changed(path, encoded, err) < 0)
            return -1;
    }
    rf_autojson json_t *names = list_tpm(directory);
    for (size_t i = 0; i < json_array_size(names); i++) {
        name = json_string_value(json_array_get(names, i));
        rf_autofree char *path = rf_format("%s/%s", directory, name);
        if (!json_object_get(files, name) && rf_remove_file(path, err) < 0)
            return -1;
    }
    return 0;
}

int rf_firmware_write(const json_t *state, const struct rf_firmware *place, rf_error **err)
{
    json_t *nvram = json_object_get(state, "nvram"), *tpm = json_object_get(state, "tpm");
    if (nvram && place->nvram && write_changed(place->nvram, nvram, err) < 0)
        return -1;
    return json_object_size(tpm) && place->tpm ? write_tpm(place->tpm, tpm, err) : 0;
}

int rf_firmware_copy(const struct rf_firmware *from, const struct rf_firmware *to, rf_error **err)
{
    rf_autojson json_t *state = rf_firmware_read(from, err);
    return state ? rf_firmware_write(state, to, err) : -1;
}

int rf_firmware_drop_snapshots(rf_runner *runner, const struct rf_firmware *place, rf_error **err)
{
    if (!place->nvram || !has_snapshots(place->nvram))
        return 0;
    rf_autotemporary char *flat = rf_format("%s.flat", place->nvram);
    if (rf_run_argv(runner, RF_ARGV("qemu-img", "convert", "-f", "qcow2", "-O", "qcow2", place->nvram, flat), err) < 0)
        return -1;
    return rf_copy_file(flat, place->nvram, 0600, NULL, NULL, err);
}

int rf_firmware_remove(const struct rf_firmware *place, rf_error **err)
{
    if (place->nvram && rf_remove_file(place->nvram, err) < 0)
        return -1;
    return place->tpm ? rf_remove_tree(place->tpm, err) : 0;
}
