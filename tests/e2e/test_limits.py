"""Limits given as settings: a node does what dtd --help says of them, with small values and with large ones."""

from __future__ import annotations

import contextlib
import os
import signal
import shutil
from typing import Any

import lib
from lib import check, check_equal, until
from helpers.limits import codes_of_a_burst

import dongting_client as dongting

MIB = 1 << 20


def status(node: lib.Node, *arguments: str) -> dict[str, Any]:
    found: dict[str, Any] = node.ctl(*arguments, "status", "-o", "json").record()
    return found


def test_a_client_that_floods_is_told_to_wait_and_others_notice_nothing(
    workspace: lib.Workspace,
) -> None:
    node = workspace.node(client_in_flight_max=10)
    codes = codes_of_a_burst(node, 300)
    check_equal((codes.count(0), codes.count(dongting.BUSY)), (10, 290), "one frame of many")
    for _ in range(30):  # each is another client
        check_equal(codes_of_a_burst(node, 5), [3] * 5, "somebody else")
    node = workspace.node("other", client_writes_max=100)
    codes = codes_of_a_burst(node, 1000)
    check(
        100 <= codes.count(0) < 200 and codes.count(0) + codes.count(dongting.BUSY) == 1000,
        f"a second's worth: {codes.count(0)}",
    )
    check_equal(node.ctl("put", "somebody", "else").code, 0, "another client")


def test_settings_change_while_the_node_runs(workspace: lib.Workspace) -> None:
    node = workspace.node(start=False, config=workspace.file("dtd.zpl", "log-level = info\n"))

    def reload(settings: str, line: str) -> int:
        """Where the log was before."""
        workspace.file("dtd.zpl", settings)
        before = len(node.log())
        node.process.send_signal(signal.SIGHUP)
        node.wait_log(line, before)
        # The node logs a change before it applies it. This command waits for the end of the reload.
        node.ctl("node", "settings", "log-level")
        return before

    node.start()
    check_equal(codes_of_a_burst(node, 300).count(dongting.BUSY), 0, "nobody is limited")
    reload("client-writes-max = 100\n", "client-writes-max is 100, it was 0")
    check(codes_of_a_burst(node, 1000).count(dongting.BUSY) > 700, "a second's worth is taken")
    reload(
        "sessions-max = 7\n",
        "sessions-max has changed in the configuration; restart the node to apply it",
    )
    check_equal(codes_of_a_burst(node, 300).count(dongting.BUSY), 0, "nobody is limited any more")
    reload("log-leve = info\n", "log-leve.*the node keeps its current settings")
    before = reload("log-level = debug\nslow-request = 0s\n", "log-level is debug, it was info")
    node.ctl("transfer-leader", "9", code=None)  # refused, and why is told at that level
    node.wait_log("debug .*raft-1", before)


def test_more_requests_than_may_be_in_flight_are_answered_busy(workspace: lib.Workspace) -> None:
    for limit, good in ((10, 10), (100, 100), (1000, 300)):
        codes = codes_of_a_burst(workspace.node(f"node{limit}", in_flight_max=limit), 300)
        check_equal(
            (codes.count(0), codes.count(dongting.BUSY)),
            (good, 300 - good),
            f"in-flight-max {limit}",
        )


def test_logs_are_cut_and_snapshots_taken_as_often_as_told(workspace: lib.Workspace) -> None:
    often = workspace.node("often", segment_size="1MiB", snapshot_after="1MiB")
    seldom = workspace.node("seldom", segment_size="16MiB")
    for node in (often, seldom):
        for i in range(6):
            node.ctl("put", f"k{i % 2}", "-f", workspace.file("value", b"v" * (MIB // 2)))
    until(lambda: status(often)["snapshot_index"] > 0, "a snapshot after 1 MiB of log")
    check_equal(status(seldom)["snapshot_index"], 0, "snapshots while there is little log")
    for node, most in ((often, MIB), (seldom, 16 * MIB)):
        place = os.path.join(node.data_dir, "groups/1/log")
        sizes = []
        for name in os.listdir(place):
            if name.endswith(".log"):
                with contextlib.suppress(FileNotFoundError):  # A snapshot has just replaced it.
                    sizes.append(os.path.getsize(os.path.join(place, name)))
        check(max(sizes) <= most, f"{node.name}: {sizes}")
    value = workspace.file("value", b"v" * MIB)
    often.ctl("put", "k", "-f", value, code=8)  # no log file has room for it
    seldom.ctl("put", "k", "-f", value)


def history_bytes(node: lib.Node, groups: int) -> list[int]:
    """How much memory each group's history takes after 2.4 MB of changes in each."""
    client = dongting.Client(node.endpoint)
    for client.group in range(1, groups + 1):
        client.call(dongting.WATCH_OPEN, None)  # while nobody watches a history may be left out
        for _ in range(24):
            client.put("k", b"v" * 100_000)
    return [
        status(node, "--group", str(group)).get("history_bytes", 0)
        for group in range(1, groups + 1)
    ]


def test_the_history_takes_no_more_memory_than_told(workspace: lib.Workspace) -> None:
    (one,) = history_bytes(workspace.node("one", history_bytes_max="1MiB"), 1)
    check(MIB // 2 < one <= MIB, f"1 MiB: {one}")
    (ten,) = history_bytes(workspace.node("ten", history_bytes_max="10MiB"), 1)
    check(2 * MIB < ten <= 10 * MIB, f"10 MiB: {ten}")
    four = history_bytes(
        workspace.node("four", groups="1-4", history_bytes_max="2MiB", history_bytes_total="1MiB"),
        4,
    )
    check(0 < four[-1] <= MIB // 2, f"a fourth of 2 MiB: {four}")


def test_replicas_agree_on_sessions_max_whatever_their_nodes_say(workspace):
    cluster = lib.Cluster(workspace)
    for number, node in cluster.nodes.items():
        node.settings["sessions_max"] = 2 * number
    cluster.start()

    def limit():
        settings = cluster.ctl("group", "show", "1", "-o", "json").records()
        return next(each["value"] for each in settings if each.get("setting") == "sessions-max")

    def fill():
        while cluster.ctl("session", "open", "--ttl", "1h", code=None).code == 0:
            pass
        cluster.settle()
        return len(cluster.ctl("session", "ls").lines)

    until(lambda: cluster.status(cluster.leader())["level"] >= 13, "the group has its level")
    check(limit() in (2, 4, 6), "the limit is that of the first leader")
    check_equal(fill(), limit())
    cluster.ctl("group", "set", "1", "sessions-max=9")
    for node in cluster.nodes.values():
        node.ctl("snapshot", "take")
        node.restart(sessions_max=1)
    check_equal(fill(), 9)


def test_a_leader_without_leases_has_none(workspace: lib.Workspace) -> None:
    for lease in ("yes", "no"):
        cluster = lib.Cluster(workspace, 3, read_lease=lease, sleep_after="0s").start()

        def has_lease(cluster: lib.Cluster = cluster) -> bool:
            return status(cluster.nodes[cluster.leader()])["lease_ms"] > 0

        if lease == "yes":  # A lease lapses while the followers are late.
            until(has_lease, "a lease with read-lease yes")
        else:
            check(not has_lease(), "a lease with read-lease no")
        for node in cluster.nodes.values():
            node.stop()
            shutil.rmtree(node.data_dir)
            os.remove(node.log_path)  # Its lines would make the next cluster seem ready.


if __name__ == "__main__":
    lib.main(globals())
