#!/usr/bin/python3
"""Large revisions, large states and large requests of watches, at a real node."""

import os
import sys
from typing import Dict, List

ROOT = os.path.dirname(os.path.dirname(os.path.dirname(os.path.abspath(__file__))))
sys.path[:0] = [os.path.join(ROOT, "tests/e2e"), os.path.join(ROOT, "dtkv/client/python")]

import dongting_client as wire  # noqa: E402
import lib  # noqa: E402

import dongting  # noqa: E402


def fill(client: wire.Client, count: int) -> None:
    for first in range(0, count, 10000):
        client.batch_put([(f"d.k{i}", "v") for i in range(first, first + 10000)], wire.PARENTS)


def take(watch: "dongting.Watch") -> "dongting.Change":
    change = watch.next(60)
    assert change is not None, "the watch is silent"
    return change


def test_a_revision_of_50_mib_reaches_python_and_dtctl(workspace: lib.Workspace) -> None:
    node = workspace.node(history_bytes_max="128MiB")
    value = b"v" * (512 << 10)
    with dongting.connect(node.endpoint, timeout=60) as store:
        index = max(store.put(f"app.blob{n}", value) for n in range(100))
        with store.watch("app", previous=True) as watch:
            node.ctl("rm", "app", "--prefix", "blob", "-y")
            store.put("app.after", "1")
            changes = [take(watch) for _ in range(101)]
    lib.check_equal(changes.pop().path, "app.after")
    lib.check_equal(len({change.at for change in changes}), 1, "indexes of the removals")
    lib.check(
        all(change.previous and change.previous.value == value for change in changes), "values"
    )
    ran = node.ctl("watch", "app", "--previous", "--from", str(index), "-n", "101", "-o", "json")
    lib.check_equal(len(ran.lines), 101, "changes")
    lib.check(len(ran.text) > 100 * len(value) and "app.after" in ran.lines[-1], "dtctl's output")


def test_a_large_state_is_sent_as_the_program_takes_it(workspace: lib.Workspace) -> None:
    node = workspace.node()
    client = wire.Client(node.endpoint, timeout=60)
    fill(client, 100000)
    with dongting.connect(node.endpoint, timeout=60) as store:
        with store.watch("d", initial=True) as watch:
            lib.check_equal(take(watch).path, "d")
            client.put("d.k99999", "new")  # The last key cannot have been read yet.
            values = []
            while (change := take(watch)).kind != "complete":
                values.append(change.value)
    lib.check_equal(values, [b"v"] * 99999 + [b"new"], "values")


def test_a_move_restarts_a_state_that_has_been_given_in_part(workspace: lib.Workspace) -> None:
    node = workspace.node(groups="1,2")
    paths = [f"d.k{i:02}" for i in range(15)]
    with dongting.connect(node.endpoint, timeout=60) as store:
        for path in paths:
            store.put(path, b"v" * 1000000, parents=True)
        with store.watch("d", initial=True) as watch:
            take(watch)
            node.ctl("move-subtree", "d", "--to", "2")
            while (change := take(watch)).kind == "put":
                pass
            lib.check_equal((change.kind, watch.missed_cause), ("missed", "interrupted"))
            lib.check_equal([take(watch).path for _ in range(16)], ["d", *paths])
            lib.check_equal(take(watch).kind, "complete")


def test_a_removal_that_exceeds_the_history_is_reported_as_missed(workspace: lib.Workspace) -> None:
    node = workspace.node(history_bytes_max="1MiB")
    client = wire.Client(node.endpoint, timeout=60)
    fill(client, 30000)
    client.put("other", "1")
    with dongting.connect(node.endpoint, timeout=60) as store:
        with store.watch("d") as inside, store.watch("other") as outside:
            client.remove("d", wire.RECURSIVE)
            lib.check_equal([take(inside).kind for _ in range(2)], ["missed", "complete"])
            lib.check_equal(inside.missed_cause, "history")
            client.put("other", "2")
            lib.check_equal(take(outside)[:3], ("put", "other", b"2"))


def test_a_large_range_removal_spares_the_watches_beside_the_range(
    workspace: lib.Workspace,
) -> None:
    node = workspace.node(history_bytes_max="1MiB", placement="spread")
    fill(wire.Client(node.endpoint, timeout=60), 30000)
    with dongting.connect(node.endpoint, timeout=60) as store:
        with store.watch("d.k7") as inside, store.watch("d.z") as beside:
            before = store.put("d.z", "1")
            store.transaction(
                [],
                [
                    dongting.do.remove_range("d", dongting.Range("k", "l")),
                    dongting.do.put("d.z", "2"),
                ],
            )
            store.put("d.z", "3")
            lib.check_equal([take(inside).kind for _ in range(2)], ["missed", "complete"])
            lib.check_equal([take(beside).value for _ in range(3)], [b"1", b"2", b"3"])
        with store.watch("d.k7", after=before) as late:
            lib.check_equal(take(late).kind, "missed")


def test_a_watch_begins_at_the_index_of_its_reply(workspace: lib.Workspace) -> None:
    """In `spread`, large requests wait at the watch actor while later changes overtake them."""
    node = workspace.node(placement="spread")
    client, writer = wire.Client(node.endpoint, timeout=60), wire.Client(node.endpoint, timeout=60)
    opened = client.call(wire.WATCH_OPEN, [8 << 20])
    for n in range(40):
        watches = [[n, "key"]] + [[4096 * (n + 1) + i, f"d.k{n}-{i}"] for i in range(4095)]
        client.send(wire.WATCH_ADD, [opened.body[1], watches])
    client.flush()
    written = [writer.put("key", "v").index for _ in range(100)]
    begun: Dict[int, int] = {}
    got: Dict[int, List[int]] = {n: [] for n in range(40)}
    reached = 0
    while len(begun) < 40 or reached < written[-1]:
        lib.check(client._socket.poll(60000), "the node sends something")
        for reply in wire.unpack_replies(client._socket.recv()):
            lib.check_equal(reply.code, wire.SUCCESS)
            if reply.id != opened.id:
                begun[reply.body[0][0]] = reply.index
                continue
            reached = reply.index
            for watch, index, *_ in reply.body[2]:
                got[watch].append(index)
    for watch, after in begun.items():
        lib.check_equal(got[watch], [index for index in written if index > after], f"watch {watch}")


if __name__ == "__main__":
    lib.main(globals())
