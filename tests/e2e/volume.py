"""A cloud volume: an ext4 on a device with a latency, limited IOPS and bandwidth, and pauses.

It has no write cache, and is slow for io_uring and direct I/O too. forgetful_disk.py has the means.

    with volumes(workspace, "node1", "node2") as (first, second):  # The data directories.
        first.shape(**CLOUD)
        second.pause(1.5)
"""

from __future__ import annotations

import contextlib
import math
import sys
import time
from collections.abc import Iterator

import lib
from forgetful_disk import Disk, Medium, serve_at
from wire import Wire

CLOUD = {"latency_s": 0.005, "iops": 3000, "rate": 125e6}
OPERATION_MAX = 256 << 10  # A larger one counts as several.


class SlowMedium(Medium):
    def __init__(self, size: int) -> None:
        super().__init__(size)
        self.operations, self.bytes = Wire(), Wire()
        self.written = 0

    def _charge(self, size: int) -> None:
        self.due = max(self.operations.send(math.ceil(size / OPERATION_MAX)), self.bytes.send(size))

    def read(self, offset: int, size: int) -> bytes:
        self._charge(size)
        return self.durable[offset : offset + size]

    def write(self, offset: int, data: bytes) -> None:
        self._charge(len(data))
        self.written += len(data)
        if self.durable[offset : offset + len(data)] != data:  # Zeros need no memory.
            self.durable[offset : offset + len(data)] = data

    def command(self, word: str) -> int:
        name, *numbers = word.split()
        if name == "shape":
            self.bytes.delay_s, self.operations.rate, self.bytes.rate = map(float, numbers)
            self.operations.delay_s = self.bytes.delay_s
        elif name == "pause":
            self.bytes.free = max(self.bytes.free, time.monotonic() + float(numbers[0]))
        return self.operations.carried if name == "operations" else self.written


class Volume(Disk):
    """It is as fast as it can be until it is shaped."""

    PROGRAM = __file__
    LOOP_FLAGS = ("--direct-io=on",)  # Otherwise, the device has one operation in flight.

    def shape(self, latency_s: float = 0, iops: float = 0, rate: float = 0) -> None:
        """`rate` is in bytes per second. 0 means unlimited."""
        self._tell(f"shape {latency_s} {iops} {rate}")

    def pause(self, seconds: float) -> None:
        """No new operation ends for so long. Returns at once."""
        self._tell(f"pause {seconds}")

    def written(self) -> int:
        """Bytes, so far."""
        return self._tell("written")

    def operations(self) -> int:
        """Reads and writes, so far."""
        return self._tell("operations")


@contextlib.contextmanager
def volumes(
    workspace: lib.Workspace, *names: str, sector: int = 512, mib: int = 4096
) -> Iterator[list[Volume]]:
    """Volumes at these directories of the workspace. Its nodes end before the volumes do."""
    with contextlib.ExitStack() as stack:
        made = [
            stack.enter_context(contextlib.closing(Volume(workspace, name, sector, mib)))
            for name in names
        ]
        try:
            yield made
        finally:
            for volume in made:
                volume.shape()
            for node in workspace.nodes:
                if node.process:
                    node.kill()


if __name__ == "__main__":
    serve_at(sys.argv[1], SlowMedium(int(sys.argv[2])))
