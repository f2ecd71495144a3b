"""A named producer, of one topic or of all partitions of a partitioned topic. Pure.

Its numbers stand for one batch only. So once a batch may be in a topic without the caller knowing, it sends no other.
"""

import hashlib
import struct
from typing import Any, Dict, List, Optional, Sequence, Union

from . import operations as do
from .codes import DUPLICATE, FENCED, SUCCESS
from .engine import Engine, Options
from .errors import DongtingError, Duplicate, OutcomeUnknown, OutOfSequence, SessionUnknown
from .names import Path
from .operations import Fields, Request, Text, to_text
from .partitions import PartlyPublished, each_of, partition_of
from .topics import ProducerInfo, Published

RETRY_S = 0.05
NO_DIGEST = bytes(8)
TRIAL_EPOCH = 0  # no producer has it, so a node only checks the size of such a publish
FIELD_BYTES = 8  # the most that the encoding adds to a field

Answers = Dict[int, Union[int, DongtingError]]  # by partition: the first offset, or the error


def digest_after(digest: bytes, fields: Fields) -> bytes:
    value, key = fields[:2]
    lengths = struct.pack(
        "<II", 0 if key is None else len(key) + 1, 0 if value is None else len(value) + 1
    )
    return hashlib.sha256(digest + lengths + (key or b"") + (value or b"")).digest()[: len(digest)]


def _is_large(part: List[Fields], limits: Dict[str, int]) -> bool:
    """Whether a node might refuse one request with these messages for its size."""
    total = headers = 0
    for fields in part:
        value, count = len(fields[0] or b""), len(fields) // 2 - 1
        size = FIELD_BYTES * len(fields) + sum(map(len, filter(None, fields)))
        if (
            value > limits.get("value_bytes_max", 1 << 20)
            or size - value > do.KEY_AND_HEADERS_BYTES_MAX
            or count > do.HEADERS_MAX
        ):
            return True
        total, headers = total + size, headers + count
    items = len(part) + headers // do.HEADERS_PER_ITEM
    bytes_max = limits.get("frame_bytes_max", 8 << 20) // 2
    return total > bytes_max or items > limits.get("batch_items_max", 10000)


class Producer:
    def __init__(self, engine: Engine, options: Options, paths: Sequence[Path], name: Text) -> None:
        self.sequence = self.epoch = 0
        self.checkpoint: Optional[bytes] = None
        self._engine = engine
        self._options = options
        self._paths = [do.to_path(path) for path in paths]
        self._name = do.to_name("name", name)
        self._opened: List[ProducerInfo] = []  # by partition
        self._digests: List[bytes] = []  # likewise
        self._digest = NO_DIGEST  # at `sequence`; not used with a single partition
        self._busy = False
        self._in_doubt = False

    async def open(self) -> "Producer":
        requests = [do.raw(do.PRODUCER_OPEN, [path, self._name]) for path in self._paths]
        calls = [self._engine.do(request, self._options) for request in requests]
        for reply in await each_of(self._engine, calls):
            if isinstance(reply, DongtingError):
                raise reply
            self._opened.append(do.to_producer(reply.body))
            self._digests.append(reply.body[5] if len(reply.body) > 5 else NO_DIGEST)
        lowest = min(self._opened, key=lambda opened: opened.sequence)
        self.sequence, self.checkpoint = lowest.sequence, lowest.checkpoint
        self._digest = self._digests[self._opened.index(lowest)]
        self.epoch = self._opened[0].epoch
        return self

    @property
    def replay_until(self) -> int:
        return max(self.sequence, *(at.sequence for at in self._opened))

    async def publish(self, batch: List[Fields], checkpoint: Optional[Text]) -> Optional[int]:
        mark = do.to_field("checkpoint", checkpoint)
        self._check(mark)
        several = len(self._paths) > 1
        digest = self._check_replay(batch) if several else NO_DIGEST
        places = [self._place(number, fields) for number, fields in enumerate(batch, self.sequence)]
        bodies = self._split(batch, places, [mark, digest] if several else [mark])
        self._busy = self._in_doubt = True
        try:
            if several:
                await self._check_size(bodies)
            results = await each_of(self._engine, [*map(self._send, bodies.values())])
        finally:
            self._busy = False
        errors = [result for result in results if isinstance(result, DongtingError)]
        if errors:
            if several and any(isinstance(result, (int, OutcomeUnknown)) for result in results):
                raise self._partly(places, dict(zip(bodies, results)), errors[0]) from errors[0]
            self._in_doubt = any(
                isinstance(error, (OutcomeUnknown, Duplicate, OutOfSequence)) for error in errors
            )
            raise errors[0]
        self._in_doubt = False
        self.sequence, self.checkpoint, self._digest = self.sequence + len(batch), mark, digest
        return results[0] if not several and isinstance(results[0], int) else None

    def undo(self, _: Optional[int]) -> None:
        """The caller of `publish` did not see its result, and might send the batch again under new numbers."""
        self._in_doubt = True

    def _check(self, checkpoint: Optional[bytes]) -> None:
        if checkpoint and len(checkpoint) > do.CHECKPOINT_BYTES_MAX:
            raise ValueError(
                f"checkpoint may have {do.CHECKPOINT_BYTES_MAX} bytes, but has {len(checkpoint)}"
            )
        if self._busy:
            raise RuntimeError("a producer sends one batch at a time: wait for the last `publish`")
        if self._in_doubt:
            raise OutcomeUnknown(
                f"the last batch of producer {to_text(self._name)!r} may have been published: "
                "open the producer again, and continue from its sequence or checkpoint"
            )

    def _check_replay(self, batch: List[Fields]) -> bytes:
        """Compare with each partition whose sequence the batch reaches, and return the digest after the batch."""
        digests = [self._digest]
        for fields in batch:
            digests.append(digest_after(digests[-1], fields))
        for path, at, digest in zip(self._paths, self._opened, self._digests):
            ahead = at.sequence - self.sequence
            if 0 <= ahead < len(digests) and digests[ahead] != digest:
                raise OutOfSequence(
                    f"{to_text(path)} has other messages among the first {at.sequence} of producer {at.name!r}, "
                    "so the batch was not sent: publish the same messages in the same order as before, "
                    "or use a new name"
                )
        return digests[-1]

    async def _check_size(self, bodies: Dict[int, List[Any]]) -> None:
        """A part that can never be published must stop the batch before other partitions take theirs."""
        try:
            for path, part, numbers in bodies.values():
                if _is_large(part, self._engine.links.limits):
                    await self._send([path, part, [self._name, TRIAL_EPOCH, *numbers[2:]]])
        except DongtingError as error:
            self._in_doubt = isinstance(error, OutcomeUnknown)
            raise

    def _place(self, number: int, fields: Fields) -> Optional[int]:
        """A message's partition, or None if that already has it."""
        count = len(self._paths)
        place = number % count if fields[1] is None else partition_of(fields[1], count)
        return place if number >= self._opened[place].sequence else None

    def _split(
        self, batch: List[Fields], places: List[Optional[int]], stored: Fields
    ) -> Dict[int, List[Any]]:
        """The body of a publish for each partition that has not passed the batch."""
        first, end = self.sequence, self.sequence + len(batch)
        bodies: Dict[int, List[Any]] = {
            i: [self._paths[i], [], [self._name, at.epoch, max(at.sequence, first), end, *stored]]
            for i, at in enumerate(self._opened)
            if at.sequence < end
        }
        for place, fields in zip(places, batch):
            if place is not None:
                bodies[place][1].append(fields)
        return bodies

    def _partly(
        self, places: List[Optional[int]], answers: Answers, cause: DongtingError
    ) -> PartlyPublished:
        results: List[Union[Published, DongtingError]] = []
        for place in places:
            if place is None:
                results.append(Duplicate())
            elif isinstance(answer := answers[place], int):
                results.append(Published(to_text(self._paths[place]), answer))
                answers[place] = answer + 1
            else:
                results.append(answer)
        partly = PartlyPublished(
            f"{cause}; some partitions may have their part of the batch: "
            "open the producer again, and publish the same messages from its sequence on"
        )
        partly.results = results
        return partly

    async def _send(self, body: List[Any]) -> int:
        """The numbers make a retry safe even in a new session."""
        kernel, maybe_sent = self._engine.kernel, False
        deadline = kernel.now + self._options.timeout
        while True:
            good = (SUCCESS, DUPLICATE) if maybe_sent else (SUCCESS,)
            if body[2][1] == TRIAL_EPOCH:
                good = (FENCED,)
            request = Request(
                do.PUBLISH, body, lambda got: int(got.body or 0), places=body[:1], good=good
            )
            try:
                return await self._engine.do(
                    request, self._options._replace(timeout=deadline - kernel.now)
                )
            except DongtingError as error:
                may_pass = isinstance(error, (OutcomeUnknown, SessionUnknown))
                if not may_pass or kernel.now + RETRY_S >= deadline:
                    if maybe_sent and not isinstance(error, OutcomeUnknown):
                        raise OutcomeUnknown(f"{OutcomeUnknown.text} ({error})") from error
                    raise
                maybe_sent |= isinstance(error, OutcomeUnknown)
            await self._engine.nap(RETRY_S)
