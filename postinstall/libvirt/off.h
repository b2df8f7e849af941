/* SPDX-License-Identifier: GPL-3.0-or-later */
/* Why a domain does not run. libvirt knows it as long as its daemon runs. */
#pragma once

#include "postinstall/libvirt/libvirt.h"

#include <stdbool.h>

enum rf_off {
    RF_OFF_RUNS,
    RF_OFF_SHUT, /* somebody shut it down, from inside or outside: it stays so until a person, or the node's next boot, starts it */
    RF_OFF_DIED,    /* its QEMU ended by itself (killed for memory, crashed): nobody wanted that */
    RF_OFF_STOPPED, /* it is there and does not work: paused, suspended */
    RF_OFF_UNKNOWN, /* off since the node or libvirt was started; or nobody can say */
};

/* *ret_words is for people, and constant: "it was shut down". */
enum rf_off rf_off_why(virDomainPtr domain, const char **ret_words);
