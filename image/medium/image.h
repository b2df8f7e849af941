/* SPDX-License-Identifier: GPL-3.0-or-later */
/* Customizing a finished ISO in place, and inspecting one. */
#pragma once

#include "base/core/json.h"
#include "base/core/problem.h"
#include "base/run/command.h"
#include "base/run/event.h"
#include "base/run/step.h"

#define RF_KERNEL_ARGUMENTS_MAX 512

/* Exactly one of profile_url, profile and reset; whatever else is not given is taken out. */
struct rf_customize_options {
    const char *iso;
    const char *output;      /* write there: a copy is customised; NULL: in place */
    const char *profile_url; /* http or https */
    /* The profile's file as messages call it, its text, and its node.id: read and validated by the caller, who knows the recipes
     * too. */
    const char *profile;
    const char *profile_text;
    size_t profile_size;
    const char *profile_node_id;
    /* For the kernel of the live system and of the installed node ("console=ttyS1,115200"), up to RF_KERNEL_ARGUMENTS_MAX bytes; or
     * NULL. GRUB takes it word by word: no quotes, and nothing that GRUB or the kernel would read as more than a word. */
    const char *kernel_arguments;
    bool reset; /* neither of the two: as it left the builder */
    /* The file with certificates of further CAs as messages call it, and its text (PEM); NULL: none. */
    const char *ca;
    const char *ca_text;
    size_t ca_size;
    /* What opens the file at the profile's node.restore.url: a file of age-keygen(1) as messages call it, and its text; NULL: none. */
    const char *state_key;
    const char *state_key_text;
    const char *ticket_text; /* a cluster ticket that the caller has checked; or NULL */
    /* The members of the same names in image/medium/region.h, which the caller has parsed; or NULL. */
    const char *signers, *signature, *token, *client_identity;
};

/*
 * Writes the profile, or where to fetch it, and the CAs into the reserved region (image/medium/region.h). Two writes of a few kilobytes
 * in a file of any size, and a flush; everything else stays as it is. May be repeated; the last one counts, with all that it
 * says: no CA in it means that none is trusted any more. An ISO that gets a state's key is for its owner only from then on (0600). RF_USAGE: a URL that is none, a profile that does not fit in, a key that is none, or a CA
 * that is none (image/medium/certificates.h) or has expired; RF_BAD_MACHINE: no ISO of ours, or one that is too old for this program. A
 * kill leaves the old content, the new one, or one whose checksum is wrong, which the live system says before it writes anything.
 */
int rf_image_customize(const struct rf_customize_options *options, rf_error **err);

struct rf_inspect_options {
    const char *iso;
    bool verify; /* read every payload and compare its SHA-256 (seconds) */
};

/* What the ISO holds, secrets redacted: {"iso", "size", "manifest": {…}, "custom": {…}, "verified": bool?}. The caller frees
 * it. With `verify` a wrong checksum is RF_FAILED and names the file. */
int rf_image_inspect_json(const struct rf_inspect_options *options, json_t **ret_json, rf_error **err);

/* The same for people. The caller frees it. */
char *rf_image_inspect_text(const json_t *inspected);

/* The bill of materials of a manifest, as an SPDX 2.3 document that the caller owns. Pure. */
json_t *rf_image_spdx(const json_t *manifest);
