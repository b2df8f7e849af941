/* SPDX-License-Identifier: GPL-3.0-or-later */
/*
 * The answer file of Proxmox VE's automated installer, from a profile and a machine description. That installer wipes
 * the disks that it is given without asking, so every check of the disks happens here.
 */
#pragma once

#include "profiles/schema/profile.h"
#include "raid/inventory/machine.h"

struct rf_answer {
    json_t *tables; /* the TOML document: tables of strings, lists of strings and one further level of tables */
    json_t *disks;  /* [{"name", "serial", "size"}, …]: what the installer will wipe */
    json_t *used;   /* the profile keys that were carried over or checked, as a set */
};

/* Fills a zeroed answer, except for the root password. Returns RF_OK, or RF_BAD_PROFILE or RF_BAD_MACHINE with the
 * reasons in `problems`. Reads only the tz database. */
enum rf_code rf_answer_build(const rf_profile *profile, const rf_machine *machine, struct rf_answer *answer,
                             rf_problems *problems);

void rf_answer_clear(struct rf_answer *answer);
#define rf_autoanswer RF_CLEANUP(rf_answer_clear)

/* Sets a random root password. The caller frees *ret_password with rf_free_secret; the answer holds only its hash. */
int rf_answer_set_password(struct rf_answer *answer, char **ret_password, rf_error **err);

/* The text of answer.toml; the caller frees it. */
char *rf_answer_toml(const struct rf_answer *answer);

/* The keys written in the profile that have no effect on the answer; a key stands for all below it. The caller owns
 * the array. */
json_t *rf_answer_omitted(const struct rf_answer *answer, const rf_profile *profile);

/* For the tables: marks a profile key and all below it as used. */
void rf_answer_use(struct rf_answer *answer, const char *key);

/* The tables "network" (network.c) and "disk-setup" (disks.c). `check` reports what is wrong on any machine; the other
 * function requires that it found nothing. */
void rf_answer_check_network(const rf_profile *profile, rf_problems *problems);
void rf_answer_network(const rf_profile *profile, const rf_machine *machine, struct rf_answer *answer,
                       rf_problems *problems);
void rf_answer_check_disks(const rf_profile *profile, rf_problems *problems);
void rf_answer_disks(const rf_profile *profile, const rf_machine *machine, struct rf_answer *answer,
                     rf_problems *problems);
