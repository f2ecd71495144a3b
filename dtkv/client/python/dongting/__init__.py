"""The Python client of Dongting, a replicated key-value store. Start with `connect`; README.md has examples."""

from . import errors, operations as do
from .errors import *  # noqa: F401,F403  an exception for each code
from .operations import WISHED, If, Node, Outcome, Range, SessionInfo
from .sync import Lock, Publisher, Reader, Store, Watch, connect
from .topics import Consumer, Message, Topic
from .watch import Change

__all__ = [
    "WISHED",
    "Change",
    "Consumer",
    "If",
    "Lock",
    "Message",
    "Node",
    "Outcome",
    "Publisher",
    "Range",
    "Reader",
    "SessionInfo",
    "Store",
    "Topic",
    "Watch",
    "connect",
    "do",
]
__all__ += errors.__all__
