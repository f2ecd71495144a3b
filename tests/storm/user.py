"""What the storm does with one client. It records what it sees, and judges nothing."""

import contextlib
import itertools
from dataclasses import dataclass, field
from random import Random
from time import monotonic_ns as now
from typing import Callable, Iterator, Optional

from client import Client, Failed, Refused, Unknown
from client_library import Library
from client_zmq import Zmq
from records import BATONS, FENCED, MISSING, REGISTERS, TOP
from records import Change, Grant, History, Page, Read, State, Watch, Write, state_after

Activity = Callable[[Random], None]  # It raises Failed unless it has done its work.
Position = tuple[str, State]  # A cursor, and the state that was reported up to it.


@dataclass
class Shared:
    libraries: list[Library]
    session: str
    history: History = field(default_factory=History)
    values: Iterator[int] = field(default_factory=lambda: itertools.count(1))
    positions: list[Position] = field(default_factory=list)  # That any watch has reached.


class User:
    def __init__(self, client: Client, shared: Shared) -> None:
        self.client = client
        self.name = client.name
        self.shared = shared
        self.history = shared.history
        self.position: Optional[Position] = None
        self.feed_offset = 0
        self.last_token = 0

    @contextlib.contextmanager
    def _writing(self, paths: list[str]) -> Iterator[Write]:
        write = Write(self.name, now(), 0, str(next(self.shared.values)), paths)
        self.history.writes.append(write)
        try:
            yield write
            write.outcome = "done"
        except Failed as failure:
            write.outcome = "unknown" if isinstance(failure, Unknown) else "refused"
            raise
        finally:
            write.ret = now()

    def transact(self, gets: list[str], puts: list[str], is_job: bool = False) -> str:
        with self._writing(puts) as write:
            write.is_job = is_job
            write.seen = dict(zip(gets, self.client.transact(gets, puts, write.value, is_job)))
        return write.value

    def _read(self, kind: str, ask: Callable[[], list[Change]]) -> list[Change]:
        call = now()
        seen = ask()
        self.history.reads.append(Read(self.name, call, now(), kind, seen))
        return seen

    def write(self, chance: Random) -> None:
        puts = chance.sample(REGISTERS, chance.randint(1, 3))
        others = chance.sample([*REGISTERS, MISSING], chance.randint(0, 2))
        self.transact(sorted({*puts, *others}), puts)

    def put(self, chance: Random) -> None:
        self.transact([], [chance.choice(REGISTERS)])

    def read(self, chance: Random) -> None:
        paths = chance.sample(REGISTERS, chance.randint(2, len(REGISTERS)))
        self._read("read", lambda: list(zip(paths, self.client.transact(paths, [], "", False))))

    def get_many(self, chance: Random) -> None:
        paths = chance.sample(REGISTERS, chance.choice([1, 2, len(REGISTERS)]))
        self._read("read", lambda: list(zip(paths, self.client.get_many(paths))))

    def listing(self, _: Random) -> None:
        self._read("listing", lambda: self.client.listing(TOP))

    def export(self, _: Random) -> None:
        self._read("export", getattr(self.client, "export"))

    def session(self, _: Random) -> None:
        assert isinstance(self.client, Library)
        paths = self.client.do("session_info", session=self.shared.session)["paths"]
        self.history.sessions.append((self.name, paths))

    def increment(self, _: Random) -> None:
        assert isinstance(self.client, Zmq)
        self.client.increment()
        self.history.increments += 1

    def rename(self, chance: Random) -> None:
        for path, _ in self._read("listing", lambda: self.client.listing(TOP)):
            if path in BATONS:
                self.client.rename(path, chance.choice([to for to in BATONS if to != path]))

    def resume(self, position: Position, count: int) -> Optional[Position]:
        """Returns None if the watch says that it has missed changes."""
        cursor, state = position
        writes, reached = self.client.watch(cursor, count)
        self.history.watches.append(Watch(self.name, cursor, state, writes))
        return (reached, state_after(state, sum(writes, []))) if reached else None

    def watch(self, chance: Random) -> None:
        if not self.position or chance.random() < 0.3:
            self.position = chance.choice(self.shared.libraries).initial_state()
        self.shared.positions.append(self.position)
        start = self.position
        self.position = self.resume(start, chance.randint(1, 60))
        if self.position in (None, start):
            raise Refused("the watch has missed changes, or got none")

    def replay(self, chance: Random) -> None:
        """Resume from an older cursor of any client."""
        positions = self.shared.positions[-chance.choice([1, 1, 50]) :]
        if not self.resume(chance.choice(positions), 8):
            raise Refused("the watch has missed changes")

    def feed(self, _: Random) -> None:
        messages = self.client.read_feed(self.feed_offset)
        self.history.pages.append(Page(self.name, self.feed_offset, messages))
        self.feed_offset += len(messages)
        if not messages:
            raise Refused("the feed has nothing new")

    def _put_guarded(self, token: int) -> None:
        with self._writing([FENCED]) as write:
            write.token = token
            self.client.put_guarded(FENCED, write.value, token)

    def lock(self, _: Random) -> None:
        call = now()
        with self.client.lock() as token:
            self.history.grants.append(Grant(self.name, call, now(), token))
            if self.last_token:
                with contextlib.suppress(Refused):
                    self._put_guarded(self.last_token)
            self.last_token = token
            self._put_guarded(token)

    def job(self, chance: Random) -> None:
        paths = [chance.choice(REGISTERS)]
        self.transact(paths, paths, is_job=True)
        if not self.client.work():
            raise Refused("others have taken all jobs")
