/* SPDX-License-Identifier: GPL-3.0-or-later */
/* Rules between fields: administrative access, updates and alerts. */
#include "base/core/ip.h"
#include "base/core/memory.h"
#include "profiles/schema/rule.h"
#include "profiles/values/system_names.h"

#include <string.h>

static void check_vpn(const struct rf_rule_run *run, const char *path, const struct rf_sources *sources)
{
    if (rf_sources_have(sources, RF_SOURCE_VPN) && !run->profile->access.vpn.peers_count)
        rf_rule_report(run, path, "`vpn` is listed, but there is no VPN; add `access.vpn.peers`");
}

static bool all_peers_have_users(const rf_profile *profile)
{
    for (size_t i = 0; i < profile->access.vpn.peers_count; i++)
        if (!profile->access.vpn.peers[i].user)
            return false;
    return profile->access.vpn.peers_count > 0;
}

/* Why SSH must stay reachable without the VPN, or NULL. */
static const char *why_address_needed(const rf_profile *profile)
{
    if (!rf_sources_have(&profile->access.ssh.from, RF_SOURCE_VPN))
        return "nobody could log in";
    if (profile->storage.encryption.unlock != RF_UNLOCK_NONE)
        return "the VPN is down while the encrypted disks are locked";
    if (all_peers_have_users(profile))
        return "every VPN peer has a `user`, and disabling them would lock the admins out";
    return profile->cluster.id ? "the VPN reaches only the cluster member with the front role" : NULL;
}

static bool only_loopback_addresses(const struct rf_sources *sources)
{
    for (size_t i = 0; i < sources->count; i++)
        if (rf_ip_family(sources->items[i]) && !rf_ip_is_loopback(sources->items[i]))
            return false;
    return rf_sources_have_address(sources);
}

/* Releases took a loopback address for a way in. Reading it as `localhost` now would reopen such a node's SSH. */
static void check_loopback(const struct rf_rule_run *run)
{
    const rf_profile *profile = run->profile;
    if (!only_loopback_addresses(&profile->access.ssh.from))
        return;
    const char *why = why_address_needed(profile);
    rf_profile_problem(profile, run->parse->deprecated, "access.ssh.from",
                       "a loopback address admits no remote client%s%s; %s", why ? ", and " : "", why ? why : "",
                       why ? "add the address or network that you connect from" : "remove it");
}

void rf_rule_admin_access(const struct rf_rule_run *run)
{
    const rf_profile *profile = run->profile;
    const struct rf_sources *ssh = &profile->access.ssh.from;
    check_vpn(run, "access.ssh.from", ssh);
    check_vpn(run, "access.cockpit.from", &profile->access.cockpit.from);
    check_vpn(run, "monitoring.metrics.from", &profile->monitoring.metrics_from);
    check_loopback(run);
    const bool only_words = (rf_sources_have(ssh, RF_SOURCE_VPN) || rf_sources_have(ssh, RF_SOURCE_LOCALHOST)) &&
                            !rf_sources_have_address(ssh);
    if (only_words && why_address_needed(profile))
        rf_rule_report(run, "access.ssh.from", "%s; add the address or network that you connect from",
                       why_address_needed(profile));
}

static void check_staff_name(const struct rf_rule_run *run, size_t index)
{
    const rf_profile *profile = run->profile;
    const char *name = profile->access.staff[index].name;
    rf_autofree char *path = rf_format("access.staff[%zu].name", index);
    bool taken = rf_profile_staff(profile, name) != &profile->access.staff[index];
    for (size_t i = 0; i < profile->node.admins_count; i++)
        taken |= rf_same(profile->node.admins[i].name, name);
    if (name && (rf_is_system_account(name) || rf_is_system_name(name)))
        rf_rule_report(run, path, "\"%s\" is a system account or group; choose another name", name);
    else if (name && taken)
        rf_rule_report(run, path, "\"%s\" is already an admin or a staff account; choose another name", name);
}

void rf_rule_staff(const struct rf_rule_run *run)
{
    for (size_t i = 0; i < run->profile->access.staff_count; i++) {
        const struct rf_staff *staff = &run->profile->access.staff[i];
        rf_autofree char *path = rf_format("access.staff[%zu].guests", i),
                         *role = rf_format("access.staff[%zu].role", i);
        check_staff_name(run, i);
        if (staff->guests_count && staff->role != RF_ROLE_OPERATOR && !rf_rule_broken(run, role))
            rf_rule_report(run, path,
                           "a viewer sees all guests and operates none; remove this, or set `role: operator`");
        for (size_t k = 0; k < staff->guests_count; k++)
            if (staff->guests[k] && !rf_profile_guest(run->profile, staff->guests[k]))
                rf_rule_no_guest(run, NULL, path, staff->guests[k]);
    }
}

void rf_rule_window(const struct rf_rule_run *run)
{
    if (run->profile->updates.window && run->profile->storage.encryption.unlock == RF_UNLOCK_PASSPHRASE)
        rf_rule_report(run, "updates.window",
                       "after an automatic reboot, the guests would wait for the passphrase; remove the window, or "
                       "unlock with `tpm2` or `tang`");
}

void rf_rule_alerts(const struct rf_rule_run *run)
{
    const struct rf_monitoring *monitoring = &run->profile->monitoring;
    if (monitoring->email.user && !monitoring->email.tls)
        rf_rule_report(run, "monitoring.email.tls", "the password would be sent unencrypted; remove `tls` or `user`");
    for (size_t i = 0; i < monitoring->webhooks_count; i++) {
        const char *name = monitoring->webhooks[i].name;
        bool taken = name && strcmp(name, RF_ALERT_EMAIL) == 0;
        for (size_t j = 0; name && j < i; j++)
            taken |= monitoring->webhooks[j].name && strcmp(name, monitoring->webhooks[j].name) == 0;
        rf_autofree char *path = rf_format("monitoring.webhooks[%zu].name", i);
        if (taken)
            rf_rule_report(run, path, "the name \"%s\" is already in use; choose another", name);
    }
}

char *rf_rule_smtp_scheme(const char *server)
{
    const struct rf_smtp_address address = server ? rf_smtp_address(server) : (struct rf_smtp_address){0};
    if (address.implicit_tls ? address.port != 25 && address.port != 587 : address.port != 465)
        return NULL;
    return rf_format("port %u uses %s", address.port,
                     address.implicit_tls ? "STARTTLS; write `smtp://`" : "implicit TLS; write `smtps://`");
}

static void check_mail_server(const struct rf_rule_run *run, const struct rf_email *mail)
{
    const struct rf_smtp_address address = rf_smtp_address(mail->server);
    rf_autofree char *scheme = rf_rule_smtp_scheme(mail->server);
    if (scheme)
        rf_rule_report(run, "mail.server", "%s", scheme);
    if (address.implicit_tls && !mail->tls)
        rf_rule_report(run, "mail.tls", "`smtps://` always uses TLS; remove this key");
    else if (mail->user && !mail->tls)
        rf_rule_report(run, "mail.tls", "the password would be sent unencrypted; remove `tls` or `user`");
}

void rf_rule_mail(const struct rf_rule_run *run)
{
    const struct rf_email *mail = &run->profile->mail;
    if (mail->server)
        check_mail_server(run, mail);
    if ((mail->server || mail->from || mail->user) && !(mail->server && mail->from))
        rf_rule_report(run, "mail", "needs both `server` and `from`");
}
