/* SPDX-License-Identifier: GPL-3.0-or-later */
/* The step that creates and starts this node's part of Ceph. */
#pragma once

#include "base/run/step.h"

/* Argument: the profile. The pool answers afterwards. */
extern const struct rf_step_ops rf_step_ceph;
