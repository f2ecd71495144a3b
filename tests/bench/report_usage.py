"""What running processes have used: processor time, context switches and system calls."""

from __future__ import annotations

import contextlib
import ctypes
import math
import os
import platform
import struct
import time
from pathlib import Path
from typing import NamedTuple

PERF_EVENT_OPEN = {"x86_64": 298, "aarch64": 241}  # The number of this system call.
PERF_TYPE_TRACEPOINT, PERF_INHERIT, PERF_FLAG_FD_CLOEXEC = 2, 2, 8
TRACEPOINT = Path("/sys/kernel/tracing/events/raw_syscalls/sys_enter/id")


class Usage(NamedTuple):
    processor_us: float
    switches: float
    system_calls: float  # NaN if they were not counted.

    def since(self, earlier: Usage) -> Usage:
        return Usage(*(now - then for now, then in zip(self, earlier)))

    def per(self, operations: float) -> Usage:
        return Usage(*(each / operations for each in self))


def processor_us(pids: list[int]) -> float:
    # This is how Linux numbers the clock of a process. Python has no clock_getcpuclockid.
    return 1e6 * sum(time.clock_gettime(~pid << 3 | 2) for pid in pids)


def open_counter(thread: int) -> int:
    """A descriptor that counts the system calls of a thread, and of those that it starts."""
    event = int(TRACEPOINT.read_text())
    attributes = struct.pack("IIQ24xQ16x", PERF_TYPE_TRACEPOINT, 64, event, PERF_INHERIT)
    arguments = map(ctypes.c_long, (thread, -1, -1, PERF_FLAG_FD_CLOEXEC))
    number = ctypes.c_long(PERF_EVENT_OPEN.get(platform.machine(), -1))
    counter: int = ctypes.CDLL(None, use_errno=True).syscall(number, attributes, *arguments)
    if counter < 0:
        raise OSError(ctypes.get_errno(), "perf_event_open")
    return counter


def can_count_calls() -> bool:
    try:
        os.close(open_counter(0))
    except OSError:
        return False
    return True


class Meter(contextlib.ExitStack):
    """Reads the usage of processes within its context. Counting system calls slows them down."""

    def __init__(self, pids: list[int], counts_calls: bool) -> None:
        super().__init__()
        self.pids = pids
        self.switches: dict[Path, int] = {}  # It keeps the threads that have ended.
        self.counters: list[int] = []
        for thread in self.threads() if counts_calls else []:
            with contextlib.suppress(ProcessLookupError):
                self.counters.append(open_counter(int(thread.name)))
                self.callback(os.close, self.counters[-1])

    def threads(self) -> list[Path]:
        return [thread for pid in self.pids for thread in Path(f"/proc/{pid}/task").iterdir()]

    def read(self) -> Usage:
        used_us = processor_us(self.pids)
        calls = [struct.unpack("Q", os.read(counter, 8))[0] for counter in self.counters]
        for thread in self.threads():
            with contextlib.suppress(FileNotFoundError, ProcessLookupError):
                self.switches[thread] = int((thread / "schedstat").read_text().split()[2])
        return Usage(used_us, sum(self.switches.values()), sum(calls) if calls else math.nan)
