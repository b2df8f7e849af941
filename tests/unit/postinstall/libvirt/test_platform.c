/* SPDX-License-Identifier: GPL-3.0-or-later */
#include "postinstall/libvirt/domain_xml.h"
#include "postinstall/libvirt/platform.h"
#include "tests/unit/postinstall/fixture.h"

#define CPU "<cpu><model>EPYC</model><vendor>AMD</vendor><feature policy='disable' name='sha-ni'/></cpu>"

static char *domain_text(const struct rf_node_guest *guest)
{
    rf_autoxml xmlDoc *document = rf_domain_xml(guest, false);
    return rf_xml_text(document);
}

/* The first guest's definition on member n1, if `node` is in a group of `type`. */
static char *as_member(const struct fixture *fixture, const char *node, const char *type)
{
    rf_autojson json_t *shared = json_pack("{s:{s:{s:{s:s,s:s,s:s,s:{s:s}}}}}", "settings", "platforms", "group",
                                           "type", type, "machine", "pc-q35-10.0", "cpu", CPU, "nodes", node, "digest");
    rf_cluster cluster = {.self = &(struct rf_cluster_member){.id = "n1"}, .shared = shared};
    fixture->model->cluster = &cluster;
    char *text = domain_text(&fixture->model->guests[0]);
    fixture->model->cluster = NULL;
    return text;
}

static void a_member_defines_guests_with_the_baseline_of_its_group(void **state)
{
    (void)state;
    struct fixture fixture;
    fixture_open(&fixture, NULL, rf_runner_dry());
    fixture.model->guests[0].cores = 2;
    rf_autofree char *text = as_member(&fixture, "n1", "kvm");
    assert_non_null(strstr(text, "machine=\"pc-q35-10.0\""));
    assert_non_null(strstr(text, "  <cpu mode=\"custom\" match=\"exact\" check=\"none\">\n"
                                 "    <model fallback=\"forbid\">EPYC</model>\n"
                                 "    <vendor>AMD</vendor>\n"
                                 "    <feature policy=\"disable\" name=\"sha-ni\"/>\n"
                                 "    <topology sockets=\"1\" cores=\"2\" threads=\"1\"/>\n"));
    fixture_close(&fixture);
}

static void other_guests_keep_their_definition_and_digest(void **state)
{
    (void)state;
    struct fixture fixture;
    fixture_open(&fixture, NULL, rf_runner_dry());
    rf_autofree char *standalone = domain_text(&fixture.model->guests[0]);
    rf_autofree char *unrecorded = as_member(&fixture, "n2", "kvm"), *emulated = as_member(&fixture, "n1", "qemu");
    assert_string_equal(unrecorded, standalone);
    assert_string_equal(emulated, standalone);
    fixture_close(&fixture);
}

static void groups_differ_by_accelerator_and_vendor(void **state)
{
    (void)state;
    rf_autojson json_t *platform = json_pack("{s:s,s:s}", "type", "kvm", "cpu", CPU);
    rf_autofree char *group = rf_platform_group(platform);
    assert_string_equal(group, "kvm-AMD");
}

#define DOMAIN(type, cpu) "<domain type='" type "'><os><type machine='pc-q35-11.0'/></os>" cpu "</domain>"
#define CUSTOM(vendor) "<cpu mode='custom'><model>own</model><vendor>" vendor "</vendor><topology cores='4'/></cpu>"

/* NULL if the domain is left alone on an AMD node with KVM. */
static char *fitted(const char *xml, bool machine_known)
{
    rf_autojson json_t *host = json_pack("{s:s,s:s,s:s}", "type", "kvm", "machine", "pc-q35-10.0", "cpu", CPU);
    rf_autoxml xmlDoc *document = rf_xml_parse("domain", xml, NULL);
    return rf_platform_fit(rf_xml_root(document), host, machine_known) ? rf_xml_text(document) : NULL;
}

static void a_definition_is_fitted_only_where_this_node_cannot_run_it(void **state)
{
    (void)state;
    assert_null(fitted(DOMAIN("kvm", CUSTOM("AMD")), true));
    assert_null(fitted(DOMAIN("kvm", "<cpu mode='host-passthrough'/>"), true));
    rf_autofree char *intel = fitted(DOMAIN("kvm", CUSTOM("Intel")), true);
    assert_true(strstr(intel, ">EPYC<") && strstr(intel, "cores=\"4\"") && strstr(intel, "pc-q35-11.0"));
    assert_null(strstr(intel, "Intel"));
    rf_autofree char *emulated = fitted(DOMAIN("qemu", "<cpu mode='maximum'/>"), true);
    assert_true(strstr(emulated, "type=\"kvm\"") && !strstr(emulated, "maximum"));
    rf_autofree char *newer = fitted(DOMAIN("kvm", CUSTOM("AMD")), false);
    assert_true(strstr(newer, "pc-q35-10.0") && strstr(newer, ">own<"));
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(a_member_defines_guests_with_the_baseline_of_its_group),
        cmocka_unit_test(other_guests_keep_their_definition_and_digest),
        cmocka_unit_test(groups_differ_by_accelerator_and_vendor),
        cmocka_unit_test(a_definition_is_fitted_only_where_this_node_cannot_run_it),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
