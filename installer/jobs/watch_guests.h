/* SPDX-License-Identifier: GPL-3.0-or-later */
/* The periodic checks of the node's guests. */
#pragma once

#include "base/run/event.h"
#include "postinstall/model/node.h"

/* Checks the guests and reports changes in their health. Changes guests only while the node lock is free. */
int rf_watch_guests(rf_error **err);

/* Checks that users can log in, for rf_watch_guests to report. Does nothing while the node lock is held. */
int rf_watch_logins(rf_error **err);
