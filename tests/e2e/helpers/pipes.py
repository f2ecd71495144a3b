"""Pipes that act as the reader of a program's log."""

from __future__ import annotations

import os

from lib import until


def full_pipe() -> tuple[int, int, int]:
    """A pipe that takes nothing more, and how many bytes are in it."""
    reader, writer = os.pipe()
    os.set_blocking(writer, False)
    filled = 0
    try:
        while True:
            filled += os.write(writer, b"." * 4096)
    except BlockingIOError:
        os.set_blocking(writer, True)
    return reader, writer, filled


def read_pipe(reader: int, until_text: bytes) -> bytes:
    """All that comes until a text has come."""
    os.set_blocking(reader, False)
    got = bytearray()

    def look() -> bool:
        try:
            got.extend(os.read(reader, 1 << 20))
        except BlockingIOError:
            pass
        return until_text in got

    until(look, f"{until_text!r} in the log")
    return bytes(got)
