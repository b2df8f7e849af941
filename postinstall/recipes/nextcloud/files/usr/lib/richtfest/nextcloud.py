# SPDX-License-Identifier: GPL-3.0-or-later
"""Where Nextcloud lies, and its own command occ, run as its own user."""
import glob
import hashlib
import json
import os
import shutil
import sys

sys.path.insert(0, "/usr/lib/richtfest")
import guest

TREE = "/var/www/nextcloud"
CONFIG = TREE + "/config/config.php"
DATA = "/srv/nextcloud/data"
ARTEFACTS = "/usr/share/richtfest/artefacts"
APPS = ["calendar", "contacts", "tasks", "groupfolders"]
INTEGRITY = "/usr/share/richtfest/nextcloud-integrity"  # what occ integrity:check-core said when the image was built
WRITTEN = "/var/lib/richtfest/nextcloud.json"  # the configuration that the recipe has written last, with a password
DRIVES_APP, LOGINS_APP = "richtfest_drives", "richtfest_logins"
OPCACHE = "/var/cache/richtfest-opcache"
ADMIN = "ncadmin"
# Local to Nextcloud: the share probe works without a directory, and no real user receives its files.
SHARE_GROUP, SHARE_OWNER, SHARE_MEMBER = "richtfest-share-probe", "richtfest-share-owner", "richtfest-share-member"


def installed():
    """The mark is written last: from there on files and tables belong to people. Ends the script where they are there, and only the
    configuration is gone."""
    if os.path.exists(INTEGRITY) and not os.path.exists(CONFIG):
        guest.never(f"Nextcloud was installed here, but {CONFIG} is missing: restore it from a backup; the installation is not overwritten")
    return os.path.exists(INTEGRITY)


def brought():
    """Whether its code is here, as the artefact or in its place. Ends the script where the artefact is something else: waiting would not
    help."""
    artefact = ARTEFACTS + "/nextcloud"
    if os.path.isdir(artefact) and not os.path.exists(artefact + "/occ"):
        guest.never(f"the artefact nextcloud is not a Nextcloud release: {artefact}/occ is missing")
    return any(os.path.exists(tree + "/occ") for tree in (artefact, TREE))


def as_www(*argv):
    return ["setpriv", "--reuid=www-data", "--regid=www-data", "--init-groups", "--", *argv]


def opcache_directory() -> str:
    """A new one whenever Nextcloud or an app is replaced: PHP compares only modification times, and two releases'
    archives may have the same. Only www-data runs the code in it."""
    releases = [TREE + "/version.php", *sorted(glob.glob(TREE + "/*apps*/*/appinfo/info.xml"))]
    name = hashlib.sha256(repr([os.stat(path).st_ctime_ns for path in releases]).encode()).hexdigest()[:16]
    guest.directory(f"{OPCACHE}/{name}", 0o700, "www-data", "www-data")
    for outdated in set(os.listdir(OPCACHE)) - {name}:
        shutil.rmtree(f"{OPCACHE}/{outdated}", ignore_errors=True)
    return f"{OPCACHE}/{name}"


def opcache_settings() -> list[str]:
    """Compiling takes half of a short command's time. The optimizer would slow down the first one."""
    if not os.path.exists(INTEGRITY):  # keeps the cache out of the image
        return []
    try:
        return ["opcache.enable_cli=1", "opcache.file_cache_only=1", "opcache.optimization_level=0",
                "opcache.file_cache=" + opcache_directory()]
    except OSError:  # such as a full disk; the command works without a cache
        return []


def php(script: str, *words: str) -> list[str]:
    settings = ["apc.enable_cli=1", "memory_limit=512M", *opcache_settings()]
    return as_www("php", *(word for setting in settings for word in ("-d", setting)), script, *words)


def occ(*words, check=True, **more):
    """(status, standard output, standard error); ends the script where it must work and did not."""
    argv = php(TREE + "/occ", "--no-interaction", *words)
    status, out, error = guest.ask(*argv, cwd=TREE, timeout=1800, **more)
    if status and check:
        guest.later(f"occ {words[0]}: {(error.strip() or out.strip())[-600:]}")
    return status, out, error


def php_script(name: str, stdin: str = "") -> str:
    """Runs a PHP script of this recipe and returns its output. Exits with "not yet" if it fails."""
    argv = php("/usr/lib/richtfest/" + name)
    status, out, error = guest.ask(*argv, cwd=TREE, timeout=1800, input=stdin)
    if status:
        guest.later(f"{name}: {(error.strip() or out.strip())[-600:]}")
    return out


def probe_password(secret: str, user: str) -> str:
    """The prefix satisfies any character-class rule of the password policy. An app password must be unique."""
    return f"Aa1-{secret}-{user}"


def occ_json(*words):
    return json.loads(occ(*words, "--output=json")[1] or "null")


def import_config(system, apps):
    """Many values by one start of PHP; secrets travel by standard input."""
    occ("config:import", input=json.dumps({"system": system, "apps": apps}))
