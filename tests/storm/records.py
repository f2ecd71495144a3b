"""The tree that the storm uses, and the records of what its clients have seen.

A register is a key that begins with "0". Each write puts its own number into some registers. A state maps the paths of
the registers and of the baton to their values. The baton is one key that is renamed from directory to directory.
All times are nanoseconds of one clock.
"""

from dataclasses import dataclass, field
from typing import Optional

TOP = "app"
DIRECTORIES = [TOP, "app.east", "app.east.hill", "app.west"]
REGISTERS = [f"{directory}.{name}" for directory in DIRECTORIES for name in "xy"]
BATONS = [f"{directory}.baton" for directory in DIRECTORIES]
OWNED = [f"{directory}.owned" for directory in DIRECTORIES]  # One session owns them all.
MISSING = "app.west.missing"
FENCED = "app.west.x"  # The register that the holders of the lock write.
LOCK = "locks.leader"
FEED = "feed"
JOBS, QUEUE = "jobs", "workers"
RESULTS = "results"  # It has a counter for each job.
MARKERS = "markers"  # Of the ZeroMQ clients.
COUNTER = "locks.counter"  # Only `once` keeps its increments from happening twice.

State = dict[str, str]
Change = tuple[str, Optional[str]]  # A path and its value, which is None after a removal.


def state_after(state: State, changes: list[Change]) -> State:
    merged = {**state, **dict(changes)}
    return {path: value for path in REGISTERS + BATONS if (value := merged.get(path)) is not None}


@dataclass
class Write:
    client: str
    call: int
    ret: int
    value: str
    paths: list[str]
    outcome: str = "unknown"  # Or "done", or "refused".
    seen: State = field(default_factory=dict)  # What it has read before it wrote.
    is_job: bool = False  # It also publishes its value as a job.
    token: int = 0  # The fencing token that guards it.


@dataclass
class Read:
    client: str
    call: int
    ret: int
    kind: str  # A listing and an export have a whole state.
    seen: list[Change]


@dataclass
class Watch:
    """What came after a cursor. `before` is the state that had been reported up to that cursor."""

    client: str
    cursor: str
    before: State
    writes: list[list[Change]]


@dataclass
class Page:
    client: str
    offset: int
    messages: list[Change]


@dataclass
class Grant:
    client: str
    call: int
    ret: int
    token: int


@dataclass
class Burst:
    """Puts that were made at once, and that fit through the links and disks well within their timeout."""

    client: str
    fault: str
    puts: int
    value_bytes: int  # Of all puts.
    entries: int = 0  # That their group's log has gained.
    sent_bytes: int = 0  # Between the nodes, for each follower. All other traffic counts too.
    failures: list[str] = field(default_factory=list)


@dataclass
class History:
    writes: list[Write] = field(default_factory=list)
    reads: list[Read] = field(default_factory=list)
    watches: list[Watch] = field(default_factory=list)
    mirrors: dict[str, list[State]] = field(default_factory=dict)  # The last is from the end.
    pages: list[Page] = field(default_factory=list)  # Of the feed.
    grants: list[Grant] = field(default_factory=list)
    sessions: list[tuple[str, list[str]]] = field(default_factory=list)  # A client, and the keys.
    bursts: list[Burst] = field(default_factory=list)
    increments: int = 0  # Of the counter. None has an unknown outcome.
    errors: list[str] = field(default_factory=list)  # That no fault excuses.
    feed: list[Change] = field(default_factory=list)  # All of it, at the end.
    counter: int = 0  # At the end.
    results: dict[str, str] = field(default_factory=dict)  # At the end.
