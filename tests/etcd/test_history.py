"""What Go's clientv3 sees through gateways is linearizable and its watches miss nothing, while nodes and gateways die and links break."""

from __future__ import annotations

import concurrent.futures
import os
import random

import etcd_lib
import lib
from cluster import Load, ProxiedCluster
from etcd_lib import Gateway
from lib import Workspace, check, check_equal, until
from nemesis import LATE_S, Nemesis, plan

SEED = int(os.environ.get("NEMESIS_SEED", "1"))
SECONDS = int(os.environ.get("NEMESIS_SECONDS", "30"))
FAULTS = ("kill", "pause", "isolate", "one_way_out", "one_way_in", "flap", "half_open", "transfer")


def test_histories_under_faults_are_linearizable(workspace: Workspace) -> None:
    etcd_lib.program(workspace)
    program = etcd_lib.go_program(workspace, "tests/etcd/history")
    cluster = ProxiedCluster(
        workspace, 3, SEED, snapshot_after="1MiB", election_time="1s", heartbeat="100ms"
    )
    try:
        cluster.start().leader()
        gateways = list(etcd_lib.gateways_of(workspace, cluster).values())
        load = Load(
            workspace,
            ",".join(each.address for each in gateways),
            SECONDS + 4 * LATE_S,
            program,
            seed=SEED,
        )
        nemesis = Nemesis(cluster, plan(SEED, SECONDS, FAULTS), SEED)
        chance = random.Random(SEED)
        with concurrent.futures.ThreadPoolExecutor(
            1
        ) as beside:  # nodes that it starts end with its thread
            faults = beside.submit(nemesis.run)
            while concurrent.futures.wait([faults], timeout=4).not_done:
                victim = chance.choice(gateways)
                victim.kill()
                victim.start()
            faults.result()
            print(f"  seed {SEED}: {', '.join(nemesis.done)}", flush=True)
            check_equal(
                load.finish(writes_min=200)["missed"],
                0,
                "changes that watches missed or were told wrong",
            )
            cluster.settle()
    finally:
        cluster.close()


def test_gateways_of_two_stores_are_found(workspace: Workspace) -> None:
    """Planted: what one gateway has acknowledged, the other one does not know."""
    etcd_lib.program(workspace)
    program = etcd_lib.go_program(workspace, "tests/etcd/history")
    gateways = [
        Gateway(workspace, workspace.node(f"node{i}").endpoint, f"dtetcd{i}").start()
        for i in (1, 2)
    ]
    load = Load(workspace, ",".join(each.address for each in gateways), 60, program)
    until(
        lambda: all(
            int(each.call("/v3/kv/range", {"key": "AA=="})["header"]["revision"]) > 100
            for each in gateways
        ),
        "both are written to",
        60,
        0.05,
    )
    load.process.terminate()
    check(
        load.end(writes_min=100, verdict=1)["missed"] > 0,
        "a watch at one misses what is written at the other",
    )


if __name__ == "__main__":
    lib.main(globals())
