/* SPDX-License-Identifier: GPL-3.0-or-later */
#include "installer/cli/plan_summary.h"

#include "base/core/memory.h"
#include "installer/status/go_live.h"
#include "postinstall/model/mail.h"
#include "profiles/schema/patterns_cluster.h"

#include <string.h>

static void append_retention(char **text, struct rf_retention keep, enum rf_prune prune)
{
    if (prune == RF_PRUNE_NODE)
        rf_append(text, "; keeps %u daily, %u weekly, %u monthly, %u yearly", keep.daily, keep.weekly, keep.monthly,
                  keep.yearly);
    else
        rf_append(text, "; pruned elsewhere");
}

static void append_policy(char **text, const rf_profile *profile, const struct rf_guest *guest)
{
    const struct rf_backup_policy policy = rf_profile_backup_policy(profile, guest);
    rf_append(text, " at %s", policy.at);
    if (rf_interval_seconds(policy.every) < 24 * 3600)
        rf_append(text, " and every %s", policy.every);
    append_retention(text, policy.keep, profile->backup.prune);
}

static void append_guests(char **text, const rf_profile *profile)
{
    for (const struct rf_guest *guest = profile->guests; guest < profile->guests + profile->guests_count; guest++) {
        rf_append(text, "Guest %s: %s%s", guest->name, guest->recipe, guest->ha ? ", highly available" : "");
        if (guest->node)
            rf_append(text, ", created on %s", guest->node);
        if (guest->replicate.to)
            rf_append(text, ", replicated to %s", guest->replicate.to);
        for (size_t i = 0; i < guest->public.ports_count; i++)
            rf_append(text, "%s%s", i ? " " : ", public ports ", guest->public.ports[i].port);
        if (guest->state == RF_STATE_STOPPED)
            rf_append(text, ", stopped");
        if (profile->backup.repository && rf_guest_has_backup_policy(guest)) {
            rf_append(text, ", backed up");
            append_policy(text, profile, guest);
        }
        rf_append(text, "%s\n", profile->backup.repository && !guest->backup ? ", not backed up" : "");
    }
}

static void append_backup(char **text, const rf_profile *profile)
{
    rf_append(text, "Backups: %s", profile->backup.repository ?: "none");
    if (!profile->backup.repository || profile->backup.read_only) {
        rf_append(text, "%s\n", profile->backup.read_only ? ", read-only" : "");
        return;
    }
    append_policy(text, profile, NULL);
    rf_append(text, "; %s restore tests\n", profile->backup.test == RF_TEST_NEVER ? "no" : "with");
    if (!profile->backup.copy.repository)
        return;
    rf_append(text, "Backups are copied to %s", profile->backup.copy.repository);
    append_retention(text, profile->backup.keep, profile->backup.copy.prune);
    rf_append(text, "\n");
}

static void append_words(char **text, char *const *words, size_t count, const char *otherwise)
{
    for (size_t i = 0; i < count; i++)
        rf_append(text, "%s%s", i ? ", " : "", words[i]);
    rf_append(text, "%s", count ? "" : otherwise);
}

static void append_alerts(char **text, const struct rf_monitoring *monitoring)
{
    rf_autofree char *list = NULL;
    if (monitoring->email.server) {
        rf_append(&list, "mail from %s through %s to ", monitoring->email.from, monitoring->email.server);
        append_words(&list, monitoring->email.to, monitoring->email.to_count, "");
    }
    for (size_t i = 0; i < monitoring->webhooks_count; i++)
        rf_append(&list, "%swebhook %s", list ? "; " : "", monitoring->webhooks[i].name);
    if (monitoring->heartbeat)
        rf_append(&list, "%sheartbeat", list ? "; " : "");
    rf_append(text, "Alerts: %s\n", list ?: "none");
}

static void append_upkeep(char **text, const rf_profile *profile)
{
    append_backup(text, profile);
    append_alerts(text, &profile->monitoring);
    rf_append(text, "Updates: %s%s; reboots %s\nAccess: SSH from ", profile->updates.automatic ? "daily at " : "manual",
              profile->updates.automatic ? profile->updates.at : "", profile->updates.window ?: "are manual");
    append_words(text, profile->access.ssh.from.items, profile->access.ssh.from.count, "everywhere");
    rf_append(text, "; Cockpit from ");
    append_words(text, profile->access.cockpit.from.items, profile->access.cockpit.from.count, "everywhere");
    rf_append(text, "\n");
}

static void append_guest_steps(char **text, const rf_node_model *model)
{
    bool mail = false;
    for (const struct rf_node_guest *guest = model->guests; guest < model->guests + model->guests_count; guest++) {
        if (guest->recipe->fetch.manual)
            rf_append(text, "  - Give %s its system with 'richtfest guest import' or 'guest cdrom'.\n",
                      guest->asked->name);
        if (guest->published)
            rf_append(text, "  - Point the DNS name %s to the node.\n", guest->published);
        if (guest->asked->public.address || guest->asked->public.address6)
            rf_append(text,
                      "  - Have the provider route the public address of %s to the node, and set its PTR record.\n",
                      guest->asked->name);
        mail |= rf_guest_sends_mail(guest) && model->profile->mail.user;
    }
    if (mail)
        rf_append(text, "  - Run 'richtfest mail login'.\n");
    for (size_t i = 0; i < model->directories_count; i++)
        rf_append(text, "  - Run 'richtfest directory login %s'.\n", model->directories[i].asked->name);
    if (rf_node_vpn(model))
        rf_append(text, "  - Set up each VPN peer with 'richtfest vpn show'.\n");
}

static void append_steps(char **text, const rf_profile *profile)
{
    rf_autoproblems rf_problems ignored = {0};
    rf_autonodemodel rf_node_model *model = rf_node_model_new(profile, NULL, NULL, &ignored);
    rf_autojson json_t *items = rf_go_live_open(profile, NULL);
    rf_autofree char *checklist = rf_go_live_text(items);
    rf_append(text, "\n%s", checklist);
    if (profile->cluster.nodes_count > 1)
        rf_append(text, "  - Create a ticket for each further node with 'richtfest cluster ticket'.\n");
    if (profile->cluster.witness.endpoint)
        rf_append(text, "  - Set up the witness %s with 'richtfest cluster witness'.\n",
                  profile->cluster.witness.endpoint);
    if (model)
        append_guest_steps(text, model);
}

char *rf_plan_summary(const rf_profile *profile, bool installed)
{
    char *text = NULL;
    if (!installed && profile->cluster.id && strcmp(profile->cluster.id, profile->node.id) != 0)
        return rf_format("This node joins the cluster %s with a ticket ('richtfest cluster ticket %s' on its "
                         "leader).\nIt then gets the cluster's guests and shared settings.\n",
                         profile->cluster.id, profile->node.id);
    append_guests(&text, profile);
    append_upkeep(&text, profile);
    if (!installed)
        append_steps(&text, profile);
    return text;
}
