#!/usr/bin/env python3
"""Groups that have lost their quorum are revived, on real nodes with encryption and access rules."""

import math
import os
import shutil
import subprocess
import time
from unittest import mock

import lib
from lib import check, check_equal, until
from helpers.access import DENIED
from helpers.plans import World

USAGE, NOT_FOUND, REFUSED, UNAVAILABLE = 2, 3, 4, 6
LEAP = 10**12


def refused(world, words, *arguments, code=REFUSED):
    ran = world.do(*arguments, code=code)
    check(words in ran.err, ran.text + ran.err)


def index_of_write(world, value):
    return world.do("put", "app", value, "-o", "json").record()["index"]


def is_superseded(world, number):
    ran = world.ask_locally(number, "status", "-o", "json", code=None)
    return ran.code == 0 and ran.record().get("superseded")


def test_lost_groups_are_revived_and_the_old_majority_is_refused(workspace):
    audit = os.path.join(workspace.path, "audit.log")
    world = World(workspace)
    world.catalog()
    world.add_group(7, "--voters", "3")
    operator = world.add("operator", "operate")
    session = world.do("session", "open", "--ttl", "10m").text.strip()
    world.do("mkdir", "old")
    world.do("versions", "old", "--count", 3)
    world.do("topic", "add", "log")
    world.do("publish", "log", "kept")
    world.ask_locally(3, "topic", "show", "log")
    refused(world, "it is not lost", "group", "revive", 1, "--yes")

    world.nodes[3].kill()
    ghost = world.add("ghost", "all .")
    lost_index = index_of_write(world, "lost")
    for number in (1, 2):
        world.nodes[number].kill()
    world.nodes[3].start(wait=False, audit_file=audit)
    check_equal(world.do("--group", 7, "get", "mark").text.strip(), "of 7")

    check_equal(world.ask(operator, "group", "revive", "1", "-y", node=3, code=None).code, DENIED)
    refused(world, "give --yes", "group", "revive", 1, code=USAGE)
    revived = world.do("group", "revive", "--all", "--yes", "-o", "json").record()
    check_equal((revived["group"], revived["source"], revived["refused"]), (1, 3, [1, 2]))
    check_equal(revived["may_hold_halves"], [7])
    world.do("session", "keepalive", session, code=NOT_FOUND)
    check(revived["last_index"] < lost_index, f"the last write is missing: {revived}")
    check(index_of_write(world, "new") > lost_index + LEAP // 2, "the index has leapt")
    check("has undone" in world.do("revert", "old", lost_index, code=None).err, "it is refused")
    said = world.do("get", "new", "--min-index", lost_index, code=1).err
    check("a revival" in said, said)
    check_equal(world.do("read", "log").lines, ["kept"])
    check("group_revive" in world.run("audit", ".", audit).text, "it is audited")

    # Nodes 1 and 2 have a quorum of group 1 and of the catalog, and later access rules.
    for number in (1, 2):
        world.nodes[number].start(wait=False)
    until(lambda: is_superseded(world, 1) and is_superseded(world, 2), "they stop", period_s=0.2)
    check_equal(world.do("get", "app", "--consistency", "stale").text.strip(), "new")
    check("revived without the replica on node 2" in world.do("cluster").err, "it is shown")
    check("ghost" not in world.do("access", "show").text, "the lost rule stays lost")
    stale = ("get", "app", "--consistency", "stale")
    until(
        lambda: world.ask(ghost, *stale, node=1, code=None).code == DENIED,
        "and is undone on the nodes that had it",
        period_s=0.2,
    )
    check(1 in world.replicas(1), "the files are kept")

    world.catalog()
    world.do("group", "rm", 1, "--on", "1,2")
    world.do("balance", "--replicas", 3)
    check_equal(world.roles(1), dict.fromkeys((1, 2, 3), "voter"))
    world.check_tidy()


def hold_lock(world, number, path):
    command = ("--endpoint", world.nodes[number].endpoint, "lock", path, "--lease", "60s")
    environment = {**os.environ, "HOME": world.home}
    holder = subprocess.Popen([world.ctl, *command], stdout=subprocess.PIPE, env=environment)
    world.workspace.processes.append(holder)
    check(holder.stdout.readline(), "the lock is granted")


def clock_at(workspace, moment):
    """Programs that start in this context see a wall clock that is less than 1 s past `moment`."""
    link = os.path.join(workspace.path, f"clock-{time.monotonic_ns()}")
    os.symlink(str(math.ceil(moment - time.time())), link)
    variables = {
        "FAKE_CLOCK": link,
        "LD_PRELOAD": workspace.program("tests/e2e/libfake_host.so"),
        "ASAN_OPTIONS": os.environ.get("ASAN_OPTIONS", "") + ":verify_asan_link_order=0",
    }
    return mock.patch.dict(os.environ, variables)


def test_a_revival_finishes_the_moves_that_the_survivor_has_missed(workspace):
    world = World(workspace)
    world.catalog()
    for number in (4, 5):
        world.admit(number)
    world.add_group(7, "--voters", "3,4,5")
    world.add_group(8, "--voters", "1")
    world.do("mount", "app", 7)
    targets = {"up": 1, "app.down": 8, "app.refused": 8, "app.forced": 8}
    for path in targets:
        world.do("put", "-p", f"{path}.db.host", "old")
        world.do("topic", "add", f"{path}.log")
        world.do("publish", f"{path}.log", "old")
    world.do("move-subtree", "up", "--to", 7)
    by_hand = ("app.refused", "app.forced")
    for path in by_hand:
        world.do("versions", path, "--count", 2)  # This forbids a mount point.
    hold_lock(world, 3, "app.down.lock")
    world.ask_locally(5, "--group", "7", "get", "mark")
    world.nodes[5].stop()
    for path in by_hand:
        world.do("versions", path, "--off", "--yes")
    for path, group in targets.items():
        world.do("move-subtree", path, "--to", group)
        world.do("put", f"{path}.db.host", "new")
    for number in (3, 4):
        world.nodes[number].kill()
    world.nodes[5].start(wait=False)
    until(lambda: world.do("group", "revive", 7, "-n", code=None).code == 0, "it counts as lost")

    ran = world.do("group", "revive", 7, "--dry-run")
    check("groups since 2" in ran.text and "halves of them: 1, 8\n" in ran.text, ran.text)
    said = ran.err
    check("move of up to group 1. The revival will remove" in said, said)
    said = world.do("group", "revive", 7, "--yes", code=UNAVAILABLE).err
    check("group 7 is revived and serving" in said, said)
    check_equal(said.count("Its older copy was removed"), 2, said)
    check("keeps versions" in said and "`dtctl mount --repair app.refused 8`" in said, said)
    check_equal(world.do("get", "app.refused.db.host").text.strip(), "old")
    check_equal(world.do("read", "app.refused.log").lines, ["old"])

    for path in by_hand:
        world.do("versions", path, "--off", "--yes")
    hold_lock(world, 5, "app.refused.lock")
    refused(world, "`dtctl mount --repair app.refused 8`", "mount", "--replace", "app.refused", 8)
    refused(world, "has the older copy", "mount", "--repair", "app.refused", 7)
    refused(world, "nothing was changed", "mount", "--repair", "app", 7)
    repair = ("mount", "--repair", "app.refused", 8)
    world.do("rm", "app.refused.db.host")  # Now only the topic can be recent.
    for verb, path in (("publish", "app.refused.log"), ("put", "app.refused.db.late")):
        before = time.time()
        world.do(verb, path, "late")
        with clock_at(workspace, before):
            refused(world, f"{path} has changed there in the last 10 seconds", *repair)
        check_equal(world.do("read", "app.refused.log").lines, ["old", "late"])
    check_equal(world.do("get", "app.refused.db.late").text.strip(), "late")
    with clock_at(workspace, time.time() + 11):
        world.do(*repair)
    world.do("put", "app.forced.db.host", "late")
    refused(world, "--force needs --repair", "mount", "--force", "app.forced", 8, code=USAGE)
    world.do("mount", "--repair", "--force", "app.forced", 8)
    for path in targets:
        check_equal(world.do("get", f"{path}.db.host").text.strip(), "new")
        check_equal(world.do("read", f"{path}.log").lines, ["old"])
        written = world.do("put", f"{path}.db.port", "1", "-o", "json").record()
        check(written["index"] > 100 * LEAP, "the index keeps rising")
    redirects = ["app.down\t8", "app.forced\t8", "app.refused\t8", "up\t0"]  # For running clients.
    check_equal(world.do("--group", 7, "mounts").lines, redirects)
    check_equal(world.do("mounts").err, "")


def test_a_move_that_the_survivor_has_missed_is_named_until_it_is_repaired(workspace):
    world = World(workspace)
    world.catalog()
    world.admit(4)
    world.add_group(7, "--voters", "4")
    world.do("put", "-p", "app.db.host", "old")
    world.ask_locally(3, "get", "app.db.host")
    world.nodes[3].stop()
    world.do("move-subtree", "app.db", "--to", 7)
    world.do("put", "app.db.host", "new")
    for number in (1, 2, 4):
        world.nodes[number].kill()
    repair = "`dtctl mount --repair app.db 7`"

    folder = workspace.directory("survivors")
    for number in (3, 4):
        source, copy = world.nodes[number].data_dir, os.path.join(folder, f"node-{number}")
        shutil.copytree(source, copy, ignore=shutil.ignore_patterns("*.sock"))
    restored = os.path.join(workspace.path, "restored")
    for flags, code in (([restored], 1), ([restored + "-anyway", "--salvage"], 0)):
        command = [workspace.program("dtd"), "--restore", folder, "--data-dir", *flags]
        said = lib.run(command, code=code).err
        check(repair in said and "doubtful" in said and "is complete" not in said, said)

    for number in (3, 4):
        world.nodes[number].start(wait=False)
    world.do("--group", 7, "get", "mark")
    said = world.do("group", "revive", 1, "--dry-run").err
    check("will remove its older copy" in said and "old passwords" in said, said)
    world.nodes[4].stop()  # Without the newer copy, the older one must stay.
    warning = "warning: group 7 could not be fully checked"
    said = world.do("group", "revive", 1, "--dry-run").err
    check(warning in said and "start it before the revival" in said, said)
    said = world.do("group", "revive", 1, "--yes").err
    check(warning in said and "run dtctl mounts" in said and "old passwords" in said, said)
    world.nodes[4].start(wait=False)
    world.do("--group", 7, "get", "mark")
    refused(world, repair, "mounts", code=UNAVAILABLE)
    write = ("put", "app.db.port", "1", "-o", "json")
    before = world.do(*write).record()["index"]
    check_equal(world.do("mount", "--replace", "app.db", 7).err, "")
    check(world.do(*write).record()["index"] > before, "the index keeps rising")
    world.do("mkdir", "app.logs")
    owner = world.add("owner", "all app.logs", "admin app.logs")
    before = world.do("put", "app.logs.k", "1", "-o", "json").record()["index"]
    check_equal(world.ask(owner, "mount", "--replace", "app.logs", "7", node=3).err, "")
    check(
        world.do("put", "app.logs.k", "1", "-o", "json").record()["index"] > before,
        "for a team too",
    )
    check_equal(world.do("get", "app.db.host").text.strip(), "new")
    check_equal(world.do("mounts").err, "")


def test_two_separate_revivals_are_shown_while_the_catalog_has_no_quorum(workspace):
    world = World(workspace)
    world.catalog()
    world.admit(4)
    world.add_group(7, "--voters", "3,4")
    for number in (3, 4):
        world.ask_locally(number, "--group", "7", "get", "mark")
    for node in world.nodes.values():
        node.kill()
    for number in (4, 3):
        world.nodes[number].start(wait=False)
        if number == 4:  # Only group 7 can be revived here, and a dry run has no unknown outcome.
            refused(
                world, "nothing was changed", "group", "revive", "--all", "-n", code=UNAVAILABLE
            )
        until(lambda: world.do("group", "revive", 7, "-y", code=None).code == 0, "it is revived")
        world.nodes[number].kill()
    for number in (3, 4):
        world.nodes[number].start(wait=False)
    for number in (4, 3):
        world.ask_locally(number, "--group", "7", "put", "mark", f"of node {number}")
    refused(world, "group 7 exists twice", "cluster", code=UNAVAILABLE)


def test_voters_that_only_cannot_reach_each_other_are_not_taken_for_lost(workspace):
    world = World(workspace)
    world.catalog()
    for node in world.nodes.values():
        node.stop()
    for node, port in zip(world.nodes.values(), lib.free_ports(3), strict=True):
        node.start(wait=False, replicate=f"tcp://127.0.0.1:{port}")
        node.wait_log("clients at", node.log_start)
    refused(world, "most voters of group 1 are running", "cluster", code=UNAVAILABLE)
    refused(world, "it would lose nodes", "group", "revive", 1, "--yes")
    refused(world, "it would lose nodes", "catalog", "rebuild", "--dry-run")


def test_a_restore_takes_each_group_from_its_best_survivor(workspace):
    cluster = lib.Cluster(workspace, 3).start()
    cluster.ctl("group", "add", "7", "--voters", "1")
    cluster.ctl("--group", "7", "put", "mark", "only on node 1")
    cluster.nodes[1].stop()
    cluster.ctl("put", "app", "not on node 1")
    folder = workspace.directory("survivors")
    for number, node in cluster.nodes.items():
        if node.alive():
            node.stop()
        shutil.move(node.data_dir, os.path.join(folder, f"node-{number}"))
    node = workspace.node("restored", start=False)
    lib.run([workspace.program("dtd"), "--restore", folder, "--data-dir", node.data_dir])
    node.start()
    check_equal(node.ctl("get", "app").text.strip(), "not on node 1")
    check_equal(node.ctl("--group", "7", "get", "mark").text.strip(), "only on node 1")


if __name__ == "__main__":
    lib.main(globals())
