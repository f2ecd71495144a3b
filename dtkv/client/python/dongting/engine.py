"""The core of a store: whatever shell runs it gives it time and messages, and awaits what it returns. Pure."""

from collections import Counter
from typing import (
    TYPE_CHECKING,
    Any,
    Callable,
    Dict,
    List,
    NamedTuple,
    Optional,
    Sequence,
    Set,
    Tuple,
    TypeVar,
)

from . import codes, operations, past
from .arguments import Duration, to_ms, to_number, to_seconds
from .call import PASSING, Call, is_outage
from .endpoints import to_address
from .errors import DongtingError, error_of
from .kernel import Gate, Kernel, Promise
from .links import Links, Network
from .names import Path
from .operations import PING, SESSION_CLOSE, Reply, Request
from .places import Places
from .session import Session

if TYPE_CHECKING:
    from .publisher import Publisher
    from .take import Take
    from .watch import Watch

T = TypeVar("T")

UNDER_WAY = 1000  # requests at a time; others wait here, as a node drops answers that are read late
GOODBYE_S = 1.0  # at most, for closing sessions
OPENING_S = 0.75  # the part of GOODBYE_S that may be spent waiting for a session to open
UNAVAILABLE = {*PASSING, codes.UNKNOWN_GROUP, codes.READ_ONLY} - {codes.OUTCOME_UNKNOWN}
ANY_GROUP = -1  # the scope of a wait_lost without a path; other scopes are groups


class Options(NamedTuple):
    """How requests are carried out."""

    timeout: float = 10.0
    guards: Tuple[Tuple[bytes, int], ...] = ()  # locks and their tokens, which writes need
    stale: Optional[float] = None  # reads may show a state so many seconds old, from any node
    min_index: int = 0  # reads wait until the node knows the write of this index
    wait: float = 0.0  # the node may hold the request for so long without counting as silent
    persists: Optional[Callable[[], bool]] = None  # while true, an outage restarts the timeout

    def persisting(self, persists: Optional[Callable[[], bool]]) -> "Options":
        """Every job needs this, and `_replace` is slow."""
        return Options(self.timeout, self.guards, self.stale, self.min_index, self.wait, persists)

    def elsewhere(self) -> "Options":
        """For another group. An index means nothing there, but a linearizable read includes that write too."""
        return self._replace(min_index=0, stale=None) if self.min_index else self


class Engine:
    def __init__(
        self,
        network: Network,
        endpoints: Sequence[str],
        *,
        group: int = 0,
        session_ttl: float = 30.0,
        name: str = "python",
        now: float = 0.0,
    ) -> None:
        group = to_number("group", 0 if group is None else group, high=(1 << 32) - 1)
        if not isinstance(name, (str, bytes, type(None))):
            raise TypeError(f"name must be a str, not {name!r}")
        self.kernel = Kernel(now)
        self.places = Places()
        self.links = Links(self.kernel, network, [*map(to_address, endpoints)], group, name)
        self.group = group
        self.session_ttl = to_ms(30.0 if session_ttl is None else session_ttl, "session_ttl") / 1000
        self.closed = False
        self.pauses = ""  # why it does not run between calls, if that is so
        self.closing = False  # publishers accept no more messages, and workers take no jobs
        self.publishers: Set[Publisher] = set()  # those that are sending, or have failed unnoticed
        self.takes: Set[Take] = set()  # those of workers that have not ended
        self._sessions: Dict[Tuple[int, int], Session] = {}  # by group and lane
        self.watches: Set[Watch] = set()  # those that have not ended
        self._gate = Gate(self.kernel, UNDER_WAY)
        self._naps: Set[Promise[None]] = set()
        self._lanes: Dict[bytes, Set[int]] = {}  # by path of a lock: those taken
        self._unreported: Set[int] = set()  # scopes with a loss that wait_lost has yet to report
        self._losses: Counter[int] = Counter()  # by scope: how many sessions have been lost
        self._next_loss: Promise[None] = Promise(self.kernel)

    def run(self, now: float) -> float:
        """Do what can be done at this time, and send it. Returns when there is more."""
        due = self.kernel.run(now)
        self.links.flush()
        return due if not self.kernel.ready else now

    def session(self, group: int, lane: int) -> Session:
        """The session of a group. Lanes but 0 are for locks that this store holds several times."""
        session = self._sessions.get((group, lane))
        if session is None or session.ended.known:
            session = self._sessions[group, lane] = Session(self, group, lane, self.session_ttl)
        return session

    def has_session(self, lane: int) -> bool:
        """Is a session of this lane open in any group? If not, the lane holds no lock and waits for none."""
        return any(
            session.is_open() for (_, other), session in self._sessions.items() if other == lane
        )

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

    def session_ended(self, session: Session) -> None:
        """An open session has ended. Only lane 0 owns keys: the other lanes hold locks, which report their own loss."""
        if self._sessions.get((session.group, 0)) is not session:
            return
        scopes = {session.group}
        scopes.update(self.places.route([path]) or self.group for path in session.owns_in)
        if session.owns_keys or session.group == self.group:
            scopes.add(ANY_GROUP)
        self._unreported.update(scopes)
        self._losses.update(scopes)
        self._next_loss.resolve(None)
        self._next_loss = Promise(self.kernel)

    def _scope(self, path: Path) -> int:
        """The sessions that `wait_lost` is asked about. The answer changes when a mount point is learned."""
        key = operations.to_path(path)
        return (self.places.route([key]) or self.group) if key else ANY_GROUP

    async def wait_lost(self, timeout: Duration, path: Path) -> bool:
        """Wait for the end of a session. A session that ended while nobody waited is reported by the next call."""
        deadline, before = self.kernel.now + to_seconds("timeout", timeout), self._losses.copy()
        while True:
            scope = self._scope(path)
            # The count tells every concurrent caller, although the first one takes the unreported loss.
            if scope in self._unreported or self._losses[scope] > before[scope] or self.closed:
                self._unreported.discard(scope)
                return True
            if not await self.kernel.wait(self._next_loss, deadline):
                return False

    def keep_loss(self, lost: bool, path: Path) -> None:
        """The caller of `wait_lost` did not see its result: the next call reports the loss."""
        if lost:
            self._unreported.add(self._scope(path))

    async def ask(self, request: Request[Any], options: Options = Options()) -> Reply:
        """The outcome of a request, whatever its code."""
        return await Call(self, request, options, self.group, 0).run()

    async def ask_again(self, operation: int, body: Sequence[Any], group: int, lane: int) -> Reply:
        """The same for what is asked of one group, and does no harm if it happens twice."""
        request = Request(operation, body, lambda _: None, reads=True)
        return await Call(self, request, Options(), group, lane).run()

    async def acknowledge(self, session: Session) -> bool:
        """Send a session's acknowledgement in an empty write. False: it should be tried again."""
        request = Request(operations.BATCH_REMOVE, [[]], lambda _: None, reads=True)
        call = Call(self, request, Options(), session.group, session.lane)
        call.fields = {2: session.id, 3: session.ack}
        return not is_outage(await call.run())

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
        if request.claims:
            return await self._settle(request, options)
        began = self.kernel.now
        deadline = began + options.timeout
        if not (self._gate.try_enter() or await self._gate.enter(deadline)):
            why = f"because {UNDER_WAY} other requests are in flight"
            raise error_of(codes.TIMEOUT, f"the request was not sent in time, {why}")
        try:
            if self.kernel.now != began:
                options = options._replace(timeout=deadline - self.kernel.now)
            return await self._do(request, options)
        finally:
            self._gate.leave()

    async def _settle(self, request: Request[T], options: Options) -> T:
        """A request that settles jobs outlasts an outage. It does not wait for its turn, which could time out."""
        claims, refused = request.claims, None
        persists = options.persists or (lambda: any(claim.working() for claim in claims))
        try:
            return await self._do(request, options.persisting(persists))
        except DongtingError as error:
            refused = error
            if error.code in UNAVAILABLE and any(claim.lost for claim in claims):
                why = f"the worker has given the job up ({error})"
                raise error_of(codes.NOT_HELD, why) from error
            raise
        finally:
            for claim in claims:
                claim.note(refused)

    async def _do(self, request: Request[T], options: Options) -> T:
        if request.owns and self.pauses:
            raise RuntimeError(self.pauses)
        if options.guards and not request.reads:
            request = operations.guarded(options.guards, request)
        call = Call(self, request, options, self.group, 0)
        reply = await call.run()
        if reply.code == codes.COMPACTED:
            reply = await past.ask_further(call, reply)
        if request.apart and reply.code == codes.SPANS_GROUPS:
            parts = [self.kernel.spawn(self._do(part, options)) for part in request.apart()]
            try:
                return [await part for part in parts]  # type: ignore[return-value]
            finally:
                for part in parts:
                    part.cancel()
        if reply.code not in request.good:
            raise operations.refusal(reply, operations.blamed(request, reply))
        return request.read(reply)

    async def connect(self, timeout: float) -> None:
        """Wait until a node answers."""
        if not await self.links.choose(self.group, self.kernel.now + timeout):
            refused, text = self.links.trouble()
            code = codes.DENIED if refused else codes.TIMEOUT
            raise error_of(code, f"cannot connect: {text}", reason=self.links.reason(self.group))

    async def close(self) -> None:
        """Return jobs and flush publishers. Then end what is under way, the watches, and the sessions with all they own."""
        if self.closing:
            return
        self.closing = True
        takes = [(take, self.kernel.now + take.options.timeout) for take in self.takes]
        for take, _ in takes:
            take.end()
        for take, deadline in takes:
            await self.kernel.wait(take.ended, min(deadline, take.deadline))
        for publisher in self.publishers.copy():
            await publisher.drain()
        self.closed = True
        began = self.kernel.now
        self._next_loss.resolve(None)
        for nap in self._naps:
            nap.resolve(None)
        for watch in list(self.watches):
            watch.close()
        sessions = [session for session in self._sessions.values() if not session.ended.known]
        for session in sessions:
            # A node may be opening it, and closing it takes its id.
            if not session.id and self.links.ready():
                await self.kernel.wait(session.ended, began + OPENING_S)
        self.links.give_up()
        left = max(GOODBYE_S - OPENING_S, began + GOODBYE_S - self.kernel.now)
        goodbyes: List[Promise[Any]] = []
        spawn, ask, ready = self.kernel.spawn, self.links.ask, self.links.ready()
        for session in sessions:
            if session.id:
                # Only the leader does it, and who leads may have changed.
                body, group = [session.id], session.group
                goodbyes += [spawn(ask(link, SESSION_CLOSE, body, group, left)) for link in ready]
                session.end()
        # A ping is answered after the node has received the requests that remove the streams.
        goodbyes += [spawn(ask(link, PING, None, 0, left)) for link in ready if link.has_watched]
        for goodbye in goodbyes:
            await goodbye
        self.links.close()
