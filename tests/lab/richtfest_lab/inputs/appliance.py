# SPDX-License-Identifier: GPL-3.0-or-later
"""OVF descriptors and OVAs, laid out as VMware's and VirtualBox's exporters write them."""

import io
import tarfile
from collections.abc import Iterable

CIM = "http://schemas.dmtf.org/wbem/wscim/1/cim-schema/2"
ENVELOPE = f"""<?xml version="1.0" encoding="UTF-8"?>
<Envelope xmlns="http://schemas.dmtf.org/ovf/envelope/1" xmlns:ovf="http://schemas.dmtf.org/ovf/envelope/1"
  xmlns:rasd="{CIM}/CIM_ResourceAllocationSettingData" xmlns:vmw="http://www.vmware.com/schema/ovf"
  xmlns:vbox="http://www.virtualbox.org/ovf/machine">
<References>{{files}}</References>
<DiskSection>{{disks}}</DiskSection>
<VirtualSystem ovf:id="vm"><VirtualHardwareSection>
<Item><rasd:ResourceType>3</rasd:ResourceType><rasd:VirtualQuantity>2</rasd:VirtualQuantity></Item>
<Item><rasd:AllocationUnits>byte * 2^20</rasd:AllocationUnits><rasd:ResourceType>4</rasd:ResourceType>
  <rasd:VirtualQuantity>192</rasd:VirtualQuantity></Item>
{{items}}
<vmw:Config ovf:required="false" vmw:key="firmware" vmw:value="{{firmware}}"/>
</VirtualHardwareSection></VirtualSystem>
</Envelope>
"""
ITEM = "<Item><rasd:HostResource>ovf:/disk/disk{}</rasd:HostResource><rasd:ResourceType>17</rasd:ResourceType></Item>"


def ovf(*names: str, firmware: str = "bios") -> str:
    """The disks are attached in the order of `names`, and declared in the opposite order."""
    numbers = range(len(names))
    return ENVELOPE.format(
        files="".join(f'<File ovf:href="{names[n]}" ovf:id="file{n}"/>' for n in reversed(numbers)),
        disks="".join(f'<Disk ovf:diskId="disk{n}" ovf:fileRef="file{n}"/>' for n in reversed(numbers)),
        items="".join(ITEM.format(n) for n in numbers), firmware=firmware)


def ova(descriptor: str, members: Iterable[tuple[str, bytes | str]], dialect: int = tarfile.USTAR_FORMAT) -> bytes:
    """A member whose content is a string becomes a symbolic link to that path."""
    stream = io.BytesIO()
    with tarfile.open(fileobj=stream, mode="w", format=dialect) as archive:
        for name, content in (("vm.ovf", descriptor.encode()), *members):
            member = tarfile.TarInfo(name)
            if isinstance(content, str):
                member.type, member.linkname = tarfile.SYMTYPE, content
                archive.addfile(member)
            else:
                member.size = len(content)
                archive.addfile(member, io.BytesIO(content))
    return stream.getvalue()
