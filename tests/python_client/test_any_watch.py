#!/usr/bin/python3
"""A watch of the Python client at made-up nodes that lose pushes, connections and history: what it tells is all that
happened, in order, or it says that something was missed and gives the state.

usage: test_any_watch.py [SEED]      one run; without it many
"""

import random
import sys
from collections import Counter
from typing import Any, Dict, List, Optional, Tuple

from world import Answer, Asked, World

from dongting import do
from dongting import watch as watch_module
from dongting.watch import Change, Watch

NODES = ("a", "b", "c")
PUT, REMOVE = 1, 2
Item = Tuple[int, int, bytes, bytes]  # index, operation, path, value


class Stream:
    """What a node knows of one."""

    def __init__(self, asked: Asked) -> None:
        self.asked = asked
        self.seq = 0
        self.after: Optional[int] = None  # sent up to there; None: no watch in it yet


class Nodes:
    """They all have the same log, and keep its end."""

    def __init__(self, seed: int) -> None:
        self.random = random.Random(seed)
        self.faults = self.random.choice([0.0, 0.1, 0.3])
        self.log: List[Item] = []
        self.index = 1
        self.kept = 0  # history begins behind this index
        self.streams: Dict[str, Stream] = {}  # by node: the last one opened there
        self.world = World(*NODES, answer=self.answer)

    def state(self, at: Optional[int] = None) -> Dict[bytes, bytes]:
        state: Dict[bytes, bytes] = {}
        for index, operation, path, value in self.log:
            if at is not None and index > at:
                break
            state.pop(path, None)
            if operation == PUT:
                state[path] = value
        return state

    def answer(self, asked: Asked) -> Answer:
        if self.random.random() < self.faults / 3:
            return self.random.choice([None, [69, 0, None]])
        if asked.operation == do.WATCH_OPEN:
            self.streams[asked.node] = Stream(asked)
            return [0, self.index, [0, 3, 10000]]
        stream = self.streams.get(asked.node)
        if asked.operation == do.WATCH_ADD and stream:
            options = asked.body[1][0][2]
            after = options.get(3, self.index)
            if options.get(4):
                self.world.tell(asked, 0, self.index, [[1, 0]])
                self._tell_state(stream)
                return None
            if after < self.kept:
                return [0, self.index, [[1, 39, self.kept]]]
            stream.after = after
            return [0, self.index, [[1, 0]]]
        return [0, self.index, None]

    def _push(self, stream: Stream, kind: int, items: List[Any], index: int) -> None:
        stream.seq += 1
        if self.random.random() >= self.faults / 3:
            self.world.tell(stream.asked, 0, index, [kind, stream.seq, items, index])

    def _tell_state(self, stream: Stream) -> None:
        if self.random.random() < self.faults:  # it falls behind its history, and begins again
            self._push(
                stream, 3, [[1, self.index, PUT, b"gone", [0, bytes(self.index * 30)]]], self.index
            )
            self._push(stream, 8, [[1, self.index]], self.index)
        for path, value in self.state().items():
            self._push(stream, 3, [[1, self.index, PUT, path, [0, value]]], self.index)
        self._push(stream, 4, [[1, self.index]], self.index)
        stream.after = self.index

    def write(self) -> None:
        """One entry, of some changes."""
        self.index += 1
        for _ in range(self.random.randint(1, 3)):
            self.log.append(
                (
                    self.index,
                    self.random.choice([PUT, PUT, REMOVE]),
                    b"k%d" % self.random.randint(1, 9),
                    b"%d" % self.index,
                )
            )

    def tell(self) -> None:
        """Send what is new to each stream, an entry sometimes in pieces."""
        for stream in self.streams.values():
            for index in range((stream.after or self.index) + 1, self.index + 1):
                items = [
                    [1, *item[:3]] + [[0, item[3]]] * (item[1] == PUT)
                    for item in self.log
                    if item[0] == index
                ]
                while len(items) > 1 and self.random.random() < 0.5:
                    self._push(stream, 2, [items.pop(0)], index)
                self._push(stream, 1, items, index)
                stream.after = index
            if stream.after is not None and self.random.random() < 0.3:
                self._push(stream, 5, [], self.index)


def run(seed: int) -> Counter[str]:
    random.seed(seed)
    nodes, told = Nodes(seed), Counter[str]()
    # With every other seed, most states are so large that they are given as they come.
    watch_module.STATE_HELD = 1000 if seed % 2 else 4 << 20
    copy: Dict[bytes, Optional[bytes]] = {}
    world = nodes.world
    nodes.write()
    initial = nodes.random.random() < 0.5
    watch = Watch(world.engine, "", initial=initial, after=None if initial else 1)
    seen: List[Item] = []

    async def follow() -> None:
        while True:
            for change in await watch.take():
                take(change)

    def take(change: Change) -> None:
        told[change.kind] += 1
        if change.kind == "complete":
            assert copy == nodes.state(change.at), f"seed {seed}: wrong state at {change.at}"
        elif change.kind == "missed":
            told[str(watch.missed_cause)] += 1
            copy.clear()
            seen.clear()
        elif change.kind == "put":
            copy[do.to_path(change.path)] = change.value
            seen.append((change.at, PUT, do.to_path(change.path), change.value or b""))
        elif change.kind == "remove":
            copy.pop(do.to_path(change.path), None)
            seen.append((change.at, REMOVE, do.to_path(change.path), b""))

    world.start(follow())
    for _ in range(60):
        nodes.write()
        if nodes.random.random() < 0.8:
            nodes.tell()
        if nodes.random.random() < nodes.faults:
            world.fail(nodes.random.choice(NODES))
        if nodes.random.random() < nodes.faults / 3:
            nodes.kept = nodes.index - nodes.random.randint(0, 5)
        world.up = {f"tcp://{node}:9332" for node in NODES}
        world.run(nodes.random.choice([0.0, 0.01, 0.5]))
    nodes.faults = 0.0
    for _ in range(100):
        nodes.tell()
        world.run(0.5)
    assert copy == nodes.state(), f"seed {seed}: the copy is {copy}, the store {nodes.state()}"
    if not told["missed"] and not told["complete"]:
        wanted = [
            (index, operation, path, value if operation == PUT else b"")
            for index, operation, path, value in nodes.log
        ]
        assert seen == wanted, f"seed {seed}: told {seen}, happened {wanted}"
        told["gapless"] += 1
    return told


def main(arguments: Any) -> None:
    told: Counter[str] = Counter()
    for seed in [int(arguments[0])] if arguments else range(400):
        told += run(seed)
    print(dict(told))
    assert (
        arguments
        or min(told["gapless"], told["history"], told["interrupted"], told["complete"]) > 20
    ), "these seeds show little"


if __name__ == "__main__":
    main(sys.argv[1:])
