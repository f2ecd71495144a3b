"""Disks that cannot read what was written: what is given back by whom, and what is refused."""

from __future__ import annotations

import lib
from forgetful_disk import disk_of
from lib import check, check_equal

MARK = "ROTTEN-MARKER"
LOG = "groups/1/log/00000000000000000001.log"


def test_what_one_disk_cannot_read_the_others_give_back(workspace: lib.Workspace) -> None:
    cluster = lib.Cluster(workspace)
    node = cluster.nodes[3]
    with disk_of(workspace) as disk:
        node.data_dir = f"{disk.place}/data"
        cluster.start()
        for i in range(20):
            cluster.ctl("put", f"k{i}", MARK if i == 5 else str(i))
        cluster.caught_up()
        node.stop()
        disk.spoil(MARK)
        start = len(node.log())
        node.start()
        node.wait_log(r"offset \d+, entry \d+: the disk cannot read this place", start)
        node.wait_log("REPAIR done", start)
        cluster.settle()
        check_equal(node.ctl("get", "--consistency", "stale", "k5").out, MARK.encode())


def test_a_single_node_says_which_place_it_cannot_read(workspace: lib.Workspace) -> None:
    node = workspace.node("single", start=False)
    with disk_of(workspace) as disk:
        node.data_dir = f"{disk.place}/data"
        node.start()
        for i in range(20):
            node.ctl("put", f"k{i}", MARK if i == 5 else "x" * 3000)
        node.stop()
        disk.spoil(MARK)
        start = len(node.log())
        node.start(wait=False)
        check_equal(node.process.wait(lib.WAIT_S), 9, "exit code")
        node.process = None
        check(f"file {LOG}, offset" in node.log(start), "the place")
        check("the disk cannot read this place" in node.log(start), "the reason")
        new = workspace.node("new", start=False)
        lib.run(
            [
                workspace.program("dtd"),
                "--restore",
                node.data_dir,
                "--salvage",
                "--data-dir",
                new.data_dir,
            ]
        )
        new.start()
        keys = new.ctl("ls").lines
        check(
            0 < len(keys) <= 5 and keys == [f"k{i}" for i in range(len(keys))],
            f"what stands before it: {keys}",
        )


if __name__ == "__main__":
    lib.main(globals())
