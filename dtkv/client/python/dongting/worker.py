"""Takes the jobs of a work queue, one take after the other. Pure.

No take waits at the node unless a caller waits here, so a worker that nobody asks is given no jobs.
"""

import copy
from typing import Any, Callable, Iterable, List, Optional, Tuple, Union

from .arguments import Duration, to_flag, to_list, to_ms, to_number, to_queue_ms, to_seconds
from .engine import Engine, Options
from .kernel import FOREVER, Promise, Task
from .names import Path
from .operations import LEASE_S_MIN, Text, consumer_path, to_reason
from .rotation import Rotation
from .source import Source, Terms
from .take import UNSETTLED, Delivery, Take

BATCH_MAX = 1000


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
        path: Path,
        consumer: Text,
        *,
        batch: int = 1,
        lease: Optional[Duration] = None,
        job_timeout: Optional[Duration] = None,
        drain: bool = False,
    ) -> None:
        self.stopped = False
        self.signalled = False  # SIGTERM or SIGINT has come
        self.is_caller_ended: Callable[[], bool] = lambda: engine.closing  # from outside
        self.has_grace = False  # its jobs outlast an outage even after it is stopped
        self.stopping: Promise[None] = Promise(engine.kernel)
        self._engine = engine
        self._terms = Terms(
            Options(options.timeout),  # a stale read would not know the token
            to_number("batch", batch, 1, BATCH_MAX),
            to_queue_ms("lease", lease, LEASE_S_MIN),
            None if job_timeout is None else to_ms(job_timeout, "job_timeout") / 1000,
            to_flag("drain", drain),
            self._is_working,
            self._persists,
        )
        self._rest_until = 0.0  # no job starts before this time
        self._take: Optional[Take] = None  # that of the jobs that were handed out last
        self._search: Optional[Task[Optional[Take]]] = None  # while a caller waits
        self.serve([consumer_path(path, consumer)])

    def serve(self, queues: List[bytes], by_priority: bool = False) -> None:
        """Choose the queues, before the first `next`."""
        terms = self._terms._replace(
            partitioned=len(queues) > 1, working=self._is_working, persists=self._persists
        )
        self._by_priority = by_priority
        self.sources = [Source(self._engine, terms, queue) for queue in queues]
        self._supply: Union[Source, Rotation] = (
            Rotation(self._engine, self.sources, by_priority)
            if terms.partitioned
            else self.sources[0]
        )

    def copy(self) -> "Worker":
        """A new worker with the same queues and terms."""
        other = copy.copy(self)
        other._take = other._search = None
        other.stopping = Promise(self._engine.kernel)
        other.serve([source.path for source in self.sources], self._by_priority)
        return other

    async def hand_over(self, other: "Worker") -> None:
        """Give back all jobs, and from now on report what another worker knows about the queues."""
        self._end_take()
        await self._wait_for_takes(self._terms.options.timeout)
        self.sources = other.sources

    async def next(self, count: int, timeout: Duration = FOREVER) -> List[Delivery]:
        """Up to `count` jobs. None if the worker has stopped, or the queue has had no job for `timeout`."""
        if self._search:
            raise RuntimeError("a worker serves one caller: call `work` in each thread or task")
        kernel = self._engine.kernel
        deadline = kernel.now + to_seconds("timeout", timeout)
        search = self._search = kernel.spawn(self._find(deadline))
        try:
            await search.until_known()
            take = None if self.stopped else search.result()
            if take and not take.is_over():
                self._take = take
                take.is_shut_down = self._is_shut_down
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
        await self._wait_for_takes(self._terms.options.timeout)
        return []

    def take_ahead(self) -> None:
        """The caller acknowledges its job in this turn of the engine, and then calls `next` or `close`."""
        if isinstance(self._supply, Source) and self._is_working():
            self._supply.take_ahead()

    @staticmethod
    def undo(jobs: List[Delivery]) -> None:
        """The caller of `next` did not see its result."""
        if jobs:
            jobs[0].take.unstart()

    def stop(self) -> None:
        self.stopped = True
        self.stopping.resolve(None)
        if self._search:
            self._search.cancel()

    def end_grace(self, deadline: float) -> None:
        """Stop, and have nobody wait for the worker's requests after that time."""
        self.has_grace = False
        self.stop()
        for take in self._supply.takes:
            take.deadline = min(take.deadline, deadline)

    def abandon(self, reason: str = UNSETTLED) -> None:
        """Close the worker without waiting."""
        self.stop()
        self._end_take(reason)

    async def close(self, timeout: float, error: Optional[BaseException] = None) -> None:
        if self._take and error is not None:
            self._take.note(error)
        self.abandon(to_reason(UNSETTLED if error is None else error))
        await self._wait_for_takes(timeout)

    def close_then(self, callback: Callable[[], None]) -> None:
        self._engine.kernel.background(self.close(FOREVER)).then(callback)

    def _is_shut_down(self) -> bool:
        return self.signalled or self.is_caller_ended()

    def _is_working(self) -> bool:
        return not self.stopped and not self._engine.closing

    def _persists(self) -> bool:
        return (self.has_grace or not self.stopped) and not self._engine.closing

    def _end_take(self, reason: str = UNSETTLED) -> None:
        self._supply.end_take(reason)
        self._take = None

    async def _wait_for_takes(self, timeout: float) -> None:
        deadline = self._engine.kernel.now + timeout
        for take in list(self._supply.takes):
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
        take = None if self.stopped else await self._supply.find(deadline)
        if self._supply.drained:
            self.stopped = True
        return take


def work_by_priority(
    engine: Engine, options: Options, queues: Iterable[Tuple[Path, Text]], **terms: Any
) -> Worker:
    """Like `work`, for several pairs of a topic and a consumer. Each job comes from the first queue that has one."""
    pairs = to_list("queues", queues, tuple, '("topic", "consumer")')
    if not pairs or any(len(pair) != 2 for pair in pairs):
        raise ValueError("queues must be one or more pairs of a topic and a consumer")
    worker = Worker(engine, options, *pairs[0], **terms)
    worker.serve([consumer_path(*pair) for pair in pairs], by_priority=True)
    return worker
