"""The synchronous shell: a thread runs the engine, callers wait for what it gives them."""

from __future__ import annotations

import os
import select
import threading
import time
import weakref
from collections import deque
from types import TracebackType
from typing import TYPE_CHECKING, Any, Callable, Coroutine, Deque, Iterator, List, Optional, Set, Type, TypeVar

from . import operations as do
from .engine import Engine, Options
from .errors import Closed, DongtingError, OutcomeUnknown
from .kernel import FOREVER, Task, log
from .keys import Key
from .listing import Listing
from .lock import Lock as LockCore
from .operations import Node, Request
from .shell import Endpoints, Guard, Position, Process, View, dressed, open_with, result_of
from .sockets import Sockets
from .watch import Change, Watch as WatchCore

if TYPE_CHECKING:
    from typing_extensions import Concatenate, ParamSpec

    P = ParamSpec("P")

T = TypeVar("T")


class Bell:
    """Wakes a thread that waits for descriptors. Closed only when nobody is left who might ring it."""

    def __init__(self) -> None:
        self.fd, self._ring = os.pipe()
        os.set_blocking(self._ring, False)

    def ring(self) -> None:
        try:
            os.write(self._ring, b"!")
        except BlockingIOError:  # it has been rung often enough
            pass

    def hush(self) -> None:
        os.read(self.fd, 4096)

    def __del__(self) -> None:
        for fd in vars(self).values():  # none, if there were too many
            os.close(fd)


class Runner(Process):
    """The thread of a store. What many threads ask for while it works leaves in one frame."""

    def __init__(self, endpoints: List[str], key: Optional[Key], **options: Any) -> None:
        super().__init__()
        self._poll = select.poll()
        self._sockets = Sockets(key, lambda fd: self._poll.register(fd, select.POLLIN), self._poll.unregister)
        self.engine = Engine(self._sockets, endpoints, now=time.monotonic(), **options)
        self._sockets.links = self.engine.links
        self._queue: Deque[Callable[[], None]] = deque()  # from other threads
        self._tasks: Set[Task[Any]] = set()               # that somebody waits for
        self._asleep = False
        self._bell = Bell()
        self._poll.register(self._bell.fd, select.POLLIN)
        self._closing = False
        self._thread = threading.Thread(target=self._main, name="dongting", daemon=True)
        self._thread.start()

    def _main(self) -> None:
        end: DongtingError = Closed()
        try:
            while not self._closing:
                self._turn()
        except Exception as error:
            log.exception("a store has failed")
            self.why = f"the store has failed: {error!r}"
            end = OutcomeUnknown(self.why)  # nobody knows what was under way
        self.ended = True  # from here on nobody begins to wait
        for task in list(self._tasks):
            task.fail(end)
        self.engine.kernel.run(time.monotonic())
        self._sockets.end()

    def _turn(self) -> None:
        while self._queue:
            self.engine.kernel.ready.append(self._queue.popleft())
        self._sockets.pump()  # first: after a pause answers may be there, and their time limits over
        due = self.engine.run(time.monotonic())
        if self._sockets.pump():
            return
        self._asleep = True
        if not self._queue and not self._closing:
            wait = min(max(0.0, due - time.monotonic()), 3600.0)
            for fd, _ in self._poll.poll(wait * 1000 + 0.999):
                if fd == self._bell.fd:
                    self._bell.hush()
                else:
                    self._sockets.look(fd)
        self._asleep = False

    def post(self, callback: Callable[[], None]) -> None:
        """Have the thread call this."""
        self._queue.append(callback)
        if self._asleep:
            self._asleep = False
            self._bell.ring()

    def wait(self, work: Coroutine[Any, Any, T]) -> T:
        """Have the thread do it, and wait for the result."""
        task = Task(self.engine.kernel, work)
        done = threading.Lock()
        done.acquire()
        task.then(done.release)
        self._tasks.add(task)
        try:
            self.check()
            self.post(task.step)
            done.acquire()
        except BaseException:  # Ctrl-C, or the store is closed
            work.close() if not self.is_here() else self.post(task.cancel)
            raise
        finally:
            self._tasks.discard(task)
        return result_of(task)

    def stop(self) -> None:
        """Close the engine, and wait for that unless this is its own thread."""
        if not self.is_here():
            return

        def end() -> None:
            self._closing = True
        task = Task(self.engine.kernel, self.engine.close())
        task.then(end)
        self.post(task.step)
        if threading.current_thread() is not self._thread:
            self._thread.join()


def _doing(make: Callable[P, Request[T]]) -> Callable[Concatenate[Store, P], T]:
    def method(self: Store, /, *arguments: P.args, **named: P.kwargs) -> T:
        return self.run(make(*arguments, **named))
    return dressed(method, make)


def _listing(make: Callable[Concatenate[Engine, Options, P], Listing]) -> Callable[Concatenate[Store, P], Iterator[Node]]:
    def list(self: Store, /, *arguments: P.args, **named: P.kwargs) -> Iterator[Node]:
        listing = make(self._runner.engine, self._options, *arguments, **named)
        while True:
            nodes = self._runner.wait(listing.take())
            yield from nodes
            if not nodes:
                return
    return dressed(list, make, 2)


def _watching(make: Callable[Concatenate[Engine, P], WatchCore]) -> Callable[Concatenate[Store, P], Watch]:
    def watch(self: Store, /, *arguments: P.args, **named: P.kwargs) -> Watch:
        async def begin() -> WatchCore:
            return make(self._runner.engine, *arguments, **named)
        return Watch(self, self._runner.wait(begin()))
    return dressed(watch, make, 1)


def _locking(make: Callable[Concatenate[Engine, P], LockCore]) -> Callable[Concatenate[Store, P], Lock]:
    def lock(self: Store, /, *arguments: P.args, **named: P.kwargs) -> Lock:
        return Lock(self, make(self._runner.engine, *arguments, **named))
    return dressed(lock, make, 1)


class Store(View):
    """A store, for any number of threads. Made by `connect`."""

    def __init__(self, runner: Runner, options: Options) -> None:
        super().__init__(options)
        self._runner = runner
        self._finalizer = weakref.finalize(self, runner.stop)  # at exit, too

    def run(self, request: Request[T]) -> T:
        """Carry out what a function of `dongting.do` made."""
        return self._runner.wait(self._runner.engine.do(request, self._options))

    def wait_lost(self, timeout: float = FOREVER, path: do.Text = "") -> bool:
        """Wait until the session has ended that owns what was put with owned=True, as after a long cut: put it again.

        False: it goes on, after so many seconds. path: any of what is owned, if it lives in another group.
        """
        return self._runner.wait(self._runner.engine.wait_lost(timeout, path))

    def close(self) -> None:
        """End the session, with the locks and nodes it owns, and all connections."""
        self._finalizer()

    def __enter__(self) -> Store:
        return self

    def __exit__(self, kind: Optional[Type[BaseException]], error: Optional[BaseException],
                 trace: Optional[TracebackType]) -> None:
        self.close()

    ping = _doing(do.ping)
    status = _doing(do.status)
    get = _doing(do.get)
    node = _doing(do.node)
    exists = _doing(do.exists)
    count = _doing(do.count)
    get_many = _doing(do.get_many)
    put = _doing(do.put)
    put_next = _doing(do.put_next)
    swap = _doing(do.swap)
    compare_and_set = _doing(do.compare_and_set)
    increment = _doing(do.increment)
    remove = _doing(do.remove)
    mkdir = _doing(do.mkdir)
    move = _doing(do.move)
    touch = _doing(do.touch)
    put_many = _doing(do.put_many)
    remove_many = _doing(do.remove_many)
    remove_range = _doing(do.remove_range)
    forget = _doing(do.forget)
    open_session = _doing(do.open_session)
    keep_session = _doing(do.keep_session)
    close_session = _doing(do.close_session)
    session_info = _doing(do.session_info)
    transaction = _doing(do.transaction)
    holder = _doing(do.holder)
    command = _doing(do.command)
    query = _doing(do.query)
    list = _listing(Listing)
    watch = _watching(WatchCore)
    lock = _locking(LockCore)


class Watch(Position):
    """An iterator of changes. It goes on by itself at other nodes; `close`, or leaving its `with`, ends it."""

    def __init__(self, store: Store, core: WatchCore) -> None:
        super().__init__(core)
        self._store = store

    def next(self, timeout: float = FOREVER) -> Optional[Change]:
        """The next change; None: there was none in so many seconds, or the watch is closed."""
        if not self._changes:
            self._changes.extend(self._store._runner.wait(self._core.take(timeout)))
        return self._changes.popleft() if self._changes else None

    def __iter__(self) -> Iterator[Change]:
        return self

    def __next__(self) -> Change:
        change = self.next()
        if change is None:
            raise StopIteration
        return change

    def close(self) -> None:
        if self._store._runner.is_here():
            self._store._runner.post(self._core.close)

    def __enter__(self) -> Watch:
        """Wait until a node serves it: every write from here on will be told."""
        self._store._runner.wait(self._core.begun())
        return self

    def __exit__(self, kind: Optional[Type[BaseException]], error: Optional[BaseException],
                 trace: Optional[TracebackType]) -> None:
        self.close()


class Lock(Guard):
    """A lock of its own: two objects of one path exclude each other, also in one program."""

    def __init__(self, store: Store, core: LockCore) -> None:
        super().__init__(core, store._runner)
        self._store = store

    def acquire(self, timeout: float = FOREVER) -> bool:
        """Wait for it, so many seconds at most; 0: only if it is free. False: it was not had in time."""
        return self._store._runner.wait(self._core.acquire(timeout))

    def release(self) -> None:
        """Give it up. Fenced: it was lost before."""
        self._store._runner.wait(self._core.release())

    def wait_lost(self, timeout: float = FOREVER) -> Optional[str]:
        """Wait until it is lost, and say why. None: it was not, in so many seconds."""
        return self._store._runner.wait(self._core.wait_lost(timeout))

    @property
    def guarded(self) -> Store:
        """The store, whose writes are refused (Fenced) once the lock has passed on."""
        return self._store.using(guards=[self])

    def __enter__(self) -> Lock:
        self.acquire()
        return self

    def __exit__(self, kind: Optional[Type[BaseException]], error: Optional[BaseException],
                 trace: Optional[TracebackType]) -> None:
        if self._process.is_here():
            try:
                self.release()
            except DongtingError:
                if error is None:
                    raise


def connect(endpoints: Endpoints = None, *, key: Optional[str] = None, timeout: float = 10.0, connect_timeout: float = 5.0,
            session_ttl: float = 30.0, group: int = 0, name: str = "python") -> Store:
    """Open a store and wait until a node answers.

    endpoints: HOST:PORT of one node or more, as a list or with commas; the others are learned. key: a file of
    `dtctl key new`, for nodes that encrypt. timeout: seconds for each call. session_ttl: what this program owns goes so
    many seconds after it was last heard of. group: the raft group to begin at; 0: the node's first. name: for nodes' logs.
    """
    addresses, secret = open_with(endpoints, key)
    runner = Runner(addresses, secret, group=group, session_ttl=session_ttl, name=name)
    store = Store(runner, Options(timeout=timeout))
    try:
        runner.wait(runner.engine.connect(connect_timeout))
    except BaseException:
        store.close()
        raise
    return store
