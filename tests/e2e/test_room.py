"""Memory and disks that are full: what still goes, who says so, and the way back."""

import os

import dongting_client as wire
import lib
from cluster import sanitized
from lib import check, check_equal, until

LIMIT = 8  # exit code of dtctl: over a limit


def fill(cluster: lib.Cluster, value: bytes, most: int) -> tuple[int, str]:
    """Put values until one is refused: how many went in, and what was said."""
    for number in range(most):
        words = ("put", f"k{number}", "--file", "/dev/stdin", "-o", "json")
        ran = cluster.ctl(*words, stdin=value, code=None)
        if ran.code != 0:
            check_equal(ran.code, LIMIT, f"exit code of k{number}: {ran.err!r}")
            return number, ran.err
        # The other nodes commit without node 3, whose memory fills only as it applies the values.
        until(
            lambda index=ran.record()["index"]: cluster.status(3).get("applied_index", 0) >= index,
            "node 3 has applied the value",
        )
    raise lib.Failure(f"{most} values went in")


def test_the_memory_of_one_voter_bounds_all(workspace: lib.Workspace) -> None:
    cluster = lib.Cluster(workspace, metrics="tcp://127.0.0.1:*")
    cluster.nodes[3].settings["memory_max"] = "4MiB"
    cluster.start()
    cluster.ctl("transfer-leader", "1")
    count, said = fill(cluster, b"v" * 200_000, 40)
    check(18 <= count <= 25, f"{count} values of 200 kB fit into 4 MiB")
    check("the memory of node 3 is full" in said, said)
    check_equal(cluster.ctl("get", "k0").out, b"v" * 200_000, "reads go on")
    cluster.ctl("mkdir", "small")
    for number in range(5):
        cluster.ctl("rm", f"k{number}")
    cluster.caught_up()
    until(lambda: cluster.ctl("put", "again", "value", code=None).code == 0, "there is room again")
    for number, node in cluster.nodes.items():
        node.stop()
        check_equal(
            "memory is full" in node.log(), number == 3, f"node {number} says that its own is"
        )


def test_a_group_removes_keys_when_another_has_filled_the_memory(workspace: lib.Workspace) -> None:
    node = workspace.node(groups="1,2", memory_max="4MiB")
    idle, busy = (wire.Client(node.endpoint, group, lib.WAIT_S) for group in (1, 2))
    idle.put("k", b"")
    names = map(str, range(100))
    until(lambda: busy.wait(busy.send(wire.PUT, [next(names), bytes(500000)])).code, "no memory")
    idle.remove("k")


def test_the_memory_of_a_removed_group_returns_to_the_system(workspace: lib.Workspace) -> None:
    if sanitized(workspace.build):
        raise lib.Skipped("a sanitizer keeps freed memory")
    node = workspace.node(groups="1,2,3")

    def resident_mib() -> float:
        with open(f"/proc/{node.process.pid}/statm", encoding="ascii") as file:
            return int(file.read().split()[1]) * os.sysconf("SC_PAGE_SIZE") / 2**20

    def fill_and_remove(group: str) -> None:
        for number in range(32):
            node.ctl("--group", group, "put", f"k{number}", "-", stdin=b"v" * 1_000_000)
        full = resident_mib()
        node.ctl("--timeout", "60s", "group", "rm", group)
        until(lambda: resident_mib() < full - 24, "the node shrinks", period_s=0.05)

    # A node also trims its heap once after it starts, which may account for the first round.
    fill_and_remove("2")
    fill_and_remove("3")


if __name__ == "__main__":
    lib.main(globals())
