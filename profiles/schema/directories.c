/* SPDX-License-Identifier: GPL-3.0-or-later */
/* The section `directories`. */
#include "base/core/memory.h"
#include "profiles/schema/rule.h"
#include "profiles/schema/schema_lists.h"

#include <ctype.h>
#include <openssl/x509.h>
#include <string.h>

#define DIRECTORY(member) offsetof(struct rf_directory, member)
#define OU_NAME "[^ /,+\"\\\\;=<>#]([^/,+\"\\\\;=<>#]*[^ /,+\"\\\\;=<>#])?"

/* YAML may have folded or indented the lines. */
static char *without_armor(const char *text)
{
    rf_autofree char *begun = rf_replace(text, "-----BEGIN CERTIFICATE-----", "");
    char *bare = rf_replace(begun, "-----END CERTIFICATE-----", ""), *end = bare;
    for (const char *at = bare; *at; at++)
        if (!isspace((unsigned char)*at))
            *end++ = *at;
    *end = '\0';
    return bare;
}

static char *check_certificate(const char *text)
{
    rf_autofree unsigned char *der = rf_alloc(strlen(text) + 1);
    const int size = EVP_DecodeBlock(der, (const unsigned char *)text, (int)strlen(text));
    const unsigned char *end = der;
    X509 *certificate = size > 0 ? d2i_X509(NULL, &end, size) : NULL;
    const bool whole = certificate && der + size - end < 3; /* the size includes Base64's padding */
    X509_free(certificate);
    return whole ? NULL : rf_strdup("not exactly one complete certificate; paste that of the root CA");
}

static const struct rf_pattern certificate = {
    .name = "PEM certificate",
    .regex = "^[A-Za-z0-9+/]+=*$",
    .max = 16384,
    .wants = "`ca: |`, and below it one certificate from its BEGIN line to its END line",
    .secret = true,
    .check = check_certificate,
    .respell = without_armor,
    .spellings = "^[-A-Za-z0-9+/=\\s]+$",
};

static const struct rf_pattern netbios = {
    .name = "NetBIOS name",
    .regex = "^[A-Za-z0-9][A-Za-z0-9._-]*$",
    .max = 15,
    .wants = "the part before the backslash in DOMAIN\\user",
};

static const struct rf_pattern unit = {
    .name = "OU path",
    .regex = "^" OU_NAME "(/" OU_NAME ")*$",
    .max = 200,
    .wants = "the names from the top down, such as \"Company/Richtfest\", without , + \" \\ ; = < > #",
};

static const struct rf_field rows[] = {
    {.name = "name",
     .type = &rf_type_text,
     .offset = DIRECTORY(name),
     .required = true,
     .pattern = &rf_pattern_guest,
     .help = "What guests write as their `directory`.",
     .example = "office"},
    {.name = "realm",
     .type = &rf_type_text,
     .offset = DIRECTORY(realm),
     .required = true,
     .pattern = &rf_pattern_hostname,
     .help = "The domain's DNS name.",
     .example = "corp.example"},
    {.name = "domain",
     .type = &rf_type_text,
     .offset = DIRECTORY(domain),
     .fallback_note = "the first label of `realm`",
     .pattern = &netbios,
     .help = "The domain's short (NetBIOS) name.",
     .example = "CORP"},
    {.name = "server",
     .type = &rf_type_text,
     .offset = DIRECTORY(server),
     .required = true,
     .pattern = &rf_pattern_hostname,
     .help = "A domain controller's fully qualified name, as in its LDAPS certificate.",
     .example = "dc01.corp.example"},
    {.name = "address",
     .type = &rf_type_text,
     .offset = DIRECTORY(address),
     .required = true,
     .pattern = &rf_pattern_address,
     .help = "Its address: behind a site-to-site VPN peer, behind the uplink, or that of an imported guest.",
     .example = "192.168.10.5"},
    {.name = "ca",
     .type = &rf_type_text,
     .offset = DIRECTORY(ca),
     .required = true,
     .pattern = &certificate,
     .help = "The root CA of that certificate. The domain's member guests trust it for all TLS connections.",
     .example = "\"-----BEGIN CERTIFICATE----- …\""},
    {.name = "user",
     .type = &rf_type_text,
     .offset = DIRECTORY(user),
     .fallback = "richtfest",
     .pattern = &rf_pattern_account,
     .help = "An account with full control of `ou`. `richtfest directory login` stores its password.",
     .example = "richtfest"},
    {.name = "ou",
     .type = &rf_type_text,
     .offset = DIRECTORY(ou),
     .fallback = "Richtfest",
     .pattern = &unit,
     .help = "The existing OU in which the node creates the guests' accounts.",
     .example = "Company/Richtfest"},
};

const struct rf_table rf_directory_table = {rows, RF_COUNT(rows), sizeof(struct rf_directory), 0, 0};

const struct rf_directory *rf_profile_directory(const rf_profile *profile, const char *name)
{
    for (size_t i = 0; name && i < profile->directories_count; i++)
        if (profile->directories[i].name && strcmp(profile->directories[i].name, name) == 0)
            return &profile->directories[i];
    return NULL;
}

static void report(const struct rf_rule_run *run, size_t index, const char *key, const char *message)
{
    rf_autofree char *path = rf_format("directories[%zu].%s", index, key);
    rf_rule_report(run, path, "%s", message);
}

void rf_rule_directories(const struct rf_rule_run *run)
{
    const rf_profile *profile = run->profile;
    for (size_t i = 0; i < profile->directories_count; i++) {
        const struct rf_directory *entry = &profile->directories[i];
        if (entry->name &&
            (rf_profile_directory(profile, entry->name) != entry || rf_profile_guest(profile, entry->name)))
            report(run, i, "name", "a guest or another directory has this name; choose another");
        if (entry->server && !strchr(entry->server, '.'))
            report(run, i, "server", "must be fully qualified, for example dc01.corp.example");
        if (entry->realm && !strchr(entry->realm, '.'))
            report(run, i, "realm", "must be the DNS name, for example corp.example; the short name is `domain`");
        for (size_t j = 0; entry->realm && j < i; j++)
            if (profile->directories[j].realm && strcasecmp(profile->directories[j].realm, entry->realm) == 0)
                report(run, i, "realm", "another directory has this realm; list each domain once");
    }
}
