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
static json_t *add_related(json_t *document, const json_t *parent, const char *relation, const char *name,
                           const char *version)
{
    json_t *packages = json_object_get(document, "packages");
    json_t *package =
        json_pack("{s:o,s:s,s:s*,s:s,s:b}", "SPDXID", json_sprintf("SPDXRef-%zu", json_array_size(packages)), "name",
                  name ?: UNKNOWN, "versionInfo", version, "downloadLocation", UNKNOWN, "filesAnalyzed", false);
    json_array_append_new(packages, package);
    relate(document, rf_json_string(parent, "SPDXID"), relation, package);
    return package;
}

static json_t *add(json_t *document, const json_t *parent, const char *name, const char *version)
{
    return add_related(document, parent, parent == document ? "DESCRIBES" : "CONTAINS", name, version);
}

static void append_encoded(char **url, const char *text)
{
    for (; *text; text++)
        rf_append(url, isalnum((unsigned char)*text) || strchr(".-_~:", *text) ? "%c" : "%%%02X", (unsigned char)*text);
}

static json_t *reference(const char *category, const char *type, const char *locator)
{
    return json_pack("{s:s,s:s,s:s}", "referenceCategory", category, "referenceType", type, "referenceLocator",
                     locator);
}

static void append_part(char **url, const char *separator, const char *text)
{
    if (!text)
        return;
    rf_append(url, "%s", separator);
    append_encoded(url, text);
}

/* Debian's advisories name source packages. Some scanners read that from the package URL, and others from
 * "sourceInfo". The manifests of releases up to 0.2.0 have no origins. */
static void add_debian(json_t *document, const json_t *image, const char *name, const char *version,
                       const json_t *manifest)
{
    rf_autofree char *key = rf_format("%s %s", name, version),
                     *plain = rf_format("%.*s", (int)strcspn(name, ":"), name);
    rf_autofree char *url = NULL, *origin = rf_strdup(rf_json_string(json_object_get(manifest, "origins"), key));
    char *source_version = origin;
    const char *architecture = strsep(&source_version, " "), *source = strsep(&source_version, " ");
    append_part(&url, "pkg:deb/debian/", plain);
    append_part(&url, "@", version);
    append_part(&url, "?arch=", architecture);
    append_part(&url, architecture ? "&distro=" : "?distro=", rf_json_string(manifest, "suite"));
    append_part(&url, "&upstream=", source);
    if (source_version && strcmp(source_version, version) != 0)
        append_part(&url, "%40", source_version);
    json_t *built = source_version ? json_sprintf("built package from: %s %s", source, source_version) : NULL;
    json_object_update_new(add(document, image, plain, version),
                           json_pack("{s:s,s:o*,s:[o]}", "supplier", "Organization: Debian", "sourceInfo", built,
                                     "externalRefs", reference("PACKAGE-MANAGER", "purl", url)));
}

static json_t *cpe_of(const char *name, const char *version)
{
    static const char *const products[][2] = {{"nextcloud", "nextcloud:nextcloud_server"},
                                              {"nextcloud-calendar", "nextcloud:calendar"},
                                              {"nextcloud-contacts", "nextcloud:contacts"},
                                              {"dolibarr", "dolibarr:dolibarr_erp\\/crm"}};
    for (size_t i = 0; i < RF_COUNT(products); i++) {
        rf_autofree char *cpe = rf_format("cpe:2.3:a:%s:%s:*:*:*:*:*:*:*", products[i][1], version);
        if (strcmp(products[i][0], name) == 0)
            return reference("SECURITY", "cpe23Type", cpe);
    }
    return NULL;
}

/* One that the ISO lacks is listed too, because the node downloads it. */
static void add_artefact(json_t *document, const json_t *iso, const json_t *artefact)
{
    const char *name = rf_json_string(artefact, "name") ?: UNKNOWN,
               *version = rf_json_string(artefact, "version") ?: "-";
    const char *sha256 = rf_json_string(artefact, "sha256") ?: "";
    const bool included = rf_json_is(artefact, "state", "included");
    json_t *package = add_related(document, iso, included ? "CONTAINS" : "DEPENDS_ON", name, version);
    rf_autofree char *url = NULL;
    append_part(&url, "pkg:generic/", name);
    append_part(&url, "@", version);
    json_object_update_new(package,
                           json_pack("{s:s*,s:s*,s:[o,o*]}", "downloadLocation", rf_json_string(artefact, "url"),
                                     "licenseDeclared", rf_json_string(artefact, "licence"), "externalRefs",
                                     reference("PACKAGE-MANAGER", "purl", url), cpe_of(name, version)));
    if (strlen(sha256) == RF_SHA256_HEX - 1)
        json_object_set_new(package, "checksums",
                            json_pack("[{s:s,s:s}]", "algorithm", "SHA256", "checksumValue", sha256));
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
                       manifest);
    }
    for (size_t i = 0; i < json_array_size(artefacts); i++)
        add_artefact(document, iso, json_array_get(artefacts, i));
    return document;
}
