"""Quotas, and the limits that are settings of a group: what is refused, and that all nodes keep to it."""

from __future__ import annotations

import os
import shutil
from typing import Any

import lib
from lib import Cluster, Workspace, check, check_equal

MIB = 1 << 20


def used(node: lib.Node, path: str = ".") -> dict[str, Any]:
    """What quota show says of one path."""
    found = [
        quota
        for quota in node.ctl("quota", "show", path, "-o", "json").records()
        if quota["path"]["text"] == path
    ]
    check_equal(len(found), 1, f"quotas of {path}")
    return dict(found[0])


def test_writes_over_a_quota_are_refused_and_removals_never(workspace: Workspace) -> None:
    node = workspace.node(metrics="tcp://127.0.0.1:*")
    node.ctl("put", "-p", "app.billing.a", "12345")
    line = node.ctl("quota", "set", "app.billing", "--keys", "3", "--bytes", "1KiB").text
    check_equal(line, "app.billing\tok keys=1/3 bytes=6/1024 warn=80%\n", "what was set")
    node.ctl("put", "app.billing.b", "")
    check_equal(node.ctl("quota", "show", "--near").out, b"", "nobody is near")
    node.ctl("put", "app.billing.c", "")
    why = node.ctl("put", "app.billing.d", "", code=8).err
    check("the quota of app.billing: 3 of 3 keys, 8 of 1024 bytes are used" in why, why)
    check("quota show" in why, "what to do")
    why = node.ctl("put", "app.billing.a", "x" * 2000, code=8).err
    check("over a quota" in why, why)
    check_equal(node.ctl("quota", "show", "--near").text.split()[1], "full", "who is near")
    status = node.ctl("status", "-o", "json").record()
    check_equal((status["quotas"], status["quotas_near"]), (1, 1), "status")
    node.ctl("put", "elsewhere", "x" * 2000)
    node.ctl("txn", "put app.billing.x 1", "put app.billing.y 1", code=8)
    node.ctl("rm", "app.billing.b")
    node.ctl("put", "app.billing.d", "")
    node.ctl("quota", "rm", "app.billing")
    node.ctl("put", "app.billing.e", "")
    node.ctl("quota", "rm", "app.billing", code=3)


def test_wrong_quotas_are_explained(workspace: Workspace) -> None:
    node = workspace.node()
    for arguments, wanted in (
        (["set", "a"], "--keys"),
        (["set", "a", "--keys", "-1"], "--keys"),
        (["set", "--keys", "1"], "which path"),
        (["set", "a", "--bytes", "much"], "64MiB"),
        (["set", "a", "--keys", "1", "--warn", "0"], "1 to 100"),
        (["set", "a..b", "--keys", "1"], "a..b"),
        (["drop", "a"], "set, show and rm"),
        (["show", "--keys", "1"], "for quota set"),
    ):
        why = node.ctl("quota", *arguments, code=2).err
        check(wanted in why, f"{arguments}: {why}")
    node.ctl("quota", "set", "a", "--keys", "1")
    check(
        "keys NUMBER" in node.ctl("put", "@quota.b", "keys many", code=2).err,
        "who writes one by hand is told",
    )


def test_quotas_come_back_with_a_restart_and_a_backup(workspace: Workspace) -> None:
    old = workspace.node("old")
    old.ctl("quota", "set", "a", "--keys", "2")
    old.ctl("put", "-p", "a.b", "1")
    backup = os.path.join(workspace.path, "backup")
    old.ctl("snapshot", "save", backup)
    old.ctl("put", "a.c", "1")
    old.restart()
    old.ctl("put", "a.d", "1", code=8)
    new = workspace.node("new", start=False)
    lib.run(
        [
            workspace.program("dtd"),
            "--restore",
            backup,
            "--data-dir",
            new.data_dir,
            "--cluster-id",
            "77",
        ]
    )
    new.start()
    check_equal(used(new, "a")["keys"], 1, "after the restore")
    new.ctl("put", "a.c", "1")
    new.ctl("put", "a.d", "1", code=8)
    new.restart()
    new.ctl("put", "a.d", "1", code=8)


def test_all_nodes_hold_the_same_quota_over_changes_of_the_leader(workspace: Workspace) -> None:
    cluster = Cluster(workspace).start()
    cluster.ctl("quota", "set", ".", "--keys", "20")
    for number in range(2):
        for i in range(20):
            cluster.ctl("put", f"k{number}-{i}", "v", code=0 if number == 0 and i < 18 else 8)
        cluster.ctl("transfer-leader")
    cluster.ctl("rm", "k0-1")
    cluster.ctl("put", "last", "v")
    cluster.settle()
    cluster.ctl("cluster")  # fails if their states differ
    check_equal({used(node)["keys"] for node in cluster.nodes.values()}, {20}, "keys used")


def test_a_quota_of_a_subtree_in_another_group_is_kept_there(workspace: Workspace) -> None:
    node = workspace.node(groups="1,2")
    node.ctl("mount", "eu", "2")
    node.ctl("quota", "set", "eu", "--keys", "1")
    node.ctl("put", "eu.a", "1")
    check("the quota of eu" in node.ctl("put", "eu.b", "1", code=8).err, "it is found there")
    check_equal(node.ctl("status", "-o", "json").record()["quotas"], 0, "the first group has none")
    check_equal(node.ctl("quota", "show").text.split()[:2], ["eu", "full"], "shown from the root")
    check_equal(used(node, "eu")["state"], "full", "show follows the mount point")
    node.ctl("quota", "rm", "eu")
    node.ctl("put", "eu.b", "1")


def test_show_follows_nested_mount_points_and_names_a_missing_group(workspace: Workspace) -> None:
    node = workspace.node(groups="1,2,3")
    node.ctl("mount", "b", "2")
    node.ctl("mount", "-p", "b.m.n", "3")
    groups = {"a": 1, "b": 2, "b.m.n.o": 3, "b.z": 2, "b-c": 1}
    for path in groups:
        node.ctl("quota", "set", path, "--keys", "100")

    def shown(*path: str, code: int = 0) -> list[tuple[str, int]]:
        ran = node.ctl(
            "-t", "1s" if code else "30s", "quota", "show", *path, "-o", "json", code=code
        )
        check_equal("cannot ask group 3 about b.m.n" in ran.err, code != 0, ran.err)
        return [(quota["path"]["text"], quota["group"]) for quota in ran.records()]

    check_equal(shown(), list(groups.items()), "all, in path order")
    check_equal(shown("b.m"), [("b.m.n.o", 3)], "below a path")
    check_equal(shown("a"), [("a", 1)], "a path that does not exist")
    node.stop()
    shutil.rmtree(os.path.join(node.data_dir, "groups", "3", "log"))
    node.start()
    del groups["b.m.n.o"]
    check_equal(shown(code=6), list(groups.items()), "the other groups")


def test_limits_are_settings_of_a_group(workspace: Workspace) -> None:
    cluster = Cluster(workspace).start()
    names = ("value-bytes-max", "depth-max", "key-bytes-max", "batch-items-max")
    shown = {
        setting["setting"]: setting["value"]
        for setting in cluster.ctl("group", "show", "1", "-o", "json").records()
    }
    limits = cluster.ctl("info", "-o", "json").record()
    check_equal(
        [shown[name] for name in names],
        [limits[name.replace("-", "_")] for name in names],
        "presets",
    )

    def await_limits(expected: list[int]) -> None:
        """A follower announces and enforces its old limits until it has applied the change."""

        def announced(node: lib.Node) -> list[int]:
            hello = node.ctl("info", "-o", "json").record()
            return [hello[name.replace("-", "_")] for name in names]

        lib.until(
            lambda: all(announced(node) == expected for node in cluster.nodes.values()),
            f"every node's hello has the limits {expected}",
        )

    value = os.urandom(3 * MIB)
    file = workspace.file("value", value)
    cluster.ctl("put", "big", "--file", file, code=8)
    cluster.ctl(
        "group",
        "set",
        "1",
        "value-bytes-max=4MiB",
        "depth-max=200",
        "key-bytes-max=256B",
        "batch-items-max=100",
    )
    await_limits([4 * MIB, 200, 256, 100])
    cluster.ctl("put", "big", "--file", file)
    cluster.ctl("put", "k" * 257, "v", code=8)
    cluster.ctl("put", "-p", ".".join("d" * 100), "v", code=0)
    cluster.settle()
    for node in cluster.nodes.values():
        check_equal(
            node.ctl("get", "--consistency", "stale", "big").out, value, "a follower's value"
        )
        node.restart()
    cluster.ctl("put", "big2", "--file", file)
    cluster.ctl("group", "set", "1", "value-bytes-max=default", "key-bytes-max=default")
    await_limits([shown["value-bytes-max"], 200, shown["key-bytes-max"], 100])
    cluster.ctl("put", "big3", "--file", file, code=8)
    cluster.ctl("put", "k" * 257, "v")
    check_equal(cluster.ctl("get", "big").out, value, "what was there stays")
    for wrong in (
        "value-bytes-max=5MiB",
        "depth-max=7",
        "depth-max=ten",
        "batch-items-max=1",
        "key-bytes-max=33KiB",
    ):
        cluster.ctl("group", "set", "1", wrong, code=2)


if __name__ == "__main__":
    lib.main(globals())
