# SPDX-License-Identifier: GPL-3.0-or-later
"""Native guests: a guest's real image under systemd-nspawn, behind the node's real libvirt and QEMU.

bench.py runs on the host. The other modules run on the node, and need only Python's standard library."""
