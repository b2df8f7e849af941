/* SPDX-License-Identifier: GPL-3.0-or-later */
#include "postinstall/restore/files.h"

#include "base/core/file.h"
#include "base/core/memory.h"
#include "base/core/paths.h"
#include "base/core/units.h"
#include "base/run/argv.h"
#include "postinstall/backup/manifest.h"
#include "postinstall/libvirt/agent_libvirt.h"
#include "postinstall/libvirt/domain.h"
#include "postinstall/libvirt/lifecycle.h"
#include "postinstall/libvirt/transient.h"
#include "postinstall/model/capacity.h"
#include "postinstall/probe/probe.h"
#include "postinstall/restore/sandbox.h"

#include <errno.h>
#include <fcntl.h>
#include <glob.h>
#include <string.h>
#include <sys/param.h>

#define HELPER "files.helper"
#define LVM "/usr/sbin/lvm"
#define SCRIPT "/usr/lib/richtfest/backup-files"

enum { MEMORY_MIB = 512, BOOT_SECONDS = 1800, PING_SECONDS = 10, COPY_SECONDS = 24 * 3600, SCRIPT_MAX = 65536 };

struct rf_file_reader {
    struct rf_backup *backup;
    const char *snapshot;
    rf_agent *agent;
    rf_sandbox *sandbox;
    rf_manifest *manifest;
    char *scratch; /* the helper's output disk, or NULL */
    uint64_t capacity;
};

static xmlNode *describe_disk(xmlNode *disk, const char *target, const char *serial)
{
    rf_xml_add(disk, "target", "dev", target, "bus", "virtio", NULL);
    rf_xml_add_text(disk, "serial", serial);
    return disk;
}

/* The Debian system that all recipes build on. Without a seed it starts little besides the guest agent. */
static int add_system(rf_sandbox *sandbox, const rf_node_model *model, xmlNode *devices, rf_error **err)
{
    RF_CLEANUP(globfree) glob_t found = {0};
    rf_autofree char *pattern = rf_node_path(model, RF_BASE_IMAGES "/base-%s.qcow2", "*");
    if (glob(pattern, 0, NULL, &found) != 0)
        return rf_fail(err, RF_FAILED, "this node has no base image %s; import one with 'richtfest image import'",
                       pattern);
    return rf_sandbox_image(sandbox, describe_disk(rf_xml_add(devices, "disk", NULL), "vda", "system"),
                            RF_ARGV("--snapshot", "--format=qcow2", found.gl_pathv[0]), err);
}

static xmlDoc *helper_xml(const rf_node_model *model)
{
    xmlDoc *document = rf_xml_new("domain");
    xmlNode *root = rf_xml_root(document);
    xmlNewProp(root, (const xmlChar *)"type", (const xmlChar *)(model->kvm ? "kvm" : "qemu"));
    rf_xml_add_text(root, "name", HELPER);
    rf_xml_add_format(root, "memory", "%d", MEMORY_MIB * 1024);
    xmlNewProp(rf_xml_add_text(rf_xml_add(root, "os", NULL), "type", "hvm"), (const xmlChar *)"machine",
               (const xmlChar *)"pc");
    rf_xml_add(rf_xml_add(root, "features", NULL), "acpi", NULL);
    xmlNode *devices = rf_xml_add(root, "devices", NULL);
    rf_xml_add(devices, "serial", "type", "null", NULL);
    rf_xml_add(rf_xml_add(devices, "channel", "type", "unix", NULL), "target", "type", "virtio", "name",
               "org.qemu.guest_agent.0", NULL);
    return document;
}

static int check_memory(const rf_node_model *model, rf_error **err)
{
    uint64_t left;
    if (rf_domain_memory_left(model, &left, err) < 0)
        return -1;
    if (left < MEMORY_MIB * RF_MIB + RF_GUEST_OVERHEAD)
        return rf_fail(err, RF_FAILED,
                       "the helper VM needs %d MiB of memory, which the running guests do not leave; shut one down",
                       MEMORY_MIB);
    return 0;
}

static int boot(rf_sandbox *sandbox, const rf_node_model *model, rf_agent *agent, const char *output, rf_error **err)
{
    rf_autoxml xmlDoc *domain = helper_xml(model);
    xmlNode *devices = rf_xml_child(rf_xml_root(domain), "devices");
    if (check_memory(model, err) < 0 || add_system(sandbox, model, devices, err) < 0 ||
        (output && rf_sandbox_image(sandbox, describe_disk(rf_xml_add(devices, "disk", NULL), "vdb", "output"),
                                    RF_ARGV("--format=raw", output), err) < 0) ||
        rf_sandbox_create(sandbox, HELPER, domain, err) < 0 || rf_domain_resume(model->libvirt, HELPER, err) < 0)
        return -1;
    for (const double deadline = rf_now() + BOOT_SECONDS; rf_agent_ping(agent, PING_SECONDS, NULL) < 0; sleep(1)) {
        if (rf_sandbox_check(sandbox, err) < 0)
            return -1;
        if (rf_now() > deadline)
            return rf_fail(err, RF_FAILED, "the helper VM did not boot within %d s", BOOT_SECONDS);
    }
    return 0;
}

/* Guest images lack LVM, so the helper gets the node's program and its libraries, as a tar archive on a disk. */
static int attach_lvm(const struct rf_backup *backup, rf_sandbox *sandbox, rf_error **err)
{
    rf_autotemporary char *archive = rf_node_path(backup->model, RF_RUN_DIR "/helper-tools.tar");
    rf_autoxml xmlDoc *disk = rf_xml_new("disk");
    rf_autoargv struct rf_argv argv = {0};
    rf_autofree char *libraries = NULL;
    if (rf_run_output(backup->env->runner, RF_ARGV("ldd", LVM), &libraries, err) < 0)
        return -1;
    rf_argv_list(&argv, RF_ARGV("tar", "--dereference", "--transform=s,.*/,,", "-cf", archive, LVM));
    for (char *rest = libraries, *word; (word = strsep(&rest, " \t\n"));)
        if (*word == '/')
            rf_argv_add(&argv, word);
    rf_argv_add(&argv, NULL);
    if (rf_run_argv(backup->env->runner, argv.words, err) < 0 ||
        rf_sandbox_image(sandbox, describe_disk(rf_xml_root(disk), "vdc", "tools"), RF_ARGV("--format=raw", archive),
                         err) < 0)
        return -1;
    return rf_transient_attach(backup->model->libvirt, HELPER, disk, err);
}

/* All of them, because a volume group may span disks. */
static int attach_disks(const struct rf_backup *backup, rf_sandbox *sandbox, const char *snapshot, size_t count,
                        rf_error **err)
{
    for (size_t i = 0; i < count; i++) {
        rf_autoxml xmlDoc *disk = rf_xml_new("disk");
        rf_autofree char *target = rf_format("vd%c", (int)('d' + i)), *serial = rf_format("backup-%zu", i + 1);
        if (rf_sandbox_disk(sandbox, describe_disk(rf_xml_root(disk), target, serial), snapshot, i, err) < 0 ||
            rf_transient_attach(backup->model->libvirt, HELPER, disk, err) < 0)
            return -1;
    }
    return 0;
}

static json_t *run_script(rf_sandbox *sandbox, rf_agent *agent, const json_t *argv, rf_error **err)
{
    rf_autofree char *script = NULL;
    rf_autoagentresult struct rf_agent_result result = {0};
    if (rf_read_file(SCRIPT, SCRIPT_MAX, &script, NULL, err) < 0 ||
        rf_agent_exec(agent, argv, script, COPY_SECONDS, &result, err) < 0 || rf_sandbox_check(sandbox, err) < 0)
        return NULL;
    json_t *answer = result.status == 0 ? json_loads(result.out, 0, NULL) : NULL;
    rf_autofree char *message = rf_probe_last_line(result.err);
    if (!answer)
        rf_fail(err, RF_FAILED, "%s",
                result.status ? message : "the listing is too long; restore the directory instead");
    return answer;
}

static int create_output(const char *path, uint64_t size, rf_error **err)
{
    rf_autofd int fd = open(path, O_WRONLY | O_CREAT | O_EXCL | O_CLOEXEC, 0600);
    return fd < 0 || ftruncate(fd, (off_t)size) < 0 ? rf_fail_errno(err, RF_FAILED, errno, "cannot create %s", path)
                                                    : 0;
}

static int place_output(const char *partial, const char *output, json_int_t bytes, rf_error **err)
{
    if (truncate(partial, bytes) < 0)
        return rf_fail_errno(err, RF_FAILED, errno, "cannot write %s", partial);
    if (rf_disk_flush(partial, err) < 0)
        return -1;
    if (rf_rename_new(partial, output) < 0)
        return rf_fail_errno(err, RF_FAILED, errno, "cannot create %s", output);
    return 0;
}

/* The mounts of one request end with its mount namespace. */
static json_t *script_arguments(const struct rf_files_request *request, const rf_file_reader *reader, rf_error **err)
{
    const rf_manifest *manifest = reader->manifest;
    const char *action = request->name ? request->output ? "fetch" : "find" : request->output ? "copy" : "list";
    rf_autojson json_t *argv =
        json_pack("[s,s,s,s,s,s,o]", "/usr/bin/unshare", "--mount", "/usr/bin/python3", "-", action,
                  request->name ?: request->path, json_sprintf("%zu", manifest->disks_count));
    if (!argv) {
        rf_fail(err, RF_USAGE, "the path is not UTF-8; restore its directory instead");
        return NULL;
    }
    if (request->disk > manifest->disks_count) {
        rf_fail(err, RF_FAILED, "backup %.8s has no disk %zu", reader->snapshot, request->disk);
        return NULL;
    }
    for (size_t number = 1; number <= manifest->disks_count; number++)
        if (!request->disk || request->disk == number)
            json_array_append_new(argv, json_sprintf("%zu", number));
    return RF_STEAL(argv);
}

void rf_file_reader_free(rf_file_reader *reader)
{
    if (!reader)
        return;
    rf_sandbox_free(reader->sandbox);
    rf_agent_free(reader->agent);
    rf_manifest_free(reader->manifest);
    rf_guard_temporary(&reader->scratch);
    free(reader);
}

static rf_file_reader *reader_new(struct rf_backup *backup, const char *snapshot, rf_error **err)
{
    rf_autofilereader rf_file_reader *reader = rf_alloc(sizeof(*reader));
    *reader = (rf_file_reader){backup, snapshot, .agent = rf_agent_libvirt(backup->model->libvirt, HELPER),
                               .sandbox = rf_sandbox_open(backup, err)};
    reader->manifest = reader->sandbox ? rf_sandbox_manifest(reader->sandbox, snapshot, err) : NULL;
    return reader->manifest ? RF_STEAL(reader) : NULL;
}

/* `output` names the file beside which the scratch file is created; without one, nothing can be copied. */
static int reader_start(rf_file_reader *reader, const char *output, uint64_t limit, rf_error **err)
{
    struct rf_backup *backup = reader->backup;
    reader->scratch = output ? rf_format("%s.partial-%d", output, (int)getpid()) : NULL;
    reader->capacity = MIN(reader->manifest->size, limit);
    if (output && create_output(reader->scratch, reader->capacity, err) < 0)
        return -1;
    rf_step_note(backup->env, "starting a helper VM to read backup %.8s", reader->snapshot);
    /* The backup is attached after the boot: its file systems have the same UUIDs as the helper's own. */
    if (boot(reader->sandbox, backup->model, reader->agent, reader->scratch, err) < 0 ||
        attach_lvm(backup, reader->sandbox, err) < 0)
        return -1;
    return attach_disks(backup, reader->sandbox, reader->snapshot, reader->manifest->disks_count, err);
}

rf_file_reader *rf_file_reader_open(struct rf_backup *backup, const char *snapshot, const char *output, uint64_t limit,
                                    rf_error **err)
{
    rf_autofilereader rf_file_reader *reader = reader_new(backup, snapshot, err);
    return reader && reader_start(reader, output, MAX(limit - limit % RF_MIB, RF_MIB), err) == 0 ? RF_STEAL(reader)
                                                                                                 : NULL;
}

size_t rf_file_reader_disks(const rf_file_reader *reader)
{
    return reader->manifest->disks_count;
}

/* The number of bytes that the answer has on the output disk, or -1. */
static json_int_t copied_bytes(const rf_file_reader *reader, const json_t *answer, rf_error **err)
{
    const json_int_t bytes = rf_json_integer(answer, "bytes", -1);
    return bytes < 0 || (uint64_t)bytes > reader->capacity
               ? rf_fail(err, RF_FAILED, "the helper VM reported an invalid size")
               : bytes;
}

/* The helper keeps its disk for the next request. XFS shares the blocks of the copy. */
static int copy_output(const rf_file_reader *reader, const char *output, json_int_t bytes, rf_error **err)
{
    rf_autofd int from = open(reader->scratch, O_RDONLY | O_CLOEXEC);
    rf_autofd int to = open(output, O_WRONLY | O_CREAT | O_EXCL | O_CLOEXEC, 0600);
    for (ssize_t done = 0; bytes > 0 || to < 0; bytes -= done)
        if (to < 0 || (done = copy_file_range(from, NULL, to, NULL, (size_t)bytes, 0)) <= 0)
            return rf_fail_errno(err, RF_FAILED, errno, "cannot write %s", output);
    return 0;
}

json_t *rf_file_reader_ask(rf_file_reader *reader, const struct rf_files_request *request, rf_error **err)
{
    rf_autojson json_t *argv = script_arguments(request, reader, err);
    rf_autojson json_t *answer = argv ? run_script(reader->sandbox, reader->agent, argv, err) : NULL;
    if (!answer || !request->output)
        return RF_STEAL(answer);
    const json_int_t bytes = copied_bytes(reader, answer, err);
    return bytes < 0 || copy_output(reader, request->output, bytes, err) < 0 ? NULL : RF_STEAL(answer);
}

json_t *rf_backup_files(struct rf_backup *backup, const char *snapshot, const struct rf_files_request *request,
                        rf_error **err)
{
    rf_autofilereader rf_file_reader *reader = reader_new(backup, snapshot, err);
    rf_autojson json_t *argv = reader ? script_arguments(request, reader, err) : NULL;
    if (!argv || reader_start(reader, request->output, UINT64_MAX, err) < 0)
        return NULL;
    rf_autojson json_t *answer = run_script(reader->sandbox, reader->agent, argv, err);
    rf_sandbox_free(RF_STEAL(reader->sandbox));
    if (!answer && request->path)
        rf_wrap(err, "a path starts at its file system's root (--find searches for a name)");
    if (!answer || !request->output || (!request->path && !json_object_get(answer, "bytes")))
        return RF_STEAL(answer);
    const json_int_t bytes = copied_bytes(reader, answer, err);
    return bytes < 0 || place_output(reader->scratch, request->output, bytes, err) < 0 ? NULL : RF_STEAL(answer);
}
