"""Replicated logs and backups on links that take longer than any fixed timeout."""

import os
from concurrent.futures import ThreadPoolExecutor, wait

from deployment import cloud, cluster, wait_for
from shaping import LOOPBACK, Shape

VALUE_BYTES = 60_000
# On a busy machine, a starved leader would be replaced, and the snapshot would start again.
SETTINGS = ["params.checkpoint=256KiB", "params.timeout_min=1s", "params.timeout_max=2s"]


def store_values(node, count):
    values = {f"kv/{number}": os.urandom(VALUE_BYTES) for number in range(count)}
    for path, value in values.items():
        wait_for(path, lambda path=path, value=value: node.ask("PUT", path, value).status in (200, 201, 204))
    return values


def test_a_member_joins_with_a_snapshot_that_crosses_the_link_once():
    with cluster("kv", LOOPBACK, settings=SETTINGS) as store:
        stays, _, joins = store.nodes
        store.seedbed("members", "remove", "n2", "--force", at=[stays])
        values = store_values(stays, 50)
        store.network.shape = Shape(0.04, 4)
        before = store.network.bytes_carried

        # It takes at least 12 s.
        store.seedbed("members", "add", "n2", at=[stays])

        # The snapshot has each value under its key, and again in the history of changes.
        assert 1 < (store.network.bytes_carried - before) / (2 * len(values) * VALUE_BYTES) < 1.5
        assert joins.ask("GET", "kv/0?stale=true").body == values["kv/0"]


def test_a_backup_through_a_machine_without_a_vote_leaves_room_for_heartbeats():
    with cloud(LOOPBACK, machines=4) as machines, ThreadPoolExecutor() as pool:
        store_values(machines.nodes[0], 25)
        network = machines.network
        network.shape = Shape(0.04, 2)
        longest_queue = 0

        backup = pool.submit(machines.seedbed, "cloud", "backup", "backup.tar", at=machines.nodes[3:])
        while not wait([backup], timeout=0.1).done:
            longest_queue = max(longest_queue, network.free_at - network.loop.time())

        backup.result()
        # Without pacing, the backup fills the whole buffer, which holds 4 s.
        assert longest_queue < 2
