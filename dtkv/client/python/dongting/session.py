"""A session at one group: gives its writes their numbers, so that each happens once. Pure.

A number is given with `try_begin` or `begin`, and back with `settle`, once nobody will send that write again. The lowest number not
given back is the acknowledgement: what is below, the group forgets.
"""

from collections import deque
from typing import TYPE_CHECKING, Deque, Optional, Set

from .codes import CLOSED, SESSION_UNKNOWN, SESSION_WINDOW_FULL, UNKNOWN_GROUP
from .errors import error_of
from .kernel import Cancelled, Promise
from .operations import SESSION_KEEPALIVE, SESSION_OPEN, Reply, is_referral
from .pacer import Pacer

if TYPE_CHECKING:
    from .engine import Engine

WINDOW = 1024  # numbers at once, unless the node says otherwise
LABEL_BEATS = 10  # a node that has restarted learns the label only from a keepalive
_OWN_LIMIT = (
    "a session may have 1 MiB of unacknowledged replies; send fewer writes at once, "
    "or raise the timeout"
)

# docs/internals/PROTOCOL.md, "Acknowledge without writing", explains these.
IGNORED_BYTES = 64
LARGE_BYTES = 4096
IDLE_S = 0.1


class Session:
    def __init__(self, engine: "Engine", group: int, lane: int, ttl: float) -> None:
        self.id = 0  # until it is open
        self.group = group
        self.lane = lane
        self.ttl = ttl
        self.ended: Promise[None] = Promise(engine.kernel)  # lost or closed, with all it owned
        self.refusal: Optional[Reply] = None  # why it was not opened
        self.owns_keys = False  # a write with owned=True was sent in it
        self.owns_in: Set[bytes] = set()  # the directories of those keys, which may change groups
        self.pacer: Optional[Pacer] = None  # while writes are sent in rounds
        self.ack = 1
        self._next = 1
        self._kept_bytes = 0  # of replies, since the last acknowledgement without a write
        self._acknowledging = False  # the task that sends it is running
        self._limit: Optional[Reply] = None  # the last refusal that named a limit
        self._limit_end = 0  # it explains delays until the writes below this number are settled
        self._was_refused = False  # a write was, since the last look at the time to live
        self._settled: Set[int] = set()
        self._queue: Deque[Promise[int]] = deque()
        self._engine = engine
        engine.kernel.background(self._live())

    def is_open(self) -> bool:
        return self.id != 0 and not self.ended.known

    def try_begin(self) -> int:
        """A number for a write; 0: it has to wait for one."""
        number = self._next
        if self._queue or not self.is_open() or number >= self.ack + self._window():
            return 0
        self._next = number + 1
        return number

    async def begin(self, deadline: float) -> int:
        """A number for a write, when there is one; 0: not in time, or the session has ended."""
        promise: Promise[int] = Promise(self._engine.kernel)
        self._queue.append(promise)
        self._admit()
        if not promise.known:
            self._engine.kernel.at(deadline, promise, 0)
        try:
            return await promise
        except Cancelled:
            # A number that nobody acknowledges would stall the session once its window is full.
            promise.resolve(0)
            if promise.result() and not self.ended.known:
                self.settle(promise.result())
            raise

    def is_congested(self) -> bool:
        """Would the next write have to wait for its number, or for its round?"""
        return self.is_open() and bool(self.pacer or self._next >= self.ack + self._window())

    def _window(self) -> int:
        return self._engine.links.limits.get("session_replies_max") or WINDOW

    def _admit(self) -> None:
        window = self._window()
        while self._queue and self.is_open() and self._next < self.ack + window:
            promise = self._queue.popleft()
            if not promise.known:
                promise.resolve(self._next)
                self._next += 1

    def settle(self, number: int) -> None:
        if number == self.ack:
            self.ack += 1
        else:
            self._settled.add(number)
        while self.ack in self._settled:
            self._settled.remove(self.ack)
            self.ack += 1
        if self.pacer:
            self._advance(self.pacer)
        if self._queue:
            self._admit()

    def note_kept(self, size: int) -> None:
        """The group keeps a reply of this size until it is acknowledged."""
        if size <= IGNORED_BYTES:
            return
        self._kept_bytes += size
        if self._kept_bytes >= LARGE_BYTES and not self._acknowledging and not self._engine.closed:
            self._acknowledging = True
            self._engine.kernel.background(self._acknowledge_when_idle())

    async def _acknowledge_when_idle(self) -> None:
        kernel = self._engine.kernel
        while self._kept_bytes >= LARGE_BYTES:
            before = self._next
            if await kernel.wait(self.ended, kernel.now + IDLE_S):
                return
            if before == self._next == self.ack:
                self._kept_bytes = 0
                if not await self._engine.acknowledge(self):
                    self._kept_bytes = LARGE_BYTES
        self._acknowledging = False

    def note_limit(self, refusal: Reply) -> None:
        """A write got BUSY or SESSION_WINDOW_FULL. The limit that it names also delays the writes behind it."""
        self._was_refused = True
        if refusal.message:
            self._limit, self._limit_end = refusal, self._next

    def limit(self) -> Reply:
        """The outcome of a write that was held until its timeout."""
        if self._limit and self.ack < self._limit_end:
            return self._limit
        return Reply.own(SESSION_WINDOW_FULL, _OWN_LIMIT)

    def refused(self, number: int) -> bool:
        """A write got SESSION_WINDOW_FULL. True: it is to wait for its round. False: for a pause."""
        if self.ended.known:
            return False
        self.pacer = self.pacer or Pacer(self._engine.kernel, number)
        waits = self.pacer.refused(number)
        self._advance(self.pacer)
        return waits

    def _advance(self, pacer: Pacer) -> None:
        idle = self.ack == self._next and not self._queue
        if not pacer.advance(self.ack, idle=idle, window=self._window()):
            self._stop_pacing()

    def _stop_pacing(self) -> None:
        if self.pacer:
            self.pacer.release_all()
        self.pacer = None

    def end(self) -> None:
        """It is gone, or to be used no more. Writes that wait for a number go to the next one."""
        if self.is_open():
            self._engine.session_ended(self)
        self.ended.resolve(None)
        self._stop_pacing()
        for promise in self._queue:
            promise.resolve(0)

    async def _live(self) -> None:
        """Open it, then keep it alive. Writes do that too, unless a limit keeps them from the group."""
        ask = self._engine.ask_again
        reply = await ask(SESSION_OPEN, [round(self.ttl * 1000)], self.group, self.lane)
        if reply.code != 0:
            why = reply.message or error_of(reply.code)
            self.refusal = reply.saying(f"cannot open a session: {why}")
            self.end()
            return
        self.id, ttl_ms = reply.body
        self.ttl = ttl_ms / 1000
        if self._engine.closed:  # the engine has waited for the id only to close the session
            self.refusal = Reply.own(CLOSED)
            self.end()
            return
        self._admit()
        renewed, groupless, beats = self.ack, 0, 0
        while not self.ended.known:
            await self._engine.kernel.sleep(self.ttl / 3)
            is_due, self._was_refused = self._was_refused or self.ack == renewed, False
            beats += 1
            if (is_due or beats % LABEL_BEATS == 0) and not self.ended.known:
                reply = await ask(SESSION_KEEPALIVE, [self.id], self.group, self.lane)
                # A group that has been unknown for a whole time to live is taken to be removed.
                unknown = reply.code == UNKNOWN_GROUP and not is_referral(reply)
                groupless = groupless + 1 if unknown else 0
                if reply.code == SESSION_UNKNOWN or groupless > 3:
                    self.end()
            renewed = self.ack
