/* SPDX-License-Identifier: GPL-3.0-or-later */
/* The places that more than one room knows. */
#pragma once

#define RF_STATE_DIR "/var/lib/richtfest"                 /* subvolume `state`: survives a reinstalled root */
#define RF_STATE_PROFILE RF_STATE_DIR "/profile.yaml"     /* 0600 */
#define RF_STATE_GUESTS RF_STATE_DIR "/guests"            /* 0700: what is known of each guest */
#define RF_STATE_PRIVATE RF_STATE_DIR "/private"          /* only with encrypted disks: base/core/private.h */
#define RF_STATE_HANDOVER RF_STATE_DIR "/handover"        /* 0700: age files for the admins */
#define RF_STATE_EVENTS RF_STATE_DIR "/events.jsonl"      /* the runs' events */
#define RF_STATE_LAST_RUN RF_STATE_DIR "/last_run.json"   /* 0600: how the last run ended */
#define RF_STATE_MD_NEWS RF_STATE_DIR "/md_news.json"     /* 0600: what mdadm's monitor said last of arrays */
#define RF_STATE_SPOOL RF_STATE_DIR "/report.spool"       /* not yet delivered to report.url */
#define RF_STATE_SPOOL_MD RF_STATE_DIR "/report-md.spool" /* the same, of mdadm's monitor */
#define RF_POOL_DIR "/var/lib/libvirt/images"             /* the data volume */
#define RF_POOLS_DIR "/var/lib/libvirt/pools"             /* NAME: a further pool's mount point */
#define RF_POOL_IMAGES "images"                           /* below that; absent while it is not mounted */
#define RF_STATE_POOLS RF_STATE_DIR "/pools"              /* NAME.json: the pool has been created */
#define RF_POOL_LINKS RF_POOL_DIR "/pools"                /* NAME: what is mounted for a pool of volumes */
#define RF_POOL_DISKS RF_RUN_DIR "/pool-disks"            /* pool-NAME.N: links to the partitions of ZFS and Ceph */
#define RF_POOL_OSDS RF_RUN_DIR "/pool-osds"              /* the same for their unlocked devices that Ceph may use */
#define RF_POOL_UNUSED "richtfest blank device\n"         /* begins such a device until it is an OSD; then a UUID */
#define RF_POOL_GROUP "rf_pool_"                          /* then its name: a pool's volume group or zpool */
#define RF_ZFS_MODULE "/usr/lib/richtfest/zfs-module"     /* compiles it, and selects a kernel that has it */
#define RF_POOL_THIN "thin"                               /* the thin pool in that */
#define RF_POOL_INITIATOR "iqn.1993-08.org.debian:richtfest:" /* then node.id */
#define RF_STATE_LOCATIONS RF_STATE_DIR "/locations"          /* GUEST.json: its disks in further pools */
#define RF_BASE_IMAGES RF_POOL_DIR "/base"                    /* guests' base images, from the medium */
#define RF_BACKUP_WORK_DIR RF_POOL_DIR "/backup"              /* caches and unfinished restores */
#define RF_TRANSFER_DIR RF_POOL_DIR "/transfer"               /* 0700: the web page's uploads and downloads */
#define RF_CLONE_DIR RF_POOL_DIR "/clone.partial"             /* the export of a running `guest clone` */
#define RF_HA_VOLUMES_DIR RF_POOL_DIR "/replicas"             /* the files below DRBD */
#define RF_FETCHED_DIR RF_POOL_DIR "/fetched"                 /* 0700: what the node fetched, named by SHA-256 */
#define RF_ARTEFACTS_HAND RF_POOL_DIR "/artefacts"            /* artefacts that a person placed there */
#define RF_ARTEFACTS_FILE RF_BASE_IMAGES "/artefacts.json"    /* what the images there hold and lack, from the medium */
#define RF_KEYS_DIR "/usr/share/richtfest/keys"               /* FINGERPRINT.asc: what artefacts are signed with */
#define RF_FURTHER_CA_DIR "/usr/local/share/ca-certificates"
#define RF_FURTHER_CA RF_FURTHER_CA_DIR "/richtfest-%u.crt" /* from 1 on: CAs that came with the medium */
#define RF_RECIPES_DIR "/usr/share/richtfest/recipes"       /* in the image; RICHTFEST_RECIPES overrides it */
#define RF_GUEST_PROGRAMS_DIR "/usr/share/richtfest/guest"  /* what the programs of all recipes share */
#define RF_CONFIG_DIR "/etc/richtfest"                      /* generated; belongs to one root */
#define RF_HTTP_PROXY_FILE RF_CONFIG_DIR "/proxy.env"       /* 0600: http_proxy= and no_proxy= */
#define RF_RUN_DIR "/run/richtfest"                         /* 0700: of this boot only */
#define RF_LIVE_EVENTS RF_RUN_DIR "/events.jsonl"           /* the live system's event log */
#define RF_LIVE_PROFILE RF_RUN_DIR "/live-profile.yaml"     /* 0600: what the live system fetched, even if invalid */
#define RF_TRIAL_GOOD RF_RUN_DIR "/trial-good"              /* boot counting has ended */
#define RF_MEDIUM_DIR "/run/initramfs/live"                 /* where the initrd mounts the medium */
#define RF_MEDIUM_MANIFEST RF_MEDIUM_DIR "/richtfest/manifest.json"

/* In the state directory: the audit log, whose older part ends in ".1", and the link after its last entry, which
 * reveals a truncated log. */
#define RF_AUDIT_FILE "/audit.jsonl"
#define RF_AUDIT_HEAD "/audit.head"
