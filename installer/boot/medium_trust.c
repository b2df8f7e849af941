/* SPDX-License-Identifier: GPL-3.0-or-later */
#include "installer/boot/medium_trust.h"

#include "base/core/digest.h"
#include "base/core/file.h"
#include "base/core/listing.h"
#include "base/core/memory.h"
#include "base/core/printable.h"
#include "image/medium/medium.h"
#include "image/medium/signers.h"

#include <string.h>

static json_t *signed_manifest(const rf_profile *profile, const char *medium, rf_error **err)
{
    rf_autofree char *path = rf_format("%s" RF_MEDIUM_MANIFEST_FILE, medium), *text = NULL, *signature = NULL;
    rf_autofree char *beside = rf_format("%s" RF_MEDIUM_SIGNATURE_FILE, medium);
    rf_autofree char *signers = rf_signers_of_keys(profile->updates.signers, profile->updates.signers_count);
    size_t size;
    if (rf_read_file(path, RF_MANIFEST_MAX, &text, &size, err) < 0 ||
        (rf_exists(beside) && rf_read_file(beside, RF_SIGNATURE_MAX, &signature, NULL, err) < 0) ||
        rf_signers_verify_as(&rf_signed_iso, signers, text, size, signature, NULL, err) < 0)
        return NULL;
    return json_loadb(text, size, 0, NULL) ?: json_object();
}

/* An old ISO with a valid signature would bring its vulnerabilities back. */
static int check_age(const json_t *manifest, rf_error **err)
{
    const char *version = rf_json_string(manifest, "version") ?: "", *date = rf_json_string(manifest, "date") ?: "";
    rf_autofree char *built = rf_read_line(RF_BUILD_DATE_FILE);
    const int order = strverscmp(version, RF_VERSION) ?: strcmp(date, built ?: "");
    if (order >= 0)
        return 0;
    return rf_fail(err, RF_BAD_MACHINE,
                   "the ISO (%s of %s) is older than the running system (" RF_VERSION " of %s); use a current one",
                   version, date, built ?: "an unknown date");
}

static int check_payloads(const rf_medium *manifest, const char *medium, rf_error **err)
{
    for (size_t i = 0; i < manifest->payloads_count; i++) {
        const struct rf_payload *payload = &manifest->payloads[i];
        rf_autofree char *path = rf_format("%s%s", medium, payload->path);
        char found[RF_SHA256_HEX];
        if (rf_sha256_file(path, found, NULL, NULL, NULL) < 0 || strcmp(found, payload->sha256 ?: "") != 0)
            return rf_fail(err, RF_BAD_MACHINE, "%s was changed after the ISO was signed, or is unreadable",
                           payload->path);
    }
    return 0;
}

/* The node copies every image in this directory, listed or not. */
static int check_additions(const rf_medium *manifest, const char *medium, rf_error **err)
{
    rf_autofree char *directory = rf_format("%s" RF_MEDIUM_GUESTS_DIR, medium);
    for (rf_autolisting entry = rf_list_directory(directory); rf_listing_next(&entry);) {
        rf_autofree char *path = rf_format(RF_MEDIUM_GUESTS_DIR "/%s", entry.name);
        if (entry.name[strspn(entry.name, ".")] && !rf_medium_payload(manifest, path))
            return rf_fail(err, RF_BAD_MACHINE, "%s was added after the ISO was signed", rf_printable(path));
    }
    return 0;
}

int rf_medium_admit(const rf_profile *profile, const char *medium, bool allow_older, rf_error **err)
{
    /* By the text, because an invalid list must not admit everything. */
    const rf_node *updates = rf_node_child(profile->document, "updates");
    if (!updates || !rf_node_child(updates, "signers"))
        return 0;
    rf_autojson json_t *json = signed_manifest(profile, medium, err);
    rf_automedium rf_medium *manifest = NULL;
    if (!json || rf_medium_from_json(json, &manifest, err) < 0 || (!allow_older && check_age(json, err) < 0) ||
        check_additions(manifest, medium, err) < 0 || check_payloads(manifest, medium, err) < 0)
        return rf_wrap(err, "nothing was written, because of `updates.signers`");
    return 0;
}
