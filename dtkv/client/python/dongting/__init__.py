"""The Python client of Dongting, a replicated key-value store. Start with `connect`; README.md has examples."""

from . import errors, operations as do
from .errors import *  # noqa: F401,F403  an exception for each code
from .operations import WISHED, If, Node, Outcome, Range, SessionInfo
from .partitions import PartlyPublished
from .queues import JobInfo, Queue
from .sync import Job, Lock, Partitioned, Producer, Publisher, Reader, Store, Watch, Worker, connect
from .topics import Consumer, Message, ProducerInfo, Published, Timer, TimerSet, Topic
from .watch import Change

__all__ = [
    "WISHED",
    "Change",
    "Consumer",
    "If",
    "Job",
    "JobInfo",
    "Lock",
    "Message",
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
    "connect",
    "do",
]
__all__ += errors.__all__
