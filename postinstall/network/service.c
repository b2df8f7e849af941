/* SPDX-License-Identifier: GPL-3.0-or-later */
#include "postinstall/network/service.h"

#include "base/core/config_file.h"
#include "base/core/digest.h"
#include "base/core/memory.h"

#include <string.h>

void rf_service_add(struct rf_service *service, const char *path, char *text)
{
    struct rf_service_file *file = rf_array_add(&service->files, &service->count, sizeof(*file));
    *file = (struct rf_service_file){rf_strdup(path), text};
}

void rf_service_clear(struct rf_service *service)
{
    for (size_t i = 0; i < service->count; i++) {
        free(service->files[i].path);
        free(service->files[i].text);
    }
    free(service->files);
    free(service->unit);
}

bool rf_service_recorded(const struct rf_service *service, const json_t *digests)
{
    for (size_t i = 0; i < service->count; i++) {
        char wanted[RF_SHA256_HEX];
        const char *found = rf_json_string(digests, service->files[i].path);
        rf_sha256(service->files[i].text, strlen(service->files[i].text), wanted);
        if (!found || strcmp(found, wanted) != 0)
            return false;
    }
    return true;
}

bool rf_unit_active(rf_runner *runner, const char *unit)
{
    return rf_run_argv(runner, RF_ARGV("systemctl", "is-active", "--quiet", unit), NULL) == 0;
}

/* Exists from the first write until the restart; otherwise a kill in between could leave a revoked key in use. */
static char *pending_marker(const struct rf_service *service)
{
    return rf_format("/run/richtfest-pending%s", strrchr(service->files[0].path, '/'));
}

bool rf_service_applied(const struct rf_service *service, const char *root, rf_runner *runner)
{
    rf_autofree char *pending = pending_marker(service);
    for (size_t i = 0; i < service->count; i++)
        if (!rf_config_file_is(root, service->files[i].path, service->files[i].text))
            return false;
    return rf_config_file_is(root, pending, NULL) && (!service->unit || rf_unit_active(runner, service->unit));
}

/* An instance of a template needs neither unmasking nor the slow reload. */
static int activate(const char *unit, rf_runner *runner, rf_error **err)
{
    if (!unit)
        return rf_run_service(runner, RF_ARGV("systemctl", "daemon-reload"), err);
    const bool instance = strchr(unit, '@');
    if (!instance && rf_run_service(runner, RF_ARGV("systemctl", "unmask", "--quiet", "--no-reload", unit), err) < 0)
        return -1;
    if (rf_run_service(runner, RF_ARGV("systemctl", "enable", "--quiet", unit, instance ? "--no-reload" : NULL), err) <
        0)
        return -1;
    return rf_run_service(runner, RF_ARGV("systemctl", "restart", unit), err);
}

int rf_service_apply(const struct rf_service *service, const char *root, rf_runner *runner, rf_error **err)
{
    rf_autofree char *pending = pending_marker(service);
    if (rf_service_applied(service, root, runner))
        return 0;
    if (rf_config_file_set(root, pending, "", 0600, err) < 0)
        return -1;
    for (size_t i = 0; i < service->count; i++)
        if (rf_config_file_set(root, service->files[i].path, service->files[i].text, 0644, err) < 0)
            return -1;
    return activate(service->unit, runner, err) < 0 ? -1 : rf_config_file_set(root, pending, NULL, 0, err);
}
