"""Latency and bandwidth, for the slow links and the slow volumes of the tests."""

from __future__ import annotations

import asyncio
import time

# A wire may send what it could have sent in this time at once, so a late timer costs no bandwidth.
BURST_S = 0.02
TURN_S = 0.005  # How long one connection has a wire before the next.
PIECE_MIN, PIECE_MAX = 1500, 65536
PIECES_IN_FLIGHT = 1024


class Wire:
    """Carries `rate` units per second in order, or any amount at 0. They arrive after `delay_s`."""

    def __init__(self, delay_s: float = 0.0, rate: float = 0) -> None:
        self.delay_s = delay_s
        self.rate = rate
        self.free = 0.0  # When it has sent everything, by time.monotonic ().
        self.carried = 0

    def send(self, amount: int) -> float:
        """Returns the time of arrival."""
        now = time.monotonic()
        self.carried += amount
        self.free = max(self.free, now - BURST_S) + (amount / self.rate if self.rate else 0)
        return max(self.free, now) + self.delay_s


async def _sleep_until(moment: float) -> None:
    await asyncio.sleep(moment - time.monotonic())


class WireReader:
    """Reads a stream at the far end of a wire. It reads ahead only once the wire has been slow."""

    def __init__(self, reader: asyncio.StreamReader, wire: Wire) -> None:
        self.reader = reader
        self.wire = wire
        self.flight: asyncio.Queue[tuple[float, bytes | OSError]] = asyncio.Queue(PIECES_IN_FLIGHT)
        self.sender: asyncio.Task[None] | None = None

    async def read(self, size: int) -> bytes:
        if not self.sender:
            data = await self.reader.read(size)
            if not self.wire.delay_s and not self.wire.rate:
                self.wire.send(len(data))
                return data
            self.sender = asyncio.create_task(self._send(data, size))
        arrival, piece = await self.flight.get()
        await _sleep_until(arrival)
        if isinstance(piece, OSError):
            raise piece
        return piece

    async def _send(self, data: bytes, size: int) -> None:
        end: bytes | OSError = b""
        try:
            while data:
                piece = data[: max(int(self.wire.rate * TURN_S) or PIECE_MAX, PIECE_MIN)]
                await self.flight.put((self.wire.send(len(piece)), piece))
                await _sleep_until(self.wire.free)
                data = data[len(piece) :] or await self.reader.read(size)
        except OSError as error:
            end = error
        await self.flight.put((self.wire.send(0), end))

    async def close(self) -> None:
        """Drop what is in flight, and end a read that waits."""
        if self.sender:
            self.sender.cancel()
            while not self.flight.empty():
                self.flight.get_nowait()
            self.flight.put_nowait((0, b""))
            await asyncio.wait([self.sender])
