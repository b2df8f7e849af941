/* SPDX-License-Identifier: GPL-3.0-or-later */
#include "installer/system/system_files.h"

#include "base/core/memory.h"
#include "base/core/paths.h"
#include "image/medium/region.h"
#include "installer/system/fstab.h"
#include "installer/system/private.h"
#include "postinstall/harden/export_password.h"
#include "postinstall/host/admins.h"
#include "postinstall/host/host.h"
#include "postinstall/network/firewall.h"

#include <string.h>

void rf_md_uuid(const char *uuid, char ret[36])
{
    unsigned digits = 0, out = 0;
    for (; *uuid && digits < 32; uuid++) {
        if (*uuid == '-')
            continue;
        if (digits && digits % 8 == 0)
            ret[out++] = ':';
        ret[out++] = *uuid;
        digits++;
    }
    ret[out] = '\0';
}

char *rf_node_fstab(const struct rf_system_ids *ids)
{
    rf_autofree char *private = ids->private_device ? rf_private_mounts(ids->private_device) : rf_strdup("");
    rf_autofree char *needed = ids->private_device ? rf_private_needed() : rf_strdup("");
    /* The images are not needed to come up: without them the node boots, answers by SSH and says what is missing. */
    return rf_format("# Written by Richtfest. The ESPs are mounted only while they are written.\n"
                     "UUID=%s / btrfs subvol=%s,noatime 0 0\n"
                     "UUID=%s " RF_STATE_DIR " btrfs subvol=state,noatime 0 0\n"
                     "%s"
                     "UUID=%s " RF_POOL_DIR " xfs noatime,nofail,x-systemd.device-timeout=60s%s 0 0\n",
                     ids->system_uuid, ids->root, ids->system_uuid, private, ids->images_uuid, needed);
}

static char *fstab(const rf_profile *profile, const struct rf_system_ids *ids)
{
    (void)profile;
    return rf_node_fstab(ids);
}

/* Without `spares=`: the profile's number changes on the running node and this file does not, so mdadm would miss spares that nobody wants any more. A
 * lost one is told by its failure, and by the node's run (raid/disk/match.c counts the disks). */
static char *mdadm_conf(const rf_profile *profile, const struct rf_system_ids *ids)
{
    (void)profile;
    char system[36], data[36];
    rf_md_uuid(ids->system_md, system);
    rf_md_uuid(ids->data_md, data);
    return rf_format("# Written by Richtfest. Only this node's own arrays are assembled, and without a host prefix.\n"
                     "HOMEHOST <ignore>\n"
                     "MAILADDR root\n"
                     "PROGRAM /usr/lib/richtfest/md-event\n"
                     "ARRAY /dev/md/system UUID=%s\n"
                     "ARRAY /dev/md/data UUID=%s\n"
                     "AUTO -all\n",
                     system, data);
}

/* For whoever looks there; `noauto`, because no order of systemd's own knows what to do where the key can't be had. */
static char *crypttab(const rf_profile *profile, const struct rf_system_ids *ids)
{
    (void)profile;
    if (!ids->encrypted_uuid)
        return NULL;
    return rf_format("# Written by Richtfest. richtfest-unlock.service opens it, or a person: `richtfest unlock`.\n"
                     "%s UUID=%s none luks,discard,noauto\n",
                     ids->encrypted_name, ids->encrypted_uuid);
}

static char *hostname(const rf_profile *profile, const struct rf_system_ids *ids)
{
    (void)ids;
    rf_autofree char *name = rf_host_name(profile);
    return rf_format("%s\n", name);
}

static char *hosts(const rf_profile *profile, const struct rf_system_ids *ids)
{
    (void)ids;
    return rf_hosts_text(profile, NULL);
}

static char *timezone_file(const rf_profile *profile, const struct rf_system_ids *ids)
{
    (void)ids;
    return rf_format("%s\n", profile->node.timezone);
}

static char *host_keys(const rf_profile *profile, const struct rf_system_ids *ids)
{
    (void)profile;
    (void)ids;
    return rf_strdup("# Written by Richtfest: the host keys outlive a reinstalled root.\n"
                     "HostKey " RF_STATE_DIR "/ssh/ssh_host_ed25519_key\n"
                     "HostKey " RF_STATE_DIR "/ssh/ssh_host_ecdsa_key\n");
}

static char *sshd(const rf_profile *profile, const struct rf_system_ids *ids)
{
    (void)profile;
    (void)ids;
    return rf_sshd_config();
}

/* An admin's password for sudo is handed over encrypted, and lies where only root reads it: without these nobody who has no `report.url` would ever
 * learn it. Both commands print nothing but what is encrypted to the admins' keys. */
static char *sudoers(const rf_profile *profile, const struct rf_system_ids *ids)
{
    (void)profile;
    (void)ids;
    return rf_strdup("# Written by Richtfest: what is encrypted to the admins' keys is shown without a password.\n"
                     "%sudo ALL=(root) NOPASSWD: /usr/bin/richtfest secrets show, /usr/bin/richtfest secrets show *, "
                     "/usr/bin/richtfest state export\n"
                     "# Cockpit shows health and load before administrative access is turned on.\n"
                     "%sudo ALL=(root) NOPASSWD: /usr/bin/richtfest status --json --recorded, "
                     "/usr/bin/richtfest status --json --recorded --cluster, /usr/bin/richtfest guest list --json, "
                     "/usr/bin/richtfest load --json, /usr/bin/richtfest load --json --history, "
                     "/usr/bin/richtfest load --json --hours *\n");
}

static char *export_sudoers(const rf_profile *profile, const struct rf_system_ids *ids)
{
    (void)ids;
    return rf_strdup(rf_export_password_rule(profile));
}

static char *firewall(const rf_profile *profile, const struct rf_system_ids *ids)
{
    (void)profile;
    (void)ids;
    return rf_firewall_text(NULL);
}

/* kernel-img.conf(5): the links that the boot entries name are kept in /boot. */
static char *kernel_links(const rf_profile *profile, const struct rf_system_ids *ids)
{
    (void)profile;
    (void)ids;
    return rf_strdup("# Written by Richtfest.\ndo_symlinks = yes\nlink_in_boot = yes\n");
}

static const struct {
    const char *path;
    unsigned mode;
    char *(*text)(const rf_profile *profile, const struct rf_system_ids *ids);
} table[] = {
    {RF_FSTAB_FILE, 0644, fstab},
    {"/etc/mdadm/mdadm.conf", 0644, mdadm_conf},
    {"/etc/crypttab", 0644, crypttab},
    {RF_HOSTNAME_FILE, 0644, hostname},
    {RF_HOSTS_FILE, 0644, hosts},
    {RF_TIMEZONE_FILE, 0644, timezone_file},
    {"/etc/ssh/sshd_config.d/05-host-keys.conf", 0644, host_keys},
    {RF_SSHD_CONFIG, 0644, sshd},
    {"/etc/sudoers.d/richtfest", 0440, sudoers},
    {RF_EXPORT_SUDOERS, 0440, export_sudoers},
    {"/etc/nftables.conf", 0644, firewall},
    {"/etc/kernel-img.conf", 0644, kernel_links},
};

struct rf_system_file *rf_system_files(const rf_profile *profile, const struct rf_system_ids *ids, size_t *ret_count)
{
    struct rf_system_file *files = rf_alloc(sizeof(*files) * RF_COUNT(table));
    *ret_count = 0;
    for (size_t i = 0; i < RF_COUNT(table); i++) {
        char *text = table[i].text(profile, ids);
        if (text) /* NULL: this profile has no use for it */
            files[(*ret_count)++] = (struct rf_system_file){table[i].path, table[i].mode, text};
    }
    return files;
}

void rf_system_files_free(struct rf_system_file *files, size_t count)
{
    for (size_t i = 0; files && i < count; i++)
        free(files[i].text);
    free(files);
}

char *rf_node_cmdline(const struct rf_system_ids *ids)
{
    char md[36];
    rf_md_uuid(ids->system_md, md);
    bool more = ids->arguments && *ids->arguments;
    return rf_format(
        "root=UUID=%s rootflags=subvol=%s,noatime rd.md.uuid=%s panic=60 console=tty0 console=ttyS0,115200%s%s",
        ids->system_uuid, ids->root, md, more ? " " : "", more ? ids->arguments : "");
}

static void append_entry(char **text, const rf_profile *profile, const struct rf_system_ids *ids, const char *what,
                         const char *suffix)
{
    rf_autofree char *cmdline = rf_node_cmdline(ids);
    rf_append(text,
              "menuentry \"Richtfest node %s%s\" {\n"
              "  search --no-floppy --fs-uuid --set=root %s\n"
              "  linux /%s/boot/vmlinuz%s %s $rf_words\n"
              "  initrd /%s/boot/initrd.img%s\n"
              "}\n",
              profile->node.id, what, ids->system_uuid, ids->root, suffix, cmdline, ids->root, suffix);
}

char *rf_node_grub_config(const rf_profile *profile, const struct rf_system_ids *ids)
{
    char *text = rf_format("# Written by Richtfest for node %s.\n"
                           "if [ \"$grub_platform\" = pc ]; then\n"
                           "  serial --unit=0 --speed=115200\n"
                           "  terminal_input console serial\n"
                           "  terminal_output console serial\n"
                           "fi\n"
                           "set default=0\n"
                           "set timeout=1\n"
                           "search --no-floppy --fs-uuid --set=root %s\n"
                           "# Links that lead nowhere: a kernel's update was cut short. The kernel before is whole.\n"
                           "if [ ! -s /%s/boot/vmlinuz -o ! -s /%s/boot/initrd.img ]; then\n"
                           "  set default=1\n"
                           "fi\n",
                           profile->node.id, ids->system_uuid, ids->root, ids->root);
    append_entry(&text, profile, ids, "", "");
    append_entry(&text, profile, ids, ", the kernel before", ".old");
    return text;
}

char *rf_grub_stub(const struct rf_system_ids *ids)
{
    return rf_format("search --no-floppy --fs-uuid --set=root %s\n"
                     "set prefix=($root)" RF_NODE_DIR "\n"
                     "configfile ($root)" RF_NODE_GRUB_CONFIG "\n",
                     ids->system_uuid);
}
