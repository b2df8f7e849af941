/* SPDX-License-Identifier: GPL-3.0-or-later */
/* The witness: a host outside the cluster that provides the third vote by corosync-qnetd over the mesh. */
#pragma once

#include "postinstall/model/cluster.h"

/* A repeatable shell script that sets the witness up for the current members and prints its public key. It holds no
 * secrets. The cluster must have a witness. Pure; the caller frees the text. */
char *rf_witness_script(const rf_profile *profile, const rf_cluster *cluster);
