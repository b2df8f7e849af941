/* SPDX-License-Identifier: GPL-3.0-or-later */
#include "postinstall/network/custom_rules.h"

#include "base/core/file.h"
#include "base/core/listing.h"
#include "base/core/memory.h"
#include "postinstall/network/firewall.h"

#include <fnmatch.h>

bool rf_custom_rules_exist(const char *root)
{
    rf_autofree char *path = rf_format("%s" RF_RULESETS_DIR, root);
    for (rf_autolisting entry = rf_list_directory(path); rf_listing_next(&entry);)
        if (fnmatch("*.nft", entry.name, FNM_PERIOD) == 0 && fnmatch("richtfest-*", entry.name, 0) != 0)
            return true;
    return false;
}

static int check(struct rf_step_env *env, const void *arg, rf_error **err)
{
    rf_autofree char *path = rf_node_path(arg, "%s", RF_FIREWALL_FILE);
    if (rf_run_argv(env->runner, RF_ARGV(RF_FIREWALL_LOADER, "--check", path), err) < 0)
        return rf_wrap(err,
                       "a file in " RF_RULESETS_DIR
                       " is not loaded; correct it, then run `systemctl reload nftables` and `richtfest apply --node`");
    return 0;
}

static enum rf_probe probe(struct rf_step_env *env, const void *arg, rf_error **err)
{
    (void)err;
    return check(env, arg, NULL) == 0 ? RF_PROBE_DONE : RF_PROBE_TODO;
}

const struct rf_step_ops rf_step_custom_rules = {"custom-rules", probe, check, NULL};
