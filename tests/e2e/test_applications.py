"""Watches, locks, counters and temporary nodes keep their promises while nodes are killed, paused and cut off."""

import os

import lib
from lib import check, check_equal

import applications
import dongting_client as dongting
from cluster import ProxiedCluster
from nemesis import Nemesis, plan

# By seed, as in test_lin.py.
SEED = int(os.environ.get("NEMESIS_SEED", "1"))
SECONDS = int(os.environ.get("NEMESIS_SECONDS", "20"))
WATCHED = (("", {}), ("", {"filters": 8}), ("guarded", {"depth": 0}), ("jobs", {"filters": 4}), ("", {"initial": True}))


def check_watchers(workspace, cluster, watchers, index, digest):
    """Compare what they were told with what the log of a node says."""
    node = cluster.nodes[1]
    dump = os.path.join(workspace.path, "entries.json")
    with open(dump, "wb") as file:
        file.write(lib.run([workspace.program("storage/dtutl"), "dump", "log", "--data-dir", node.data_dir, "-o", "json"]).out)
    ran = lib.run([workspace.program("tests/watch/watch_check"), dump, str(index)]
                  + [watcher.recording for watcher in watchers], code=None)
    check(ran.code == 0, f"watch_check: {ran.code}: {ran.text[-2000:]}{ran.err}")
    counts = dict(pair.split("=") for pair in ran.text.split())
    check_equal(int(counts["digest"]), digest, f"digest after entry {index}: the log's and the nodes'")
    check(int(counts["told"]) > 100, f"watchers were told enough to judge: {ran.text}")
    return ran.text.strip()


def test_applications_under_faults(workspace):
    cluster = ProxiedCluster(workspace, 3, SEED, election_time="1s", heartbeat="100ms", history_bytes_max="256MiB")
    try:
        cluster.start()
        cluster.leader()
        endpoints = [node.endpoint for node in cluster.nodes.values()]
        watchers = [applications.Watcher(endpoints[at % 3:] + endpoints[:at % 3], os.path.join(workspace.path, f"watcher{at}"),
                                         path, **options) for at, (path, options) in enumerate(WATCHED)]
        holders = [applications.Holder(endpoints, number) for number in range(4)]
        temporary = applications.Temporary(endpoints, 0)
        everybody = watchers + holders + [temporary]
        for each in everybody:
            each.start()
        nemesis = Nemesis(cluster, plan(SEED, SECONDS), SEED)
        nemesis.run()
        for each in everybody:
            each.end()
        cluster.settle()
        client = dongting.Client(cluster.nodes[cluster.leader()].endpoint)
        last = client.put("the-end", "").index
        for watcher in watchers:
            watcher.catch_up(last)
        held = applications.check_holders(holders, *(int(client.get(name)) for name in ("plain", "guarded")))
        check(not temporary.early and temporary.seen > 0, f"temporary nodes went early: {temporary.early}")
        reply = client.wait(client.send(dongting.GET, ["the-end"], {6: True}))
        client.close()
        cluster.caught_up()  # the log of node 1 must reach that reply's index
        for node in cluster.nodes.values():
            node.stop()
        told = check_watchers(workspace, cluster, watchers, reply.index, reply.extras[1])
        print(f"  {', '.join(nemesis.done)}; {held} temporary={temporary.seen}; {told}", flush=True)
    finally:
        cluster.close()


if __name__ == "__main__":
    lib.main(globals())
