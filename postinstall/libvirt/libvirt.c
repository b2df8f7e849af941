/* SPDX-License-Identifier: GPL-3.0-or-later */
/* One connection, shared by the steps of all lanes. */
#include "postinstall/libvirt/libvirt.h"

#include "base/core/memory.h"
#include "base/core/paths.h"
#include "postinstall/storage/pool.h"

#include <libvirt/virterror.h>
#include <pthread.h>
#include <signal.h>
#include <stdarg.h>
#include <stdio.h>
#include <string.h>

struct rf_libvirt {
    char *uri;
    unsigned patience;
    virConnectPtr connection;
    virConnectPtr *lost; /* those whose daemon is gone: another lane may be in the middle of a call by one */
    size_t lost_count;
    pthread_mutex_t lock, starting;
};

/* libvirt prints errors on stderr unless somebody takes them. */
static void quiet(void *data, virErrorPtr error)
{
    (void)data;
    (void)error;
}

rf_libvirt *rf_libvirt_new(const char *uri, unsigned patience)
{
    rf_libvirt *libvirt = rf_alloc(sizeof(*libvirt));
    libvirt->uri = rf_strdup(uri);
    libvirt->patience = patience;
    pthread_mutex_init(&libvirt->lock, NULL);
    pthread_mutex_init(&libvirt->starting, NULL);
    virSetErrorFunc(NULL, quiet);
    signal(SIGPIPE, SIG_IGN); /* libvirt writes without MSG_NOSIGNAL, and its daemon may be gone */
    return libvirt;
}

void rf_libvirt_free(rf_libvirt *libvirt)
{
    if (!libvirt)
        return;
    if (libvirt->connection)
        virConnectClose(libvirt->connection);
    for (size_t i = 0; i < libvirt->lost_count; i++)
        virConnectClose(libvirt->lost[i]);
    free(libvirt->lost);
    pthread_mutex_destroy(&libvirt->lock);
    pthread_mutex_destroy(&libvirt->starting);
    free(libvirt->uri);
    free(libvirt);
}

pthread_mutex_t *rf_libvirt_starting(rf_libvirt *libvirt)
{
    pthread_mutex_lock(&libvirt->starting);
    return &libvirt->starting;
}

static void lose(rf_libvirt *libvirt)
{
    if (libvirt->connection)
        *(virConnectPtr *)rf_array_add(&libvirt->lost, &libvirt->lost_count, sizeof(*libvirt->lost)) =
            libvirt->connection;
    libvirt->connection = NULL;
}

/* Who restarts the daemon (an upgrade of its package) tells nobody, and virConnectIsAlive says yes until a call has failed: so the daemon itself is
 * asked. */
static bool answers(virConnectPtr connection)
{
    unsigned long version;
    return connection && virConnectGetLibVersion(connection, &version) == 0;
}

static bool waits_for_volume(const rf_libvirt *libvirt)
{
    return strcmp(libvirt->uri, RF_LIBVIRT_URI) == 0 && rf_pool_unmounted("");
}

static void open_connection(rf_libvirt *libvirt)
{
    if (answers(libvirt->connection))
        return;
    lose(libvirt);
    const unsigned patience = waits_for_volume(libvirt) ? 0 : libvirt->patience;
    for (unsigned i = 0; !libvirt->connection && i <= patience; i++) {
        if (i)
            sleep(1);
        libvirt->connection = virConnectOpen(libvirt->uri);
    }
}

virConnectPtr rf_libvirt_connect(rf_libvirt *libvirt, rf_error **err)
{
    pthread_mutex_lock(&libvirt->lock);
    open_connection(libvirt);
    virConnectPtr connection = libvirt->connection;
    pthread_mutex_unlock(&libvirt->lock);
    if (!connection && waits_for_volume(libvirt))
        rf_fail(err, RF_FAILED,
                "libvirt and the guests are stopped because the images volume is not mounted at " RF_POOL_DIR
                "; they start once it is (see: systemctl status var-lib-libvirt-images.mount)");
    else if (!connection)
        rf_libvirt_fail(err, "cannot connect to libvirt at %s (see: systemctl status libvirtd)", libvirt->uri);
    return connection;
}

int rf_domain_find(virConnectPtr connection, const char *name, virDomainPtr *ret_domain, rf_error **err)
{
    *ret_domain = virDomainLookupByName(connection, name);
    if (*ret_domain)
        return 1;
    if (virGetLastErrorCode() == VIR_ERR_NO_DOMAIN)
        return 0;
    return rf_libvirt_fail(err, "cannot query whether guest '%s' exists", name);
}

int rf_domain_active(virDomainPtr domain, rf_error **err)
{
    const int active = virDomainIsActive(domain);
    if (active < 0)
        return rf_libvirt_fail(err, "cannot query whether %s is running, so nothing was changed",
                               virDomainGetName(domain));
    return active;
}

static thread_local struct {
    int code;
    char message[4096];
} saved;

void rf_libvirt_save_error(void)
{
    saved.code = virGetLastErrorCode();
    snprintf(saved.message, sizeof(saved.message), "%s", virGetLastErrorMessage() ?: "no reason given");
}

int rf_libvirt_failure_code(void)
{
    return saved.code;
}

int rf_libvirt_fail_saved(rf_error **err, const char *format, ...)
{
    va_list args;
    va_start(args, format);
    rf_autofree char *text = rf_format_list(format, args);
    va_end(args);
    return rf_fail(err, RF_FAILED, "%s: %s", text, saved.message);
}
