/* SPDX-License-Identifier: GPL-3.0-or-later */
#include "postinstall/import/convert.h"

#include "base/core/file.h"
#include "base/core/json.h"
#include "base/core/memory.h"
#include "base/run/argv.h"
#include "postinstall/guest/image_header.h"
#include "postinstall/import/jail.h"
#include "postinstall/storage/image.h"

#include <errno.h>
#include <fcntl.h>
#include <inttypes.h>
#include <stdio.h>
#include <string.h>

enum { SECONDS = 24 * 3600, SECTOR = 512, CHECK_CORRUPT = 2, CHECK_LEAKS = 3 };

#define VMDK_NO_PARENT 0xffffffff

struct call {
    const char *const *words; /* the subcommand and its options */
    const char *output;
    void (*on_output)(void *data, const char *text, size_t size);
    void *data;
};

static bool is_format(const struct rf_disk_source *source, const char *format)
{
    return strcmp(source->format, format) == 0;
}

/* A member of an OVA is read in place, through a raw window; tar pads it to whole sectors. For some writers of VHD,
 * QEMU would derive the size from the CHS geometry and drop the last sectors. */
static char *image_options(const struct rf_disk_source *source, const char *path)
{
    rf_autofree char *escaped = rf_replace(path, ",", ",,");
    const char *file = source->offset ? "file.file" : "file";
    char *options = rf_format("driver=%s,%s.driver=%s,%s.filename=%s", source->format, file,
                              source->device ? "host_device" : "file", file, escaped);
    if (source->offset)
        rf_append(&options, ",file.driver=raw,file.offset=%" PRIu64 ",file.size=%" PRIu64, source->offset,
                  (source->length + SECTOR - 1) / SECTOR * SECTOR);
    if (is_format(source, "vpc"))
        rf_append(&options, ",force_size_calc=current_size");
    return options;
}

/* Returns qemu-img's exit status, or -1 if it did not run. */
static int run(rf_runner *runner, const struct rf_disk_source *source, struct call call, struct rf_result *result,
               rf_error **err)
{
    const struct rf_jail jail = {source->path, call.output};
    const char *own = strstr(source->path, RF_POOLS_DIR "/") ? source->path : NULL; /* others' files are not changed */
    RF_CLEANUP(rf_jail_revoke)
    const struct rf_jail_grant input = rf_jail_grant(own, S_IRGRP),
                               output = rf_jail_grant(call.output, S_IRGRP | S_IWGRP);
    (void)input, (void)output;
    rf_autofree char *options = image_options(source, rf_jail_input(&jail));
    rf_autoargv struct rf_argv argv = {0};
    rf_argv_add(&argv, "qemu-img");
    rf_argv_list(&argv, call.words);
    rf_argv_list(&argv, RF_ARGV("--image-opts", options, call.output ? rf_jail_output(&jail) : NULL));
    rf_argv_add(&argv, NULL);
    struct rf_command command = {
        .argv = argv.words, .seconds = SECONDS, .on_output = call.on_output, .data = call.data};
    rf_jail_confine(&jail, &command);
    return rf_run_status(runner, &command, result, err) < 0 ? -1 : result->status;
}

/* Without the image options, which qemu-img repeats before the cause. */
static int fail(const struct rf_disk_source *source, const struct rf_result *result, rf_error **err)
{
    const char *quoted = strstr(result->err, "': "), *cause = quoted ? quoted + strlen("': ") : result->err;
    return rf_fail(err, RF_FAILED,
                   "qemu-img cannot read the %s image (%.*s); it may be in use, truncated, split into extents or a "
                   "snapshot that depends on a parent",
                   source->format, (int)strcspn(cause, "\n"), cause);
}

static json_t *query(rf_runner *runner, const struct rf_disk_source *source, const char *const *words, rf_error **err)
{
    rf_autoresult struct rf_result result = {0};
    const int status = run(runner, source, (struct call){.words = words}, &result, err);
    json_t *answer = status == 0 ? json_loads(result.out, 0, NULL) : NULL;
    if (!answer && status >= 0)
        fail(source, &result, err);
    return answer;
}

/* The map of a fragmented disk can take gigabytes, so it is read as it comes: one extent per line. */
struct map {
    char line[512];
    size_t used;
    uint64_t end; /* of the data in the file */
};

static void take_extent(struct map *map)
{
    const char *start = memchr(map->line, '{', map->used);
    rf_autojson json_t *extent =
        start ? json_loadb(start, map->used - (size_t)(start - map->line), JSON_DISABLE_EOF_CHECK, NULL) : NULL;
    const json_int_t offset = rf_json_integer(extent, "offset", -1);
    const uint64_t end = (uint64_t)offset + (uint64_t)rf_json_integer(extent, "length", 0);
    if (offset >= 0 && rf_json_true(extent, "data") && end > map->end)
        map->end = end;
    map->used = 0;
}

static void take_map(void *data, const char *text, size_t size)
{
    struct map *map = data;
    for (size_t i = 0; i < size; i++) {
        if (text[i] == '\n')
            take_extent(map);
        else if (map->used < sizeof(map->line))
            map->line[map->used++] = text[i];
    }
}

/* QEMU reads zeroes beyond the end of a file, so a conversion of a truncated image would succeed. */
static int check_extents(rf_runner *runner, const struct rf_disk_source *source, rf_error **err)
{
    struct map map = {0};
    rf_autoresult struct rf_result result = {0};
    const struct call call = {RF_ARGV("map", "--output=json"), NULL, take_map, &map};
    const int status = run(runner, source, call, &result, err);
    if (status != 0)
        return status < 0 ? -1 : fail(source, &result, err);
    take_extent(&map);
    if (map.end > source->length)
        return rf_fail(err, RF_FAILED,
                       "the image is truncated (it has %" PRIu64 " of at least %" PRIu64
                       " bytes); copy or export it again",
                       source->length, map.end);
    return 0;
}

/* qcow2 stores tables between its data, and a lost table would read as an empty part of the disk. */
static int check_tables(rf_runner *runner, const struct rf_disk_source *source, rf_error **err)
{
    rf_autoresult struct rf_result result = {0};
    const int status = run(runner, source, (struct call){.words = RF_ARGV("check", "-q")}, &result, err);
    if (status == 0 || status == CHECK_LEAKS)
        return 0;
    if (status == CHECK_CORRUPT)
        return rf_fail(err, RF_FAILED,
                       "the image is truncated or damaged; copy it again, or examine it with 'qemu-img check'");
    return status < 0 ? -1 : fail(source, &result, err);
}

int rf_disk_source_check(rf_runner *runner, struct rf_disk_source *source, rf_error **err)
{
    rf_autojson json_t *info = query(runner, source, RF_ARGV("info", "--output=json"), err);
    const json_t *details = json_object_get(json_object_get(info, "format-specific"), "data");
    if (!info)
        return -1;
    if (json_object_get(info, "backing-filename") ||
        rf_json_integer(details, "parent-cid", VMDK_NO_PARENT) != VMDK_NO_PARENT)
        return rf_fail(err, RF_FAILED, RF_SNAPSHOT_REFUSAL);
    source->size = (uint64_t)rf_json_integer(info, "virtual-size", 0);
    if (!source->size)
        return rf_fail(err, RF_FAILED, "the image holds no disk");
    if (is_format(source, "qcow2") && check_tables(runner, source, err) < 0)
        return -1;
    /* QEMU checks the blocks of a VHDX when it opens it, and a complete VHD ends with its footer. */
    const bool mapped = is_format(source, "qcow2") || is_format(source, "vmdk") || is_format(source, "vdi");
    return mapped ? check_extents(runner, source, err) : 0;
}

int rf_disk_source_measure(rf_runner *runner, const struct rf_disk_source *source, uint64_t *ret_bytes, rf_error **err)
{
    rf_autojson json_t *answer = query(runner, source, RF_ARGV("measure", "--output=json", "-O", "qcow2"), err);
    *ret_bytes = (uint64_t)rf_json_integer(answer, "required", 0);
    return answer ? 0 : -1;
}

static void show_progress(void *data, const char *text, size_t size)
{
    const struct rf_disk_source *source = data;
    rf_autofree char *chunk = rf_format("%.*s", (int)size, text);
    const char *last = strrchr(chunk, '(');
    char *end = NULL;
    const double percent = last ? strtod(last + 1, &end) : 0;
    if (end && *end == '/')
        fprintf(stderr, "\rconverting %s: %.0f %%", source->name, percent);
}

static int convert(rf_runner *runner, const struct rf_disk_source *source, const char *to, rf_error **err)
{
    const bool terminal = isatty(STDERR_FILENO);
    const struct call call = {RF_ARGV("convert", "-O", "qcow2", terminal ? "-p" : "-q"), to,
                              terminal ? show_progress : NULL, (void *)source};
    rf_autoresult struct rf_result result = {0};
    uint64_t size;
    rf_autofd int fd = open(to, O_WRONLY | O_CREAT | O_TRUNC | O_CLOEXEC | O_NOFOLLOW, 0600);
    if (fd < 0)
        return rf_fail_errno(err, RF_FAILED, errno, "cannot create %s", to);
    const int status = run(runner, source, call, &result, err);
    if (terminal)
        fputc('\n', stderr);
    if (status > 0 && strstr(result.err, "error while writing"))
        return rf_fail(err, RF_FAILED, "cannot write %s: %.*s", to, (int)strcspn(result.err, "\n"), result.err);
    if (status != 0)
        return status < 0 ? -1 : fail(source, &result, err);
    /* libvirt opens the result as root, and would follow a backing file that a subverted qemu-img named. */
    return rf_image_header(to, "qcow2", &size, err) < 0 ? -1 : rf_disk_flush(to, err);
}

int rf_disk_source_convert(rf_runner *runner, const struct rf_disk_source *source, const char *to, rf_error **err)
{
    if (rf_image_allocate(to, source->size, 0, err) < 0)
        return -1;
    rf_autofree char *device = rf_image_on_volume(to) ? realpath(to, NULL) : NULL;
    return convert(runner, source, device ?: to, err);
}
