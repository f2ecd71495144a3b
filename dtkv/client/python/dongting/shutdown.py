"""Tells the workers that are in `run` about SIGTERM and SIGINT."""

from __future__ import annotations

import contextlib
import os
import signal
import threading
from types import FrameType
from typing import Any, Callable, Dict, Iterator, List, Optional, Set

from . import clock, loop_signals

AGAIN_S = 1.0  # a signal that is repeated sooner has only come by two ways

_listeners: List[Callable[[], None]] = []
_previous: Dict[int, Any] = {}  # the handlers that ours has replaced
_main_listeners: List[Callable[[], None]] = []  # ours is installed while there are some
_blocked: Dict[int, Set[int]] = {}  # the signals that each forking thread holds back


def _on_signal(number: int, frame: Optional[FrameType]) -> None:
    for listener in list(_listeners):
        listener()
    # The program's own handler still runs. Those of Python and asyncio would end the jobs at once.
    previous = _previous.get(number)
    if isinstance(previous, loop_signals.Relay):
        loop_signals.notify()
        previous = previous.previous
    is_asyncio = getattr(getattr(previous, "func", None), "__module__", "") == "asyncio.runners"
    if callable(previous) and previous is not signal.default_int_handler and not is_asyncio:
        previous(number, frame)


def _restore() -> None:
    while _previous:
        number, previous = _previous.popitem()
        handler = signal.getsignal(number)
        if handler is _on_signal:
            signal.signal(number, previous)
        elif isinstance(handler, loop_signals.Relay) and handler.previous is _on_signal:
            handler.previous = getattr(previous, "previous", previous)
    loop_signals.restore()


def _before_fork() -> None:
    """A signal must not reach the child while it still has our handler."""
    if numbers := set(_previous) | loop_signals.relayed():
        already = signal.pthread_sigmask(signal.SIG_BLOCK, numbers)
        _blocked[threading.get_ident()] = numbers - already


def _after_fork() -> None:
    signal.pthread_sigmask(signal.SIG_UNBLOCK, _blocked.pop(threading.get_ident(), ()))


def _in_child() -> None:
    _listeners.clear()
    _main_listeners.clear()
    _restore()
    _after_fork()


if hasattr(os, "register_at_fork"):
    os.register_at_fork(before=_before_fork, after_in_parent=_after_fork, after_in_child=_in_child)


@contextlib.contextmanager
def on_shutdown(stop: Callable[[], None], give_up: Callable[[], None]) -> Iterator[None]:
    """Call `stop` at the first signal, and `give_up` at a later one. Only the main thread can install a handler."""
    times: List[float] = []

    def listener() -> None:
        times.append(clock.now())
        (give_up if times[-1] - times[0] >= AGAIN_S else stop)()

    is_main = threading.current_thread() is threading.main_thread()
    _listeners.append(listener)
    if is_main:
        for number in () if _main_listeners else (signal.SIGTERM, signal.SIGINT):
            if signal.getsignal(number) not in (signal.SIG_IGN, None):
                _previous[number] = signal.signal(number, _on_signal)
        _main_listeners.append(listener)
    else:
        loop_signals.warn_if_unhandled()
    try:
        yield
    finally:
        for listeners in _listeners, _main_listeners:
            if listener in listeners:  # not after a fork
                listeners.remove(listener)
        if is_main and not _main_listeners:
            _restore()
