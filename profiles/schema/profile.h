/* SPDX-License-Identifier: GPL-3.0-or-later */
/*
 * The profile: what should be. Parsed from YAML by one schema table (profiles/schema/schema.c), which also makes the messages, the
 * JSON Schema and the reference page. Widening the profile is a member here and a row there.
 */
#pragma once

#include "base/core/json.h"
#include "base/core/problem.h"
#include "profiles/schema/upkeep.h"
#include "profiles/yaml/include.h"

#include <stdint.h>

#define RF_PROFILE_MAX (1U << 20) /* bytes: a larger profile is rejected */
#define RF_GUESTS_MAX 200
#define RF_CLUSTER_NODES_MAX 16
#define RF_CLUSTER_MESH_PORT 51900 /* a node listens for the peer with index N on this UDP port + N */
#define RF_PROFILE_FORMAT 1        /* the number behind `richtfest:` */

/* The key in the shipped profiles. It spells what to do with it, and its curve point was chosen by that spelling: nobody has
 * the private half. */
#define RF_EXAMPLE_KEY "AAAAC3NzaC1lZDI1NTE5AAAAIEXAMPLE/REPLACE/THIS/BY/YOUR/OWN/PUBLIC/KEY"

enum rf_tristate { RF_ANY = 0, RF_NO, RF_YES };

enum rf_level { RF_LEVEL_SINGLE, RF_LEVEL_RAID1, RF_LEVEL_RAID5, RF_LEVEL_RAID6, RF_LEVEL_RAID10 };

/* Where RAID10 puts the second copy of a block (md(4), "RAID10"). */
enum rf_copies { RF_COPIES_NEAR, RF_COPIES_FAR };

/* Whether a disk that comes into the running node waits for a person. */
enum rf_replace { RF_REPLACE_ASK, RF_REPLACE_AUTO };

/* What opens the encrypted data at each boot. */
enum rf_unlock { RF_UNLOCK_NONE /* it is not encrypted */, RF_UNLOCK_TPM2, RF_UNLOCK_TANG, RF_UNLOCK_PASSPHRASE };

struct rf_texts {
    char **items;
    size_t count;
};

struct rf_admin {
    char *name;
    char **ssh_keys;
    size_t ssh_keys_count;
    char **recipient_keys; /* receive secrets, but neither log in nor sign */
    size_t recipient_keys_count;
};

enum rf_role { RF_ROLE_VIEWER, RF_ROLE_OPERATOR };

struct rf_staff {
    char *name;
    enum rf_role role;
    char **guests; /* an operator's */
    size_t guests_count;
};

struct rf_size_band { /* inclusive bounds in bytes; 0: open */
    uint64_t min, max;
    uint64_t min_rounding, max_rounding; /* half the last digit of each bound as it was written: 0.05 TiB for "3.6T" */
};

struct rf_disk_match {
    struct rf_size_band size;
    enum rf_tristate rotational;
    struct rf_texts model, serial, wwn, path; /* alternatives, each exact or with a trailing "*"; none: any */
    char *transport;                          /* "sata", "nvme", "virtio", "sas", "usb", …; NULL: any */
};

#define RF_MAIN_POOL "main" /* the pool on the node's system disks */
#define RF_POOLS_MAX 8

enum rf_pool_kind { RF_POOL_XFS, RF_POOL_LVM_THIN, RF_POOL_NFS, RF_POOL_SMB, RF_POOL_ISCSI, RF_POOL_CEPH, RF_POOL_ZFS };

enum { RF_CEPH_COPIES = 3 }; /* each on another node */

struct rf_pool {
    char *name;
    enum rf_pool_kind kind;
    struct rf_disk_match match;
    unsigned count, spares;
    enum rf_level level;
    /* Of network pools; NULL if the kind has no such key. */
    char *server, *path, *share, *target, *wwn, *ceph_pool, *user;
    char **monitors;
    size_t monitors_count;
    enum rf_tristate encrypted;
    bool shared; /* it is listed in cluster.pools */
};

#define RF_GUEST_DISKS_MAX 16 /* the boot disk and the data disks */

struct rf_data_disk {
    uint64_t size; /* bytes */
    char *pool;    /* NULL: the guest's */
};

struct rf_retention {
    unsigned daily, weekly, monthly, yearly;
};

/* When something is backed up, and how long its backups are kept. */
struct rf_backup_policy {
    char *at;    /* "02:00" */
    char *every; /* see rf_interval_seconds */
    struct rf_retention keep;
};

struct rf_public_port {
    char *port;             /* "tcp/25", "udp/10000-20000" */
    unsigned to;            /* the guest's port; 0: the same */
    struct rf_sources from; /* empty: see rf_public_sources */
};

struct rf_public {
    char *address, *address6; /* the guest's own; without both, it shares the node's */
    char *dns_name;           /* or NULL */
    struct rf_sources from;   /* empty: everyone */
    struct rf_public_port *ports;
    size_t ports_count;
};

enum rf_guest_state { RF_STATE_RUNNING, RF_STATE_STOPPED };

struct rf_guest {
    char *name;
    char *recipe;
    unsigned cores;    /* 0: the recipe's default */
    uint64_t memory;   /* bytes; 0: the recipe's default */
    uint64_t disk;     /* bytes; 0: the recipe's default */
    json_t *settings;  /* object; checked against the recipe's own schema by postinstall/catalog/recipe.h */
    char *directory;   /* name of a guest that holds the directory, or NULL */
    char *joins;       /* name of the guest whose worker this one is, or NULL */
    char *start_after; /* name of the guest that starts first, or NULL */
    char *address;     /* in network.guests.subnet; NULL: the node gives it one, for good */
    char **reach;      /* names of guests whose ports this one may use */
    size_t reach_count;
    struct rf_texts open; /* further ports for VPN peers and `reach`, written like lan.open */
    char *bridge;         /* name of one of network.bridges, or NULL: it is in the node's own network only */
    char *mac;            /* of the bridged NIC if there is one; NULL: derived from the name */
    unsigned vlan;        /* the tagged network of that bridge, 2 to 4094; 0: what is untagged there */
    struct {
        char *address; /* "dhcp", or "192.168.20.5/24" */
        char *gateway; /* or NULL */
        char **open;   /* "tcp/443", "udp/5060-5070", "all": what others there may begin */
        size_t open_count;
        bool router; /* it may forward packets and serve DHCP there */
    } lan;           /* at the bridge */
    unsigned weight; /* 100 is everybody's, when processors and disks are asked for more than they have */
    struct {
        unsigned iops;      /* requests a second; 0: no limit */
        uint64_t bandwidth; /* bytes a second; 0: no limit */
    } io;
    bool ipv6;
    struct rf_public public;
    char *node; /* initial placement in a cluster, or NULL; see rf_profile_home */
    char *pool; /* where its disks are created; NULL: RF_MAIN_POOL */
    struct rf_data_disk *data_disks;
    size_t data_disks_count;
    bool ha;
    struct {
        char *to;           /* the node that keeps the copy; NULL: the guest is not replicated */
        char *every;        /* see rf_interval_seconds */
        uint64_t bandwidth; /* bytes per second; 0: cluster.bandwidth */
    } replicate;
    bool backup;
    struct rf_backup_policy own_backup; /* zero where the node's applies; see rf_profile_backup_policy */
    enum rf_guest_state state;
    unsigned line, column;
};

/* The node's connection to the provider's network. Members that are not set are NULL, 0 or empty. */
struct rf_uplink {
    enum rf_tristate match_carrier;
    char *match_mac;
    char *address, *gateway;   /* IPv4: "dhcp", "none" or ADDRESS/LENGTH */
    char *address6, *gateway6; /* IPv6: "auto", "none" or ADDRESS/LENGTH */
    struct rf_texts extra_addresses, dns, ntp;
    unsigned mtu, vlan;
    struct {
        struct rf_texts members; /* MAC addresses */
        char *mode, *hash;
    } bond;
};

struct rf_bridge {
    char *name;
    bool uplink; /* over the card that leads out; else over the card `mac` */
    char *mac;   /* or NULL */
};

#define RF_LINKS_MAX 4

struct rf_storage_link {
    char *name;
    char *mac;     /* NULL: a VLAN on the uplink's NIC or bond */
    char *address; /* IPv4, with its prefix length */
    unsigned vlan, mtu;
};

enum rf_tls { RF_TLS_ACME, RF_TLS_OWN };

struct rf_peer {
    char *name;
    char *public_key;         /* base64; NULL: the node makes the peer's keys */
    char *user;               /* the domain account that owns the device, in lower case; or NULL */
    struct rf_texts networks; /* behind a router */
};

/* An Active Directory that Richtfest did not create. */
struct rf_directory {
    char *name;
    char *realm, *server; /* in lower case */
    char *domain;         /* the NetBIOS name; NULL: the realm's first label */
    char *address;
    char *ca;   /* DER in Base64, on one line */
    char *user; /* may create accounts in `ou` */
    char *ou;   /* "Company/Richtfest" */
};

enum rf_fencing { RF_FENCING_WATCHDOG, RF_FENCING_SOFTDOG };

enum rf_timing { RF_TIMING_STANDARD, RF_TIMING_LAN };

enum rf_restore_mode { RF_RESTORE_COMPLETE, RF_RESTORE_LIVE };
enum rf_prune { RF_PRUNE_NODE, RF_PRUNE_ELSEWHERE };

/* Days between two restore tests. */
enum rf_test_interval { RF_TEST_NEVER = 0, RF_TEST_DAILY = 1, RF_TEST_WEEKLY = 7, RF_TEST_MONTHLY = 30 };

enum rf_proxmox_filesystem { RF_PROXMOX_ZFS, RF_PROXMOX_EXT4, RF_PROXMOX_XFS };

struct rf_cluster_node {
    char *id, *endpoint;
    char *second_address; /* on an independent network, for Corosync's second link; or NULL */
};

typedef struct rf_profile {
    char *file;                  /* where it came from, as messages name it */
    char *text;                  /* as it was given, byte for byte (UTF-16: as UTF-8): what the node keeps */
    struct rf_node *document;    /* the text as a tree, for rf_profile_problem */
    struct rf_included included; /* with these, `text` is the flat profile */
    /* Values that 0.1.0 accepted and that keep their meaning, but that a new profile must not have
     * (installer/run/deprecated.h). */
    rf_problems deprecated;
    unsigned format; /* RF_PROFILE_FORMAT */
    struct {
        char *id;
        char *hostname;
        char *timezone;
        struct rf_admin *admins;
        size_t admins_count;
        struct {
            uint64_t memory; /* bytes; 0: computed (postinstall/model/capacity.h) */
            unsigned cores;
        } reserve;
        unsigned overcommit; /* virtual processors of all guests for each of the machine's */
        struct {
            char *url, *sha256; /* both or neither; installer/system/identity.h */
            char *before;       /* see rf_cutoff_time (profiles/schema/delivery.h); NULL: the newest backups */
        } restore;
    } node;
    struct {
        unsigned cores;
        uint64_t memory, storage; /* bytes; 0: not asked */
        bool kvm;
    } requires;
    struct {
        struct rf_uplink uplink;
        char *proxy; /* URL of an HTTP proxy, possibly with credentials; or NULL */
        struct rf_texts no_proxy;
        struct {
            char *subnet; /* "10.20.0.0/24" */
        } guests;
        struct rf_bridge *bridges;
        size_t bridges_count;
        struct rf_storage_link *links;
        size_t links_count;
        struct {
            char *mac; /* NULL: none */
        } second_link;
    } network;
    struct {
        struct rf_disk_match match;
        unsigned count;  /* members */
        unsigned spares; /* disks beside them */
        enum rf_level level;
        enum rf_copies layout; /* of raid10 */
        unsigned missing;      /* members that are left out on purpose, for now */
        enum rf_replace replace;
        unsigned images; /* percent of the volume group for the guests' disk images */
        struct {
            enum rf_unlock unlock;
            struct {
                char *url, *thumbprint; /* both where `unlock` is RF_UNLOCK_TANG, else NULL */
            } tang;
        } encryption;
        struct {
            char **wipe; /* serial numbers, WWNs or bus paths of the disks whose foreign data may be destroyed */
            size_t wipe_count;
        } foreign;             /* empty: all of it is refused */
        struct rf_pool *pools; /* followed by those of cluster.pools */
        size_t pools_count;
    } storage;
    struct rf_guest *guests;
    size_t guests_count;
    struct {
        enum rf_tls tls;
        char *email; /* or NULL */
        struct {
            char *subnet;
            unsigned port;
            char *endpoint; /* NULL: node.hostname */
            struct rf_peer *peers;
            size_t peers_count; /* 0: no VPN */
        } vpn;
        char *acme_directory; /* the URL that RF_TLS_ACME asks */
        struct rf_admin_port ssh, cockpit;
        bool cockpit_totp;
        bool passwordless_export, fleet;
        struct rf_staff *staff;
        size_t staff_count;
    } access;
    struct rf_updates updates;
    struct rf_monitoring monitoring;
    struct rf_directory *directories;
    size_t directories_count;
    struct rf_email mail; /* for the applications; without recipients */
    struct {
        char *url; /* or NULL */
    } report;
    struct {
        char *repository; /* NULL: no backups */
        char *at;         /* "02:00" */
        char *every;      /* see rf_interval_seconds */
        enum rf_restore_mode restore;
        struct {
            char *repository; /* or NULL */
            enum rf_prune prune;
        } copy;
        struct rf_retention keep;
        enum rf_prune prune;
        enum rf_test_interval test;
        bool read_only;
    } backup;
    struct {
        char *id; /* NULL: a standalone node */
        struct rf_cluster_node *nodes;
        size_t nodes_count;
        char *subnet;           /* of the mesh */
        struct rf_sources from; /* who reaches the cluster's sshd from outside the mesh; empty: everyone */
        struct {
            char *endpoint; /* NULL: no witness */
        } witness;
        enum rf_fencing fencing;
        char *watchdog; /* the identity of the hardware watchdog to use, or NULL */
        enum rf_timing timing;
        char *tie_breaker;  /* the node that survives a split, or NULL */
        uint64_t bandwidth; /* bytes per second between two nodes; 0: unknown */
        struct {
            char *switch_url; /* or NULL; may hold a token */
        } front;
        struct rf_pool *pools; /* only while parsing, or if storage.pools cannot take them */
        size_t pools_count;
    } cluster;
    struct {
        char *expires; /* profiles/schema/delivery.h; NULL: never */
        struct {
            char *serial, *uuid, *mac; /* NULL: any */
        } machine;
    } delivery;
    struct {
        enum rf_proxmox_filesystem filesystem;
        char *country, *mailto; /* NULL: the section is absent */
        int keyboard;           /* an index of rf_proxmox_keyboards */
    } proxmox;
} rf_profile;

/* Parses and validates, defaults filled in. `name` is what messages call the text (a path or a URL without secrets). Every problem is added to
 * `problems`; NULL where there is at least one (deprecated values are none). Unknown keys are errors with a suggestion.
 * Pure: no file is opened. */
rf_profile *rf_profile_parse(const char *name, const char *text, size_t size, rf_problems *problems);

/* The same for the text of the file `path`, whose `include` is resolved. */
rf_profile *rf_profile_parse_file(const char *path, const char *text, size_t size, rf_problems *problems);

/* What can be understood of a text that may have problems, for commands that must work nevertheless: an unknown key is left out, a wrong value
 * is as if it were missing, and any text may be NULL but node.id. NULL where not even that is known. Pure. */
rf_profile *rf_profile_glean(const char *name, const char *text, size_t size, rf_problems *problems);

/* The same from a file ("-" is standard input). -1 and *err only where it can't be read; *ret_profile is NULL where it has
 * problems. */
int rf_profile_load(const char *path, rf_profile **ret_profile, rf_problems *problems, rf_error **err);

/* Whether the file is meant for `include`: a YAML mapping with neither `richtfest` nor `node.id`. */
bool rf_profile_is_shared_file(const char *path);

/* As if that guest had not been written; those behind it move up. For a profile that was gleaned. */
void rf_profile_drop_guest(rf_profile *profile, size_t index);

void rf_profile_free(rf_profile *profile);
RF_GUARD(rf_profile, rf_profile_free);
#define rf_autoprofile RF_CLEANUP(rf_guard_rf_profile)

/* Adds a problem at the place where `key` ("requires.memory", "guests[1].settings.realm") stands in the profile's text, or
 * of what is around it where the profile does not have it. For everyone who checks a profile against something else (the
 * machine, a recipe). Keys of settings are letters, digits, "_" and "-", so a path names them all. */
void rf_profile_problem(const rf_profile *profile, rf_problems *problems, const char *key, const char *format, ...)
    RF_PRINTF(4, 5);

/* The same at the key itself, for one that should not be there: the problem is not what it says. */
void rf_profile_problem_key(const rf_profile *profile, rf_problems *problems, const char *key, const char *format, ...)
    RF_PRINTF(4, 5);

/* The first admin who still has RF_EXAMPLE_KEY, or NULL: a server installed with it would let nobody in. */
const struct rf_admin *rf_profile_example_admin(const rf_profile *profile);

/* The JSON Schema (2020-12) for editors, and the reference page (Markdown), both made from the table. */
json_t *rf_profile_json_schema(void);
char *rf_profile_reference(void);

/* The SSH keys of `admin` (NULL: of all admins) that age takes, one per line: who reads what is encrypted to them. All admins' where that one has none;
 * NULL where nobody has any. The caller frees it. Pure. */
char *rf_profile_recipients(const rf_profile *profile, const struct rf_admin *admin);

/* The id from which guest UUIDs, MAC addresses and CA names derive: cluster.id, else node.id. */
const char *rf_profile_identity(const rf_profile *profile);

/* The entry of cluster.nodes with this id (may be NULL), or NULL. */
const struct rf_cluster_node *rf_profile_cluster_node(const rf_profile *profile, const char *id);

/* The node on which a new guest is created: its `node`, else the founder, else the first of cluster.nodes. */
const char *rf_profile_home(const rf_profile *profile, const struct rf_guest *guest);

/* The entry of `guests` with this name, which may be NULL; or NULL. */
const struct rf_guest *rf_profile_guest(const rf_profile *profile, const char *name);

/* The schedule and retention of a guest; for NULL, those of the `backup` section. Its texts are borrowed. */
struct rf_backup_policy rf_profile_backup_policy(const rf_profile *profile, const struct rf_guest *guest);

/* Whether the guest has a schedule or retention of its own. */
bool rf_guest_has_backup_policy(const struct rf_guest *guest);

/* How many disks the profile means: members that are not missing, and spares. */
unsigned rf_profile_disks(const rf_profile *profile);

/* The entry of `directories` with that name, which may be NULL; or NULL. */
const struct rf_directory *rf_profile_directory(const rf_profile *profile, const char *name);

/* The entry of storage.pools or cluster.pools with this name, or NULL. */
const struct rf_pool *rf_profile_pool(const rf_profile *profile, const char *name);

/* Whether the guest's boot disk is created in a shared pool. */
bool rf_profile_guest_shared(const rf_profile *profile, const struct rf_guest *guest);

/* The pool in which the guest's disk `index` is created; 0 is the boot disk. Never NULL. */
const char *rf_profile_disk_pool(const struct rf_guest *guest, size_t index);

/* The kind as a profile spells it. */
const char *rf_pool_kind_name(enum rf_pool_kind kind);

/* Whether it is on the node's own disks, and not on a server. */
bool rf_pool_is_local(const struct rf_pool *pool);

/* Whether it is on an md array; and whether it is Ceph on the cluster's own nodes. */
bool rf_pool_is_array(const struct rf_pool *pool);
bool rf_pool_is_own_ceph(const struct rf_pool *pool);

/* Whether it takes disks of this node: it is local, or such a Ceph. */
bool rf_pool_has_disks(const struct rf_pool *pool);

/* Where the profile lists it: "cluster.pools[0]". The caller frees it. */
char *rf_pool_key(const rf_profile *profile, const struct rf_pool *pool);

/* The pool for which the nodes run Ceph, or NULL. */
const struct rf_pool *rf_profile_own_ceph(const rf_profile *profile);

/* A network pool's server or monitors, and those with the place on them; NULL for a local pool. The caller frees it. */
char *rf_pool_server(const struct rf_pool *pool);
char *rf_pool_source(const struct rf_pool *pool);

/* That entry of `access.staff`, borrowed; NULL if there is none, or `name` is NULL. */
const struct rf_staff *rf_profile_staff(const rf_profile *profile, const char *name);

/* "viewer" or "operator". */
const char *rf_staff_role(const struct rf_staff *staff);

/* Whether this account may operate the guest. */
bool rf_staff_operates(const struct rf_staff *staff, const char *guest);
