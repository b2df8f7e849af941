/* SPDX-License-Identifier: GPL-3.0-or-later */
#include "postinstall/libvirt/drift.h"

#include "base/core/file.h"
#include "base/core/memory.h"
#include "base/core/units.h"
#include "postinstall/libvirt/domain_xml.h"
#include "postinstall/libvirt/identity.h"
#include "postinstall/libvirt/xml.h"

enum { DEFINITION_MAX = 1 << 20 };

static json_int_t number_in(const xmlNode *element)
{
    rf_autofree char *text = rf_xml_attribute(element, "current") ?: (char *)xmlNodeGetContent(element);
    return strtoll(text ?: "0", NULL, 10);
}

/* libvirt prints memory in KiB. A guest boots with its current memory and vCPUs, which may be below the maximum. */
static json_t *size_in(const char *text)
{
    rf_autoxml xmlDoc *document = text ? rf_xml_parse("domain", text, NULL) : NULL;
    const xmlNode *root = document ? rf_xml_root(document) : NULL;
    const xmlNode *mark = rf_xml_child(rf_xml_child(root, "metadata"), "guest");
    rf_autofree char *digest = mark ? rf_xml_attribute(mark, "digest") : NULL;
    if (!digest)
        return NULL;
    const xmlNode *memory = rf_xml_child(root, "currentMemory") ?: rf_xml_child(root, "memory");
    return json_pack("{s:s,s:I,s:I}", "digest", digest, "cores", number_in(rf_xml_child(root, "vcpu")), "memory",
                     number_in(memory) * (json_int_t)RF_KIB);
}

json_t *rf_domain_size(virDomainPtr domain)
{
    rf_autofree char *text = virDomainGetXMLDesc(domain, VIR_DOMAIN_XML_INACTIVE);
    return size_in(text);
}

/* Exact, so that it can be written to the profile. */
static json_t *memory_text(uint64_t bytes)
{
    return bytes % RF_GIB ? json_sprintf("%llu MiB", (unsigned long long)((bytes + RF_MIB - 1) / RF_MIB))
                          : json_sprintf("%llu GiB", (unsigned long long)(bytes / RF_GIB));
}

json_t *rf_guest_drift(const struct rf_node_guest *guest, const json_t *actual)
{
    const unsigned cores = (unsigned)rf_json_integer(actual, "cores", guest->cores);
    const uint64_t memory = (uint64_t)rf_json_integer(actual, "memory", (json_int_t)guest->memory);
    char digest[RF_SHA256_HEX];
    if (cores == guest->cores && memory == guest->memory)
        return NULL;
    rf_domain_digest(guest, digest);
    if (!rf_json_is(actual, "digest", digest))
        return NULL;
    json_t *drift = json_object();
    if (cores != guest->cores)
        json_object_set_new(
            drift, "cores",
            json_pack("{s:o,s:o}", "actual", json_sprintf("%u", cores), "profile", json_sprintf("%u", guest->cores)));
    if (memory != guest->memory)
        json_object_set_new(
            drift, "memory",
            json_pack("{s:o,s:o}", "actual", memory_text(memory), "profile", memory_text(guest->memory)));
    return drift;
}

json_t *rf_guest_drift_now(const struct rf_node_guest *guest)
{
    rf_autofree char *path = rf_node_path(guest->node, "/etc/libvirt/qemu/%s.xml", guest->asked->name);
    rf_autosecret char *text = NULL;
    rf_read_file(path, DEFINITION_MAX, &text, NULL, NULL);
    rf_autojson json_t *actual = size_in(text), *drift = rf_guest_drift(guest, actual) ?: json_object();
    if (rf_guest_stopped(guest) && rf_domain_process(guest->asked->name))
        json_object_set_new(drift, "state", json_pack("{s:s,s:s}", "actual", "running", "profile", "stopped"));
    return json_object_size(drift) ? RF_STEAL(drift) : NULL;
}

char *rf_drift_arguments(const json_t *drift)
{
    char *words = NULL;
    const char *key;
    json_t *values;
    json_object_foreach((json_t *)drift, key, values)
    {
        rf_autofree char *value = rf_replace(rf_json_field(values, "actual"), " ", "");
        rf_append(&words, "%s%s=%s", words ? " " : "", key, value);
    }
    return words;
}
