# SPDX-License-Identifier: GPL-3.0-or-later
"""QEMU machines: command line, console, disks and devices."""
