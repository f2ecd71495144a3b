#!/usr/bin/env python3
"""Cluster keys, client keys and node keys are changed while nodes and clients keep running."""

from __future__ import annotations

import os
import re
import select
import shutil
import signal
import subprocess
import time
from typing import Any

import lib
from lib import check, check_equal
from helpers.access import DENIED, Guarded
from helpers.keys import reload, replace_client_key, rotate, trust


class Running:
    """A dtctl that keeps running, and what it has printed."""

    def __init__(self, guarded: Guarded, key: str, *arguments: str) -> None:
        self.process: Any = subprocess.Popen(
            [guarded.ctl, "--key", key, "--endpoint", guarded.cluster.endpoints, *arguments],
            stdin=subprocess.PIPE,
            stdout=subprocess.PIPE,
            stderr=subprocess.STDOUT,
            bufsize=0,
        )
        guarded.workspace.processes.append(self.process)
        self.output = ""

    def has_printed(self, text: str) -> bool:
        if select.select([self.process.stdout], [], [], 0.1)[0]:
            self.output += os.read(self.process.stdout.fileno(), 65536).decode()
        check(self.process.poll() is None, f"dtctl has ended: {self.output}")
        return text in self.output

    def wait_for(self, text: str) -> None:
        lib.until(lambda: self.has_printed(text), f"dtctl prints {text}")


def start_watch(guarded: Guarded, key: str) -> Running:
    watch = Running(guarded, key, "watch", "a")
    lib.until(
        lambda: guarded.admin("put", "a", "first") and watch.has_printed("first"),
        "the watch has begun",
    )
    return watch


def test_only_the_key_file_advances_a_rotation(workspace: lib.Workspace) -> None:
    guarded = Guarded(workspace)
    node = guarded.cluster.nodes[1]
    shown = rotate(guarded)
    check_equal(shown["rotation_step"], "announced")
    for _ in range(3):
        check_equal(reload(node), shown["old_key"], "the key after a SIGHUP")
    guarded.admin("put", "a", "a client that trusts only the old key")
    node.restart()
    guarded.admin("put", "a", "the same client after a restart")

    trust(guarded)
    for _ in range(2):
        check_equal(rotate(guarded, "--switch")["rotation_step"], "switched")
        check_equal(reload(node), shown["public_key"], "the key after the switch")
    node.restart()
    check_equal(reload(node), shown["public_key"], "the key after a restart")
    guarded.admin("put", "a", "a client that trusts both keys")
    check_equal(rotate(guarded, "--finish")["rotation_step"], "")
    check_equal(reload(node), shown["public_key"], "the key at the end")
    guarded.admin("get", "a")


def test_steps_out_of_order_and_incomplete_copies_are_refused(workspace: lib.Workspace) -> None:
    guarded = Guarded(workspace)
    node = guarded.cluster.nodes[1]
    check(
        "no new key" in guarded.run("key", "rotate", guarded.cluster_key, "--switch", code=4).err,
        "a switch comes second",
    )
    rotate(guarded)
    check(
        "--switch" in guarded.run("key", "rotate", guarded.cluster_key, code=4).err,
        "the next step is named",
    )
    check(
        "separate steps"
        in guarded.run("key", "rotate", guarded.cluster_key, "--switch", "--finish", code=2).err,
        "one at a time",
    )
    with open(guarded.cluster_key, encoding="utf-8") as file:
        text = file.read()
    for damaged, complaint in (
        (text[: text.index("curve-old")], "copy the whole file again"),
        (text.replace("announced", "anounced"), "must be announced or switched"),
    ):
        workspace.file("cluster.key", damaged)
        node.process.send_signal(signal.SIGHUP)
        node.wait_log(complaint + ".*keeps its current cluster key")
        guarded.admin("put", "a", "1")


def wait_for_lasting_links(cluster: lib.Cluster) -> None:
    """Soon after their keys are noted, nodes connect again with them. Wait until that is over."""
    ports = {f"{int(endpoint.rsplit(':', 1)[1]):04X}" for endpoint in cluster.peer.values()}

    def links() -> set[tuple[str, str]]:
        found = set()
        for table in filter(os.path.exists, ("/proc/net/tcp", "/proc/net/tcp6")):
            with open(table, encoding="ascii") as file:
                found |= {
                    (row[1], row[2])
                    for row in map(str.split, file)
                    if row[3] == "01" and row[2][-4:] in ports
                }
        return found

    def last() -> bool:
        before = links()
        time.sleep(4)  # longer than a node waits before it makes a silent link again
        return len(before) == 2 * len(ports) * (len(ports) - 1) and links() == before

    lib.until(last, "the links between the nodes last")


def test_a_watch_and_a_lock_outlive_new_cluster_and_client_keys(workspace: lib.Workspace) -> None:
    guarded = Guarded(workspace)
    node = guarded.cluster.nodes[1]
    alice = guarded.add("alice", "all .")
    watch = start_watch(guarded, alice)
    lock = Running(
        guarded, alice, "lock", "--lease", "60s", "job", "--", "sh", "-c", "echo locked; read line"
    )
    lock.wait_for("locked")

    rotate(guarded)
    trust(guarded, alice)
    rotate(guarded, "--switch")
    reload(node)
    guarded.admin("put", "a", "second")
    watch.wait_for("second")

    replace_client_key(guarded, "alice", alice)
    guarded.admin("put", "a", "third")
    watch.wait_for("third")
    lock.process.stdin.write(b"\n")
    check_equal(lock.process.wait(lib.WAIT_S), 0, "the exit code of dtctl lock")
    guarded.admin(
        "lock", "--wait", "0ms", "job", "--", "true"
    )  # it was released, and has not merely expired


def test_a_watch_waits_for_its_key_file_and_misses_no_change(workspace: lib.Workspace) -> None:
    guarded = Guarded(workspace)
    node = guarded.cluster.nodes[1]
    alice = guarded.add("alice", "all .")
    watch = start_watch(guarded, alice)
    os.rename(alice, alice + ".away")
    rotate(guarded)
    rotate(guarded, "--switch")
    probe = shutil.copy(alice + ".away", alice + ".probe")
    guarded.run("key", "trust", probe, reload(node))
    # The node logs the new key before its port presents it.
    lib.until(lambda: guarded.ask(probe, "get", "a", code=None).code == 0, "the new key is in use")
    trust(guarded, alice + ".away")
    for value in ("second", "third"):
        guarded.admin("put", "a", value)
    check(not watch.has_printed("second"), "the watch is served without the new cluster key")
    os.rename(alice + ".away", alice)
    watch.wait_for("third")
    check("second" in watch.output, watch.output)


def test_a_key_from_a_pipe_is_read_once(workspace: lib.Workspace) -> None:
    """Opening the pipe again would block, so the client could not report that it was refused."""
    guarded = Guarded(workspace)
    stranger, pipe = (os.path.join(workspace.path, name) for name in ("stranger.key", "pipe"))
    guarded.run("key", "new", stranger, "--cluster", guarded.cluster_key)
    os.mkfifo(pipe, 0o600)
    workspace.processes.append(subprocess.Popen(["cp", stranger, pipe]))
    check(
        "does not know this client's key" in guarded.ask(pipe, "get", "a", code=5).err, "the cause"
    )


def test_a_node_that_changed_its_key_as_a_follower_keeps_it_as_the_leader(
    workspace: lib.Workspace,
) -> None:
    guarded = Guarded(workspace, 2)
    nodes = guarded.cluster.nodes
    guarded.admin("group", "add", "5")

    def lead(number: int) -> None:
        for group in ("1", "5"):
            lib.until(
                lambda group=group: guarded.admin(
                    "-g", group, "transfer-leader", str(number), code=None
                ).code
                == 0,
                "a transfer",
            )
            for value in (
                "1",
                "2",
            ):  # a configuration that the new leader proposes comes before the second write
                guarded.admin("-g", group, "put", "a", value)

    def notes(start: int) -> list[str]:
        return re.findall("note key of node=2", nodes[2].log(start))

    def renews(start: int) -> bool:
        """The node refuses until all nodes know its last key."""
        workspace.file("node2/new-key")
        before = len(nodes[2].log())
        nodes[2].process.send_signal(signal.SIGHUP)
        nodes[2].wait_log("this node has a new key|has not reached all nodes yet", before)
        return "this node has a new key" in nodes[2].log(start)

    for group in (1, 5):
        lib.until(
            lambda group=group: any(
                re.search(f"raft-{group}.* note key of node=2", node.log())
                for node in nodes.values()
            ),
            "keys are noted",
        )
    for restarts in (False, False, False, True):
        lead(1)
        start = len(nodes[2].log())
        lib.until(lambda start=start: renews(start), "a new key", period_s=0.2)
        nodes[2].wait_log("all groups know this node by its new key", start)
        if restarts:
            nodes[2].restart()
        start = len(nodes[2].log())
        lead(2)
        check_equal(notes(start), [], "changes of its key by node 2")


def test_a_node_outside_the_first_group_changes_its_key_again_and_again(
    workspace: lib.Workspace,
) -> None:
    guarded = Guarded(workspace, spare=1)
    cluster = guarded.cluster
    node = cluster._node(
        2, groups="none", join="yes", members=f"1={cluster.peer[1]},{cluster.service[1]}"
    ).start()

    def renews() -> bool:
        workspace.file("node2/new-key")
        start = len(node.log())
        node.process.send_signal(signal.SIGHUP)
        return bool(
            node.wait_log("(this node has a new key)|has not reached all nodes", start).group(1)
        )

    for _ in range(2):
        lib.until(renews, "a new key without any group", period_s=0.2)
    guarded.admin(
        "group", "add", "5", "--voters", "2", "--node", f"2={cluster.peer[2]},{cluster.service[2]}"
    )
    for value in ("1", "2"):
        lib.until(renews, "a new key with a group of its own", period_s=0.2)
        guarded.admin("-g", "5", "put", "a", value)


def test_a_node_outside_the_first_group_follows_the_rules_while_its_key_changes(
    workspace: lib.Workspace,
) -> None:
    """Node 1 never learns the node key of node 3, so it would reject a connection with that key."""
    guarded = Guarded(workspace, 2, spare=1)  # a node without peers accepts any key
    cluster = guarded.cluster
    node = cluster._node(
        3, groups="none", join="yes", members=f"1={cluster.peer[1]},{cluster.service[1]}"
    ).start()
    guarded.admin(
        "group", "add", "5", "--voters", "3", "--node", f"3={cluster.peer[3]},{cluster.service[3]}"
    )
    node.wait_log("note key of node=3")

    def renews() -> bool:
        workspace.file("node3/new-key")
        start = len(node.log())
        node.process.send_signal(signal.SIGHUP)
        said = node.wait_log("(this node has a new key)|has not reached all nodes", start)
        return bool(said.group(1))

    def wait_for_write(key: str, code: int, wait_s: float) -> None:
        lib.until(
            lambda: guarded.ask(key, "-g", "5", "put", "a", "1", node=3, code=None).code == code,
            f"a write at node 3 ends with exit code {code}",
            wait_s=wait_s,
            period_s=0.05,
        )

    for name in ("alice", "bob"):
        key = guarded.add(name, "all .")
        wait_for_write(key, 0, lib.WAIT_S)
        start = len(node.log())
        lib.until(renews, "a new key", period_s=0.2)
        node.wait_log("all groups know this node by its new key", start)
        time.sleep(1.5)  # links move to a new node key after a second
        guarded.admin("access", "rm", name)
        wait_for_write(key, DENIED, 5)
        node.restart()
    cluster.nodes[1].stop()  # This completes its log.
    log = cluster.nodes[1].log()
    check("is not a cluster key or node key" not in log, log)


if __name__ == "__main__":
    lib.main(globals())
