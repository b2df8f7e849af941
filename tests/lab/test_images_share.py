# SPDX-License-Identifier: GPL-3.0-or-later
"""`storage.images` below its default, with real LVM and XFS."""

import pytest

from richtfest_lab.benches.installation import UNMOUNT, text_of
from richtfest_lab.faults.powered import SECONDS, UML, bench_at_power

pytestmark = [pytest.mark.long, pytest.mark.parametrize("kernel", [UML], indirect=True)]

SHAPE = "single"
SHARES = UNMOUNT + """set -e
mkdir -p /run/look; mount "$(blkid -L rf-images)" /run/look
lvs --noheadings --units b --nosuffix -S lv_name=images -o vg_size,lv_size
echo $(($(stat -f -c '%b * %S' /run/look))); umount /run/look
"""


def install(bench, percent):
    """Returns the shares of the volume and of its file system in the volume group, in percent."""
    text = f"{text_of(SHAPE)}  images: {percent}%\n"
    code, said = bench.install(text, seconds=SECONDS)
    assert code == 0 and not bench.left(text), said
    group, volume, filesystem = map(int, bench.run(SHARES)[1].split())
    return 100 * volume / group, 100 * filesystem / group


def test_the_volume_takes_its_share_grows_and_never_shrinks(lab, built_iso, kernel):
    with bench_at_power(lab, built_iso, SHAPE, "bench") as (bench, _):
        bench.start()
        for asked, expected in ((30, 30), (75, 75), (30, 75)):
            volume, filesystem = install(bench, asked)
            assert volume == pytest.approx(expected, abs=1) and filesystem == pytest.approx(expected, abs=4)
