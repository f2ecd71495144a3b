"""Lets the thread of a synchronous store sleep until a descriptor is readable or another thread wakes it.

The functions of `select` are looked up when they are used, so that eventlet and gevent can replace them.
"""

import os
import select
from typing import List, Set, Tuple


class Poller:
    """Its pipe is closed only when nobody is left who might call `wake`."""

    _pipe: Tuple[int, ...] = ()  # stays empty if the process has no descriptors left

    def __init__(self) -> None:
        self._pipe = os.pipe()
        os.set_blocking(self._pipe[1], False)
        self._pid = os.getpid()
        self._fds: Set[int] = set()
        # eventlet removes poll(). Its select() has no limit on descriptor numbers, unlike the system's.
        self._poll = select.poll() if hasattr(select, "poll") else None
        self.add(self._pipe[0])

    def add(self, fd: int) -> None:
        self._fds.add(fd)
        if self._poll:
            self._poll.register(fd, select.POLLIN)

    def remove(self, fd: int) -> None:
        self._fds.remove(fd)
        if self._poll:
            self._poll.unregister(fd)

    def wait(self, seconds: float) -> List[int]:
        """The added descriptors that are readable. The list is empty after `wake`, or when the time is over."""
        if self._poll:
            ready = [fd for fd, _ in self._poll.poll(seconds * 1000 + 0.999)]
        else:
            ready = list(select.select(list(self._fds), [], [], seconds)[0])
        if self._pipe[0] in ready:
            ready.remove(self._pipe[0])
            if os.getpid() == self._pid:  # a green thread in a forked child must not consume the parent's wake-up
                os.read(self._pipe[0], 4096)
        return ready

    def wake(self) -> None:
        """Any thread may call this."""
        try:
            os.write(self._pipe[1], b"!")
        except BlockingIOError:  # enough wake-ups are pending
            pass

    def __del__(self) -> None:
        for fd in self._pipe:
            os.close(fd)
