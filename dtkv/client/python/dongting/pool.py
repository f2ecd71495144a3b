"""Runs a handler for the jobs of several equal workers, and settles them. Pure: a shell starts the handlers."""

from __future__ import annotations

import inspect
from typing import Callable, Dict, List, Optional

from . import operations as do
from .arguments import Duration, to_number, to_seconds
from .call import PASSING
from .codes import NOT_HELD, READ_ONLY, SESSION_UNKNOWN
from .engine import Engine, Options
from .errors import DongtingError, OutcomeUnknown
from .kernel import FOREVER, Promise, Task, log
from .queues import NO_ROOM
from .take import TIMED_OUT, Delivery
from .worker import Worker

GRACE_S = 25.0  # Kubernetes kills a process 30 s after SIGTERM
CONCURRENCY_MAX = 10000
UNANSWERED = "a worker stops without an answer from the cluster, so its jobs may lose an attempt"
SURVIVED = (*PASSING, NOT_HELD, READ_ONLY, SESSION_UNKNOWN)

Outcome = Promise[Optional[BaseException]]  # what a handler has raised
# Starts the handler, which resolves the outcome. Returns a function that asks the handler to end.
Launch = Callable[[Delivery, Outcome], Callable[[], object]]


def refuse_generator(value: object) -> None:
    """Neither a handler nor its result may be one, or the job would be acknowledged although no code has run."""
    makes_one = inspect.isgeneratorfunction(value) or inspect.isasyncgenfunction(value)
    if makes_one or inspect.isgenerator(value) or inspect.isasyncgen(value):
        raise TypeError("a handler must not be a generator, because nothing would run it")


class _Abandoned(Exception):
    """The outcome of a handler for which nobody waits any more."""


class Pool:
    def __init__(
        self, engine: Engine, options: Options, owner: Worker, concurrency: int, grace: Duration
    ) -> None:
        count = to_number("concurrency", concurrency, 1, CONCURRENCY_MAX)
        self._grace = to_seconds("grace", grace)
        self._engine = engine
        self._kernel = engine.kernel
        self._options = options
        self._owner = owner
        self._workers = [owner.copy() for _ in range(count)]
        for worker in self._workers:
            worker.has_grace = True
        self._running: Dict[Outcome, Delivery] = {}
        self._over: Promise[None] = Promise(engine.kernel)  # `run` waits no longer

    async def run(self, launch: Launch) -> None:
        """Returns when the queue is drained or the owner is stopped, and all jobs are settled."""
        kernel, owner = self._kernel, self._owner
        await owner.hand_over(self._workers[0])
        slots = [kernel.spawn(self._serve(worker, launch)) for worker in self._workers]
        timer = kernel.spawn(self._stop_in_time())
        try:
            kernel.spawn(self._join(slots))
            await kernel.wait(self._over, FOREVER)
            if not all(slot.known for slot in slots):
                log.warning(UNANSWERED)
            for slot in slots:
                if slot.known:
                    slot.result()
        finally:
            timer.cancel()
            owner.stop()
            self.give_up()

    async def _join(self, slots: List[Task[None]]) -> None:
        for slot in slots:
            await self._kernel.wait(slot, FOREVER)
        self._over.resolve(None)

    def give_up(self) -> None:
        """Stop within one timeout. The running jobs are released, and lose no attempt."""
        deadline = self._kernel.now + self._options.timeout
        self._kernel.at(deadline, self._over, None)
        for worker in self._workers:
            worker.end_grace(deadline)
        for outcome, job in self._running.items():
            if not outcome.known:
                job.claim.interrupted = True
                job.take.end()
                outcome.resolve(_Abandoned())

    async def _stop_in_time(self) -> None:
        await self._owner.stopping
        for worker in self._workers:
            worker.stop()
        if self._grace < FOREVER:
            await self._kernel.sleep(self._grace)
            self.give_up()

    async def _serve(self, worker: Worker, launch: Launch) -> None:
        try:
            while jobs := await worker.next(1):
                if self._owner.stopped:
                    worker.undo(jobs)
                    break
                await self._conclude(worker, jobs[0], await self._handle(jobs[0], launch))
        except Exception:
            self._owner.stop()
            raise
        finally:
            await worker.close(FOREVER)

    async def _handle(self, job: Delivery, launch: Launch) -> Optional[BaseException]:
        """Wait for the handler until the job timeout. If the job is lost, the handler is only asked to end."""
        take, outcome = job.take, Outcome(self._kernel)
        cancel = launch(job, outcome)

        def on_end() -> None:
            if not job.claim.explicit:  # otherwise the handler itself may have ended the take
                cancel()

        self._running[outcome] = job
        take.ending.then(on_end)
        while not await self._kernel.wait(outcome, take.timeout_at):
            if self._kernel.now >= take.timeout_at:
                take.end(TIMED_OUT)
                outcome.resolve(_Abandoned())
        take.ending.forget(on_end)
        del self._running[outcome]
        if isinstance(outcome.result(), _Abandoned) and job.claim.explicit:
            cancel()
        return outcome.result()

    async def _conclude(
        self, worker: Worker, job: Delivery, error: Optional[BaseException]
    ) -> None:
        claim, take = job.claim, job.take
        if isinstance(error, Exception) and not isinstance(error, (_Abandoned, *NO_ROOM)):
            log.warning("%s: its handler has raised", name_job(job), exc_info=error)
        if claim.settled or isinstance(error, _Abandoned):
            return
        # Whatever stops the worker may also have stopped what the handler needs.
        claim.interrupted = error is not None and self._owner.stopped
        acks = error is None and not claim.explicit
        claim.succeeded = acks and not self._options.guards  # the take would not check them
        if acks and not self._owner.stopped:
            worker.take_ahead()
        try:
            try:
                await take.conclude(claim, error, self._options)
            except OutcomeUnknown:  # as after a pause that has outlasted the session
                if not acks:
                    raise
                await self._engine.do(do.settling([claim], do.ACK), self._options)
        except DongtingError as refusal:
            if refusal.code not in SURVIVED and not isinstance(refusal, NO_ROOM):
                raise
            log.warning("%s may not have been settled: %r", name_job(job), refusal)


def name_job(job: Delivery) -> str:
    return f"{do.to_text(job.claim.path)!r}: job {job.claim.offset}"
