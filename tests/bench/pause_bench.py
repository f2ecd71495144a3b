#!/usr/bin/python3
"""Measure a bystander's longest wait on three encrypted nodes, during work on many keys of 256 bytes.

The bystander puts a key of its own at the leader and reads it back, one request at a time. Meanwhile a probe syncs a
file on the nodes' disk, which is that of TMPDIR. Each measurement lasts until the nodes have finished the work that
they do in the background.
"""

import argparse
import concurrent.futures
import itertools
import json
import os
import pathlib
import sys
import threading
import time
from collections.abc import Callable, Iterator
from typing import Any

import msgpack
import zmq

sys.dont_write_bytecode = True
TESTS = pathlib.Path(__file__).resolve().parents[1]
sys.path[:0] = [str(TESTS / "e2e"), str(TESTS / "etcd")]

import dongting_client  # noqa: E402
import etcd_lib  # noqa: E402
import lib  # noqa: E402
from helpers.access import Guarded  # noqa: E402
from operation_names import Op  # noqa: E402

NAMES = ("load", "idle", "snapshot", "backup", "quota", "expiry", "delete")
SUCCESSES = (0, 3)  # SUCCESS and SUCCESS_OVERWRITE
VALUE = b"v" * 256
BATCH = 2000
PAUSE_S = 0.004  # Between two requests, and between two syncs.
WAIT_S = 300


class Connection:
    def __init__(self, endpoint: str, key: str) -> None:
        self.socket = zmq.Context.instance().socket(zmq.DEALER)
        self.socket.rcvtimeo = 60000
        dongting_client.use_key(key)
        dongting_client.configure(self.socket)
        self.socket.connect(endpoint)

    def ask(self, operation: int, *body: Any) -> Any:
        self.socket.send(msgpack.packb([1, operation, 1, 60000, body]))
        reply = msgpack.unpackb(self.socket.recv(), strict_map_key=False)
        if reply[1] not in SUCCESSES:
            raise lib.Failure(f"operation {operation} has failed: {reply}")
        return reply[3]


def longest_ms(steps: Iterator[None], stop: threading.Event) -> float:
    longest = 0.0
    while not stop.wait(PAUSE_S):
        start = time.perf_counter()
        next(steps)
        longest = max(longest, time.perf_counter() - start)
    return round(1000 * longest, 1)


def processor_s(node: lib.Node) -> float:
    fields = pathlib.Path(f"/proc/{node.process.pid}/stat").read_text().split()
    return (int(fields[13]) + int(fields[14])) / os.sysconf("SC_CLK_TCK")


class Bench:
    def __init__(self, workspace: lib.Workspace, keys: int) -> None:
        self.workspace, self.keys = workspace, keys
        self.guarded = Guarded(workspace, 3)
        self.cluster = self.guarded.cluster
        self.leader = self.cluster.nodes[self.guarded.leader()]
        self.key = self.guarded.add("loader", "all .")
        self.ctl("mkdir", "etcd")
        self.steps = {"wait_ms": self.bystander(), "disk_ms": self.probe()}
        for steps in self.steps.values():
            next(steps)  # Connect, and create the file.

    def ctl(self, *words: str, code: int | None = 0) -> lib.Ran:
        return self.guarded.run("--endpoint", self.leader.endpoint, *words, code=code)

    def bystander(self) -> Iterator[None]:
        connection = Connection(self.leader.endpoint, self.guarded.add("bystander", "all ."))
        for n in itertools.count():
            connection.ask(Op.PUT, "bystander", b"%d" % n)
            yield
            lib.check_equal(connection.ask(Op.GET, "bystander")[1], b"%d" % n)
            yield

    def probe(self) -> Iterator[None]:
        with open(self.workspace.file("probe"), "wb") as file:
            while True:
                os.pwrite(file.fileno(), bytes(4096), 0)
                os.fdatasync(file.fileno())
                yield

    def count(self) -> int:
        return int(self.ctl("ls", "--count-only", "etcd").text)

    def is_quiet(self) -> bool:
        """Whether no node writes a snapshot, or uses a third of a processor."""
        before = {node: processor_s(node) for node in self.workspace.nodes}
        time.sleep(0.5)
        drafts = pathlib.Path(self.workspace.path).glob("*/**/snapshots/*.tmp")
        return max(processor_s(n) - s for n, s in before.items()) < 0.5 / 3 and not any(drafts)

    def do_nodes_agree(self) -> bool:
        ask = self.guarded.ask_locally
        states = [ask(number, "status", "-o", "json").record() for number in self.cluster.nodes]
        return len({(state["applied_index"], state["digest"]) for state in states}) == 1

    def fill(self, deadline: float | None = None) -> None:
        connection = Connection(self.leader.endpoint, self.key)
        for first in range(0, self.keys, BATCH):
            ttl = [max(1, int(1000 * (deadline - time.monotonic())))] if deadline else []
            puts = [
                (Op.PUT_TEMP if ttl else Op.PUT, (f"etcd./keys/{n:08}", VALUE, *ttl))
                for n in range(first, min(first + BATCH, self.keys))
            ]
            connection.ask(Op.TRANSACTION, [], puts)

    def measure(self, work: Callable[[], object], has_keys: bool = True) -> dict[str, float]:
        lib.check_equal(self.count(), self.keys if has_keys else 0, "the number of keys")
        stop = threading.Event()
        with concurrent.futures.ThreadPoolExecutor() as pool:
            found = {name: pool.submit(longest_ms, how, stop) for name, how in self.steps.items()}
            try:
                time.sleep(0.1)
                work()
                lib.until(self.is_quiet, "the nodes are quiet", WAIT_S)
            finally:
                stop.set()
        lib.until(self.do_nodes_agree, "all nodes have applied the same")
        return {name: future.result() for name, future in found.items()}

    def load(self) -> dict[str, float]:
        found = self.measure(self.fill, has_keys=False)
        lib.check_equal(self.count(), self.keys, "the number of keys")
        return found

    def idle(self) -> dict[str, float]:
        return self.measure(lambda: time.sleep(2))

    def save_twice(self, command: str, path: str) -> dict[str, float]:
        """The second backup also has to free the first one's space."""
        return self.measure(lambda: [self.ctl(command, "save", path) for _ in range(2)])

    def snapshot(self) -> dict[str, float]:
        path = os.path.join(self.workspace.path, "saved")
        found = self.save_twice("snapshot", path)
        lib.check(os.path.getsize(path) > self.keys * len(VALUE), "the file has all values")
        self.ctl("snapshot", "status", path)
        return found

    def backup(self) -> dict[str, float]:
        path = os.path.join(self.workspace.path, "backup")
        found = self.save_twice("backup", path)
        self.ctl("backup", "verify", path)
        return found

    def quota(self) -> dict[str, float]:
        words = ("quota", "set", "etcd", "--keys", str(self.keys))
        found = self.measure(lambda: self.ctl(*words))
        refusal = self.ctl("put", "etcd.more", "v", code=None)
        lib.check(refusal.code != 0 and "quota" in refusal.err, "the quota refuses another key")
        self.ctl("quota", "rm", "etcd")
        return found

    def delete(self) -> dict[str, float]:
        gateway = etcd_lib.Gateway(
            self.workspace, self.cluster.endpoints, "dtetcd", "--key", self.key
        ).start()
        # With the default limit, the events would not fit into the history, and would cost nothing.
        lib.until(lambda: "history-bytes-max" in gateway.log(), "the gateway enlarges the history")

        def work() -> None:
            ran = gateway.ctl("del", "--prefix", "/keys/", code=None)
            if "request timed out" in ran.err:  # A slow node still deletes the keys.
                print("pause_bench: etcdctl del has timed out", file=sys.stderr)
            else:
                lib.check(ran.lines == [str(self.keys)], f"etcdctl deletes all keys: {ran}")

        found = self.measure(work)
        lib.check_equal(self.count(), 0, "the number of keys")
        return found

    def expiry(self) -> dict[str, float]:
        self.ctl("rm", "--recursive", "--yes", "etcd")
        self.ctl("mkdir", "etcd")
        deadline, load_s = 0.0, 2 + self.keys / 50000
        while time.monotonic() > deadline - 0.5:  # A slow machine needs a later deadline.
            start = time.monotonic()
            deadline = start + load_s
            self.fill(deadline)
            load_s = 1.5 * (time.monotonic() - start)
        time.sleep(max(0, deadline - 0.5 - time.monotonic()))
        return self.measure(lambda: lib.until(lambda: not self.count(), "all expire", WAIT_S, 0.5))


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("build")
    parser.add_argument("--keys", type=int, default=1000000)
    parser.add_argument("--only", choices=NAMES, action="append", help="may be repeated")
    parser.add_argument("--json", action="store_true")
    options = parser.parse_args()
    sys.setswitchinterval(0.001)  # The bystander must not wait for the loader's thread.
    names = [name for name in NAMES if name in (options.only or NAMES)]
    workspace, found = lib.Workspace(options.build), {}
    try:
        bench = Bench(workspace, options.keys)
        for name in names:
            if name not in ("load", "expiry") and not bench.count():
                bench.load()
            found[name] = getattr(bench, name)()
    finally:
        workspace.close(sys.exc_info()[0] is not None)
    if options.json:
        print(json.dumps(found))
        return
    print("| work | longest wait | longest sync of the probe |\n|---|---|---|")
    for name, row in found.items():
        print(f"| {name} | {row['wait_ms']} ms | {row['disk_ms']} ms |")


if __name__ == "__main__":
    main()
