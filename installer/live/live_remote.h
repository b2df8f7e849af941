/* SPDX-License-Identifier: GPL-3.0-or-later */
/*
 * The live system's side of `richtfest install`. The installer is a child of init and communicates with the workstation
 * through files only, so a lost SSH connection cannot interrupt it.
 */
#pragma once

#include "base/core/paths.h"
#include "installer/run/session.h"

#define RF_REMOTE_ARGUMENT "richtfest.remote"          /* kernel argument: seconds to wait for the first contact */
#define RF_REMOTE_CONTACT RF_RUN_DIR "/remote.contact" /* the workstation has reached the live system */
#define RF_REMOTE_START RF_RUN_DIR "/remote.start"     /* starts a run; holds the profile's SHA-256 until it fails */
#define RF_REMOTE_EVENTS RF_RUN_DIR "/remote.events"   /* the run's events, followed by {"exit": CODE} */
#define RF_REMOTE_SEEN RF_RUN_DIR "/remote.seen"       /* the workstation has received the successful result */

/* Whether `richtfest install` booted this live system. */
bool rf_live_is_remote(void);

/* Offers SSH and blocks until the workstation starts a run. False if the workstation is out of reach. */
bool rf_live_remote_wait(struct rf_session *session, const char *medium);

/* Sends the session's events to the workstation too. Does nothing unless a remote run is in progress. */
void rf_live_remote_attach(struct rf_session *session);

/* Before the first write: sends {"ping": true} and waits for the workstation to make contact again, because the
 * profile's network settings may have cut it off. RF_BAD_MACHINE on timeout. 0 unless a remote run is in progress. */
int rf_live_remote_ping(rf_error **err);

/* Publishes the run's result. After a success, gives the workstation up to a minute to read it. */
void rf_live_remote_finish(int code);
