"""Takes the jobs of a work queue, one take after the other. Pure.

No take waits at the node unless a caller waits here, so a worker that nobody asks is given no jobs.
"""

import math
from typing import List, Optional, Set

from .arguments import to_flag, to_ms, to_number, to_queue_ms, to_seconds
from .call import is_outage
from .codes import (
    CORRUPT,
    NOT_HELD,
    OVER_QUOTA,
    READ_ONLY,
    SESSION_UNKNOWN,
    SESSION_WINDOW_FULL,
    SUCCESS,
)
from .engine import Engine, Options
from .errors import Closed
from .kernel import FOREVER, Task, log
from .operations import LEASE_S_MIN, Reply, Text, consumer_path, refusal, to_reason, to_text
from .queues import BLOCKS
from .reader import RETRY_S, WAIT_S
from .take import UNSETTLED, Delivery, Take

BATCH_MAX = 1000
IDLE_S = 60.0  # how long a take waits at the node, unless its lease is shorter
DRAIN_S = 0.5  # the same with drain: only a new take shows that other workers have finished
RETRIED = (SESSION_UNKNOWN, SESSION_WINDOW_FULL, CORRUPT, READ_ONLY)
LIMITS = {
    "dead_letters": "it has too many dead letters",
    "group_limit": "its group has too many jobs",
}


class Worker:
    """Iterate over the jobs of a topic's work queue, which is created if it is missing.

    Settle each job before you ask for the next one. Otherwise it counts as failed.

    batch: take up to so many jobs with one request.
    lease: seconds after which the jobs of a silent worker come back; by default the queue's setting.
    job_timeout: fail a job that is not settled after so many seconds. Until then, its lease is extended.
    drain: stop when the queue has no unfinished messages. Otherwise wait for more.
    """

    def __init__(
        self,
        engine: Engine,
        options: Options,
        path: Text,
        consumer: Text,
        *,
        batch: int = 1,
        lease: Optional[float] = None,
        job_timeout: Optional[float] = None,
        drain: bool = False,
    ) -> None:
        self.missed = 0
        self.blocked: Optional[str] = None
        self.stopped = False
        self._engine = engine
        self._options = Options(options.timeout)  # a stale read would not know the token
        self._path = consumer_path(path, consumer)
        self._batch = to_number("batch", batch, 1, BATCH_MAX)
        self._lease_ms = to_queue_ms("lease", lease, LEASE_S_MIN)
        self._job_timeout = (
            None if job_timeout is None else to_ms(job_timeout, "job_timeout") / 1000
        )
        self._drain = to_flag("drain", drain)
        self._queue_id = 0
        self._rest_until = 0.0  # no job starts before this time
        self._take: Optional[Take] = None  # the latest one
        self._takes: Set[Take] = set()  # those that have not ended
        self._search: Optional[Task[Optional[Take]]] = None  # while a caller waits
        self._stalled = False  # an outage has been logged, and has not ended

    async def next(self, count: int, timeout: float = FOREVER) -> List[Delivery]:
        """Up to `count` jobs. None if the worker has stopped, or the queue has had no job for `timeout`."""
        if self._search:
            raise RuntimeError("a worker serves one caller: call `work` in each thread or task")
        kernel = self._engine.kernel
        deadline = kernel.now + to_seconds("timeout", timeout)
        search = self._search = kernel.spawn(self._find(deadline))
        try:
            await kernel.wait(search, FOREVER)
            take = None if self.stopped else search.result()
            if take and not take.is_over():
                return take.start(count)
        except BaseException:
            search.cancel()
            self._end_take()
            raise
        finally:
            self._search = None
        if take:
            return await self.next(count, deadline - kernel.now)
        self._end_take()
        await self._wait_for_takes(self._options.timeout)
        return []

    @staticmethod
    def undo(jobs: List[Delivery]) -> None:
        """The caller of `next` did not see its result."""
        if jobs:
            jobs[0].take.unstart()

    def stop(self) -> None:
        self.stopped = True
        if self._search:
            self._search.cancel()

    def abandon(self, reason: str = UNSETTLED) -> None:
        """Close the worker without waiting."""
        self.stop()
        self._end_take(reason)

    async def close(self, timeout: float, error: Optional[BaseException] = None) -> None:
        if self._take and error is not None:
            self._take.note(error)
        self.abandon(to_reason(UNSETTLED if error is None else error))
        await self._wait_for_takes(timeout)

    def _is_working(self) -> bool:
        return not self.stopped and not self._engine.closing

    def _end_take(self, reason: str = UNSETTLED) -> None:
        if self._take:
            self._take.end(reason)
        self._take = None

    async def _wait_for_takes(self, timeout: float) -> None:
        deadline = self._engine.kernel.now + timeout
        for take in self._takes.copy():
            await self._engine.kernel.wait(take.ended, deadline)

    async def _find(self, deadline: float) -> Optional[Take]:
        """Wait until a take has unstarted jobs. Unless the worker rests, the queue is asked at least once."""
        if self._take and not self._take.is_over():
            await self._take.fail_unsettled(deadline=deadline)
        if self._take:
            self._rest_until = self._take.rest_until
        if self._is_working() and self._rest_until > self._engine.kernel.now:
            await self._engine.nap(min(self._rest_until, deadline) - self._engine.kernel.now)
            if deadline < self._rest_until:
                return None
        asked = False
        while not self.stopped:
            if self._engine.closing:
                raise Closed()
            take, left = self._take, max(0.0, deadline - self._engine.kernel.now)
            if take and (take.is_over() or (take.read_all and not take.unstarted)):
                self._end_take()
            elif not left and asked and (self._stalled or not take or not take.holding):
                break
            elif not take:
                asked = True
                await self._ask(min(left, DRAIN_S if self._drain else IDLE_S))
            elif not take.unstarted:
                await self._check(await take.read(min(left, DRAIN_S if self._drain else WAIT_S)))
            elif not take.is_doubtful() or await self._check(await take.extend()):
                return take
            asked |= self._stalled
        return None

    async def _ask(self, wait: float) -> None:
        # The first take does not wait, so its OVER_QUOTA means that the queue cannot be created.
        wait = wait if self._queue_id else 0
        body = [self._path, self._batch, math.ceil(wait * 1000), self._lease_ms, self._queue_id]
        take = self._take = Take(
            self._engine, self._options, body, self._job_timeout, self._is_working
        )
        self._takes.add(take)
        take.ended.then(lambda: self._takes.discard(take))
        reply = await take.asked
        if not await self._check(reply):
            return
        self._queue_id, _, _, _, missed, blocked, unfinished = reply.body[:7]
        self._report(missed, BLOCKS.get(blocked, "unknown"))
        if self._drain and not unfinished:
            self.stopped = True

    def _report(self, missed: int, blocked: Optional[str]) -> None:
        name = to_text(self._path)
        if missed > self.missed:
            log.warning(
                "%r: %d messages in all were deleted before they were finished", name, missed
            )
        if blocked != self.blocked and blocked in LIMITS:
            log.warning("%r: the queue starts no new jobs, because %s", name, LIMITS[blocked])
        self.missed, self.blocked = missed, blocked

    async def _check(self, reply: Reply) -> bool:
        """Has the request succeeded? Raises unless the worker can continue."""
        if reply.code in (SUCCESS, NOT_HELD):
            self._stalled = False
            return reply.code == SUCCESS
        error = refusal(reply, self._path)
        crowded = reply.code == OVER_QUOTA and self._queue_id  # too many workers wait
        if reply.code not in RETRIED and not is_outage(reply) and not crowded:
            raise error
        if not self._stalled:
            log.warning("still trying to get a job: %r", error)
        self._stalled = True
        await self._engine.nap(RETRY_S)
        return False
