"""Nodes that have lost their disks come back with unchanged settings, with encryption and access rules."""

import os
import re
import shutil

import lib
from lib import check, check_equal, until
from helpers.access import Guarded
from test_metrics import page


def lose_disk(node):
    node.kill()
    shutil.rmtree(node.data_dir)


def waits(node, words):
    node.wait_log(f"waits for the other nodes.*{words}", node.log_start)
    check(not os.path.exists(f"{node.data_dir}/identity"), "a node that waits writes nothing")


def readiness(node):
    node.wait_log("dtd: ready", node.log_start)
    return page(re.findall(r"metrics at http://(\S+)/metrics", node.log())[-1], "/readyz")


def await_nodes(ask, ids):
    def is_whole():
        ran = ask("node", "ls", "-o", "json", code=None)
        states = ran.code == 0 and {row["id"]: row["state"] for row in ran.records()}
        return states == dict.fromkeys(ids, "active") and ask("cluster", code=None).code == 0

    until(is_whole, f"the cluster consists of {ids}", period_s=0.3)


def test_emptied_nodes_wait_for_a_quorum_and_then_replace_themselves(workspace):
    guarded = Guarded(workspace, 3, rejoin="yes", metrics="tcp://127.0.0.1:*")
    one, two, three = guarded.cluster.nodes.values()
    guarded.admin("group", "add", "7", "--voters", "1,2,3")
    guarded.admin("mount", "far", "7")
    guarded.admin("put", "far.key", "kept")
    until(lambda: guarded.admin("catalog", "show", code=None).code == 0, "there is a catalog")

    three.kill()
    lose_disk(two)
    one.kill()
    os.rename(one.data_dir, one.data_dir + ".unmounted")
    one.is_new = two.is_new = True  # Not even dtd --create makes them start over.
    one.start(wait=False)
    two.start(wait=False)
    waits(two, "has no data; .* cannot be reached")
    three.start(wait=False)
    waits(one, "once the others have a quorum")
    waits(two, "once the others have a quorum")
    one.stop()
    shutil.rmtree(one.data_dir)
    os.rename(one.data_dir + ".unmounted", one.data_dir)
    one.start(wait=False)
    await_nodes(guarded.admin, (1, 3, 1000002))

    two.kill()
    os.remove(os.path.join(two.data_dir, "joined"))  # As after a crash in its first start.
    two.start()
    one.kill()
    os.rename(one.data_dir, one.data_dir + ".old")
    one.start(wait=False)
    until(lambda: readiness(one)[0] == 200, "the node is ready")
    rows = guarded.admin("node", "ls", "-o", "json").records()
    catalog = guarded.admin("catalog", "show", code=None).text
    check(re.search("voters .*1000001", catalog), catalog)
    check_equal({row["id"]: row["replicas"] for row in rows}, {3: 2, 1000001: 2, 1000002: 2})
    await_nodes(guarded.admin, (3, 1000001, 1000002))
    three.kill()
    two.restart(rejoin="no")
    guarded.admin("put", "far.more", "with the votes of both new nodes")
    check_equal(guarded.admin("get", "far.key").text.strip(), "kept")

    three.start()
    lose_disk(one)
    os.rename(one.data_dir + ".old", one.data_dir)
    one.start(wait=False)
    one.wait_log("was removed .* the same settings and its newer data directory", one.log_start)
    check_equal(readiness(one), (503, "node: this node was removed from the cluster\n"))
    advice = re.findall(r".*(?:node replace|a new id).*", one.log(one.log_start))
    check_equal(advice, [], "advice that would harm the newer node")


def test_a_rejoin_says_that_it_waits_for_the_catalog(workspace):
    cluster = lib.Cluster(workspace, 3, rejoin="yes", metrics="tcp://127.0.0.1:*").start()
    one, two, three = cluster.nodes.values()
    until(
        lambda: re.search(r"voters +1\D+2\D+3", one.ctl("catalog", "show", code=None).text),
        "the catalog has three voters",
    )
    lose_disk(two)
    lose_disk(three)
    until(
        lambda: cluster.status(1).get("leader") == 0, "node 1 notices that the group has no quorum"
    )
    one.ctl("group", "revive", "--all", "--yes", "--timeout", "30s")
    two.start()
    for node in one, two:
        check("may be incomplete" in node.ctl("node", "ls", code=None).err, "node ls warns")
    notes = two.ctl("cluster", code=None).err
    check("catalog rebuild" in notes and "node add" not in notes, notes)
    two.wait_log("warn .* is rejoining.* catalog rebuild", two.log_start)
    status, text = readiness(two)
    check(status == 503 and "catalog rebuild" in text, text)
    one.ctl("catalog", "rebuild", "--timeout", "30s")
    until(lambda: readiness(two)[0] == 200, "the node is ready")


def test_a_node_that_was_added_later_keeps_the_founder_from_starting_over(workspace):
    cluster = lib.Cluster(workspace, 1, spare=1).start()
    cluster.join(2)
    cluster.ctl("node", "add", "2", "--replicas", "2", timeout="30s")
    lose_disk(cluster.nodes[1])
    cluster.nodes[1].is_new = True
    waits(cluster.nodes[1].start(wait=False, rejoin="yes"), "node 2 still runs")
    cluster.nodes[2].kill()
    waits(cluster.nodes[1], "node 2 has stopped calling")
    cluster.nodes[1].restart()


if __name__ == "__main__":
    lib.main(globals())
