#!/usr/bin/env python3
"""dtctl move-subtree on real processes: with and without a catalog, interrupted, and refused."""

import os
import signal
import subprocess
import time
from concurrent.futures import ThreadPoolExecutor

import lib
from cluster import Load
from lib import check, check_equal, until
from helpers.access import Guarded
from helpers.plans import World

USAGE, NOT_FOUND, REFUSED, DENIED, UNAVAILABLE, UNKNOWN, LIMIT = 2, 3, 4, 5, 6, 7, 8
WAIT_S = 120


class Single:
    """One node that has no catalog, with the interface of World."""

    def __init__(self, workspace, *groups):
        self.node = workspace.node()
        for group in groups:
            self.do("group", "add", group)

    def do(self, *arguments, code=0, stdin=b""):
        return self.node.ctl("--timeout", "30s", *map(str, arguments), code=code, stdin=stdin)


def _mounts(world):
    ran = world.do("mounts", "-o", "json")
    check("interrupted" not in ran.err, ran.err)
    return {record["key"]["text"]: record["group"] for record in ran.records()}


def _groups(world):
    return {record["group"] for record in world.do("group", "ls", "-o", "json").records()}


def _move(world, path, *arguments, code=0):
    return world.do("move-subtree", path, *arguments, "-o", "json", code=code).record()


def _says(ran, *parts):
    for part in parts:
        check(part in ran.err, f"no '{part}' in: {ran.err}")


def _key(world, path):
    record = world.do("get", path, "-o", "json").record()
    return {name: record[name] for name in ("value", "version", "create_index", "modify_index")}


def _hold(world, group, is_held=True):
    """A move waits for as long as its target is read-only."""
    world.do("group", "set", group, "read-only=" + ("yes" if is_held else "default"))


def _await_move(world, path):
    until(lambda: f"{path} is being moved" in world.do("mounts").err, "it moves", WAIT_S, 0.05)


def test_a_subtree_goes_out_on_and_back_with_all_that_it_has(workspace):
    world = Single(workspace, 2, 3)
    for value in ("one", "two"):
        world.do("put", "-p", "app.db.url", value)
    world.do("put", "app.lease", "x", "--ttl", "1h")
    session = world.do("session", "open", "--ttl", "1h").text.strip()
    world.do("put", "app.owned", "x", "--session", session, "--owned")
    world.do("quota", "set", "app.db", "--keys", 1)
    world.do("mount", "app.nested", 3)
    world.do("put", "app.nested.key", "deep")
    for group in (1, 2):
        world.do("group", "set", group, "value-bytes-max=512KiB")
    before = _key(world, "app.db.url")

    def check_arrived(mounts):
        check_equal(_mounts(world), {"app.nested": 3, **mounts})
        check_equal(_key(world, "app.db.url"), before)
        check_equal(world.do("get", "app.nested.key").text.strip(), "deep")
        check(0 < world.do("get", "app.lease", "-o", "json").record()["left_ms"] <= 3600000, "ttl")
        world.do("get", "app.owned")
        world.do("put", "app.db.more", "x", code=LIMIT)

    dry = world.do("move-subtree", "app", "--to", "new", "--dry-run", "-o", "json")
    check_equal([dry.record()[name] for name in ("source", "target", "keys")], [1, 4, 5])
    check_equal(dry.record()["warning"], "")
    check_equal((_groups(world), _mounts(world)), ({1, 2, 3}, {"app.nested": 3}))

    world.do("group", "add", 4)
    world.do("group", "rm", 4)  # Its id cannot be used again.
    for _ in range(2):
        moved = _move(world, "app", "--to", "new")
        check_equal((moved["state"], moved["target"], moved["id"]), ("done", 5, 0))
    check_arrived({"app": 5})
    check("512" in world.do("group", "show", 5).text, "the new group has the source's limits")
    check(world.do("--group", 5, "status", "-o", "json").record()["index_offset"] > 0, "offset")

    # Commands that take the index of a key must not confuse it with a position in the log.
    first = world.do("put", "app.mark", "1", "-o", "json").record()["index"]
    check(first > before["modify_index"], "indexes keep rising")
    world.do("put", "app.mark", "2")
    check_equal(world.do("get", "app.mark", "--at", first).text.strip(), "1")
    check("app.mark" in world.do("diff", "app", first).text, "diff finds the change")
    check("2" in world.do("watch", "app.mark", "--from", first, "--count", 1).text, "watch")
    world.do("--group", 5, "forget", first)

    world.do("--group", 5, "session", "open", "--ttl", "1h")
    check_equal(_move(world, "app", "--to", 2)["holder"], 1)
    check_arrived({"app": 2})
    _says(world.do("group", "rm", 5, code=REFUSED), "still has open sessions")
    world.do("group", "rm", 5, "--yes", "--dry-run")
    for _ in range(2):
        check_equal(_move(world, "app", "--to", "parent")["target"], 1)
    check_arrived({})
    world.do("group", "rm", 2, "--snapshot")
    world.do("session", "close", session)
    until(
        lambda: world.do("get", "app.owned", code=None).code == NOT_FOUND, "it goes", WAIT_S, 0.05
    )

    world.do("move-subtree", "app.db", "--to", 3)
    check_equal(_move(world, "app.db", "--to", "new")["target"], 6, "it shared its group")


def test_each_refusal_says_why_and_changes_nothing(workspace):
    world = Single(workspace, 2)
    world.do("group", "add", 3, "depth-max=8")
    world.do("put", "-p", "app.key", "x")
    world.do("mkdir", "temporary", "--ttl", "1h")
    world.do("put", "-p", "taken.key", "x")
    world.do("--group", 2, "put", "-p", "taken.other", "x")
    for code, words, *arguments in (
        (USAGE, "needs --to", "app"),
        (USAGE, "give the id of a group", "app", "--to", 0),
        (USAGE, "give the id of a group", "app", "--to", "nwe"),
        (USAGE, "only to --to new", "app", "--to", 2, "--voters", 1),
        (USAGE, "give node ids", "app", "--to", "new", "--voters", "x"),
        (USAGE, "node 9 is not known", "app", "--to", "new", "--voters", 9),
        (USAGE, "cannot be combined", "app", "--to", 2, "--cancel"),
        (USAGE, "cannot be combined", "app", "--to", 2, "--dry-run", "--no-wait"),
        (USAGE, "root", ".", "--to", 2),
        (NOT_FOUND, "no group 9", "app", "--to", 9),
        (NOT_FOUND, "not being moved", "app", "--cancel"),
        (REFUSED, "does not exist", "absent", "--to", "new"),
        (REFUSED, "permanent directory", "app.key", "--to", 2),
        (REFUSED, "permanent directory", "temporary", "--to", 2),
        (REFUSED, "already holds data", "taken", "--to", 2),
        (REFUSED, "already holds data", "taken", "--to", 2, "--dry-run"),
        (REFUSED, "depth-max is lower in group 3", "app", "--to", 3),
    ):
        _says(world.do("move-subtree", *arguments, code=code), words)
    check_equal((_groups(world), _mounts(world)), ({1, 2, 3}, {}))
    _says(world.do("mount", "app", 2, code=REFUSED), "dtctl move-subtree app --to 2")
    world.do("move-subtree", "app", "--to", 2)
    _says(world.do("unmount", "app", code=REFUSED), "dtctl move-subtree app --to parent")
    offered = world.do("complete", "--", "move-subtree", "app", "--to", "").text.split()
    check_equal(offered, ["new", "parent"])


def test_a_part_returns_to_a_former_group_and_its_parent_follows(workspace):
    world = Single(workspace, 2, 3)
    for path in ("app.key", "app.web.key", "app.web.db.key"):
        world.do("put", "-p", path, path)
    before = world.do("ls", "-R", "app").text
    for path, group in (("app", 2), ("app", 3), ("app.web.db", 2)):
        world.do("move-subtree", path, "--to", group)
    check_equal(_mounts(world), {"app": 3, "app.web.db": 2})
    world.do("put", "app.web.db.key", "app.web.db.key")
    world.do("backup", "save", os.path.join(workspace.path, "backup"))
    world.do("rm", "app.web.db.key")
    world.do("backup", "restore", os.path.join(workspace.path, "backup"), "app", "--yes")
    world.do("move-subtree", "app", "--to", 2, "--dry-run")
    world.do("move-subtree", "app", "--to", 2)
    check_equal((_mounts(world), world.do("ls", "-R", "app").text), ({"app": 2}, before))


def test_a_group_that_would_come_twice_is_refused_with_a_command_that_works(
    workspace: lib.Workspace,
) -> None:
    world = Single(workspace, 2, 3)
    world.do("put", "-p", "app.db.x.key", "kept")
    world.do("move-subtree", "app.db", "--to", 2)
    for path, target, mount in (("app.db.x", 1, "2 at app.db"), ("app", 4, "4 at app.db.x")):
        ran = world.do("move-subtree", path, "--to", target, code=REFUSED)
        _says(ran, f"group {target} would come twice", f"mounts group {mount}\n")
        world.do(*ran.err.split("run dtctl ")[1].split())
    check_equal(_mounts(world), {"app": 5, "app.db": 2, "app.db.x": 4})
    check_equal(world.do("get", "app.db.x.key").lines, ["kept"])

    # A move that waits in line is judged later.
    world.do("mkdir", "app.web")
    _hold(world, 3)
    world.do("move-subtree", "app.web", "--to", 3, "--no-wait")
    late = world.node.ctl_start("move-subtree", "app.db.x", "--to", "5")
    check(any(b"queued" in line for line in late.stderr), "the move waits")
    _hold(world, 3, False)
    check(b"move-subtree app.db.x --to new --voters 1\n" in late.stderr.read(), "the advice")
    check_equal(late.wait(WAIT_S), 1)


def test_the_node_removes_the_new_group_of_a_move_that_fails_unwatched(
    workspace: lib.Workspace,
) -> None:
    world = Single(workspace, 2)
    for path in ("first", "gone", "used"):
        world.do("mkdir", path)
    _hold(world, 2)
    world.do("move-subtree", "first", "--to", 2, "--no-wait")
    for path in ("used", "gone"):
        world.do("move-subtree", path, "--to", "new", "--no-wait")
        world.do("rm", "-ry", path)
    world.do("--group", 3, "put", "key", "x")
    _hold(world, 2, False)
    until(lambda: _groups(world) == {1, 2, 3}, "only the unused group goes", WAIT_S, 0.5)


def test_a_target_that_cannot_take_the_subtree_is_warned_of(workspace):
    world = Single(workspace, 2)
    world.do("put", "-p", "app.key", "x" * 100)

    def warning(*arguments):
        return world.do("move-subtree", "app", "--to", 2, *arguments).err

    for limit, amount, words in (("--keys", 1, "1 more keys"), ("--bytes", 50, "50 more bytes")):
        world.do("--group", 2, "quota", "set", "app", limit, amount)
        check(f"A quota of group 2 allows only {words}" in warning("-n"), warning("-n"))
        world.do("--group", 2, "quota", "rm", "app")
    world.do("--group", 2, "quota", "set", ".", "--keys", 100)
    for words in ("quota", "read-only", "leases"):
        check(words not in warning("-n"), warning("-n"))
    _hold(world, 2)
    for flag in ("-n", "--no-wait"):
        check("Group 2 is read-only" in warning(flag), flag)


def test_a_session_stays_valid_wherever_its_keys_move(workspace):
    world = Single(workspace, 2, 3)
    world.do("mkdir", "-p", "app.deep")
    session, brief = (world.do("session", "open", "--ttl", "1h").text.strip() for _ in range(2))
    for path in ("app.deep.key", "outside"):
        world.do("put", path, "x", "--attach", session)
    world.do("put", "app.first", "x", "--owned", "--session", brief)
    for group in (2, 3):
        check("lease" not in world.do("move-subtree", "app", "--to", group).err, "no warning")
        world.do("put", "app.deep.key", "y", "--attach", session)
        world.do("put", "app.first", "y", "--keep-ttl", "--session", brief)
        world.do("put", "app.first", "z", "--keep-ttl", "--session", session, code=REFUSED)
        world.do("put", f"app.in{group}", "y", "--owned", "--session", brief)
    listed = world.do("session", "ls", brief).text
    check(all(f"app.{name}" in listed for name in ("first", "in2", "in3")), listed)
    world.do("session", "close", brief)
    check_equal(world.do("ls", "-k", "app").lines, ["deep"])

    world.do("move-subtree", "app", "--to", "parent")

    def owner():
        return world.do("get", "-l", "app.deep.key", "-o", "json").record()["owner_session"]

    until(lambda: owner() == int(session), "the session has its key back", WAIT_S)
    world.do("session", "close", session)
    world.do("get", "app.deep.key", code=NOT_FOUND)


def test_a_close_during_a_switch_returns_once_the_keys_are_gone(workspace):
    world = Single(workspace, 2, 3)
    world.do("mkdir", "app")

    def move():
        for group in (2, 3, "parent") * 12:
            world.do("move-subtree", "app", "--to", group)

    checked = 0
    with ThreadPoolExecutor(1) as pool:
        moving = pool.submit(move)
        while not moving.done():
            session = world.do("session", "open", "--ttl", "1h").text.strip()
            world.do("put", f"app.{session}", "x", "--attach", session)
            start = time.monotonic()
            world.do("session", "close", session)
            if time.monotonic() - start < 0.9:  # After a second, it stops waiting.
                world.do("get", f"app.{session}", code=NOT_FOUND)
                checked += 1
        moving.result()
    check(checked > 0, "some close has returned within its second")


def test_a_move_that_would_leave_a_mount_point_behind_is_refused(workspace):
    world = Single(workspace, 2, 3, 4)
    world.do("put", "-p", "top.app.key", "x")
    world.do("move-subtree", "top.app", "--to", 2)
    for path in ("top", "top.app"):
        ran = world.do("--group", 2, "move-subtree", path, "--to", 3, code=REFUSED)
        _says(ran, "the mount point top.app in group 1", "with --group 1")

    world.do("--group", 3, "put", "-p", "own.key", "x")
    _says(world.do("--group", 3, "move-subtree", "own", "--to", 1, code=REFUSED), "main tree")
    world.do("--group", 3, "move-subtree", "own", "--to", 4)
    _says(world.do("--group", 4, "move-subtree", "own", "--to", 2, code=REFUSED), "in group 3")
    world.do("--group", 3, "move-subtree", "own", "--to", 2)
    check_equal(world.do("--group", 3, "get", "own.key").text.strip(), "x")
    check_equal(_mounts(world), {"top.app": 2})


def test_what_a_mount_point_of_any_tree_leads_to_is_not_removed_or_renamed(workspace):
    world = Single(workspace, 2, 3)
    world.do("--group", 2, "put", "-p", "top.own.key", "x")
    world.do("--group", 2, "move-subtree", "top.own", "--to", 3)
    _says(world.do("group", "rm", 3, code=REFUSED), "group 2 has mounted it at top.own")
    for path in ("top", "top.own"):
        ran = world.do("--group", 3, "mv", path, "other", code=REFUSED)
        _says(ran, "the mount point top.own in group 2")
    world.do("--group", 3, "mkdir", "top.own.inner")
    world.do("--group", 3, "mv", "top.own.inner", "top.own.renamed")
    check_equal(world.do("--group", 2, "get", "top.own.key").text.strip(), "x")
    world.do("--group", 2, "move-subtree", "top.own", "--to", "parent")
    world.do("group", "rm", 3)


def test_the_own_tree_of_a_group_can_be_listed_after_a_subtree_has_left(workspace):
    world = Single(workspace, 2)
    world.do("put", "-p", "app.key", "x")
    world.do("--group", 2, "put", "own", "x")
    world.do("move-subtree", "app", "--to", 2)
    world.do("move-subtree", "app", "--to", "parent")
    listed = world.do("--group", 2, "ls", "-R", "-o", "json").records()
    check_equal([record["name"]["text"] for record in listed], ["app", "own"])
    check_equal(len(world.do("--group", 2, "ls", "-R", "--keys-only").lines), 2)
    world.do("--group", 2, "export", ".", workspace.path + "/exported")
    world.do("--group", 2, "quota", "show")


def test_a_move_without_a_plan_is_cancelled_and_outlives_dtctl_and_the_node(workspace):
    world = Single(workspace, 2, 3)
    world.do("put", "-p", "top.app.key", "x")
    _hold(world, 2)
    _says(
        world.do("move-subtree", "top.app", "--to", 2, "--wait", "1ms", code=UNKNOWN), "continues"
    )
    _says(world.do("move-subtree", "top.app", "--to", 3, code=REFUSED), "being moved to group 2")
    _says(world.node.ctl("--timeout", "1s", "rm", "-ry", "top", code=UNAVAILABLE), "being moved")
    world.do("apply", workspace.file("top.json", b'{"app": {"more": 1}}'), "--to", "top")
    _says(world.do("group", "rm", 1, code=REFUSED), "being moved out of it")
    _says(world.do("group", "rm", 2, code=REFUSED), "being moved into it")
    check_equal(_move(world, "top.app", "--cancel", "--dry-run")["state"], "running")
    check_equal(_move(world, "top.app", "--cancel")["state"], "cancelled")
    check_equal(world.do("mounts").err, "")

    for number, code in ((signal.SIGINT, 130), (signal.SIGKILL, -signal.SIGKILL)):
        process = world.node.ctl_start("--timeout", "30s", "move-subtree", "top.app", "--to", "2")
        check(any(b"move running" in line for line in process.stderr), "dtctl follows the move")
        process.send_signal(number)
        check_equal(process.wait(WAIT_S), code)
    world.node.kill()
    world.node.start()
    check_equal(_move(world, "top.app", "--to", "new", "--no-wait")["target"], 2)
    _hold(world, 2, False)
    world.do("move-subtree", "top.app", "--to", 2)
    check_equal((_groups(world), _mounts(world)), ({1, 2, 3}, {"top.app": 2}))
    check_equal(world.do("--group", 2, "get", "top.app.key").text.strip(), "x")


def _check_line(world, restart):
    """Groups 2 and 3 exist. The first move is held, and the others wait behind it."""
    for path in ("shop.eu.orders", "shop.us", "shop.uk", "own", "spare"):
        world.do("put", "-p", f"{path}.key", path)
    world.do("--group", 2, "mkdir", "mine")
    _hold(world, 2)
    for path, target in (("shop", 2), ("shop.eu", 3), ("shop.us", 1), ("shop.uk", 2), ("own", 3)):
        world.do("move-subtree", path, "--to", target, "--no-wait")
    check_equal(_move(world, "spare", "--to", "new", "--no-wait")["target"], 4)
    ran = world.do("move-subtree", "shop.eu", "--to", 3, "--wait", "2s", code=UNKNOWN)
    _says(ran, "queued", "waiting")
    _says(world.do("group", "rm", 3, code=REFUSED), "being moved into it")
    for path in ("spare", "shop.us"):
        check_equal(_move(world, path, "--cancel")["state"], "cancelled")
    check_equal(_groups(world), {1, 2, 3})
    restart()
    _hold(world, 2, False)
    world.do("move-subtree", "own", "--to", 3)
    check_equal(_mounts(world), {"shop": 2, "shop.eu": 3, "own": 3})
    check_equal(world.do("get", "shop.eu.orders.key").text.strip(), "shop.eu.orders")


def test_moves_wait_in_line_without_a_catalog(workspace):
    world = Single(workspace, 2, 3)
    _check_line(world, lambda: (world.node.kill(), world.node.start()))
    paths = ("spare", "shop.us", "shop.eu.orders")
    for process in [
        world.node.ctl_start("--timeout", "30s", "move-subtree", path, "--to", "new")
        for path in paths
    ]:
        check_equal(process.wait(WAIT_S), 0, process.stderr.read())
    check_equal({_mounts(world)[path] for path in paths}, {5, 6, 7})


def test_moves_wait_in_line_as_plans(workspace):
    world = World(workspace)
    for group in (2, 3):
        world.do("group", "add", group)
    _check_line(world, lambda: None)


def test_a_quiet_session_does_not_hold_a_move(workspace):
    world = Single(workspace, 2)
    session = world.do("session", "open", "--ttl", "1h").text.strip()
    world.do("put", "-p", "app.owned", "x", "--session", session, "--owned")
    world.node.kill()
    world.node.start()
    world.do("move-subtree", "app", "--to", 2, "--wait", f"{WAIT_S}s")
    world.do("get", "app.owned")
    world.do("session", "close", session)
    until(lambda: world.do("get", "app.owned", code=None).code == NOT_FOUND, "it goes", WAIT_S)


def test_mounts_is_right_at_every_moment_of_a_move(workspace):
    world = Single(workspace, 2, 3, 4)
    world.do("mount", "-p", "app.nested", 4)
    for source, target in ((None, 2), (2, 3), (3, None)) * 2:
        process = world.node.ctl_start(
            "--timeout", "30s", "move-subtree", "app", "--to", str(target or "parent")
        )
        while process.poll() is None:
            found = _mounts(world)
            check(found.pop("app", None) in (source, target), "app is in one of its two groups")
            check_equal(found, {"app.nested": 4})
        check_equal(process.returncode, 0, process.stderr.read())
        check_equal(_mounts(world).get("app"), target)


def _world(workspace):
    """An encrypted cluster with access rules, whose node 4 has no groups."""
    world = World(workspace)
    world.admit(4)
    world.do("put", "-p", "app.key", "x")
    return world


def test_a_move_names_the_observers_that_lose_their_copy(workspace):
    world = _world(workspace)
    world.do("member", "add", 4, "--observer")
    advice = "dtctl --group 2 member add 4 --observer"
    _says(world.do("move-subtree", "app", "--to", "new", "-n"), advice)
    as_voter = _move(world, "app", "--to", "new", "--voters", 4, "-n")
    check("observer" not in as_voter["warning"], as_voter)
    check(advice in _move(world, "app", "--to", "new")["warning"], "the record has the warning")
    world.do("mkdir", "other")
    check(advice in _move(world, "other", "--to", 2, "-n")["warning"], "an existing group")
    world.do(*advice.split()[1:])
    check("observer" not in _move(world, "other", "--to", 2, "-n")["warning"], "it has a copy")


def test_a_plan_moves_a_busy_subtree_to_other_nodes_and_back(workspace):
    world = _world(workspace)
    user, operator = world.add("user", "all app"), world.add("operator", "operate")
    for node in world.nodes.values():
        for key, command in ((user, ("get", "app.key")), (operator, ("plan", "ls"))):
            ask = ("--key", key, "--endpoint", node.endpoint, *command)
            until(
                lambda ask=ask: world.run(*ask, code=None).code == 0, "rules spread", WAIT_S, 0.05
            )
    world.do("--key", user, "move-subtree", "app", "--to", "new", code=DENIED)
    load = Load(
        workspace, world.cluster.endpoints, 600, key_file=user, clients=3, directory="app.load"
    )
    until(lambda: world.do("ls", "app.load", code=None).lines, "the load writes", WAIT_S, 0.05)

    _says(
        world.do("move-subtree", "app", "--to", "new", "--voters", 4, "-n"), "1 voter instead of 3"
    )
    moved = _move(world, "app", "--key", operator, "--to", "new", "--voters", 4)
    check_equal((moved["state"], moved["target"], moved["asked_by"]), ("done", 2, "operator"))
    check_equal((world.roles(2), _mounts(world)), ({4: "voter"}, {"app": 2}))
    check("move-subtree app from group 1 to group 2" in world.do("plan", "ls").text, "plan ls")
    check_equal(_move(world, "app", "--key", operator, "--to", "new")["id"], 0, "nothing to do")
    world.do("move-subtree", "app", "--key", operator, "--to", "parent")
    check_equal((_mounts(world), world.do("get", "app.key").text.strip()), ({}, "x"))
    load.finish(writes_min=1)


def test_a_mount_point_counts_although_the_caller_cannot_read_it(workspace):
    world = _world(workspace)
    operator = world.add("operator", "operate")
    for group, voters in ((2, "4"), (3, "1,2,3"), (4, "1,2,3")):
        world.do("group", "add", group, "--voters", voters)
    world.do("--group", 2, "put", "-p", "top.own.key", "x")
    world.do("--group", 2, "move-subtree", "top.own", "--to", 3)
    world.nodes[4].kill()
    impatient = ("--endpoint", world.nodes[1].endpoint, "--timeout", "3s")
    _says(world.run(*impatient, "group", "rm", "3", code=REFUSED), "group 2 has mounted it")
    ran = world.run(*impatient, "--group", "3", "move-subtree", "top", "--to", "4", code=REFUSED)
    _says(ran, "the mount point top.own in group 2")

    world.nodes[4].start()
    until(lambda: world.do("--key", operator, "plan", "ls", code=None).code == 0, "rules spread")
    _says(world.do("--key", operator, "group", "rm", 3, code=REFUSED), "group 2 has mounted it")
    for group in (2, 3):
        world.do("group", "rm", group)


def test_an_operator_is_refused_a_mounted_group_without_a_catalog(workspace):
    guarded = Guarded(workspace, 1)
    operator = guarded.add("operator", "operate")
    guarded.admin("group", "add", "2")
    guarded.admin("mount", "app", "2")
    ask = ("--key", operator, "--endpoint", guarded.cluster.endpoints)
    _says(guarded.run(*ask, "group", "rm", "2", code=REFUSED), "subtree app lives in it")
    guarded.run(*ask, "ls", "-R", code=DENIED)


def test_an_operator_queues_moves_without_a_catalog(workspace):
    guarded = Guarded(workspace, 1)
    ask = ("--key", guarded.add("operator", "operate"), "--endpoint", guarded.cluster.endpoints)
    guarded.admin("group", "add", "2")
    guarded.admin("mkdir", "-p", "app.db")
    guarded.admin("group", "set", "2", "read-only=yes")
    guarded.run(*ask, "move-subtree", "app", "--to", "2", "--no-wait")
    ran = guarded.run(*ask, "move-subtree", "app.db", "--to", "new", "--no-wait")
    check("waiting for the move of app to group 2" in ran.text, ran.text)
    _says(guarded.run(*ask, "move-subtree", "app.db", "--cancel"), "has been removed")


def test_a_node_without_memory_for_the_copy_is_warned_of(workspace):
    world = World(workspace, memory_max="16MiB")
    value = workspace.file("value", bytes(1_000_000))
    for i in range(10):
        world.do("put", "-p", f"big.{i}", "--file", value)
    world.do("put", "-p", "small.key", "x")

    def warning(path):
        return world.do("move-subtree", path, "--to", "new", "--voters", 2, "-n").err

    until(lambda: "Node 2 needs about" in warning("big"), "memory is reported", WAIT_S, 0.1)
    check("Node 1" not in warning("big"), "node 1 gets no copy")
    check("memory-max" not in warning("small"), "a small subtree fits")


def test_the_record_of_a_plan_says_what_was_asked(workspace):
    world = World(workspace)
    world.do("put", "-p", "app.key", "x")
    world.do("group", "add", 2)
    world.do("move-subtree", "app", "--to", 2, "-n")
    plan = _move(world, "app", "--to", 2)["id"]
    for beginning in ("dry run", f"plan {plan}"):
        details = f"{beginning}: move-subtree app from group 1 to group 2"
        until(lambda d=details: any(d in node.log() for node in world.nodes.values()), details)


def test_a_watch_follows_a_subtree_to_other_nodes_without_an_alarm(workspace):
    world = _world(workspace)
    world.do("group", "add", 2, "--voters", 4)
    watch = subprocess.Popen(
        [world.ctl, "--endpoint", world.nodes[1].endpoint, "watch", "app.key", "--initial", "-n6"],
        stdout=subprocess.PIPE,
        stderr=subprocess.PIPE,
        env={**os.environ, "HOME": world.home},
    )
    workspace.processes.append(watch)
    check(any(b"state-end" in line for line in watch.stdout), "the watch begins")
    for number, target in enumerate((2, "parent") * 3):
        world.do("move-subtree", "app", "--to", target)
        world.do("put", "app.key", number)
        check_equal(watch.stdout.readline().decode().split()[1:], ["put", "app.key", str(number)])
    check_equal(watch.wait(WAIT_S), 0)
    complaints = watch.stderr.read().decode()
    check("unknown raft group" not in complaints, complaints)


def test_a_plan_is_cancelled_and_survives_a_restart_of_all_nodes(workspace):
    world = _world(workspace)
    world.do("group", "add", 2, "--voters", 4)
    _hold(world, 2)
    for cancel in (("plan", "cancel"), ("move-subtree", "app", "--cancel")):
        plan = world.start_plan("move-subtree", "app", "--to", 2)
        _await_move(world, "app")
        _says(world.do("group", "rm", 2, code=REFUSED), "being moved into it")
        world.do(*cancel, *([plan] if cancel[0] == "plan" else []))
        world.do("plan", "follow", plan, code=REFUSED)
        check_equal(world.do("mounts").err, "")

    plan = world.start_plan("move-subtree", "app", "--to", 2)
    until(lambda: "read-only" in world.plan(plan)["message"], "the plan says why", WAIT_S, 0.1)
    for node in world.nodes.values():
        node.kill()
    for node in world.nodes.values():
        node.start(wait=False)
    check_equal(world.start_plan("move-subtree", "app", "--to", "new"), plan)
    _hold(world, 2, False)
    world.do("plan", "follow", plan)
    check_equal((_mounts(world), world.do("get", "app.key").text.strip()), ({"app": 2}, "x"))


if __name__ == "__main__":
    lib.main(globals())
