# SPDX-License-Identifier: GPL-3.0-or-later
"""See docs/reference/recipe.md, "Application module"."""
UNITS = ["smbd.service"]
