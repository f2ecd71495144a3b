"""Publishes a stream of messages in order, with one request in flight. Pure.

Callers append to the queue from their own threads, because a switch of threads costs far more than a message. Only the
sender removes messages, once they are acknowledged.
"""

import copy
from collections import deque
from typing import Deque, List, Optional, Tuple

from .codes import (
    BATCH_TOO_LARGE,
    CLIENT_REQ_ERROR,
    OUTCOME_UNKNOWN,
    OVER_QUOTA,
    TOO_BIG,
    TOPIC_FULL,
    VALUE_TOO_LONG,
)
from .engine import Engine, Options
from .errors import Closed, DongtingError
from .kernel import FOREVER, Promise, log
from .names import Path
from .operations import Fields, Headers, Text, publishing, to_fields, to_path, to_text

BATCH_BYTES = 1 << 20
QUEUE_BYTES = 2 * BATCH_BYTES  # the request in flight, and the next one
FIELD_BYTES = 64  # counted for each field besides its length, so that empty messages count too

# After these refusals a smaller batch may succeed. Where a publisher stops must not depend on how it packed messages.
DIVISIBLE = (BATCH_TOO_LARGE, CLIENT_REQ_ERROR, OVER_QUOTA, TOO_BIG, TOPIC_FULL, VALUE_TOO_LONG)


class Publisher:
    def __init__(self, engine: Engine, options: Options, path: Path) -> None:
        self.published = 0
        self.uncertain = 0
        self.last_offset: Optional[int] = None
        self.sending = False  # while this is true, the sender will see a message that is added
        self.closed = False
        self._engine = engine
        self._options = options
        self._path = to_path(path)
        self._queue: Deque[Tuple[Fields, int]] = deque()  # messages with their sizes
        self._bytes = 0  # of the queue; threads may race for it, so each request counts it again
        self._batch_max = BATCH_BYTES // FIELD_BYTES  # in messages
        self._error: Optional[DongtingError] = None
        self._invalid = ""  # why a message was not accepted; those before it are still sent
        self._progress: Promise[None] = Promise(engine.kernel)

    def check(self) -> None:
        """Raise the error that has stopped the publisher. Closing the store then need not report it."""
        if self._error:
            self._engine.publishers.discard(self)
            raise copy.copy(self._error)
        if self._invalid:
            raise Closed(f"the publisher has stopped at an invalid message: {self._invalid}")

    def to_fields(self, value: Optional[Text], key: Optional[Text], headers: Headers) -> Fields:
        """Check a message for `add`. An invalid one stops the publisher, so that the stream has no hole."""
        try:
            return to_fields(value, key, headers)
        except Exception as error:
            self._invalid = self._invalid or f"{type(error).__name__}: {error}"
            raise

    def has_pending(self) -> bool:
        return bool(self._queue) and not self._error

    def _is_full(self) -> bool:
        return self._bytes >= QUEUE_BYTES and self.has_pending()

    def add(self, fields: Fields) -> bool:
        """Queue a message; `start` must follow unless `sending`. False: wait for `space` first."""
        self.check()
        if self._engine.closing:
            raise Closed()
        if self.closed:
            raise Closed(f"{to_text(self._path)}: the publisher is closed")
        if self._is_full():
            return False
        size = FIELD_BYTES * len(fields) + sum(map(len, filter(None, fields)))
        self._bytes += size
        self._queue.append((fields, size))
        return True

    def start(self) -> None:
        if not self.sending and self.has_pending():
            self.sending = True
            self._engine.publishers.add(self)
            self._engine.kernel.background(self._send())

    async def space(self) -> None:
        self.start()
        while self._is_full():
            await self._engine.kernel.wait(self._progress, FOREVER)

    async def drain(self) -> None:
        """Wait until the messages added so far are acknowledged, or the publisher has stopped."""
        self.start()
        goal = self.published + len(self._queue)
        while self.published < goal and not self._error:
            await self._engine.kernel.wait(self._progress, FOREVER)

    def _batch(self) -> List[Fields]:
        batch: List[Fields] = []
        total = 0
        for fields, size in self._queue.copy():
            total += size
            if batch and (total > BATCH_BYTES or len(batch) == self._batch_max):
                break
            batch.append(fields)
        return batch

    async def _send(self) -> None:
        batch = self._batch()
        try:
            offset = await self._engine.do(publishing(self._path, batch), self._options)
        except DongtingError as error:
            self._refused(error, len(batch))
        else:
            self._acknowledged(offset, len(batch))
        self._progress.resolve(None)
        self._progress = Promise(self._engine.kernel)
        self.sending = False
        self.start()

    def _acknowledged(self, offset: int, count: int) -> None:
        self.published += count
        self.last_offset = offset + count - 1
        for _ in range(count):
            self._queue.popleft()
        self._bytes = sum(size for _, size in self._queue.copy())
        if count == self._batch_max:
            self._batch_max += count // 8 + 1
        self._engine.publishers.discard(self)

    def _refused(self, error: DongtingError, count: int) -> None:
        if count > 1 and error.code in DIVISIBLE:
            self._batch_max = count // 2
            return
        self.uncertain = count if error.code == OUTCOME_UNKNOWN else 0
        self._error = error
        self._queue.clear()
        log.warning("a publisher has stopped after %d messages: %s", self.published, error)
