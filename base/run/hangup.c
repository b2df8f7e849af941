/* SPDX-License-Identifier: GPL-3.0-or-later */
#include "base/run/hangup.h"

#include <signal.h>
#include <stddef.h>

static void ignore(int number)
{
    (void)number;
}

/* Unlike SIG_IGN, a handler is not inherited. The programs that we run are in process groups of their own. */
void rf_survive_hangup(void)
{
    const struct sigaction action = {.sa_handler = ignore, .sa_flags = SA_RESTART};
    sigaction(SIGHUP, &action, NULL);
    sigaction(SIGPIPE, &action, NULL);
}
