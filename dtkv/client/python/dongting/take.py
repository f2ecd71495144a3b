"""One take of a work queue: its jobs, their lease, and how they are given back. Pure.

    asked ---> waiting ---> holding ---> ending ---> ended       `end` may come in any state

The request has a task of its own, which nobody cancels: only its reply has the token that gives the jobs back.
All requests bypass the limit on requests in flight, so that a busy application cannot starve a lease.
"""

from collections import deque
from typing import Any, Deque, List, NamedTuple, Optional

from . import operations as do
from .call import Call
from .codes import CORRUPT, NOT_FOUND, NOT_HELD, NOT_TOPIC, SUCCESS, WRONG_CONSUMER
from .engine import Engine, Options
from .kernel import Promise, log
from .operations import Reply, raw, to_text
from .queues import Claim
from .topics import Message

GONE = (NOT_HELD, NOT_FOUND, NOT_TOPIC, WRONG_CONSUMER)  # the job is lost, or even its queue
UNSETTLED = "the worker left the job unsettled"
TIMED_OUT = "the job timeout has passed"


class Delivery(NamedTuple):
    take: "Take"
    claim: Claim
    message: Message
    attempt: int


class Take:
    def __init__(
        self, engine: Engine, options: Options, body: List[Any], job_timeout: Optional[float]
    ) -> None:
        self.unstarted: Deque[Delivery] = deque()  # read, but not handed to the application
        self.holding = False  # it has been given jobs
        self.read_all = False
        self.options = options
        self._engine = engine
        self._kernel = kernel = engine.kernel
        self._path: bytes = body[0]
        self._job_timeout = job_timeout
        self._token = self._lease_ms = self._offset = 0
        self._unread = 0  # of the jobs that the reply counted; retention may hide some
        self._started: List[Delivery] = []
        self._renewed = kernel.now  # the lease has not started before this time
        self._releases = True  # False: take_end is needless, or would return a used attempt
        self._timer: Promise[bool] = Promise(kernel)  # True: the job timeout has passed
        self._ending: Promise[str] = Promise(kernel)  # the reason for unsettled jobs
        self._call = Call(engine, raw(do.TAKE, body), options, engine.group, 0)
        self.asked = kernel.spawn(self._ask())
        self.ended = kernel.background(self._finish())
        engine.takes.add(self)

    def is_over(self) -> bool:
        session = self._call.session
        return self._ending.known or bool(session and session.ended.known)

    def is_doubtful(self) -> bool:
        """Is an extension overdue, as after a pause of the program? Then the jobs may be lost."""
        return self._kernel.now > self._renewed + self._lease_ms / 1000 * 2 / 3

    async def read(self, wait: float) -> Reply:
        """Add the next page of jobs to `unstarted`."""
        sent, body = self._kernel.now, [self._path, self._token, self._offset, round(wait * 1000)]
        options = self.options._replace(timeout=self.options.timeout + wait, wait=wait)
        reply = await self._engine.ask(raw(do.TAKE_READ, body, reads=True), options)
        if reply.code == SUCCESS and (self.holding or reply.body[4]):
            self._accept(*reply.body[1:5])
        elif reply.code == SUCCESS:
            self._renewed = sent
        elif reply.code in (NOT_HELD, CORRUPT):
            # An unreadable job must use up its attempts, or it would stop every worker for ever.
            self._releases = self.holding and reply.code == NOT_HELD
            self.end()
        return reply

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

    async def fail_unsettled(self, reason: str = UNSETTLED) -> None:
        """Each job has its own request: a range would be refused if an ack of unknown outcome had settled one."""
        self._timer.resolve(False)
        claims = [job.claim for job in self._started if not job.claim.settled]
        calls = []
        for claim in claims:
            claim.lost = True
            body = [self._path, self._token, do.FAIL, claim.offset, 1, None, reason]
            calls.append(self._kernel.spawn(self._engine.ask(raw(do.SETTLE, body), self.options)))
        codes = {(await call).code for call in calls}
        self._started = []
        if codes.difference(GONE):
            log.warning("%r: job %d has failed: %s", to_text(self._path), claims[0].offset, reason)
        if codes.difference(GONE, [SUCCESS]):
            self._releases = False
        if codes - {SUCCESS}:
            self.end()

    async def extend(self) -> Reply:
        sent = self._kernel.now
        request = raw(do.TAKE_EXTEND, [self._path, self._token, self._lease_ms])
        reply = await self._engine.ask(request, self.options)
        if reply.code == SUCCESS:
            self._renewed = max(self._renewed, sent)
        elif reply.code in GONE:
            self.end()
        return reply

    async def extend_job(self, claim: Claim) -> None:
        """Restart the lease and the job timeout at the application's request."""
        over = claim.settled or claim.lost
        reply = Reply(NOT_HELD, 0, None, {}) if over else await self.extend()
        if reply.code != SUCCESS:
            raise do.refusal(reply, self._path)
        self._restart_timer()

    def end(self, reason: str = UNSETTLED) -> None:
        """Stop extending the lease, fail the unsettled jobs and release the unstarted ones, in the background."""
        self._ending.resolve(reason)

    async def _ask(self) -> Reply:
        reply = await self._call.run()
        if reply.code == SUCCESS:
            self._token, self._unread, self._lease_ms = reply.body[1:4]
        if self._unread:
            self._hold()
        if not self._token:
            self.end()
        return reply

    def _accept(self, attempt: int, end: int, first: int, items: List[Any]) -> None:
        self._hold()
        for offset, item in enumerate(items, first):
            claim = Claim(self._path, self._token, offset)
            self.unstarted.append(Delivery(self, claim, do.to_message(offset, item), attempt))
        self._unread -= len(items)
        self._offset = first + len(items)
        self.read_all = self._offset >= end

    def _restart_timer(self) -> None:
        if self._job_timeout is not None:
            self._timer.resolve(False)
            timer = self._timer = Promise(self._kernel)
            timer.then(lambda: self.end(TIMED_OUT) if timer.result() else None)
            self._kernel.at(self._kernel.now + self._job_timeout, timer, True)

    def _hold(self) -> None:
        if not self.holding:
            self.holding = True
            self._kernel.background(self._keep())

    async def _keep(self) -> None:
        sent = self._renewed
        while not await self._kernel.wait(self._ending, sent + self._lease_ms / 3000):
            sent = self._kernel.now
            await self.extend()

    async def _finish(self) -> None:
        await self.asked
        await self.fail_unsettled(await self._ending)
        has_more = self.unstarted or self._unread > 0 or not self.read_all
        if self._token and self._releases and has_more:
            reply = await self._engine.ask(
                raw(do.TAKE_END, [self._path, self._token]), self.options
            )
            if reply.code not in (SUCCESS, *GONE):
                log.warning("unstarted jobs may lose an attempt: %r", do.refusal(reply, self._path))
        self.unstarted.clear()
        self._engine.takes.discard(self)
