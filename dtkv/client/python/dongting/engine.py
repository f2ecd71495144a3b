"""The core of a store: whatever shell runs it gives it time and messages, and awaits what it returns. Pure."""

from typing import Any, Dict, List, NamedTuple, Optional, Sequence, Set, Tuple, TypeVar

from . import operations
from .arguments import to_ms, to_number, to_seconds
from .call import SPANS_GROUPS, TIMEOUT, Call
from .endpoints import to_address
from .errors import error_of
from .kernel import Gate, Kernel, Promise
from .links import Links, Network
from .operations import SESSION_CLOSE, Reply, Request, Text, to_text
from .places import Places
from .session import Session

T = TypeVar("T")

UNDER_WAY = 1000  # requests at a time; others wait here, as a node drops answers that are not read soon
GOODBYE_S = 1.0  # at most, for closing sessions


class Options(NamedTuple):
    """How requests are carried out."""

    timeout: float = 10.0
    guards: Tuple[Tuple[bytes, int], ...] = ()  # locks and their tokens, without which writes are refused
    stale: Optional[float] = None               # reads may show a state so many seconds old, from any node
    min_index: int = 0                          # reads wait until the node knows the write of this index


class Engine:
    def __init__(self, network: Network, endpoints: Sequence[str], *, group: int = 0, session_ttl: float = 30.0,
                 name: str = "python", now: float = 0.0) -> None:
        group = to_number("group", group, high=(1 << 32) - 1)
        if not isinstance(name, (str, bytes, type(None))):
            raise TypeError(f"name must be a str, not {name!r}")
        self.kernel = Kernel(now)
        self.places = Places()
        self.links = Links(self.kernel, network, [to_address(endpoint) for endpoint in endpoints], group, name)
        self.group = group
        self.session_ttl = to_ms(session_ttl, "session_ttl") / 1000
        self.closed = False
        self._sessions: Dict[Tuple[int, int], Session] = {}  # by group and lane
        self._gate = Gate(self.kernel, UNDER_WAY)
        self._naps: Set[Promise[None]] = set()
        self._lanes: Dict[bytes, Set[int]] = {}              # by path of a lock: those taken
        self._unreported: Set[int] = set()                   # groups whose lost session wait_lost has yet to report

    def run(self, now: float) -> float:
        """Do what can be done at this time, and send it. Returns when there is more."""
        due = self.kernel.run(now)
        self.links.flush()
        return due if not self.kernel.ready else now

    def session(self, group: int, lane: int) -> Session:
        """The session of a group. Lanes but 0 are for locks that this store holds several times."""
        session = self._sessions.get((group, lane))
        if session is None or session.ended.known:
            if lane == 0 and session and session.id and not session.end_reported:
                self._unreported.add(group)
            session = self._sessions[group, lane] = Session(self, group, self.session_ttl)
        return session

    def has_session(self, lane: int) -> bool:
        """Is a session of this lane open in any group? If not, the lane holds no lock and waits for none."""
        return any(session.is_open() for (_, other), session in self._sessions.items() if other == lane)

    @staticmethod
    def options(timeout: float) -> Options:
        return Options(timeout=timeout)

    def take_lane(self, path: bytes) -> int:
        """A lock belongs to a session. This store may want it several times: each in a session of its own."""
        taken = self._lanes.setdefault(path, set())
        lane = min(set(range(len(taken) + 1)) - taken)
        taken.add(lane)
        return lane

    def give_lane(self, path: bytes, lane: int) -> None:
        self._lanes[path].discard(lane)
        if not self._lanes[path]:
            del self._lanes[path]

    def _group_of(self, path: Text) -> int:
        return self.places.route([operations.to_path(path)]) or self.group

    async def wait_lost(self, timeout: float, path: Text) -> bool:
        """Wait for the end of the session. A session that ended while nobody waited is reported by the next call."""
        group, deadline = self._group_of(path), self.kernel.now + to_seconds("timeout", timeout)
        session = self.session(group, 0)
        if group not in self._unreported and not await self.kernel.wait(session.ended, deadline):
            return False
        session.end_reported = session.ended.known
        self._unreported.discard(group)
        return True

    def keep_loss(self, lost: bool, path: Text) -> None:
        """The caller of `wait_lost` did not see its result: the next call reports the loss."""
        if lost:
            self._unreported.add(self._group_of(path))

    async def ask(self, request: Request[Any], options: Options = Options(), lane: int = 0) -> Reply:
        """The outcome of a request, whatever its code."""
        return await Call(self, request, options, self.group, lane).run()

    async def ask_again(self, operation: int, body: Sequence[Any], group: int) -> Reply:
        """The same for what is asked of one group, and does no harm if it happens twice."""
        return await Call(self, Request(operation, body, lambda _: None, reads=True), Options(), group, 0).run()

    async def nap(self, seconds: float) -> None:
        """Sleep, but not beyond the end of the store."""
        promise: Promise[None] = Promise(self.kernel)
        self._naps.add(promise)
        self.kernel.at(self.kernel.now + seconds, promise, None)
        try:
            await promise
        finally:
            self._naps.discard(promise)

    async def do(self, request: Request[T], options: Options = Options()) -> T:
        """Carry out a request of the user, in its turn; raises unless it succeeds."""
        deadline = self.kernel.now + options.timeout
        if not await self._gate.enter(deadline):
            raise error_of(TIMEOUT, "too much was under way")
        try:
            return await self._do(request, options._replace(timeout=deadline - self.kernel.now))
        finally:
            self._gate.leave()

    async def _do(self, request: Request[T], options: Options) -> T:
        if options.guards and not request.reads:
            request = operations.guarded(options.guards, request)
        reply = await self.ask(request, options)
        if reply.code == SPANS_GROUPS and request.apart:
            parts = [self.kernel.spawn(self._do(part, options)) for part in request.apart()]
            try:
                return [await part for part in parts]  # type: ignore[return-value]
            finally:
                for part in parts:
                    part.cancel()
        if reply.code not in request.good:
            raise error_of(reply.code, to_text(reply.extras.get(3) or ""), operations.blamed(request, reply))
        return request.read(reply)

    async def connect(self, timeout: float) -> None:
        """Wait until a node answers."""
        if not await self.links.choose(self.group, self.kernel.now + timeout):
            refused, text = self.links.trouble()
            raise error_of(76 if refused else 71, f"cannot connect: {text}")

    async def close(self) -> None:
        """End what is under way, and the sessions with all they own."""
        if self.closed:
            return
        self.closed = True
        sessions = [session for session in self._sessions.values() if session.is_open()]
        self.links.give_up()
        for nap in self._naps:
            nap.resolve(None)
        goodbyes: List[Promise[Any]] = []
        for session in sessions:
            # Only the leader does it, and who leads may have changed.
            goodbyes += [self.kernel.spawn(self.links.ask(link, SESSION_CLOSE, [session.id], session.group, GOODBYE_S))
                         for link in self.links.ready()]
            session.end()
        for goodbye in goodbyes:
            await goodbye
        self.links.close()
