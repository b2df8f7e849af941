/* SPDX-License-Identifier: GPL-3.0-or-later */
/* libvirt's scheduler parameters, block I/O weight and limits, and the I/O and timer defaults. */
#include "postinstall/libvirt/tuning.h"

#include "base/core/memory.h"
#include "base/core/units.h"
#include "postinstall/libvirt/disks.h"
#include "postinstall/libvirt/libvirt.h"

#include <inttypes.h>
#include <string.h>

enum {
    WEIGHT = 100,            /* what a guest has without the key: the kernel's own (cpu.weight, io.weight: cgroup-v2) */
    LEAST_DISK_WEIGHT = 100, /* libvirt's schema takes 100 to 1000 for a disk (domaincommon.rng, "weight") */
};

static bool weighted(const struct rf_node_guest *guest)
{
    return guest->asked->weight && guest->asked->weight != WEIGHT;
}

/* Less than libvirt takes for disks holds for the processors only, where it goes down to 2. */
static unsigned disk_weight(const struct rf_node_guest *guest)
{
    unsigned weight = guest->asked->weight ? guest->asked->weight : WEIGHT;
    return weight < LEAST_DISK_WEIGHT ? LEAST_DISK_WEIGHT : weight;
}

static bool limited(const struct rf_node_guest *guest)
{
    return guest->asked->io.iops || guest->asked->io.bandwidth;
}

char *rf_tuning_text(const struct rf_node_guest *guest)
{
    char *text = rf_strdup("");
    if (weighted(guest))
        rf_append(&text, "weight=%u", guest->asked->weight);
    if (guest->asked->io.iops)
        rf_append(&text, "%siops=%u", *text ? " " : "", guest->asked->io.iops);
    if (guest->asked->io.bandwidth)
        rf_append(&text, "%sbandwidth=%" PRIu64, *text ? " " : "", guest->asked->io.bandwidth);
    return text;
}

char *rf_tuning_words(const struct rf_node_guest *guest)
{
    rf_autofree char *bytes = rf_size_text(guest->asked->io.bandwidth);
    char *text = rf_format("weight %u, ", guest->asked->weight ? guest->asked->weight : WEIGHT);
    if (!limited(guest))
        rf_append(&text, "no disk I/O limits");
    else
        rf_append(&text, "at most ");
    if (guest->asked->io.iops)
        rf_append(&text, "%u requests%s", guest->asked->io.iops, guest->asked->io.bandwidth ? " and " : "");
    if (guest->asked->io.bandwidth)
        rf_append(&text, "%s", bytes);
    if (limited(guest))
        rf_append(&text, " per second");
    return text;
}

/* libvirt's shares are the kernel's cpu.weight where control groups are of version 2, as on Debian since 11. */
void rf_tuning_add(xmlNode *domain, const struct rf_node_guest *guest)
{
    if (!weighted(guest))
        return;
    rf_xml_add_format(rf_xml_add(domain, "blkiotune", NULL), "weight", "%u", disk_weight(guest));
    rf_xml_add_format(rf_xml_add(domain, "cputune", NULL), "shares", "%u", guest->asked->weight);
}

void rf_tuning_add_disk(xmlNode *disk, const struct rf_node_guest *guest)
{
    if (!limited(guest))
        return;
    xmlNode *tune = rf_xml_add(disk, "iotune", NULL);
    if (guest->asked->io.bandwidth)
        rf_xml_add_format(tune, "total_bytes_sec", "%" PRIu64, guest->asked->io.bandwidth);
    if (guest->asked->io.iops)
        rf_xml_add_format(tune, "total_iops_sec", "%u", guest->asked->io.iops);
}

static virTypedParameter number(const char *name, unsigned long long value, int type)
{
    virTypedParameter parameter = {.type = type};
    snprintf(parameter.field, sizeof(parameter.field), "%s", name);
    if (type == VIR_TYPED_PARAM_UINT)
        parameter.value.ui = (unsigned)value;
    else
        parameter.value.ul = value;
    return parameter;
}

/* The weight's word of such a text, or the limits' words: what changes together. The caller frees it. */
static char *part(const char *text, bool weight)
{
    const size_t first = rf_starts_with(text, "weight=") ? strcspn(text, " ") : 0;
    return weight ? rf_format("%.*s", (int)first, text) : rf_strdup(text + first + strspn(text + first, " "));
}

/* Of the processors and of the disks; the second is asked for where the first was refused, too. */
static int give_weight(virDomainPtr domain, const struct rf_node_guest *guest, rf_error **err)
{
    const unsigned weight = guest->asked->weight ? guest->asked->weight : WEIGHT;
    virTypedParameter shares = number(VIR_DOMAIN_SCHEDULER_CPU_SHARES, weight, VIR_TYPED_PARAM_ULLONG);
    virTypedParameter block = number(VIR_DOMAIN_BLKIO_WEIGHT, disk_weight(guest), VIR_TYPED_PARAM_UINT);
    rf_autoerror rf_error *cores = NULL;
    if (virDomainSetSchedulerParametersFlags(domain, &shares, 1, VIR_DOMAIN_AFFECT_LIVE) < 0)
        rf_libvirt_fail(&cores, "cannot set the CPU weight of %s", guest->asked->name);
    if (virDomainSetBlkioParameters(domain, &block, 1, VIR_DOMAIN_AFFECT_LIVE) < 0)
        rf_libvirt_fail(err, "cannot set the disk I/O weight of %s", guest->asked->name);
    else if (!cores)
        return 0;
    else if (err)
        *err = RF_STEAL(cores);
    return -1;
}

static int give_limits(virDomainPtr domain, const struct rf_node_guest *guest, rf_error **err)
{
    virTypedParameter limits[] = {
        /* 0 takes a limit away */
        number(VIR_DOMAIN_BLOCK_IOTUNE_TOTAL_BYTES_SEC, guest->asked->io.bandwidth, VIR_TYPED_PARAM_ULLONG),
        number(VIR_DOMAIN_BLOCK_IOTUNE_TOTAL_IOPS_SEC, guest->asked->io.iops, VIR_TYPED_PARAM_ULLONG)};
    for (size_t i = 0; i < rf_guest_disk_count(guest); i++) {
        rf_autofree char *disk = rf_disk_target(guest, i);
        if (virDomainSetBlockIoTune(domain, disk, limits, (int)RF_COUNT(limits), VIR_DOMAIN_AFFECT_LIVE) < 0)
            return rf_libvirt_fail(err, "cannot set the disk I/O limits of %s", guest->asked->name);
    }
    return 0;
}

char *rf_tuning_apply(virDomainPtr domain, const struct rf_node_guest *guest, const char *former, bool sure,
                      rf_error **err)
{
    rf_autofree char *wanted = rf_tuning_text(guest), *why = NULL;
    char *in_force = rf_strdup("");
    for (int weight = 1; weight >= 0; weight--) {
        rf_autofree char *new = part(wanted, weight), *old = part(former, weight);
        rf_autoerror rf_error *error = NULL;
        const bool changed = !sure || strcmp(new, old) != 0;
        const bool given =
            !changed || (weight ? give_weight(domain, guest, &error) : give_limits(domain, guest, &error)) == 0;
        rf_autofree char *text = given ? NULL : rf_error_text(error);
        const char *has = given ? new : old;
        if (!given)
            rf_append(&why, "%s%s", why ? "; " : "", text);
        rf_append(&in_force, "%s%s", *in_force && *has ? " " : "", has);
    }
    if (why)
        rf_fail(err, RF_FAILED, "%s", why);
    return in_force;
}

static bool has(const xmlNode *node, const char *attribute, const char *value)
{
    rf_autofree char *found = rf_xml_attribute(node, attribute);
    return found && strcmp(found, value) == 0;
}

/* These keep what an administrator has set, and return whether they added something. */
static bool ensure_attribute(xmlNode *node, const char *name, const char *value)
{
    return !xmlHasProp(node, BAD_CAST name) && xmlNewProp(node, BAD_CAST name, BAD_CAST value);
}

static bool ensure_timer(xmlNode *clock, const char *name, const char *attribute, const char *value)
{
    for (xmlNode *timer = xmlFirstElementChild(clock); timer; timer = xmlNextElementSibling(timer))
        if (has(timer, "name", name))
            return false;
    return rf_xml_add(clock, "timer", "name", name, attribute, value, NULL);
}

static xmlNode *driver_of(xmlNode *device)
{
    return rf_xml_child(device, "driver") ?: rf_xml_add(device, "driver", NULL);
}

/* The kernel's SMB client is unreliable with io_uring, and a disk keeps its mode when it moves to another pool. */
static bool may_use_io_uring(const rf_profile *profile)
{
    for (size_t i = 0; i < profile->storage.pools_count; i++)
        if (profile->storage.pools[i].kind == RF_POOL_SMB)
            return false;
    return true;
}

static bool set_io_mode(xmlNode *driver, const rf_profile *profile)
{
    if (may_use_io_uring(profile))
        return ensure_attribute(driver, "io", "io_uring");
    return has(driver, "io", "io_uring") && xmlUnsetProp(driver, BAD_CAST "io") == 0;
}

/* One thread takes the virtio disks out of QEMU's main loop. SATA disks cannot have one. */
static bool add_io_defaults(xmlNode *domain, const rf_profile *profile)
{
    const bool own_threads = rf_xml_child(domain, "iothreadids");
    bool changed = false, threaded = false;
    for (xmlNode *device = xmlFirstElementChild(rf_xml_child(domain, "devices")); device;
         device = xmlNextElementSibling(device)) {
        const bool disk = has(device, "device", "disk") && has(rf_xml_child(device, "driver"), "type", "qcow2");
        const bool virtio =
            disk ? has(rf_xml_child(device, "target"), "bus", "virtio") : has(device, "model", "virtio-scsi");
        changed |= disk && set_io_mode(driver_of(device), profile);
        threaded |= virtio && !own_threads && ensure_attribute(driver_of(device), "iothread", "1");
    }
    if (threaded && !rf_xml_child(domain, "iothreads"))
        rf_xml_add_text(domain, "iothreads", "1");
    return changed || threaded;
}

/* Windows counts the RTC's ticks for its clock, and an emulated HPET only costs time beside the Hyper-V timers. */
static bool add_windows_defaults(xmlNode *domain)
{
    xmlNode *hyperv = rf_xml_child(rf_xml_child(domain, "features"), "hyperv"), *clock = rf_xml_child(domain, "clock");
    if (!rf_xml_child(hyperv, "vpindex") || !clock)
        return false;
    bool changed = !rf_xml_child(hyperv, "ipi") && rf_xml_add(hyperv, "ipi", "state", "on", NULL);
    changed |= ensure_timer(clock, "rtc", "tickpolicy", "catchup");
    changed |= ensure_timer(clock, "pit", "tickpolicy", "discard");
    changed |= ensure_timer(clock, "hpet", "present", "no");
    return changed;
}

/* An idle desktop system would suspend itself, and stop serving. */
static bool forbid_sleep(xmlNode *domain)
{
    if (rf_xml_child(domain, "pm"))
        return false;
    xmlNode *pm = rf_xml_add(domain, "pm", NULL);
    rf_xml_add(pm, "suspend-to-mem", "enabled", "no", NULL);
    rf_xml_add(pm, "suspend-to-disk", "enabled", "no", NULL);
    return true;
}

bool rf_tuning_add_defaults(xmlNode *domain, const rf_profile *profile)
{
    bool changed = add_io_defaults(domain, profile);
    changed |= add_windows_defaults(domain);
    changed |= forbid_sleep(domain);
    return changed;
}
