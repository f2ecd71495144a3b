"""The Python client of Dongting, a replicated key-value store. Start with `connect`; README.md has examples."""

from . import errors, operations as do, reasons
from .errors import *  # noqa: F401,F403  an exception for each code
from .names import join_path, split_path
from .operations import WISHED, If, Node, Outcome, Range, SessionInfo
from .partitions import PartlyPublished
from .past import LogEntry
from .queues import JobInfo, Queue
from .sync import (
    Job,
    Lock,
    Partitioned,
    Producer,
    Publisher,
    Reader,
    Store,
    Watch,
    Worker,
    Writes,
    connect,
)
from .sync_mirror import Mirror
from .topics import Consumer, Message, ProducerInfo, Published, Timer, TimerSet, Topic
from .watch import Change
from .writes import Write

__version__ = "0.8.0"

__all__ = [
    "WISHED",
    "Change",
    "Consumer",
    "If",
    "Job",
    "JobInfo",
    "Lock",
    "LogEntry",
    "Message",
    "Mirror",
    "Node",
    "Outcome",
    "Partitioned",
    "PartlyPublished",
    "Producer",
    "ProducerInfo",
    "Published",
    "Publisher",
    "Queue",
    "Range",
    "Reader",
    "SessionInfo",
    "Store",
    "Timer",
    "TimerSet",
    "Topic",
    "Watch",
    "Worker",
    "Write",
    "Writes",
    "connect",
    "do",
    "join_path",
    "reasons",
    "split_path",
]
__all__ += errors.__all__
