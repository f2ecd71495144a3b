"""Restores that go wrong or keep a placement, backups of a full disk, and alarms of settings."""

import os
import socket
import time
from pathlib import Path

import lib
from https import Authority
from lib import Cluster, Node, Workspace, check, check_equal, until
from helpers.backups import ctl_offline, restore_backup, scheduled_backups
from helpers.monitoring import ANY_PORT, metrics
from helpers.topics import Topic


def _new_cluster(workspace: Workspace, count: int) -> Cluster:
    cluster = Cluster(workspace, count, cluster_id=4242)
    for node in cluster.nodes.values():
        node.data_dir += "-new"
    return cluster


def _voters(cluster: Cluster, group: int) -> list[int]:
    members = cluster.ctl("--group", str(group), "member", "ls", "-o", "json").records()
    return [member["id"] for member in members if member["role"] in ("voter", "leader")]


def test_a_restored_node_and_empty_ones_refuse_each_other(workspace: Workspace) -> None:
    old = workspace.node("old")
    old.ctl("put", "k", "saved")
    backup = Path(workspace.path, "backup")
    old.ctl("backup", "save", str(backup))
    old.stop()
    cluster = _new_cluster(workspace, 3)
    restored, *empty = cluster.nodes.values()
    restore_backup(restored, backup)
    for node in empty:
        node.start(wait=False)
    cluster.ctl("put", "k", "new", timeout="30s")
    restored.start(wait=False)
    restored.wait_log("this node was restored from a backup, but th.* started without it")
    check(restored.ctl("-t", "1s", "get", "k", code=None).text != "saved", "the other store")
    said = empty[0].ctl("cluster", code=6).err
    check("node 1 refuses node" in said and "different origins" in said, said)


def test_a_restore_keeps_the_placement_and_a_plan_lowers_it(workspace: Workspace) -> None:
    old = Cluster(workspace, 3).start()
    old.ctl("group", "add", "5", "--voters", "2")
    old.ctl("mount", "far", "5")
    old.ctl("put", "far.k", "-", stdin=b"x" * 900_000)
    old.ctl("put", "far.l", "-", stdin=b"x" * 900_000)
    backup = Path(workspace.path, "backup")
    old.ctl("backup", "save", str(backup))
    for node in old.nodes.values():
        node.kill()

    new = _new_cluster(workspace, 3)
    for number, node in new.nodes.items():
        said = restore_backup(node, backup, "--memory-max", "1MiB")
        check("is complete" in said, said)
        check_equal("but memory-max is" in said, number == 2, f"a warning at node {number}")
        check_equal(Path(node.data_dir, "groups/5").exists(), number == 2, f"node {number}")
    new.start()
    check_equal(len(new.nodes[1].ctl("-t", "30s", "get", "far.k").out), 900_000)
    check_equal((_voters(new, 1), _voters(new, 5)), ([1, 2, 3], [2]), "voters")

    def lower() -> lib.Ran | None:
        ran = new.ctl("balance", "--replicas", "1", "--shrink", timeout="60s", code=None)
        return ran if ran.code == 0 and len(_voters(new, 1)) == 1 else None

    check("lowers the voters of 1 group" in until(lower, "a plan", period_s=0.5).err, "a warning")
    check_equal(len(new.ctl("get", "far.l").out), 900_000)


def _sharded_backup(workspace: Workspace) -> Path:
    """Group 1 is on nodes 1 and 2, group 5 on all three nodes, and group 6 on nodes 2 and 3."""
    old = Cluster(workspace, 3).start()
    for group, voters in (("5", "1,2,3"), ("6", "2,3")):
        old.ctl("group", "add", group, "--voters", voters)
        old.ctl("mount", f"in{group}", group)
        old.ctl("put", f"in{group}.k", "saved")
    for _ in range(12):  # The command's client is connected to other nodes too.
        old.nodes[1].ctl("--group", "6", "member", "add", "1", "--dry-run")
    old.ctl("member", "remove", "3")
    backup = Path(workspace.path, "backup")
    old.nodes[1].ctl("backup", "save", str(backup))
    for node in old.nodes.values():
        node.kill()
    return backup


def _cluster_says(node: Node, words: str) -> lib.Ran:
    def ask() -> lib.Ran | None:
        ran = node.ctl("cluster", code=None)
        return ran if words in ran.err else None

    return until(ask, f"dtctl cluster says: {words}", period_s=0.3)


def _await_replicas(group: int, *nodes: Node) -> None:
    """Each group holds its own first election, and is rightly called unavailable until then."""

    def is_ready(node: Node) -> bool:
        ran = node.ctl("--group", str(group), "-t", "1s", "status", "-o", "json", code=None)
        return ran.code == 0 and bool(ran.record()["ready"])

    until(lambda: all(map(is_ready, nodes)), f"the replicas of group {group} are ready")


def test_nodes_that_missed_a_sharded_restore_are_named_and_mended(workspace: Workspace) -> None:
    backup = _sharded_backup(workspace)
    new = _new_cluster(workspace, 3)
    first, empty, last = new.nodes.values()
    for node in (first, last):
        restore_backup(node, backup)
    for node in (first, last, empty):
        node.start(wait=False)
    _await_replicas(1, first, empty)
    _await_replicas(5, first, last)
    said = _cluster_says(first, "too few voters of group 6 have a replica").err
    check("node 2 is a member of groups 5 and 6, but has no replica" in said, said)
    check("dtctl --group 5 member add 2" in said and "lost for good" not in said, said)
    check("no replica to restart" in first.ctl("group", "restart", "5").err, "group restart")
    first.ctl("--group", "5", "member", "add", "2", "--dry-run")
    check_equal(_voters(new, 5), [1, 2, 3], "voters after the dry run")
    first.ctl("--group", "5", "member", "add", "2")
    last.wait_log("has generation 1 of the catalog", last.log_start)
    said = first.ctl("group", "revive", "6", "--yes").err
    check("dtctl --group 6 member add 2" in said and "node remove" not in said, said)
    first.ctl("--group", "6", "member", "add", "2")
    for group in ("5", "6"):
        check_equal(empty.ctl("get", f"in{group}.k").text, "saved")
    until(lambda: first.ctl("cluster", code=None).code == 0, "health", period_s=0.3)

    for order in ("after", "before"):  # Now the restored node shares no group with the founders.
        for node in new.nodes.values():
            node.kill()
            node.data_dir += order
            node.is_new = True
        restore_backup(last, backup)
        if order == "before":
            last.start(wait=False).wait_log("clients at", last.log_start)
        for node in (first, empty):
            node.start(wait=False)
        if order == "after":
            first.ctl("-t", "30s", "put", "k", "new")
            last.start(wait=False)
        last.wait_log("this node was restored from a backup, but that node started", last.log_start)
        for node in (first, empty):
            node.wait_log("restored from a backup, but this node started without", node.log_start)
        ran = _cluster_says(first, "node 1 refuses node 3")
        check("has no replica" in ran.text and "does not answer" not in ran.text, ran.text)
        check("revive --all" not in ran.err and "member add" not in ran.err, ran.err)
        check(first.ctl("-t", "300ms", "put", "k", "new", code=None).code != 0, "an empty store")


def test_an_empty_node_that_trusts_nobody_does_not_block_a_revival(workspace: Workspace) -> None:
    old = Cluster(workspace, 3).start()
    old.ctl("group", "add", "6", "--voters", "2,3")
    old.ctl("mount", "far", "6")
    old.ctl("put", "far.k", "saved")
    old.ctl("member", "remove", "3")
    backup = Path(workspace.path, "backup")
    old.nodes[1].ctl("backup", "save", str(backup))
    for node in old.nodes.values():
        node.kill()
    first, second, empty = _new_cluster(workspace, 3).nodes.values()
    for node in (first, second):
        restore_backup(node, backup)
        node.start(wait=False)
    first.ctl("-t", "30s", "put", "k", "v")
    empty.start(wait=False)
    until(lambda: "is left over" in first.ctl("group", "ls", code=None).text, "it has no group")
    _cluster_says(first, "too few voters of group 6 have a replica")
    # The revival forgets node 3's addresses, so member add needs the catalog, which is only being founded.
    until(lambda: first.ctl("catalog", "show", code=None).code == 0, "there is a catalog")
    until(
        lambda: any(row.split()[:1] == ["3"] for row in first.ctl("node", "ls", code=None).lines),
        "the catalog lists node 3",
    )
    second.ctl("group", "revive", "6", "--yes")
    first.ctl("--group", "6", "member", "add", "3")
    first.ctl("group", "rm", "1", "--on", "3")
    check_equal(empty.ctl("get", "far.k").text, "saved")


def _fill(path: Path) -> None:
    with path.open("ab", buffering=0) as file:
        for size in (1 << 20, 4096):
            try:
                while file.write(bytes(size)):
                    pass
            except OSError:
                continue


def test_a_full_disk_does_not_prevent_a_backup(workspace: Workspace) -> None:
    folder = Path(workspace.path, "later/scheduled")  # The schedule waits for its parent.
    node = workspace.node(start=False, segment_size="1MiB", snapshot_after="1GiB")
    lib.mount_small(workspace.directory("node"), 128)
    try:
        Topic(node.start(backup_dir=folder)).publish(0, 20)
        for number in range(24):  # The snapshot is larger than the disk's reserve.
            node.ctl("put", f"k{number}", "-", stdin=os.urandom(900_000))
        node.ctl("rm", "k1")
        _fill(Path(node.data_dir, "filler"))
        node.ctl("snapshot", "take", code=8)
        backup = Path(workspace.path, "backup")
        node.ctl("backup", "save", str(backup))
        folder.parent.mkdir()
        node.wait_log(r"the backup \S+ is complete")
        node.kill()
    finally:
        lib.run(["umount", "-l", node.data_dir])
    ctl_offline(workspace, "backup", "verify", str(scheduled_backups(folder)[-1]))
    new = workspace.node("new", start=False)
    restore_backup(new, backup)
    Topic(new.start()).verify(0, 20)
    check_equal(len(new.ctl("get", "k0").out), 900_000)
    new.ctl("get", "k1", code=3)


def _alarms(node: Node) -> str:
    return str(node.ctl("status", "-o", "json").record()["setting_alarms"])


def test_a_node_serves_without_its_extras_and_gets_them_back(workspace: Workspace) -> None:
    later = Path(workspace.path, "later")
    pair = Authority(workspace).issue("console")
    with socket.create_server(("127.0.0.1", 0)) as taken:
        node = workspace.node(
            start=False,
            backup_dir=later / "backups",
            log_file=later / "log",
            pid_file=later / "pid",
            metrics=f"tcp://127.0.0.1:{taken.getsockname()[1]}",
            console=ANY_PORT,
            console_cert=later / "cert",
            console_key=pair["console_key"],
        )
        node.start().ctl("put", "k", "v")
        all_of_them = "log-file, backup-dir, metrics, console, pid-file"
        until(lambda: _alarms(node) == all_of_them, "every alarm is raised", period_s=0.1)
        check(all_of_them in node.ctl("cluster", code=6).err, "dtctl names the settings")
        started_before = time.time()
    until(lambda: "metrics" not in _alarms(node), "the port is free", period_s=0.1)
    check_equal(metrics(node)["setting_alarms"], 4)
    check(metrics(node)["process_start_time_seconds"] <= started_before, "the start time")
    later.mkdir()
    Path(pair["console_cert"]).rename(later / "cert")
    until(lambda: _alarms(node) == "", "every alarm has ended", period_s=0.1)
    node.ctl("cluster")
    until(lambda: scheduled_backups(later / "backups"), "the backup that was due")
    check_equal(int((later / "pid").read_text()), node.process.pid)
    check_equal(node.log().count("alarm: the setting"), 5, "lines about alarms")
    check("works now" in (later / "log").read_text(), "the log goes to its file")


if __name__ == "__main__":
    lib.main(globals())
