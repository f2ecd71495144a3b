"""What both shells share: how a store is opened, and how the engine's work becomes their methods."""

import contextlib
import copy
import inspect
import os
import weakref
from types import TracebackType
from typing import (
    Any,
    Callable,
    ContextManager,
    Dict,
    Generic,
    Iterable,
    List,
    Optional,
    Sequence,
    Tuple,
    Type,
    TypeVar,
    Union,
)

from . import clock, loop_signals
from .arguments import Duration, to_items, to_number, to_seconds
from .endpoints import split_endpoints
from .engine import Engine, Options
from .errors import Closed, DongtingError
from .kernel import Cancelled, Task
from .keys import KeyFile
from .lock import Lock as LockCore
from .operations import Path, Text, to_path, to_text, to_value
from .partitions import Partitions
from .producer import Producer as ProducerCore
from .publisher import Publisher as PublisherCore
from .queues import Claimed
from .reader import Reader as ReaderCore
from .take import Delivery
from .watch import Watch as WatchCore
from .worker import Worker as WorkerCore

C = TypeVar("C")
S = TypeVar("S")
T = TypeVar("T")
F = TypeVar("F", bound=Callable[..., Any])
G = TypeVar("G", bound="Guard")
V = TypeVar("V", bound="View")

HURRY_S = 1.0  # the longest that a caller who was interrupted or cancelled waits for the cleanup
LOCAL = "127.0.0.1:9332"
Endpoints = Union[None, str, Sequence[str]]

# The arguments of __exit__.
Kind = Optional[Type[BaseException]]
Error = Optional[BaseException]
Trace = Optional[TracebackType]


def open_with(endpoints: Endpoints, key_file: Optional[str]) -> Tuple[List[str], Optional[KeyFile]]:
    """Where the nodes are, and the key for them: what was given, else what the key file says."""
    file = KeyFile(key_file) if key_file else None
    if endpoints is None:
        endpoints = file.key.endpoints if file and file.key.endpoints else LOCAL
    found = split_endpoints(endpoints) if isinstance(endpoints, str) else list(endpoints)
    if not found:
        raise ValueError("no endpoint was given: pass HOST:PORT, or a list of such endpoints")
    return found, file


def dressed(method: F, source: Callable[..., Any], skip: int = 0) -> F:
    """Give a method the name, the text and, but for the first `skip`, the parameters of what it is made from."""
    own = inspect.Parameter("self", inspect.Parameter.POSITIONAL_OR_KEYWORD)
    signature = inspect.signature(source)
    if not isinstance(source, type):
        method.__name__ = source.__name__
    method.__qualname__ = f"Store.{method.__name__}"
    method.__doc__ = source.__doc__ or source.__init__.__doc__  # type: ignore[misc]
    method.__signature__ = signature.replace(  # type: ignore[attr-defined]
        parameters=[own, *list(signature.parameters.values())[skip:]],
        return_annotation=inspect.Signature.empty,
    )
    return method


def result_of(task: "Task[T]") -> T:
    try:
        return task.result()
    except Cancelled:
        raise Closed() from None


class Process:
    """A store does not survive a fork: the child has neither its thread nor its connections."""

    def __init__(self) -> None:
        self._pid = os.getpid()
        self.ended = False
        self.why = ""  # if it has failed

    def has_forked(self) -> bool:
        return os.getpid() != self._pid

    def is_here(self) -> bool:
        return not self.ended and not self.has_forked()

    def check(self) -> None:
        if self.has_forked():
            raise Closed("the client was opened before a fork: connect again in this process")
        if self.ended:
            raise Closed(self.why)


class Guard:
    """What is known of a lock without asking anybody. Correct however long the program or the machine was suspended."""

    def __init__(self, core: LockCore, process: Process) -> None:
        self._core = core
        self._process = process

    @property
    def remaining(self) -> float:
        """For how many more seconds the lock is certain to be held; 0 if it is not held."""
        return self._core.remaining(clock.now()) if self._process.is_here() else 0.0

    @property
    def held(self) -> bool:
        """Whether this object holds the lock now."""
        return self.remaining > 0

    @property
    def token(self) -> int:
        """The fencing token, which is higher than that of every earlier holder; 0 if the lock is not held."""
        return self._core.token if self.held else 0

    async def _enter(self: G) -> G:
        await self._core.acquire()
        return self

    def _give_back(self, acquired: object) -> None:
        """Undo an acquisition whose caller was cancelled before it saw the result. Runs in the engine's thread."""
        if acquired:
            self._core.abandon(self._core.token)


GuardLike = Union[Guard, Tuple[Path, int]]  # a lock, or the path and token of one


def _to_guard(guard: GuardLike) -> Tuple[bytes, int]:
    if isinstance(guard, Guard):
        return guard._core.guard()
    if not isinstance(guard, (tuple, list)) or len(guard) != 2:
        raise TypeError(
            f"guards must be a list of locks or of (path, token) pairs, but one item is {guard!r}"
        )
    return to_path(guard[0]), to_number("token", guard[1])


def release_timeout(options: Options, error: Error) -> float:
    """How long leaving the `with` of a lock or job waits for the cluster. Ctrl-C and cancellations are not kept waiting."""
    is_patient = error is None or isinstance(error, Exception)
    return options.timeout if is_patient else min(options.timeout, HURRY_S)


class Handle(Generic[S, C]):
    """Something that a store has made. `_core` runs in the engine, and calls wait through `_store`."""

    def __init__(self, store: S, core: C) -> None:
        self._store = store
        self._core = core


class Start:
    """With asyncio, the call that makes a watch or reader cannot wait until it has begun. So its caller has to."""

    def __init__(self) -> None:
        self.is_awaited = False
        self._is_late = False

    def pass_turn(self) -> None:
        """The caller has gone on to wait for something else."""
        self._is_late = not self.is_awaited

    def check(self) -> None:
        if self._is_late and not self.is_awaited:
            raise TypeError(
                "this would miss what was written before it began: `await` the call that makes it, "
                "or use `async with`"
            )
        self.is_awaited = True


class Position(Handle[S, WatchCore]):
    """Where a watch is."""

    @property
    def at(self) -> Optional[int]:
        """The index up to which all changes have been taken. Pass it as `after` to resume in another watch.

        None until a state that is being reported has been taken up to its "complete". If subtrees are mounted below the
        path, a watch that resumes from this index reports "missed"; `cursor` does not have that limit.
        """
        return self._core.at

    @property
    def cursor(self) -> Optional[str]:
        """The position after the changes that have been taken, as opaque text. Pass it as `after` to resume.

        It is valid for a watch on the same path, in any client and also after moves. It is None whenever `at` is.
        """
        return self._core.cursor

    @property
    def missed_cause(self) -> Optional[str]:
        """Why the watch last reported "missed": "history", "moved", "future" or "interrupted". None if it never did."""
        return self._core.missed_cause


class Cursor(Handle[S, ReaderCore]):
    """Where a reader is in its topic."""

    @property
    def position(self) -> Optional[int]:
        """The offset of the next message that you will get. None until the reader has found its start."""
        return self._core.position

    @property
    def topic_id(self) -> int:
        """The id of the topic, once the reader has found its start."""
        return self._core.topic_id

    @property
    def ended(self) -> bool:
        """Whether the reader is closed, or has reached its end."""
        return self._core.ended

    def skip(self) -> None:
        """After Trimmed, accept the loss and continue after the missed messages."""
        self._core.skip()


class Progress(Handle[S, PublisherCore]):
    """How many of a publisher's messages are in the topic."""

    @property
    def published(self) -> int:
        """This many messages, from the first on, have been acknowledged."""
        return self._core.published

    @property
    def uncertain(self) -> int:
        """After OutcomeUnknown, this many more messages may have been published, all or none."""
        return self._core.uncertain

    @property
    def last_offset(self) -> Optional[int]:
        """The offset of the last acknowledged message."""
        return self._core.last_offset


class BaseProducer(Handle[S, ProducerCore]):
    """How far a named producer has come."""

    @property
    def sequence(self) -> int:
        """How many messages have been published under this name."""
        return self._core.sequence

    @property
    def replay_until(self) -> int:
        """The highest sequence of any partition. Up to there, publish the same messages as before."""
        return self._core.replay_until

    @property
    def checkpoint(self) -> Optional[bytes]:
        """The checkpoint that was given with the last of those messages."""
        return self._core.checkpoint

    @property
    def epoch(self) -> int:
        """Changes whenever the name is opened. For a partitioned topic, it is that of partition 0."""
        return self._core.epoch


class BasePartitioned(Handle[S, Partitions]):
    """The part of a partitioned topic that never waits."""

    def __init__(self, store: S, core: Partitions) -> None:
        super().__init__(store, core)
        self.paths = core.paths  # of the partitions, which are ordinary topics

    def path_for(self, key: Text) -> str:
        """Return the path of the partition for messages with this key."""
        return self._core.path_for(to_value(key))


def _topic_of(queue: bytes) -> str:
    return to_text(queue.rpartition(b".")[0])


class BaseJob(Claimed):
    """What is known of a job without asking anybody."""

    def __init__(self, delivery: Delivery) -> None:
        super().__init__(delivery.claim)
        self._take = delivery.take
        self.message = delivery.message
        self.value, self.key, self.headers, self.offset, self.time_ms = delivery.message
        self.attempt = delivery.attempt  # starts at 1

    @property
    def topic(self) -> str:
        """The path of the topic or partition that the job is from."""
        return _topic_of(self._claim.path)

    def __repr__(self) -> str:
        return f"<Job {self.offset} of {self._claim.path!r}, attempt {self.attempt}>"

    async def _conclude(self, error: Error, options: Options) -> None:
        if error is not None:
            options = options._replace(timeout=release_timeout(options, error))
        await self._take.conclude(self._claim, error, options)


class BaseWorker:
    """The part of a worker that never waits."""

    def __init__(
        self, core: WorkerCore, process: Process, post: Callable[[Callable[[], None]], None]
    ) -> None:
        self._core = core
        self._process = process
        self._post = post
        weakref.finalize(self, post, core.abandon)  # its jobs keep a worker alive

    @property
    def ended(self) -> bool:
        """Whether the worker is stopped or closed, or has drained its queue."""
        return self._core.stopped

    @property
    def missed(self) -> int:
        """How many of the queue's messages were deleted unfinished, as of the last take."""
        return sum(source.missed for source in self._core.sources)

    @property
    def blocked(self) -> Optional[str]:
        """Why the queue started no new jobs at the last take; see `Queue.blocked`."""
        return next((source.blocked for source in self._core.sources if source.blocked), None)

    @property
    def stalled(self) -> List[str]:
        """The topics or partitions at which the worker's last request failed, and which it keeps trying."""
        return [_topic_of(source.path) for source in self._core.sources if source.stalled]

    def stop(self) -> None:
        """End the loop after the current job. Any thread or signal handler may call this."""
        self._core.stopped = True
        self._post(self._core.stop)

    def _release_then(self, callback: Callable[[], None]) -> None:
        """A signal is about to end the process. The callback may come twice, and in any thread."""
        self._post(lambda: self._core.close_then(callback))

    def _abandon(self) -> None:
        self._core.stopped = True
        self._post(self._core.abandon)
        loop_signals.remove(self)


def check_publishers(engine: Engine) -> None:
    """Raise a publisher's error that no call has raised yet."""
    for publisher in engine.publishers.copy():
        publisher.check()


def keeping(error: Error) -> ContextManager[None]:
    """A failure of the cleanup must not replace the exception that leaves a `with` block."""
    return contextlib.nullcontext() if error is None else contextlib.suppress(DongtingError)


class View:
    """A store as seen with some options."""

    def __init__(self, options: Options) -> None:
        self._options = options
        self._origin: Optional[View] = None  # it closes the connections when nobody needs it

    def using(
        self: V,
        *,
        timeout: Optional[Duration] = None,
        stale: Optional[Duration] = None,
        min_index: Optional[int] = None,
        guards: Iterable[GuardLike] = (),
    ) -> V:
        """Return a view of this store that shares its connections and has other options.

        timeout: seconds for each call.
        stale: any node may answer a read, from a state that is at most this many seconds old.
        min_index: reads wait until the node has applied this index.
        guards: locks or (path, token) pairs. A write raises Fenced if one of them is no longer held. They are added
            to the guards that this store already has; a new token replaces an older one of the same lock.
        """
        changes: Dict[str, Any] = {}
        if timeout is not None:
            changes["timeout"] = to_seconds("timeout", timeout)
        if stale is not None:
            changes["stale"] = to_seconds("stale", stale) or None  # 0 needs a linearizable read
            if to_seconds("stale", stale) < 0:
                raise ValueError(f"the argument `stale` must be 0 or more seconds, not {stale}")
        if min_index is not None:
            changes["min_index"] = to_number("min_index", min_index)
        added = [_to_guard(guard) for guard in to_items("guards", guards, "lock")]
        kept = [guard for guard in self._options.guards if guard[0] not in dict(added)]
        view = copy.copy(self)
        view._origin = self
        view._options = self._options._replace(guards=tuple(kept + added), **changes)
        return view
