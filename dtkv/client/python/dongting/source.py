"""One work queue as a worker sees it: asks for takes, and outlasts outages. Pure."""

import math
from typing import Callable, NamedTuple, Optional, Set

from . import codes
from .call import is_outage
from .engine import Engine, Options
from .errors import Closed
from .kernel import FOREVER, backoff, log
from .operations import Reply, refusal, to_text
from .queues import BLOCKS
from .reader import RETRY_S, WAIT_S
from .take import UNSETTLED, Take

IDLE_S = 60.0  # how long a take waits at the node, unless its lease is shorter
# The same with drain, doubled up to the second: only a new take shows that other clients have finished.
DRAIN_S = (0.02, 0.5)
RETRIED = (codes.SESSION_UNKNOWN, codes.SESSION_WINDOW_FULL, codes.CORRUPT, codes.READ_ONLY)
LIMITS = {
    "dead_letters": "it has too many dead letters",
    "group_limit": "its group has too many jobs",
    "keys": "too many of its keys are waiting",
}


class Terms(NamedTuple):
    """How a worker takes jobs."""

    options: Options
    batch: int
    lease_ms: Optional[int]
    job_timeout: Optional[float]
    drain: bool
    working: Callable[[], bool]  # it has not been stopped
    persists: Callable[[], bool]  # it is working, or within its grace period
    partitioned: bool = False  # it has several queues


class Source:
    def __init__(self, engine: Engine, terms: Terms, path: bytes) -> None:
        self.path = path
        self.missed = 0
        self.blocked: Optional[str] = None
        self.takes: Set[Take] = set()  # those that have not ended
        self.asked_at = -FOREVER
        self.answered = False  # a take was answered while it was still wanted
        self.drained = False  # with drain: that answer said that nothing is unfinished
        self.had_jobs = False  # the latest take was given some
        self.silent = False  # other partitions do not wait for it until it has answered
        self.waited = 0.0  # how long cancelled calls have waited for it since it last answered
        self.stalled = False  # an outage has been logged, and has not ended
        self._engine = engine
        self._terms = terms
        self._queue_id = 0
        self._empty_takes = 0  # since the last job
        self._take: Optional[Take] = None  # the latest one
        self._ahead: Optional[Take] = None  # its successor, if that was asked for early
        self._answering_group = engine.places.route([path])

    @property
    def group(self) -> int:
        """The cache of routes drops a group that is down, so use the group that answered last."""
        return self._engine.places.route([self.path]) or self._answering_group

    def current(self) -> Optional[Take]:
        """The take that has or may get jobs to hand out. A spent one is ended."""
        take = self._take
        if take and (take.is_over() or (take.read_all and not take.unstarted)):
            take.end()
            self._take = None
        return self._take

    def end_take(self, reason: str = UNSETTLED) -> None:
        for take in self._take, self._ahead:
            if take:
                take.end(reason)
        self._take = self._ahead = None

    def take_ahead(self) -> None:
        """If the take's last job is about to be acknowledged, send the next take in the same frame."""
        take = self._take
        if not take or take.is_over() or self._engine.kernel.now >= take.ahead_until:
            return
        if take.read_all and not take.unstarted:
            self._ahead = self._ahead or self._new_take(0, is_ahead=True)

    async def find(self, deadline: float) -> Optional[Take]:
        """Wait until a take has unstarted jobs, or the queue is drained. It is asked at least once."""
        asked = False
        while not self.drained:
            take, left = self.current(), max(0.0, deadline - self._engine.kernel.now)
            if not left and asked and (self.stalled or not take or not take.holding):
                break
            if await self.step(left):
                return take
            asked |= self.stalled or not take
        return None

    async def step(self, wait: float) -> Optional[Take]:
        """Send the next request, if one is needed. Returns the take once its jobs can start."""
        if self._engine.closing:
            raise Closed()
        limit = backoff(DRAIN_S, self._empty_takes) if self._terms.drain else IDLE_S
        take, wait = self.current(), min(wait, limit)
        if not take:
            await self._ask(wait)
        elif not take.unstarted:
            await self._check(await self._read(take, min(wait, WAIT_S)))
            self.had_jobs = take.holding
        elif not take.is_doubtful() or await self._check(await take.extend()):
            self._empty_takes = 0
            return take
        return None

    async def _read(self, take: Take, wait: float) -> Reply:
        began = min(self._engine.kernel.now, take.reading or FOREVER)
        reply = await take.read(wait)
        if take.is_given_back:  # a rest leaves the link to the client's other workers
            await self._engine.nap(self._engine.kernel.now - began)
        return reply

    def _new_take(self, wait: float, is_ahead: bool = False) -> Take:
        terms = self._terms
        body = [self.path, terms.batch, math.ceil(wait * 1000), terms.lease_ms, self._queue_id]
        body.append(0)  # read-from: the reply may include the message
        take = Take(
            self._engine,
            terms.options,
            body,
            terms.job_timeout,
            terms.working,
            terms.persists,
            terms.partitioned,
            is_ahead,
            self.had_jobs,
        )
        self.takes.add(take)
        take.ended.then(lambda: self.takes.discard(take))
        return take

    async def _ask(self, wait: float) -> None:
        # The first take does not wait, so its OVER_QUOTA means that the queue cannot be created.
        take = self._take = self._ahead or self._new_take(wait if self._queue_id else 0)
        self._ahead = None
        reply = await take.asked
        self.asked_at, self.had_jobs = self._engine.kernel.now, take.holding
        if not await self._check(reply):
            return
        self._empty_takes += not take.holding
        self._queue_id, _, _, _, missed, blocked, unfinished = reply.body[:7]
        self._report(missed, BLOCKS.get(blocked, "unknown"))
        take.awaits_drain = self._terms.drain and unfinished > 0
        if take is self._take:
            self.answered, self.drained = True, self._terms.drain and not unfinished
            if self.drained:
                self._wake_others()

    def _wake_others(self) -> None:
        """The node does not tell waiting takes that the queue is drained. Once they end, their workers ask again."""
        for take in list(self._engine.takes):
            if take.path == self.path and take.awaits_drain and not take.holding:
                take.end()

    def _report(self, missed: int, blocked: Optional[str]) -> None:
        name = to_text(self.path)
        if missed > self.missed:
            log.warning(
                "%r: %d messages in all were deleted before they were finished", name, missed
            )
        if blocked != self.blocked and blocked in LIMITS:
            log.warning("%r: the queue starts no new jobs, because %s", name, LIMITS[blocked])
        self.missed, self.blocked = missed, blocked

    async def _check(self, reply: Reply) -> bool:
        """Has the request succeeded? Raises unless the worker can continue."""
        if reply.code in (codes.SUCCESS, codes.NOT_HELD):
            self.stalled = self.silent = False
            self.waited = 0.0
            self._answering_group = self._engine.places.route([self.path])
            return reply.code == codes.SUCCESS
        error = refusal(reply, self.path)
        crowded = reply.code == codes.OVER_QUOTA and self._queue_id  # too many workers wait
        if reply.code not in RETRIED and not is_outage(reply) and not crowded:
            raise error
        if not self.stalled:
            log.warning("still trying to get a job: %r", error)
        self.stalled = self.silent = True
        await self._engine.nap(RETRY_S)
        return False
