"""Runs the engine of a store in a thread. Callers wait for what it gives them.

KeyboardInterrupt, or any exception from a signal handler or a green-thread timeout, can end a call at almost any line.
So whatever a call takes is taken inside a `try` that gives it back, and is returned from there directly.
"""

from __future__ import annotations

import atexit
import contextlib
import inspect
import queue
import sys
import threading
from collections import deque
from operator import methodcaller
from typing import Any, Callable, Coroutine, Deque, Iterator, List, Optional, Set, Tuple, TypeVar

from . import clock, wsgi
from .engine import Engine
from .errors import Closed, OutcomeUnknown
from .kernel import Task, log
from .keys import KeyFile
from .label import process_label
from .poller import Poller
from .pool import Launch, Outcome, name_job, refuse_generator
from .shell import HURRY_S, Process, Start, result_of
from .sockets import Sockets
from .take import Delivery

# On Windows, Ctrl-C does not interrupt the wait for a lock.
WAKE_S = 0.1 if sys.platform == "win32" else -1

T = TypeVar("T")
Interruption = BaseException  # what ends a wait from outside


class Runner(Process):
    """The thread of a store. What many threads ask for while it works leaves in one frame."""

    def __init__(self, endpoints: List[str], key_file: Optional[KeyFile], **options: Any) -> None:
        super().__init__()
        self._poller = Poller()
        self._sockets = Sockets(key_file, self._poller.add, self._poller.remove, self.post)
        self.engine = Engine(self._sockets, endpoints, now=clock.now(), **options)
        self.engine.links.label = process_label()
        self._sockets.links = self.engine.links
        self._queue: Deque[Callable[[], None]] = deque()  # from other threads
        self._tasks: Set[Task[Any]] = set()  # that somebody waits for
        self._asleep = False
        self._stopped_by: Optional[int] = None  # a thread's id
        self._closer: Optional[Task[None]] = None
        self._running = threading.Lock()  # held by the thread until its sockets are closed
        self._thread = threading.Thread(target=self._main, name="dongting", daemon=True)

    def start(self) -> None:
        if wsgi.stops_threads():
            self.engine.pauses = wsgi.NO_THREADS
            log.warning(wsgi.NO_THREADS)
        elif wsgi.forks_unsafely():
            log.warning(wsgi.UNSAFE_FORK)
        self._poller.open()
        self._thread.start()

    def _is_done(self) -> bool:
        # A green thread survives a fork. In the child it must leave the parent's sockets alone.
        return (self._closer is not None and self._closer.known) or self.has_forked()

    def _main(self) -> None:
        with self._running:
            try:
                while not self._is_done():
                    self._turn()
            except BaseException as error:  # a green thread can be hit by KeyboardInterrupt, too
                log.exception("a client has failed")
                self.why = f"the client has failed: {error!r}"
                if not isinstance(error, Exception):
                    raise
            finally:
                self._end()

    def _end(self) -> None:
        self.ended = True  # from here on nobody begins to wait
        if self.has_forked():
            return
        for task in list(self._tasks):
            # After a failure, nobody knows what was under way.
            task.fail(OutcomeUnknown(self.why) if self.why else Closed())
        self.engine.kernel.run(clock.now())
        self._sockets.end()
        self._poller.close()
        atexit.unregister(self.stop)

    def _turn(self) -> None:
        while self._queue:
            self.engine.kernel.ready.append(self._queue.popleft())
        self._sockets.pump()  # first: after a pause answers may be there, and their time limits over
        due = self.engine.run(clock.now())
        if self._sockets.pump():
            return
        if self._poller.woken:  # before the look at the queue, or a wake-up could be lost
            self._poller.reset()
        self._asleep = True
        if not self._queue and not (self._closer and self._closer.known):
            for fd in self._poller.wait(clock.sleep_until(due)):
                self._sockets.look(fd)
        self._asleep = False

    def post(self, callback: Callable[[], None]) -> None:
        """Have the thread call this. Does nothing once the store has ended."""
        if self.is_here():
            self._hand_over(callback)

    def _hand_over(self, callback: Callable[[], None]) -> None:
        try:
            self._queue.append(callback)
            if self._asleep:
                self._asleep = False
                self._poller.wake()
        except BaseException:
            self._poller.wake()
            raise

    post_from_any_thread = post

    def wait(
        self,
        work: Coroutine[Any, Any, T],
        undo: Optional[Callable[[T], None]] = None,
        wake_s: float = WAKE_S,
    ) -> T:
        """Have the thread do it, and wait for the result. If the wait is interrupted too late, `undo` gets the result."""
        task = Task(self.engine.kernel, work)
        done = threading.Lock()
        done.acquire()
        task.then(done.release)
        try:
            self._tasks.add(task)
            self.check()
            self._hand_over(task.step)
            while not done.acquire(True, wake_s):
                pass
            self._tasks.discard(task)
            return result_of(task)
        except BaseException:
            self._tasks.discard(task)
            if not self.is_here():
                if inspect.getcoroutinestate(work) == inspect.CORO_CREATED:
                    work.close()
            elif not task.has_failed():
                self.clean_up(lambda: task.abandon(undo))
            raise

    def wait_for_handlers(self, work: Coroutine[Any, Any, None]) -> None:
        """A signal may arrive at a handler's thread. Python then acts on it only when the main thread wakes."""
        self.wait(work, wake_s=0.1)

    def begin(self, make: Callable[[], T]) -> T:
        """Have the thread make a watch, which starts work in the engine. An interruption closes it again."""

        async def work() -> T:
            return make()

        return self.wait(work(), methodcaller("close"))

    def start_now(self, begin: Callable[[], object]) -> Start:
        """Wait until a watch or reader has begun."""
        begin()
        return Start()

    def clean_up(self, callback: Callable[[], None]) -> None:
        """Have the thread call this for an interrupted caller, who must find it done: a lock is then no longer `held`."""
        done = threading.Lock()
        done.acquire()
        self.post(callback)
        self.post(done.release)
        if self.is_here():
            done.acquire(timeout=HURRY_S)

    def take(self, items: Deque[T], fill: Callable[[], Coroutine[Any, Any, bool]]) -> T:
        """Remove and return the first item, waiting for `fill` while there is none. StopIteration: `fill` returned False."""
        taken: List[T] = []
        try:
            while True:
                try:
                    # One call into C moves the item, so no signal handler runs while the item is in neither place.
                    taken.extend(map(deque.popleft, [items]))
                    return taken[0]
                except IndexError:
                    pass
                if not self.wait(fill()):
                    raise StopIteration
        except BaseException:
            items.extendleft(taken)
            raise

    def release_if_blocked(self, callback: Callable[[], None]) -> None:
        """No job can block the store's own thread, so that always does the release."""

    def watch_caller(self) -> Callable[[], bool]:
        """Returns a function that says whether another thread than the calling one has closed the store."""
        caller = threading.get_ident()
        return lambda: self._stopped_by not in (None, caller, self._thread.ident)

    def keep_leases(self) -> None:
        """The store's thread extends the leases of jobs anyway."""

    @contextlib.contextmanager
    def launching(
        self, handler: Callable[[T], object], to_job: Callable[[Delivery], T]
    ) -> Iterator[Launch]:
        """Handlers run on threads that are reused. They are daemons, so one that hangs does not keep the process."""
        if not callable(handler) or inspect.iscoroutinefunction(handler):
            raise TypeError("handler must be a plain function; for `async def`, use dongting.aio")
        refuse_generator(handler)
        work: queue.SimpleQueue[Optional[Tuple[T, Outcome]]] = queue.SimpleQueue()
        idle = threading.Semaphore(0)

        def handle(job: T, outcome: Outcome) -> None:
            error = None
            try:
                result = handler(job)
                refuse_generator(result)
                if inspect.isawaitable(result):
                    raise TypeError("the handler has returned an awaitable; use dongting.aio")
            except BaseException as raised:
                error = raised
            idle.release()
            self.post(lambda: outcome.resolve(error))

        def serve() -> None:
            for item in iter(work.get, None):
                handle(*item)
            work.put(None)  # for the next thread

        def launch(delivery: Delivery, outcome: Outcome) -> Callable[[], object]:
            if not idle.acquire(blocking=False):
                threading.Thread(target=serve, name="dongting-job", daemon=True).start()
            work.put((to_job(delivery), outcome))
            return lambda: log.warning(
                "%s: its handler cannot be interrupted, and may overlap with a retry or with the"
                " next job of its key; have it return when job.lost is true",
                name_job(delivery),
            )

        try:
            yield launch
        finally:
            work.put(None)

    def _close(self) -> None:
        if self._closer is None:
            self._closer = self.engine.kernel.spawn(self.engine.close())

    def stop(self) -> None:
        """Close the engine, and wait for that unless this is its own thread. After an interruption the closing continues."""
        if self.has_forked():
            return
        self._stopped_by = self._stopped_by or threading.get_ident()
        self.post(self._close)
        if threading.current_thread() is not self._thread:
            with self._running:  # Thread.join alone is not enough: once interrupted, it no longer waits
                pass
            if self._thread.is_alive():
                self._thread.join()
            self._poller.close()  # the thread may never have started

    def stop_unused(self) -> None:
        """The finalizer of a store. It runs wherever garbage is collected, and the hub of green threads must not wait."""
        greenlet = sys.modules.get("greenlet")
        if greenlet is None or greenlet.getcurrent().parent is None:  # a main greenlet is no hub
            self.stop()
        elif self.is_here():
            atexit.register(self.stop)
            self.post(self._close)
