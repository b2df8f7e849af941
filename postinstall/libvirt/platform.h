/* SPDX-License-Identifier: GPL-3.0-or-later */
/*
 * The virtual hardware that decides where a running guest can migrate:
 *   {"type": "kvm" or "qemu", "machine": "pc-q35-10.0", "cpu": XML of a custom <cpu>}
 * Members with the same type and CPU vendor form a group. settings.platforms.GROUP of the bundle is the platform that
 * all of them can run, plus "nodes": {ID: digest of that member's own platform}.
 */
#pragma once

#include "postinstall/libvirt/libvirt.h"
#include "postinstall/libvirt/xml.h"
#include "postinstall/model/node.h"

/* The most that this host offers to a migratable guest. The caller owns it. */
json_t *rf_platform_host(rf_libvirt *libvirt, bool kvm, rf_error **err);

/* A platform's group, such as "kvm-AMD". The caller frees it. */
char *rf_platform_group(const json_t *platform);

/* `recorded`, reduced to what this host (`own`) can run too. The caller owns it. */
json_t *rf_platform_baseline(rf_libvirt *libvirt, const json_t *recorded, const json_t *own, rf_error **err);

/* The platform that a domain runs with now (`live`) or at its next start. It has no "cpu" if that follows the host.
 * The caller owns it. */
json_t *rf_platform_of_domain(rf_libvirt *libvirt, const char *name, bool live, rf_error **err);

/* Fails with the reason unless this host can run `platform`, which may name a "group" instead of a "cpu". */
int rf_platform_check(rf_libvirt *libvirt, const json_t *platform, rf_error **err);

/* The recorded platform for this node's guests, borrowed; NULL on a standalone node or if there is none yet. Pure. */
const json_t *rf_platform_recorded(const rf_node_model *model);

/* Appends the platform's <cpu> to a domain and returns it; NULL if `platform` is NULL or has none. */
xmlNode *rf_platform_add_cpu(xmlNode *domain, const json_t *platform);

/* Gives a <domain> the accelerator and CPU of `host` if its own are of another group, and the machine type of `host`
 * unless `machine_known`. Returns whether anything changed. Pure. */
bool rf_platform_fit(xmlNode *domain, const json_t *host, bool machine_known);

/* A domain's XML, fitted to this node; NULL if it needs no change or libvirt cannot tell. The caller frees it. */
char *rf_platform_adapt(rf_libvirt *libvirt, const char *xml, bool kvm);
