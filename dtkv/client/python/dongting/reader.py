"""Reads a topic page by page. Pure.

A page is fetched by a task of its own, which outlives a wait that is cancelled or times out. The next wait finds its
reply. Nothing is fetched while nobody waits, so a reader holds one page at most, and one that is dropped needs no cleanup.
"""

from collections import deque
from datetime import datetime
from typing import Deque, Literal, Optional, Tuple, Union

from . import operations as do
from .arguments import to_flag, to_number
from .call import is_outage
from .codes import SUCCESS, TOO_STALE, TRIMMED, WRONG_CONSUMER
from .engine import Engine, Options
from .errors import Closed, DongtingError
from .kernel import FOREVER, Task, log
from .names import Path
from .operations import Reply, Text, refusal, to_consumer, to_message, to_path, to_text
from .topics import Message

Start = Union[Literal["first", "last", "end"], int, datetime]

STARTS = {"first": (do.START_FIRST, 0), "last": (do.START_END, 1), "end": (do.START_END, 0)}
WAIT_S = 2.0  # in the node, at the end of the topic; a node that hangs is noticed this much later
RETRY_S = 0.25  # between requests during an outage


def to_start(start: Start) -> Tuple[int, int]:
    if isinstance(start, datetime):
        return do.START_TIME, max(0, round(start.timestamp() * 1e6) // 1000)
    if not isinstance(start, str):
        return do.START_OFFSET, to_number("start", start)
    if start not in STARTS:
        raise ValueError(
            f'start must be "first", "last", "end", an offset or a datetime, not {start!r}'
        )
    return STARTS[start]


class Reader:
    """Iterate over the messages of a topic, in order. The reader continues at another node after a failure.

    start: "first", "last", "end" (only new messages), an offset, or a datetime.
    consumer: if this consumer exists, start at its position instead. Reading does not move the position.
    follow: wait for new messages. Otherwise stop at the end that the topic had when the read began.
    topic_id: raise NotFound unless the topic has this id. Use it with an offset that you have saved.
    """

    def __init__(
        self,
        engine: Engine,
        options: Options,
        path: Path,
        *,
        start: Start = "first",
        consumer: Optional[Text] = None,
        follow: bool = False,
        topic_id: int = 0,
    ) -> None:
        # The shells take messages from here themselves, after their wait has ended. So a cancelled wait takes none.
        self.messages: Deque[Message] = deque()
        self.topic_id = to_number("topic_id", topic_id)
        self._engine = engine
        self._options = options
        self._path = to_path(path)
        self._start = to_start(start)
        self.is_from_now = self._start[0] == do.START_END  # the end moves until it begins
        self._consumer = None if consumer is None else to_text(to_consumer(consumer))
        self._follow = to_flag("follow", follow)
        self._offset: Optional[int] = None  # of the next page; None until the start is known
        self._stop = FOREVER  # the offset at which the read ends
        self._gap: Optional[Reply] = None  # the TRIMMED reply, until it is skipped
        self._fetch: Optional[Task[Reply]] = None
        self._stalled = False  # an outage has been logged, and has not ended
        self._closed = False

    @property
    def position(self) -> Optional[int]:
        try:
            return self.messages[0].offset
        except IndexError:
            return self._offset

    @property
    def ended(self) -> bool:
        position = self.position
        return self._closed or (position is not None and position >= self._stop)

    async def begin(self) -> None:
        """Wait until the start is known."""
        while self._offset is None and not self._closed:
            await self._advance(FOREVER)

    async def fill(self, deadline: float = FOREVER) -> bool:
        """Wait until `messages` is not empty. False: the deadline came first, or the read has ended."""
        while not self.messages:
            if self.ended:
                return False
            if self._gap:
                raise self._error(self._gap)
            if not await self._advance(deadline):
                return False
        return True

    def skip(self) -> None:
        if self._gap:
            self._offset, self._gap = self._gap.body[1], None

    def close(self) -> None:
        self._offset, self._closed = self.position, True
        self.messages.clear()
        if self._fetch:
            self._fetch.cancel()
        self._fetch = None

    async def _advance(self, deadline: float) -> bool:
        """Wait for one reply. False: the deadline came first."""
        fetch = self._fetch = self._fetch or self._engine.kernel.spawn(self._ask())
        if not await self._engine.kernel.wait(fetch, deadline):
            return False
        if fetch is self._fetch:  # otherwise another caller has the reply, or has closed the reader
            self._fetch = None
            self._accept(fetch.result())
        return True

    async def _ask(self) -> Reply:
        """This bypasses the limit on requests in flight, so that readers that wait cannot hold up other calls."""
        start, wait, topic_id = self._start, 0.0, self.topic_id
        if self._stalled:
            await self._engine.nap(RETRY_S)
        if self._offset is not None:
            start, wait = (do.START_OFFSET, self._offset), WAIT_S * self._follow
        elif self._consumer is not None:
            lookup = do.topic_get(self._path)
            reply = await self._engine.ask(lookup, self._options)
            if reply.code != SUCCESS:
                return reply
            self._saw(reply)
            topic = lookup.read(reply)
            topic_id = topic_id or topic.id
            if self._consumer in topic.consumers:
                if topic.consumers[self._consumer].queue:
                    return Reply.own(WRONG_CONSUMER)
                start = do.START_OFFSET, topic.consumers[self._consumer].position
        body = [self._path, *start, None, None, round(wait * 1000), topic_id]
        return await self._engine.ask(
            do.raw(do.TOPIC_READ, body, reads=True),
            self._options._replace(timeout=self._options.timeout + wait, wait=wait),
        )

    def _saw(self, reply: Reply) -> None:
        """A replica that lags behind this reply would deny the topic or the offset."""
        if self._options.stale is not None:
            self._options = self._options._replace(min_index=reply.at)

    def _accept(self, reply: Reply) -> None:
        if self._engine.closed:
            raise Closed()
        passing = is_outage(reply) or reply.code == TOO_STALE
        if self._follow and self._offset is not None and passing:
            if not self._stalled:
                log.warning("still trying to read the topic %s", self._error(reply))
            self._stalled = True
            return
        if reply.code not in (SUCCESS, TRIMMED):
            raise self._error(reply)
        self._saw(reply)
        self._stalled = False
        self._gap = reply if reply.code == TRIMMED else None
        self.topic_id, _, end, offset, items = reply.body[:5]
        if not self._follow:
            self._stop = min(self._stop, end)
            del items[self._stop - offset :]
        self.messages.extend([to_message(*each) for each in enumerate(items, offset)])
        self._offset = offset + len(items)

    def _error(self, reply: Reply) -> DongtingError:
        error = refusal(reply, self._path)
        if reply.code == TRIMMED:
            error.missed = reply.body[1] - reply.body[3]
        return error
