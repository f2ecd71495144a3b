"""Tells the workers that a program iterates over about SIGTERM and SIGINT. The signals keep their effect.

The program's handler runs as before. A signal that has none ends the process once the jobs are released.
"""

from __future__ import annotations

import _thread
import contextlib
import faulthandler
import os
import pathlib
import signal
import threading
import time
import weakref
from functools import lru_cache, partial
from types import FrameType
from typing import TYPE_CHECKING, Any, Dict, Optional, Set, Tuple

from . import watchdog
from .kernel import log

if TYPE_CHECKING:
    from .shell import BaseWorker

SIGNALS = (signal.SIGTERM, signal.SIGINT)
RELEASE_S = 3.0  # an outage delays a signal no longer

_workers: weakref.WeakValueDictionary[int, BaseWorker] = weakref.WeakValueDictionary()
_watchdogs: Dict[Tuple[int, int], watchdog.Watchdog] = {}  # by process id and signal
_dying: Set[int] = set()  # process ids, because a child inherits this


class Relay:
    """The signal handler that stands in front of `previous`."""

    def __init__(self, previous: Any) -> None:
        self.previous = previous

    def __call__(self, number: int, frame: Optional[FrameType]) -> None:
        notify()
        if callable(self.previous):
            self.previous(number, frame)
        elif signal.getsignal(number) is self:  # otherwise a later handler has called this one
            signal.signal(number, _stand_still if watchdog.IS_AVAILABLE else signal.SIG_DFL)
            watchdog.reset(number)
            _release_and_die(number)


def _stand_still(number: int, frame: Optional[FrameType]) -> None:
    """The watchdog's reminder. Code such as `re` runs handlers, but keeps the GIL that the release needs."""
    with contextlib.suppress(Exception):  # the hub of green threads refuses to wait
        time.sleep(RELEASE_S)


def _running() -> Set[BaseWorker]:
    workers = (reference() for reference in _workers.valuerefs())
    return {worker for worker in workers if worker and worker._process.is_here()}


def notify() -> None:
    for worker in _running():
        worker._core.signalled = True


def _release_and_die(number: int) -> None:
    if os.getpid() in _dying:
        return
    _dying.add(os.getpid())
    notify()
    left = _running()

    def die(delay: float) -> None:
        if delay:
            time.sleep(delay)
        watchdog.reset(number)
        os.kill(os.getpid(), number)
        os._exit(128 + number)  # process 1 ignores a signal that has no handler

    def released(worker: BaseWorker) -> None:
        left.discard(worker)
        if not left:
            die(0)

    if not left:
        die(0)
    _thread.start_new_thread(die, (RELEASE_S,))  # Thread.start waits, which a handler must not
    for worker in list(left):
        worker._release_then(partial(released, worker))


def _is_caught(number: int) -> bool:
    """Python does not know of the handlers that a host, such as uWSGI or gevent, installs from C."""
    with contextlib.suppress(OSError, IndexError):
        mask = pathlib.Path("/proc/self/status").read_bytes().split(b"SigCgt:")[1].split()[0]
        return bool(int(mask, 16) >> (number - 1) & 1)
    return False


@lru_cache(maxsize=None)
def _warn_once() -> None:
    log.warning(
        "a worker runs outside the main thread and SIGTERM has no handler, so a shutdown would cost its jobs "
        "an attempt: first install a handler with signal.signal that calls worker.stop() or closes the client"
    )


def warn_if_unhandled() -> None:
    if signal.getsignal(signal.SIGTERM) == signal.SIG_DFL and not _is_caught(signal.SIGTERM):
        _warn_once()


def relayed() -> Set[int]:
    return {number for number in SIGNALS if isinstance(signal.getsignal(number), Relay)}


def _arm_watchdogs() -> None:
    """Only in the main thread, so that no handler changes meanwhile."""
    if not watchdog.IS_AVAILABLE or threading.current_thread() is not threading.main_thread():
        return
    for number in SIGNALS:
        handler = signal.getsignal(number)
        if isinstance(handler, Relay) and not callable(handler.previous):
            key = os.getpid(), number
            if key not in _watchdogs:
                _watchdogs[key] = watchdog.Watchdog(number, _release_and_die)
            _watchdogs[key].arm()


def add(worker: BaseWorker) -> None:
    """Call this before each job: the last one may have replaced our handler and put it back."""
    if id(worker) not in _workers:
        _install(worker)
    _arm_watchdogs()


def _install(worker: BaseWorker) -> None:
    """Only the main thread can install a handler."""
    _workers[id(worker)] = worker
    if threading.current_thread() is not threading.main_thread():
        warn_if_unhandled()
        return
    for number in set(SIGNALS).difference(relayed()):
        previous = signal.getsignal(number)
        if callable(previous) or (previous == signal.SIG_DFL and not _is_caught(number)):
            with contextlib.suppress(ValueError):  # in a subinterpreter
                signal.signal(number, Relay(previous))


def remove(worker: BaseWorker) -> None:
    if _workers.pop(id(worker), None):
        restore()


def restore() -> None:
    """Put the program's handlers back, unless a worker still needs ours."""
    for number in () if _running() else SIGNALS:
        if isinstance(handler := signal.getsignal(number), Relay):
            with contextlib.suppress(ValueError):  # outside the main thread
                signal.signal(number, handler.previous)
                is_watched = watchdog.IS_AVAILABLE and not callable(handler.previous)
                # Unregistering brings back Python's handler in C.
                if is_watched and faulthandler.unregister(number):
                    watchdog.reset(number)
