"""A principal cannot escape its quota through other groups, or stop backups with mount points."""

from __future__ import annotations

import os
import sys
from pathlib import Path

import lib
from lib import Workspace, check, check_equal, until
from helpers.access import (
    DENIED,
    REFUSED,
    Guarded,
    add_group_to_joiner,
    code,
    connect,
    start_joiner,
)
from operation_names import Op

sys.path.insert(0, os.path.join(lib.ROOT, "dtkv/client/python"))

import dongting  # noqa: E402  after the path

RECURSIVE, CONVERT = 4, 512
OVER_QUOTA, NOT_READY, BAD_CHANGE = 46, 69, 84
NOT_FOUND, CAS_MISMATCH, SPANS_GROUPS, NOT_TOPIC = 2, 14, 45, 49
HIDDEN = 4294960001


def _team(workspace: Workspace, count: int = 1, groups: str = "1-4") -> tuple[Guarded, str]:
    guarded = Guarded(workspace, count, groups=groups)
    guarded.admin("mkdir", "-p", "t.a.sub")
    guarded.admin("quota", "set", "t.a", "--bytes", "1000")
    return guarded, guarded.add("alice", "all t.a", "admin t.a.sub", "all free")


def test_writes_to_another_group_are_refused_only_under_a_quota(workspace: Workspace) -> None:
    guarded, alice = _team(workspace)
    for group in ("2", "3"):
        guarded.admin("--group", group, "put", "-p", "t.a.sub.old", "1")
    for words in (
        ("put", "t.a.k", "1"),
        ("mkdir", "t.a.d"),
        ("incr", "t.a.n"),
        ("topic", "add", "t.a.sub.events"),
        ("quota", "set", "t.a.sub", "--bytes", "1GiB"),
        ("versions", "t.a.sub", "--count", "2"),
    ):
        said = guarded.ask(alice, "--group", "2", *words, code=DENIED).err
        check("belongs in group 1 and is under a quota" in said, said)
    guarded.ask(alice, "--group", "2", "lock", "t.a.l", "--", "true", code=DENIED)
    guarded.ask(alice, "--group", "2", "rm", "t.a.sub.old")
    guarded.admin("--group", "2", "versions", "t.a.sub", "--count", "2")
    guarded.ask(alice, "--group", "2", "versions", "t.a.sub", "--off", "--yes")
    client = connect(guarded, alice)
    check_equal(
        code(client, Op.SUBTREE_MOVE, b"t.a.sub", 2, 1, 7), REFUSED, "a move suspends the quota"
    )
    client.group = 2
    check_equal([code(client, Op.TRACK, b"t.a", stops) for stops in (0, 1)], [REFUSED, 0])
    guarded.ask(alice, "--group", "2", "put", "-p", "free.k", "1")
    guarded.ask(guarded.add("root", "all ."), "--group", "2", "put", "t.a.k", "1")
    guarded.admin("--group", "3", "quota", "set", "t.a.sub", "--keys", "5")
    guarded.cluster.nodes[1].restart()
    guarded.ask(alice, "--group", "3", "put", "t.a.sub.k", "1")
    guarded.ask(alice, "--group", "3", "put", "t.a.k", "1", code=DENIED)

    # Her own quota does not make the group a place for her data.
    guarded.ask(alice, "--group", "3", "quota", "set", "t.a.sub", "--bytes", "1GiB")
    until(
        lambda: guarded.ask(alice, "--group", "3", "put", "t.a.sub.k", "2", code=None).code
        == DENIED,
        "the quota that she has raised counts for nothing",
    )


def test_a_teams_mount_points_keep_its_data_counted(workspace: Workspace) -> None:
    guarded, alice = _team(workspace)
    client = connect(guarded, alice)
    for group in (999, HIDDEN, 1):
        check_equal(code(client, Op.MOUNT, b"t.a.sub.m", group), BAD_CHANGE, f"group {group}")
    guarded.ask(alice, "mount", "t.a.sub.m", "2")
    client.group = 2
    check_equal(code(client, Op.PUT, b"t.a.sub.m.big", bytes(2000)), OVER_QUOTA, "at once")
    check_equal(code(client, Op.MOUNT, b"t.a.sub.m", 3), BAD_CHANGE, "a second group at the path")
    check_equal(code(client, Op.MOUNT, b"t.a.sub.m.back", 1), BAD_CHANGE, "a cycle")
    check_equal(code(client, Op.REMOVE, b"t.a.sub.m"), 0)
    check_equal(code(client, Op.PUT, b"t.a.sub.m", bytes(2000)), OVER_QUOTA, "at the mount point")
    check_equal(code(client, Op.MKDIR, b"t.a.sub.m"), 0)
    check_equal(code(client, Op.PUT, b"t.a.sub.m.k", b"1"), 0)
    items = [[b"t.a.sub.m.k", b"1"], [b"t.a.sub.k", b"1"]]
    check_equal(code(client, Op.BATCH_PUT, items), REFUSED, "one item is beside the mount point")
    check("empty" in guarded.ask(alice, "unmount", "--force", "t.a.sub.m", code=DENIED).err, "why")
    guarded.ask(alice, "rm", "t.a.sub.m.k")
    guarded.ask(alice, "unmount", "t.a.sub.m")
    check_equal(code(client, Op.UNMOUNT, b"t.a.sub.m"), REFUSED, "the mark stays")
    guarded.ask(alice, "mount", "t.a.sub.m", "2")
    guarded.ask(alice, "put", "t.a.sub.m.k", "1")

    # The directories that a mount begins with are no way around the quota either.
    client.group = 4
    check_equal(code(client, Op.MKDIR, b"t.a.sub", 1), 0)
    codes = [code(client, Op.MKDIR, b"t.a.sub.%d" % n) for n in range(260)]
    check_equal(codes, [0] * 256 + [REFUSED] * 4)


def test_a_team_cannot_remove_what_a_mount_point_leads_to(workspace: Workspace) -> None:
    guarded = Guarded(workspace, groups="1-3")
    key = guarded.add("shop")
    guarded.admin("team", "add", "shop", "--dir", "t.shop")
    for path in ("t.shop.in.top.k", "t.shop.d.k"):
        guarded.ask(key, "put", "-p", path, "1")
    guarded.ask(key, "topic", "add", "t.shop.jobs")
    guarded.ask(key, "publish", "t.shop.jobs", "one")
    for path, group in (("t.shop", "2"), ("t.shop.in.top", "3"), ("t.shop.jobs", "3")):
        guarded.admin("move-subtree", path, "--to", group)
    guarded.ask(key, "rm", "t.shop.in.top.k")
    guarded.ask(key, "rm", "-r", "-y", "t.shop.d")
    client = connect(guarded, key)
    for client.group, path in ((2, b"t.shop"), (3, b"t.shop.in.top"), (3, b"t.shop.in")):
        for request in (
            (Op.REMOVE, path, RECURSIVE),
            (Op.BATCH_REMOVE, [path], RECURSIVE),
            (Op.COMPARE_AND_SET, path, 1, 1, None),
            (Op.MOVE, path, b"t.shop.in.top.other"),
            (Op.MKDIR_TEMP, path, 1, CONVERT),
            (Op.TRANSACTION, [], [[Op.REMOVE, [path, RECURSIVE]]], []),
        ):
            check_equal(code(client, *request), REFUSED, f"{request} in group {client.group}")
    check_equal(code(client, Op.COMPARE_AND_SET, b"t.shop.in.top", 0, None, b"x"), CAS_MISMATCH)
    check_equal(code(client, Op.COMPARE_AND_SET, b"t.shop.in.top", 0, b"x", None), CAS_MISMATCH)
    check_equal(code(client, Op.PATCH, b"t.shop.in", None, None, [[3, b"top"]]), REFUSED)
    check_equal(code(client, Op.PUT, b"t.shop.in.top.k", b"1"), 0)
    check_equal(code(client, Op.PATCH, b"t.shop.in.top", None, None, [[3, b"k"]]), 0)
    check_equal(code(client, Op.TOPIC_REMOVE, b"t.shop.jobs"), SPANS_GROUPS)
    client.group = 2
    check_equal(code(client, Op.TOPIC_REMOVE, b"t.shop.jobs", 1), NOT_FOUND, "another topic's id")
    check_equal(code(client, Op.TOPIC_REMOVE, b"t.shop.in.top"), NOT_TOPIC)
    # The next two removals take the mount points along.
    with dongting.connect(guarded.cluster.endpoints, key=key) as store, store.watch(
        "t.shop"
    ) as watch:
        guarded.ask(key, "topic", "rm", "-y", "t.shop.jobs")
        change = watch.next(10)
        check_equal(change and (change.kind, change.path), ("remove", "t.shop.jobs"))
    guarded.ask(key, "rm", "-r", "-y", "t.shop.in")
    guarded.ask(key, "topic", "add", "t.shop.jobs")
    check_equal(guarded.admin("--group", "3", "status", "-o", "json").record()["topics"], 0)
    check_equal(guarded.admin("mounts").lines, ["once.shop\t2", "t.shop\t2"])


def test_a_team_removes_a_mounted_topic_under_a_lock(workspace: Workspace) -> None:
    guarded = Guarded(workspace, groups="1,2")
    key = guarded.add("shop")
    guarded.admin("team", "add", "shop", "--dir", "t")
    guarded.ask(key, "mkdir", "t.in")
    guarded.admin("move-subtree", "t.in", "--to", "2")
    with dongting.connect(guarded.cluster.endpoints, key=key) as store:
        for path in "t.lock", "t.in.lock":
            guarded.ask(key, "topic", "add", "t.jobs")
            guarded.admin("move-subtree", "t.jobs", "--to", "2")
            with store.lock(path) as lock:
                removal = "topic", "rm", "-y", "t.jobs", "--guard"
                check(guarded.ask(key, *removal, f"{path}=1", code=None).code != 0, "fenced")
                check_equal(len(guarded.admin("mounts").lines), 2)
                guarded.ask(key, *removal, f"{path}={lock.token}")
            check_equal(guarded.admin("mounts").lines, ["t.in\t2"])


def test_a_teams_requests_do_not_fail_for_a_route_that_is_out_of_date(workspace: Workspace) -> None:
    guarded = Guarded(workspace, groups="1-4")
    key = guarded.add("shop")
    guarded.admin("team", "add", "shop", "--dir", "t")
    for path, group in (("t.app", "2"), ("t.app.db", "3"), ("t.app.web", "4")):
        guarded.ask(key, "mkdir", path)
        guarded.admin("move-subtree", path, "--to", group)
    guarded.ask(key, "put", "t.k", "1")
    guarded.ask(key, "mv", "t.k", "t.app.db.k")  # The node does not know the inner mount point yet.
    guarded.ask(key, "rm", "-r", "-y", "t.app.db")
    guarded.ask(key, "put", "-p", "t.app.db.a", "1")
    guarded.ask(key, "mv", "t.app.db.a", "t.app.web.a")
    guarded.ask(key, "rm", "-r", "-y", "t.app.web")
    guarded.admin("group", "set", "4", "read-only=yes")
    guarded.ask(key, "put", "-p", "t.app.web.b", "1")
    guarded.ask(key, "mv", "t.app.web.b", "t.b")


def test_mount_points_that_lead_nowhere_stop_no_backup(workspace: Workspace) -> None:
    guarded, alice = _team(workspace)
    operator = connect(guarded, guarded.add("operator", "admin ."))
    for group in (999, HIDDEN):
        check_equal(code(operator, Op.MOUNT, b"lost%d" % group, group), 0)
    guarded.ask(alice, "mount", "t.a.sub.m", "2")
    client = connect(guarded, alice)
    client.group = 2
    check_equal(code(client, Op.MOUNT, b"t.a.sub.m", 0), 0, "half of an unmount")
    guarded.ask(alice, "mount", "t.a.sub.gone", "2")
    check_equal(code(client, Op.REMOVE, b"t.a.sub.gone"), 0, "the directory in the mounted group")
    guarded.admin("put", "t.a.key", "saved")
    folder = os.path.join(workspace.path, "backup")
    for action in ("save", "verify"):
        said = guarded.admin("backup", action, folder).err
        for path in ("lost999", f"lost{HIDDEN}", "t.a.sub.m"):
            check(f"the mount point {path} leads to group" in said, said)
    guarded.admin("rm", "t.a.key")
    said = guarded.admin("backup", "restore", folder, "--yes", code=1).err
    check("lost999 is left out" in said and "t.a.sub.m is left out" in said, said)
    check_equal(guarded.admin("get", "t.a.key").text, "saved")


def test_a_teams_unfinished_topic_leaves_the_backup_good(workspace: Workspace) -> None:
    guarded, alice = _team(workspace)
    folder = os.path.join(workspace.path, "backup")
    guarded.admin("backup", "save", folder)
    check_equal(code(connect(guarded, alice), Op.TOPIC_BEGIN, b"t.a.sub.jobs", 0, 0, 0), 0)
    guarded.cluster.nodes[1].restart()
    for action in ("save", "verify"):
        said = guarded.admin("backup", action, folder).err
        check("the topic t.a.sub.jobs cannot be restored" in said and "kept" not in said, said)
    operator = connect(guarded, guarded.add("operator", "admin ."))
    check_equal(code(operator, Op.TOPIC_BEGIN, b"jobs", 0, 0, 0), 0)
    check("lacks 1 topic" in guarded.admin("backup", "save", folder, code=6).err, "the operator's")


def test_a_separate_group_takes_writes_while_the_first_is_down(workspace: Workspace) -> None:
    guarded = Guarded(workspace, spare=1)
    guarded.admin("quota", "set", "t.a", "--bytes", "1000")
    alice = guarded.add("alice", "all t", "all free", "all own", "create own")
    joiner = start_joiner(guarded, "none")
    add_group_to_joiner(guarded)
    client = connect(guarded, alice, 2)
    client.group = 103
    check_equal(code(client, Op.MKDIR, b"t.a", 1), REFUSED)
    guarded.cluster.nodes[1].kill()
    for path in (b"free", b"t.b", b"t.c"):
        check_equal(code(client, Op.MKDIR, path, 1), 0)
    check_equal(code(client, Op.MKDIR, b"t.a.other", 1), NOT_READY, "the node has met that quota")
    check_equal(code(client, Op.MKDIR, b"own", 1), NOT_READY, "a team is likely to have a quota")
    check_equal(joiner.log().count("group 1 does not answer; until it does"), 1)
    guarded.cluster.nodes[1].start()
    until(
        lambda: code(client, Op.MKDIR, b"t.a.other", 1) == REFUSED, "the first group is asked again"
    )
    until(lambda: code(client, Op.MKDIR, b"own", 1) == 0, "this one has none")


def test_groups_on_other_nodes_are_guarded_and_outlast_the_first(workspace: Workspace) -> None:
    guarded, alice = _team(workspace, 3, "1")
    guarded.admin("group", "add", "2", "--voters", "3")
    guarded.admin("group", "add", "3", "--voters", "2")
    guarded.ask(alice, "mount", "t.a.sub.m", "2")
    guarded.ask(alice, "put", "t.a.sub.m.k", "1")
    guarded.ask(alice, "--group", "3", "put", "-p", "t.a.k", "1", code=DENIED)
    guarded.admin("move-subtree", "t.a.sub.m", "--to", "3")
    guarded.ask(alice, "put", "t.a.sub.m.k", "2")
    guarded.admin("group", "add", "4", "--voters", "1")
    guarded.admin("mount", "t.a.sub.m.n", "4")
    document = Path(workspace.path, "document.json")
    document.write_text('{"k": "2", "n": {}}')
    guarded.ask(alice, "apply", str(document), "--to", "t.a.sub.m", node=1)
    guarded.ask(alice, "rm", "t.a.sub.m.n", node=1)
    guarded.admin("move-subtree", "t.a.sub.m", "--to", "2")
    guarded.ask(alice, "put", "t.a.sub.m.k", "3")
    client = connect(guarded, guarded.add("operator", "admin ."), guarded.leader())
    check_equal(code(client, Op.MOUNT, b"lost", 999), 0)
    guarded.admin("backup", "save", os.path.join(workspace.path, "backup"))

    for number in (1, 2):
        guarded.cluster.nodes[number].kill()
    guarded.cluster.nodes[3].stop()
    guarded.cluster.nodes[3].start(wait=False)
    guarded.ask(alice, "--group", "2", "--timeout", "30s", "put", "t.a.sub.m.k", "4", node=3)
    client = connect(guarded, alice, 3)
    client.group = 2
    check_equal(code(client, Op.PUT, b"t.a.sub.k", b"1"), NOT_READY)
    check_equal(code(client, Op.REMOVE, b"t.a.sub.m.k"), 0)


if __name__ == "__main__":
    lib.main(globals())
