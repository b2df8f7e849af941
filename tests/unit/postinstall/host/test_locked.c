/* SPDX-License-Identifier: GPL-3.0-or-later */
/* A node whose secrets are behind a lock (base/core/private.h): none of them may be taken for one that was never made. */
#include "base/core/paths.h"
#include "postinstall/host/locked.h"
#include "postinstall/network/proxy.h"
#include "postinstall/network/vpn.h"
#include "postinstall/node/facts.h"
#include "postinstall/node/status.h"
#include "postinstall/plan.h"
#include "postinstall/secrets/ca.h"
#include "postinstall/secrets/secret.h"
#include "tests/unit/postinstall/fixture.h"

#include <dirent.h>

static struct rf_peer peers[] = {{.name = (char *)"laptop-anna"}};

static void open_locked(struct fixture *fixture)
{
    static const char *const links[] = {RF_STATE_GUESTS, RF_STATE_CA, RF_STATE_VPN, RF_PROXY_STATE};
    rf_autofree char *passwd = rf_format("systemd-network:x:%u:%u::/:/bin/sh\ncaddy:x:%u:%u::/:/bin/sh\n", getuid(),
                                         getgid(), getuid(), getgid());
    fixture_open_with(fixture, fixture_company, NULL, rf_runner_dry());
    fixture_write(fixture, "/etc/passwd", passwd, 0644);
    fixture_write(fixture, "/etc/systemd/network/keep", "", 0644);
    rf_autofree char *private = rf_format("%s" RF_STATE_PRIVATE, fixture->root);
    assert_int_equal(rf_make_dirs(private, 0755, NULL), 0);
    for (size_t i = 0; i < RF_COUNT(links); i++) {
        rf_autofree char *link = rf_format("%s%s", fixture->root, links[i]),
                         *target = rf_format("private%s", strrchr(links[i], '/'));
        assert_int_equal(symlink(target, link), 0);
    }
    fixture->profile->access.vpn.peers = peers;
    fixture->profile->access.vpn.peers_count = 1;
}

static void close_locked(struct fixture *fixture)
{
    fixture->profile->access.vpn.peers = NULL;
    fixture->profile->access.vpn.peers_count = 0;
    fixture_close(fixture);
}

static void the_run_stops_before_them(void **state)
{
    (void)state;
    struct fixture fixture;
    rf_error *error = NULL;
    open_locked(&fixture);
    const struct rf_node_options options = {.root = fixture.root, .uri = "test:///default"};
    rf_autojson json_t *facts = rf_node_facts(&options);
    rf_autoplan rf_plan *plan = rf_plan_new();
    rf_autofree char *ids = NULL;
    rf_node_plan_add(fixture.model, facts, plan);
    for (size_t i = 0; i < plan->count; i++)
        rf_append(&ids, "%s ", plan->steps[i].id);
    assert_string_equal(ids, "sshd admin/jiku password/jiku hostname timezone locked ");
    const struct rf_step *last = &plan->steps[plan->count - 1];
    assert_int_equal(last->ops->probe(&fixture.env, last->arg, NULL), RF_PROBE_TODO);
    assert_int_equal(last->ops->apply(&fixture.env, last->arg, &error), -1);
    assert_error_has(error, "`richtfest unlock` unlocks and mounts it");
    close_locked(&fixture);
}

/* Whoever comes there all the same: a link that leads nowhere is no empty folder. */
static void nothing_can_be_made_there(void **state)
{
    (void)state;
    struct fixture fixture;
    open_locked(&fixture);
    const struct {
        const struct rf_step_ops *ops;
        const void *arg;
    } makers[] = {{&rf_step_ca, fixture.model},
                  {&rf_step_vpn, fixture.model},
                  {&rf_step_proxy, fixture.model},
                  {&rf_step_secret, &fixture.model->guests[0]}};
    for (size_t i = 0; i < RF_COUNT(makers); i++)
        if (makers[i].ops->apply(&fixture.env, makers[i].arg, NULL) == 0)
            fail_msg("%s has made something", makers[i].ops->name);
    rf_autofree char *private = rf_format("%s" RF_STATE_PRIVATE, fixture.root);
    assert_int_equal(rmdir(private), 0); /* it is empty still */
    close_locked(&fixture);
}

static void status_guesses_nothing(void **state)
{
    (void)state;
    struct fixture fixture;
    open_locked(&fixture);
    const struct rf_node_options options = {.recipes_dir = RECIPES, .root = fixture.root, .uri = "test:///default"};
    rf_autojson json_t *status = rf_node_status_json(fixture.profile, &options, NULL);
    rf_autofree char *text = rf_node_status_text(status);
    assert_non_null(strstr(text, "dc1          active-directory   locked       -               unhealthy    -\n  "
                                 "waiting for the encrypted disks to be unlocked\n"));
    close_locked(&fixture);
}

int main(void)
{
    const struct CMUnitTest tests[] = {cmocka_unit_test(the_run_stops_before_them),
                                       cmocka_unit_test(nothing_can_be_made_there),
                                       cmocka_unit_test(status_guesses_nothing)};
    return cmocka_run_group_tests(tests, NULL, NULL);
}
