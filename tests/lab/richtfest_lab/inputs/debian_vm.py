# SPDX-License-Identifier: GPL-3.0-or-later
"""A Debian VM with UEFI and a data disk as an OVA.

Like Debian's installer on a default Proxmox VM, it leaves no loader in \\EFI\\BOOT, and configures the NIC ens18."""

import hashlib
import pathlib
import subprocess
import tempfile

from richtfest_lab.benches.container import node_root
from richtfest_lab.inputs.appliance import ova, ovf

BUILD = r"""
mmdebstrap --quiet --variant=important --include=linux-image-amd64,shim-signed,grub-efi-amd64-signed,zstd,dbus \
    --include=openssh-server,qemu-guest-agent,lvm2,ntfs-3g,e2fsprogs "" root "$1"
printf 'LABEL=system / ext4 defaults 0 1\nLABEL=data /srv ext4 x-systemd.device-timeout=1h 0 2\n' >root/etc/fstab
printf 'allow-hotplug ens18\niface ens18 inet dhcp\n' >root/etc/network/interfaces.d/dhcp
mkdir -p EFI/debian data
echo "customer data" >data/orders.txt
cp root/usr/lib/shim/shimx64.efi.signed EFI/debian/shimx64.efi
cp root/usr/lib/grub/x86_64-efi-signed/grubx64.efi.signed EFI/debian/grubx64.efi
printf '%s\n' 'search --label --set system' 'linux /vmlinuz root=LABEL=system ro console=ttyS0 quiet' \
    'initrd /initrd.img' boot >EFI/debian/grub.cfg
truncate --size=2G system.raw data.raw
printf 'label: gpt\n2048,64M,U\n,,L\n' | sfdisk --quiet system.raw
printf 'label: gpt\n2048,64M,L\n,64M,V\n,64M,L\n' | sfdisk --quiet data.raw
mkfs.vfat -F 16 --offset 2048 system.raw 65536
mcopy -s -i system.raw@@1M EFI ::
mkfs.ext4 -qF -L system -d root -E offset=$((65 << 20)) system.raw 1900M
mkfs.ext4 -qF -L data -d data -E offset=$((1 << 20)) data.raw 64M
for disk in system data; do qemu-img convert -O vmdk -o subformat=streamOptimized $disk.raw $disk.vmdk; done
"""


def exported(kept: str) -> pathlib.Path:
    """Built once and kept below `kept`. Partitions 2 and 3 of the data disk are empty."""
    result = pathlib.Path(kept, f"debian-{hashlib.sha256(BUILD.encode()).hexdigest()[:8]}.ova")
    if result.exists():
        return result
    result.parent.mkdir(parents=True, exist_ok=True)
    source = pathlib.Path(node_root(), "etc/apt/sources.list").read_text().splitlines()[0]
    with tempfile.TemporaryDirectory(dir=kept) as name:
        folder = pathlib.Path(name)
        subprocess.run(["sh", "-ec", BUILD, "-", source], cwd=folder, check=True)
        disks = {disk: (folder / disk).read_bytes() for disk in ("system.vmdk", "data.vmdk")}
        manifest = "".join(f"SHA256({disk})= {hashlib.sha256(data).hexdigest()}\n" for disk, data in disks.items())
        descriptor = ovf(*disks, firmware="efi").replace(">192<", ">1024<").replace(">2<", ">1<")
        (folder / "new").write_bytes(ova(descriptor, [("vm.mf", manifest.encode()), *disks.items()]))
        return (folder / "new").rename(result)
