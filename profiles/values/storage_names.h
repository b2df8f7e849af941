/* SPDX-License-Identifier: GPL-3.0-or-later */
/* The forms in which lsblk, sysfs, multipath, a NAS and ceph.conf name disks and servers. All functions are pure. */
#pragma once

#include "profiles/values/spelling.h"

enum { RF_NFS_PORT = 2049, RF_ISCSI_PORT = 3260, RF_CEPH_V2_PORT = 3300, RF_CEPH_V1_PORT = 6789 };

rf_respell rf_spell_wwn; /* "naa.5000C5…", "35000c5…" or "wwn-0x5000c5…" as "0x5000c5…"; keeps a final "*" */
rf_respell rf_spell_lun_wwn;  /* the same, and "eui.…" as "0x…" too */
rf_respell rf_spell_bus_path; /* without "/dev/disk/by-path/" */
rf_respell rf_spell_server;   /* "HOST" or "HOST:PORT", with an IPv6 address in brackets */
rf_respell rf_spell_monitors; /* any value of `mon_host`, as a list with commas and without the default ports */
rf_respell rf_spell_share;    /* "guests\n1" as "guests/n1" */

/* Whether both are spellings of one WWN. Either may be NULL. */
bool rf_wwn_equal(const char *left, const char *right);

/* The host of "HOST[:PORT]" or "[ADDRESS][:PORT]", without brackets; the caller frees it. */
char *rf_server_host(const char *server);

/* Its port, or `fallback` if it names none. */
unsigned rf_server_port(const char *server, unsigned fallback);

/* A monitor's address without its "v1:" or "v2:". */
const char *rf_monitor_server(const char *monitor);
