/* SPDX-License-Identifier: GPL-3.0-or-later */
/* An ISO's bill of materials: https://spdx.github.io/spdx-spec/v2.3/ */
#include "base/core/digest.h"
#include "base/core/memory.h"
#include "image/medium/image.h"

#include <ctype.h>
#include <string.h>

#define UNKNOWN "NOASSERTION"

static void relate(json_t *document, const char *parent, const char *type, const json_t *package)
{
    json_array_append_new(json_object_get(document, "relationships"),
                          json_pack("{s:s,s:s,s:s}", "spdxElementId", parent, "relationshipType", type,
                                    "relatedSpdxElement", rf_json_string(package, "SPDXID")));
}

/* The result is borrowed. */
static json_t *add(json_t *document, const json_t *parent, const char *name, const char *version)
{
    json_t *packages = json_object_get(document, "packages");
    json_t *package =
        json_pack("{s:o,s:s,s:s*,s:s,s:b}", "SPDXID", json_sprintf("SPDXRef-%zu", json_array_size(packages)), "name",
                  name ?: UNKNOWN, "versionInfo", version, "downloadLocation", UNKNOWN, "filesAnalyzed", false);
    json_array_append_new(packages, package);
    relate(document, rf_json_string(parent, "SPDXID"), parent == document ? "DESCRIBES" : "CONTAINS", package);
    return package;
}

static void append_encoded(char **url, const char *text)
{
    for (; *text; text++)
        rf_append(url, isalnum((unsigned char)*text) || strchr(".-_~:", *text) ? "%c" : "%%%02X", (unsigned char)*text);
}

/* Vulnerability scanners identify a package by its package URL. */
static void add_debian(json_t *document, const json_t *image, const char *name, const char *version, const char *suite)
{
    rf_autofree char *url = rf_strdup("pkg:deb/debian/"), *plain = rf_format("%.*s", (int)strcspn(name, ":"), name);
    append_encoded(&url, plain);
    rf_append(&url, "@");
    append_encoded(&url, version);
    rf_append(&url, "?distro=");
    append_encoded(&url, suite);
    json_object_update_new(add(document, image, plain, version),
                           json_pack("{s:s,s:[{s:s,s:s,s:s}]}", "supplier", "Organization: Debian", "externalRefs",
                                     "referenceCategory", "PACKAGE-MANAGER", "referenceType", "purl",
                                     "referenceLocator", url));
}

static void add_artefact(json_t *document, const json_t *iso, const json_t *artefact)
{
    if (strcmp(rf_json_string(artefact, "state") ?: "", "included") != 0)
        return;
    json_object_update_new(add(document, iso, rf_json_string(artefact, "name"), rf_json_string(artefact, "version")),
                           json_pack("{s:s,s:s*,s:[{s:s,s:s}]}", "downloadLocation", rf_json_string(artefact, "url"),
                                     "licenseDeclared", rf_json_string(artefact, "licence"), "checksums", "algorithm",
                                     "SHA256", "checksumValue", rf_json_string(artefact, "sha256")));
}

json_t *rf_image_spdx(const json_t *manifest)
{
    rf_autofree char *text = rf_json_text(manifest);
    const char *version = rf_json_string(manifest, "version") ?: UNKNOWN;
    const json_t *artefacts = json_object_get(manifest, "artefacts");
    json_t *images = json_object_get(manifest, "packages");
    char digest[RF_SHA256_HEX];
    rf_sha256(text, strlen(text), digest);
    json_t *document = json_pack("{s:s,s:s,s:s,s:s+,s:s+,s:{s:s*,s:[s]},s:[],s:[]}", "spdxVersion", "SPDX-2.3",
                                 "dataLicense", "CC0-1.0", "SPDXID", "SPDXRef-DOCUMENT", "name", "richtfest-", version,
                                 "documentNamespace", "https://spdx.org/spdxdocs/richtfest-", digest, "creationInfo",
                                 "created", rf_json_string(manifest, "date"), "creators", "Tool: richtfest-" RF_VERSION,
                                 "packages", "relationships");
    const json_t *iso = add(document, document, "richtfest.iso", version);
    json_object_set_new(add(document, iso, "richtfest", version), "licenseDeclared", json_string("GPL-3.0-or-later"));
    for (void *at = json_object_iter(images); at; at = json_object_iter_next(images, at)) {
        const json_t *image = add(document, iso, json_object_iter_key(at), version);
        json_t *packages = json_object_iter_value(at);
        for (void *one = json_object_iter(packages); one; one = json_object_iter_next(packages, one))
            add_debian(document, image, json_object_iter_key(one), json_string_value(json_object_iter_value(one)) ?: "",
                       rf_json_string(manifest, "suite") ?: "");
    }
    for (size_t i = 0; i < json_array_size(artefacts); i++)
        add_artefact(document, iso, json_array_get(artefacts, i));
    return document;
}
