"""A disk that keeps only what was flushed, as real ones do when the power goes.

Run as a program it serves one file to the kernel (FUSE, from its protocol), for a loop device to stand on. What
is written stays in a cache until the file is synced, which is what becomes of each flush of the device. Blocks can
become unreadable. Tests use the class Disk: an ext4 on such a device. Python's standard library only; needs root.
"""

from __future__ import annotations

import collections
import contextlib
import ctypes
import errno
import mmap
import os
import re
import select
import shutil
import struct
import subprocess
import sys
import time
from collections.abc import Iterator

import lib

BLOCK = 4096
WRITE_MAX = 1 << 20
ROOT = 1  # the node id of the only file

INIT, FORGET, GETATTR, SETATTR, OPEN, READ, WRITE = 26, 2, 3, 4, 14, 15, 16
STATFS, RELEASE, FSYNC, FLUSH, INTERRUPT, BATCH_FORGET = 17, 18, 20, 25, 36, 42
SILENT = (FORGET, INTERRUPT, BATCH_FORGET)  # requests without an answer
INIT_MAX_PAGES, INIT_ASYNC_DIO = 1 << 22, 1 << 15
OPEN_DIRECT_IO = 1  # the kernel keeps no copy: after a cut it would show what is gone


class Medium:
    """What is on the disk, and what its cache holds."""

    def __init__(self, size: int) -> None:
        self.size = size
        self.durable = mmap.mmap(-1, size, mmap.MAP_PRIVATE)
        self.cache: dict[int, bytes] = {}  # blocks that were not flushed, by number
        self.powered = True
        self.fails = False  # flushes do, and what they were to keep is lost
        self.flushes = 0  # so far
        self.users = 0  # who have the file open
        self.unreadable: set[int] = set()  # blocks, until they are written anew
        self.due = 0.0  # when the last read or write ends, by time.monotonic ()

    def read(self, offset: int, size: int) -> bytes:
        size = max(min(size, self.size - offset), 0)
        first = offset // BLOCK
        blocks = range(first, (offset + size + BLOCK - 1) // BLOCK)
        if not self.unreadable.isdisjoint(blocks):
            raise OSError(errno.EIO, "")
        data = b"".join(
            self.cache.get(i) or self.durable[i * BLOCK : (i + 1) * BLOCK] for i in blocks
        )
        return data[offset - first * BLOCK :][:size]

    def write(self, offset: int, data: bytes) -> None:
        first, last = offset // BLOCK, (offset + len(data) + BLOCK - 1) // BLOCK
        self.unreadable.difference_update(range(first, last))
        whole = bytearray(self.read(first * BLOCK, (last - first) * BLOCK))
        whole[offset - first * BLOCK : offset - first * BLOCK + len(data)] = data
        for i in range(first, last):
            self.cache[i] = bytes(whole[(i - first) * BLOCK : (i - first + 1) * BLOCK])

    def flush(self) -> None:
        for i, block in self.cache.items():
            self.durable[i * BLOCK : (i + 1) * BLOCK] = block
        self.cache.clear()
        self.flushes += 1

    def command(self, word: str) -> int:
        """What the test does to the disk. Returns the number of flushes."""
        if word == "fail":
            self.fails = True
        elif word in ("on", "off"):
            self.powered = word == "on"
            self.fails = False
            self.cache.clear()
        elif word.startswith("spoil "):
            content, mark = self.read(0, self.size), word[6:].encode()
            self.unreadable.update(
                match.start() // BLOCK for match in re.finditer(re.escape(mark), content)
            )
        return self.flushes


def _attributes(medium: Medium) -> bytes:
    return struct.pack(
        "<6Q10I",
        ROOT,
        medium.size,
        medium.size // 512,
        0,
        0,
        0,
        0,
        0,
        0,
        0o100600,
        1,
        0,
        0,
        0,
        BLOCK,
        0,
    )


def _answer(medium: Medium, operation: int, body: bytes) -> bytes:
    """Carry out one request of the kernel; raises OSError for what is refused."""
    if operation == INIT:
        return struct.pack(
            "<4I2H2I2H8I",
            7,
            31,
            WRITE_MAX,
            INIT_MAX_PAGES | INIT_ASYNC_DIO,
            1024,
            1024,
            WRITE_MAX,
            1,
            WRITE_MAX // BLOCK,
            0,
            *[0] * 8,
        )
    if operation in (GETATTR, SETATTR):
        return struct.pack("<QII", 0, 0, 0) + _attributes(medium)
    if operation == OPEN:
        medium.users += 1
        return struct.pack("<QII", 0, OPEN_DIRECT_IO, 0)
    if operation == STATFS:
        return struct.pack("<5Q10I", medium.size // BLOCK, 0, 0, 1, 0, BLOCK, 255, BLOCK, *[0] * 7)
    if operation == RELEASE:
        medium.users -= 1
    if operation in (RELEASE, FLUSH):
        return b""
    if operation not in (READ, WRITE, FSYNC):
        raise OSError(errno.ENOSYS, "")
    if not medium.powered:
        raise OSError(errno.EIO, "")
    if operation == FSYNC:
        if medium.fails:
            medium.cache.clear()
            raise OSError(errno.EIO, "")
        medium.flush()
        return b""
    offset, size = struct.unpack_from("<QI", body, 8)
    if operation == READ:
        return medium.read(offset, size)
    medium.write(offset, body[40 : 40 + size])
    return struct.pack("<II", size, 0)


def _serve(medium: Medium, device: int) -> None:
    """Answer the kernel, and the test, until that is gone and nobody has the file open any more."""
    sources = [device, 0]
    answers: collections.deque[tuple[float, bytes]] = collections.deque()
    while 0 in sources or medium.users > 0 or answers:
        wait_s = answers[0][0] - time.monotonic() if answers else None
        if wait_s is not None and wait_s <= 0:
            with contextlib.suppress(OSError):  # whoever asked is gone
                os.write(device, answers.popleft()[1])
            continue
        ready, _, _ = select.select(sources, [], [], wait_s)
        if not ready:
            continue
        if 0 in ready:
            word = os.read(0, 100).decode().strip()
            if not word:
                sources.remove(0)
                continue
            os.write(1, b"%d\n" % medium.command(word))
            continue
        try:
            request = os.read(device, WRITE_MAX + BLOCK)
        except OSError as error:
            if error.errno == errno.ENODEV:
                return  # unmounted
            continue  # the request was taken back
        _, operation, unique = struct.unpack_from("<IIQ", request)
        if operation in SILENT:
            continue
        body, code = b"", 0
        try:
            body = _answer(medium, operation, request[40:])
        except OSError as error:
            code = -(error.errno or errno.EIO)
        answer = struct.pack("<IiQ", 16 + len(body), code, unique) + body
        if operation in (READ, WRITE):
            answers.append((medium.due, answer))
        else:
            answers.appendleft((0, answer))


def serve_at(path: str, medium: Medium) -> None:
    """Serve a medium at a path, which is a file."""
    device = os.open("/dev/fuse", os.O_RDWR | os.O_NONBLOCK)
    options = f"fd={device},rootmode=100000,user_id=0,group_id=0,allow_other,max_read={WRITE_MAX}"
    libc = ctypes.CDLL(None, use_errno=True)
    if libc.mount(b"forgetful", path.encode(), b"fuse", 0, options.encode()) != 0:
        raise OSError(ctypes.get_errno(), "mounting a FUSE file")
    os.write(1, b"0\n")
    try:
        _serve(medium, device)
    finally:
        lazily = 2
        libc.umount2(path.encode(), lazily)


def _keep_mounts() -> None:
    """What this process and its children mount from now on is seen by them only, and goes with them."""
    clone_newns, recursive, private = 0x20000, 0x4000, 1 << 18
    libc = ctypes.CDLL(None, use_errno=True)
    if (
        libc.unshare(clone_newns) != 0
        or libc.mount(None, b"/", None, recursive | private, None) != 0
    ):
        raise OSError(ctypes.get_errno(), "mounts of its own")


class Disk:
    """An ext4 whose power can be cut, at `place`, on a device with sectors of a size."""

    PROGRAM = __file__
    LOOP_FLAGS: tuple[str, ...] = ()

    def __init__(
        self, workspace: lib.Workspace, name: str, sector: int = 512, mib: int = 160
    ) -> None:
        needs = ("/dev/fuse", "/dev/loop-control")
        if (
            os.geteuid() != 0
            or not all(map(os.path.exists, needs))
            or not shutil.which("mkfs.ext4")
        ):
            raise lib.Skipped("a disk with faults needs root, FUSE, loop devices and mkfs.ext4")
        self.sector = sector
        self.place: str = workspace.directory(name)
        self.image: str = workspace.file(f"{name}.disk")
        self.loop = ""
        self.mounted = False
        self.server = subprocess.Popen(
            [sys.executable, "-B", self.PROGRAM, self.image, str(mib << 20)],
            stdin=subprocess.PIPE,
            stdout=subprocess.PIPE,
        )
        self._hear()
        # The server must not be among those whose end unmounts the ext4: that waits for the server.
        _keep_mounts()
        self._attach()
        lib.run(
            ["mkfs.ext4", "-q", "-E", "nodiscard,lazy_itable_init=0,lazy_journal_init=0", self.loop]
        )
        self._mount()

    def _hear(self) -> int:
        assert self.server.stdout
        return int(self.server.stdout.readline())

    def _tell(self, word: str) -> int:
        assert self.server.stdin
        self.server.stdin.write(word.encode() + b"\n")
        self.server.stdin.flush()
        return self._hear()

    def _attach(self) -> None:
        flags = ["--sector-size", str(self.sector), *self.LOOP_FLAGS]
        self.loop = lib.run(["losetup", "--find", "--show", *flags, self.image]).text.strip()
        lib.check(self._is_attached(), f"{self.loop} does not stand on {self.image}")

    def _mount(self) -> None:
        lib.run(["mount", "-t", "ext4", self.loop, self.place])
        self.mounted = True
        lib.run(["losetup", "--detach", self.loop])  # once it is unmounted, by whomever

    def flushes(self) -> int:
        """How often the device was flushed."""
        return self._tell("count")

    def cut(self) -> None:
        """The power goes; nobody may use the disk any more until it is on again."""
        self._tell("off")

    def fail(self) -> None:
        """From now on flushes fail."""
        self._tell("fail")

    def on(self) -> None:
        """The machine starts again, after the processes that used the disk are gone."""
        self._between_mounts("on")

    def spoil(self, mark: str) -> None:
        """Blocks that hold a mark cannot be read any more; nobody uses the disk."""
        self._between_mounts(f"spoil {mark}")

    def _between_mounts(self, word: str) -> None:
        self._leave()
        self._tell(word)
        self._attach()
        self._mount()

    def _leave(self) -> None:
        if self.mounted:
            lib.until(self._unmount, f"nobody uses {self.place}")
        lib.until(lambda: not self._is_attached(), f"{self.loop} has let go of {self.image}")

    def _unmount(self) -> bool:
        """False: somebody uses it. The kernel ends what a killed process had in io_uring a little later."""
        ran = lib.run(["umount", self.place], code=None, env={"LC_ALL": "C"})
        lib.check(ran.code == 0 or "busy" in ran.err, f"umount: {ran.err}")
        self.mounted = ran.code != 0
        return not self.mounted

    def _is_attached(self) -> bool:
        """Does the device stand on this image? Once it is free, another test may take it at once."""
        try:
            with open(
                f"/sys/block/{os.path.basename(self.loop)}/loop/backing_file", encoding="utf-8"
            ) as file:
                return os.path.samefile(file.read().strip(), self.image)
        except OSError:
            return False

    def close(self) -> None:
        self._leave()
        assert self.server.stdin
        self.server.stdin.close()
        self.server.wait(lib.WAIT_S)
        subprocess.run(["umount", "--lazy", self.image], check=False)


@contextlib.contextmanager
def disk_of(workspace: lib.Workspace, sector: int = 512) -> Iterator[Disk]:
    """A disk for a test's nodes, which end before it does."""
    disk = Disk(workspace, "disk", sector)
    try:
        yield disk
    finally:
        for node in workspace.nodes:
            if node.process:
                node.kill()
        disk.close()


if __name__ == "__main__":
    serve_at(sys.argv[1], Medium(int(sys.argv[2])))
