"""mixture - random writes of every kind."""

import random
from collections import Counter
from collections.abc import Callable
from typing import Any

import release  # noqa: F401  it finds the modules below
from operation_names import Op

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

WRITES = (
    Op.PUT,
    Op.REMOVE,
    Op.MKDIR,
    Op.BATCH_PUT,
    Op.BATCH_REMOVE,
    Op.COMPARE_AND_SET,
    Op.PUT_TEMP,
    Op.MKDIR_TEMP,
    Op.UPDATE_TTL,
    Op.LOCK,
    Op.UNLOCK,
    Op.LOCK_RENEW,
    Op.MOVE,
    Op.INCREMENT,
    Op.TRANSACTION,
    Op.SESSION_OPEN,
    Op.SESSION_CLOSE,
    Op.SESSION_KEEPALIVE,
    Op.GUARDED,
    Op.MOUNT,
    Op.UNMOUNT,
)
PARTS = (
    Op.GET,
    Op.PUT,
    Op.REMOVE,
    Op.MKDIR,
    Op.LIST,
    Op.BATCH_GET,
    Op.BATCH_PUT,
    Op.BATCH_REMOVE,
    Op.COMPARE_AND_SET,
    Op.PUT_TEMP,
    Op.MKDIR_TEMP,
    Op.UPDATE_TTL,
    Op.MOVE,
    Op.INCREMENT,
)  # of transactions
TOPICS = (b"q", b"q", b"q", b"feed", b"a.b")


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
            Op.GET: lambda: [path],
            Op.PUT: lambda: [path, value, *flags],
            Op.REMOVE: lambda: [path, *flags],
            Op.MKDIR: lambda: [path, *flags],
            Op.LIST: lambda: [path],
            Op.BATCH_GET: lambda: [self._some(self._path)],
            Op.BATCH_PUT: lambda: [self._some(lambda: [self._path(), self._one(VALUES)]), *flags],
            Op.BATCH_REMOVE: lambda: [self._some(self._path), *flags],
            Op.COMPARE_AND_SET: lambda: [
                path,
                *self._one(((0, None), (0, b"1"), (1, 1), (2, number))),
                self._one((None, value)),
                *flags,
            ],
            Op.PUT_TEMP: lambda: [path, value, time, *flags],
            Op.MKDIR_TEMP: lambda: [path, time, *flags],
            Op.UPDATE_TTL: lambda: [path, time],
            Op.LOCK: lambda: [
                b"l%d" % self.random.randrange(20),
                self._one((0, 0, 1, 2)),
                self._one(TIMES),
                time,
                value,
                self._one((1, 2)),
                *flags,
            ],
            Op.UNLOCK: lambda: [*self._one(self.grants), *flags],
            Op.LOCK_RENEW: lambda: [*self._one(self.grants), time],
            Op.MOVE: lambda: [path, self._path(), *flags],
            Op.INCREMENT: lambda: [path, self._one((1, -5, 2**62)), *flags],
            Op.TRANSACTION: lambda: [
                self._some(self._condition),
                self._some(self._part),
                self._some(self._part),
            ],
            Op.SESSION_OPEN: lambda: [self._one((1000, 5000, 10**6))],
            Op.SESSION_CLOSE: lambda: [self.sessions[0]],
            Op.SESSION_KEEPALIVE: lambda: [self._one(self.sessions)],
            Op.GUARDED: lambda: [[self._one(self.grants)], *self._part()],
            Op.MOUNT: lambda: [b"m", self._one((0, 7)), *flags],
            Op.UNMOUNT: lambda: [self._one((b"m", b"m", path)), self._one((0, 7))],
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
            (Op.RANGE_REMOVE, [path, None, self._one((None, b"c"))]),
            (Op.PUT_ATTACHED, [path, value, self._one(self.sessions), PARENTS]),
            (Op.FORGET, [self._one(self.numbers)]),
            (
                Op.TOPIC_SET,
                [
                    topic,
                    0,
                    [self._one((0, 1000)), 0, self._one((0, 5, 50)), int(small == 0)],
                    PARENTS,
                ],
            ),
            (Op.TOPIC_REMOVE, [self._one(TOPICS[2:])]),
            (Op.TOPIC_TRIM, [topic, small]),
            (Op.PUBLISH, [topic, messages]),
            (Op.PUBLISH, [topic, messages]),
            (Op.POSITION_SET, [topic + b"." + name, self._one((None, small))]),
            (
                Op.QUEUE_SET,
                [queue, 0, [self._one((100, 60000)), small, 20], self._one((None, None, 0))],
            ),
            (Op.TAKE, [queue, 1 + small]),
            (Op.TAKE_EXTEND, [*take, time]),
            (Op.TAKE_END, take),
            (Op.SETTLE, [*take, self.random.randrange(4), small]),
            (Op.SETTLE, [*take, self.random.randrange(4), small]),
            (Op.DEAD_SETTLE, [queue, small % 2]),
            (Op.TIMER_SET, [topic, name, self._one((None, messages)), time]),
            (Op.TIMER_CANCEL, [topic, name]),
            (Op.PRODUCER_OPEN, [topic, name]),
            (Op.PRODUCER_REMOVE, [topic, name]),
            (Op.TOPIC_SOURCE, [b"feed", self._one((None, b"b"))]),
            (Op.PATCH, [path, self._one((None, b"why")), None, items]),
            (Op.VERSIONS_SET, [self._one((b"a", b"b")), small, self._one((0, 1000))]),
            (Op.VERSIONS_FORGET, [path]),
            (Op.TRACK, [path, int(small == 0)]),
        )
        chosen: tuple[int, list[Any]] = self._one(writes)
        return chosen

    def options(self, operation: int) -> dict[int, int] | None:
        """On behalf of a session, and exactly once; sometimes a number comes twice."""
        if (
            operation in (Op.SESSION_OPEN, Op.SESSION_CLOSE, Op.SESSION_KEEPALIVE)
            or self.random.random() < 0.3
        ):
            return None
        self.seq += self._one((0, 1, 1, 1))
        once = {1: self.seq, 3: max(1, self.seq - 100)}
        return {2: self.sessions[-1], **self._one(({}, once))}

    def take(self, operation: int, body: list[Any], reply: dongting.Reply) -> None:
        if reply.code not in (0, 3):
            return
        self.done[operation] += 1
        self.numbers = [*self.numbers[-10:], reply.index]
        if operation == Op.SESSION_OPEN:
            self.sessions = [*self.sessions[-3:], reply.body[0]]
        # A number that comes twice gets the reply of another operation.
        elif operation == Op.LOCK and isinstance(reply.body, list) and reply.body:
            self.grants = [*self.grants[-3:], [body[0], reply.body[0]]]
        elif (
            operation == Op.TAKE
            and isinstance(reply.body, list)
            and len(reply.body) == 7
            and reply.body[2]
        ):
            self.takes = [*self.takes[-1:], [body[0], reply.body[1]]]


def write(client: dongting.Client, writer: Writer, rounds: int) -> None:
    """Many at a time; now and then room is made for new ones."""
    for _ in range(rounds):
        asked: list[tuple[int, list[Any], dict[int, int] | None]] = [
            (Op.REMOVE, [path, RECURSIVE], None) for path in (b"a", b"b", b"t", b"n")
        ]
        for operation in [Op.SESSION_OPEN, *(writer.random.choice(WRITES) for _ in range(50))]:
            asked.append((operation, writer.body(operation), writer.options(operation)))
        for _ in range(25):
            operation, body = writer.later_write()
            asked.insert(
                writer.random.randrange(len(asked)), (operation, body, writer.options(operation))
            )
        numbers = [client.send(*each) for each in asked]
        for (operation, body, _options), number in zip(asked, numbers):
            writer.take(operation, body, client.wait(number))
