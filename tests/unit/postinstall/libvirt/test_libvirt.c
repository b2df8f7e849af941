/* SPDX-License-Identifier: GPL-3.0-or-later */
#include "postinstall/libvirt/libvirt.h"
#include "tests/unit/unit.h"

#include <dlfcn.h>

static virConnectPtr *dead(void)
{
    static virConnectPtr connection;
    return &connection;
}

/* Stands before the library's own, which asks the daemon. (virConnectIsAlive doesn't: it says yes until a call has failed.) */
int virConnectGetLibVersion(virConnectPtr connection, unsigned long *ret_version)
{
    int (*real)(virConnectPtr, unsigned long *);
    *(void **)&real = dlsym(RTLD_NEXT, "virConnectGetLibVersion");
    return connection == *dead() ? -1 : real(connection, ret_version);
}

/* libvirt's daemon is restarted by an upgrade, and one lane asks anew while another still waits for its answer. */
static void a_connection_outlives_its_daemon(void **state)
{
    (void)state;
    rf_autolibvirt rf_libvirt *libvirt = rf_libvirt_new("test:///default", 0);
    const virConnectPtr first = rf_libvirt_connect(libvirt, NULL);
    assert_ptr_equal(rf_libvirt_connect(libvirt, NULL), first);
    *dead() = first;
    assert_ptr_not_equal(rf_libvirt_connect(libvirt, NULL), first);
    rf_autofree char *uri = virConnectGetURI(first);
    assert_string_equal(uri, "test:///default");
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(a_connection_outlives_its_daemon),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
