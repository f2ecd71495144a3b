"""One tree over several groups: subtrees that live in another one, and come back."""

import random
import time

import dongting_client as dongting

import lib
from cluster import Load
from lib import Cluster, check, check_equal
from test_lin import await_entries, let_write

MOUNT = 101


def _mounts(cluster, *arguments):
    """{path: group}"""
    return {record["key"]["text"]: record["group"]
            for record in cluster.ctl(*arguments, "mounts", "-o", "json").records()}


def _cluster(workspace, count=1, groups=(5,)):
    cluster = Cluster(workspace, count).start()
    for group in groups:
        cluster.ctl("group", "add", str(group))
    return cluster


def test_a_subtree_goes_to_another_group_and_comes_back(workspace):
    cluster = _cluster(workspace)
    cluster.ctl("mkdir", "sensors")
    cluster.ctl("mount", "sensors", "5")
    cluster.ctl("put", "sensors.a", "1")
    check_equal(cluster.ctl("--group", "5", "get", "sensors.a").text.strip(), "1")
    check_equal(_mounts(cluster), {"sensors": 5})
    check("sensors. -> group 5" in cluster.ctl("ls", "-l").text, "ls -l shows where it lives")
    cluster.ctl("mount", "sensors", "5")  # again: nothing happens
    cluster.ctl("mount", "sensors", "1", code=4)
    ran = cluster.ctl("unmount", "sensors", code=4)
    check("not empty" in ran.err, ran.err)
    cluster.ctl("unmount", "sensors", "--remove")
    cluster.ctl("unmount", "sensors")  # again: nothing happens
    check_equal(_mounts(cluster), {})
    check_equal(_mounts(cluster, "--group", "5"), {"sensors": 0}, "who comes late is told")
    cluster.ctl("put", "sensors.a", "2")
    cluster.ctl("mount", "sensors", "5", code=4)
    cluster.ctl("mount", "sensors", "5", "--replace")
    check_equal(_mounts(cluster, "--group", "5"), {}, "it is back in group 5")


def test_a_group_stays_while_a_subtree_lives_in_it(workspace):
    cluster = _cluster(workspace, groups=(5, 6))
    cluster.ctl("mount", "m", "5")
    cluster.ctl("mount", "m.n", "6")
    for group, path in ((5, "m"), (6, "m.n")):
        ran = cluster.ctl("group", "rm", str(group), code=4)
        check(f"{path} lives in it" in ran.err, ran.err)
    cluster.ctl("unmount", "m.n")
    cluster.ctl("group", "rm", "6")
    cluster.ctl("put", "m.a", "1")


def test_a_stale_batch_reads_from_several_groups_and_says_so(workspace):
    cluster = _cluster(workspace)
    cluster.ctl("mount", "m", "5")
    ran = cluster.ctl("batch", "-", stdin=b"put m.a 1\nput b 2\nget m.a\nget b\nget m.a\n")
    check_equal([line.split("\t")[-1] for line in ran.lines[2:]], ["1", "2", "1"])
    check_equal(ran.err, "")
    ran = cluster.ctl("--consistency", "stale", "batch", "-", stdin=b"get m.a\nget b\n")
    check("from 2 groups" in ran.err, ran.err)


def test_what_cannot_be_mounted_is_refused_before_anything_changes(workspace):
    cluster = _cluster(workspace)
    ran = cluster.ctl("mount", "a", "1", code=4)
    check("lives in group 1 without a mount point" in ran.err, ran.err)
    cluster.ctl("mount", "a", "77", code=2)
    cluster.ctl("mount", "a", "0", code=2)
    cluster.ctl("mount", ".", "5", code=2)
    cluster.ctl("mount", "a.b", "5", code=3)
    cluster.ctl("mount", "-p", "a.b", "5")
    check_equal(_mounts(cluster), {"a.b": 5})


def test_a_command_that_ended_half_way_is_finished_by_the_same_one(workspace):
    cluster = _cluster(workspace)
    clients = {group: dongting.Client(cluster.endpoints, group=group) for group in (0, 5)}

    def ask(group, operation, *body):
        return clients[group].call(operation, list(body))

    # Each state that a crash between two steps leaves behind.
    ask(5, dongting.MKDIR, b"m")
    cluster.ctl("mount", "m", "5")
    ask(5, MOUNT, b"m", 0)
    check_equal(_mounts(cluster), {"m": 5}, "nobody can use it")
    cluster.ctl("unmount", "m")
    check_equal(_mounts(cluster), {})
    ask(0, MOUNT, b"m", 5)
    cluster.ctl("mount", "m", "5")
    check_equal(_mounts(cluster, "--group", "5"), {})
    ask(5, MOUNT, b"m", 0)
    cluster.ctl("mount", "m", "5")
    cluster.ctl("--group", "5", "put", "m.a", "1")


def test_a_mounted_subtree_stays_linearizable_while_nodes_are_killed(workspace):
    cluster = _cluster(workspace, 3, (5, 6))
    cluster.ctl("mount", "m", "5")
    cluster.ctl("mount", "n", "6")
    loads = [Load(workspace, cluster.endpoints, 600, directory=directory) for directory in ("lin", "m", "n")]
    for number in (1, 2, 3):
        time.sleep(0.7)  # the load is what passes the time
        cluster.nodes[number].kill()
        cluster.nodes[number].start()
    let_write(cluster, 2, 20, 5)
    for group, load in zip((1, 5, 6), loads):
        await_entries(cluster, 130, group)
        load.finish(writes_min=80)
    entries = cluster.ctl("--group", "5", "status", "-o", "json").record()["last_index"]
    check(entries > 80, f"the load was in group 5, which has {entries} entries")


def test_a_mount_killed_at_any_moment_is_finished_by_the_next(workspace):
    cluster = _cluster(workspace, 3)
    chance = random.Random(5)
    for turn in range(12):
        command = ("unmount", "--remove", "m") if turn % 2 else ("mount", "-p", "m", "5")
        process = cluster.nodes[1].ctl_start(*command)
        time.sleep(chance.uniform(0, 0.02))  # where it is then is left to chance
        if turn % 3 == 0:
            cluster.nodes[2].kill()
        process.kill()
        process.wait()
        cluster.ctl(*command, timeout="20s")
        cluster.ctl("put", "m.a", str(turn))
        check_equal(_mounts(cluster), {} if turn % 2 else {"m": 5})
        check_equal(cluster.ctl("--group", "1" if turn % 2 else "5", "get", "m.a").text.strip(), str(turn))
        cluster.ctl("rm", "m.a")
        if turn % 3 == 0:
            cluster.nodes[2].start()


def test_a_plain_client_follows_moved(workspace):
    cluster = _cluster(workspace)
    cluster.ctl("mount", "m", "5")
    tree = dongting.Tree(cluster.endpoints)
    tree.call(dongting.PUT, [b"m.a", b"1"])
    check_equal(tree.call(dongting.GET, [b"m.a"]).body[1], b"1")
    check_equal(cluster.ctl("--group", "5", "get", "m.a").text.strip(), "1")
    cluster.ctl("unmount", "m", "--remove")
    tree.call(dongting.PUT, [b"m.a", b"2"])
    check_equal(cluster.ctl("--group", "1", "get", "m.a").text.strip(), "2")


def test_a_dry_run_of_rm_fails_where_rm_fails(workspace):
    node = workspace.node(groups="1,2")
    node.ctl("mount", "-p", "m.sub", "2")
    node.ctl("put", "-p", "t.big.k", "1")
    check_equal(node.ctl("rm", "-rn", "t").lines, ["would remove 3"])
    node.ctl_start("lock", "t.big.l", "--", "sleep", "60")
    lib.until(lambda: node.ctl("ls", "t.big.l", code=None).lines, "the lock is held")
    node.ctl("rm", "-rn", "m")
    for path in ("t", "t.big.l"):
        for flag in ("--dry-run", "--yes"):
            ran = node.ctl("rm", "-r", flag, path, code=4)
            check("a lock at or below" in ran.err and not ran.out, ran)


if __name__ == "__main__":
    lib.main(globals())
