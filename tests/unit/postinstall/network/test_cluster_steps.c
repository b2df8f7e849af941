/* SPDX-License-Identifier: GPL-3.0-or-later */
/* The network configuration of a two-node cluster. tests/network/test_mesh.py loads these golden files. */
#include "postinstall/network/cluster_steps.h"
#include "postinstall/network/firewall.h"
#include "postinstall/network/isolation.h"
#include "postinstall/network/mesh.h"
#include "postinstall/network/routing.h"
#include "tests/unit/postinstall/fixture.h"

static const char sections[] = "access: {vpn: {peers: [{name: laptop}]}}\n"
                               "cluster:\n"
                               "  id: musterkunde-n1\n"
                               "  nodes:\n"
                               "    - {id: musterkunde-n1, endpoint: 192.0.2.1}\n"
                               "    - {id: musterkunde-n2, endpoint: 198.51.100.2}\n";

/* The private keys are 32 bytes of 8 and of 16. */
static const char facts_text[] =
    "{\"cluster\": {\"id\": \"musterkunde-n1\", \"leader\": \"musterkunde-n1\", \"members\": {"
    "\"musterkunde-n1\": {\"index\": 1, \"mesh_key\": \"MdSras7slhE3kXA3k25gcW+sVzr+lNnahKgCBEjfwRI=\"},"
    "\"musterkunde-n2\": {\"index\": 2, \"mesh_key\": \"eB+quQhDAVDazN1vnWxQhuNPc6k+u6onF2XlA27fxRk=\"}}}}";

static void open_member(struct fixture *fixture, unsigned index)
{
    rf_autofree char *text = rf_format("%s%s", fixture_company, sections);
    rf_autojson json_t *facts = json_loads(facts_text, 0, NULL);
    fixture_open_with(fixture, text, facts, rf_runner_dry());
    fixture->model->cluster->self = &fixture->model->cluster->members[index - 1];
}

static void each_node_has_its_own_tunnel_and_routing(void **state)
{
    (void)state;
    for (unsigned index = 1; index <= 2; index++) {
        struct fixture fixture;
        open_member(&fixture, index);
        const struct rf_mesh mesh = rf_mesh_of(fixture.profile, fixture.model->cluster);
        rf_autoservice struct rf_service tunnel = rf_mesh_tunnel(&mesh, rf_mesh_peer(&mesh, 3 - index)),
                                         bird = rf_routing_bird(fixture.model);
        rf_autofree char *tunnel_name = rf_format("cluster-n%u-tunnel.conf", index),
                         *bird_name = rf_format("cluster-n%u-bird.conf", index);
        assert_golden(tunnel_name, tunnel.files[0].text);
        assert_golden(bird_name, bird.files[0].text);
        assert_null(rf_mesh_peer(&mesh, index));
        fixture_close(&fixture);
    }
}

static void each_node_has_its_own_firewall(void **state)
{
    (void)state;
    for (unsigned index = 1; index <= 2; index++) {
        struct fixture fixture;
        open_member(&fixture, index);
        rf_autofree char *node = rf_firewall_text(fixture.model), *guests = rf_isolation_text(fixture.model);
        rf_autofree char *name = rf_format("cluster-n%u-guests.nft", index);
        assert_golden("cluster-nftables.conf", node);
        assert_golden(name, guests);
        fixture_close(&fixture);
    }
}

static void a_revoked_member_gets_no_tunnel(void **state)
{
    (void)state;
    struct fixture fixture;
    open_member(&fixture, 1);
    fixture.model->cluster->members[1].mesh_key = NULL;
    const struct rf_mesh mesh = rf_mesh_of(fixture.profile, fixture.model->cluster);
    assert_null(rf_mesh_peer(&mesh, 2));
    fixture_write(&fixture, RF_MESH_DIR "rfm-2.conf", "the former tunnel", 0644);
    assert_int_equal(rf_mesh_apply(&mesh, fixture.runner, NULL), 0);
    assert_null(fixture_read(&fixture, RF_MESH_DIR "rfm-2.conf"));
    fixture_close(&fixture);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(each_node_has_its_own_tunnel_and_routing),
        cmocka_unit_test(each_node_has_its_own_firewall),
        cmocka_unit_test(a_revoked_member_gets_no_tunnel),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
