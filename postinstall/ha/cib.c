/* SPDX-License-Identifier: GPL-3.0-or-later */
#include "postinstall/ha/cib.h"

#include "base/core/memory.h"

#include <string.h>

/* A monitor that times out restarts the guest, which would only add load to a node that is merely busy. Corosync and
 * SBD, not the monitors, detect a failed node. */
#define MONITOR_TIMEOUT "600s"

/* The id of a child element derives from its parent's. */
static xmlNode *add_child(xmlNode *parent, const char *element, const char *suffix)
{
    rf_autofree char *base = rf_xml_attribute(parent, "id"), *id = rf_format("%s-%s", base, suffix);
    return rf_xml_add(parent, element, "id", id, NULL);
}

static void set_all(xmlNode *node, const char *const *attributes)
{
    for (; *attributes; attributes += 2)
        xmlNewProp(node, (const xmlChar *)attributes[0], (const xmlChar *)attributes[1]);
}
#define LIST(...) ((const char *const[]){__VA_ARGS__, NULL})

static void add_pairs(xmlNode *set, const char *const *pairs)
{
    for (; *pairs; pairs += 2)
        set_all(add_child(set, "nvpair", pairs[0]), LIST("name", pairs[0], "value", pairs[1]));
}

static void add_meta(xmlNode *resource, const char *const *pairs)
{
    add_pairs(add_child(resource, "meta_attributes", "meta"), pairs);
}

struct operation {
    const char *name, *interval, *timeout, *role;
};

static xmlNode *add_primitive(xmlNode *parent, const char *id, const char *provider, const char *type,
                              const struct operation *operations)
{
    xmlNode *primitive =
        rf_xml_add(parent, "primitive", "id", id, "class", "ocf", "provider", provider, "type", type, NULL);
    xmlNode *list = rf_xml_add(primitive, "operations", NULL);
    for (const struct operation *operation = operations; operation->name; operation++) {
        rf_autofree char *name = rf_format("%s-%s-%s", id, operation->name, operation->interval);
        rf_xml_add(list, "op", "id", name, "name", operation->name, "interval", operation->interval, "timeout",
                   operation->timeout, "role", operation->role, NULL);
    }
    return primitive;
}

/* Without startup-fencing=false, a node that joins or boots just after the others would be declared fenced and reset
 * itself. DRBD covers that case: a restarted replica is not promoted before it has met its peer. With the
 * policy "stop", SBD learns of a lost quorum only after an election, which can outlast the others' wait.
 * Busy guests are normal load, for which Pacemaker would otherwise run a failover's actions one at a time. */
static void add_properties(xmlNode *root, unsigned wait_seconds)
{
    rf_autofree char *wait = rf_format("%u", wait_seconds);
    xmlNode *set =
        rf_xml_add(rf_xml_add(root, "crm_config", NULL), "cluster_property_set", "id", "cib-bootstrap-options", NULL);
    add_pairs(set, LIST("stonith-enabled", "true", "stonith-watchdog-timeout", wait, "no-quorum-policy", "fence",
                        "startup-fencing", "false", "load-threshold", "0%", "pe-input-series-max", "200",
                        "pe-warn-series-max", "200", "pe-error-series-max", "200"));
}

xmlDoc *rf_cib_base(const rf_cluster *cluster, unsigned wait_seconds)
{
    static const struct operation operations[] = {
        {"start", "0", "120s", NULL}, {"stop", "0", "180s", NULL}, {"monitor", "30s", "60s", NULL}, {0}};
    xmlDoc *document = rf_xml_new("configuration");
    xmlNode *root = rf_xml_root(document);
    add_properties(root, wait_seconds);
    xmlNode *front = add_primitive(rf_xml_add(root, "resources", NULL), RF_CIB_FRONT, "richtfest", "front", operations);
    add_meta(front, LIST("target-role", "Started"));
    xmlNode *constraints = rf_xml_add(root, "constraints", NULL);
    for (size_t i = 0; i < cluster->members_count; i++) {
        const char *node = cluster->members[i].id;
        const bool drained = rf_json_true(rf_cluster_setting(cluster, "drained"), node);
        rf_autofree char *id = rf_format(RF_CIB_FRONT "-on-%s", node);
        rf_xml_add(constraints, "rsc_location", "id", id, "rsc", RF_CIB_FRONT, "node", node, "score",
                   drained ? "-10000" : "0", NULL);
    }
    add_pairs(rf_xml_add(rf_xml_add(root, "rsc_defaults", NULL), "meta_attributes", "id", "defaults", NULL),
              LIST("resource-stickiness", "1000", "migration-threshold", "3", "failure-timeout", "120s"));
    return document;
}

/* The score outweighs the stickiness, but not a drained node's. */
xmlDoc *rf_cib_front_home(const char *node)
{
    xmlDoc *document = rf_xml_new("configuration");
    rf_xml_add(rf_xml_add(rf_xml_root(document), "constraints", NULL), "rsc_location", "id", RF_CIB_HOME, "rsc",
               RF_CIB_FRONT, "node", node, "score", "2000", NULL);
    return document;
}

/* Only a replica that is known to be current gets a promotion score. Promoting includes fencing the peer. */
static void add_disk(xmlNode *resources, const char *id, const char *volume)
{
    static const struct operation operations[] = {{"start", "0", "240s", NULL},
                                                  {"stop", "0", "120s", NULL},
                                                  {"promote", "0", "120s", NULL},
                                                  {"demote", "0", "120s", NULL},
                                                  {"notify", "0", "90s", NULL},
                                                  {"monitor", "29s", MONITOR_TIMEOUT, "Promoted"},
                                                  {"monitor", "31s", MONITOR_TIMEOUT, "Unpromoted"},
                                                  {0}};
    rf_autofree char *drbd = rf_format(RF_CIB_DRBD, volume);
    xmlNode *clone = rf_xml_add(resources, "clone", "id", id, NULL);
    add_meta(clone, LIST("promotable", "true", "clone-max", "2", "clone-node-max", "1", "promoted-node-max", "1",
                         "notify", "true"));
    add_pairs(add_child(add_primitive(clone, drbd, "linbit", "drbd", operations), "instance_attributes", "parameters"),
              LIST("drbd_resource", volume, "adjust_master_score", "0 0 1000 10000"));
}

static void add_guest(xmlNode *resources, const char *id, const struct rf_replica *replica)
{
    rf_autofree char *stop = rf_format("%ds", 2 * RF_HA_SHUTDOWN_SECONDS), *minor = rf_format("%u", replica->minor);
    const char *start = replica->pool ? "480s" : "240s"; /* on NFS, it waits for the former node's lease */
    const struct operation operations[] = {
        {"start", "0", start, NULL}, {"stop", "0", stop, NULL}, {"monitor", "10s", MONITOR_TIMEOUT, NULL}, {0}};
    xmlNode *guest = add_primitive(resources, id, "richtfest", "guest", operations);
    add_meta(guest,
             LIST("target-role", replica->state == RF_REPLICA_ACTIVE && !replica->stopped ? "Started" : "Stopped"));
    add_pairs(add_child(guest, "instance_attributes", "parameters"), LIST("name", replica->guest, "minor", minor));
}

/* Bans `resource` from all but `nodes`. */
static void add_ban(xmlNode *location, const char *resource, const char *role, const char *const *nodes)
{
    set_all(location, LIST("rsc", resource));
    xmlNode *rule = add_child(location, "rule", "rule");
    set_all(rule, LIST("score", "-INFINITY", role ? "role" : NULL, role));
    for (size_t i = 0; nodes[i]; i++)
        set_all(add_child(rule, "expression", i ? "second" : "first"),
                LIST("attribute", "#uname", "operation", "ne", "value", nodes[i]));
}

static void add_placement(xmlNode *constraints, const char *resource, const struct rf_replica *replica)
{
    rf_autofree char *id = rf_format("%s-nodes", resource);
    add_ban(rf_xml_add(constraints, "rsc_location", "id", id, "resource-discovery", "never", NULL), resource, NULL,
            LIST(replica->nodes[0], replica->nodes[1]));
}

/* Promoting a replica takes several transitions, and each waits for every running action. If the front role started in
 * the first one, the guests would wait for its firewall, VPN and proxy. The order applies only when both start. */
static void add_start_before_front(xmlNode *constraints, const char *guest)
{
    rf_autofree char *id = rf_format("%s-before-front", guest);
    rf_xml_add(constraints, "rsc_order", "id", id, "first", guest, "then", RF_CIB_FRONT, "kind", "Optional",
               "symmetrical", "false", NULL);
}

xmlDoc *rf_cib_guest(const struct rf_replica *replica)
{
    rf_autofree char *guest = rf_format(RF_CIB_GUEST, replica->volume), *disk = rf_format(RF_CIB_DISK, replica->volume);
    rf_autofree char *with = rf_format("%s-with-disk", guest), *after = rf_format("%s-after-disk", guest);
    xmlDoc *document = rf_xml_new("configuration");
    xmlNode *resources = rf_xml_add(rf_xml_root(document), "resources", NULL);
    xmlNode *constraints = rf_xml_add(rf_xml_root(document), "constraints", NULL);
    add_disk(resources, disk, replica->volume);
    add_guest(resources, guest, replica);
    add_placement(constraints, disk, replica);
    add_placement(constraints, guest, replica);
    rf_xml_add(constraints, "rsc_colocation", "id", with, "rsc", guest, "with-rsc", disk, "with-rsc-role", "Promoted",
               "score", "INFINITY", NULL);
    rf_xml_add(constraints, "rsc_order", "id", after, "first", disk, "first-action", "promote", "then", guest,
               "then-action", "start", NULL);
    add_start_before_front(constraints, guest);
    return document;
}

xmlDoc *rf_cib_move(const char *volume, bool two_primaries, bool unmanaged)
{
    rf_autofree char *guest = rf_format(RF_CIB_GUEST, volume), *disk = rf_format(RF_CIB_DISK, volume);
    xmlDoc *document = rf_xml_new("configuration");
    xmlNode *resources = rf_xml_add(rf_xml_root(document), "resources", NULL);
    add_meta(rf_xml_add(resources, "clone", "id", disk, NULL), LIST("promoted-max", two_primaries ? "2" : "1"));
    add_meta(rf_xml_add(resources, "primitive", "id", guest, NULL), LIST("maintenance", unmanaged ? "true" : "false"));
    return document;
}

xmlDoc *rf_cib_only_primary(const char *id, const char *volume, const char *node)
{
    rf_autofree char *disk = rf_format(RF_CIB_DISK, volume);
    xmlDoc *document = rf_xml_new("rsc_location");
    set_all(rf_xml_root(document), LIST("id", id));
    add_ban(rf_xml_root(document), disk, "Promoted", LIST(node));
    return document;
}

/* The scores are below the stickiness, so they move no guest that runs. */
xmlDoc *rf_cib_pooled_guest(const rf_cluster *cluster, const struct rf_replica *replica)
{
    rf_autofree char *guest = rf_format(RF_CIB_GUEST, replica->volume);
    xmlDoc *document = rf_xml_new("configuration");
    add_guest(rf_xml_add(rf_xml_root(document), "resources", NULL), guest, replica);
    xmlNode *constraints = rf_xml_add(rf_xml_root(document), "constraints", NULL);
    for (size_t i = 0; i < cluster->members_count; i++) {
        const char *node = cluster->members[i].id;
        const char *other = rf_json_true(rf_cluster_setting(cluster, "drained"), node) ? "0" : "50";
        rf_autofree char *id = rf_format("%s-on-%s", guest, node);
        rf_xml_add(constraints, "rsc_location", "id", id, "rsc", guest, "node", node, "score",
                   strcmp(node, replica->host) == 0 ? "100" : other, NULL);
    }
    return document;
}

xmlDoc *rf_cib_pooled_move(const char *volume, bool moving)
{
    const char *value = moving ? "true" : "false";
    rf_autofree char *guest = rf_format(RF_CIB_GUEST, volume);
    xmlDoc *document = rf_xml_new("configuration");
    add_meta(rf_xml_add(rf_xml_add(rf_xml_root(document), "resources", NULL), "primitive", "id", guest, NULL),
             LIST("maintenance", value, RF_CIB_MOVING, value));
    return document;
}
