"""The synchronous shell: a thread runs the engine, callers wait for what it gives them.

KeyboardInterrupt, or any exception from a signal handler or a green-thread timeout, can end a call at almost any line.
So whatever a call takes is taken inside a `try` that gives it back, and is returned from there directly.
"""

from __future__ import annotations

import atexit
import inspect
import sys
import threading
import weakref
from collections import deque
from contextlib import suppress
from types import TracebackType
from typing import (
    TYPE_CHECKING,
    Any,
    Callable,
    Coroutine,
    Deque,
    Generic,
    Iterator,
    List,
    Optional,
    Set,
    Type,
    TypeVar,
)

from . import clock, conveniences, operations as do, queue_admin
from .arguments import Duration, to_seconds
from .engine import Engine, Options
from .errors import Closed, DongtingError, OutcomeUnknown
from .kernel import FOREVER, Task, log
from .keys import KeyFile
from .listing import Listing
from .lock import Lock as LockCore
from .mirror import Callback
from .operations import Node, Request
from .partitions import Partitions, partitioned_add
from .poller import Poller
from .producer import Producer as ProducerCore
from .publisher import Publisher as PublisherCore
from .reader import Reader as ReaderCore
from .shell import (
    HURRY_S,
    BaseJob,
    BasePartitioned,
    BaseProducer,
    BaseWorker,
    Cursor,
    Endpoints,
    Guard,
    Position,
    Process,
    Progress,
    View,
    check_publishers,
    dressed,
    keeping,
    open_with,
    release_timeout,
    result_of,
)
from .sockets import Sockets
from .sync_mirror import Mirror as Mirror
from .take import Delivery
from .topic_listing import list_topics, producer_list, timer_list
from .topics import Message, Published, Topic
from .watch import Change, Watch as WatchCore
from .worker import BATCH_MAX, Worker as WorkerCore
from .writes import Write, Writes as WritesCore

if TYPE_CHECKING:
    from typing_extensions import Concatenate, ParamSpec

    P = ParamSpec("P")

T = TypeVar("T")
W = TypeVar("W", bound="BaseWatch[Any]")


class Runner(Process):
    """The thread of a store. What many threads ask for while it works leaves in one frame."""

    def __init__(self, endpoints: List[str], key_file: Optional[KeyFile], **options: Any) -> None:
        super().__init__()
        self._poller = Poller()
        self._sockets = Sockets(key_file, self._poller.add, self._poller.remove, self.post)
        self.engine = Engine(self._sockets, endpoints, now=clock.now(), **options)
        self._sockets.links = self.engine.links
        self._queue: Deque[Callable[[], None]] = deque()  # from other threads
        self._tasks: Set[Task[Any]] = set()  # that somebody waits for
        self._asleep = False
        self._closer: Optional[Task[None]] = None
        self._running = threading.Lock()  # held by the thread until its sockets are closed
        self._thread = threading.Thread(target=self._main, name="dongting", daemon=True)

    def start(self) -> None:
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
            task.fail(
                OutcomeUnknown(self.why) if self.why else Closed()
            )  # after a failure nobody knows what was under way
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
        self._asleep = True
        if not self._queue and not (self._closer and self._closer.known):
            for fd in self._poller.wait(clock.sleep_until(due)):
                self._sockets.look(fd)
        self._asleep = False

    def post(self, callback: Callable[[], None]) -> None:
        """Have the thread call this. Does nothing once the store has ended."""
        if not self.is_here():
            return
        try:
            self._queue.append(callback)
            if self._asleep:
                self._asleep = False
                self._poller.wake()
        except BaseException:
            self._poller.wake()
            raise

    def wait(self, work: Coroutine[Any, Any, T], undo: Optional[Callable[[T], None]] = None) -> T:
        """Have the thread do it, and wait for the result. If the wait is interrupted too late, `undo` gets the result."""
        task = Task(self.engine.kernel, work)
        done = threading.Lock()
        done.acquire()
        task.then(done.release)
        try:
            self._tasks.add(task)
            self.check()
            self.post(task.step)
            done.acquire()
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

    def _close(self) -> None:
        if self._closer is None:
            self._closer = self.engine.kernel.spawn(self.engine.close())

    def stop(self) -> None:
        """Close the engine, and wait for that unless this is its own thread. After an interruption the closing continues."""
        if self.has_forked():
            return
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
        if (
            greenlet is None or greenlet.getcurrent().parent is None
        ):  # a hub is never a main greenlet
            self.stop()
        elif self.is_here():
            atexit.register(self.stop)
            self.post(self._close)


def _doing(make: Callable[P, Request[T]]) -> Callable[Concatenate[Store, P], T]:
    def method(self: Store, /, *arguments: P.args, **named: P.kwargs) -> T:
        return self.run(make(*arguments, **named))

    return dressed(method, make)


def _listing(
    make: Callable[Concatenate[Engine, Options, P], Listing]
) -> Callable[Concatenate[Store, P], Nodes]:
    def list(self: Store, /, *arguments: P.args, **named: P.kwargs) -> Nodes:
        return Nodes(self, make(self._runner.engine, self._options, *arguments, **named))

    return dressed(list, make, 2)


def _reading(
    make: Callable[Concatenate[Engine, Options, P], ReaderCore]
) -> Callable[Concatenate[Store, P], Reader]:
    def read(self: Store, /, *arguments: P.args, **named: P.kwargs) -> Reader:
        return Reader(self, make(self._runner.engine, self._options, *arguments, **named))

    return dressed(read, make, 2)


def _calling(
    work: Callable[Concatenate[Engine, Options, P], Coroutine[Any, Any, T]]
) -> Callable[Concatenate[Store, P], T]:
    def method(self: Store, /, *arguments: P.args, **named: P.kwargs) -> T:
        return self._runner.wait(work(self._runner.engine, self._options, *arguments, **named))

    return dressed(method, work, 2)


def _working(
    make: Callable[Concatenate[Engine, Options, P], WorkerCore]
) -> Callable[Concatenate[Store, P], Worker]:
    def work(self: Store, /, *arguments: P.args, **named: P.kwargs) -> Worker:
        return Worker(self, make(self._runner.engine, self._options, *arguments, **named))

    return dressed(work, make, 2)


def _watching(
    make: Callable[Concatenate[Engine, P], WatchCore]
) -> Callable[Concatenate[Store, P], Watch]:
    def watch(self: Store, /, *arguments: P.args, **named: P.kwargs) -> Watch:
        async def begin() -> Watch:
            return Watch(self, make(self._runner.engine, *arguments, **named))

        return self._runner.wait(begin(), lambda made: made.close())

    return dressed(watch, make, 1)


def _locking(
    make: Callable[Concatenate[Engine, P], LockCore]
) -> Callable[Concatenate[Store, P], Lock]:
    def lock(self: Store, /, *arguments: P.args, **named: P.kwargs) -> Lock:
        return Lock(self, make(self._runner.engine, *arguments, **named))

    return dressed(lock, make, 1)


class Store(View):
    """A connection to a cluster, made by `connect`. Any number of threads may share it."""

    def __init__(self, runner: Runner, options: Options) -> None:
        super().__init__(options)
        self._runner = runner
        self._finalizer = weakref.finalize(self, runner.stop_unused)  # at exit, too

    def run(self, request: Request[T]) -> T:
        """Run a request that a function of `dongting.do` made, and return its result."""
        return self._runner.wait(self._runner.engine.do(request, self._options))

    def wait_lost(self, timeout: Duration = FOREVER, path: do.Path = "") -> bool:
        """Wait until keys written with owned=True are lost because their session has ended, as after a long outage.

        Returns True if that happened, so write the keys again, and False after `timeout` seconds. The store has one
        session for each group. Without `path`, the call reports any session that owns keys. With `path`, it reports
        only the session of the group that holds that path.
        """
        engine = self._runner.engine
        return self._runner.wait(
            engine.wait_lost(timeout, path), lambda lost: engine.keep_loss(lost, path)
        )

    def topic_list(self, path: do.Path = "") -> List[Topic]:
        """Return the topics at and below a path, also behind mount points, sorted by path."""
        return self._runner.wait(list_topics(self._runner.engine, self._options, do.to_path(path)))

    def mirror(
        self, path: do.Path, on_change: Callback = None, *, on_stale: Callback = None
    ) -> Mirror:
        """Keep a local, typed copy of a subtree. The call waits until it is loaded.

        on_change: called with the first value, and with the latest value after changes.
        on_stale: called with True when the mirror becomes stale, and with False when it has recovered.
        """
        return Mirror(self, path, on_change, on_stale)

    def watch_writes(self, path: do.Path = "", **options: Any) -> Writes:
        """Watch a path write by write. The options are those of `watch`."""

        async def begin() -> Writes:
            return Writes(self, WritesCore(self._runner.engine, path, **options))

        return self._runner.wait(begin(), lambda made: made.close())

    def publisher(self, path: do.Path) -> Publisher:
        """Make a publisher, which sends many messages to a topic in order without waiting for each."""
        return Publisher(self, PublisherCore(self._runner.engine, self._options, path))

    def producer(self, path: do.Path, name: do.Text) -> Producer:
        """Open a named producer of a topic. This fences the previous one with that name."""
        return self._producer([path], name)

    def _producer(self, paths: List[do.Path], name: do.Text) -> Producer:
        core = ProducerCore(self._runner.engine, self._options, paths, name)
        return Producer(self, self._runner.wait(core.open()))

    def partitioned(self, path: do.Path) -> Partitioned:
        """Open a partitioned topic. Raises NotFound if it does not exist."""
        opening = Partitions.open(self._runner.engine, self._options, path)
        return Partitioned(self, self._runner.wait(opening))

    def close(self) -> None:
        """Close the store's sessions and connections. This releases its locks and removes its owned keys.

        Workers are closed and publishers are flushed first. This call raises a publisher's error if no other call has.
        """
        self._runner.stop()
        self._finalizer.detach()
        check_publishers(self._runner.engine)

    def __enter__(self) -> Store:
        return self

    def __exit__(
        self,
        kind: Optional[Type[BaseException]],
        error: Optional[BaseException],
        trace: Optional[TracebackType],
    ) -> None:
        with keeping(error):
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
    delete = remove
    put_json = _doing(do.put_json)
    get_text = _calling(conveniences.get_text)
    get_json = _calling(conveniences.get_json)
    put_if_absent = _calling(conveniences.put_if_absent)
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
    topic_add = _doing(do.topic_add)
    topic_set = _doing(do.topic_set)
    topic_get = _doing(do.topic_get)
    topic_trim = _doing(do.topic_trim)
    topic_remove = _doing(do.topic_remove)
    publish = _doing(do.publish)
    publish_many = _doing(do.publish_many)
    publish_later = _doing(do.publish_later)
    topic_source = _doing(do.topic_source)
    timer_set = _doing(do.timer_set)
    timer_move = _doing(do.timer_move)
    timer_cancel = _doing(do.timer_cancel)
    timer_get = _doing(do.timer_get)
    producer_remove = _doing(do.producer_remove)
    timer_list = _calling(timer_list)
    producer_list = _calling(producer_list)
    partitioned_add = _calling(partitioned_add)
    position_set = _doing(do.position_set)
    position_remove = _doing(do.position_remove)
    queue_add = _calling(queue_admin.queue_add)
    queue_set = _calling(queue_admin.queue_set)
    queue_get = _calling(queue_admin.queue_get)
    queue_seek = _calling(queue_admin.queue_seek)
    queue_remove = _calling(queue_admin.queue_remove)
    job_list = _calling(queue_admin.job_list)
    job_read = _calling(queue_admin.job_read)
    redrive = _calling(queue_admin.redrive)
    discard = _calling(queue_admin.discard)
    ack = _doing(do.ack)
    work = _working(WorkerCore)
    read = _reading(ReaderCore)
    list = _listing(Listing)
    watch = _watching(WatchCore)
    lock = _locking(LockCore)


class Nodes:
    """The iterator that `Store.list` returns. After an error or an interruption it continues where it stopped."""

    def __init__(self, store: Store, core: Listing) -> None:
        self._store = store
        self._core = core

    def __iter__(self) -> Nodes:
        return self

    def __next__(self) -> Node:
        return self._store._runner.take(self._core.nodes, self._core.fill)

    def close(self) -> None:
        self._core.close()


class Reader(Cursor):
    """The iterator that `Store.read` returns. After an error or a cancelled wait it continues where it stopped."""

    def __init__(self, store: Store, core: ReaderCore) -> None:
        super().__init__(core)
        self._store = store

    def next(self, timeout: Duration = FOREVER) -> Optional[Message]:
        """Return the next message, or None if none arrives within `timeout` seconds or the reader has `ended`."""
        deadline = clock.now() + to_seconds("timeout", timeout)
        try:
            return self._store._runner.take(self._core.messages, lambda: self._core.fill(deadline))
        except StopIteration:
            return None

    def __iter__(self) -> Reader:
        return self

    def __next__(self) -> Message:
        return self._store._runner.take(self._core.messages, self._core.fill)

    def close(self) -> None:
        """End the iteration, also for a caller that is waiting for a message."""
        self._store._runner.clean_up(self._core.close)

    def __enter__(self) -> Reader:
        """Find the start now. Without `with`, the first wait for a message does that."""
        self._store._runner.wait(self._core.begin())
        return self

    def __exit__(
        self,
        kind: Optional[Type[BaseException]],
        error: Optional[BaseException],
        trace: Optional[TracebackType],
    ) -> None:
        self.close()


class Publisher(Progress):
    """Sends messages in order. It stops at the first failure, and every later call reports it."""

    def __init__(self, store: Store, core: PublisherCore) -> None:
        super().__init__(core)
        self._store = store

    def publish(
        self, value: Optional[do.Text], *, key: Optional[do.Text] = None, headers: do.Headers = ()
    ) -> None:
        """Queue a message. This waits only while about 2 MiB are unacknowledged."""
        runner, fields = self._store._runner, self._core.to_fields(value, key, headers)
        runner.check()
        while not self._core.add(fields):
            runner.wait(self._core.space())
        if not self._core.sending:
            runner.post(self._core.start)

    def flush(self) -> None:
        """Wait until the messages queued so far are acknowledged."""
        if self._core.has_pending():
            self._store._runner.wait(self._core.drain())
        self._core.check()

    def close(self) -> None:
        """Accept no more messages, and flush."""
        self._core.closed = True
        self.flush()

    def __enter__(self) -> Publisher:
        return self

    def __exit__(
        self,
        kind: Optional[Type[BaseException]],
        error: Optional[BaseException],
        trace: Optional[TracebackType],
    ) -> None:
        self._core.closed = True
        if error is None or isinstance(error, Exception):  # Ctrl-C and cancellations do not wait
            with keeping(error):
                self.flush()


class Producer(BaseProducer):
    """Publishes each message once, even across restarts of the program. Continue from `sequence` or `checkpoint`."""

    def __init__(self, store: Store, core: ProducerCore) -> None:
        super().__init__(core)
        self._store = store

    def publish(self, messages: do.Messages, checkpoint: Optional[do.Text] = None) -> Optional[int]:
        """Publish a batch and store the checkpoint. Returns the first offset, or None with several partitions.

        If the call fails or is cancelled after a message may have been published, later calls raise OutcomeUnknown.
        A call without a checkpoint erases the previous one. An empty batch is refused, so it cannot advance it.
        """
        sending = self._core.publish(do.to_batch(messages), checkpoint)
        return self._store._runner.wait(sending, self._core.undo)


class Partitioned(BasePartitioned):
    """A partitioned topic. Messages with the same key go to the same partition."""

    def __init__(self, store: Store, core: Partitions) -> None:
        super().__init__(core)
        self._store = store

    def publish(
        self, value: Optional[do.Text], *, key: Optional[do.Text] = None, headers: do.Headers = ()
    ) -> Published:
        """Append a message, and return its partition and offset."""
        batch = [do.to_fields(value, key, headers)]
        (published,) = self._store._runner.wait(self._core.publish(batch))
        return published

    def publish_many(self, messages: do.Messages) -> List[Published]:
        """Append several messages, atomically within each partition. PartlyPublished says which ones have failed."""
        return self._store._runner.wait(self._core.publish(do.to_batch(messages)))

    def producer_remove(self, name: do.Text) -> None:
        """Make all partitions forget a producer. Repeat the call after a failure. Raises NotFound if none had it."""
        self._store._runner.wait(self._core.producer_remove(name))

    def producer(self, name: do.Text) -> Producer:
        """Open a named producer for all partitions. After a restart, it must get the same messages in the same order."""
        return self._store._producer([*self.paths], name)

    def queue_add(self, consumer: do.Text, **settings: Any) -> bool:
        """Call `Store.queue_add` for each partition, and return whether any queue is new."""
        return self._store._runner.wait(self._core.queue_add(consumer, settings))

    def work(self, consumer: do.Text, **options: Any) -> Worker:
        """Iterate over the jobs of all partitions in turn. The options are those of `Store.work`."""
        return Worker(self._store, self._core.work(consumer, options))


class Job(BaseJob):
    """One attempt at a message. Its methods raise NotHeld if the worker has lost it, or if it is settled already.

    Unless it is settled by then, leaving `with job:` acknowledges it, or fails it with the exception as reason.
    It also fails if its `do.ack` was not applied. It is released if the store had no room for its results.
    """

    def __init__(self, worker: Worker, delivery: Delivery) -> None:
        super().__init__(delivery)
        self._worker = worker
        self._store = worker._store

    def ack(self) -> None:
        """Finish the job. In a transaction, use `do.ack(job)`."""
        self._store.run(do.ack(self))

    def fail(self, reason: Optional[do.Reason] = None, *, delay: Optional[Duration] = None) -> None:
        """Retry the job after `delay` seconds or the queue's backoff. After its last attempt, it is a dead letter."""
        self._store.run(do.settling([self._claim], do.FAIL, delay, reason))

    def reject(self, reason: Optional[do.Reason] = None) -> None:
        """Make the job a dead letter now."""
        self._store.run(do.settling([self._claim], do.REJECT, None, reason))

    def release(self, *, delay: Optional[Duration] = None) -> None:
        """Give the job back without counting this attempt. It is available again after `delay` seconds."""
        self._store.run(do.settling([self._claim], do.RELEASE, delay))

    def extend(self) -> None:
        """Confirm that the job is still held, and restart its lease and its job timeout."""
        self._store._runner.wait(self._take.extend_job(self._claim))

    def __enter__(self) -> Job:
        return self

    def __exit__(
        self,
        kind: Optional[Type[BaseException]],
        error: Optional[BaseException],
        trace: Optional[TracebackType],
    ) -> None:
        if not self.settled:
            with keeping(error):
                self._store._runner.wait(self._conclude(error, self._store._options))


class Worker(BaseWorker):
    """The jobs that `Store.work` yields. Leaving a loop over them closes the worker."""

    def __init__(self, store: Store, core: WorkerCore) -> None:
        super().__init__(core, store._runner.post)
        self._store = store

    def _next(self, count: int, timeout: Duration = FOREVER) -> List[Job]:
        jobs = self._store._runner.wait(self._core.next(count, timeout), self._core.undo)
        return [Job(self, job) for job in jobs]

    def next(self, timeout: Duration = FOREVER) -> Optional[Job]:
        """Return the next job, or None if the queue has none for `timeout` seconds or the worker has `ended`."""
        jobs = self._next(1, timeout)
        return jobs[0] if jobs else None

    def __iter__(self) -> Iterator[Job]:
        try:
            while job := self.next():
                yield job
        finally:
            self._abandon()

    def batches(self) -> Iterator[List[Job]]:
        """Iterate over lists of up to `batch` jobs. `store.ack` and `do.ack` accept such a list."""
        try:
            while jobs := self._next(BATCH_MAX):
                yield jobs
        finally:
            self._abandon()

    def close(self) -> None:
        """Stop, fail the jobs that you have not settled, and release those that you have not been given."""
        self.__exit__(None, None, None)

    def __enter__(self) -> Worker:
        return self

    def __exit__(
        self,
        kind: Optional[Type[BaseException]],
        error: Optional[BaseException],
        trace: Optional[TracebackType],
    ) -> None:
        runner, timeout = self._store._runner, release_timeout(self._store._options, error)
        try:
            with suppress(Closed):
                runner.wait(self._core.close(timeout, error))
        finally:
            self._abandon()


class BaseWatch(Position, Generic[T]):
    def __init__(self, store: Store, core: WatchCore) -> None:
        super().__init__(core)
        self._store = store
        self._items: Deque[T] = core.changes
        weakref.finalize(self, store._runner.post, core.close)  # nobody can read it any more

    def next(self, timeout: Duration = FOREVER) -> Optional[T]:
        """Return the next change, or None if none arrives within `timeout` seconds or the watch is closed."""
        deadline = clock.now() + to_seconds("timeout", timeout)
        try:
            return self._store._runner.take(self._items, lambda: self._core.wait(deadline))
        except StopIteration:
            return None

    def __iter__(self) -> Iterator[T]:
        return self

    def __next__(self) -> T:
        return self._store._runner.take(self._items, lambda: self._core.wait(FOREVER))

    def close(self) -> None:
        self._store._runner.post(self._core.close)

    def __enter__(self: W) -> W:
        """Wait until a node serves the watch, so that it reports every later write. On failure the watch is closed."""
        try:
            self._store._runner.wait(self._core.begun(self._store._options.timeout))
            return self
        except BaseException:
            self.close()
            raise

    def __exit__(
        self,
        kind: Optional[Type[BaseException]],
        error: Optional[BaseException],
        trace: Optional[TracebackType],
    ) -> None:
        self.close()


class Watch(BaseWatch[Change]):
    """An iterator of changes. It resumes at another node after a failure. `close`, or leaving its `with`, ends it."""


class Writes(BaseWatch[Write]):
    """A watch whose items are whole writes."""


class Lock(Guard):
    """A lock. Two lock objects for one path exclude each other, even within one program."""

    def __init__(self, store: Store, core: LockCore) -> None:
        super().__init__(core, store._runner)
        self._store = store

    def acquire(self, timeout: Duration = FOREVER, *, blocking: bool = True) -> bool:
        """Wait up to `timeout` seconds for the lock, and return whether it was acquired. 0 or blocking=False does not wait."""
        return self._store._runner.wait(self._core.acquire(timeout, blocking), self._give_back)

    def release(self) -> None:
        """Release the lock, waiting for the cluster up to the store's timeout. Raises Fenced if it was already lost."""
        token = self._core.token
        try:
            self._store._runner.wait(self._core.release(self._store._options.timeout))
        except BaseException:
            self._store._runner.clean_up(lambda: self._core.abandon(token))
            raise

    def wait_lost(self, timeout: Duration = FOREVER) -> Optional[str]:
        """Wait until the lock is lost, and return the reason. Returns None after `timeout` seconds."""
        return self._store._runner.wait(self._core.wait_lost(timeout))

    @property
    def guarded(self) -> Store:
        """A view of the store whose writes raise Fenced once this lock is no longer held."""
        return self._store.using(guards=[self])

    def __enter__(self) -> Lock:
        async def enter() -> Lock:
            await self._core.acquire()
            return self

        return self._store._runner.wait(enter(), self._give_back)

    def __exit__(
        self,
        kind: Optional[Type[BaseException]],
        error: Optional[BaseException],
        trace: Optional[TracebackType],
    ) -> None:
        token = self._core.token
        try:  # not through `release`: an interruption on the way there would leave the lock held
            if self._process.is_here():
                self._store._runner.wait(
                    self._core.release(release_timeout(self._store._options, error))
                )
        except DongtingError:
            if error is None:
                raise
        except BaseException:
            self._store._runner.clean_up(lambda: self._core.abandon(token))
            raise


def connect(
    endpoints: Endpoints = None,
    *,
    key: Optional[str] = None,
    timeout: Duration = 10.0,
    connect_timeout: Duration = 5.0,
    session_ttl: Duration = 30.0,
    group: int = 0,
    name: str = "python",
) -> Store:
    """Open a store, and wait until a node answers.

    endpoints: HOST:PORT of one or more nodes, as a list or separated by commas. The other nodes are discovered.
    key: the path of a client key file from `dtctl key new`, for a cluster that encrypts its connections.
    timeout: seconds for each call.
    connect_timeout: seconds to wait for the first node to answer.
    session_ttl: owned keys are removed this many seconds after the store's last contact with the cluster.
    group: the Raft group in which paths start; 0 means the node's first group.
    name: the client's name in the logs of nodes.
    """
    options, connect_timeout = Options(to_seconds("timeout", timeout)), to_seconds(
        "connect_timeout", connect_timeout
    )
    runner = Runner(*open_with(endpoints, key), group=group, session_ttl=session_ttl, name=name)
    try:
        runner.start()
        runner.wait(runner.engine.connect(connect_timeout))
        return Store(runner, options)
    except BaseException:
        runner.stop()
        raise
