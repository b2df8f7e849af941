# SPDX-License-Identifier: GPL-3.0-or-later
"""Writes VMA archives, by vma_spec.txt of pve-qemu. tests/cli/vzdump has one from Proxmox's own writer."""

import functools
import hashlib
import itertools
import struct

CLUSTER, BLOCK, PER_EXTENT, UUID = 65536, 4096, 59, bytes(range(16))
CONFIG = "cores: 1\nmemory: 128\nscsihw: virtio-scsi-pci\nscsi0: local:a\nscsi1: local:b\n"


def sealed(block, offset):
    return block[:offset] + hashlib.md5(block).digest() + block[offset + 16:]


def header(files, sizes):
    """`files` is {name: text}, and `sizes` {stream name: bytes}."""
    blobs = bytearray(1)

    def blob(data):
        blobs.extend(struct.pack("<H", len(data)) + data)
        return len(blobs) - len(data) - 2

    names = b"".join(struct.pack(">I", blob(name.encode() + b"\0")) for name in files)
    texts = b"".join(struct.pack(">I", blob(text.encode())) for text in files.values())
    streams = b"".join(struct.pack(">I4xQ16x", blob(name.encode() + b"\0"), size) for name, size in sizes.items())
    area = bytes(blobs) + bytes(-len(blobs) % 512)
    fixed = struct.pack(">4sI16sQ16xIII1984x1024s1024s4x32x8160s", b"VMA", 1, UUID, 0, 12288, len(blobs),
                        12288 + len(area), names, texts, streams)
    return sealed(fixed + area, 32)


def extent(clusters):
    """Of up to 59 (stream ID, cluster number, data)."""
    entries, stored = [], []
    for stream, number, data in clusters:
        blocks = {index: block.ljust(BLOCK, b"\0") for index in range(CLUSTER // BLOCK)
                  if (block := data[index * BLOCK:(index + 1) * BLOCK]) != bytes(len(block))}
        entries.append(struct.pack(">HxBI", sum(1 << index for index in blocks), stream, number))
        stored += blocks.values()
    return sealed(struct.pack(">4s2xH16s16x472s", b"VMAE", len(stored), UUID, b"".join(entries)), 24) + b"".join(stored)


def extents(clusters):
    clusters = iter(clusters)
    while some := list(itertools.islice(clusters, PER_EXTENT)):
        yield extent(some)


def clusters_of(*disks):
    return [(stream, start // CLUSTER, disk[start:start + CLUSTER])
            for stream, disk in enumerate(disks, 1) for start in range(0, len(disk), CLUSTER)]


def archive(disks, config=CONFIG, change=lambda clusters: clusters):
    """`disks` is {drive: content}. `change` may reorder, drop or add clusters."""
    sizes = {f"drive-{drive}": len(content) for drive, content in disks.items()}
    return header({"qemu-server.conf": config}, sizes) + b"".join(extents(change(clusters_of(*disks.values()))))


def write_file(path, *raws, config=CONFIG):
    """An archive of raw images as scsi0, scsi1 and so on, in bounded memory."""
    sizes = {f"drive-scsi{number}": raw.stat().st_size for number, raw in enumerate(raws)}
    with open(path, "wb") as file:
        file.write(header({"qemu-server.conf": config}, sizes))
        for stream, raw in enumerate(raws, 1):
            with open(raw, "rb") as disk:
                clusters = enumerate(iter(functools.partial(disk.read, CLUSTER), b""))
                file.writelines(extents((stream, *cluster) for cluster in clusters))
