/* SPDX-License-Identifier: GPL-3.0-or-later */
/* Translates relative mounts, and finds the mounts whose data stays in one guest. */
#include "base/core/digest.h"
#include "postinstall/catalog/compose_mount.h"
#include "postinstall/catalog/compose_stack_parts.h"

#include <string.h>

#define PROJECT "/srv/stack" /* where relative paths start; changing it would orphan their data */
#define NOT_ON_DISK "nfs nfs4 cifs smb3 ceph tmpfs"
/* Every guest has these, and they hold no data of a service. */
#define SYSTEM_PATHS                                                                                                   \
    "/ /etc /etc/group /etc/hostname /etc/hosts /etc/localtime /etc/machine-id /etc/os-release /etc/passwd "           \
    "/etc/resolv.conf /etc/ssl/certs /etc/timezone /run /tmp /var/lib/docker /var/lib/docker/containers "              \
    "/var/lib/docker/volumes /var/log /var/run"

enum { MOUNTS_MAX = 1000 }; /* they are compared in pairs */

struct mount {
    const char *service;
    const char *type, *source, *target;
    bool read_only;
    json_t *kept; /* the service's translated mounts */
    bool misread; /* Docker would refuse its short syntax */
};

static bool is_system_path(const char *path)
{
    static const char *const trees[] = {"/dev", "/proc", "/sys", "/lib/modules", "/usr/share/zoneinfo"};
    for (size_t i = 0; i < RF_COUNT(trees); i++)
        if (rf_stack_within(path, trees[i]))
            return true;
    return rf_stack_among(path, SYSTEM_PATHS) || rf_same(strrchr(path, '.'), ".sock");
}

/* For the mount that is appended next. `name` is the host path, or the volume's name in Docker. */
static void record(struct rf_stack *stack, const struct mount *mount, const char *name, bool local, bool create)
{
    json_array_append_new(stack->mounts, json_pack("{s:s,s:I,s:s,s:b,s:b,s:b}", "service", mount->service, "index",
                                                   (json_int_t)json_array_size(mount->kept), "name", name, "writable",
                                                   !mount->read_only, "local", local, "create", create));
}

static void use_host_path(struct rf_stack *stack, const struct mount *mount, const char *source, bool is_volume)
{
    rf_autofree char *home = rf_format("%s%s", *source == '~' ? "/root" : "", source + (*source == '~'));
    rf_autofree char *path = rf_stack_clean_path(home);
    const bool is_file = rf_compose_mount_kind(path, mount->target, mount->read_only) == RF_COMPOSE_FILE;
    if (is_system_path(path) && !is_volume)
        return;
    if (!mount->read_only &&
        (rf_stack_within(path, "/tmp") || rf_stack_within(path, "/run") || rf_stack_within(path, "/var/run")))
        rf_stack_report(stack->warnings,
                        "%s is lost when its guest restarts, and is not backed up; give service %s a named volume",
                        path, mount->service);
    record(stack, mount, path, is_volume || !mount->read_only, !is_file && !mount->read_only && rf_stack_known(path));
}

static void use_volume(struct rf_stack *stack, const struct mount *mount)
{
    const json_t *volume = json_object_get(json_object_get(stack->file, "volumes"), mount->source);
    const char *driver = rf_stack_field(stack, volume, "driver"),
               *device = rf_stack_field(stack, volume, "driver_opts.device");
    const bool bound = strstr(rf_stack_field(stack, volume, "driver_opts.o"), "bind");
    rf_autofree char *name = rf_stack_name(stack, mount->source, volume);
    if (!*mount->source)
        rf_stack_report(stack->errors,
                        "service %s would lose an unnamed volume at each update; name it, or use `type: tmpfs`",
                        mount->service);
    else if (!volume && rf_stack_known(mount->source))
        rf_stack_report(stack->errors, "service %s uses the undefined volume %s; add it to the top-level `volumes`",
                        mount->service, mount->source);
    else if (*driver && !rf_same(driver, "local") && rf_stack_known(driver))
        rf_stack_report(
            stack->warnings,
            "volume %s needs the plugin %s, and is not backed up; install it in each guest, or remove `driver`",
            mount->source, driver);
    else if (bound && *device != '/' && rf_stack_known(device))
        rf_stack_report(stack->errors, "volumes.%s.driver_opts.device must be an absolute path", mount->source);
    else if (bound)
        use_host_path(stack, mount, device, true);
    else if (!rf_stack_among(rf_stack_field(stack, volume, "driver_opts.type"), NOT_ON_DISK))
        record(stack, mount, name, true, false);
}

/* A config reaches every guest, and a change to it updates the service. */
static void mount_file(struct rf_stack *stack, const struct mount *mount, const json_t *file, const char *target)
{
    const char *path = rf_json_field(file, "path");
    char digest[RF_SHA256_HEX];
    rf_sha256(path, strlen(path), digest);
    rf_autofree char *key = rf_format("file-%.12s", digest), *place = rf_format("configs.%s.file", key);
    rf_stack_set(stack->file, place, rf_stack_literal(path));
    rf_stack_append(json_object_get(json_object_get(stack->file, "services"), mount->service), "configs",
                    json_pack("{s:s,s:o,s:i}", "source", key, "target", rf_stack_literal(target), "mode",
                              rf_starts_with(rf_json_field(file, "text"), "#!") ? 0555 : 0444));
}

/* Returns whether `files` has any below the directory. Swarm has no empty configs, so empty files are left out. */
static bool mount_files(struct rf_stack *stack, const struct mount *mount, const char *directory)
{
    bool found = false;
    json_t *file;
    size_t i;
    json_array_foreach(json_object_get(stack->settings, "files"), i, file)
    {
        const char *path = rf_json_field(file, "path");
        if (*directory && !rf_stack_within(path, directory))
            continue;
        rf_autofree char *joined = rf_format("%s/%s", mount->target, path + strlen(directory));
        rf_autofree char *target = rf_stack_clean_path(joined);
        if (*rf_json_field(file, "text"))
            mount_file(stack, mount, file, target);
        found = true;
    }
    return found;
}

static void mount_relative(struct rf_stack *stack, const struct mount *mount)
{
    rf_autofree char *path = rf_stack_clean_path(mount->source), *joined = rf_format(PROJECT "/%s", path);
    rf_autofree char *host = rf_stack_clean_path(joined);
    const json_t *file = rf_json_find(json_object_get(stack->settings, "files"), "path", path);
    const enum rf_compose_mount kind = rf_compose_mount_kind(mount->source, mount->target, mount->read_only);
    if (rf_stack_within(path, "..") || !rf_stack_known(path) || !rf_stack_known(mount->target)) {
        rf_stack_report(stack->errors,
                        "service %s mounts the relative path %s, which may leave the project; begin it "
                        "with ./, and give its variables a value",
                        mount->service, mount->source);
        return;
    }
    if (file) {
        if (!mount->read_only)
            rf_stack_report(stack->warnings,
                            "service %s cannot write to %s, because Swarm's configs are read-only; "
                            "add `:ro`, or mount a directory",
                            mount->service, path);
        mount_file(stack, mount, file, mount->target);
        return;
    }
    const bool supplied = mount_files(stack, mount, path);
    if (supplied && mount->read_only) { /* hides the image's own files, as a bind mount would */
        json_array_append_new(mount->kept,
                              json_pack("{s:s,s:o}", "type", "tmpfs", "target", rf_stack_literal(mount->target)));
        return;
    }
    if (!supplied && kind == RF_COMPOSE_FILE)
        rf_stack_report(stack->errors,
                        "the file %s is missing; add it to `files`, or use a named volume if it is a directory", path);
    else if (!supplied && kind == RF_COMPOSE_CONFIGURATION)
        rf_stack_report(stack->warnings,
                        "%s looks like configuration, but is missing; add its files to `files`, or use "
                        "a named volume if the container fills it",
                        path);
    record(stack, mount, host, !mount->read_only, true);
    json_array_append_new(mount->kept,
                          json_pack("{s:s,s:o,s:o,s:b}", "type", "bind", "source", rf_stack_literal(host), "target",
                                    rf_stack_literal(mount->target), "read_only", mount->read_only));
}

/* The short syntax is [SOURCE:]TARGET[:OPTIONS]. `text` is cut up. */
static bool read_short_mount(char *text, struct mount *mount)
{
    const char *first = strsep(&text, ":"), *second = strsep(&text, ":");
    rf_autofree char *options = rf_replace(text ?: "", ",", " ");
    mount->source = second ? first : "";
    mount->target = second ?: first;
    mount->type = *mount->source && strchr("./~", *mount->source) ? "bind" : "volume";
    mount->read_only = rf_stack_among("ro", options);
    /* Docker rejects the options of another type, and takes a single letter for a Windows drive. */
    mount->misread = rf_same(mount->type, "bind") ? strstr(options, "nocopy") != NULL
                                                  : strlen(mount->source) == 1 || strstr(options, "shared") ||
                                                        strstr(options, "slave") || strstr(options, "private");
    return *first && !strchr(options, ':') && (!text || *text);
}

/* Docker rejects the options of another type, and takes the size only in bytes. */
static void tidy_long_mount(struct rf_stack *stack, json_t *entry, const char *type)
{
    static const char *const types[] = {"bind", "volume", "tmpfs"};
    const json_t *size = rf_stack_get(entry, "tmpfs.size");
    if (size) {
        const double bytes = rf_stack_bytes(rf_stack_text(stack, size));
        rf_compose_fix(stack->variables, json_string_value(size));
        rf_stack_set(entry, "tmpfs.size", json_integer(bytes < 1e18 ? (json_int_t)bytes : 0));
    }
    for (size_t i = 0; i < RF_COUNT(types); i++)
        if (!rf_same(type, types[i]) && rf_stack_known(type))
            json_object_del(entry, types[i]);
}

static json_t *long_mount(const struct mount *mount)
{
    return json_pack("{s:s,s:o,s:o,s:b}", "type", mount->type, "source", rf_stack_literal(mount->source), "target",
                     rf_stack_literal(mount->target), "read_only", mount->read_only);
}

static void fix_variables(struct rf_stack *stack, const json_t *entry)
{
    rf_autofree char *templates = json_dumps(entry, JSON_ENCODE_ANY);
    rf_compose_fix(stack->variables, templates);
}

static void translate_mount(struct rf_stack *stack, const char *service, json_t *entry, json_t *kept, json_t *targets)
{
    rf_autofree char *text = rf_strdup(rf_stack_text(stack, entry));
    struct mount mount = {service,
                          rf_stack_field(stack, entry, "type"),
                          rf_stack_field(stack, entry, "source"),
                          rf_stack_field(stack, entry, "target"),
                          rf_stack_flag(stack, entry, "read_only"),
                          kept,
                          false};
    const bool valid = json_is_object(entry) ? *mount.type : read_short_mount(text, &mount);
    const bool bind = rf_same(mount.type, "bind");
    rf_autofree char *target = rf_stack_clean_path(mount.target);
    if (!valid || (*target != '/' && rf_stack_known(target)) || rf_same(target, "/") || (bind && !*mount.source) ||
        (rf_same(mount.type, "tmpfs") && *mount.source)) {
        rf_stack_report(stack->errors,
                        "service %s has an invalid mount at %s; write SOURCE:/PATH, or give `type`, "
                        "`source` and an absolute `target`",
                        service, mount.target);
        return;
    }
    if (json_object_get(targets, target) && rf_stack_known(target))
        rf_stack_report(stack->errors, "service %s mounts %s twice; remove one of the mounts", service, target);
    json_object_set(targets, target, json_true());
    tidy_long_mount(stack, entry, mount.type);
    if (bind && !strchr("/~" RF_COMPOSE_UNKNOWN, *mount.source)) {
        fix_variables(stack, entry);
        mount_relative(stack, &mount);
        return;
    }
    if (bind)
        use_host_path(stack, &mount, mount.source, false);
    else if (rf_same(mount.type, "volume") && (*mount.source || rf_stack_known(target)))
        use_volume(stack, &mount);
    const bool rewritten = mount.misread && rf_stack_known(mount.source) && rf_stack_known(mount.target);
    if (rewritten)
        fix_variables(stack, entry);
    json_array_append_new(kept, rewritten ? long_mount(&mount) : json_incref(entry));
}

/* A stack's tmpfs takes only a size. `options` is cut up. */
static void check_tmpfs_options(struct rf_stack *stack, const char *name, const char *target, char *options)
{
    rf_autojson json_t *lost = json_array();
    for (const char *option; (option = strsep(&options, ","));)
        if (*option && !rf_starts_with(option, "size=") &&
            !rf_stack_among(option, "rw noexec nosuid nodev uid=0 gid=0 mode=1777 mode=01777"))
            json_array_append_new(lost, json_string(option));
    rf_autofree char *joined = rf_json_join(lost, ",");
    if (json_array_size(lost))
        rf_stack_report(stack->warnings,
                        "Swarm ignores %s for the tmpfs %s of service %s; remove that, or mount a named volume with "
                        "`:nocopy` and `driver_opts: {type: tmpfs, device: tmpfs, o: \"%s\"}`",
                        joined, target, name, joined);
}

/* Swarm ignores the key `tmpfs`, whose entries are TARGET[:OPTIONS]. */
static void translate_tmpfs(struct rf_stack *stack, const char *name, json_t *service)
{
    json_t *entry;
    size_t i;
    json_array_foreach(json_object_get(service, "tmpfs"), i, entry)
    {
        rf_autofree char *text = rf_strdup(rf_stack_text(stack, entry));
        char *options = text;
        json_t *mount = json_pack("{s:s,s:o}", "type", "tmpfs", "target", rf_stack_literal(strsep(&options, ":")));
        const char *size = strstr(options ?: "", "size=");
        if (size)
            rf_stack_set(mount, "tmpfs.size", rf_stack_literal(size + strlen("size=")));
        check_tmpfs_options(stack, name, text, options);
        fix_variables(stack, entry);
        rf_stack_append(service, "volumes", mount);
    }
    json_object_del(service, "tmpfs");
}

void rf_stack_mounts(struct rf_stack *stack)
{
    json_t *service, *entry;
    const char *name;
    size_t i, count = 0;
    json_object_foreach(json_object_get(stack->file, "services"), name, service)
    {
        rf_autojson json_t *kept = json_array(), *targets = json_object();
        translate_tmpfs(stack, name, service);
        json_array_foreach(json_object_get(service, "volumes"), i, entry)
        {
            if (count++ < MOUNTS_MAX)
                translate_mount(stack, name, entry, kept, targets);
        }
        if (json_object_get(service, "volumes"))
            json_object_set(service, "volumes", kept);
    }
    if (count > MOUNTS_MAX)
        rf_stack_report(stack->errors, "the stack has more than %d mounts; divide it between swarms", MOUNTS_MAX);
}
