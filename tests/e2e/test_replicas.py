"""Replicas that are read a lot answer linearizable reads by themselves; nobody sees anything old."""

from __future__ import annotations

import contextlib
import os
import threading
import time
from collections.abc import Iterator
from typing import Any

import lib
from cluster import Load, ProxiedCluster
from lib import check, check_equal, until
from nemesis import LATE_S, Nemesis, plan

import msgpack
import zmq
import dongting_client as dongting

SEED = int(os.environ.get("NEMESIS_SEED", "1"))
SECONDS = int(os.environ.get("NEMESIS_SECONDS", "25"))
KEYS = 4  # of lin_load
ANSWER_MS = 1000
FAULTS = (
    "kill",
    "pause",
    "isolate",
    "one_way_in",
    "one_way_out",
    "delay",
    "lossy",
    "transfer",
    "demote",
)


class Reader(threading.Thread):
    """Reads at one node and at no other, one thing at a time, as lines for the history that lin_load writes."""

    def __init__(self, number: int, endpoint: str) -> None:
        super().__init__()
        self.number = number
        self.endpoint = endpoint
        self.over = threading.Event()
        self.lines: list[str] = []

    def run(self) -> None:
        socket = zmq.Context.instance().socket(zmq.DEALER)
        dongting.configure(socket)
        socket.connect(self.endpoint)
        asked = 0
        while not self.over.wait(0.002):
            asked += 1
            called = time.monotonic_ns()
            with contextlib.suppress(zmq.Again):
                socket.send(
                    msgpack.packb([asked, dongting.GET, 0, 0, [b"lin.k%d" % (asked % KEYS)]]),
                    zmq.NOBLOCK,
                )
            while socket.poll(ANSWER_MS):
                replies = [
                    reply
                    for reply in dongting.unpack_replies(socket.recv_multipart()[-1])
                    if reply.id == asked
                ]
                if replies:  # else they are late
                    self.note(asked % KEYS, replies[0], called, time.monotonic_ns())
                    break
        socket.close(linger=0)

    def note(self, key: int, reply: Any, called: int, answered: int) -> None:
        if reply.code in (dongting.SUCCESS, dongting.NOT_FOUND):
            value = int(reply.body[1]) if reply.code == dongting.SUCCESS else 0
            self.lines.append(
                f"{100 + self.number} {self.number} linearizable get k{key} {value} - "
                f"{called} {answered} ok {reply.index}"
            )


@contextlib.contextmanager
def many_reads(cluster: lib.Cluster) -> Iterator[list[Reader]]:
    threads = [Reader(number, endpoint) for number, endpoint in cluster.service.items()]
    for thread in threads:
        thread.start()
    try:
        yield threads
    finally:
        for thread in threads:
            thread.over.set()
        for thread in threads:
            thread.join()


def readers(cluster: lib.Cluster) -> list[int]:
    """Who else than the leader answers reads without asking, as each says of itself."""
    found = {number: cluster.status(number) for number in cluster.nodes}
    return [
        number
        for number, status in found.items()
        if status.get("role") == "follower" and status["lease_ms"] > 0
    ]


def test_replicas_read_by_themselves_while_they_are_asked_a_lot(workspace: lib.Workspace) -> None:
    cluster = lib.Cluster(
        workspace, 3, sleep_after="0s", election_time="1s", heartbeat="100ms"
    ).start()
    leader = cluster.leader()
    cluster.ctl("put", "x", "1")
    for number, node in cluster.nodes.items():
        check_equal(node.ctl("get", "x", "-o", "json").record()["node"], number, "who answered")
    check_equal(readers(cluster), [], "nobody reads yet")
    with many_reads(cluster):
        until(lambda: len(readers(cluster)) == 2, "both followers read by themselves")
        until(
            lambda: sorted(
                record["id"]
                for record in cluster.ctl("members", "-o", "json").records()
                if record["reads"]
            )
            == sorted(set(cluster.nodes) - {leader}),
            "the leader names them",
        )
        cluster.ctl("group", "set", "1", "read-lease=leader")
        until(lambda: not readers(cluster), "the leader alone does")
        until(lambda: cluster.status(leader).get("lease_ms", 0) > 0, "the leader still does")
        cluster.ctl("group", "set", "1", "read-lease=default")
        until(lambda: readers(cluster), "replicas do again")
    until(lambda: not readers(cluster), "leases end with the reads")


def test_replicas_that_read_by_themselves_stay_linearizable(workspace: lib.Workspace) -> None:
    cluster = ProxiedCluster(workspace, 3, SEED, election_time="1s", heartbeat="100ms")
    try:
        cluster.start()
        cluster.leader()
        load = Load(
            workspace, cluster.endpoints, SECONDS + 2 * LATE_S, timeout_ms=2000, rate=100, seed=SEED
        )
        with many_reads(cluster) as threads:
            until(lambda: readers(cluster), "a replica reads by itself")
            nemesis = Nemesis(cluster, plan(SEED, SECONDS, FAULTS), SEED)
            nemesis.run()
            until(lambda: readers(cluster), "replicas read by themselves again")
            print(f"  seed {SEED}: {', '.join(nemesis.done)}", flush=True)
        check(load.process.poll() is None, "the load lasts as long as what happens under it")
        load.process.terminate()
        load.process.wait()
        with open(load.path, "a", encoding="utf-8") as history:
            history.writelines(line + "\n" for thread in threads for line in thread.lines)
        load.end(writes_min=200)
        print(f"  {[len(thread.lines) for thread in threads]} reads at the nodes")
        cluster.settle()
    finally:
        cluster.close()


if __name__ == "__main__":
    lib.main(globals())
