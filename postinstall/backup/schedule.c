/* SPDX-License-Identifier: GPL-3.0-or-later */
#include "postinstall/backup/schedule.h"

#include "base/core/memory.h"
#include "base/core/units.h"
#include "postinstall/model/disks.h"
#include "postinstall/model/placement.h"
#include "postinstall/model/pool_room.h"
#include "postinstall/model/restoring.h"
#include "profiles/schema/patterns_cluster.h"

enum { HOUR = 3600, DAY = 24 * HOUR, CHECK_DAYS = 7, GRACE_HOURS = 2 };

bool rf_backup_covers(const struct rf_node_guest *guest)
{
    const enum rf_placement placement = rf_guest_placement(guest);
    return guest->asked->backup && rf_guest_settled(guest) && !rf_guest_restoring(guest) &&
           (placement == RF_GUEST_HERE || (placement == RF_GUEST_HA && rf_guest_is_local(guest)));
}

static bool is_scheduled(const rf_node_model *model, enum rf_job_kind kind)
{
    const rf_profile *profile = model->profile;
    if (!profile->backup.repository || profile->backup.read_only || kind == RF_JOB_RESTORE)
        return false;
    if (kind == RF_JOB_COPY)
        return profile->backup.copy.repository != NULL;
    if (kind == RF_JOB_PRUNE)
        return profile->backup.prune == RF_PRUNE_NODE;
    if (kind == RF_JOB_CHECK) /* in Richtfest 0.1, members do not tell which repository they use */
        return rf_cluster_all_support(model->cluster, RF_CLUSTER_LEVEL_1)
                   ? rf_cluster_maintains_repository(model->cluster, profile)
                   : model->cluster->leader == model->cluster->self;
    return kind != RF_JOB_TEST || profile->backup.test != RF_TEST_NEVER;
}

struct rf_job *rf_backup_jobs(const rf_node_model *model, size_t *ret_count)
{
    struct rf_job *jobs = NULL;
    *ret_count = 0;
    for (enum rf_job_kind kind = 0; kind < RF_JOB_KINDS; kind++) {
        const size_t count = !is_scheduled(model, kind) ? 0 : rf_job_per_guest(kind) ? model->guests_count : 1;
        for (size_t i = 0; i < count; i++) {
            const struct rf_job job = {kind, rf_job_per_guest(kind) ? &model->guests[i] : NULL};
            if (!job.guest || rf_backup_covers(job.guest))
                *(struct rf_job *)rf_array_add(&jobs, ret_count, sizeof(job)) = job;
        }
    }
    return jobs;
}

/* A replicated disk is a block device, which holds all its bytes. */
static uint64_t weight(const struct rf_job *job)
{
    uint64_t bytes = 0;
    if (!job->guest)
        return 0;
    rf_autodisks struct rf_guest_disks disks = rf_guest_disks(job->guest);
    for (size_t i = 0; i < disks.count; i++)
        bytes += rf_guest_placement(job->guest) == RF_GUEST_HA ? rf_guest_disk_bytes(job->guest, i)
                                                               : rf_pool_taken_by(disks.items[i].path);
    return bytes;
}

static int by_urgency(const void *left, const void *right)
{
    const struct rf_job *a = left, *b = right;
    if (!rf_job_saves(a->kind) || !rf_job_saves(b->kind))
        return a->kind != b->kind ? (int)a->kind - (int)b->kind : (a->guest > b->guest) - (a->guest < b->guest);
    const uint64_t first = weight(a), second = weight(b);
    return (first > second) - (first < second);
}

void rf_backup_jobs_sort(struct rf_job *jobs, size_t count)
{
    if (count)
        qsort(jobs, count, sizeof(*jobs), by_urgency);
}

static struct rf_backup_policy policy_of(const rf_profile *profile, struct rf_job job)
{
    return rf_profile_backup_policy(profile, job.guest ? job.guest->asked : NULL);
}

/* The start of the last `days` periods that begin at `backup.at`. */
static time_t period_start(const struct rf_backup_policy *policy, unsigned days, time_t now)
{
    struct tm today;
    localtime_r(&now, &today);
    const struct tm at = {.tm_year = today.tm_year,
                          .tm_mon = today.tm_mon,
                          .tm_mday = today.tm_mday,
                          .tm_hour = atoi(policy->at),
                          .tm_min = atoi(policy->at + sizeof("HH:") - 1),
                          .tm_isdst = -1};
    struct tm first = at, latest = at;
    first.tm_mday -= (int)days - (mktime(&latest) <= now);
    return mktime(&first);
}

/* 0 if there is none. A time in the future, from a wrong clock, must not hold backups off. */
static time_t time_of(const json_t *record, const char *outcome, time_t now)
{
    const time_t when = rf_json_integer(json_object_get(record, outcome), "time", 0);
    return when > now + HOUR ? 0 : when;
}

static bool follows_interval(enum rf_job_kind kind)
{
    return rf_job_saves(kind) || kind == RF_JOB_COPY;
}

/* The intervals of each day start at `backup.at`. The day on which summer time ends gets no extra one. */
static time_t interval_start(const struct rf_backup_policy *policy, time_t now)
{
    const time_t today = period_start(policy, 1, now), every = rf_interval_seconds(policy->every);
    return every >= DAY ? today : now - (now - today) % every;
}

bool rf_job_due(const rf_profile *profile, struct rf_job job, const json_t *record, time_t now)
{
    const enum rf_job_kind kind = job.kind;
    const struct rf_backup_policy policy = policy_of(profile, job);
    const unsigned days = kind == RF_JOB_TEST ? profile->backup.test : kind == RF_JOB_CHECK ? CHECK_DAYS : 1;
    const time_t today = period_start(&policy, 1, now), failed = time_of(record, "failure", now);
    if (time_of(record, "skipped", now) >= today)
        return false;
    if (failed) /* backups are retried hourly, the expensive jobs daily */
        return follows_interval(kind) ? now - failed >= HOUR : failed < today;
    return time_of(record, "success", now) <
           (follows_interval(kind) ? interval_start(&policy, now) : period_start(&policy, days, now));
}

time_t rf_job_waiting(const json_t *record, time_t now)
{
    const time_t succeeded = time_of(record, "success", now);
    return now - (succeeded ? succeeded : rf_json_integer(record, "since", now));
}

unsigned rf_backup_overdue_hours(const rf_profile *profile, struct rf_job job)
{
    const unsigned hours = rf_interval_seconds(policy_of(profile, job).every) / HOUR;
    return hours + (hours / 2 > GRACE_HOURS ? hours / 2 : GRACE_HOURS);
}

bool rf_job_overdue(const rf_profile *profile, struct rf_job job, const json_t *record, time_t now)
{
    return follows_interval(job.kind) && rf_job_waiting(record, now) > rf_backup_overdue_hours(profile, job) * HOUR;
}
