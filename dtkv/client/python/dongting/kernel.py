"""Runs the package's coroutines without threads, sockets or a clock: time is given to it.

What a store does takes several messages, and time in between. It is written as `async def` that waits for
promises of this file, not for those of asyncio: so the same code runs below a thread, below an event loop,
and in tests that need no time at all.
"""

import heapq
import logging
import types
from collections import deque
from typing import (
    Any,
    Callable,
    Coroutine,
    Deque,
    Generator,
    Generic,
    List,
    Optional,
    Tuple,
    TypeVar,
)

T = TypeVar("T")
FOREVER = float("inf")
TIMERS_MIN = 4096

log = logging.getLogger("dongting")


def backoff(limits: Tuple[float, float], failures: int) -> float:
    """A pause that starts at the first limit and doubles with each failure, up to the second limit."""
    return min(limits[1], limits[0] * (1 << min(failures, 32)))


class Cancelled(BaseException):
    """Thrown into a task that nobody wants any more."""


class Promise(Generic[T]):
    """Something that becomes known, once."""

    __slots__ = ("_kernel", "known", "_value", "_error", "_waiting")

    def __init__(self, kernel: "Kernel") -> None:
        self._kernel = kernel
        self.known = False
        self._value: Any = None
        self._error: Optional[BaseException] = None
        self._waiting: List[Callable[[], None]] = []

    def resolve(self, value: T) -> None:
        """Make it known. What comes later than the first time is too late and does nothing."""
        if not self.known:
            self._value = value
            self.known = True
            self._kernel.ready.extend(self._waiting)
            self._waiting.clear()

    def fail(self, error: BaseException) -> None:
        if not self.known:
            self._error = error
            self.resolve(self._value)

    def then(self, callback: Callable[[], None]) -> None:
        """Have the kernel call this once it is known."""
        if self.known:
            self._kernel.ready.append(callback)
        else:
            self._waiting.append(callback)

    def forget(self, callback: Callable[[], None]) -> None:
        """Withdraw a callback that was given to `then` and is not due yet."""
        if callback in self._waiting:
            self._waiting.remove(callback)

    def has_failed(self) -> bool:
        return self._error is not None

    def result(self) -> T:
        """What became known; raises if that is an error."""
        if self._error is not None:
            raise self._error
        value: T = self._value
        return value

    def __await__(self) -> Generator["Promise[Any]", None, T]:
        while not self.known:  # a task that was cancelled is called once more by what it waited for
            yield self
        return self._value if self._error is None else self.result()

    @types.coroutine
    def until_known(self) -> Generator["Promise[Any]", None, None]:
        """Await it without raising its error. For a promise that may long outlive the wait, use `Kernel.wait`."""
        while not self.known:
            yield self


class Task(Promise[T]):
    """A coroutine on its way; as a promise, what it returns."""

    __slots__ = ("_coroutine", "_thrown")

    def __init__(self, kernel: "Kernel", coroutine: Coroutine[Any, Any, T]) -> None:
        Promise.__init__(self, kernel)
        self._coroutine = coroutine
        self._thrown: Optional[BaseException] = None

    def cancel(self) -> None:
        if not self.known:
            self._thrown = Cancelled()
            self._kernel.ready.append(self.step)

    def abandon(self, undo: Optional[Callable[[T], None]]) -> None:
        """The caller will never see the result: cancel the task at once or, if it has succeeded, pass its result to `undo`.

        Must not be called from inside a task.
        """
        if not self.known:
            self._thrown = Cancelled()
            self.step()
        elif undo and not self.has_failed():
            undo(self._value)

    def step(self) -> None:
        """Go on until it waits or ends."""
        if self.known:
            return
        thrown, self._thrown = self._thrown, None
        try:
            awaited = self._coroutine.throw(thrown) if thrown else self._coroutine.send(None)
        except StopIteration as end:
            self.resolve(end.value)
        except (Exception, Cancelled) as error:  # whoever awaits it gets it
            self.fail(error)
        else:
            awaited.then(self.step)


class Kernel:
    """Tasks that are ready, and timers."""

    def __init__(self, now: float = 0.0) -> None:
        self.now = now
        self.ready: Deque[Callable[[], None]] = deque()
        self._timers: List[Tuple[float, int, Promise[Any], Any]] = []
        self._count = 0
        self._sweep_at = TIMERS_MIN  # with so many timers, those that nobody waits for are dropped

    def spawn(self, coroutine: Coroutine[Any, Any, T]) -> Task[T]:
        task = Task(self, coroutine)
        self.ready.append(task.step)
        return task

    def background(self, coroutine: Coroutine[Any, Any, None]) -> Task[None]:
        """Nobody awaits this one: what goes wrong in it is logged."""
        task = self.spawn(coroutine)

        def look() -> None:
            try:
                task.result()
            except Cancelled:
                pass
            except Exception:
                log.exception("a background task failed")

        task.then(look)
        return task

    def at(self, due: float, promise: Promise[T], value: T) -> None:
        """Resolve a promise at that time unless it is known by then."""
        self._count += 1
        heapq.heappush(self._timers, (due, self._count, promise, value))
        if len(self._timers) >= self._sweep_at:
            self._timers = [timer for timer in self._timers if not timer[2].known]
            heapq.heapify(self._timers)
            self._sweep_at = TIMERS_MIN + 2 * len(self._timers)

    async def wait(self, promise: Promise[Any], deadline: float) -> bool:
        """Wait for a promise that may outlive this wait, and leave nothing attached to it. False: the deadline came first."""
        woken: Promise[None] = Promise(self)

        def wake() -> None:
            woken.resolve(None)

        promise.then(wake)
        if deadline < FOREVER:
            self.at(deadline, woken, None)
        try:
            await woken
        finally:
            promise.forget(wake)
            wake()
        return promise.known

    def sleep(self, seconds: float) -> Promise[None]:
        promise: Promise[None] = Promise(self)
        self.at(self.now + seconds, promise, None)
        return promise

    def run(self, now: float) -> float:
        """Do all that can be done at this time. Returns when there is more, if nothing else happens."""
        if now > self.now:
            self.now = now
        while True:
            while self._timers and (self._timers[0][0] <= self.now or self._timers[0][2].known):
                _, _, promise, value = heapq.heappop(self._timers)
                if not promise.known:
                    promise.resolve(value)
            if not self.ready:
                return self._timers[0][0] if self._timers else FOREVER
            while self.ready:
                self.ready.popleft()()


class Gate:
    """Lets so many in at a time, the others in their order."""

    def __init__(self, kernel: Kernel, places: int) -> None:
        self._kernel = kernel
        self._free = places
        self._queue: Deque[Promise[bool]] = deque()

    def try_enter(self) -> bool:
        """Take a place if one is free. `leave` gives it back."""
        if not self._free:
            return False
        self._free -= 1
        return True

    async def enter(self, deadline: float) -> bool:
        """Wait for a place, to be given back by `leave`. False: there was none in time."""
        if self.try_enter():
            return True
        turn: Promise[bool] = Promise(self._kernel)
        self._queue.append(turn)
        self._kernel.at(deadline, turn, False)
        try:
            return await turn
        except Cancelled:
            if turn.known and turn.result():
                self.leave()
            turn.resolve(False)
            raise

    def leave(self) -> None:
        while self._queue:
            turn = self._queue.popleft()
            if not turn.known:
                turn.resolve(True)
                return
        self._free += 1
