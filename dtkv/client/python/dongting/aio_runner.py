"""Runs the engine of a store in the event loop of asyncio."""

from __future__ import annotations

import asyncio
import contextlib
import copy
import inspect
from typing import Any, Callable, Coroutine, Iterator, List, Optional, Sequence, Set, TypeVar

from . import aio_threads, clock, sync_runner
from .aio_readers import Readers
from .aio_renewer import Renewer
from .engine import Engine
from .errors import Closed
from .kernel import FOREVER, Task
from .keys import KeyFile
from .label import process_label
from .pool import Launch, Outcome, refuse_generator
from .shell import Process, Start, result_of
from .sockets import Sockets
from .take import Delivery

PAUSE_S = 0.1

T = TypeVar("T")
Interruption = asyncio.CancelledError  # what ends a wait from outside


class Runner(Process):
    """Runs an engine in the event loop. What tasks ask for in one turn of it leaves in one frame."""

    def __init__(self, endpoints: List[str], key_file: Optional[KeyFile], **options: Any) -> None:
        super().__init__()
        self._loop = asyncio.get_running_loop()
        self._readers = Readers(self._loop, self._look)
        self._sockets = Sockets(
            key_file, self._readers.add, self._readers.remove, self.post_from_any_thread
        )
        self.engine = Engine(self._sockets, endpoints, now=clock.now(), **options)
        self.engine.links.label = process_label()
        self._sockets.links = self.engine.links
        self._tasks: Set[Task[Any]] = set()  # that somebody awaits
        self._turn_comes = False
        self._timer: Optional[asyncio.TimerHandle] = None
        self._due = FOREVER  # of the timer
        self._stopped: Optional[asyncio.Future[None]] = None  # of the closing, once it has begun
        self._connect_again = lambda: sync_runner.Runner(endpoints, copy.copy(key_file), **options)
        self._renewer: Optional[Renewer] = None
        self._handlers: Set[asyncio.Task[None]] = set()  # the loop keeps only weak references

    def _soon(self) -> None:
        if not self._turn_comes and not self.ended:
            self._turn_comes = True
            self._loop.call_soon(self._turn)

    def _ring(self) -> None:
        self._timer, self._due = None, FOREVER
        self._turn()

    def _look(self, fd: int) -> None:
        self._sockets.look(fd)
        self._turn()

    def _turn(self) -> None:
        self._turn_comes = False
        if self.ended or not self.is_here():
            return
        # After the loop was blocked, answers may be there unnoticed, and their time limits over.
        if clock.now() - self.engine.kernel.now > PAUSE_S:
            self._sockets.look_at_all()
        self._sockets.pump()
        due = self.engine.run(clock.now())
        if self._sockets.pump():
            self._soon()
        elif due < self._due:  # else a timer rings before that, and finds out
            if self._timer:
                self._timer.cancel()
            self._due = due
            self._timer = self._loop.call_later(clock.sleep_until(due), self._ring)

    def post(self, callback: Callable[[], None]) -> None:
        self.engine.kernel.ready.append(callback)
        self._soon()

    def post_from_any_thread(self, callback: Callable[[], None]) -> None:
        try:
            if self.is_here():
                self._loop.call_soon_threadsafe(self.post, callback)
        except RuntimeError:  # the loop is closed, so the engine never runs again
            pass

    async def wait(
        self, work: Coroutine[Any, Any, T], undo: Optional[Callable[[T], None]] = None
    ) -> T:
        """Have the engine do it, and await the result. If a cancellation comes together with the result, `undo` gets it."""
        try:
            self.check()
        except Closed:
            work.close()
            raise
        task = Task(self.engine.kernel, work)
        done = self._loop.create_future()
        task.then(lambda: None if done.done() else done.set_result(None))
        self._tasks.add(task)
        self.post(task.step)
        try:
            await done
        except asyncio.CancelledError:
            self.clean_up(lambda: task.abandon(undo))
            raise
        finally:
            self._tasks.discard(task)
        return result_of(task)

    def begin(self, make: Callable[[], T]) -> T:
        """Make a watch, which starts work in the engine."""
        self.check()
        self._soon()
        return make()

    def start_now(self, _begin: Callable[[], object]) -> Start:
        """The caller has to wait until a watch or reader has begun, before it waits for anything else."""
        start = Start()
        self._loop.call_soon(start.pass_turn)
        return start

    def clean_up(self, callback: Callable[[], None]) -> None:
        """Call this at once for a cancelled caller, who must find it done: a lock is then no longer `held`."""
        if self.is_here():
            callback()
            self._soon()

    async def take(self, items: Sequence[T], fill: Callable[[], Coroutine[Any, Any, bool]]) -> T:
        """Remove and return the first item, awaiting `fill` while there is none. StopAsyncIteration: `fill` returned False."""
        while not items:
            if not await self.wait(fill()):
                raise StopAsyncIteration
        # It is a deque, but under that type mypy refuses a caller that returns Optional[T].
        return items.popleft()  # type: ignore[attr-defined,no-any-return]

    async def wait_for_handlers(self, work: Coroutine[Any, Any, None]) -> None:
        await self.wait(work)

    def watch_caller(self) -> Callable[[], bool]:
        """Returns a function that says whether the calling task is being cancelled. A timeout within it does not last."""
        task = asyncio.current_task()
        cancelling = getattr(task, "cancelling", lambda: 0)  # since Python 3.11
        return lambda: bool(task and (task.cancelled() or cancelling()))

    def keep_leases(self) -> None:
        """From now on, extend the leases of jobs even while the event loop is blocked."""
        if not self._renewer and self.is_here():
            self._renewer = Renewer(self.engine, self._connect_again)

    def release_if_blocked(self, callback: Callable[[], None]) -> None:
        if self._renewer:
            self._renewer.release_then(callback)

    @contextlib.contextmanager
    def launching(
        self, handler: Callable[[T], object], to_job: Callable[[Delivery], T]
    ) -> Iterator[Launch]:
        """Each handler runs in a task."""
        if not callable(handler):
            raise TypeError(f"handler must be a function that takes a job, not {handler!r}")
        refuse_generator(handler)
        aio_threads.install(self._loop)

        async def handle(job: T) -> None:
            aio_threads.in_handler.set(True)
            result = handler(job)
            refuse_generator(await result if inspect.isawaitable(result) else result)

        def launch(delivery: Delivery, outcome: Outcome) -> Callable[[], object]:
            def on_done(task: asyncio.Task[None]) -> None:
                self._handlers.discard(task)
                error = asyncio.CancelledError() if task.cancelled() else task.exception()
                self.post(lambda: outcome.resolve(error))

            task = self._loop.create_task(handle(to_job(delivery)))
            self._handlers.add(task)
            task.add_done_callback(on_done)
            return task.cancel

        yield launch

    async def stop(self) -> None:
        """Close the engine. A cancellation has to wait, because the loop may end before the sessions are closed."""
        if not self.is_here():
            return
        if self._stopped is None:
            stopped = self._stopped = self._loop.create_future()
            closer = self.engine.kernel.spawn(self.engine.close())
            closer.then(lambda: self._end(stopped))
            self._soon()
        cancelled = None
        while not self._stopped.done():
            try:
                await asyncio.shield(self._stopped)
            except asyncio.CancelledError as error:
                cancelled = error
        if cancelled:
            raise cancelled

    def _end(self, stopped: asyncio.Future[None]) -> None:
        """Runs in the engine. The callers that still wait are failed after the engine has finished its turn."""

        def end() -> None:
            stopped.set_result(None)
            self.ended = True
            if self._renewer:
                self._renewer.stop()
            for task in list(self._tasks):
                task.fail(Closed())
            self.engine.kernel.run(clock.now())
            if self._timer:
                self._timer.cancel()
            self._sockets.end()
            self._readers.close()

        self._loop.call_soon(end)
