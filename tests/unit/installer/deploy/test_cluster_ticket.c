/* SPDX-License-Identifier: GPL-3.0-or-later */
/* A cluster ticket's way from the ISO to the installed node. */
#include "image/medium/region.h"
#include "postinstall/cluster/keys.h"
#include "postinstall/cluster/ticket.h"
#include "tests/unit/image/iso.h"
#include "tests/unit/installer/deploy.h"

static char *ticket_for(const char *node)
{
    rf_autofree char *seed = rf_key_seed_new(), *key = rf_key_public(seed);
    return rf_ticket_text(&(struct rf_ticket){"first", node, "first", "192.0.2.1", key, seed, 1, NULL});
}

static void an_iso_with_a_ticket_is_private(void **state)
{
    FIXTURE(self, true);
    rf_autofree char *ticket = ticket_for("second");
    const struct rf_customize_options options = {.iso = self.iso, .profile_url = "https://h/", .ticket_text = ticket};
    size_t size;
    assert_int_equal(chmod(self.iso, 0644), 0);
    assert_int_equal(rf_image_customize(&options, NULL), 0);
    assert_int_equal(unit_mode(self.iso), 0600);
    rf_autofree char *iso = read_iso(&self, &size);
    assert_non_null(memmem(iso, size, ticket, strlen(ticket)));
    rf_autojson json_t *json = NULL;
    assert_int_equal(rf_image_inspect_json(&(struct rf_inspect_options){.iso = self.iso}, &json, NULL), 0);
    rf_autofree char *all = rf_json_text(json), *text = rf_image_inspect_text(json);
    assert_null(strstr(all, "RICHTFEST-TICKET"));
    assert_non_null(strstr(text, "contains a cluster ticket"));
}

static void put_ticket(const struct deployed *self, char *ticket)
{
    rf_autofree char *bytes = NULL;
    assert_int_equal(rf_region_format(&(struct rf_region){.ticket = ticket}, &bytes, NULL), 0);
    deployed_put(self, "medium" RF_REGION_FILE, bytes);
}

static void the_installer_refuses_a_foreign_ticket_and_stores_its_own(void **state)
{
    DEPLOYED(self, rf_runner_real());
    rf_autofree char *foreign = ticket_for("other"), *own = ticket_for(self.profile->node.id);
    rf_error *error = NULL;
    put_ticket(&self, foreign);
    assert_int_equal(deployed_apply(&self, &rf_step_medium, &error), -1);
    assert_error_has(error, "the ticket is for node other");
    put_ticket(&self, own);
    assert_int_equal(deployed_apply(&self, &rf_step_medium, &error), -1);
    assert_error_has(error, "cluster.id is not set");

    self.profile->cluster.id = rf_strdup("first");
    deployed_put(&self, "target/system/roots/1/etc/machine-id", "");
    assert_int_equal(deployed_apply(&self, &rf_step_state, NULL), 0);
    rf_autofree char *stored = deployed_read(&self, "target/system/state/cluster-ticket");
    assert_string_equal(stored, own);
    assert_int_equal(deployed_mode(&self, "target/system/state/cluster-ticket"), 0600);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(an_iso_with_a_ticket_is_private),
        cmocka_unit_test(the_installer_refuses_a_foreign_ticket_and_stores_its_own),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
