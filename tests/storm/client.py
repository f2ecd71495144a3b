"""What the storm needs from each way to reach a cluster."""

from abc import ABC, abstractmethod
from typing import Any, ContextManager, Optional

from records import TOP, Change

TIMEOUT_S = 60  # Much longer than any fault.
LEASE_MS = 4000  # Of locks and jobs. Some faults last longer.


class Failed(Exception):
    """A call has failed, and says that it has changed nothing. Only the subclasses are expected."""


class Refused(Failed):
    """Another client came first, a lease has ended, or the node cannot serve the call now."""


class Unknown(Failed):
    """The call may have taken effect."""


def flatten(document: dict[str, Any], top: str = TOP) -> list[Change]:
    found: list[Change] = []
    for name, value in document.items():
        path = f"{top}.{name}"
        found += flatten(value, path) if isinstance(value, dict) else [(path, value)]
    return found


def text_of(item: Optional[dict[str, Any]], field: str = "value") -> Any:
    """Bytes, as dtctl and HTTP show them in JSON; None if there are none."""
    return ((item or {}).get(field) or {}).get("text")


class Client(ABC):
    """Several threads call it at once, but only one uses the lock, one the jobs and one the feed."""

    name: str

    @abstractmethod
    def transact(self, gets: list[str], puts: list[str], value: str, is_job: bool) -> list[Any]:
        """Atomically read some keys, write others, and perhaps publish a job. Returns what it read."""

    def get_many(self, paths: list[str]) -> list[Any]:
        return self.transact(paths, [], "", False)

    @abstractmethod
    def rename(self, path: str, to: str) -> None:
        """It is refused if the key is not there."""

    @abstractmethod
    def listing(self, top: str) -> list[Change]:
        """A recursive one."""

    @abstractmethod
    def watch(self, cursor: str, count: int) -> tuple[list[list[Change]], Optional[str]]:
        """Up to `count` writes, and the cursor after them. That is None if changes were missed."""

    @abstractmethod
    def read_feed(self, offset: int) -> list[Change]:
        """The messages that are there now, or the first of them."""

    @abstractmethod
    def lock(self) -> ContextManager[int]:
        """Hold the lock, and give its fencing token."""

    @abstractmethod
    def put_guarded(self, path: str, value: str, token: int) -> None:
        """It is refused unless the lock is held with that token."""

    @abstractmethod
    def work(self) -> bool:
        """Take a job, and count it in the transaction that acknowledges it. False: there is none."""
