/* SPDX-License-Identifier: GPL-3.0-or-later */
/* Reading the witness's vote from `corosync-quorumtool -s -i`. */
#include "postinstall/ha/corosync.h"
#include "tests/unit/unit.h"

#define MEMBERS                                                                                                        \
    "Nodes:            2\nExpected votes:   3\nQuorum:           2  \nFlags:            Quorate Qdevice \n\n"          \
    "    Nodeid      Votes    Qdevice Name\n"                                                                          \
    "         1          1    A,V,NMW 10.21.0.1 (local)\n"                                                             \
    "         2          1    A,V,NMW 10.21.0.2\n"

static void the_witness_counts_only_while_it_votes(void **state)
{
    (void)state;
    assert_true(rf_quorum_parse(MEMBERS "         0          1            Qdevice\n").witness);
    assert_false(rf_quorum_parse(MEMBERS "         0          0            Qdevice (votes 1)\n").witness);
    assert_false(rf_quorum_parse(MEMBERS).witness);
    assert_false(rf_quorum_parse("").witness);
    assert_false(rf_quorum_parse(NULL).witness);
}

int main(void)
{
    const struct CMUnitTest tests[] = {cmocka_unit_test(the_witness_counts_only_while_it_votes)};
    return cmocka_run_group_tests_name("postinstall/ha/quorum", tests, NULL, NULL);
}
