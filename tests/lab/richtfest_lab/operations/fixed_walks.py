# SPDX-License-Identifier: GPL-3.0-or-later
"""Walks that never change, and together take every operation of the model.

A step's seed selects its variant. The comments name the variants that the seeds were chosen for.
"""

WALKS = {
    # kill:19 kills a restore.
    "backups": """write:1 backup:1 start:1 write:2 backup:2 write:3 shutdown:1 restore:1 write:4 crash:1 virsh_start:1
                  write:5 timers:1 write:6 live_restore:1 export:1 write:7 load:1 write:8 stop:1 kill:19 abandon:1""",
    # overlap:3 starts a rollback during a snapshot, and kill:13 kills a rollback. The last pool move is offline.
    "snapshots": """write:1 snapshot:1 write:2 rollback:1 start:1 write:3 snapshot:2 write:4 overlap:3 write:5 kill:13
                    resize:1 pool_move:1 write:6 pool_move:2 pool_move:5""",
    # move:2 is live, and kill:17 kills a move. In failover:7 the former host goes on writing, and failover:1 is killed
    # and repeated. With a shared pool, these two isolate the host and cut its power.
    "nodes": """start:1 write:1 backup:1 replicate:1 write:2 move:2 write:3 kill:17 replicate:1 write:4 failover:7
                write:5 replicate:1 failover:1 write:6 backup:1 write:7 replicate:1 lose_host:1""",
    "recovery": """write:1 backup:1 write:2 recover:1 write:3 undo_restore:1 replicate:1 write:4 return_to_copy:1
                   full_pool:1 backup:1 write:5 dead_host:1""",
    # The first rebuild has no backup from which to take the lineage.
    "rebuild": "write:1 replicate:1 rebuild_node:1 write:2 backup:1 replicate:1 rebuild_node:1",
}
REPLICATED = {name: text.split() for name, text in WALKS.items()}
# A guest in a shared pool has no copy, and its pool is no node's own.
NOT_SHARED = {"replicate", "return_to_copy", "full_pool", "dead_host", "rebuild_node"}
SHARED = {name: [step for step in steps if step.partition(":")[0] not in NOT_SHARED]
          for name, steps in REPLICATED.items()}
