"""Acts on a fatal signal while the main thread is in native code, where Python runs no handler. Only on Linux.

`faulthandler` has a handler in C, which writes a traceback to our socket and then calls Python's. Unlike `set_wakeup_fd`,
it belongs to one signal, and is gone as soon as the program installs a handler of its own.

Two threads wait for a piece of that traceback. One has the jobs released. The other needs no GIL, and ends the process
if nothing else has. Both are started through libc, so that they are real threads under gevent and eventlet too.
"""

from __future__ import annotations

import faulthandler
import os
import signal
import socket
import sys
from typing import Any, Callable, List

try:
    import ctypes

    _libc = ctypes.CDLL(None)
    _python = ctypes.PyDLL(None)
    _libc.fdopen.restype = _python.PyOS_getsig.restype = ctypes.c_void_p
    IS_AVAILABLE = sys.platform == "linux" and hasattr(_libc, "pthread_create")
except (ImportError, AttributeError, OSError, TypeError):
    IS_AVAILABLE = False

HEAD_START_US = 200_000  # of a main thread that is not blocked
REMIND_S = 1  # after the signal, Python's handler is called again
EXIT_S = 4  # after that, the process ends


def reset(number: int) -> None:
    """Give a signal its default action. Unlike `signal.signal`, this works in any thread."""
    if IS_AVAILABLE:
        _python.PyOS_setsig(number, None)


class Watchdog:
    """Serves one signal, which must have a Python handler, for the rest of the life of one process."""

    def __init__(self, number: int, on_signal: Callable[[int], None]) -> None:
        self._number, self._on_signal = number, on_signal
        self._python_handler = _python.PyOS_getsig(number)
        self._threads: List[Any] = []  # ctypes frees a callback that has no reference
        # Datagrams have no end of file, which a reader would take for the signal.
        pair = socket.socketpair(socket.AF_UNIX, socket.SOCK_DGRAM)
        self._reader, self._writer = (end.detach() for end in pair)
        os.set_blocking(self._reader, True)
        os.set_blocking(self._writer, True)
        self._start(self._report)
        self._start(self._exit_later)
        os.set_blocking(self._writer, False)

    def arm(self) -> None:
        """Each `signal.signal` undoes this. A handler that was installed from C stays."""
        if _python.PyOS_getsig(self._number) == self._python_handler:
            faulthandler.unregister(self._number)
            faulthandler.register(self._number, self._writer, all_threads=False, chain=True)

    def _start(self, work: Callable[[], None]) -> None:
        """Waits for the thread, which must not enter an interpreter that is already ending."""

        def main(_argument: object) -> None:
            signal.pthread_sigmask(signal.SIG_BLOCK, signal.valid_signals())
            _libc.write(self._reader, b"!", 1)
            work()

        self._threads.append(ctypes.CFUNCTYPE(None, ctypes.c_void_p)(main))
        thread = ctypes.c_void_p()
        if _libc.pthread_create(ctypes.byref(thread), None, self._threads[-1], None) == 0:
            _libc.read(self._writer, ctypes.create_string_buffer(1), 1)

    def _report(self) -> None:
        if _libc.read(self._reader, ctypes.create_string_buffer(1), 1) == 1:
            _libc.usleep(HEAD_START_US)
            self._on_signal(self._number)

    def _exit_later(self) -> None:
        """Python would need the GIL between two calls, so libc makes them, as destructors of this thread's keys.

        glibc and musl call those in the order of the keys, once the thread has left the interpreter.
        """
        stream = _libc.fdopen(self._reader, b"r")
        calls = [(_libc.getc_unlocked, stream), (_libc.sleep, REMIND_S)]
        if hasattr(_python, "PyErr_SetInterruptEx"):  # since Python 3.10
            calls += [(_python.PyErr_SetInterruptEx, self._number)]
        calls += [(_libc.sleep, EXIT_S), (_libc._exit, 128 + self._number)]
        key, keys = ctypes.c_uint(), []
        for function, _ in calls:
            if _libc.pthread_key_create(ctypes.byref(key), function) != 0:
                return
            keys.append(key.value)
        if stream and keys == sorted(keys):
            for each, (_, argument) in zip(keys, calls):
                _libc.pthread_setspecific(each, ctypes.c_void_p(argument))
