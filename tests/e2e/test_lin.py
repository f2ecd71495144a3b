"""What clients see of real nodes that are killed and paused under them is linearizable."""

import concurrent.futures
import os
import shutil
import time

import lib
from cluster import Load, ProxiedCluster, check_memory_use
from lib import Cluster, check, until
from nemesis import LATE_S, Nemesis, plan


def applied(target, group=1):
    """Return the applied index of a group as a node or cluster reports it, or 0 if there is no answer."""
    ran = target.ctl("--group", str(group), "status", "-o", "json", code=None)
    return ran.record().get("applied_index", 0) if ran.code == 0 else 0


def await_entries(target, index, group=1):
    """Wait until a load has brought the log of a group to an index."""
    until(lambda: applied(target, group) >= index, f"group {group} has applied {index} entries", 60, 0.05)


def let_write(target, seconds, entries, group=1):
    """Let a load run for some seconds, or longer if a slow machine needs that for so many entries."""
    start = applied(target, group)
    time.sleep(seconds)
    await_entries(target, start + entries, group)


def test_one_node_killed_again_and_again_stays_linearizable(workspace):
    node = workspace.node(snapshot_after="1MiB", segment_size="256KiB")
    load = Load(workspace, node.endpoint, 600)
    for _ in range(4):
        let_write(node, 0.7, 60)
        node.kill()
        node.start()
    let_write(node, 1.5, 60)
    load.finish(writes_min=200)
    node.stop()


def test_one_node_paused_longer_than_clients_wait_stays_linearizable(workspace):
    node = workspace.node()
    load = Load(workspace, node.endpoint, 600, timeout_ms=300)
    for _ in range(3):
        let_write(node, 0.5, 80)
        node.pause()
        time.sleep(0.6)
        node.resume()
    let_write(node, 1.5, 80)
    counts = load.finish(writes_min=200)
    check(counts["unknown"] > 0, "some writes have no answer")
    node.stop()


def test_a_node_that_forgets_is_found(workspace):
    """Planted: an older copy of the disk takes the place of the node's, and acknowledged writes are gone."""
    node = workspace.node()
    load = Load(workspace, node.endpoint, 600)
    let_write(node, 1, 60)
    node.kill()
    copy = os.path.join(workspace.path, "copy")
    shutil.copytree(node.data_dir, copy, ignore=shutil.ignore_patterns("*.sock"))
    node.start()
    let_write(node, 1.5, 60)
    node.kill()
    shutil.rmtree(node.data_dir)
    shutil.copytree(copy, node.data_dir)
    node.start()
    let_write(node, 1.5, 60)
    load.process.terminate()
    load.end(writes_min=100, verdict=1)


def test_paused_leaders_serve_nothing_old(workspace):
    cluster = Cluster(workspace, election_time="500ms").start()
    cluster.leader()
    load = Load(workspace, cluster.endpoints, 600, timeout_ms=1500)
    for _ in range(2):
        let_write(cluster, 0.5, 60)
        leader = cluster.leader()
        cluster.nodes[leader].pause()
        time.sleep(1.7)  # longer than the election: another leads when it wakes
        cluster.nodes[leader].resume()
    let_write(cluster, 2, 60)
    await_entries(cluster, 300)
    load.finish(writes_min=200)
    cluster.settle()


# By seed: what a cluster meets in these seconds. NEMESIS_SEED, _SECONDS, _NODES make others.
SEED = int(os.environ.get("NEMESIS_SEED", "1"))
SECONDS = int(os.environ.get("NEMESIS_SECONDS", "60"))
NODES = int(os.environ.get("NEMESIS_NODES", "3"))
# Long runs go in rounds, each with keys of its own: a key with many writes of unknown outcome cannot be judged.
ROUND_SECONDS = 60
ELECTION_S = 1.0


def nemesis_round(workspace, cluster, seed, seconds):
    """Faults by seed under load; after the last one the cluster serves at once, and the history is judged."""
    load = Load(workspace, cluster.endpoints, seconds + 2 * LATE_S, timeout_ms=2000, rate=100, seed=seed,
                directory=f"lin{seed}")
    nemesis = Nemesis(cluster, plan(seed, seconds), seed)
    nemesis.run()
    healed = time.monotonic()
    until(lambda: cluster.ctl("put", "healed", "1", code=None, timeout="5s").code == 0,
          "the healed cluster takes a write", 3 * ELECTION_S)
    served = time.monotonic() - healed  # the last try may have taken longer than it had
    print(f"  seed {seed}: {', '.join(nemesis.done)}; served {served:.2f} s after healing", flush=True)
    check(served <= 3 * ELECTION_S, f"the healed cluster took a write after {served:.2f} s")
    load.finish(writes_min=200)
    cluster.settle()


def test_cluster_under_faults_stays_linearizable(workspace):
    cluster = ProxiedCluster(workspace, NODES, SEED, snapshot_after="1MiB", segment_size="1MiB",
                             election_time=f"{ELECTION_S:.0f}s", heartbeat="100ms")
    try:
        cluster.start()
        cluster.leader()
        before = cluster.usage()
        for begin in range(0, SECONDS, ROUND_SECONDS):
            nemesis_round(workspace, cluster, SEED + begin // ROUND_SECONDS,
                          min(ROUND_SECONDS, SECONDS - begin))
        after = cluster.usage()
        print(f"  resident KiB and open files of each node: {before} before, {after} after")
        for number, (resident, files) in after.items():
            check(files <= before[number][1] + 16, f"node {number}: open files {before} {after}")
            check_memory_use(workspace.build, resident <= before[number][0] + 65536,
                             f"node {number}: memory {before} {after}")
    finally:
        cluster.close()


def come_and_go(workspace, cluster, group):
    """A group comes, is used, set and removed. What was cut short is done by the same command again."""
    def patiently(*arguments):
        until(lambda: cluster.ctl("group", *arguments, code=None, timeout="8s").code == 0, " ".join(arguments), 60, 0.1)

    patiently("add", str(group))
    load = Load(workspace, cluster.endpoints, 600, timeout_ms=2000, rate=100, seed=group, group=group,
                directory=f"guest{group}", final_ms=0)
    let_write(cluster, 2, 50, group)
    patiently("set", str(group), "sleep-after=1s", "history-bytes-max=1MiB")
    time.sleep(1)
    patiently("rm", str(group), *(["--snapshot"] if group % 2 else []))
    load.finish(writes_min=20)
    hosts = [record for record in cluster.ctl("group", "ls", "-o", "json", code=None).records() if record["group"] == group]
    check(not hosts, f"group {group} is gone: {hosts}")


def test_groups_that_come_and_go_under_faults_stay_linearizable(workspace):
    cluster = ProxiedCluster(workspace, NODES, SEED, election_time=f"{ELECTION_S:.0f}s", heartbeat="100ms")
    faults = ("kill", "pause", "stop", "isolate", "one_way_in", "one_way_out", "flap", "lossy", "transfer")
    try:
        cluster.start()
        load = Load(workspace, cluster.endpoints, 600, timeout_ms=2000, rate=100, seed=SEED)
        nemesis = Nemesis(cluster, plan(SEED, 18, faults), SEED)
        with concurrent.futures.ThreadPoolExecutor(1) as beside:  # nodes that it starts end with its thread
            ended = beside.submit(nemesis.run)
            for group in (11, 12):
                come_and_go(workspace, cluster, group)
            ended.result()
            print(f"  seed {SEED}: {', '.join(nemesis.done)}", flush=True)
            load.finish(writes_min=200)
            cluster.settle()
    finally:
        cluster.close()


if __name__ == "__main__":
    lib.main(globals())
