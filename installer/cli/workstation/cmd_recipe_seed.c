/* SPDX-License-Identifier: GPL-3.0-or-later */
/* richtfest recipe seed PROFILE GUEST: the seed as a node would write it, to boot a recipe's image without one. */
#include "base/core/file.h"
#include "base/core/json.h"
#include "base/core/memory.h"
#include "installer/cli/frame.h"
#include "postinstall/guest/enrol.h"
#include "postinstall/guest/seed.h"
#include "postinstall/network/proxy.h"
#include "postinstall/secrets/ca.h"
#include "postinstall/secrets/secret.h"

#include <errno.h>
#include <string.h>
#include <sys/stat.h>

struct options {
    const char *profile, *guest, *output, *state, *enrol, *describe;
    bool proxy;
};

/* The directory that stands for a node; one of our own is removed when it goes out of scope. */
struct place {
    char *path;
    bool ours;
};

static void leave_place(struct place *place)
{
    if (place->ours)
        rf_remove_tree(place->path, NULL);
    free(place->path);
}

static int make_place(const char *asked, struct place *place, rf_error **err)
{
    const char *base = getenv("TMPDIR");
    if (asked) {
        place->path = realpath(asked, NULL);
        return place->path ? 0 : rf_fail_errno(err, RF_FAILED, errno, "%s", asked);
    }
    place->path = rf_format("%s/richtfest-seed.XXXXXX", base ? base : "/tmp");
    place->ours = mkdtemp(place->path) != NULL;
    return place->ours ? 0 : rf_fail_errno(err, RF_FAILED, errno, "%s", place->path);
}

static int write_enrol(const struct rf_node_guest *guest, const char *path, rf_error **err)
{
    if (!guest->directory)
        return rf_fail(err, RF_USAGE, "%s has no domain controller to enrol with", guest->asked->name);
    rf_autojson json_t *secrets = rf_secret_load(guest), *request = rf_enrol_request(guest, secrets);
    rf_autosecret char *text = rf_json_text(request);
    return rf_write_file(path, text, strlen(text), 0600, err);
}

static int write_description(const struct rf_node_guest *guest, const char *path, rf_error **err)
{
    rf_autojson json_t *json =
        json_pack("{s:s,s:s,s:s*,s:s,s:s,s:i,s:I,s:I,s:b}", "name", guest->asked->name, "recipe", guest->recipe->name,
                  "image", guest->recipe->image, "uuid", guest->uuid, "mac", guest->mac, "cores", (int)guest->cores,
                  "memory", (json_int_t)guest->memory, "disk", (json_int_t)guest->disk, "uefi", guest->recipe->uefi);
    rf_autofree char *gateway = rf_subnet_node(&guest->node->subnet);
    json_object_update_new(json,
                           json_pack("{s:s,s:s,s:s,s:s,s:s*,s:s*,s:O}", "fqdn", guest->fqdn, "address", guest->address,
                                     "gateway", gateway, "subnet", guest->node->profile->network.guests.subnet, "zone",
                                     guest->zone, "directory", guest->directory ? guest->directory->asked->name : NULL,
                                     "settings", guest->settings));
    if (guest->published)
        json_object_set_new(json, "published",
                            json_pack("{s:s,s:i}", "host", guest->published, "port", (int)guest->recipe->publish.port));
    rf_autofree char *text = rf_json_text(json);
    return rf_write_file(path, text, strlen(text), 0644, err);
}

/* The node's own steps, on a directory instead of a node: what is there already is kept, as a node keeps it. */
static int make(const rf_node_model *model, const struct options *options, rf_error **err)
{
    const struct rf_node_guest *guest = rf_node_guest_named(model, options->guest);
    struct rf_step_env env = {0};
    if (!guest)
        return rf_fail(err, RF_USAGE, "the profile has no guest '%s'", options->guest);
    if (rf_step_ca.probe(&env, model, err) != RF_PROBE_DONE && rf_step_ca.apply(&env, model, err) < 0)
        return -1;
    if (rf_step_secret.apply(&env, guest, err) < 0 || rf_seed_write(guest, options->output, err) < 0)
        return -1;
    if (options->enrol && write_enrol(guest, options->enrol, err) < 0)
        return -1;
    if (options->describe && write_description(guest, options->describe, err) < 0)
        return -1;
    return options->proxy ? rf_proxy_write(model, err) : 0;
}

static int run(struct rf_call *call, rf_error **err)
{
    struct options *options = call->options;
    if (!options->output)
        return rf_wrong_words(call);
    if (options->proxy && !options->state)
        return rf_usage(call, "--proxy requires --state for its output files");
    options->profile = call->words[0];
    options->guest = call->words[1];
    rf_autoproblems rf_problems problems = {0};
    rf_autoprofile rf_profile *profile = NULL;
    RF_CLEANUP(leave_place) struct place place = {0};
    int code = rf_command_profile(call, options->profile, false, &profile);
    if (code != RF_OK)
        return code;
    if (make_place(options->state, &place, err) < 0)
        return -1;
    const struct rf_node_options where = {.root = place.path};
    rf_autonodemodel rf_node_model *model = rf_node_model_new(profile, NULL, &where, &problems);
    if (!model)
        return rf_say_problems(&problems, RF_BAD_PROFILE);
    return make(model, options, err);
}

const struct rf_subcommand rf_cmd_recipe_seed = {
    RF_COMMAND("recipe seed", "PROFILE GUEST --output FILE [--state DIR] [--enrol FILE] [--describe FILE] [--proxy]",
               run),
    .summary = "write a guest's seed, to boot its image without a node",
    .help =
        "Seeds written with the same --state DIR trust each other. They contain real passwords: protect these files\n"
        "as you would a node.\n",
    RF_OPTIONS(
        RF_TEXT(output, "output", "FILE", "write the seed to FILE: an ISO labelled cidata, readable only by its owner"),
        RF_TEXT(state, "state", "DIR", "keep the node's CA and the guest's passwords in DIR (default: discard them)"),
        RF_TEXT(enrol, "enrol", "FILE",
                "write the enrolment request, the input of /usr/lib/richtfest/enrol on the domain controller"),
        RF_TEXT(describe, "describe", "FILE", "write the guest's image, cores, memory, disk, NIC and address as JSON"),
        RF_FLAG(proxy, "proxy",
                "write the reverse proxy's configuration and CA to DIR/etc/richtfest/proxy (with --state)")),
    .words = {2, 2, "expected a profile, one of its guests and --output"},
    .effects = RF_WORKSTATION_ONLY | RF_USES_FILES | RF_REVEALS_SECRETS,
};
