"""The jobs of work queues, and how the store describes queues."""

from dataclasses import dataclass, field
from typing import Callable, Literal, NamedTuple, Optional

from .errors import NoMemory, NoSpace, OverQuota, TopicFull

NO_ROOM = (TopicFull, OverQuota, NoSpace, NoMemory)  # not the fault of a job

JobState = Literal["held", "delayed", "ready", "dead"]

# In the order of the protocol's numbers.
BLOCKS = dict(
    enumerate([None, "paused", "max_open", "dead_letters", "group_limit", "keys", "rate"])
)
CAUSES = dict(enumerate([None, "failed", "rejected", "lease", "session"]))


class _QueueTuple(NamedTuple):
    id: int  # a queue that is removed and added again has a new id
    next: int  # the first offset that has never been handed out
    held: int
    delayed: int
    ready: int
    dead: int
    acknowledged: int
    failures: int
    missed: int  # messages that were deleted unfinished
    waiting: int  # idle workers
    blocked: Optional[str]  # "paused", "max_open", "dead_letters", "group_limit", "keys" or "rate"
    copied_bytes: int
    unfinished: int  # messages that are neither acknowledged nor dead
    lease: float
    max_attempts: int
    backoff: float
    max_backoff: float
    max_open: int
    paused: bool
    order_by_key: bool


class Queue(_QueueTuple):
    """The state of a work queue. Most fields from `lease` on are the settings of `queue_add`.

    Those from `fair` on are not part of the tuple.
    """

    fair: bool = False
    jitter_percent: int = 0
    rate: int = 0
    rate_period: float = 1.0
    rate_per_key: int = 0
    rate_per_key_period: float = 1.0
    # Seconds since the oldest waiting job was published, or 0. Only `queue_get` sets it.
    oldest_age: Optional[float] = None

    def __repr__(self) -> str:
        more = "".join(f", {name}={value!r}" for name, value in vars(self).items())
        return f"{super().__repr__()[:-1]}{more})"


class JobInfo(NamedTuple):
    """An unfinished job or a dead letter, as `job_list` describes it."""

    offset: int
    state: JobState
    attempts: int
    token: int
    session: int
    left_ms: int  # of its lease or delay
    time_ms: int  # when it was last taken or given back
    cause: Optional[str]  # of the last failure: "failed", "rejected", "lease" or "session"
    reason: Optional[str]  # as the worker gave it


@dataclass(order=True)
class Claim:
    """The right to settle one attempt of a job."""

    path: bytes  # of the queue
    token: int
    offset: int
    working: Callable[[], bool] = field(compare=False)  # its worker still outlasts outages
    settled: bool = False  # by the application
    lost: bool = False  # in any other way
    explicit: bool = False  # a request to settle it was made, so it gets no implicit ack
    no_room: str = ""  # the error, if the store had no room for the job's results
    interrupted: bool = False  # by the shutdown of its worker, so the attempt does not count
    succeeded: bool = False  # `run` acknowledges it, so it is neither failed nor released

    def note(self, error: Optional[BaseException]) -> None:
        """Record how the latest work on the job has ended."""
        self.no_room = repr(error) if isinstance(error, NO_ROOM) else ""
        self.interrupted |= isinstance(error, KeyboardInterrupt)


class Claimed:
    """The part of a job that `do.ack` needs."""

    def __init__(self, claim: Claim) -> None:
        self._claim = claim

    @property
    def token(self) -> int:
        """Identifies this attempt. The jobs of a batch share it."""
        return self._claim.token

    @property
    def settled(self) -> bool:
        """Whether you have acknowledged, failed, rejected or released the job. A transaction counts."""
        return self._claim.settled

    @property
    def lost(self) -> bool:
        """Whether the worker knows that the job was taken from it. Further work on it is then wasted."""
        return self._claim.lost and not self._claim.settled
