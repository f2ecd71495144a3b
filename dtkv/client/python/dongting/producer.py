"""A named producer, of one topic or of all partitions of a partitioned topic. Pure.

Its numbers stand for one batch only. So once a batch may be in a topic without the caller knowing, it sends no other.
"""

from typing import Any, List, Optional, Sequence

from . import operations as do
from .codes import DUPLICATE, SUCCESS
from .engine import Engine, Options
from .errors import Closed, DongtingError, Duplicate, OutcomeUnknown, SessionUnknown, error_of
from .operations import Fields, Request, Text, to_text
from .partitions import each_of, partition_of
from .topics import ProducerInfo

CHECKPOINT_BYTES_MAX = 256
RETRY_S = 0.05


class Producer:
    def __init__(self, engine: Engine, options: Options, paths: Sequence[Text], name: Text) -> None:
        self.sequence = self.epoch = 0
        self.checkpoint: Optional[bytes] = None
        self._engine = engine
        self._options = options
        self._paths = [do.to_path(path) for path in paths]
        self._name = do.to_name("name", name)
        self._opened: List[ProducerInfo] = []  # by partition
        self._busy = False
        self._in_doubt = False

    async def open(self) -> "Producer":
        requests = [do.raw(do.PRODUCER_OPEN, [path, self._name]) for path in self._paths]
        calls = [self._engine.do(request, self._options) for request in requests]
        for reply in await each_of(self._engine, calls):
            if isinstance(reply, DongtingError):
                raise reply
            self._opened.append(do.to_producer(reply.body))
        lowest = min(self._opened, key=lambda opened: opened.sequence)
        self.sequence, self.checkpoint = lowest.sequence, lowest.checkpoint
        self.epoch = self._opened[0].epoch
        return self

    async def publish(self, batch: List[Fields], checkpoint: Optional[Text]) -> Optional[int]:
        mark = do.to_field("checkpoint", checkpoint)
        self._check(mark)
        self._busy = self._in_doubt = True
        try:
            results = await each_of(self._engine, [*map(self._send, self._split(batch, mark))])
        finally:
            self._busy = False
        errors = [result for result in results if isinstance(result, DongtingError)]
        for error in errors:
            if isinstance(error, (OutcomeUnknown, Duplicate)):
                raise error
        if 0 < len(errors) < len(results):
            advice = "other partitions have their part of the batch, so open the producer again"
            raise error_of(errors[0].code, f"{errors[0]}; {advice}")
        self._in_doubt = False
        if errors:
            raise errors[0]
        self.sequence, self.checkpoint = self.sequence + len(batch), mark
        return results[0] if len(self._paths) == 1 and isinstance(results[0], int) else None

    def undo(self, _: Optional[int]) -> None:
        """The caller of `publish` did not see its result, and might send the batch again under new numbers."""
        self._in_doubt = True

    def _check(self, checkpoint: Optional[bytes]) -> None:
        if checkpoint and len(checkpoint) > CHECKPOINT_BYTES_MAX:
            raise ValueError(
                f"checkpoint may have {CHECKPOINT_BYTES_MAX} bytes, but has {len(checkpoint)}"
            )
        if self._busy:
            raise RuntimeError("a producer sends one batch at a time: wait for the last `publish`")
        if self._in_doubt:
            raise Closed(
                f"the last batch of producer {to_text(self._name)!r} may have been published: "
                "open the producer again, and continue from its sequence or checkpoint"
            )

    def _split(self, batch: List[Fields], checkpoint: Optional[bytes]) -> List[List[Any]]:
        """The body of a publish for each partition that has not passed the batch."""
        count, end = len(self._paths), self.sequence + len(batch)
        parts: List[List[Fields]] = [[] for _ in range(count)]
        for number, fields in enumerate(batch, self.sequence):
            place = number % count if fields[1] is None else partition_of(fields[1], count)
            if number >= self._opened[place].sequence:
                parts[place].append(fields)
        return [
            [path, part, [self._name, at.epoch, max(at.sequence, self.sequence), end, checkpoint]]
            for path, part, at in zip(self._paths, parts, self._opened)
            if at.sequence < end
        ]

    async def _send(self, body: List[Any]) -> int:
        """The numbers make a retry safe even in a new session."""
        kernel, maybe_sent = self._engine.kernel, False
        deadline = kernel.now + self._options.timeout
        while True:
            good = (SUCCESS, DUPLICATE) if maybe_sent else (SUCCESS,)
            request = Request(
                do.PUBLISH, body, lambda got: int(got.body), places=body[:1], good=good
            )
            try:
                return await self._engine.do(
                    request, self._options._replace(timeout=deadline - kernel.now)
                )
            except DongtingError as error:
                if (
                    not isinstance(error, (OutcomeUnknown, SessionUnknown))
                    or kernel.now + RETRY_S >= deadline
                ):
                    if maybe_sent and not isinstance(error, OutcomeUnknown):
                        raise OutcomeUnknown(f"{OutcomeUnknown.text} ({error})") from error
                    raise
                maybe_sent |= isinstance(error, OutcomeUnknown)
            await self._engine.nap(RETRY_S)
