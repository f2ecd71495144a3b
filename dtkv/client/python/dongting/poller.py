"""Lets the thread of a synchronous store sleep until a descriptor is readable or another thread wakes it.

The functions of `select` are looked up when they are used, so that eventlet and gevent can replace them.
"""

import contextlib
import os
import select
import socket
import sys
from itertools import chain, starmap
from typing import Iterable, List, Optional, Sequence, Set


class _Pipe(List[int]):
    """The two ends of a pipe. They are closed with the last reference, so never under a thread that is writing."""

    ends: Sequence[socket.socket] = ()  # if they are sockets

    def __del__(self) -> None:
        for fd in self:
            os.close(fd)


class _SocketPair(_Pipe):
    """Windows can select only on sockets, and `os` can neither read nor close them."""

    def __init__(self) -> None:
        self.ends = socket.socketpair()
        self.extend(end.fileno() for end in self.ends)
        self.ends[1].setblocking(False)
        with contextlib.suppress(OSError):  # not every pair uses TCP
            self.ends[1].setsockopt(socket.IPPROTO_TCP, socket.TCP_NODELAY, 1)

    def __del__(self) -> None:
        for end in self.ends:
            end.close()


class Poller:
    def __init__(self) -> None:
        self._pipe: Optional[_Pipe] = None  # between `open` and `close`
        self._pid = os.getpid()
        self._fds: Set[int] = set()
        self.woken = False  # `wait` returns at once until `reset` is called
        # eventlet removes poll(). Its select() has no limit on descriptor numbers, unlike the system's.
        self._poll = select.poll() if hasattr(select, "poll") else None

    def open(self) -> None:
        if sys.platform == "win32":
            self._pipe = _SocketPair()
        else:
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
        if pipe and pipe.ends:
            pipe.ends[0].recv(4096)
        # A green thread in a forked child must not consume the parent's wake-up.
        elif pipe and os.getpid() == self._pid:
            os.read(pipe[0], 4096)

    def wake(self) -> None:
        """Any thread may call this."""
        pipe = self._pipe
        try:
            if pipe and pipe.ends:
                pipe.ends[1].send(b"!")
            elif pipe:
                os.write(pipe[1], b"!")
        except BlockingIOError:  # enough wake-ups are pending
            pass
        finally:
            del pipe  # the traceback of an interruption must not keep it open
