/* SPDX-License-Identifier: GPL-3.0-or-later */
#include "profiles/values/system_names.h"

#include <string.h>

static const char accounts[] = " root daemon bin sys sync games man lp mail news uucp proxy backup list irc nobody"
                               " sshd messagebus polkitd dnsmasq tss hacluster _apt www-data sudo adm disk kvm libvirt"
                               " libvirt-qemu ";

static const char others[] =
    /* base-passwd and udev */
    " audio cdrom clock dialout dip fax floppy input kmem netdev nogroup operator plugdev render sasl sgx shadow src"
    " staff tape tty users utmp video voice"
    /* the node */
    " _chrony _ssh bird caddy coroqnetd crontab haclient libvirtdbus prometheus rdma"
    /* guests */
    " dhcpcd mysql postgres redis sambashare ssl-cert sssd tryton winbindd_priv xrdp ";

static bool lists(const char *words, const char *name)
{
    const size_t length = strlen(name);
    for (const char *at = words; length && (at = strstr(at + 1, name));)
        if (at[-1] == ' ' && at[length] == ' ')
            return true;
    return false;
}

bool rf_is_system_account(const char *name)
{
    return strncmp(name, "systemd-", 8) == 0 || lists(accounts, name);
}

bool rf_is_system_name(const char *name)
{
    return rf_is_system_account(name) || lists(others, name);
}
