"""The client for asyncio. It has the same calls as `dongting`, as coroutines, and runs in the event loop.

    async with dongting.aio.connect("127.0.0.1:9332") as store:
        await store.put("a", "1")
"""

# scripts/make-clients makes sync.py from this file. There, a signal can end a call at almost any line (sync_runner.py).
# So return what a call has taken directly from the runner, and give it back on an Interruption.

from __future__ import annotations

import weakref
from contextlib import suppress
from typing import (
    TYPE_CHECKING,
    Any,
    AsyncIterator,
    Callable,
    Coroutine,
    Deque,
    Generator,
    Generic,
    List,
    Optional,
    TypeVar,
)

from . import (
    clock,
    conveniences,
    counting,
    loop_signals,
    operations as do,
    past,
    queue_admin,
    shell,
)
from .aio_mirror import Mirror as Mirror
from .aio_runner import Interruption, Runner as Runner
from .arguments import Duration, to_seconds
from .engine import Engine, Options
from .errors import Closed, DongtingError
from .kernel import FOREVER
from .listing import Listing
from .lock import Lock as LockCore
from .mirror import Callback
from .operations import Node, Request
from .partitions import Partitions, partitioned_add
from .pool import GRACE_S, Pool
from .producer import Producer as ProducerCore
from .publisher import Publisher as PublisherCore
from .reader import Reader as ReaderCore
from .shell import Endpoints, Error, Kind, Trace, dressed, keeping, open_with, release_timeout
from .shutdown import on_shutdown
from .take import Delivery
from .topic_listing import list_topics, producer_list, timer_list
from .topics import Message, Published, Topic
from .typed import mark_secret, put_typed
from .watch import Change, Watch as WatchCore
from .worker import BATCH_MAX, Worker as WorkerCore, work_by_priority
from .writes import Write, Writes as WritesCore

if TYPE_CHECKING:
    from typing_extensions import Concatenate, ParamSpec

    P = ParamSpec("P")

C = TypeVar("C")
T = TypeVar("T")
W = TypeVar("W", bound="BaseWatch[Any]")


def _doing(
    make: Callable[P, Request[T]]
) -> Callable[Concatenate[Store, P], Coroutine[Any, Any, T]]:
    async def method(self: Store, /, *arguments: P.args, **named: P.kwargs) -> T:
        return await self.run(make(*arguments, **named))

    return dressed(method, make)


def _calling(
    work: Callable[Concatenate[Engine, Options, P], Coroutine[Any, Any, T]]
) -> Callable[Concatenate[Store, P], Coroutine[Any, Any, T]]:
    async def method(self: Store, /, *arguments: P.args, **named: P.kwargs) -> T:
        return await self._runner.wait(
            work(self._runner.engine, self._options, *arguments, **named)
        )

    return dressed(method, work, 2)


def _making(
    name: str,
    make: Callable[Concatenate[Engine, Options, P], C],
    kind: Callable[[], Callable[[Store, C], T]],  # a function, because the class is defined later
) -> Callable[Concatenate[Store, P], T]:
    def method(self: Store, /, *arguments: P.args, **named: P.kwargs) -> T:
        return kind()(self, make(self._runner.engine, self._options, *arguments, **named))

    method.__name__ = name
    return dressed(method, make, 2)


def _watching(
    make: Callable[Concatenate[Engine, P], WatchCore]
) -> Callable[Concatenate[Store, P], Watch]:
    def watch(self: Store, /, *arguments: P.args, **named: P.kwargs) -> Watch:
        return self._runner.begin(
            lambda: Watch(self, make(self._runner.engine, *arguments, **named))
        )._started()

    return dressed(watch, make, 1)


def _locking(
    make: Callable[Concatenate[Engine, P], LockCore]
) -> Callable[Concatenate[Store, P], Lock]:
    def lock(self: Store, /, *arguments: P.args, **named: P.kwargs) -> Lock:
        return Lock(self, make(self._runner.engine, *arguments, **named))

    return dressed(lock, make, 1)


class Store(shell.View):
    """A connection to a cluster, made by `connect`. The tasks of one event loop may share it."""

    def __init__(self, runner: Runner, options: Options) -> None:
        super().__init__(options)
        self._runner = runner

    async def run(self, request: Request[T]) -> T:
        """Run a request that a function of `dongting.do` made, and return its result."""
        return await self._runner.wait(self._runner.engine.do(request, self._options))

    async def wait_lost(self, timeout: Duration = FOREVER, path: do.Path = "") -> bool:
        """Wait until keys written with owned=True are lost because their session has ended, as after a long outage.

        Returns True if that happened, so write the keys again, and False after `timeout` seconds. The store has one
        session for each group. Without `path`, the call reports any session that owns keys. With `path`, it reports
        only the session of the group that holds that path.
        """
        engine = self._runner.engine
        return await self._runner.wait(
            engine.wait_lost(timeout, path), lambda lost: engine.keep_loss(lost, path)
        )

    async def topic_list(self, path: do.Path = "") -> List[Topic]:
        """Return the topics at and below a path, also behind mount points, sorted by path."""
        return await self._runner.wait(
            list_topics(self._runner.engine, self._options, do.to_path(path))
        )

    def mirror(
        self, path: do.Path, on_change: Callback = None, *, on_stale: Callback = None
    ) -> Mirror:
        """Keep a local, typed copy of a subtree. Use `async with` or `await` to load it.

        on_change: called with the first value, and with the latest value after changes.
        on_stale: called with True when the mirror becomes stale, and with False when it has recovered.
        """
        return Mirror(self, path, on_change, on_stale)

    def watch_writes(self, path: do.Path = "", **options: Any) -> Writes:
        """Watch a path write by write. The options are those of `watch`."""
        return self._runner.begin(
            lambda: Writes(self, WritesCore(self._runner.engine, path, **options))
        )._started()

    def publisher(self, path: do.Path) -> Publisher:
        """Make a publisher, which sends many messages to a topic in order without waiting for each."""
        return Publisher(self, PublisherCore(self._runner.engine, self._options, path))

    async def producer(self, path: do.Path, name: do.Text) -> Producer:
        """Open a named producer of a topic. This fences the previous one with that name."""
        return await self._producer([path], name)

    async def _producer(self, paths: List[do.Path], name: do.Text) -> Producer:
        core = ProducerCore(self._runner.engine, self._options, paths, name)
        return Producer(self, await self._runner.wait(core.open()))

    async def partitioned(self, path: do.Path) -> Partitioned:
        """Open a partitioned topic. Raises NotFound if it does not exist."""
        opening = Partitions.open(self._runner.engine, self._options, path)
        return Partitioned(self, await self._runner.wait(opening))

    async def close(self) -> None:
        """Close the store's sessions and connections. This releases its locks and removes its owned keys.

        Workers are closed and publishers are flushed first. This call raises a publisher's error if no other call has.
        The rest takes a second at most. A cancellation is raised only afterwards.
        """
        await self._runner.stop()
        loop_signals.restore()
        shell.check_publishers(self._runner.engine)

    async def __aenter__(self) -> Store:
        return self

    async def __aexit__(self, kind: Kind, error: Error, trace: Trace) -> None:
        with keeping(error):
            await self.close()

    ping = _doing(do.ping)
    status = _doing(do.status)
    get = _doing(do.get)
    node = _doing(do.node)
    exists = _doing(do.exists)
    count = _calling(counting.count)
    log = _calling(past.log)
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
    put_typed = _calling(put_typed)
    mark_secret = _calling(mark_secret)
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
    job_cancel = _calling(queue_admin.job_cancel)
    redrive = _calling(queue_admin.redrive)
    discard = _calling(queue_admin.discard)
    ack = _doing(do.ack)
    work = _making("work", WorkerCore, lambda: Worker)
    work_by_priority = _making("work_by_priority", work_by_priority, lambda: Worker)
    read = _making("read", ReaderCore, lambda: Reader)
    list = _making("list", Listing, lambda: Nodes)
    watch = _watching(WatchCore)
    lock = _locking(LockCore)


class Nodes(shell.Handle[Store, Listing]):
    """The iterator that `Store.list` returns. After an error or a cancellation it continues where it stopped."""

    def __aiter__(self) -> Nodes:
        return self

    async def __anext__(self) -> Node:
        return await self._store._runner.take(self._core.nodes, self._core.fill)

    async def aclose(self) -> None:
        self._core.close()


class Reader(shell.Cursor[Store]):
    """The iterator that `Store.read` returns. After an error or a cancelled wait it continues where it stopped."""

    def __init__(self, store: Store, core: ReaderCore) -> None:
        super().__init__(store, core)
        self._start = shell.Start()
        if core.is_from_now:
            self._start = store._runner.start_now(self.__aenter__)

    async def next(self, timeout: Duration = FOREVER) -> Optional[Message]:
        """Return the next message, or None if none arrives within `timeout` seconds or the reader has `ended`."""
        self._start.check()
        deadline = clock.now() + to_seconds("timeout", timeout)
        try:
            return await self._store._runner.take(
                self._core.messages, lambda: self._core.fill(deadline)
            )
        except StopAsyncIteration:
            return None

    def __aiter__(self) -> Reader:
        return self

    async def __anext__(self) -> Message:
        self._start.check()
        return await self._store._runner.take(self._core.messages, self._core.fill)

    def close(self) -> None:
        """End the iteration, also for a caller that is waiting for a message."""
        self._store._runner.clean_up(self._core.close)

    async def __aenter__(self) -> Reader:
        """Find the start now."""
        self._start.is_awaited = True
        await self._store._runner.wait(self._core.begin())
        return self

    def __await__(self) -> Generator[Any, None, Reader]:
        return self.__aenter__().__await__()

    async def __aexit__(self, kind: Kind, error: Error, trace: Trace) -> None:
        self.close()


class Publisher(shell.Progress[Store]):
    """Sends messages in order. It stops at the first failure, and every later call reports it."""

    async def publish(
        self, value: Optional[do.Text], *, key: Optional[do.Text] = None, headers: do.Headers = ()
    ) -> None:
        """Queue a message. This waits only while about 2 MiB are unacknowledged."""
        runner, fields = self._store._runner, self._core.to_fields(value, key, headers)
        runner.check()
        while not self._core.add(fields):
            await runner.wait(self._core.space())
        if not self._core.sending:
            runner.post(self._core.start)

    async def flush(self) -> None:
        """Wait until the messages queued so far are acknowledged."""
        if self._core.has_pending():
            await self._store._runner.wait(self._core.drain())
        self._core.check()

    async def close(self) -> None:
        """Accept no more messages, and flush."""
        self._core.closed = True
        await self.flush()

    async def __aenter__(self) -> Publisher:
        return self

    async def __aexit__(self, kind: Kind, error: Error, trace: Trace) -> None:
        self._core.closed = True
        if error is None or isinstance(error, Exception):  # Ctrl-C and cancellations do not wait
            with keeping(error):
                await self.flush()


class Producer(shell.BaseProducer[Store]):
    """Publishes each message once, even across restarts of the program. Continue from `sequence` or `checkpoint`."""

    async def publish(
        self, messages: do.Messages, checkpoint: Optional[do.Text] = None
    ) -> Optional[int]:
        """Publish a batch and store the checkpoint. Returns the first offset, or None with several partitions.

        If the call fails or is cancelled after a message may have been published, later calls raise OutcomeUnknown.
        A call without a checkpoint erases the previous one. An empty batch is refused, so it cannot advance it.
        """
        sending = self._core.publish(do.to_batch(messages), checkpoint)
        return await self._store._runner.wait(sending, self._core.undo)


class Partitioned(shell.BasePartitioned[Store]):
    """A partitioned topic. Messages with the same key go to the same partition."""

    async def publish(
        self, value: Optional[do.Text], *, key: Optional[do.Text] = None, headers: do.Headers = ()
    ) -> Published:
        """Append a message, and return its partition and offset."""
        batch = [do.to_fields(value, key, headers)]
        (published,) = await self._store._runner.wait(self._core.publish(batch))
        return published

    async def publish_many(self, messages: do.Messages) -> List[Published]:
        """Append several messages, atomically within each partition. PartlyPublished says which ones have failed."""
        return await self._store._runner.wait(self._core.publish(do.to_batch(messages)))

    async def producer_remove(self, name: do.Text) -> None:
        """Make all partitions forget a producer. Repeat the call after a failure. Raises NotFound if none had it."""
        await self._store._runner.wait(self._core.producer_remove(name))

    async def producer(self, name: do.Text) -> Producer:
        """Open a named producer for all partitions. After a restart, it must get the same messages in the same order."""
        return await self._store._producer([*self.paths], name)

    async def queue_add(self, consumer: do.Text, **settings: Any) -> bool:
        """Call `Store.queue_add` for each partition, and return whether any queue is new."""
        return await self._store._runner.wait(self._core.queue_add(consumer, settings))

    def work(self, consumer: do.Text, **options: Any) -> Worker:
        """Iterate over the jobs of all partitions in turn. The options are those of `Store.work`."""
        return Worker(self._store, self._core.work(consumer, options))


class Job(shell.BaseJob):
    """One attempt at a message. Its methods raise NotHeld if the worker has lost it, or if it is settled already.

    Unless it is settled by then, leaving `async with job:` acknowledges it, or fails it with the exception as reason.
    It also fails if its `do.ack` was not applied. It is released if the store had no room for its results.
    """

    def __init__(self, worker: Worker, delivery: Delivery) -> None:
        super().__init__(delivery)
        self._worker = worker
        self._store = worker._store

    async def ack(self) -> None:
        """Finish the job. In a transaction, use `do.ack(job)`."""
        await self._store.run(do.ack(self))

    async def fail(
        self, reason: Optional[do.Reason] = None, *, delay: Optional[Duration] = None
    ) -> None:
        """Retry the job after `delay` seconds or the queue's backoff. After its last attempt, it is a dead letter."""
        await self._store.run(do.settling([self._claim], do.FAIL, delay, reason))

    async def reject(self, reason: Optional[do.Reason] = None) -> None:
        """Make the job a dead letter now."""
        await self._store.run(do.settling([self._claim], do.REJECT, None, reason))

    async def release(self, *, delay: Optional[Duration] = None) -> None:
        """Give the job back without counting this attempt. It is available again after `delay` seconds."""
        await self._store.run(do.settling([self._claim], do.RELEASE, delay))

    async def extend(self) -> None:
        """Confirm that the job is still held, and restart its lease and its job timeout."""
        await self._store._runner.wait(self._take.extend_job(self._claim))

    async def __aenter__(self) -> Job:
        return self

    async def __aexit__(self, kind: Kind, error: Error, trace: Trace) -> None:
        if not self.settled:
            with keeping(error):
                await self._store._runner.wait(self._conclude(error, self._store._options))


class Worker(shell.BaseWorker):
    """The jobs that `Store.work` yields. Leaving a loop over them closes the worker."""

    def __init__(self, store: Store, core: WorkerCore) -> None:
        super().__init__(core, store._runner, store._runner.post_from_any_thread)
        self._store = store
        store._runner.keep_leases()

    async def run(
        self, handler: Callable[[Job], object], *, concurrency: int = 1, grace: Duration = GRACE_S
    ) -> None:
        """Call the handler for each job, and settle the job as `async with job:` does. An exception is only logged.

        concurrency: run up to so many handlers at once. One that passes the job timeout no longer counts.
        grace: after SIGTERM, SIGINT or `stop`, running jobs get so many seconds. Then they are released.
        """
        runner = self._store._runner
        pool = Pool(runner.engine, self._store._options, self._core, concurrency, grace)
        with runner.launching(handler, lambda delivery: Job(self, delivery)) as launch:
            with on_shutdown(self.stop, lambda: self._post(pool.give_up)):
                await runner.wait_for_handlers(pool.run(launch))

    def _release_then(self, callback: Callable[[], None]) -> None:
        super()._release_then(callback)
        self._store._runner.release_if_blocked(callback)

    async def _next(self, count: int, timeout: Duration = FOREVER) -> List[Job]:
        loop_signals.add(self)
        self._core.is_caller_ended = self._store._runner.watch_caller()
        jobs = await self._store._runner.wait(self._core.next(count, timeout), self._core.undo)
        return [Job(self, job) for job in jobs]

    async def next(self, timeout: Duration = FOREVER) -> Optional[Job]:
        """Return the next job, or None if the queue has none for `timeout` seconds or the worker has `ended`."""
        jobs = await self._next(1, timeout)
        return jobs[0] if jobs else None

    async def __aiter__(self) -> AsyncIterator[Job]:
        try:
            while job := await self.next():
                yield job
        finally:
            self._abandon()

    async def batches(self) -> AsyncIterator[List[Job]]:
        """Iterate over lists of up to `batch` jobs. `store.ack` and `do.ack` accept such a list."""
        try:
            while jobs := await self._next(BATCH_MAX):
                yield jobs
        finally:
            self._abandon()

    async def close(self) -> None:
        """Stop, fail the jobs that you have not settled, and release those that you have not been given."""
        await self.__aexit__(None, None, None)

    async def __aenter__(self) -> Worker:
        return self

    async def __aexit__(self, kind: Kind, error: Error, trace: Trace) -> None:
        runner, timeout = self._store._runner, release_timeout(self._store._options, error)
        try:
            with suppress(Closed):
                await runner.wait(self._core.close(timeout, error))
        finally:
            self._abandon()


class BaseWatch(shell.Position[Store], Generic[T]):
    def __init__(self, store: Store, core: WatchCore) -> None:
        super().__init__(store, core)
        self._items: Deque[T] = core.changes
        self._start = shell.Start()
        # Close the watch when nobody can read it any more.
        weakref.finalize(self, store._runner.post_from_any_thread, core.close)

    def _started(self: W) -> W:
        if self._core.is_from_now:
            self._start = self._store._runner.start_now(self.__aenter__)
        return self

    async def next(self, timeout: Duration = FOREVER) -> Optional[T]:
        """Return the next change, or None if none arrives within `timeout` seconds or the watch is closed."""
        self._start.check()
        deadline = clock.now() + to_seconds("timeout", timeout)
        try:
            return await self._store._runner.take(self._items, lambda: self._core.wait(deadline))
        except StopAsyncIteration:
            return None

    def __aiter__(self) -> AsyncIterator[T]:
        return self

    async def __anext__(self) -> T:
        self._start.check()
        return await self._store._runner.take(self._items, lambda: self._core.wait(FOREVER))

    def close(self) -> None:
        if self._store._runner.is_here():
            self._store._runner.post(self._core.close)

    async def __aenter__(self: W) -> W:
        """Wait until a node serves the watch, so that it reports every later write. On failure the watch is closed."""
        self._start.is_awaited = True
        try:
            await self._store._runner.wait(self._core.begun(self._store._options.timeout))
            return self
        except BaseException:
            self.close()
            raise

    def __await__(self: W) -> Generator[Any, None, W]:
        return self.__aenter__().__await__()

    async def __aexit__(self, kind: Kind, error: Error, trace: Trace) -> None:
        self.close()


class Watch(BaseWatch[Change]):
    """An async iterator of changes. It resumes at another node after a failure. `close`, or leaving its `with`, ends
    it.
    """


class Writes(BaseWatch[Write]):
    """A watch whose items are whole writes."""


class Lock(shell.Guard):
    """A lock. Two lock objects for one path exclude each other, even within one program."""

    def __init__(self, store: Store, core: LockCore) -> None:
        super().__init__(core, store._runner)
        self._store = store

    async def acquire(self, timeout: Duration = FOREVER, *, blocking: bool = True) -> bool:
        """Wait up to `timeout` seconds for the lock, and return whether it was acquired. 0 or blocking=False does not wait."""
        return await self._store._runner.wait(
            self._core.acquire(timeout, blocking), self._give_back
        )

    async def release(self) -> None:
        """Release the lock, waiting for the cluster up to the store's timeout. Raises Fenced if it was already lost."""
        token = self._core.token
        try:
            await self._store._runner.wait(self._core.release(self._store._options.timeout))
        except Interruption:
            self._store._runner.clean_up(lambda: self._core.abandon(token))
            raise

    async def wait_lost(self, timeout: Duration = FOREVER) -> Optional[str]:
        """Wait until the lock is lost, and return the reason. Returns None after `timeout` seconds."""
        return await self._store._runner.wait(self._core.wait_lost(timeout))

    @property
    def guarded(self) -> Store:
        """A view of the store whose writes raise Fenced once this lock is no longer held."""
        return self._store.using(guards=[self])

    async def __aenter__(self) -> Lock:
        return await self._store._runner.wait(self._enter(), self._give_back)

    async def __aexit__(self, kind: Kind, error: Error, trace: Trace) -> None:
        token = self._core.token
        try:  # not through `release`: an interruption on the way there would leave the lock held
            if self._process.is_here():
                await self._store._runner.wait(
                    self._core.release(release_timeout(self._store._options, error))
                )
        except DongtingError:
            if error is None:
                raise
        except Interruption:
            self._store._runner.clean_up(lambda: self._core.abandon(token))
            raise


# What follows is written by hand in both aio.py and sync.py.


class connect:
    """Open a store: `async with connect(...) as store`, or `store = await connect(...)`.

    The arguments are those of `dongting.connect`.
    """

    def __init__(
        self,
        endpoints: Endpoints = None,
        *,
        key: Optional[str] = None,
        timeout: Duration = 10.0,
        connect_timeout: Duration = 5.0,
        session_ttl: Duration = 30.0,
        group: int = 0,
        name: str = "python",
    ) -> None:
        self._arguments = open_with(endpoints, key)
        self._timeout = to_seconds("timeout", timeout)
        self._connect_timeout = to_seconds("connect_timeout", connect_timeout)
        self._options: dict[str, Any] = {"group": group, "session_ttl": session_ttl, "name": name}
        self._store: Optional[Store] = None

    async def _open(self) -> Store:
        runner = Runner(*self._arguments, **self._options)
        self._store = Store(runner, Options(timeout=self._timeout))
        try:
            await runner.wait(runner.engine.connect(self._connect_timeout))
        except BaseException:
            await self._store.close()
            raise
        return self._store

    def __await__(self) -> Generator[Any, None, Store]:
        return self._open().__await__()

    async def __aenter__(self) -> Store:
        return await self._open()

    async def __aexit__(self, kind: Kind, error: Error, trace: Trace) -> None:
        if self._store:
            await self._store.__aexit__(kind, error, trace)
