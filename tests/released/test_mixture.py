"""Replicas of both versions come to the same state, whatever they are asked."""

import os
import random
from collections import Counter
from collections.abc import Callable
from typing import Any

import release
from lib import Cluster, Workspace, check, until

import dongting_client as dongting

PATHS = (b"a", b"a.b", b"a.b.c", b"b", b"b.x", b"t", b"t.u", b"n")
ODD_PATHS = (b"l1", b"m", b"", b"a..b", "\u00e9.\u00e9".encode(), b"c" * 250, b"x" * 9000)
VALUES = (b"", b"1", b"-7", b"9223372036854775807", b"value", b"7" * 100, b"v" * 3000)
TIMES = (0, 20, 300, 1000, 60000, 60000, 10**7, 10**7, 10**14)
PARENTS, RECURSIVE = 1, 4
FLAGS = (
    0,
    0,
    0,
    0,
    0,
    PARENTS,
    PARENTS,
    PARENTS,
    2,
    RECURSIVE,
    32,
    128,
    256,
    512,
    1024,
    2048,
    32768,
)

WRITES = (6, 70, 71, 74, 75, 76, 80, 81, 82, 83, 84, 86, 87, 88, 89, 90, 91, 92, 94, 101, 102)
PARTS = (5, 6, 70, 71, 72, 73, 74, 75, 76, 80, 81, 82, 87, 88)  # of transactions
TOPICS = (b"q", b"q", b"q", b"feed", b"a.b")
TAKE = 144


class Writer:
    """Makes any writes, and remembers from the replies what further ones may refer to."""

    def __init__(self, seed: int) -> None:
        self.random = random.Random(seed)
        self.sessions = [1]
        self.grants: list[list[Any]] = [[b"l", 0]]  # locks and their tokens
        self.numbers = [0, 1, 2]  # versions and indexes
        self.takes: list[list[Any]] = [[b"q.w", 0]]  # queues and their tokens
        self.seq = 0
        self.done: Counter[int] = Counter()

    def _one(self, values: Any) -> Any:
        return self.random.choice(values)

    def _some(self, make: Callable[[], Any]) -> list[Any]:
        return [make() for _ in range(self._one((0, 1, 1, 2, 3)))]

    def _path(self) -> bytes:
        path: bytes = self._one(PATHS if self.random.random() < 0.95 else ODD_PATHS)
        return path

    def _condition(self) -> list[Any]:
        kind = self.random.randrange(8)
        operand = [] if kind < 2 else [self._one(VALUES if kind == 4 else self.numbers)]
        return [kind, self._path(), *operand]

    def _part(self) -> list[Any]:
        operation = self._one(PARTS)
        return [operation, self.body(operation)]

    def body(self, operation: int) -> list[Any]:
        """A body that is well formed, and may make sense."""
        path, value, time, number = (
            self._path(),
            self._one(VALUES),
            self._one(TIMES),
            self._one(self.numbers),
        )
        flags = [self._one(FLAGS) | self._one(FLAGS)]
        bodies: dict[int, Callable[[], list[Any]]] = {
            5: lambda: [path],
            6: lambda: [path, value, *flags],
            70: lambda: [path, *flags],
            71: lambda: [path, *flags],
            72: lambda: [path],
            73: lambda: [self._some(self._path)],
            74: lambda: [self._some(lambda: [self._path(), self._one(VALUES)]), *flags],
            75: lambda: [self._some(self._path), *flags],
            76: lambda: [
                path,
                *self._one(((0, None), (0, b"1"), (1, 1), (2, number))),
                self._one((None, value)),
                *flags,
            ],
            80: lambda: [path, value, time, *flags],
            81: lambda: [path, time, *flags],
            82: lambda: [path, time],
            83: lambda: [
                b"l%d" % self.random.randrange(20),
                self._one((0, 0, 1, 2)),
                self._one(TIMES),
                time,
                value,
                self._one((1, 2)),
                *flags,
            ],
            84: lambda: [*self._one(self.grants), *flags],
            86: lambda: [*self._one(self.grants), time],
            87: lambda: [path, self._path(), *flags],
            88: lambda: [path, self._one((1, -5, 2**62)), *flags],
            89: lambda: [
                self._some(self._condition),
                self._some(self._part),
                self._some(self._part),
            ],
            90: lambda: [self._one((1000, 5000, 10**6))],
            91: lambda: [self.sessions[0]],
            92: lambda: [self._one(self.sessions)],
            94: lambda: [[self._one(self.grants)], *self._part()],
            101: lambda: [b"m", self._one((0, 7)), *flags],
            102: lambda: [self._one((b"m", b"m", path)), self._one((0, 7))],
        }
        return bodies[operation]()

    def later_write(self) -> tuple[int, list[Any]]:
        """An operation that 0.2.0 or 0.3.0 added, and its body."""
        path, value, time = self._path(), self._one(VALUES), self._one(TIMES)
        topic, name, small = self._one(TOPICS), self._one((b"x", b"y")), self.random.randrange(4)
        queue, take = topic + b".w", self._one(self.takes)
        messages = [[value, self._one((None, name))], [self._one(VALUES)]]
        items = self._some(lambda: self._one(([0, name, value], [1, name], [3, name])))
        writes = (
            (109, [path, None, self._one((None, b"c"))]),
            (113, [path, value, self._one(self.sessions), PARENTS]),
            (116, [self._one(self.numbers)]),
            (
                132,
                [
                    topic,
                    0,
                    [self._one((0, 1000)), 0, self._one((0, 5, 50)), int(small == 0)],
                    PARENTS,
                ],
            ),
            (133, [self._one(TOPICS[2:])]),
            (134, [topic, small]),
            (137, [topic, messages]),
            (137, [topic, messages]),
            (139, [topic + b"." + name, self._one((None, small))]),
            (142, [queue, 0, [self._one((100, 60000)), small, 20], self._one((None, None, 0))]),
            (TAKE, [queue, 1 + small]),
            (146, [*take, time]),
            (147, take),
            (148, [*take, self.random.randrange(4), small]),
            (148, [*take, self.random.randrange(4), small]),
            (150, [queue, small % 2]),
            (151, [topic, name, self._one((None, messages)), time]),
            (152, [topic, name]),
            (155, [topic, name]),
            (156, [topic, name]),
            (158, [b"feed", self._one((None, b"b"))]),
            (160, [path, self._one((None, b"why")), None, items]),
            (161, [self._one((b"a", b"b")), small, self._one((0, 1000))]),
            (165, [path]),
            (167, [path, int(small == 0)]),
        )
        chosen: tuple[int, list[Any]] = self._one(writes)
        return chosen

    def options(self, operation: int) -> dict[int, int] | None:
        """On behalf of a session, and exactly once; sometimes a number comes twice."""
        if operation in (90, 91, 92) or self.random.random() < 0.3:
            return None
        self.seq += self._one((0, 1, 1, 1))
        once = {1: self.seq, 3: max(1, self.seq - 100)}
        return {2: self.sessions[-1], **self._one(({}, once))}

    def take(self, operation: int, body: list[Any], reply: dongting.Reply) -> None:
        if reply.code not in (0, 3):
            return
        self.done[operation] += 1
        self.numbers = [*self.numbers[-10:], reply.index]
        if operation == 90:
            self.sessions = [*self.sessions[-3:], reply.body[0]]
        elif operation == 83 and reply.body:
            self.grants = [*self.grants[-3:], [body[0], reply.body[0]]]
        # A number that comes twice gets the reply of another operation.
        elif (
            operation == TAKE
            and isinstance(reply.body, list)
            and len(reply.body) == 7
            and reply.body[2]
        ):
            self.takes = [*self.takes[-1:], [body[0], reply.body[1]]]


def _write(client: dongting.Client, writer: Writer, rounds: int) -> None:
    """Many at a time; now and then room is made for new ones."""
    for _ in range(rounds):
        asked: list[tuple[int, list[Any], dict[int, int] | None]] = [
            (70, [path, RECURSIVE], None) for path in (b"a", b"b", b"t", b"n")
        ]
        for operation in [90, *(writer.random.choice(WRITES) for _ in range(50))]:
            asked.append((operation, writer.body(operation), writer.options(operation)))
        for _ in range(25 if release.since("0.3.0") else 0):
            operation, body = writer.later_write()
            asked.insert(
                writer.random.randrange(len(asked)), (operation, body, writer.options(operation))
            )
        numbers = [client.send(*each) for each in asked]
        for (operation, body, _options), number in zip(asked, numbers):
            writer.take(operation, body, client.wait(number))


def test_replicas_of_both_versions_stay_equal(workspace: Workspace) -> None:
    seed = int(os.environ.get("MIXTURE_SEED") or random.randrange(2**32))
    print(f"  MIXTURE_SEED={seed}")
    writer = Writer(seed)
    cluster = Cluster(workspace)
    cluster.nodes[3].build = release.BUILD
    cluster.start()
    for leader in (1, 3):
        until(
            lambda leader=leader: cluster.ctl("transfer-leader", str(leader), code=None).code == 0
            and cluster.leader() == leader,
            f"node {leader} leads",
            period_s=0.2,
        )
        client = dongting.Client(cluster.service[leader])
        _write(client, writer, 100)
        client.close()
        cluster.settle()
        for node in cluster.nodes.values():
            check("differ" not in node.log(), f"{node.name} found a replica that diverged")
    check(writer.done[TAKE] or not release.since("0.3.0"), f"queues were used: {writer.done}")
    check(sum(writer.done.values()) > 2000, f"many made sense: {writer.done}")


if __name__ == "__main__":
    release.main(globals())
