/* SPDX-License-Identifier: GPL-3.0-or-later */
#include "installer/remote/remote.h"

#include "base/core/ip.h"
#include "base/core/memory.h"
#include "base/core/paths.h"
#include "base/core/units.h"
#include "image/builder/build.h"
#include "image/medium/signers.h"
#include "installer/engine/delivery.h"
#include "installer/engine/engine.h"
#include "installer/run/artefacts.h"
#include "installer/run/cmdline.h"
#include "postinstall/catalog/recipe.h"
#include "postinstall/cluster/ticket.h"
#include "profiles/schema/uplink.h"
#include "profiles/uplink_args.h"

#include <signal.h>
#include <string.h>

static volatile sig_atomic_t interrupted;

static void note_interrupt(int number)
{
    interrupted = number;
}

int rf_remote_check_interrupt(rf_error **err)
{
    return interrupted ? rf_fail(err, RF_FAILED, "interrupted") : 0;
}

static int select_images(const struct rf_remote *remote, rf_error **err)
{
    const rf_profile *profile = remote->profile;
    rf_autowords char **images = rf_alloc((profile->guests_count + 1) * sizeof(*images));
    for (size_t i = 0, count = 0; i < profile->guests_count; i++) {
        rf_autoproblems rf_problems problems = {0};
        rf_autorecipe rf_recipe *recipe = rf_recipe_load(rf_recipes_dir(), profile->guests[i].recipe, &problems);
        if (!recipe)
            return rf_fail_problems(err, RF_BAD_PROFILE, &problems);
        if (recipe->image)
            images[count++] = rf_strdup(recipe->image);
    }
    rf_netboot_select(remote->boot, images);
    return rf_netboot_require(remote->boot, images, err);
}

/* From --ticket, or else from the ISO if its ticket is for this node. */
static int choose_ticket(const struct rf_remote *remote, const char *embedded, char **ret_text, rf_error **err)
{
    rf_autoticket struct rf_ticket ticket = {0};
    if (remote->options->ticket)
        return rf_ticket_for_medium(remote->options->ticket, remote->profile, ret_text, err);
    if (embedded && rf_ticket_parse(embedded, &ticket, NULL) == 0 &&
        strcmp(ticket.node, remote->profile->node.id) == 0) {
        *ret_text = rf_strdup(embedded);
        return rf_ticket_check_profile(&ticket, remote->profile, err);
    }
    return 0;
}

/* The live system checks this again; here a refusal still leaves the server running its old system. */
static int admit(const struct rf_remote *remote, const char *signers, char **ret_signature, rf_error **err)
{
    const rf_profile *profile = remote->profile;
    if (!signers && remote->options->signature)
        return rf_fail(err, RF_USAGE, "--signature requires an ISO with allowed signers; %s has none",
                       remote->boot->iso);
    if (signers &&
        (rf_delivery_read_signature(remote->profile_path, remote->options->signature, ret_signature, err) < 0 ||
         rf_signers_verify(signers, profile->text, strlen(profile->text), *ret_signature, NULL, err) < 0))
        return rf_wrap(err, "%s refuses %s", remote->boot->iso, remote->profile_path);
    rf_autoproblems rf_problems problems = {0};
    const enum rf_code code = rf_delivery_check(profile, NULL, time(NULL), &problems);
    return code == RF_OK ? 0 : rf_fail_problems(err, code, &problems);
}

/* The ISO may be customised for another server: its profile stays here, and so does a state key that is not needed. */
static int make_region(struct rf_remote *remote, rf_error **err)
{
    rf_autoregion struct rf_region iso = {0};
    rf_autosecret char *ticket = NULL;
    rf_autofree char *signature = NULL;
    if (rf_netboot_region(remote->boot, &iso, err) < 0 || admit(remote, iso.signers, &signature, err) < 0 ||
        choose_ticket(remote, iso.ticket, &ticket, err) < 0)
        return -1;
    const rf_profile *profile = remote->profile;
    if (profile->node.restore.url && !iso.state_key)
        return rf_fail(err, RF_BAD_PROFILE,
                       "node.restore needs a key; add it to %s with `richtfest image customize --state-key`",
                       remote->boot->iso);
    const struct rf_region region = {.profile = profile->text,
                                     .profile_size = strlen(profile->text),
                                     .ca = iso.ca,
                                     .signers = iso.signers,
                                     .signature = signature,
                                     .ticket = ticket,
                                     .state_key = profile->node.restore.url ? iso.state_key : NULL};
    return rf_region_format(&region, &remote->region, err);
}

static int name_state(struct rf_remote *remote, rf_error **err)
{
    const char *xdg = getenv("XDG_STATE_HOME"), *home = getenv("HOME"), *port = remote->options->port;
    const bool use_xdg = xdg && *xdg == '/';
    if (!use_xdg && !home)
        return rf_fail(err, RF_FAILED, "cannot store the live system's SSH keys; set HOME or XDG_STATE_HOME");
    remote->state = rf_format("%s%s/richtfest/install/%s%s%s", use_xdg ? xdg : home, use_xdg ? "" : "/.local/state",
                              remote->host, port ? "+" : "", port ? port : "");
    return 0;
}

int rf_remote_open(struct rf_remote *remote, const char *iso, rf_error **err)
{
    if (rf_netboot_open(iso, &remote->boot, err) < 0)
        return -1;
    if (strcmp(remote->boot->medium->version, RF_VERSION) != 0)
        return rf_fail(err, RF_BAD_MACHINE, "%s holds Richtfest %s, but this program is %s; use matching versions", iso,
                       remote->boot->medium->version, RF_VERSION);
    rf_autofree char *overriding = rf_cmdline_value(remote->boot->custom_arguments, "richtfest.profile");
    if (overriding)
        return rf_fail(err, RF_BAD_MACHINE,
                       "the kernel argument richtfest.profile in %s would override the profile; remove it with "
                       "`richtfest image customize --reset`",
                       iso);
    if (select_images(remote, err) < 0 || make_region(remote, err) < 0 || name_state(remote, err) < 0 ||
        rf_netboot_verify(remote->boot, err) < 0)
        return -1;
    rf_session_open(&remote->session, remote->options->json ? RF_AUDIENCE_JSON : RF_AUDIENCE_TERMINAL, NULL,
                    remote->profile->node.id);
    /* The first signal ends blocking calls, so that the server is cleaned up; a second one kills. */
    const struct sigaction action = {.sa_handler = note_interrupt, .sa_flags = (int)SA_RESETHAND};
    sigaction(SIGINT, &action, NULL);
    sigaction(SIGTERM, &action, NULL);
    return 0;
}

void rf_remote_clear(struct rf_remote *remote)
{
    rf_session_close(&remote->session);
    rf_netboot_free(remote->boot);
    rf_free_secret(remote->region);
    free(remote->user);
    free(remote->host);
    free(remote->state);
    free(remote->confirmed);
    free(remote->host_key);
}

void rf_remote_ssh(const struct rf_remote *remote, struct rf_ssh *ssh)
{
    ssh->host = remote->host;
    rf_ssh_option(ssh, "-p", remote->options->port);
    rf_ssh_option(ssh, "-F", remote->options->ssh_config);
}

static char *disk_steps(const rf_plan *plan)
{
    char *text = rf_strdup("");
    for (size_t i = 0; i < plan->count; i++) {
        const struct rf_step *step = &plan->steps[i];
        if (!step->done && (step->destroys || strcmp(step->ops->name, "partition") == 0))
            rf_append(&text, "%s\n", step->title);
    }
    return text;
}

static bool keeps_address(const struct rf_uplink *uplink, const char *address)
{
    for (size_t i = 0; i < uplink->extra_addresses.count; i++)
        if (rf_ip_equal(uplink->extra_addresses.items[i], address))
            return true;
    return rf_ip_equal(uplink->address, address) || rf_ip_equal(uplink->address6, address);
}

/* Refuses a profile that drops the server's static address. *ret_warning describes any other difference. */
static int check_uplink(const rf_profile *profile, const char *arguments, char **ret_warning, rf_error **err)
{
    rf_autouplinkargs struct rf_uplink_args args = {0};
    if (rf_uplink_args_parse(arguments, &args, err) < 0)
        return -1;
    const struct rf_uplink merged = rf_uplink_merge(&profile->network.uplink, &args.uplink);
    rf_autofree char *current = rf_uplink_describe(&args.uplink), *wanted = rf_uplink_describe(&merged);
    rf_autofree char *both = rf_format("\n  server:  %s\n  profile: %s", current, wanted);
    const char *address = rf_uplink_families(&args.uplink) & RF_IPV4 ? args.uplink.address : args.uplink.address6;
    if (rf_ip_family(address) && !keeps_address(&merged, address))
        return rf_fail(err, RF_BAD_MACHINE,
                       "network.uplink would drop the server's address %s; remove `address` and `address6` from the "
                       "profile to keep it, or pass matching settings with --network%s",
                       address, both);
    if (strcmp(current, wanted) != 0)
        *ret_warning = rf_format("network.uplink overrides the server's settings%s", both);
    return 0;
}

static int ask(const struct rf_remote *remote, rf_error **err)
{
    char answer[64] = "";
    if (remote->options->yes || remote->options->dry_run)
        return 0;
    fprintf(stderr, "Replace the system on %s with node %s? Type yes: ", remote->host, remote->profile->node.id);
    if (fgets(answer, sizeof(answer), stdin) && strcmp(answer, "yes\n") == 0)
        return 0;
    return rf_fail(err, RF_BAD_MACHINE, "the plan was not confirmed");
}

int rf_remote_confirm(struct rf_remote *remote, const json_t *inventory, const char *arguments, rf_error **err)
{
    rf_automachine rf_machine *machine = NULL;
    rf_autoproblems rf_problems problems = {0};
    rf_autosite struct rf_site *site = NULL;
    const struct rf_site_options options = {.medium = RF_MEDIUM_DIR,
                                            .target = RF_RUN_DIR "/target",
                                            .artefacts = json_object_get(remote->boot->manifest, "artefacts")};
    if (rf_machine_from_json(inventory, &machine, err) < 0 ||
        rf_site_new(remote->profile, machine, &options, &site, &problems, err) < 0)
        return -1;
    rf_delivery_check_machine(remote->profile, machine, &problems);
    if (problems.count)
        return rf_fail_problems(err, RF_BAD_MACHINE, &problems);
    rf_autofree char *warning = NULL;
    if (check_uplink(remote->profile, arguments, &warning, err) < 0)
        return -1;
    rf_autofree char *before = RF_STEAL(remote->confirmed);
    remote->confirmed = disk_steps(rf_site_plan(site));
    if (before && strcmp(before, remote->confirmed) == 0)
        return 0;
    rf_autofree char *plan = rf_plan_text(rf_site_plan(site));
    rf_autofree char *waiting = rf_artefacts_waiting_text(remote->profile, options.artefacts, NULL);
    rf_autojson json_t *steps = json_pack("{s:o}", "plan", rf_plan_json(rf_site_plan(site)));
    rf_autofree char *line = json_dumps(steps, JSON_COMPACT);
    if (remote->options->json)
        puts(line);
    else
        printf("%s\n%s%s\n", before ? "The live system sees the disks differently. The plan is now:\n" : "", plan,
               waiting);
    fflush(stdout);
    if (rf_site_warnings(site))
        fprintf(stderr, "%s\n", rf_site_warnings(site));
    if (warning)
        fprintf(stderr, "warning: %s\n", warning);
    return ask(remote, err);
}

struct transfer {
    const rf_netboot *boot;
    const struct rf_upload *upload;
    struct rf_step_env env;
    uint64_t done, total;
};

static void count_bytes(void *data, uint64_t added)
{
    struct transfer *self = data;
    self->done += added;
    if (self->upload->title && self->done < self->total)
        rf_step_progress(&self->env, self->done, self->total, "bytes");
}

static int feed(void *data, int fd, rf_error **err)
{
    struct transfer *self = data;
    struct rf_netboot_output output = {.fd = fd, .progress = count_bytes, .data = self};
    if (self->upload->initrd_files)
        return rf_netboot_write_initrd(self->boot, self->upload->file, self->upload->initrd_files, &output, err);
    return rf_netboot_write_file(self->boot, self->upload->file, &output, err);
}

/* `cat` cannot tell a lost connection from the end of its input, so a second command renames the file. */
int rf_remote_upload(struct rf_remote *remote, struct rf_ssh *ssh, const struct rf_upload *upload, rf_error **err)
{
    const rf_netboot *boot = remote->boot;
    const struct rf_step step = {.id = (char *)"upload", .title = (char *)upload->title};
    struct transfer transfer = {.boot = boot,
                                .upload = upload,
                                .env = {.events = remote->session.events, .step = &step, .started = rf_now()},
                                .total = upload->initrd_files ? boot->initrd.place.size + boot->root.place.size
                                                              : upload->file->place.size};
    rf_autofree char *path = rf_shell_quote(upload->path);
    rf_autofree char *names = rf_format("set -e; file=%s; new=${file%%/*}/.upload", path);
    rf_autofree char *copy =
        rf_format("%s; umask 077; mkdir -p \"${file%%/*}\"; rm -f \"$file\" \"$new\"; cat >\"$new\"", names);
    rf_autofree char *commit = rf_format("%s; mv \"$new\" \"$file\"", names);
    if (rf_remote_check_interrupt(err) < 0 ||
        rf_ssh_run(ssh, &(struct rf_ssh_command){.script = copy, .feed = feed, .data = &transfer}, err) < 0 ||
        rf_ssh_script(ssh, commit, NULL, err) < 0)
        return rf_wrap(err, "cannot upload %s", upload->path);
    const struct rf_event done = {
        .step = step.id, .title = step.title, .state = RF_DONE, .seconds = rf_now() - transfer.env.started};
    if (upload->title)
        rf_emit(remote->session.events, &done);
    return 0;
}
