#!/usr/bin/python3
"""Measure transactions over two groups beside the same transactions in one group, on three nodes.

Each transaction increments two counters, and each read gets two. They are both in the home, or one or both are in mounted
groups. The three kinds take turns, and the medians of the turns are printed.
Requests go through bare sockets without a session, and all counters are checked afterwards.
"""

import argparse
import collections
import os
import pathlib
import random
import statistics
import sys
import time

import msgpack
import zmq

sys.dont_write_bytecode = True
ROOT = os.path.join(os.path.dirname(os.path.realpath(__file__)), "..", "..")
sys.path[:0] = [os.path.join(ROOT, "tests/e2e"), os.path.join(ROOT, "dtkv/client/python")]

import dongting  # noqa: E402
import lib  # noqa: E402
from operation_names import Op  # noqa: E402

OWN, NEAR, FAR, FARTHER = "top.own", "top.near", "top.far", "top.farther"  # Two are mounted.
PAIRS = (OWN, NEAR), (OWN, FAR), (FARTHER, FAR)
Turn = collections.namedtuple("Turn", "rate latency_ms longest_ms processor_us fewest most")


class Bench:
    def __init__(self, workspace, far_leader, seconds):
        self.cluster = cluster = lib.Cluster(workspace).start()
        self.seconds, self.far_leader = seconds, far_leader
        self.expected = collections.Counter()
        self.context = zmq.Context()
        for directory in ("top", OWN, NEAR):
            cluster.ctl("mkdir", directory)
        for group, directory in (("2", FAR), ("3", FARTHER)):
            cluster.ctl("group", "add", group)
            cluster.ctl("mount", directory, group)
        for group, node in ((1, 1), (2, far_leader), (3, 3)):
            words = ("--group", str(group), "transfer-leader", str(node))
            lib.until(lambda words=words: cluster.ctl(*words, code=None).code == 0, "it leads")

    def processor_us(self):
        pids = (node.process.pid for node in self.cluster.nodes.values())
        files = (f for pid in pids for f in pathlib.Path(f"/proc/{pid}/task").glob("*/schedstat"))
        return sum(int(file.read_text().split()[0]) for file in files) / 1e3

    def turn(self, pair, clients, window, names, reads=False, value=b""):
        """Keep `window` requests in flight on each socket. names(slot) gives a request's two counters."""
        sockets = {self.context.socket(zmq.DEALER): n for n in range(clients)}
        poller, sent, waits, done = zmq.Poller(), {}, [], [0] * clients
        unpacker, wanted = msgpack.Unpacker(strict_map_key=False), {}

        def request(slot):
            first, second = names(slot)
            paths = f"{pair[0]}.{first}", f"{pair[1]}.{second}"
            sent[slot] = time.perf_counter()
            if reads:
                wanted[slot] = [[0, [0, b"%d" % self.expected[path]]] for path in paths]
                return msgpack.packb([slot, Op.BATCH_GET, 1, 60000, [paths]])
            self.expected.update(paths)
            body = [[], [[Op.INCREMENT, [path, 1]] for path in paths]]
            if value:
                body[1].append([Op.PUT, [f"{pair[1]}.value{slot}", value]])
            return msgpack.packb([slot, Op.TRANSACTION, 1, 60000, body])

        before, start = self.processor_us(), time.perf_counter()
        for socket, n in sockets.items():
            socket.connect(self.cluster.service[1])
            poller.register(socket, zmq.POLLIN)
            socket.send(b"".join(request(n * window + slot) for slot in range(window)))
        while sent:
            ready = poller.poll(60000)
            lib.check(ready, "a node answers")
            for socket, _ in ready:
                unpacker.feed(socket.recv())
                now, slots = time.perf_counter(), []
                for reply in unpacker:
                    lib.check(reply[1] == 0, f"the transaction has succeeded: {reply}")
                    lib.check(not reads or reply[3] == wanted[reply[0]], "the values are right")
                    waits.append(1000 * (now - sent.pop(reply[0])))
                    slots.append(reply[0])
                done[sockets[socket]] += len(slots)
                if now < start + self.seconds:
                    socket.send(b"".join(map(request, slots)))
        rate = len(waits) / (time.perf_counter() - start)
        each_us = (self.processor_us() - before) / len(waits)
        for socket in sockets:
            socket.close()
        return Turn(rate, statistics.median(waits), max(waits), each_us, min(done), max(done))

    def watch_ms(self, directory):
        """The median time from the start of a put until a watcher of `top` has it.

        The watcher is at the directory's leader, because a follower hears of a commit some milliseconds later.
        """
        leader, waits = self.cluster.service[self.far_leader if directory == FAR else 1], []
        with dongting.connect(self.cluster.endpoints) as writer, dongting.connect(leader) as reader:
            with reader.watch("top") as changes:
                for n in range(200):
                    start = time.perf_counter()
                    writer.put(f"{directory}.watched", str(n))
                    change = changes.next(10)
                    waits.append(1000 * (time.perf_counter() - start))
                    lib.check(change and change.value == b"%d" % n, f"put {n} arrives: {change}")
        return statistics.median(waits)

    def check_counters(self):
        with dongting.connect(self.cluster.endpoints) as store:
            found = store.get_many(self.expected)
        lib.check_equal(list(map(int, found)), list(self.expected.values()), "the counters")


def compare(bench, turns, title, field, unit, *shape):
    runs = [[bench.turn(pair, *shape) for pair in PAIRS] for _ in range(turns)]
    kinds = [Turn(*map(statistics.median, zip(*kind))) for kind in zip(*runs)]
    digits = 2 if unit == "ms" else 0
    figures = " | ".join(f"{getattr(kind, field):,.{digits}f} {unit}" for kind in kinds)
    times = ", ".join(f"{kind.processor_us:.1f} us" for kind in kinds)
    ratios = ", ".join(f"{kind.processor_us / kinds[0].processor_us:.1f}" for kind in kinds[1:])
    print(f"| {title} | {figures} | {times} | {ratios} |", flush=True)
    return kinds[1]


def main():
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("--build", default=os.path.join(ROOT, "build/release"))
    parser.add_argument("--turns", type=int, default=5)
    parser.add_argument("--seconds", type=float, default=1, help="of each turn")
    parser.add_argument("--far-leader", type=int, default=2, help="node 1 leads the first group")
    options = parser.parse_args()
    workspace, chance, turns = lib.Workspace(options.build), random.Random(1), options.turns

    def apart(slot):
        return slot, slot

    def hot(_):
        return f"hot{chance.randrange(5)}", f"hot{chance.randrange(5)}"

    try:
        bench = Bench(workspace, options.far_leader, options.seconds)
        print(
            "| work | one group | the home and a mounted group | two mounted groups "
            "| processor time of all nodes for each | against one group |"
        )
        print("|---|---|---|---|---|---|")
        compare(bench, turns, "one at a time", "latency_ms", "ms", 1, 1, apart)
        compare(bench, turns, "100 in flight", "rate", "/s", 4, 25, apart)
        compare(bench, turns, "1,000 in flight", "rate", "/s", 4, 250, apart)
        far = compare(bench, turns, "100 clients on 10 hot keys", "rate", "/s", 100, 1, hot)
        for clients in (1, 10):
            title = f"{100 * clients:,} of 20 KB in flight"
            compare(bench, turns, title, "rate", "/s", clients, 100, apart, False, bytes(20000))
        compare(bench, turns, "one read at a time", "latency_ms", "ms", 1, 1, apart, True)
        compare(bench, turns, "100 reads in flight", "rate", "/s", 4, 25, apart, True)
        bench.check_counters()
        runs = [[bench.watch_ms(directory) for directory in (NEAR, FAR)] for _ in range(turns)]
        one, two = map(statistics.median, zip(*runs))
        print(f"| from a put to a watcher above | {one:.2f} ms | {two:.2f} ms | | | |")
        print(
            f"\nOn hot keys in two groups, each client finished {far.fewest:.0f} to {far.most:.0f} "
            f"transactions in a turn, and the longest took {far.longest_ms:.0f} ms."
        )
    finally:
        workspace.close(sys.exc_info()[0] is not None)


if __name__ == "__main__":
    main()
