# SPDX-License-Identifier: GPL-3.0-or-later
"""The ISO's root without a full boot, in QEMU or user-mode Linux."""
