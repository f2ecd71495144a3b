#!/usr/bin/python3
"""Measure the processor time that all nodes spend on the first and the last thousand of many principals."""

import argparse
import glob
import hashlib
import os
import sys
import time

ROOT = os.path.join(os.path.dirname(os.path.realpath(__file__)), "..", "..")
sys.path.insert(0, os.path.join(ROOT, "tests/e2e"))

import dongting_client as dongting  # noqa: E402
import lib  # noqa: E402

MEASURED = 1000
AT_ONCE = 500  # Between the two measurements.


def processor_s(cluster):
    total = 0
    for node in cluster.nodes.values():
        for path in glob.glob(f"/proc/{node.process.pid}/task/*/schedstat"):
            with open(path, encoding="utf-8") as file:
                total += int(file.read().split()[0])
    return total / 1e9


class Writer:
    """Writes to one group as the local administrator of whichever node leads it."""

    def __init__(self, cluster, group):
        self.clients = [
            dongting.Client(f"ipc://{node.data_dir}/admin.sock", group, timeout=30)
            for node in cluster.nodes.values()
        ]

    def put(self, pairs):
        deadline = time.monotonic() + 60
        while pairs:
            client = self.clients[0]
            sent = [client.send(dongting.PUT, [*pair, dongting.PARENTS]) for pair in pairs]
            replies = [client.wait(number) for number in sent]
            done = (dongting.SUCCESS, dongting.OVERWRITTEN)
            pairs = [pair for pair, reply in zip(pairs, replies) if reply.code not in done]
            if pairs:
                lib.check(time.monotonic() < deadline, f"a write is refused: {replies[-1]}")
                self.clients.append(self.clients.pop(0))
                time.sleep(0.01)


def principal(number):
    key = hashlib.sha256(str(number).encode()).hexdigest()
    name = f"customer-{number}"
    return f"@access.who.{name}", f"key {key}\nall customers.{name}\nread shared.{number % 10}"


def main():
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("--build", default=os.path.join(ROOT, "build/release"))
    parser.add_argument("--principals", type=int, default=100000)
    parser.add_argument("--nodes", type=int, default=3)
    options = parser.parse_args()
    workspace = lib.Workspace(os.path.abspath(options.build))
    try:
        cluster = lib.Cluster(workspace, options.nodes, groups="1,2").start()
        rules, other = Writer(cluster, 1), Writer(cluster, 2)

        def add(title, first, end, at_once, make=principal):
            before = processor_s(cluster)
            for start in range(first, end, at_once):
                rules.put([make(i) for i in range(start, min(start + at_once, end))])
                other.put([("key", "value")])
            each_us = (processor_s(cluster) - before) * 1e6 / max(end - first, 1)
            print(f"{title}: {each_us:.0f} us of processor time for each", flush=True)

        def compare():
            add("for comparison, ordinary keys", 0, MEASURED, 1, lambda i: (f"keys.{i}", "value"))

        compare()
        last = options.principals - MEASURED
        add(f"first {MEASURED}, each with a write to a second group", 0, MEASURED, 1)
        add(f"the next {last - MEASURED}, {AT_ONCE} at a time", MEASURED, last, AT_ONCE)
        add(f"last {MEASURED}, each with a write to a second group", last, options.principals, 1)
        compare()
        path = principal(options.principals - 1)[0]
        lib.check(other.clients[0].get(path), "the second group has the last principal")
        for node in cluster.nodes.values():
            with open(f"/proc/{node.process.pid}/statm", encoding="utf-8") as file:
                size = int(file.read().split()[1]) * os.sysconf("SC_PAGE_SIZE")
            print(f"{node.name}: {size >> 20} MiB of memory")
    finally:
        workspace.close(sys.exc_info()[0] is not None)


if __name__ == "__main__":
    main()
