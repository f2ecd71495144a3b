"""Things for the greedy team's requests to work on, at the limits that the node names in hello."""

from __future__ import annotations

import itertools
from functools import cached_property
from typing import Any

import dongting_client as dongting
from dongting_client import PARENTS, RECURSIVE
from lib import check

from greedy.table import CODE_NAMES, OPERATIONS

HOME = "teams.greedy"
MIB = 1 << 20
HOUR_MS = 3600000
ACCEPTED = ("SUCCESS", "SUCCESS_OVERWRITE")
FEED_SETTINGS = [0, 65536]  # Under a disk quota, a feed needs a size.
MESSAGE = 3  # In a reply's extras.

# A request cannot be at all limits at once, so each is sent in three shapes.
NAME, SIZE, COUNT = SHAPES = "long names", "large values", "many items"

# From LIMITS.md. Hello does not have these.
NAME_BYTES, SETTING_PATH_BYTES, JOBS, HEADERS = 255, 1024, 1000, 128


class Connection(dongting.Client):
    """A client that names operations, and can write under a session."""

    def post(self, name: str, body: Any, session: int = 0) -> int:
        return self.send(OPERATIONS[name].number, body, {2: session} if session else None)

    def expect(self, number: int) -> None:
        """Keep the next reply to a request that has several."""
        self._waiting.add(number)

    def answered(self) -> list[Any]:
        """The replies that nobody has waited for."""
        return list(self._replies.values())

    def must(self, name: str, *body: Any, session: int = 0) -> Any:
        reply = self.wait(self.post(name, body, session))
        code = CODE_NAMES[reply.code]
        check(code in ACCEPTED, f"{name} got {code}: {reply.extras.get(MESSAGE)}")
        return reply


def padded(start: str, length: int, depth: int) -> str:
    """A path with so many bytes and names."""
    return (start + ".p" * (depth - 1 - start.count("."))).ljust(length, "p")


class Scene:
    """A directory of the greedy team. Each thing in it is created when it is first used."""

    _numbers = itertools.count()

    def __init__(self, port: Connection, limits: dict[str, int], shape: str) -> None:
        self.port, self.limits, self.shape = port, limits, shape
        self.root = f"{HOME}.s{next(self._numbers)}"
        self.value = b"v" * (limits["value_bytes_max"] if shape == SIZE else 1)
        self.name = "n" * (NAME_BYTES if shape == NAME else 1)
        self.index = port.must("mkdir", self.root).index
        self.undo: list[tuple[str, list[Any]]] = [("remove", [self.root, RECURSIVE])]

    def close(self) -> None:
        for number in [self.port.post(*request) for request in reversed(self.undo)]:
            self.port.wait(number)  # The request under test may have removed the thing.

    def path(self, word: str, spare: int = 0, length: int = 0) -> str:
        """A path whose parent exists. `spare` bytes and two names still fit below it."""
        path = f"{self.root}.{word}"
        if self.shape == NAME:
            length = length or self.limits["key_bytes_max"]
            path = padded(path, length - spare, self.limits["depth_max"] - (2 if spare else 0))
            self.port.wait(self.port.post("mkdir", [path.rpartition(".")[0], PARENTS]))
        return path

    @cached_property
    def session(self) -> int:
        """HTTP accepts only sessions with such an id."""
        session = self.port.must("session_open_as", 2**63 + 2**41 + self.index, HOUR_MS).body[0]
        self.undo.append(("session_close", [session]))
        return session

    @cached_property
    def stream(self) -> int:
        stream = self.port.must("watch_open").body[1]
        self.undo.append(("watch_remove", [stream, None]))
        return stream

    @cached_property
    def absent(self) -> str:
        return self.path("absent")

    @cached_property
    def key(self) -> str:
        self.index = self.port.must("put", path := self.path("key"), self.value).index
        return path

    @cached_property
    def temporary(self) -> str:
        self.port.must("put_temp", path := self.path("temporary"), self.value, HOUR_MS)
        return path

    @cached_property
    def empty(self) -> str:
        self.port.must("mkdir", path := self.path("empty", len(".000000")))
        return path

    @cached_property
    def partitioned(self) -> str:
        self.port.must("mkdir", path := self.path("partitioned", len(".partitions")))
        return path

    @cached_property
    def directory(self) -> str:
        path = self.path("directory", len(".000000"))
        count = self.limits["batch_items_max"] if self.shape == COUNT else 2
        pairs = [[f"{path}.{i:06}", self.value] for i in range(count)]
        self.index = self.port.must("batch_put", pairs, PARENTS).index
        return path

    @cached_property
    def tracked(self) -> str:
        path = self.path("tracked", 0, SETTING_PATH_BYTES)
        self.undo.append(("track", [path, 1]))
        return path

    @cached_property
    def versioned(self) -> str:
        self.port.must("mkdir", path := self.path("versioned", 1, 1 + SETTING_PATH_BYTES))
        self.port.must("versions_set", path, 1000000, 0)
        self.undo.append(("versions_set", [path, 0, 0]))
        return path

    @cached_property
    def free_lock(self) -> str:
        return self.path("free", len(".0123456789abcdef"))

    @cached_property
    def lock(self) -> str:
        path = self.path("lock", len(".0123456789abcdef"))
        self.grant = self.port.must("lock", path, 0, 0, session=self.session).body[0]
        return path

    def _topic_path(self, word: str) -> str:
        path = self.path(word, len(".@producers.") + NAME_BYTES)
        self.undo.append(("topic_remove", [path]))
        return path

    @cached_property
    def new_topic(self) -> str:
        return self._topic_path("new")

    @cached_property
    def feed(self) -> str:
        self.port.must("topic_set", path := self._topic_path("feed"), 0, FEED_SETTINGS)
        return path

    @cached_property
    def topic(self) -> str:
        self.port.must("topic_set", path := self._topic_path("topic"), 0, [])
        self.messages = JOBS if self.shape == COUNT else 1
        self.port.must("publish", path, [[self.value]] * self.messages)
        return path

    @cached_property
    def timer(self) -> str:
        """A topic with a timer."""
        self.port.must("timer_set", self.topic, self.name, [[self.value]], HOUR_MS)
        return self.topic

    @cached_property
    def producer(self) -> str:
        """A topic with a producer."""
        self.epoch = self.port.must("producer_open", self.topic, self.name).body[1]
        return self.topic

    @cached_property
    def position(self) -> str:
        self.port.must("position_set", path := f"{self.topic}.{'c' * len(self.name)}", 0)
        return path

    @cached_property
    def queue(self) -> str:
        self.port.must("queue_set", path := f"{self.topic}.{self.name}", 0, [HOUR_MS], 0)
        return path

    @cached_property
    def jobs(self) -> str:
        """A queue whose jobs are all taken."""
        self.token = self.port.must("take", self.queue, JOBS).body[1]
        return self.queue

    @cached_property
    def dead(self) -> str:
        """A queue of dead letters."""
        self.port.must("settle", self.jobs, self.token, 2, 0, self.messages)
        return self.queue
