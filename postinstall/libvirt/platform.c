/* SPDX-License-Identifier: GPL-3.0-or-later */
#include "postinstall/libvirt/platform.h"

#include "base/core/json.h"
#include "base/core/memory.h"
#include "postinstall/libvirt/lifecycle.h"

#include <string.h>

#define ARCH "x86_64"

static char *content(const xmlNode *node)
{
    return node ? (char *)xmlNodeGetContent(node) : NULL;
}

static bool has_attribute(const xmlNode *node, const char *name, const char *value)
{
    rf_autofree char *found = rf_xml_attribute(node, name);
    return found && strcmp(found, value) == 0;
}

/* Copies only what defines the instruction set. Returns false if `from` names no model. */
static bool copy_cpu(xmlNode *cpu, xmlNode *from)
{
    rf_autofree char *model = content(rf_xml_child(from, "model")), *vendor = content(rf_xml_child(from, "vendor"));
    if (!model)
        return false;
    xmlNewProp(rf_xml_add_text(cpu, "model", model), (const xmlChar *)"fallback", (const xmlChar *)"forbid");
    if (vendor)
        rf_xml_add_text(cpu, "vendor", vendor);
    for (xmlNode *child = xmlFirstElementChild(from); child; child = xmlNextElementSibling(child)) {
        rf_autofree char *policy = rf_xml_attribute(child, "policy"), *name = rf_xml_attribute(child, "name");
        if (strcmp((const char *)child->name, "feature") == 0)
            rf_xml_add(cpu, "feature", "policy", policy, "name", name, NULL);
    }
    return true;
}

static char *cpu_text(xmlNode *from)
{
    rf_autoxml xmlDoc *document = rf_xml_new("cpu");
    xmlNode *cpu = rf_xml_root(document);
    xmlNewProp(cpu, (const xmlChar *)"mode", (const xmlChar *)"custom");
    xmlNewProp(cpu, (const xmlChar *)"match", (const xmlChar *)"exact");
    return copy_cpu(cpu, from) ? rf_xml_node_text(document, cpu) : NULL;
}

static xmlDoc *parse_cpu(const json_t *platform)
{
    const char *xml = rf_json_string(platform, "cpu");
    return xml ? rf_xml_parse("cpu", xml, NULL) : NULL;
}

static xmlDoc *capabilities(virConnectPtr connection, const char *type, const char *machine, rf_error **err)
{
    rf_autofree char *xml = virConnectGetDomainCapabilities(connection, NULL, ARCH, machine, type, 0);
    if (xml)
        return rf_xml_parse("domain capabilities", xml, err);
    rf_libvirt_fail(err, "QEMU cannot run machine type %s with %s", machine,
                    type && strcmp(type, "kvm") == 0 ? "KVM" : "emulation");
    return NULL;
}

static json_t *baseline(virConnectPtr connection, const char *type, const char *machine, const char **cpus,
                        unsigned count, rf_error **err)
{
    rf_autofree char *xml = virConnectBaselineHypervisorCPU(connection, NULL, ARCH, machine, type, cpus, count,
                                                            VIR_CONNECT_BASELINE_CPU_MIGRATABLE);
    rf_autoxml xmlDoc *document = xml ? rf_xml_parse("cpu", xml, NULL) : NULL;
    rf_autofree char *cpu = document ? cpu_text(rf_xml_root(document)) : NULL;
    if (cpu)
        return json_pack("{s:s,s:s,s:s}", "type", type, "machine", machine, "cpu", cpu);
    rf_libvirt_fail(err, "cannot compute a CPU baseline");
    return NULL;
}

json_t *rf_platform_host(rf_libvirt *libvirt, bool kvm, rf_error **err)
{
    const char *type = kvm ? "kvm" : "qemu";
    virConnectPtr connection = rf_libvirt_connect(libvirt, err);
    rf_autoxml xmlDoc *document = connection ? capabilities(connection, type, "q35", err) : NULL;
    if (!document)
        return NULL;
    rf_autofree char *machine = content(rf_xml_child(rf_xml_root(document), "machine"));
    xmlNode *mode = xmlFirstElementChild(rf_xml_child(rf_xml_root(document), "cpu"));
    while (mode && !has_attribute(mode, "name", "host-model"))
        mode = xmlNextElementSibling(mode);
    rf_autofree char *cpu = mode ? cpu_text(mode) : NULL;
    if (machine && cpu)
        return baseline(connection, type, machine, (const char *[]){cpu}, 1, err);
    rf_fail(err, RF_FAILED, "libvirt reports no CPU model for this node; see 'virsh domcapabilities'");
    return NULL;
}

char *rf_platform_group(const json_t *platform)
{
    rf_autoxml xmlDoc *cpu = parse_cpu(platform);
    rf_autofree char *vendor = cpu ? content(rf_xml_child(rf_xml_root(cpu), "vendor")) : NULL;
    return rf_format("%s-%s", rf_json_string(platform, "type"), vendor ? vendor : "generic");
}

static int check_cpu(virConnectPtr connection, const json_t *platform, const char *machine, rf_error **err)
{
    const char *cpu = rf_json_string(platform, "cpu");
    if (cpu && virConnectCompareHypervisorCPU(connection, NULL, ARCH, machine, rf_json_string(platform, "type"), cpu,
                                              VIR_CONNECT_COMPARE_CPU_FAIL_INCOMPATIBLE) <= 0)
        return rf_libvirt_fail(err, "incompatible CPU");
    return 0;
}

json_t *rf_platform_baseline(rf_libvirt *libvirt, const json_t *recorded, const json_t *own, rf_error **err)
{
    const char *type = rf_json_string(own, "type"), *machine = rf_json_string(recorded, "machine");
    const char *cpus[] = {rf_json_string(recorded, "cpu"), rf_json_string(own, "cpu")};
    virConnectPtr connection = rf_libvirt_connect(libvirt, err);
    if (!connection)
        return NULL;
    if (!machine || !cpus[0])
        return json_deep_copy(own);
    rf_autoxml xmlDoc *known = capabilities(connection, type, machine, NULL);
    if (!known) /* this node has the older QEMU */
        machine = rf_json_string(own, "machine");
    /* Any other text, even an equivalent one, would ask for a restart of every guest. */
    if (strcmp(cpus[0], cpus[1]) == 0 || check_cpu(connection, recorded, machine, NULL) == 0)
        return json_pack("{s:s,s:s,s:s}", "type", type, "machine", machine, "cpu", cpus[0]);
    return baseline(connection, type, machine, cpus, RF_COUNT(cpus), err);
}

static json_t *platform_of(xmlNode *domain)
{
    xmlNode *cpu = rf_xml_child(domain, "cpu");
    rf_autofree char *type = rf_xml_attribute(domain, "type");
    rf_autofree char *machine = rf_xml_attribute(rf_xml_child(rf_xml_child(domain, "os"), "type"), "machine");
    rf_autofree char *text = has_attribute(cpu, "mode", "custom") ? cpu_text(cpu) : NULL;
    return json_pack("{s:s*,s:s*,s:s*}", "type", type, "machine", machine, "cpu", text);
}

json_t *rf_platform_of_domain(rf_libvirt *libvirt, const char *name, bool live, rf_error **err)
{
    rf_autodomain virDomainPtr domain = rf_domain_require(libvirt, name, err);
    rf_autofree char *xml = domain ? virDomainGetXMLDesc(domain, live ? 0 : VIR_DOMAIN_XML_INACTIVE) : NULL;
    if (domain && !xml)
        rf_libvirt_fail(err, "cannot read the definition of %s", name);
    rf_autoxml xmlDoc *document = xml ? rf_xml_parse("domain", xml, err) : NULL;
    return document ? platform_of(rf_xml_root(document)) : NULL;
}

static int check_group(rf_libvirt *libvirt, const json_t *platform, rf_error **err)
{
    const char *group = rf_json_string(platform, "group"), *type = rf_json_string(platform, "type");
    if (!group)
        return 0;
    rf_autojson json_t *host = rf_platform_host(libvirt, type && strcmp(type, "kvm") == 0, err);
    if (!host)
        return -1;
    rf_autofree char *own = rf_platform_group(host);
    return strcmp(own, group) == 0 ? 0 : rf_fail(err, RF_FAILED, "incompatible CPU: %s instead of %s", own, group);
}

int rf_platform_check(rf_libvirt *libvirt, const json_t *platform, rf_error **err)
{
    const char *machine = rf_json_string(platform, "machine");
    virConnectPtr connection = rf_libvirt_connect(libvirt, err);
    rf_autoxml xmlDoc *known =
        connection ? capabilities(connection, rf_json_string(platform, "type"), machine, err) : NULL;
    if (!known || check_cpu(connection, platform, machine, err) < 0)
        return -1;
    return check_group(libvirt, platform, err);
}

const json_t *rf_platform_recorded(const rf_node_model *model)
{
    const char *group;
    json_t *platform;
    json_object_foreach((json_t *)rf_cluster_setting(model->cluster, "platforms"), group, platform)
    {
        const char *type = rf_json_string(platform, "type");
        if (json_object_get(json_object_get(platform, "nodes"), model->cluster->self->id) && type &&
            strcmp(type, model->kvm ? "kvm" : "qemu") == 0 && rf_json_string(platform, "machine"))
            return platform;
    }
    return NULL;
}

/* Without a check at the start, a guest still boots on a node that has lost a feature to a microcode update. */
xmlNode *rf_platform_add_cpu(xmlNode *domain, const json_t *platform)
{
    rf_autoxml xmlDoc *recorded = parse_cpu(platform);
    if (!recorded)
        return NULL;
    xmlNode *cpu = rf_xml_add(domain, "cpu", "mode", "custom", "match", "exact", "check", "none", NULL);
    copy_cpu(cpu, rf_xml_root(recorded));
    return cpu;
}

static void replace_cpu(xmlNode *domain, const json_t *platform)
{
    xmlNode *former = rf_xml_child(domain, "cpu"), *topology = rf_xml_child(former, "topology");
    xmlNode *cpu = rf_platform_add_cpu(domain, platform);
    if (cpu && topology)
        xmlAddChild(cpu, xmlCopyNode(topology, 1));
    xmlUnlinkNode(former);
    xmlFreeNode(former);
}

/* Features are not compared: libvirt's comparison can reject the very CPU that a guest runs on, and a guest boots
 * without those that the node lacks. */
bool rf_platform_fit(xmlNode *domain, const json_t *host, bool machine_known)
{
    rf_autojson json_t *own = platform_of(domain);
    rf_autofree char *group = rf_platform_group(own), *wanted = rf_platform_group(host);
    const char *type = rf_json_string(host, "type");
    const bool foreign =
        json_object_get(own, "cpu") ? strcmp(group, wanted) != 0 : !has_attribute(domain, "type", type);
    if (foreign) {
        xmlSetProp(domain, (const xmlChar *)"type", (const xmlChar *)type);
        replace_cpu(domain, host);
    }
    if (!machine_known)
        xmlSetProp(rf_xml_child(rf_xml_child(domain, "os"), "type"), (const xmlChar *)"machine",
                   (const xmlChar *)rf_json_string(host, "machine"));
    return foreign || !machine_known;
}

char *rf_platform_adapt(rf_libvirt *libvirt, const char *xml, bool kvm)
{
    rf_autoxml xmlDoc *document = xml ? rf_xml_parse("domain", xml, NULL) : NULL;
    rf_autojson json_t *host = document ? rf_platform_host(libvirt, kvm, NULL) : NULL;
    virConnectPtr connection = host ? rf_libvirt_connect(libvirt, NULL) : NULL;
    if (!connection)
        return NULL;
    rf_autojson json_t *own = platform_of(rf_xml_root(document));
    rf_autoxml xmlDoc *known =
        capabilities(connection, rf_json_string(host, "type"), rf_json_string(own, "machine"), NULL);
    return rf_platform_fit(rf_xml_root(document), host, known != NULL) ? rf_xml_text(document) : NULL;
}
