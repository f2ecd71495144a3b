"""One take of a work queue: its jobs, their lease, and how they are given back. Pure.

    asked ---> waiting ---> holding ---> ending ---> ended       `end` may come in any state

The request has a task of its own, which nobody cancels: only its reply has the token that gives the jobs back.
All requests bypass the limit on requests in flight, so that a busy application cannot starve a lease.
"""

from collections import deque
from typing import Any, Callable, Deque, Dict, List, NamedTuple, Optional, Tuple

from . import operations as do
from .call import Call
from .codes import CORRUPT, NOT_FOUND, NOT_HELD, NOT_TOPIC, OUTCOME_UNKNOWN, SUCCESS, WRONG_CONSUMER
from .engine import Engine, Options
from .kernel import FOREVER, Promise, log
from .operations import Reply, Request, raw, to_text
from .queues import NO_ROOM, Claim
from .topics import Message

GONE = (NOT_HELD, NOT_FOUND, NOT_TOPIC, WRONG_CONSUMER)  # the job is lost, or even its queue
UNSETTLED = "the worker left the job unsettled"
TIMED_OUT = "the job timeout has passed"
BLOCKED = "the job timeout has passed while a handler blocked the event loop"
GIVEN_UP = "its partition was unavailable for a whole lease"
NOT_APPLIED = "the transaction or request that should have settled the job was not applied"
LOST = "lost before the start, which can cost an attempt"
UNANSWERED = "a request for jobs got no answer, so unstarted jobs may lose an attempt"
TOO_SLOW = (
    "%r: a job has not arrived within its lease of %g s, and is offered to other workers; "
    "on this link, use a longer lease, or take fewer jobs at once"
)
REST_S = 1.0  # a worker starts no job for so long after the store had no room
NO_ROOM_DELAY_MS = 5000  # longer than the rest, so that a job that never fits lets others pass
LOOK_S = 1.0  # a running job notices a lost connection after so long
SHORT_JOB = 0.01  # of the lease; after a longer job, an unnoticed outage could lose the next take
SIGNAL_S = 1.0  # a signal to a whole service may reach the worker so much later than its child
# Of a process, or its shell, that SIGTERM or SIGINT has ended. The last is Ctrl-C on Windows.
SHUTDOWN_CODES = (-15, -2, 143, 130, 0xC000013A)


def name_jobs(offsets: List[int]) -> str:
    if len(offsets) == 1:
        return f"job {offsets[0]}"
    return f"{len(offsets)} jobs from offset {offsets[0]} to {offsets[-1]}"


class Delivery(NamedTuple):
    take: "Take"
    claim: Claim
    message: Message
    attempt: int


class Take:
    def __init__(
        self,
        engine: Engine,
        options: Options,
        body: List[Any],
        job_timeout: Optional[float],
        working: Callable[[], bool],
        persists: Callable[[], bool],
        partitioned: bool,
        is_ahead: bool,
        follows_jobs: bool,
    ) -> None:
        self.unstarted: Deque[Delivery] = deque()  # read, but not handed to the application
        self.holding = False  # it has been given jobs
        self.ahead_until = -FOREVER  # until then, the next take may go with the last ack
        self.awaits_drain = False  # its worker waits for unfinished messages
        self.read_all = False
        self.rest_until = 0.0  # its worker starts no job before this time
        self.timeout_at = FOREVER  # of the started jobs
        self.deadline = FOREVER  # a store that closes waits for it no longer
        self.is_shut_down: Callable[
            [], bool
        ] = lambda: False  # its worker is told to end from outside
        self.options = options
        self.reading: Optional[float] = None  # since when its next page is due
        self.is_given_back = False  # that page has taken too long
        self._worker_runs = working
        self._worker_persists = persists
        # As a method, this would form a cycle with the call, and leave each take to the garbage collector.
        self._is_in_grace = lambda: persists() and not working()
        self._partitioned = partitioned
        self._engine = engine
        self._kernel = kernel = engine.kernel
        self.path: bytes = body[0]
        self._job_timeout = job_timeout
        self._token = self._lease_ms = self._offset = 0
        self._unread = 0  # of the jobs that the reply counted; retention may hide some
        self._started: List[Delivery] = []
        self._renewed = kernel.now  # the lease has not started before this time
        self._losses = engine.links.losses  # when the leader last heard of this take
        self._releases = True  # False: take_end is needless, or would return a used attempt
        self._timer: Promise[bool] = Promise(kernel)  # True: the job timeout has passed
        self._first_look: Promise[None] = Promise(kernel)  # at the lease
        self.ending: Promise[str] = Promise(kernel)  # the reason for unsettled jobs
        if is_ahead:  # It outlasts an outage with its ack, or nobody would learn of its job.
            options = options.persisting(persists)
        elif follows_jobs:  # An idle worker need not wait for the cluster.
            options = options.persisting(self._is_in_grace)
        self._call = Call(engine, raw(do.TAKE, body), options, engine.group, 0)
        self.asked = kernel.spawn(self._ask())
        self.ended = kernel.background(self._finish())
        engine.takes.add(self)

    def _working(self) -> bool:
        return self._worker_persists() and not (self._partitioned and self.ending.known)

    def is_over(self) -> bool:
        session = self._call.session
        return self.ending.known or bool(session and session.ended.known)

    def is_doubtful(self) -> bool:
        """Is an extension overdue, as after a pause of the program? Then the jobs may be lost."""
        return self._is_unheard() or self._kernel.now > self._renewed + self.lease * 2 / 3

    def _is_unheard(self) -> bool:
        """The leader takes a closed connection for a dead worker, until an extension comes on a new one."""
        return self._engine.links.losses > self._losses

    @property
    def lease(self) -> float:
        return self._lease_ms / 1000

    def needs_extension(self, now: float) -> bool:
        """Has the engine missed an extension? Any thread may ask."""
        is_wanted = bool(self._token) and not self.ending.known
        return is_wanted and now > self._renewed + min(self.lease, self._engine.session_ttl) / 2

    def extension(self) -> Request[Any]:
        return raw(do.TAKE_EXTEND, [self.path, self._token, self._lease_ms])

    def failures(self) -> List[Request[Any]]:
        """What fails the started jobs in place of an engine that is blocked. Any thread may ask."""
        offsets = [job.claim.offset for job in self._started if not job.claim.settled]
        head = [self.path, self._token, do.FAIL]
        return [raw(do.SETTLE, [*head, offset, 1, None, BLOCKED]) for offset in offsets]

    def farewell(self, now: float) -> List[Request[Any]]:
        """What ends the take in place of an engine that is blocked. Any thread may ask."""
        if not (self._token and self._releases):
            return []
        failures = self.failures() if now >= self.timeout_at else []
        return [*failures, raw(do.TAKE_END, [self.path, self._token])]

    async def read(self, wait: float) -> Reply:
        """Add the next page of jobs to `unstarted`, unless it takes longer than a lease."""
        sent, body = self._kernel.now, [self.path, self._token, self._offset, round(wait * 1000)]
        options = self.options._replace(timeout=self.options.timeout + wait, wait=wait)
        if self.reading is None:
            self.reading = sent + (0.0 if self.holding else wait)
        answered: Promise[None] = Promise(self._kernel)
        self._kernel.background(self._mind_arrival(answered))
        try:
            reply = await self._engine.ask(raw(do.TAKE_READ, body, reads=True), options)
        finally:
            answered.resolve(None)
        if self.is_given_back:
            return Reply.own(NOT_HELD)
        if reply.code == SUCCESS:
            self.reading = None
        if reply.code == SUCCESS and (self.holding or reply.body[4]):
            self._accept(*reply.body[1:5])
        elif reply.code == SUCCESS:
            self._renewed = sent
        elif reply.code in (NOT_HELD, CORRUPT):
            # An unreadable job must use up its attempts, or it would stop every worker for ever.
            self._releases = self.holding and reply.code == NOT_HELD
            self.end()
        return reply

    async def _mind_arrival(self, answered: Promise[None]) -> None:
        """Keep the jobs while their page crosses the link, but offer them to other workers after a lease."""
        kernel, looked = self._kernel, self.reading
        while looked is not None and self.reading is not None:
            end = self.reading + self.lease
            await kernel.wait(answered, min(looked + self.lease / 3, end))
            if answered.known or self.ending.known:
                return
            looked = kernel.now
            reply = await self._engine.ask(self.extension(), self.options)
            if answered.known:
                return
            if reply.code != SUCCESS:  # it has no jobs, or the group is down
                self.reading = kernel.now
            elif looked >= end:
                log.warning(TOO_SLOW, to_text(self.path), self.lease)
                self.is_given_back = True
                self.end()
                return

    def start(self, count: int) -> List[Delivery]:
        """Hand jobs to the application. From now on, they are never released for it."""
        self._started = [self.unstarted.popleft() for _ in range(min(count, len(self.unstarted)))]
        self._restart_timer()
        return self._started

    def unstart(self) -> None:
        """The application was cancelled before it saw the result of `start`."""
        self.unstarted.extend(self._started)
        self._started = []
        self.end()

    def note(self, error: BaseException) -> None:
        """This exception has ended the work on the started jobs."""
        for job in self._started:
            job.claim.note(error)

    async def conclude(
        self, claim: Claim, error: Optional[BaseException], options: Options
    ) -> None:
        """Settle a job at the end of its `with` block."""
        if error is not None:
            claim.note(error)
            if not isinstance(error, Exception):  # Ctrl-C or a cancellation
                options = options.persisting(lambda: False)
            elif getattr(error, "returncode", None) in SHUTDOWN_CODES:
                claim.interrupted |= await self._is_stopping()
            claim.interrupted |= self._is_interrupted()
            if not (isinstance(error, Exception) or claim.interrupted) and self.is_shut_down():
                return  # It is released if the worker ends, and fails if the worker continues.
        if isinstance(error, KeyboardInterrupt):
            await self._engine.do(do.settling([claim], do.RELEASE), options)
        elif claim.interrupted or isinstance(error, NO_ROOM) or (error is None and claim.explicit):
            claim.settled |= await self._give_back([claim], UNSETTLED, FOREVER)
        else:
            action = do.ACK if error is None else do.FAIL
            await self._engine.do(do.settling([claim], action, None, error), options)

    def _is_interrupted(self) -> bool:
        return self.is_shut_down() and not self._worker_runs()

    async def _is_stopping(self) -> bool:
        deadline = self._kernel.now + SIGNAL_S
        while self._worker_runs() and self._kernel.now < deadline:
            await self._kernel.sleep(SIGNAL_S / 20)
        return not self._worker_runs()

    async def fail_unsettled(self, reason: str = UNSETTLED, deadline: float = FOREVER) -> None:
        """Jobs that a shutdown has interrupted, or for whose results the store had no room, are released instead."""
        self._timer.resolve(False)
        self.timeout_at = self.timeout_at if self.ending.known else FOREVER
        claims = [job.claim for job in self._started if not job.claim.settled]
        if claims:
            await self._give_back(claims, reason, deadline)
        self._started = []

    async def _give_back(self, claims: List[Claim], reason: str, deadline: float) -> bool:
        """Each job has its own request: a range would be refused if an ack of unknown outcome had settled one."""
        kernel = self._kernel
        options = self.options.persisting(lambda: self._working() and kernel.now < deadline)
        calls = [kernel.spawn(self._give_one_back(claim, reason, options)) for claim in claims]
        fates: Dict[str, List[int]] = {}
        codes = set()
        for claim, call in zip(claims, calls):
            code, fate = await call
            codes.add(code)
            if code not in GONE:
                fates.setdefault(fate, []).append(claim.offset)
        for fate, offsets in fates.items():
            log.warning("%r: %s %s", to_text(self.path), name_jobs(offsets), fate)
        if codes.difference(GONE, [SUCCESS]):
            self._releases = False
        if codes != {SUCCESS}:
            self.end()
        return codes == {SUCCESS}

    async def _give_one_back(self, claim: Claim, reason: str, options: Options) -> Tuple[int, str]:
        """The code of the reply, and what to log about the job."""
        claim.lost = True
        if claim.no_room:
            self.rest_until = self._kernel.now + REST_S
            how: List[Any] = [do.RELEASE, claim.offset, 1, NO_ROOM_DELAY_MS]
            fate = f"will be retried without using an attempt: {claim.no_room}"
        elif claim.succeeded:
            how, fate = [do.ACK, claim.offset, 1], "was acknowledged late"
        elif claim.interrupted or (reason != TIMED_OUT and self._is_interrupted()):
            how, fate = [do.RELEASE, claim.offset, 1], "was released, because its worker stops"
        else:
            reason = NOT_APPLIED if claim.explicit and reason == UNSETTLED else reason
            how, fate = [do.FAIL, claim.offset, 1, None, reason], f"failed: {reason}"
        reply = await self._engine.ask(raw(do.SETTLE, [self.path, self._token, *how]), options)
        if reply.code != SUCCESS:
            fate = f"may stay held until the lease ends: {do.refusal(reply, self.path)!r}"
        return reply.code, fate

    async def extend(self, persists: Optional[Callable[[], bool]] = None) -> Reply:
        sent, losses = self._kernel.now, self._engine.links.losses
        reply = await self._engine.ask(self.extension(), self.options.persisting(persists))
        if reply.code == SUCCESS:
            self._losses = max(self._losses, losses)
            self._renewed = max(self._renewed, sent)
        elif reply.code in GONE:
            self.end()
        return reply

    async def extend_job(self, claim: Claim) -> None:
        """Restart the lease and the job timeout at the application's request."""
        over = claim.settled or claim.lost
        reply = Reply.own(NOT_HELD) if over else await self.extend(self._working)
        if reply.code != SUCCESS:
            raise do.refusal(reply._replace(code=NOT_HELD) if claim.lost else reply, self.path)
        self._restart_timer()

    def end(self, reason: str = UNSETTLED) -> None:
        """Stop extending the lease, fail the unsettled jobs and release the unstarted ones, in the background."""
        self.ending.resolve(reason)
        self._first_look.resolve(None)  # releases its timer

    async def _ask(self) -> Reply:
        reply = await self._call.run()
        if reply.code == SUCCESS:
            self._token, self._unread, self._lease_ms = reply.body[1:4]
        if self._unread:
            self._hold()
            if reply.body[6] > self._unread:  # more messages are unfinished
                self.ahead_until = self._renewed + self.lease * SHORT_JOB
            if len(reply.body) > 7 and reply.body[7]:
                self._accept(*reply.body[7][1:5])
        if not self._token:
            self.end()
        return reply

    def _accept(self, attempt: int, end: int, first: int, items: List[Any]) -> None:
        self._hold()
        for offset, item in enumerate(items, first):
            claim = Claim(self.path, self._token, offset, self._working)
            self.unstarted.append(Delivery(self, claim, do.to_message(offset, item), attempt))
        self._unread -= len(items)
        self._offset = first + len(items)
        self.read_all = self._offset >= end

    def _restart_timer(self) -> None:
        if self._job_timeout is not None:
            self._timer.resolve(False)
            timer = self._timer = Promise(self._kernel)
            timer.then(lambda: self.end(TIMED_OUT) if timer.result() else None)
            self.timeout_at = self._kernel.now + self._job_timeout
            self._kernel.at(self.timeout_at, timer, True)

    def _hold(self) -> None:
        """Most takes end before their lease needs a look, so a timer starts the task that keeps it."""
        if self.holding:
            return
        self.holding, sent = True, self._renewed

        def start() -> None:
            if not self.ending.known:
                self._kernel.background(self._keep(sent))

        self._first_look.then(start)
        self._kernel.at(self._next_look(sent), self._first_look, None)

    def _next_look(self, sent: float) -> float:
        return min(sent + self.lease / 3, self._kernel.now + LOOK_S)

    async def _keep(self, sent: float) -> None:
        while not self.ending.known:
            if self._kernel.now >= sent + self.lease / 3 or self._is_unheard():
                sent = self._kernel.now
                reply = await self.extend(lambda: not self.ending.known and not self._is_overdue())
                if reply.code != SUCCESS and self._is_overdue():
                    self.end(GIVEN_UP)
            await self._kernel.wait(self.ending, self._next_look(sent))

    def _is_overdue(self) -> bool:
        """A worker that has other partitions to serve waits for this one only as long as the lease."""
        return self._partitioned and self._kernel.now > self._renewed + self._lease_ms / 1000

    async def _finish(self) -> None:
        reason = await self.ending
        if (await self.asked).code == OUTCOME_UNKNOWN and not self._worker_runs():
            log.warning("%r: %s", to_text(self.path), UNANSWERED)
        await self.fail_unsettled(reason)
        has_more = self.unstarted or self._unread > 0 or not self.read_all
        if self._token and self._releases and has_more:
            options = self.options.persisting(self._is_in_grace if self.holding else None)
            reply = await self._engine.ask(raw(do.TAKE_END, [self.path, self._token]), options)
            if self.holding and reply.code not in (SUCCESS, *GONE):
                log.warning("unstarted jobs may lose an attempt: %r", do.refusal(reply, self.path))
            elif reply.body == 0 and self.unstarted:
                jobs = name_jobs([job.claim.offset for job in self.unstarted])
                log.warning("%r: %s: %s", to_text(self.path), jobs, LOST)
        self.unstarted.clear()
        self._engine.takes.discard(self)
