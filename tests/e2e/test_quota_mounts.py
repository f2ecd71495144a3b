"""A quota above a mount point counts and limits what the mounted groups hold."""

from __future__ import annotations

import base64
import os
import re
import shutil
import time
from pathlib import Path
from typing import Any, Callable

import lib
from lib import Workspace, check, check_equal, until
from helpers.audit import content
from helpers.console import Http
from helpers.nodes import UNAVAILABLE, World

OVER_QUOTA = 8
Ctl = Callable[..., lib.Ran]


def _usage(ctl: Ctl, path: str) -> tuple[int, int]:
    record = ctl("quota", "show", path, "-o", "json", code=None).records()[0]
    return record["keys"], record["bytes"]


def _grow(ctl: Ctl, key: str) -> lib.Ran:
    """Try to add a key, and take it away again."""
    ran = ctl("put", key, "", code=None)
    check(ran.code in (0, OVER_QUOTA), ran.err)
    if ran.code == 0:
        ctl("rm", key)
    return ran


def _wait(ctl: Ctl, code: int, *keys: str) -> None:
    for key in keys:
        until(lambda k=key: _grow(ctl, k).code == code, f"put {key} gives {code}", period_s=0.05)


def _nest(workspace: Workspace, **settings: str) -> lib.Node:
    """A node without a peer endpoint. The two mount points take two keys of the quota."""
    node = workspace.node(groups="1,2,3", **settings)
    node.ctl("mount", "-p", "app.x", "2")
    node.ctl("mount", "app.x.n", "3")
    node.ctl("quota", "set", "app", "--keys", "4")
    return node


def _status(node: lib.Node, group: int) -> dict[str, Any]:
    return dict(node.ctl("--group", str(group), "status", "-o", "json").record())


def test_a_single_node_counts_refuses_and_lifts(workspace: Workspace) -> None:
    node = _nest(workspace)
    everywhere = ("app.new", "app.x.new", "app.x.n.new")
    node.ctl("put", "app.x.a", "1")
    node.ctl("put", "app.x.n.b", "22")
    until(lambda: _usage(node.ctl, "app") == (4, 9), "all is counted", period_s=0.05)
    _wait(node.ctl, OVER_QUOTA, *everywhere)

    def has_settled() -> bool:
        """A key that _wait has added and removed may still be counted for a moment."""
        why = node.ctl("put", "app.x.n.c", "", code=OVER_QUOTA).err
        counts = [
            (status["quotas"], status["quotas_near"], status["quota_use_percent"])
            for status in (_status(node, group) for group in (1, 2, 3))
        ]
        is_explained = "the quota of app in group 1: 4 of 4 keys are used" in why
        return is_explained and counts == [(1, 1, 100), (0, 0, 0), (0, 0, 0)]

    until(has_settled, "the refusal and the status show 4 of 4 keys", period_s=0.05)
    check_equal(_status(node, 3)["nodes"], 4, "the records are not keys")

    node.ctl("--group", "3", "snapshot", "take")
    node.restart()
    for key in everywhere:
        node.ctl("put", key, "", code=OVER_QUOTA)
    node.ctl("rm", "app.x.a")
    _wait(node.ctl, 0, *everywhere)
    node.ctl("quota", "set", "app", "--keys", "1")
    _wait(node.ctl, OVER_QUOTA, *everywhere)
    node.ctl("unmount", "--force", "app.x.n")
    _wait(lambda *words, **options: node.ctl("--group", "3", *words, **options), 0, "app.x.n.new")
    until(lambda: _usage(node.ctl, "app")[0] == 2, "group 3 is not counted", period_s=0.05)
    node.ctl("quota", "rm", "app")
    _wait(node.ctl, 0, *everywhere)


def test_show_notes_a_full_quota_above_the_path(workspace: Workspace) -> None:
    node = _nest(workspace)
    node.ctl("quota", "set", "app.x.n", "--keys", "100")
    check_equal(node.ctl("quota", "show", "app.x.n").err, "")
    node.ctl("quota", "set", "app", "--keys", "1")
    ran = node.ctl("quota", "show", "app.x.n", "-o", "json")
    check_equal([record["state"] for record in ran.records()], ["ok"])
    check("the quota on app, which is above this path, is full" in ran.err, ran.err)


def test_set_counts_the_mounted_groups(workspace: Workspace) -> None:
    node = workspace.node(groups="1,2")
    node.ctl("mount", "-p", "app.x", "2")
    node.ctl("put", "app.x.a", "1")

    def is_counted() -> bool:
        """On a busy machine the figures can come later than the command waits."""
        ran = node.ctl("quota", "set", "app", "--keys", "9", "-o", "json")
        check("mounted below this path" in ran.err, ran.err)
        node.ctl("quota", "rm", "app")
        return bool(ran.record()["keys"] == 2)

    until(is_counted, "the mount point and the key below it are counted")
    check_equal(node.ctl("quota", "set", "app.x", "--keys", "9").err, "")


def test_http_pages_through_all_groups_and_names_one_that_is_missing(workspace: Workspace) -> None:
    node = _nest(workspace, console="tcp://127.0.0.1:*")
    for path in ("app.a", "app.x", "app.x.n.q", "app.x.z", "app.y"):
        node.ctl("quota", "set", path, "--keys", "100")
    console = Http(node)
    paths = ["app/", "app/a/", "app/x/", "app/x/n/q/", "app/x/z/", "app/y/"]
    for limit in (1, 2, 100):
        items = console.items(f"/v1/quotas/?limit={limit}")
        check_equal([item["path"] for item in items], paths, f"pages of {limit}")
    check_equal(console.get("/v1/quotas/").json()["left_out"], [])

    node.stop()
    shutil.rmtree(os.path.join(node.data_dir, "groups", "3", "log"))
    os.remove(node.log_path)  # It has the console's former port.
    page = Http(node.start()).get("/v1/quotas/").json()
    check_equal([item["path"] for item in page["items"]], paths[:3] + paths[4:])
    check_equal([(gap["path"], gap["group"]) for gap in page["left_out"]], [("app/x/n/", 3)])


def test_a_group_that_is_restored_alone_is_free(workspace: Workspace) -> None:
    node = _nest(workspace)
    node.ctl("quota", "set", "app", "--keys", "1")
    _wait(node.ctl, OVER_QUOTA, "app.x.n.new")
    backup = os.path.join(workspace.path, "backup")
    node.ctl("--group", "3", "snapshot", "save", backup)
    new = workspace.node("new", start=False, groups="3")
    dtd = workspace.program("dtd")
    lib.run([dtd, "--restore", backup, "--data-dir", new.data_dir, "--groups", "3"])
    new.start().ctl("put", "app.x.n.new", "")


def test_a_backup_reads_the_newest_tree_format(workspace: Workspace) -> None:
    """The backup has a parser of its own, so each new tree format must pass through it here."""
    header = Path(__file__).resolve().parents[2] / "raft/session/dtkv_record.h"
    (newest,) = re.findall(r"DTKV_SNAPSHOT_VERSION = (\d+)", header.read_text())
    node = _nest(workspace)
    node.ctl("put", "app.x.a", "1")
    node.ctl("put", "app.x.n.b", "22")
    _wait(node.ctl, OVER_QUOTA, "app.new", "app.x.new", "app.x.n.new")
    folder = os.path.join(workspace.path, "backup")
    node.ctl("backup", "save", folder)
    dtctl = workspace.program("dtctl")
    lib.run([dtctl, "backup", "verify", folder])
    for group in (1, 2, 3):
        file = Path(folder, f"group-{group}.snapshot")
        version = int.from_bytes(file.read_bytes().partition(b"DTKVSNAP")[2][:4], "little")
        expected = int(newest) if group == 3 else 8  # The others have mount points.
        check_equal(version, expected, "extend this test's state to need the newest format")
        ran = lib.run([dtctl, "snapshot", "status", str(file)], code=0 if group == 3 else 4)
        check(group == 3 or f"lacks the keys in group {group + 1}" in ran.err, ran.err)

    node.ctl("rm", "app.x.n.b")
    # The keys that _wait tried in the other groups may still be counted for a moment.
    until(lambda: _usage(node.ctl, "app")[0] == 3, "one key is free", period_s=0.05)
    _wait(node.ctl, 0, "app.x.n.new")
    node.ctl(
        "snapshot", "restore", os.path.join(folder, "group-3.snapshot"), "app.x.n", "--dry-run"
    )
    node.ctl("backup", "restore", folder, "--yes")
    new = workspace.node("new", start=False, groups="1,2,3")
    dtd = workspace.program("dtd")
    lib.run([dtd, "--restore", folder, "--data-dir", new.data_dir, "--groups", "1,2,3"])
    for restored in (node, new.start()):
        check_equal(restored.ctl("get", "app.x.n.b").text, "22")
        until(lambda n=restored: _usage(n.ctl, "app") == (4, 9), "all is counted", period_s=0.05)
        _wait(restored.ctl, OVER_QUOTA, "app.x.n.new")


def test_the_news_of_a_full_quota_crosses_two_mount_points(workspace: Workspace) -> None:
    """test_sim_spread asserts in virtual time how long that may take."""
    node = _nest(workspace)
    node.ctl("put", "app.x.n.a", "")
    node.ctl("put", "app.x.n.b", "")
    _wait(node.ctl, OVER_QUOTA, "app.new")
    node.ctl("rm", "app.x.n.b")
    _wait(node.ctl, 0, "app.new")
    until(lambda: node.ctl("put", "app.x.n.b", "", code=None).code == 0, "there is space")
    _wait(node.ctl, OVER_QUOTA, "app.new")


def test_space_that_one_group_frees_can_be_used_in_another_at_once(workspace: Workspace) -> None:
    node = _nest(workspace)
    node.ctl("mount", "app.y", "3")
    node.ctl("put", "app.k", "")
    _wait(node.ctl, OVER_QUOTA, "app.x.n.new", "app.y.new")
    ring = ["app.k", "app.x.n.k", "app.y.k", "app.x.k", "app.y.k", "app.x.n.k", "app.k"]
    for old, new in zip(ring, ring[1:]):
        _wait(node.ctl, OVER_QUOTA, new)
        node.ctl("rm", old)
        node.ctl("put", new, "")


def test_nested_groups_on_different_nodes(workspace: Workspace) -> None:
    world = World(workspace)
    for node, group in ((4, "6"), (5, "7")):
        world.join(node)
        world.do("node", "add", str(node), "--empty")
        world.do("group", "add", group, "--voters", str(node))
    world.do("group", "set", "5", "sleep-after=1s")
    for path, group in (("app.x", "6"), ("app.x.n", "7"), ("app.y", "5")):
        world.do("mount", "-p", path, group)
    world.do("quota", "set", "app", "--keys", "5")
    everywhere = ("app.new", "app.x.new", "app.x.n.new", "app.y.new")
    world.do("put", "app.x.n.a", "1")
    world.do("put", "app.y.b", "2")
    until(lambda: _usage(world.do, "app") == (5, 10), "all is counted", period_s=0.05)
    _wait(world.do, OVER_QUOTA, *everywhere)
    viewer = world.add("viewer", "list app")
    # A key that _wait has added and removed may still be counted for a moment.
    until(
        lambda: "full keys=5/5" in world.ask(viewer, "quota", "show", "app", node=1).text,
        "list will do",
        period_s=0.05,
    )

    def rests() -> bool:
        def look() -> Any:
            status = world.do("--group", "5", "status", "-o", "json").record()
            return status["asleep"], status["commit_index"]

        before = look()
        time.sleep(1)  # Four rounds pass.
        return bool(before[0] and look() == before)

    until(rests, "a mounted group sleeps and writes nothing")

    world.cluster.nodes[5].kill()
    ran = world.do("quota", "show", code=None, timeout="2s")
    check(ran.code != 0 and "group 7" in ran.err and "keys=5/5" in ran.text, ran.text + ran.err)
    world.do("put", "app.y.new", "", code=OVER_QUOTA)
    world.do("rm", "app.y.b")
    _wait(world.do, 0, "app.new", "app.x.new")

    # Without nodes 1 to 3, the catalog has no quorum. Groups 6 and 7 still hear of each other.
    world.cluster.nodes[5].start()
    until(lambda: world.do("put", "app.y.b", "2", code=None).code == 0, "the quota is filled again")
    _wait(world.do, OVER_QUOTA, "app.x.n.new")
    world.do("quota", "set", "app", "--keys", "100")
    # Under the old limit, outdated figures can leave space for one key, but never for two.
    until(
        lambda: world.do("put", "-p", "app.x.n.two.keys", "", code=None).code == 0,
        "the new limit has reached group 7 through group 6",
        period_s=0.05,
    )
    world.do("rm", "-r", "--yes", "app.x.n.two")
    world.do("quota", "set", "app.x", "--keys", "3")

    def on(node: int, group: str) -> Ctl:
        return lambda *words, **options: world.do("--group", group, *words, node=node, **options)

    _wait(on(5, "7"), 0, "app.x.n.new")
    for node in (1, 2, 3):
        world.cluster.nodes[node].kill()
    until(lambda: on(4, "6")("put", "app.x.c", "", code=None).code == 0, "there is space")
    _wait(on(5, "7"), OVER_QUOTA, "app.x.n.new")
    on(4, "6")("quota", "rm", "app.x")
    _wait(on(5, "7"), 0, "app.x.n.new")


def test_show_is_the_same_through_a_node_without_the_first_group(workspace: Workspace) -> None:
    world = World(workspace)
    world.join(4, console="tcp://127.0.0.1:*")
    world.do("node", "add", "4", "--empty")
    world.do("group", "add", "103", "--voters", "2,3,4")
    world.do("group", "add", "104", "--voters", "4")
    world.do("mount", "-p", "app.s", "103", node=4)
    world.do("mount", "-p", "app.s.deep", "104", node=4)
    world.do("quota", "set", "app", "--keys", "12")
    world.do("quota", "set", "app.s.deep", "--keys", "100")
    both = [("app", 1), ("app.s.deep", 104)]
    for node in (1, 4):
        for path, expected in ((".", both), ("app", both), ("app.s", both[1:])):
            records = world.do("quota", "show", path, "-o", "json", node=node).records()
            check_equal(
                [(r["path"]["text"], r["group"]) for r in records], expected, f"{path} at {node}"
            )
    viewer = world.add("viewer", "list app")
    for path in ("app", "app.s", "app.s.deep"):
        ran = world.ask(viewer, "quota", "show", path, node=4)
        check("app.s.deep" in ran.text, f"list will do for {path}")
    console = Http(world.cluster.nodes[4])
    headers = {"Authorization": "Bearer " + base64.b64encode(content(viewer).encode()).decode()}
    listed = [("app/", 1), ("app/s/deep/", 104)]
    for path, expected in (("app/", listed), ("app/s/", listed[1:]), ("app/s/deep/", listed[1:])):
        answer = console.ask("GET", "/v1/quotas/" + path, None, headers)
        check_equal(answer.status, 200, f"{path}: {answer.body}")
        check_equal([(item["path"], item["group"]) for item in answer.json()["items"]], expected)

    world.do("topic", "add", "events", "--partitions=1", "--groups=103", node=4)

    world.cluster.nodes[4].kill()
    for path in (".", "app.s.deep"):
        world.do("quota", "show", path, code=UNAVAILABLE, timeout="2s")


def test_a_quota_and_a_feed_outlast_their_mounted_directory(workspace: lib.Workspace) -> None:
    node = workspace.node(groups="1,2,3")
    for line in (
        "mount -p app.limited 2",
        "quota set app.limited --keys 1",
        "mount app.fed 3",
        "mount app.out 3",
        "topic add app.out.feed --source app.fed --max-bytes 1MiB",
        "mv app.limited other",
        "rm -ry app.fed",
        "put -p app.fed.again 1",
        "put -p app.limited.first 1",
    ):
        node.ctl(*line.split())
    node.ctl("put", "app.limited.second", "1", code=8)
    lib.until(lambda: "again" in node.ctl("read", "-l", "app.out.feed").text, "the feed continues")


if __name__ == "__main__":
    lib.main(globals())
