"""Waits for descriptors on behalf of an event loop. The default loop of Windows cannot, so there a thread does it."""

import asyncio
import threading
from typing import Callable, FrozenSet, Iterable, Optional

from .clock import SLEEP_MAX_S
from .poller import Poller


class Readers:
    def __init__(self, loop: asyncio.AbstractEventLoop, on_readable: Callable[[int], None]) -> None:
        """`on_readable` runs in the loop. It may still get a descriptor that has just been removed."""
        self._loop = loop
        self._on_readable = on_readable
        self._poller: Optional[Poller] = None  # while the thread is needed
        self._fds: FrozenSet[int] = frozenset()  # what the thread is to wait for
        self._reported = threading.Event()

    def add(self, fd: int) -> None:
        try:
            self._loop.add_reader(fd, self._on_readable, fd)
        except NotImplementedError:
            self._fds |= {fd}
            (self._poller or self._start()).wake()

    def remove(self, fd: int) -> None:
        if self._poller:
            self._fds -= {fd}
            self._poller.wake()
        else:
            self._loop.remove_reader(fd)

    def close(self) -> None:
        poller, self._poller = self._poller, None
        if poller:
            poller.wake()

    def _start(self) -> Poller:
        poller = Poller()
        poller.open()
        self._poller = poller
        threading.Thread(target=self._main, args=[poller], name="dongting", daemon=True).start()
        return poller

    def _is_needed(self) -> bool:
        return self._poller is not None and not self._loop.is_closed()

    def _main(self, poller: Poller) -> None:
        fds: FrozenSet[int] = frozenset()
        while self._is_needed():
            before, fds = fds, self._fds
            for fd in before - fds:
                poller.remove(fd)
            for fd in fds - before:
                poller.add(fd)
            try:
                if ready := poller.wait(SLEEP_MAX_S):
                    self._hand_over(ready)
            except (OSError, RuntimeError):
                if fds is self._fds and self._is_needed():  # no socket or loop was closed meanwhile
                    raise
            if poller.woken:
                poller.reset()
        poller.close()

    def _hand_over(self, ready: Iterable[int]) -> None:
        """The descriptors stay readable until the loop has read them, so wait for that."""
        self._reported.clear()
        self._loop.call_soon_threadsafe(self._report, ready)
        while self._is_needed() and not self._reported.wait(SLEEP_MAX_S):
            pass

    def _report(self, ready: Iterable[int]) -> None:
        try:
            for fd in ready:
                self._on_readable(fd)
        finally:
            self._reported.set()
