# SPDX-License-Identifier: GPL-3.0-or-later
"""The model test: random operations on one guest in a cluster of containers, checked against a model of its data."""
