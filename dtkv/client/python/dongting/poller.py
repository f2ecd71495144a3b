"""Lets the thread of a synchronous store sleep until a descriptor is readable or another thread wakes it.

The functions of `select` are looked up when they are used, so that eventlet and gevent can replace them.
"""

import os
import select
from itertools import chain, starmap
from typing import Iterable, List, Optional, Set


class _Pipe(List[int]):
    """The two ends of a pipe. They are closed with the last reference, so never under a thread that is writing."""

    def __del__(self) -> None:
        for fd in self:
            os.close(fd)


class Poller:
    def __init__(self) -> None:
        self._pipe: Optional[_Pipe] = None  # between `open` and `close`
        self._pid = os.getpid()
        self._fds: Set[int] = set()
        self.woken = False  # `wait` returns at once until `reset` is called
        # eventlet removes poll(). Its select() has no limit on descriptor numbers, unlike the system's.
        self._poll = select.poll() if hasattr(select, "poll") else None

    def open(self) -> None:
        self._pipe = _Pipe()
        # One call into C makes and stores the descriptors, so no signal handler runs while nobody owns them.
        self._pipe.extend(chain.from_iterable(starmap(os.pipe, [()])))
        os.set_blocking(self._pipe[1], False)
        self.add(self._pipe[0])

    def close(self) -> None:
        self._pipe = None

    def add(self, fd: int) -> None:
        self._fds.add(fd)
        if self._poll:
            self._poll.register(fd, select.POLLIN)

    def remove(self, fd: int) -> None:
        self._fds.remove(fd)
        if self._poll:
            self._poll.unregister(fd)

    def wait(self, seconds: float) -> Iterable[int]:
        """The added descriptors that are readable. There may be none after `wake`, or when the time is over."""
        pipe = self._pipe
        if not pipe:
            return ()
        if self._poll:
            ready = dict(self._poll.poll(seconds * 1000 + 0.999))
        else:
            ready = dict.fromkeys(select.select(list(self._fds), [], [], seconds)[0], 0)
        self.woken = ready.pop(pipe[0], None) is not None
        return ready

    def reset(self) -> None:
        """If `woken`, consume all wake-ups. This is separate from `wait`, so that it can follow the urgent work."""
        pipe, self.woken = self._pipe, False
        # A green thread in a forked child must not consume the parent's wake-up.
        if pipe and os.getpid() == self._pid:
            os.read(pipe[0], 4096)

    def wake(self) -> None:
        """Any thread may call this."""
        pipe = self._pipe
        try:
            if pipe:
                os.write(pipe[1], b"!")
        except BlockingIOError:  # enough wake-ups are pending
            pass
        finally:
            del pipe  # the traceback of an interruption must not keep it open
