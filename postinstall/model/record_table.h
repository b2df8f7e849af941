/* SPDX-License-Identifier: GPL-3.0-or-later */
/*
 * Every record that a node stores, one row each. postinstall/model/record.h makes an enum of the rows, record.c a
 * table, and `richtfest docs files` the manual's list.
 *
 *     RECORD(name, path, size limit, format, flags, content)
 *
 * A path's first "*" is the record's key, usually a guest's name; the second is its part. A format other than 0 must
 * equal the document's "format". The flags are those of enum rf_record_flag, without their prefix.
 */
/* clang-format off */
RECORD(RF_REC_SETTLED, GUEST "settled.json", 4 * KIB, 0, SHARED | SAVED | OUTLASTS_RESTORE,
       "Marks the guest as provisioned, with its recipe")
RECORD(RF_REC_ADDRESS, GUEST "address", 4 * KIB, 0, SHARED | SAVED | OUTLASTS_RESTORE,
       "The IP address, fixed from the first definition until deletion")
RECORD(RF_REC_BORN, GUEST "born", 4 * KIB, 0, SHARED | SAVED | ENDS_LOGINS,
       "A random generation ID, renewed with the disk and at a rollback. The domain's `<genid>` derives from it. "
       "Members enrol again when their domain controller's changes.")
RECORD(RF_REC_LINEAGE, GUEST "lineage.json", 4 * KIB, 0, SHARED | SAVED,
       "The disk's lineage, with its `epoch`, its `term` and up to 16 `earlier` terms. Beside an export, `exported` "
       "is the export's time.")
RECORD(RF_REC_PASSED_OVER, GUEST "passed-over.json", MIB, 0, SHARED | OUTLASTS_RESTORE,
       "The backups that an administrator has passed over for an older one, which `guest recover` no longer proposes")
RECORD(RF_REC_DISK_COUNT, GUEST "disk-count", 4 * KIB, 0, SHARED | SAVED,
       "The number of disks that the guest was last defined with, so that a lost one is not created again empty")
RECORD(RF_REC_ZONE, GUEST "zone", 4 * KIB, 0, SHARED | SAVED, "A domain controller's DNS zone, which is permanent")
RECORD(RF_REC_IMAGE, GUEST "image.json", 4 * KIB, 0, SHARED | SAVED, "The cloud image that the disk came from")
RECORD(RF_REC_SECRETS, GUEST "secrets.json", MIB, 0, SHARED | SAVED,
       "Passwords between generation and delivery; deleted afterwards")
RECORD(RF_REC_KEPT_SECRETS, GUEST "kept.json", MIB, 0, SHARED | SAVED | ENDS_LOGINS,
       "Passwords that probes need (`keep: true`); never delivered")
RECORD(RF_REC_GENERATED, GUEST "generated.json", MIB, 0, SHARED | SAVED,
       "The names of generated secrets, so that none is generated twice")
RECORD(RF_REC_CERTIFICATE, GUEST "certificate.pem", 64 * KIB, 0, SHARED | SAVED | RESET | ENDS_LOGINS,
       "The guest's certificate")
RECORD(RF_REC_ENROLLED, GUEST "enrolled.json", 4 * KIB, 0, SHARED | SAVED | RESET | ENDS_LOGINS,
       "Digests of its enrolment in the domain")
RECORD(RF_REC_SEEDED, GUEST "seeded.json", 4 * KIB, 0, SHARED | SAVED, "Digests of the settings in its seed")
RECORD(RF_REC_CONFIGURED, GUEST "configured.json", 4 * KIB, 0, SHARED | SAVED | RESET | ENDS_LOGINS,
       "Digests of the settings and scripts that it has applied")
RECORD(RF_REC_GROWN, GUEST "grown", 4 * KIB, 0, SHARED | SAVED | RESET | ENDS_LOGINS,
       "The disk size that its file system uses")
RECORD(RF_REC_REFUSED, GUEST "refused.json", 4 * KIB, 0, SHARED | SAVED,
       "Newer scripts that failed, with count and reason")
RECORD(RF_REC_UNTOLD, GUEST "untold.json", MIB, 0, SHARED | SAVED,
       "For a guest without `configure`: the values from its seed, or those that the admin was asked to apply")
RECORD(RF_REC_FORMER_ADMINS, GUEST "former-admins.json", MIB, 0, SHARED | SAVED,
       "For such a guest: earlier admins, whose keys it may still accept")
RECORD(RF_REC_REVOKED, GUEST "revocations.json", 64 * KIB, 0, SHARED | SAVED,
       "Which version of the list of disabled users the guest has applied, or why that failed")
RECORD(RF_REC_AFTER_RESTORE, GUEST "after-restore", 64 * KIB, 0, SHARED | SAVED,
       "Present until the recipe's hook has run after a restore; holds the reason if it failed")
RECORD(RF_REC_DEFINITION, GUEST "definition.json", 16 * MIB, 0, SHARED | SAVED,
       "The libvirt definition and snapshots of a guest that another member can take over")
RECORD(RF_REC_NEXT_DEFINITION, GUEST "definition.local", 16 * MIB, 0, SAVED | STRICT,
       "The same, while its disks are switched to or from DRBD")
RECORD(RF_REC_CHANGE, GUEST "before-*", 4 * KIB, 0, SHARED, "A change in progress, and its snapshot")
RECORD(RF_REC_RETIRED, GUEST "retired", 4 * KIB, 0, SHARED,
       "Present while the guest is off because the profile has removed or stopped it")
RECORD(RF_REC_DISK_LOSS, GUEST "was-damaged", 4 * KIB, 0, SHARED,
       "Present from the finding of a damaged or missing disk until it is replaced or passes a check")
RECORD(RF_REC_DISK_DELETION, GUEST ".ran-on-deleted-file", 4 * KIB, 0, SHARED,
       "The deleted or renamed files that the guest has run on")
RECORD(RF_REC_SHARED_OPERATION, GUEST "operation.json", 64 * KIB, 1, SHARED | STRICT,
       "The unfinished operation of a guest that another member can take over")
RECORD(RF_REC_OLD_RESTORE, GUEST "restore", 4 * KIB, 0, SHARED, "A restore that release 0.2.0 has scheduled")
RECORD(RF_REC_HEALTH, GUEST "health.json", 64 * KIB, 0, OBSERVED, "When the guest first became healthy")
RECORD(RF_REC_PROBES, GUEST "probes.json", MIB, 0, OBSERVED, "Each probe's history")
RECORD(RF_REC_OUTAGE, GUEST "outage", 4 * KIB, 0, OBSERVED,
       "The number of consecutive failed checks, and whether they were reported")
RECORD(RF_REC_OUTAGE_MESSAGE, GUEST "outage-message", 64 * KIB, 0, OBSERVED, "The text of that report")
RECORD(RF_REC_LOGINS, GUEST "logins", 64 * KIB, 0, 0, "Time and result of the last login check")
RECORD(RF_REC_RENEWAL, GUEST "renewal-warning", 64 * KIB, 0, 0, "The last certificate warning that was reported")

RECORD(RF_REC_OPERATION, STATE "operations/*.json", 64 * KIB, 1, STRICT, "A guest's unfinished operation")
RECORD(RF_REC_FAILED_MOVE, STATE "operations/*.failed-move.json", MIB, 0, 0, "Why a guest's move has failed")
RECORD(RF_REC_POOL, STATE "pools/*.json", 64 * KIB, 1, 0, "A pool that exists, and is never created again")
RECORD(RF_REC_LOCATIONS, STATE "locations/*.json", 64 * KIB, 1, STRICT, "The pools of a guest's disks")
RECORD(RF_REC_POOL_MOVE, STATE "locations/*.move", 16 * MIB, 1, STRICT, "A disk's unfinished move between pools")
RECORD(RF_REC_BINDING, STATE "locations/*.shared", 4 * KIB, 0, 0,
       "The shared pool whose owner record the node checks before it starts or changes a guest")
RECORD(RF_REC_CONDITION, STATE "conditions/*.json", 8 * MIB, 0, 0,
       "A guest's last reported free space, update state and version")
RECORD(RF_REC_REPLICATION, STATE "replication/*.json", 64 * KIB, 0, 0, "A guest's last transfers")
RECORD(RF_REC_MOVE, STATE "cluster/moves/*.*.json", 32 * MIB, 0, STRICT,
       "A guest's unfinished move to (`in`) or from (`out`) this node")
RECORD(RF_REC_BUNDLE, STATE "cluster/bundle.json", 64 * MIB, 0, STRICT, "The cluster's shared state")
RECORD(RF_REC_INCOMING, STATE "cluster/incoming.json", 64 * MIB, 0, STRICT, "A bundle that is being activated")
RECORD(RF_REC_FOLLOWED, STATE "cluster/followed.json", 64 * MIB, 0, IF_CHANGED,
       "The cluster's profile sections that this node has taken last")
RECORD(RF_REC_RECOVERY, STATE "ca/recovery.local", 64 * MIB, 0, 0, "The cluster that a rebuilt node will found again")
RECORD(RF_REC_REVOCATIONS, STATE "ca/revocations.local", 16 * MIB, 0, STRICT, "The list of disabled users")
RECORD(RF_REC_LOGIN, STATE "ca/*", 64 * KIB, 0, IF_CHANGED,
       "The CA, and the passwords of mail servers, pools and existing domains")
RECORD(RF_REC_BACKUP_JOB, STATE "backup/jobs/*.json", MIB, 0, 0, "A backup job's last results")
RECORD(RF_REC_REPOSITORY, STATE "backup/repository", 64 * KIB, 0, 0, "The repository that those results concern")
RECORD(RF_REC_SURVEY, STATE "backup/survey.json", 64 * MIB, 0, 0, "The findings of the last listing of the repository")
RECORD(RF_REC_SURVEY_COPY, STATE "backup/survey-copy.json", 64 * MIB, 0, 0, "The same for the off-site copy")
RECORD(RF_REC_SURVEY_DAMAGE, STATE "backup/survey-damage.json", 64 * MIB, 0, 0, "The repository is damaged.")
RECORD(RF_REC_SURVEY_FAILURE, STATE "backup/survey-failure.json", 64 * MIB, 0, 0, "Why it could not be listed")
RECORD(RF_REC_UNREADABLE_BACKUPS, STATE "backup/unreadable/*.json", MIB, 0, 0,
       "The guest's backups that a restore could not read")
RECORD(RF_REC_EXPIRY_CLOCK, STATE "snapshot-clock.json", 4 * KIB, 0, 0,
       "When snapshots were last checked for expiry, to notice a jump of the clock")
RECORD(RF_REC_BACKUP_FILES, STATE "backup/files.json", 256 * MIB, 0, 0,
       "The repository's files, to notice those that vanish")
RECORD(RF_REC_COPY_FILES, STATE "backup/copy-files.json", 256 * MIB, 0, 0, "The same for the off-site copy")
RECORD(RF_REC_LAST_RUN, STATE "last_run.json", MIB, 0, STRICT, "Failures that `status` shows until a run completes")
RECORD(RF_REC_UPDATE, STATE "update.json", MIB, 0, IF_CHANGED, "Results of updates")
RECORD(RF_REC_UPDATE_TURN, STATE "update-turn.json", MIB, 0, IF_CHANGED,
       "Exists while this cluster member has the turn for maintenance")
RECORD(RF_REC_ALERTS, STATE "alerts.json", 16 * MIB, 0, IF_CHANGED, "The alerts that each channel has received")
RECORD(RF_REC_LOAD_HOUR, STATE "load/hours/*.json", 16 * MIB, 1, 0, "The load during one hour of the last day")
RECORD(RF_REC_LOAD_DAY, STATE "load/days/*.json", 16 * MIB, 1, 0, "The hourly load of one day of the last month")
RECORD(RF_REC_STAFF_PASSWORD, STATE "staff/*.json", 4 * KIB, 1, 0, "The password hash of a staff account")
RECORD(RF_REC_VPN_USERS, STATE "vpn-users.json", MIB, 0, 0,
       "Whether the domain had the VPN peers' users at the last check")
RECORD(RF_REC_STATE_HOLDER, STATE "guest-state.json", 4 * KIB, 0, IF_CHANGED,
       "Which boot environment has libvirt's current state")
RECORD(RF_REC_UPLINK_ROLLBACK, RF_CONFIG_DIR "/uplink-rollback.json", MIB, 0, STRICT | IF_CHANGED | OPEN_DIRECTORY,
       "The network configuration before an unconfirmed change")
RECORD(RF_REC_PUBLIC, "/etc/nftables.d/richtfest-public.json", MIB, 1, STRICT | IF_CHANGED | OPEN_DIRECTORY,
       "The addresses and routes that public guests and guests with IPv6 need")

RECORD(RF_REC_UNSAVED_ALERTS, BOOT "alerts.json", 16 * MIB, 0, IF_CHANGED, "`alerts.json` while its volume is full")
RECORD(RF_REC_PUBLIC_ACTIVE, BOOT "public.json", MIB, 0, IF_CHANGED, "The part of `richtfest-public.json` in effect")
RECORD(RF_REC_ANSWERS, BOOT "cluster-answers.json", 4 * MIB, 0, IF_CHANGED, "The other members' last answers")
RECORD(RF_REC_LOAD, BOOT "load.json", 64 * MIB, 0, 0, "The last sample of the load counters")
RECORD(RF_REC_PROBE_RESULT, BOOT "probes/*/*.json", MIB, 0, 0, "The last result of a guest's probe")
RECORD(RF_REC_LOGIN_PASS, BOOT "login-passes/*/*", 64 * KIB, 0, 0, "The last successful login of a guest's probe")
RECORD(RF_REC_SMART, BOOT "smart.json", MIB, 0, IF_CHANGED, "The disks' SMART data; smartd's hook removes it")
RECORD(RF_REC_ACTOR, BOOT "actors/*", 64 * KIB, 0, 0, "The admin for whom a session or unit runs")
RECORD(RF_REC_STAFF_QUERY, BOOT "actors/*+*", 0, 0, 0, "Marks that a staff session's query is in the audit log")
RECORD(RF_REC_LIVE_PROGRESS, "/run/richtfest-backup/_live/progress.json", 16 * MIB, 0, 0,
       "The progress of live restores")

/* In the order in which a process takes them. */
RECORD(RF_LOCK_CLONE, BOOT "clone.lock", 0, 0, ORDERED_LOCK, "A node makes one clone at a time.")
RECORD(RF_LOCK_MOVE, BOOT "move.lock", 0, 0, ORDERED_LOCK, "A node sends one guest at a time.")
RECORD(RF_LOCK_NODE, BOOT "lock", 0, 0, ORDERED_LOCK,
       "The node lock: `apply`, updates, reboots, and commands that change a guest. A command releases it while it "
       "waits for a claim.")
RECORD(RF_LOCK_CLAIM, BOOT "guest/*.*.lock", 0, 0, ORDERED_LOCK,
       "A guest's claim for an operation. A restore takes the node lock after it, at its end; nothing waits for a "
       "restore.")
RECORD(RF_LOCK_BACKUP_JOB, BOOT "backup.*.lock", 0, 0, ORDERED_LOCK, "A backup job")
RECORD(RF_LOCK_MOVE_JOURNAL, BOOT "cluster-move-*.lock", 0, 0, ORDERED_LOCK, "A move's journal")
RECORD(RF_LOCK_TRANSFER, BOOT "replication/*.transfer.lock", 0, 0, ORDERED_LOCK, "A transfer of a guest's copy")
RECORD(RF_LOCK_POINT, BOOT "replication/*.point.lock", 0, 0, ORDERED_LOCK, "The files of that copy")
RECORD(RF_LOCK_BUNDLE, BOOT "cluster-*.lock", 0, 0, ORDERED_LOCK, "The cluster's bundle")

RECORD(RF_LOCK_CLAIMS, BOOT "guest/*.lock", 0, 0, LOCK, "Held while a claim is taken")
RECORD(RF_LOCK_WANTED, BOOT "guest/*.*.wanted", 0, 0, LOCK, "Held while an operation waits for its claim")
RECORD(RF_LOCK_POWER_OFF, BOOT "power-off.*.lock", 0, 0, LOCK, "Held while `guest shutdown --force` waits or runs")
RECORD(RF_LOCK_SURVEY, BOOT "backup-survey.lock", 0, 0, LOCK, "The repository's findings")
RECORD(RF_LOCK_REVOCATIONS, BOOT "revocations.lock", 0, 0, LOCK, "The list of disabled users")
RECORD(RF_LOCK_DEFINE, BOOT "define.lock", 0, 0, LOCK, "Held while libvirt validates a guest's definition")
RECORD(RF_LOCK_MESH, BOOT "mesh.lock", 0, 0, LOCK, "The cluster's network")
RECORD(RF_LOCK_UPLINK, BOOT "uplink.lock", 0, 0, LOCK, "The uplink's configuration")
RECORD(RF_LOCK_PUBLIC, BOOT "public.lock", 0, 0, LOCK, "The public guests' addresses and routes")
RECORD(RF_LOCK_OWNER, BOOT "pools/*.owner.lock", 0, 0, LOCK | OPEN_DIRECTORY, "A guest's disks in a shared pool")
/* clang-format on */
