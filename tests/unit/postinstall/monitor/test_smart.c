/* SPDX-License-Identifier: GPL-3.0-or-later */
#include "postinstall/monitor/smart.h"
#include "tests/unit/unit.h"

#define PASSED "'smart_status':{'passed':true},"
#define ATTRIBUTE(id, name, value, raw)                                                                                \
    "'ata_smart_attributes':{'table':[{'id':" #id ",'name':'" name "','value':" #value ",'raw':{'string':'" raw "'}}]" \
    "}"

static void warnings(void **state)
{
    (void)state;
    static const struct {
        const char *report, *warning;
    } rows[] = {
        {PASSED ATTRIBUTE(5, "Reallocated_Sector_Ct", 100, "8 (0 65535)"), NULL},
        {PASSED ATTRIBUTE(5, "Reallocated_Sector_Ct", 90, "50"), "reallocated sectors: 50"},
        {PASSED ATTRIBUTE(197, "Current_Pending_Sector", 100, "3"), "unreadable sectors: 3"},
        {PASSED ATTRIBUTE(198, "Offline_Uncorrectable", 100, "2"), "unreadable sectors: 2"},
        {PASSED ATTRIBUTE(197, "Current_Pending_ECC_Cnt", 100, "1"), NULL}, /* Crucial MX500: flips between 0 and 1 */
        {PASSED ATTRIBUTE(198, "Host_Reads_GiB", 100, "48211"), NULL},      /* OCZ */
        {PASSED ATTRIBUTE(5, "Reallocate_NAND_Blk_Cnt", 80, "64"), "reallocated sectors: 64"},
        {PASSED ATTRIBUTE(202, "Percent_Lifetime_Remain", 0, "100"), "100 % of its write endurance used"},
        {PASSED ATTRIBUTE(233, "Media_Wearout_Indicator", 0, "19572"),
         NULL}, /* a new disk that does not use the value */
        {PASSED "'ata_smart_attributes':{'table':[{'id':231,'name':'SSD_Life_Left','value':0,'thresh':10}]}",
         "100 % of its write endurance used"},
        {PASSED ATTRIBUTE(177, "Wear_Leveling_Count", 7, "2900"), "93 % of its write endurance used"},
        {PASSED ATTRIBUTE(233, "NAND_Writes_GiB", 1, "2900"), NULL},
        {PASSED "'ata_smart_data':{'self_test':{'status':{'value':121,'passed':false}}}", "last self-test failed"},
        {PASSED "'nvme_self_test_log':{'table':[{'self_test_result':{'value':7}}]}", "last self-test failed"},
        {PASSED "'nvme_smart_health_information_log':{'percentage_used':89,'media_errors':0}", NULL},
        {"'smart_status':{'passed':false},'nvme_smart_health_information_log':{'percentage_used':120}",
         "SMART health check failed, 120 % of its write endurance used"},
    };
    for (size_t i = 0; i < RF_COUNT(rows); i++) {
        rf_autofree char *members = rf_replace(rows[i].report, "'", "\""), *text = rf_format("{%s}", members);
        rf_autojson json_t *report = json_loads(text, 0, NULL), *summary = rf_smart_summary(report);
        assert_non_null(summary);
        assert_string_equal(rf_json_string(summary, "warning") ?: "none", rows[i].warning ?: "none");
    }
}

static void a_disk_without_smart_has_no_summary(void **state)
{
    (void)state;
    rf_autorunner rf_runner *runner = rf_runner_dry();
    assert_null(rf_smart_read(runner, "vda"));
    assert_null(rf_smart_read(runner, "nvme0n1"));
    assert_string_equal(rf_runner_dry_text(runner), "smartctl --json=c --all --device=nvme,0xffffffff /dev/nvme0n1\n");
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(warnings),
        cmocka_unit_test(a_disk_without_smart_has_no_summary),
    };
    return cmocka_run_group_tests_name("postinstall/monitor/smart", tests, NULL, NULL);
}
