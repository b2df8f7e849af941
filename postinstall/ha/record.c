/* SPDX-License-Identifier: GPL-3.0-or-later */
#include "postinstall/ha/record.h"

#include "base/core/config_file.h"
#include "base/core/file.h"
#include "base/core/listing.h"
#include "base/core/memory.h"
#include "postinstall/cluster/update.h"
#include "postinstall/ha/context.h"
#include "postinstall/libvirt/definition.h"
#include "postinstall/model/record.h"

#include <sys/stat.h>

enum { LIBVIRT_SECONDS = 30, LAST_SECONDS = 25 };

/* Exists from the guest's start to its stop, and holds the signature of what was published last. */
static char *mark_path(const char *name)
{
    return rf_format(RF_HA_RUN "/%s.published", name);
}

/* Created by the first of the attempts that have failed in a row. */
static char *failure_path(const char *name)
{
    return rf_format(RF_HA_RUN "/%s.unpublished", name);
}

static void add_times(char **signature, const char *pattern)
{
    struct stat file;
    for (rf_autolisting found = rf_list_matches(pattern); rf_listing_next(&found);)
        if (stat(found.path, &file) == 0)
            rf_append(signature, "%lld.%ld ", (long long)file.st_mtim.tv_sec, file.st_mtim.tv_nsec);
}

/* Changes whenever libvirt, QEMU or swtpm writes a part of the record. */
static char *signature_of(const char *name)
{
    rf_autojson json_t *definition = rf_record_load(rf_record("", RF_REC_DEFINITION, name));
    rf_autofirmware struct rf_firmware firmware = rf_definition_firmware("", definition);
    rf_autofree char *domain = rf_format("/etc/libvirt/qemu/%s.xml", name);
    rf_autofree char *snapshots = rf_format("/var/lib/libvirt/qemu/snapshot/%s", name);
    rf_autofree char *tpm = firmware.tpm ? rf_format("%s/*/*", firmware.tpm) : NULL;
    const char *const patterns[] = {domain, snapshots, firmware.nvram, tpm};
    char *signature = rf_strdup("times ");
    for (size_t i = 0; i < RF_COUNT(patterns); i++)
        if (patterns[i])
            add_times(&signature, patterns[i]);
    return signature;
}

void rf_record_mark_running(const char *name)
{
    rf_autofree char *mark = mark_path(name);
    if (!rf_exists(mark))
        rf_config_file_set("", mark, "", 0600, NULL);
}

/* The unit's name allows one run at a time. */
void rf_record_watch(rf_runner *runner, const char *name)
{
    rf_autofree char *mark = mark_path(name), *signature = signature_of(name);
    rf_autofree char *unit = rf_format("--unit=richtfest-ha-publish-%s", name);
    rf_record_mark_running(name);
    if (!rf_config_file_is("", mark, signature))
        rf_run_argv(runner,
                    RF_ARGV("systemd-run", "--quiet", "--collect", "--no-block", unit, "richtfest", "ha", "agent",
                            "publish", name),
                    NULL);
}

void rf_record_publish_last(rf_runner *runner, const char *name)
{
    rf_autofree char *mark = mark_path(name), *signature = signature_of(name);
    const struct rf_command command = {.argv = RF_ARGV("richtfest", "ha", "agent", "publish", name),
                                       .seconds = LAST_SECONDS};
    rf_autoresult struct rf_result result = {0};
    if (rf_exists(mark) && !rf_config_file_is("", mark, signature))
        rf_run(runner, &command, &result, NULL);
    rf_remove_file(mark, NULL);
}

static int publish(rf_runner *runner, const char *name, rf_error **err)
{
    rf_autolibvirt rf_libvirt *libvirt = rf_libvirt_new(RF_LIBVIRT_URI, LIBVIRT_SECONDS);
    rf_autocluster rf_cluster *cluster = rf_cluster_load("", err);
    rf_autolock struct rf_lock lock = {0};
    if (!cluster || rf_ha_lock("domain", name, &lock, err) < 0)
        return -1;
    rf_autofree char *mark = mark_path(name), *signature = signature_of(name);
    if (rf_definition_save(libvirt, "", name, err) < 0)
        return -1;
    rf_lock_release(&lock);
    if (rf_cluster_share(cluster, runner, err) < 0)
        return -1;
    return rf_exists(mark) ? rf_config_file_set("", mark, signature, 0600, err) : 0;
}

int rf_record_publish(rf_runner *runner, const char *name, rf_error **err)
{
    rf_autofree char *failure = failure_path(name);
    const int result = publish(runner, name, err);
    rf_config_file_set("", failure, result < 0 ? "" : NULL, 0600, NULL);
    return result;
}

time_t rf_record_failing_since(const char *root, const char *name)
{
    rf_autofree char *failure = failure_path(name), *path = rf_format("%s%s", root, failure);
    struct stat file;
    return stat(path, &file) == 0 ? file.st_mtime : 0;
}
