"""world - nodes that answer as a test says, for the core of the Python client. No sockets, no threads, and time that jumps."""

import logging
import os
import random
import sys
from typing import Any, Callable, Coroutine, Dict, List, NamedTuple, Optional, TypeVar

ROOT = os.path.dirname(os.path.dirname(os.path.dirname(os.path.abspath(__file__))))
sys.path.insert(0, os.path.join(ROOT, "dtkv/client/python"))

import msgpack  # noqa: E402  after the path

from dongting import do  # noqa: E402
from dongting.engine import Engine  # noqa: E402
from dongting.kernel import Task  # noqa: E402
from dongting.links import unpack  # noqa: E402

logging.getLogger("dongting").setLevel(
    logging.ERROR
)  # outages are the rule here, and each one logs a warning

random.seed(0)  # The client draws its pauses and turns from it.

T = TypeVar("T")
HELLO_BODY = [1, 0, 77, 1, 5, {"session_replies_max": 4}, [1], "test"]


class Asked(NamedTuple):
    """A request as a node sees it."""

    node: str
    id: int
    operation: int
    group: int
    body: Any
    options: Dict[int, Any]

    @property
    def number(self) -> int:
        return int(self.options.get(1, 0))


Answer = Optional[List[Any]]  # code, index, body, extras; None: silence


class World:
    """Nodes by address. `answers` says what each does with what it is asked; without it puts and gets succeed."""

    def __init__(self, *nodes: str, answer: Optional[Callable[[Asked], Answer]] = None) -> None:
        self.now = 100.0
        self.up = {f"tcp://{node}:9332" for node in nodes}
        self.asked: List[Asked] = []  # but for greetings and sessions
        self.frames: List[List[Any]] = []
        self.answer = answer or (lambda asked: [0, 7, None])
        self.sessions = 0
        self.opens = True  # sessions; else that is answered so:
        self.refusal: Answer = None
        self.members: List[str] = []
        self.ids: Dict[str, int] = {}  # by address: the id with which a node greets, if it is not 1
        self._later: List[Callable[[], None]] = []
        self.engine = Engine(self, list(nodes), now=self.now)

    # --- what Links asks for ---

    def open(self, address: str, attempt: int) -> None:
        links = self.engine.links
        if address in self.up:
            self._later.append(lambda: links.opened(address))
        else:
            self._later.append(lambda: links.lost(address, "refused"))

    def close(self, address: str) -> None:
        pass

    def reload_key(self) -> bool:
        return False

    def send(self, address: str, frame: bytes) -> None:
        requests = [item for item in unpack(frame) if isinstance(item, list)]
        self.frames.append(requests)
        for number, operation, group, _, body, *more in requests:
            asked = Asked(address, number, operation, group, body, more[0] if more else {})
            if operation in (do.HELLO, do.CONFIG_GET, do.SESSION_OPEN):
                answer = self._greet(asked)
            else:
                answer = self.answer(asked)
                self.asked.append(asked)
            if answer is not None:
                self.tell(asked, *answer)

    def _greet(self, asked: Asked) -> Answer:
        if asked.operation == do.HELLO:
            return [0, 0, [*HELLO_BODY[:3], self.ids.get(asked.node, 1), *HELLO_BODY[4:]]]
        if asked.operation == do.CONFIG_GET:
            return [0, 0, {"members": [{"service": f"tcp://{name}:9332"} for name in self.members]}]
        self.sessions += 1
        return [0, 1, [self.sessions, 30000]] if self.opens else self.refusal

    # --- what a test does ---

    def tell(self, asked: Asked, *answer: Any) -> None:
        """Have a reply arrive."""
        frame = msgpack.packb([asked.id, *answer])
        self._later.append(lambda: self.engine.links.received(asked.node, frame))

    def fail(self, node: str) -> None:
        """End a node's connection, and let no new one come about."""
        self.up.discard(f"tcp://{node}:9332")
        self.engine.links.lost(f"tcp://{node}:9332", "gone")

    def run(self, seconds: float) -> None:
        """Let time pass, in jumps from one event to the next."""
        end = self.now + seconds
        while True:
            due = self.engine.run(self.now)
            later, self._later = self._later, []
            for happens in later:
                happens()
            if not later:
                if due > end:
                    break
                self.now = max(self.now, due)
        self.now = end

    def start(self, work: Coroutine[Any, Any, T]) -> "Task[T]":
        return self.engine.kernel.spawn(work)

    def result(self, work: Coroutine[Any, Any, T], seconds: float = 60.0) -> T:
        """What a piece of work gives, or raises."""
        task = self.start(work)
        end = self.now + seconds
        while not task.known and self.now < end:
            self.run(0.01)
        assert task.known, "it takes too long"
        return task.result()

    def do(self, request: "do.Request[T]") -> T:
        return self.result(self.engine.do(request))
