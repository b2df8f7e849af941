/* SPDX-License-Identifier: GPL-3.0-or-later */
#include "installer/run/inputs.h"

#include "base/core/file.h"
#include "base/core/kvm.h"
#include "base/core/memory.h"
#include "base/core/paths.h"
#include "base/run/command.h"
#include "installer/run/deprecated.h"
#include "installer/run/live_network.h"
#include "postinstall/catalog/compose_stack.h"
#include "postinstall/catalog/recipe.h"
#include "postinstall/node/facts.h"
#include "postinstall/secrets/handover.h"
#include "profiles/yaml/yaml.h"

#include <string.h>

/* What the schema can't know: recipes and who can read what is handed over. */
static void check_beyond_schema(rf_profile *profile, rf_problems *problems)
{
    rf_guests_review(profile, rf_recipes_dir(), problems, &profile->deprecated);
    if (!problems->count)
        rf_stacks_review(profile, rf_recipes_dir());
    rf_handover_check(profile, problems);
    rf_deprecated_refuse(profile, problems);
}

int rf_read_profile(const char *path, rf_profile **ret_profile, rf_problems *problems, rf_error **err)
{
    rf_autoprofile rf_profile *profile = NULL;
    if (rf_profile_load(path, &profile, problems, err) < 0)
        return -1;
    if (profile)
        check_beyond_schema(profile, problems);
    if (problems->count == 0)
        *ret_profile = RF_STEAL(profile);
    return 0;
}

rf_profile *rf_check_profile(const char *name, const char *text, size_t size, rf_problems *problems)
{
    rf_autoprofile rf_profile *profile = rf_profile_parse(name, text, size, problems);
    if (profile)
        check_beyond_schema(profile, problems);
    return problems->count == 0 ? RF_STEAL(profile) : NULL;
}

void rf_check_example_key(const rf_profile *profile, rf_problems *problems)
{
    const struct rf_admin *admin = rf_profile_example_admin(profile);
    if (admin)
        rf_profile_problem(
            profile, problems, "node.admins",
            "%s still has the example key, for which no private key exists; replace it with your own public key",
            admin->name);
}

char *rf_report_url(const char *text, size_t size)
{
    rf_autoproblems rf_problems ignored = {0};
    rf_autonode rf_node *root = rf_yaml_read("", text, size, &ignored);
    const rf_node *report = root ? rf_node_child(root, "report") : NULL;
    const rf_node *url = report ? rf_node_child(report, "url") : NULL;
    bool usable = url && url->kind == RF_NODE_TEXT && strncmp(url->text, "http", 4) == 0;
    return usable ? rf_strdup(url->text) : NULL;
}

/* Whether a machine can run guests shows only when its processor's module is there. The live system's udev leaves it out, and
 * a node's may be late. Where it does not load, the inventory says why. */
static void load_kvm(void)
{
    rf_autorunner rf_runner *runner = rf_runner_real();
    const char *module = rf_kvm_module("");
    if (module)
        rf_run_argv(runner, RF_ARGV("modprobe", "--quiet", module), NULL);
}

int rf_read_machine(const char *path, rf_machine **ret_machine, rf_error **err)
{
    rf_automachine rf_machine *machine = NULL;
    if (path)
        return rf_machine_load(path, ret_machine, err);
    if (geteuid() == 0)
        load_kvm();
    if (rf_machine_probe("", &machine, err) < 0)
        return -1;
    machine->network = rf_network_inventory();
    if (machine->environment == RF_ENV_NODE && !machine->node)
        machine->node = rf_node_facts(NULL);
    *ret_machine = RF_STEAL(machine);
    return 0;
}

rf_profile *rf_check_profile_file(const char *path, const char *text, rf_problems *problems)
{
    rf_autoprofile rf_profile *profile = rf_profile_parse_file(path, text, strlen(text), problems);
    if (profile)
        check_beyond_schema(profile, problems);
    return problems->count == 0 ? RF_STEAL(profile) : NULL;
}
