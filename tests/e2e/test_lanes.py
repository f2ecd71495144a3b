"""Groups on several threads of a node: they are served side by side, and share one disk."""

from __future__ import annotations

import contextlib
import os
import re
import subprocess
import time

import lib
from cluster import Load
from lib import Cluster, check, check_equal, until
from test_lin import await_entries

NOT_THERE, LIMIT = 3, 8  # exit codes of dtctl


def test_groups_on_three_lanes_stay_linearizable_while_nodes_die(workspace: lib.Workspace) -> None:
    cluster = Cluster(
        workspace, placement=3, groups="1-4", snapshot_after="1MiB", segment_size="256KiB"
    ).start()
    cluster.leader()
    loads = [
        Load(
            workspace,
            cluster.endpoints,
            600,
            timeout_ms=2000,
            rate=100,
            seed=group,
            group=group,
            directory=f"lin{group}",
        )
        for group in (1, 2, 3)
    ]
    for number, node in cluster.nodes.items():
        group = str(10 + number)
        until(
            lambda: cluster.ctl("group", "add", group, code=None).code == 0, f"group {group} comes"
        )
        cluster.ctl("--group", group, "put", "a", group)
        node.kill()
        check_equal(cluster.ctl("--group", group, "get", "a").text.strip(), group)
        time.sleep(0.5)  # the load is what passes the time
        node.start(wait=False)
        until(lambda: cluster.ctl("group", "rm", group, code=None).code == 0, f"group {group} goes")
    for group, load in enumerate(loads, 1):
        await_entries(cluster, 150, group)
        load.finish(writes_min=100)
    cluster.settle()
    for node in cluster.nodes.values():
        node.stop()


def test_a_disk_that_one_lane_fills_is_full_for_all_and_has_room_for_all_again(
    workspace: lib.Workspace,
) -> None:
    disk = workspace.directory("disk")
    lib.mount_small(disk, 24)
    node = workspace.node(
        "disk/node",
        start=False,
        placement=3,
        groups="1-6",
        segment_size="1MiB",
        snapshot_after="1GiB",
    )
    node.log_path = os.path.join(workspace.path, "node.log")

    def put(group: int, size: int) -> int:
        code = node.ctl(
            "--group", str(group), "put", "k", "--file", "/dev/stdin", stdin=b"v" * size, code=None
        ).code
        check(code in (0, LIMIT), f"exit code {code}")
        return int(code)

    filler = os.path.join(disk, "filler")

    def refuses(group: int) -> bool:
        """Snapshots of the others make room again and again: it is taken away first."""
        with contextlib.suppress(OSError), open(filler, "ab", buffering=0) as file:
            while file.write(bytes(65536)):
                pass
        return put(group, 500_000) == LIMIT

    try:
        node.start()
        until(lambda: refuses(3), "the disk is full")
        for group in range(1, 7):
            until(lambda: refuses(group), f"group {group} refuses large writes")
            node.ctl("--group", str(group), "get", "nothing", code=NOT_THERE)  # reads go on
        os.remove(filler)
        for group in range(1, 7):
            until(lambda: put(group, 500_000) == 0, f"group {group} writes again")
        node.stop()
    finally:
        if node.process:
            node.kill()
        subprocess.run(["umount", "-l", disk], check=False)


def test_all_lanes_together_say_how_they_reach_the_disk(workspace: lib.Workspace) -> None:
    node = workspace.node(placement=4)
    check_equal(node.log().count("disk calls go through"), 1)


def test_a_node_has_the_threads_it_is_told_to_have(workspace: lib.Workspace) -> None:
    def threads(node: lib.Node) -> list[str]:
        tasks = f"/proc/{node.process.pid}/task"
        names = []
        for task in os.listdir(tasks):
            with contextlib.suppress(OSError), open(
                f"{tasks}/{task}/comm", encoding="ascii"
            ) as file:
                names.append(file.read().strip())
        return sorted(name for name in names if re.match(r"lane-|net|node|ZMQbg/IO/[1-9]", name))

    def check_threads(expected: list[str], **settings: str) -> None:
        node = workspace.node(groups="1-6", **settings)
        node.ctl("put", "a", "b")
        # A thread has its name only once it has run.
        until(lambda: set(threads(node)) >= set(expected), f"the node has the threads {expected}")
        check_equal(threads(node), expected)
        node.stop()

    check_threads(["ZMQbg/IO/1", "node"], placement="compact", io_threads="1")
    check_threads(
        ["ZMQbg/IO/1", "ZMQbg/IO/2", "lane-1", "lane-2", "lane-3", "net-1", "net-2", "nodes"],
        placement="3",
        io_threads="2",
    )


if __name__ == "__main__":
    lib.main(globals())
