/* SPDX-License-Identifier: GPL-3.0-or-later */
#include "postinstall/libvirt/counters.h"

#include "base/core/memory.h"
#include "base/core/units.h"
#include "postinstall/libvirt/lifecycle.h"

static json_int_t value_of(const virDomainStatsRecord *record, const char *name)
{
    unsigned long long value = 0;
    virTypedParamsGetULLong(record->params, record->nparams, name, &value);
    return (json_int_t)value;
}

static unsigned count_of(const virDomainStatsRecord *record, const char *name)
{
    unsigned count = 0;
    virTypedParamsGetUInt(record->params, record->nparams, name, &count);
    return count;
}

/* Sums "GROUP.N.FIELD" over all disks or NICs. */
static json_int_t sum_of(const virDomainStatsRecord *record, const char *group, const char *field)
{
    rf_autofree char *count = rf_format("%s.count", group);
    json_int_t sum = 0;
    for (unsigned i = 0; i < count_of(record, count); i++) {
        rf_autofree char *name = rf_format("%s.%u.%s", group, i, field);
        sum += value_of(record, name);
    }
    return sum;
}

static json_t *counters_of(const virDomainStatsRecord *record)
{
    const json_int_t total = value_of(record, "balloon.maximum") * (json_int_t)RF_KIB;
    const json_int_t resident = value_of(record, "balloon.rss") * (json_int_t)RF_KIB; /* includes QEMU itself */
    return json_pack("{s:I,s:I,s:f,s:I,s:I,s:I,s:I,s:I,s:I}", "instance", (json_int_t)virDomainGetID(record->dom),
                     "cores", (json_int_t)count_of(record, "vcpu.current"), "cpu_seconds",
                     (double)value_of(record, "cpu.time") / 1e9, "memory", resident < total ? resident : total,
                     "memory_total", total, "read", sum_of(record, "block", "rd.bytes"), "written",
                     sum_of(record, "block", "wr.bytes"), "received", sum_of(record, "net", "rx.bytes"), "sent",
                     sum_of(record, "net", "tx.bytes"));
}

/* During a job such as a snapshot, libvirt omits what it would have to ask QEMU for. */
static bool is_complete(const virDomainStatsRecord *record)
{
    return !count_of(record, "block.count") || virTypedParamsGet(record->params, record->nparams, "block.0.rd.bytes");
}

static int read_stats(virConnectPtr connection, unsigned groups, virDomainStatsRecordPtr **ret_records)
{
    rf_autofree virDomainPtr *domains = NULL;
    int kept = 0;
    const int count = virConnectListAllDomains(connection, &domains, VIR_CONNECT_LIST_DOMAINS_RUNNING);
    if (count < 0)
        return -1;
    for (int i = 0; i < count; i++)
        if (rf_domain_answers(domains[i]))
            domains[kept++] = domains[i];
        else
            virDomainFree(domains[i]);
    domains[kept] = NULL;
    const int result =
        kept ? virDomainListGetStats(domains, groups, ret_records, VIR_CONNECT_GET_ALL_DOMAINS_STATS_NOWAIT) : 0;
    while (kept--)
        virDomainFree(domains[kept]);
    return result;
}

json_t *rf_domain_counters(rf_libvirt *libvirt, rf_error **err)
{
    const unsigned groups = VIR_DOMAIN_STATS_CPU_TOTAL | VIR_DOMAIN_STATS_BALLOON | VIR_DOMAIN_STATS_VCPU |
                            VIR_DOMAIN_STATS_INTERFACE | VIR_DOMAIN_STATS_BLOCK;
    virConnectPtr connection = rf_libvirt_connect(libvirt, err);
    virDomainStatsRecordPtr *records = NULL;
    if (!connection)
        return NULL;
    const int count = read_stats(connection, groups, &records);
    if (count < 0) {
        rf_libvirt_fail(err, "cannot read the guests' load");
        return NULL;
    }
    json_t *all = json_object();
    for (int i = 0; i < count; i++)
        if (is_complete(records[i]))
            json_object_set_new(all, virDomainGetName(records[i]->dom), counters_of(records[i]));
    virDomainStatsRecordListFree(records);
    return all;
}
