# SPDX-License-Identifier: GPL-3.0-or-later
"""Members of different releases in one cluster, with the real program of Richtfest 0.1."""
import json

import pytest
from members import RELEASE, STATE, Site, missing

pytestmark = pytest.mark.skipif(bool(missing()), reason=missing() or "")

BOX = "{name: box, recipe: debian, node: n2}"
NEW_KEY = "access: {passwordless_export: false}\n"


def levels(node):
    return [member.get("level", 0) for _, member in sorted(node.bundle()["members"].items())]


@pytest.mark.skipif(not RELEASE.exists(), reason="the release is not built (make earlier-releases)")
def test_new_keys_and_shared_sections_wait_for_the_last_old_member():
    with Site() as site:
        n1 = site.install(1, site.profile(1, 3, [BOX]) + "updates: {at: '01:00'}\n")
        n2 = site.install(2, site.profile(2, 3) + "updates: {at: '02:00'}\n")
        n3 = site.install(3, site.profile(3, 3))
        for node in (n1, n2, n3):
            node.downgrade()
        n1.apply()
        for node in (n2, n3):
            node.join(n1.ticket(node.id))
        n2.upgrade()
        n2.sync()
        today = levels(n1)[1]
        assert today > 0 and levels(n1) == [0, today, 0] and "sections" not in n1.bundle()

        changed = site.profile(2, 3, [BOX], admins=["ada", "bob"]) + "updates: {at: '02:00'}\n"
        assert "n1 runs Richtfest 0.1, which does not know access.passwordless_export" in n2.apply(changed + NEW_KEY,
                                                                                                   code=1)
        n2.apply(changed)
        assert "bob" in n3.profile() and "updates" not in n3.profile()
        n3.sync()

        n1.upgrade()
        n3.power_off()
        assert "n3 runs Richtfest 0.1" in n2.apply(changed + NEW_KEY, code=1)
        n3.upgrade()
        for node in (n3, n2, n1):
            node.sync()
        assert levels(n2) == [today] * 3
        assert "01:00" in n3.profile() and "02:00" in n2.profile()

        n3.downgrade()
        n2.sync()
        assert levels(n1) == [today, today, 0]
        n1.apply(site.profile(1, 3, [BOX]) + "updates: {at: '01:30'}\n")
        n3.sync()
        assert "01:00" in n3.profile() and "bob" not in n3.profile()
        n3.upgrade()
        n3.sync()
        assert "01:30" in n3.profile()
        n1.apply(n1.profile() + NEW_KEY)
        assert "passwordless_export" in n3.profile()


def test_a_member_keeps_its_profile_if_it_cannot_read_the_clusters():
    with Site() as site:
        n1, n2 = site.cluster(2, guests=[BOX])
        before = n2.profile()
        later = n1.bundle()["profile"].replace("cluster:\n", "cluster:\n  of_a_later_release: true\n")
        request = {"format": 1, "version": "9", "args": {"patch": {"profile": later, "profile_digest": "later"}}}
        n1.run("ssh", "-F", f"{STATE}/cluster/ssh_config", "n1", "update", stdin=json.dumps(request))

        n2.power_off()
        n2.sync()
        n2.apply(None, "--unattended")
        assert n2.profile() == before and "start/box" in n2.steps()
        assert "cluster.of_a_later_release" in n2.json("alerts", "list")["cluster-profile"]
        assert "publishing nothing" in n2.apply()
        assert n2.bundle()["profile"] == later

        n1.apply(site.profile(1, 2, [BOX]))
        assert "cluster-profile" not in n2.json("alerts", "list")
