/* SPDX-License-Identifier: GPL-3.0-or-later */
#include "base/core/units.h"
#include "postinstall/libvirt/domain.h"
#include "postinstall/libvirt/retire.h"
#include "postinstall/node/facts.h"
#include "tests/unit/postinstall/fixture.h"
#include "tests/unit/postinstall/libvirt_faults.h"

#include <fcntl.h>
#include <pthread.h>
#include <sys/stat.h>

#define ONE "  - {name: dc1, recipe: active-directory, settings: {realm: A.B}}\n"

/* A domain of libvirt's mock that carries our mark. */
static virDomainPtr define(virConnectPtr connection, const char *name)
{
    rf_autofree char *xml =
        rf_format("<domain type='test'><name>%s</name><memory>1024</memory><os><type>hvm</type></os>"
                  "<metadata><r:guest xmlns:r='urn:richtfest:guest:1' digest='x'/></metadata></domain>",
                  name);
    virDomainPtr domain = virDomainDefineXML(connection, xml);
    assert_non_null(domain);
    return domain;
}

static void it_is_shut_down_and_kept(void **state)
{
    (void)state;
    struct fixture fixture;
    rf_error *error = NULL;
    rf_autojson json_t *facts =
        json_pack("{s:{s:{s:s},s:{s:s},s:{}}}", "guests", "old", "digest", "x", "dc1", "digest", "x", "by-hand");
    fixture_open_with(&fixture, ONE, facts, rf_runner_dry());
    assert_int_equal(fixture.model->retired_count, 1); /* neither the profile's guest nor somebody else's domain */
    const struct rf_node_retired *retired = &fixture.model->retired[0];
    assert_string_equal(retired->name, "old");
    assert_int_equal(rf_step_retire.probe(&fixture.env, retired, &error), RF_PROBE_DONE); /* it is not there at all */
    virConnectPtr connection = rf_libvirt_connect(fixture.model->libvirt, &error);
    rf_autodomain virDomainPtr domain = define(connection, "old");
    assert_true(rf_domain_ours(domain));
    assert_int_equal(virDomainCreate(domain), 0);
    assert_int_equal(virDomainSetAutostart(domain, 1), 0);
    assert_int_equal(rf_step_retire.probe(&fixture.env, retired, &error), RF_PROBE_TODO);
    assert_int_equal(rf_step_retire.apply(&fixture.env, retired, &error), 0);
    assert_int_equal(rf_step_retire.probe(&fixture.env, retired, &error), RF_PROBE_DONE);
    assert_int_equal(virDomainIsActive(domain), 0); /* and it is still defined */
    virDomainUndefine(domain);
    fixture_close(&fixture);
}

static bool counts_as_shut(const struct fixture *fixture, const char *name)
{
    const struct rf_node_options options = {.root = fixture->root, .uri = "test:///default"};
    rf_autojson json_t *facts = rf_node_facts(&options);
    return json_is_true(json_object_get(json_object_get(json_object_get(facts, "guests"), name), "shut"));
}

/* What a person shut down the service's runs leave off: not this one, when it is in the profile again. */
static void that_it_was_the_node_is_known(void **state)
{
    (void)state;
    struct fixture fixture;
    fixture_open_with(&fixture, ONE, NULL, rf_runner_dry());
    const struct rf_node_retired retired = {fixture.model, (char *)"dc1"};
    const struct rf_node_guest *guest = &fixture.model->guests[0];
    rf_autofree char *mark = rf_node_path(guest->node, RF_STATE_GUESTS "/%s/%s", guest->asked->name, "retired");
    rf_autodomain virDomainPtr domain = define(rf_libvirt_connect(fixture.model->libvirt, NULL), "dc1");
    assert_int_equal(virDomainCreate(domain), 0);
    assert_int_equal(rf_step_retire.apply(&fixture.env, &retired, NULL), 0);
    assert_false(counts_as_shut(&fixture, "dc1"));
    assert_int_equal(rf_step_start.apply(&fixture.env, guest, NULL), 0);
    assert_false(rf_exists(mark));
    assert_int_equal(virDomainShutdown(domain), 0);
    assert_int_equal(rf_step_retire.apply(&fixture.env, &retired, NULL), 0); /* off already */
    assert_true(counts_as_shut(&fixture, "dc1"));
    virDomainUndefine(domain);
    fixture_close(&fixture);
}

static bool *takes_its_time(void)
{
    static bool wished;
    return &wished;
}

/* Stands before the library's own. A guest that takes its time is told, and libvirt goes away before it is off. */
int virDomainShutdown(virDomainPtr domain)
{
    int (*real)(virDomainPtr);
    *(void **)&real = dlsym(RTLD_NEXT, "virDomainShutdown");
    faults()->active = faults()->state = *takes_its_time();
    return *takes_its_time() ? 0 : real(domain);
}

/* dc1 has left the profile and was told to shut down; that run has ended, dc1 is in the profile again, and not yet off. */
static virDomainPtr open_shutting_down(struct fixture *fixture)
{
    fixture_open_with(fixture, ONE, NULL, rf_runner_dry());
    const struct rf_node_retired retired = {fixture->model, (char *)"dc1"};
    virDomainPtr domain = define(rf_libvirt_connect(fixture->model->libvirt, NULL), "dc1");
    assert_int_equal(virDomainCreate(domain), 0);
    *takes_its_time() = true;
    assert_int_equal(rf_step_retire.apply(&fixture->env, &retired, NULL), -1);
    *takes_its_time() = false;
    *faults() = (struct faults){0};
    assert_int_equal(virDomainIsActive(domain), 1);
    return domain;
}

static void close_running(struct fixture *fixture, virDomainPtr domain)
{
    rf_autofree char *mark = rf_node_path(fixture->model->guests[0].node, RF_STATE_GUESTS "/%s/%s",
                                          fixture->model->guests[0].asked->name, "retired");
    assert_int_equal(virDomainIsActive(domain), 1);
    assert_int_equal(rf_step_start.probe(&fixture->env, &fixture->model->guests[0], NULL), RF_PROBE_DONE);
    assert_false(rf_exists(mark)); /* the service would start it again after a person has shut it down */
    virDomainDestroy(domain);
    virDomainUndefine(domain);
    fixture_close(fixture);
}

static void *end_soon(void *domain)
{
    usleep(300000);
    virDomainDestroy(domain);
    return NULL;
}

/* It went off behind the start, the run failed, and it stayed off. */
static void one_that_comes_back_while_it_shuts_down_is_started_again(void **state)
{
    (void)state;
    struct fixture fixture;
    pthread_t thread;
    rf_autodomain virDomainPtr domain = open_shutting_down(&fixture);
    const unsigned before = virDomainGetID(domain);
    const struct rf_node_guest *guest = &fixture.model->guests[0];
    assert_int_equal(rf_step_start.probe(&fixture.env, guest, NULL), RF_PROBE_TODO);
    assert_int_equal(pthread_create(&thread, NULL, end_soon, domain), 0);
    assert_int_equal(rf_step_start.apply(&fixture.env, guest, NULL), 0);
    pthread_join(thread, NULL);
    rf_autodomain virDomainPtr now = virDomainLookupByName(rf_libvirt_connect(fixture.model->libvirt, NULL), "dc1");
    assert_int_not_equal(virDomainGetID(now), before);
    close_running(&fixture, now);
}

static void one_that_did_not_heed_the_call_runs_on(void **state)
{
    (void)state;
    struct fixture fixture;
    rf_autodomain virDomainPtr domain = open_shutting_down(&fixture);
    const struct rf_node_guest *guest = &fixture.model->guests[0];
    rf_autofree char *mark = rf_node_path(guest->node, RF_STATE_GUESTS "/%s/%s", guest->asked->name, "retired");
    const struct timespec long_ago[2] = {0};
    assert_int_equal(utimensat(AT_FDCWD, mark, long_ago, 0), 0);
    const double before = rf_now();
    assert_int_equal(rf_step_start.apply(&fixture.env, guest, NULL), 0);
    assert_true(rf_now() - before < 10);
    close_running(&fixture, domain);
}

/* It was the machine before this one that was told to shut down. */
static void one_that_a_person_has_started_since_is_not_waited_for(void **state)
{
    (void)state;
    struct fixture fixture;
    rf_autodomain virDomainPtr domain = open_shutting_down(&fixture);
    assert_int_equal(virDomainDestroy(domain), 0);
    assert_int_equal(virDomainCreate(domain), 0);
    const double before = rf_now();
    assert_int_equal(rf_step_start.apply(&fixture.env, &fixture.model->guests[0], NULL), 0);
    assert_true(rf_now() - before < 10);
    close_running(&fixture, domain);
}

static void a_domain_of_somebody_else_is_not_ours(void **state)
{
    (void)state;
    struct fixture fixture;
    fixture_open_with(&fixture, ONE, NULL, rf_runner_dry());
    virConnectPtr connection = rf_libvirt_connect(fixture.model->libvirt, NULL);
    rf_autodomain virDomainPtr domain = virDomainLookupByName(connection, "test"); /* the mock's own */
    assert_false(rf_domain_ours(domain));
    fixture_close(&fixture);
}

/* Taken for absent or shut off it would count as retired, and start with the node again. */
static void what_libvirt_cannot_say_is_an_error(void **state)
{
    (void)state;
    static const struct faults kinds[] = {{.lookup = true}, {.active = true}};
    static const char *const words[] = {"cannot query whether guest 'old' exists",
                                        "cannot query whether old is running"};
    struct fixture fixture;
    rf_error *error = NULL;
    rf_autojson json_t *facts = json_pack("{s:{s:{s:s}}}", "guests", "old", "digest", "x");
    fixture_open_with(&fixture, ONE, facts, rf_runner_dry());
    const struct rf_node_retired *retired = &fixture.model->retired[0];
    rf_autodomain virDomainPtr domain = define(rf_libvirt_connect(fixture.model->libvirt, NULL), "old");
    assert_int_equal(virDomainCreate(domain), 0);
    for (size_t i = 0; i < RF_COUNT(kinds); i++) {
        *faults() = kinds[i];
        assert_int_equal(rf_step_retire.probe(&fixture.env, retired, &error), RF_PROBE_ERROR);
        assert_error_has(error, words[i]);
        assert_int_equal(rf_step_retire.apply(&fixture.env, retired, &error), -1);
        assert_error_has(error, words[i]);
    }
    *faults() = (struct faults){0};
    assert_int_equal(virDomainIsActive(domain), 1);
    virDomainDestroy(domain);
    virDomainUndefine(domain);
    fixture_close(&fixture);
}

static void one_that_was_deleted_meanwhile_is_no_error(void **state)
{
    (void)state;
    struct fixture fixture;
    rf_autojson json_t *facts = json_pack("{s:{s:{s:s}}}", "guests", "old", "digest", "x");
    fixture_open_with(&fixture, ONE, facts, rf_runner_dry());
    assert_int_equal(rf_step_retire.apply(&fixture.env, &fixture.model->retired[0], NULL), 0);
    fixture_close(&fixture);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(it_is_shut_down_and_kept),
        cmocka_unit_test(that_it_was_the_node_is_known),
        cmocka_unit_test(one_that_comes_back_while_it_shuts_down_is_started_again),
        cmocka_unit_test(one_that_did_not_heed_the_call_runs_on),
        cmocka_unit_test(one_that_a_person_has_started_since_is_not_waited_for),
        cmocka_unit_test(a_domain_of_somebody_else_is_not_ours),
        cmocka_unit_test(what_libvirt_cannot_say_is_an_error),
        cmocka_unit_test(one_that_was_deleted_meanwhile_is_no_error),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
