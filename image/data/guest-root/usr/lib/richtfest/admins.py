# SPDX-License-Identifier: GPL-3.0-or-later
"""The profile's admins in a guest that is in use: their accounts, keys and sudo. The first ones are cloud-init's."""
import grp
import os
import pwd

import guest

SUDOERS = "/etc/sudoers.d/91-richtfest"
FIRST_SUDOERS = "/etc/sudoers.d/90-cloud-init-users"  # cloud-init's own, of the admins at the first boot
LOCKED = "/var/lib/richtfest/locked-admins"  # those that left the profile, and whose accounts were locked for that


def authorized_keys(name, home, keys, former):
    """Their keys, beside those that somebody added here; `former` were written by the profile and go where it no longer has them."""
    path, user = home + "/.ssh/authorized_keys", pwd.getpwnam(name)
    group = grp.getgrgid(user.pw_gid).gr_name
    have = [line for line in (guest.get(path) or "").splitlines() if line.strip() in keys or line.strip() not in former]
    lines = have + [key for key in keys if key not in (line.strip() for line in have)]
    guest.directory(home + "/.ssh", 0o700, name, group)
    guest.put(path, "".join(line + "\n" for line in lines), 0o600, name, group)


def give_account(name, keys, former, ours):
    """An account as cloud-init makes it: by key alone, and root without a password."""
    home = guest.homes().get(name)
    if not home:
        status, _, error = guest.ask("useradd", "--create-home", "--shell=/bin/bash", "--groups=adm,sudo", name)
        if status:  # the directory may have somebody of that name; the guest's other settings need not wait for it
            guest.say(f"cannot create an account for admin {name}: {error}")
            return
        home = guest.homes()[name]
    elif name in ours:
        guest.run("usermod", "--expiredate=", name)
    authorized_keys(name, home, keys, former)


def sudoers(names):
    """Only accounts of this machine: whoever else has such a name is somebody of the directory, and no admin of ours."""
    guest.put(SUDOERS, "".join(f"{name} ALL=(ALL) NOPASSWD:ALL\n" for name in sorted(set(names) & set(guest.homes()))), 0o440)
    if os.path.exists(FIRST_SUDOERS):  # it would go on naming those who left
        os.unlink(FIRST_SUDOERS)


def follow(g):
    """The profile's admins, also those who come and go later. Who has gone is locked, not removed: the files are theirs. What the last
    complete run wrote (PUBLIC) tells our accounts and keys from those that somebody made here."""
    if "admins" not in g:
        return
    former = {one["name"]: one["ssh_keys"] for one in guest.public().get("admins", [])}
    now = {one["name"]: one["ssh_keys"] for one in g["admins"]}
    locked = set((guest.get(LOCKED) or "").split())
    for name, keys in now.items():
        give_account(name, keys, former.get(name, []), locked)
    sudoers(now)
    gone = {name for name in former if name not in now and name in guest.homes()}
    for name in sorted(gone):
        guest.run("usermod", "--expiredate=1", name)  # sshd asks for the date, whatever key was shown
        authorized_keys(name, guest.homes()[name], [], former[name])  # a later account of that name does not begin with these
        guest.say(f"{name} is no longer an admin of this profile: the account is locked")
    guest.put(LOCKED, "".join(name + "\n" for name in sorted((locked | gone) - set(now))), 0o600)
