/* SPDX-License-Identifier: GPL-3.0-or-later */
/* render PROFILE ROOT [MEMBER]: writes what `apply` would for the firewall, BIRD and the public guests below ROOT.
 * render ROOT: puts the record there into effect. render --problem ROOT: prints what differs from it. */
#include "base/core/config_file.h"
#include "base/core/memory.h"
#include "postinstall/network/firewall.h"
#include "postinstall/network/isolation.h"
#include "postinstall/network/public_network.h"
#include "postinstall/network/public_step.h"
#include "postinstall/network/routing.h"

#include <stdio.h>

static const char cluster_facts[] = "{\"cluster\": {\"id\": \"musterkunde-n1\", \"leader\": \"musterkunde-n1\", "
                                    "\"members\": {\"musterkunde-n1\": {\"index\": 1}, "
                                    "\"musterkunde-n2\": {\"index\": 2}}}}";

static int write_files(const rf_node_model *model, rf_error **err)
{
    rf_autofree char *node = rf_firewall_text(model), *guests = rf_isolation_text(model);
    rf_autoservice struct rf_service bird = model->cluster ? rf_routing_bird(model) : (struct rf_service){0};
    rf_autojson json_t *wanted = rf_public_record(model);
    const struct rf_record record = rf_record(model->root, RF_REC_PUBLIC, NULL);
    if (rf_config_file_set(model->root, RF_FIREWALL_FILE, node, 0644, err) < 0 ||
        rf_config_file_set(model->root, RF_ISOLATION_FILE, guests, 0644, err) < 0 ||
        rf_config_file_set(model->root, RF_BIRD_FILE, bird.count ? bird.files[0].text : NULL, 0644, err) < 0)
        return -1;
    return wanted ? rf_record_save(record, wanted, err) : rf_record_remove(record, err);
}

static int render(const char *path, const char *root, const char *member, rf_error **err)
{
    rf_autoproblems rf_problems problems = {0};
    rf_autoprofile rf_profile *profile = NULL;
    rf_autojson json_t *facts = member ? json_loads(cluster_facts, 0, NULL) : NULL;
    if (rf_profile_load(path, &profile, &problems, err) < 0)
        return -1;
    rf_autonodemodel rf_node_model *model =
        profile ? rf_node_model_new(profile, facts, &(struct rf_node_options){.root = root}, &problems) : NULL;
    rf_autofree char *text = rf_problems_text(&problems);
    if (!model)
        return rf_fail(err, RF_BAD_PROFILE, "%s", text);
    if (member)
        model->cluster->self = &model->cluster->members[atoi(member) - 1];
    return write_files(model, err);
}

int main(int argc, char **argv)
{
    rf_autoerror rf_error *error = NULL;
    rf_autorunner rf_runner *runner = rf_runner_real();
    if (argc == 3 && rf_same(argv[1], "--problem")) {
        rf_autofree char *problem = rf_public_network_problem(argv[2], runner);
        return fputs(problem ?: "", stdout) < 0;
    }
    if ((argc == 2 ? rf_public_network_sync(argv[1], runner, &error) : render(argv[1], argv[2], argv[3], &error)) == 0)
        return 0;
    rf_autofree char *text = rf_error_text(error);
    fprintf(stderr, "%s\n", text);
    return 1;
}
