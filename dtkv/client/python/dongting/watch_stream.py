"""The stream of one lane of a watch: every change in one group once and in order, whatever nodes and connections do. Pure.

It continues after the last index of which everything has come, at another node if need be. A log entry may come in
pieces, which are collected and queued together.

A node that is not sent the option `parts` ends the stream when the subtree moves, with an index at which the new group
continues. The stream is then arriving: it follows every MOVED, keeping its index, until a group accepts it.
"""

from collections import deque
from typing import TYPE_CHECKING, Any, Deque, Dict, List, NamedTuple, Optional, Tuple, Union

from . import codes, operations as do
from .errors import error_of
from .kernel import FOREVER, Promise, backoff, log
from .links import READY, Link
from .operations import Node, Reply, to_node, to_path, to_text
from .places import move_pause
from .reasons import NO_PERMISSION
from .watch_gather import Settled, Tie
from .watch_merge import STATE, STATE_END, WRITES, Lane

if TYPE_CHECKING:
    from .engine import Engine
    from .watch import Watch

OPEN_S = 3.0  # a node may take so long to begin
BEAT_S = 2.0  # so often it is asked whether it hears its leader
ANSWER_S = 2.5  # and has to answer
STALE_MS = 3000  # a node whose state is older is left
PAUSE_S = (0.02, 1.0)
WARN_AFTER = 20  # failures in a row, after which a warning is logged
HOPS_AT_ONCE = 3  # from group to group; then the new group is not ready yet
WARN_AFTER_HOPS = 100  # about a quarter of a minute
WINDOW = 1 << 20  # bytes sent ahead of what was taken
MUTE_BEATS = 3  # answered without a push, although the node was free to send one
HOPS_QUIET = 30  # about a second; then the stream counts as lost
AWAY_AFTER = 3  # failures in a row, after which other lanes need not wait for this one
GONE_AFTER = 8  # answers that the group does not exist, beyond one from each node
TIE = 3  # in the place of an item's operation

# No other node would serve the watch.
FINAL = (
    codes.INVALID_KEY,
    codes.KEY_TOO_LONG,
    codes.CLIENT_REQ_ERROR,
    codes.UNKNOWN_OPERATION,
    codes.DENIED,
)


class Change(NamedTuple):
    """An event of a watch. `kind` is one of these:

    "put", "remove": the key or directory at `path` was written or removed.
    "complete": the events so far make up the whole state at the index `at`.
    "missed": changes were lost. Discard your copy: a "put" for every existing key follows, and then "complete".

    `at` is always an index of the watched path's group. For a change in a subtree that is mounted below the path, it
    says how far the watch was in that group, and `node` has the key's own indexes.
    """

    kind: str
    path: str
    value: Optional[bytes]
    at: int
    node: Optional[Node] = None
    previous: Optional[Node] = None


class Inbox:
    """What comes to a stream, to be awaited one by one. None: the connection ended."""

    def __init__(self, engine: "Engine") -> None:
        self._kernel = engine.kernel
        self.replies: Deque[Optional[Reply]] = deque()
        self._news: Promise[None] = Promise(engine.kernel)

    def put(self, reply: Optional[Reply]) -> None:
        self.replies.append(reply)
        self._news.resolve(None)

    def drop_pushes(self) -> int:
        """Discard the pushes that have come, but not the end of the stream. Returns their number."""
        count = len(self.replies)
        self.replies = deque(reply for reply in self.replies if reply is None or reply.code)
        return count - len(self.replies)

    async def next(self, wait_s: float = FOREVER) -> Optional[Reply]:
        if not self.replies:
            self._news = Promise(self._kernel)
            if wait_s < FOREVER:
                self._kernel.at(self._kernel.now + wait_s, self._news, None)
            await self._news
        return self.replies.popleft() if self.replies else None


class Stream:
    def __init__(self, engine: "Engine", watch: "Watch", lane: Lane) -> None:
        self.lane = lane
        self.is_lost = not lane.is_sequel  # no node serves it, and not just because of a move
        self._engine, self._watch, self._path = engine, watch, watch.path
        self._wants_state = lane.wants_state
        self._reached = lane.after  # everything up to this index has come
        cached = 0 if lane.is_sequel else engine.places.route([self._path])
        self.group = lane.group or cached or engine.group  # that is asked
        self._is_remembered = bool(cached and not lane.group)  # only the cache has named the group
        self._arriving = lane.after is not None  # no group has accepted it with that index yet
        self._origin = lane.group or None  # the group that promised to continue after `_reached`
        self._hops = 0  # from group to group since it was last served
        self._refusals = 0  # nodes in a row whose history does not reach back
        self._unknown = 0  # nodes in a row that know nothing of the group
        self._limited = 0  # refusals for a limit before it was first served
        self._over = False
        self._trouble = ""  # the last refusal by a node
        self._stream: Optional[List[Any]] = None  # link, id, last push that came, last acknowledged
        self._task = engine.kernel.background(self._serve())

    def close(self) -> None:
        self._over = True
        self._task.cancel()

    def acknowledge(self) -> None:
        """What came was taken: the node may send more."""
        if self._stream and self._stream[3] < self._stream[2] and not self.lane.queue:
            link, stream, came, _ = self._stream
            self._stream[3] = came
            body = [stream, came]
            self._engine.links.post(link, do.WATCH_ACK, body, self.group, ANSWER_S, {5: 2})

    def cause(self) -> str:
        """Why no node serves it."""
        return self._trouble or self._engine.links.trouble()[1] or "no answer"

    async def _serve(self) -> None:
        """Have one node after the other tell what happens."""
        engine, failures = self._engine, 0
        while not engine.closed and not self._over:
            link = await engine.links.choose(self.group, engine.kernel.now + OPEN_S)
            hopped = False
            if link:
                reached = self._reached
                try:
                    reply = await self._follow(link)
                except (TypeError, ValueError, LookupError) as error:
                    reply = None
                    engine.links.closed_by(
                        link, f"the reply is not valid in the Dongting protocol: {error}"
                    )
                self._stream = None
                if self._over:
                    return
                hopped = reply is not None and self._is_hop(reply)
                failures = 0 if hopped or self._reached != reached else failures + 1
                self._hops += hopped
                if reply:
                    self._refused(reply, link)
                else:
                    engine.links.leave(self.group, link)
            else:
                refused, text = engine.links.trouble()
                if refused:
                    reason = engine.links.reason(self.group)
                    self._watch.end(error_of(codes.DENIED, text, reason=reason))
                failures += 1
            if self._is_remembered and failures >= AWAY_AFTER:  # The subtree may have left it.
                engine.places.forget(self.group)
                self.group, self._is_remembered, failures = engine.group, False, 0
            self.is_lost |= not hopped or self._hops >= HOPS_QUIET
            self.lane.is_away = failures >= AWAY_AFTER
            self._watch.advance()
            if failures == WARN_AFTER or (hopped and self._hops == WARN_AFTER_HOPS):
                log.warning(
                    "no node is serving the watch on %r; the client is still trying: %s",
                    to_text(self._path),
                    self.cause(),
                )
            if failures:
                await engine.kernel.sleep(backoff(PAUSE_S, failures))
            elif hopped and self._hops > HOPS_AT_ONCE:
                await engine.kernel.sleep(move_pause(self._hops - HOPS_AT_ONCE - 1))
        if not self._over:
            self._watch.end(None)

    def _is_hop(self, reply: Reply) -> bool:
        """Does a refusal only show the way to the group that now has the subtree, or say that it is on its way?"""
        if reply.code in (codes.MOVED, codes.BUSY):
            return reply.body is not None
        return do.is_referral(reply) and self._arriving and self._hops < HOPS_QUIET

    def _refused(self, reply: Reply, link: Link) -> None:
        """A node does not serve it, or no longer: where to go on."""
        links, code = self._engine.links, reply.code
        self._trouble = str(error_of(code, reply.message, link.address))
        if do.is_referral(reply):
            self._trouble += f" (node {reply.extras.get(2)} at {to_text(reply.extras[4])})"
        if code == codes.DENIED:
            reply = reply.because(NO_PERMISSION)  # nodes tell a watch only the code
            links.network.reload_key()
            if link.state != READY:  # the key was replaced: the new one may have the permission
                return
        # Each node has its own limits, so all are asked. A watch that was served keeps trying, because its own
        # earlier stream may be what fills the limit.
        limited = code == codes.TOO_MANY_WATCHES and not self._watch.has_begun
        self._limited += limited
        is_unknown = code == codes.UNKNOWN_GROUP and not do.is_referral(reply)
        self._unknown = self._unknown + 1 if is_unknown else 0
        if code in FINAL or self._limited * limited >= links.count():
            self._watch.end(do.refusal(reply, self._path))
        elif code == codes.MOVED and reply.body:
            self._hop(*reply.body)
        elif code == codes.BUSY and reply.body is not None:
            self._trouble = "the subtree is switching groups"
            if self._hops > self._watch.merge.patience(self.lane):
                self._watch.miss("moved")
        elif code in (codes.COMPACTED, codes.LAGGED):
            self._refusals += 1
            links.leave(self.group, link)
            if code == codes.LAGGED and reply.body == [codes.MOVED]:
                self._watch.miss("moved")
            elif self._refusals >= links.count():
                self._watch.miss("history")
        elif self.lane.group and self._unknown > links.count() + GONE_AFTER:
            self._engine.places.forget(self.group)
            self._watch.miss("moved")
        elif 4 in reply.extras:
            links.prefer(self.group, to_text(reply.extras[4]))
        else:
            links.leave(self.group, link)

    def _hop(self, mount: bytes, group: int, complete: int = 0, *_more: Any) -> None:
        self._engine.places.learn(to_path(mount), group)
        self.group = group or self._engine.group
        if complete == 1 and self._reached is not None:
            self._arriving, self._origin = True, group or None
            self._queue(
                [], self._reached, None
            )  # The old group's later indexes do not count there.
        elif self._reached is not None and not self._arriving:
            self._watch.miss("moved")  # indexes of the old group mean nothing there

    async def _follow(self, link: Link) -> Optional[Reply]:
        """Take what one node tells. Returns its refusal; None: it is gone or silent."""
        if not self._watch.meet(link.cluster):
            return None
        links, inbox = self._engine.links, Inbox(self._engine)
        number = links.post(link, do.WATCH_OPEN, [WINDOW], self.group, OPEN_S)
        link.streams[number] = inbox.put
        stream = 0
        opened = None
        beat = None
        try:
            opened = await inbox.next(OPEN_S + ANSWER_S)
            while opened is None and number in link.streams and (grace := link.grace_s()):
                opened = await inbox.next(grace)
            if opened is None or opened.code:
                return opened and opened._replace(body=None)
            stream = opened.body[1]
            link.has_watched = True
            watches = [[1, self._path, self._options(), *self._watch.ends]]
            added, seq = await self._add(link, inbox, [stream, watches])
            if added is None or added.code:
                return added and added._replace(body=None)
            self._is_remembered = False
            code, *more = added.body[0][1:]
            if code:
                where = [codes.MOVED] if code == codes.LAGGED else more[1:3]
                return Reply(code, 0, where, added.extras)
            self._refusals, self._trouble = 0, ""
            if not self._wants_state and added.at < (self._reached or 0):
                # The store has not come so far: it was restored, or that is another one's index.
                self._watch.miss("future")
                return None
            if self._reached is None and not self._wants_state:
                self._reached = added.at
            self._arriving, self._origin, self._hops = False, self.group, 0
            self._stream, self.is_lost = [link, stream, seq, 0], False
            group, news = more[1:3] or (0, [])
            self._watch.opened(self.lane, group, added.at, news, self._wants_state)
            beat = self._engine.kernel.background(self._beat(link, stream, inbox))
            return await self._listen(inbox, added.at)
        finally:
            link.streams.pop(number, None)
            if beat:
                beat.cancel()
            if stream and link.state == READY:
                links.post(link, do.WATCH_REMOVE, [stream, None], self.group, ANSWER_S)
            elif opened is None and link.state == READY:
                self._remove_once_open(link, number, inbox)

    async def _add(self, link: Link, inbox: Inbox, body: List[Any]) -> Tuple[Optional[Reply], int]:
        """Add the watch. Returns the reply, and the number of pushes that came before it.

        Those pushes are dropped: their index is that of an empty stream, and says nothing about the watch.
        """
        kernel = self._engine.kernel
        added: Promise[Tuple[Optional[Reply], int]] = Promise(kernel)
        number = self._engine.links.post(link, do.WATCH_ADD, body, self.group, OPEN_S)
        link.streams[number] = lambda reply: added.resolve((reply, inbox.drop_pushes()))
        try:
            wait_s = OPEN_S
            while wait_s and not await kernel.wait(added, kernel.now + wait_s):
                wait_s = link.grace_s()
            return added.result() if added.known else (None, 0)
        finally:
            link.streams.pop(number, None)

    def _remove_once_open(self, link: Link, number: int, inbox: Inbox) -> None:
        """Nobody waits any more for the stream that was asked for. It can be removed only when its id has arrived."""
        links, group = self._engine.links, self.group

        def remove(opened: Optional[Reply]) -> None:
            link.streams.pop(number, None)
            if opened and opened.code == 0:
                links.post(link, do.WATCH_REMOVE, [opened.body[1], None], group, ANSWER_S)

        if inbox.replies:
            remove(inbox.replies[0])
        else:
            link.streams[number] = remove

    def _options(self) -> Dict[int, Any]:
        options = dict(self._watch.options)
        # Also when false: it shows that this client can follow a move.
        options[7] = self._reached is not None and self.group == self._origin
        if 8 not in options:
            options[10] = self._watch.merge.request(self.lane)
        if self._wants_state:
            options[4] = True
        elif self._reached is not None:
            options[3] = self._reached
        return options

    async def _beat(self, link: Link, stream: int, inbox: Inbox) -> None:
        """Notice a node that is silent or cut off from its leader, and the loss of its last pushes."""
        mute, before = 0, 0
        while True:
            await self._engine.kernel.sleep(BEAT_S)
            taken = self._stream[3] if self._stream else 0
            body, options = [stream, taken], {5: 2, 8: STALE_MS}
            reply = await self._engine.links.ask(
                link, do.WATCH_ACK, body, self.group, ANSWER_S, options, more_s=link.grace_s
            )
            # If the connection had no room for them, no later push shows the gap: the window is full.
            came = self._stream[2] if self._stream else 0
            mute, before = mute + 1 if came == taken == before else 0, came
            if reply is None or reply.code or mute >= MUTE_BEATS:
                inbox.put(None)

    async def _listen(self, inbox: Inbox, horizon: int) -> Optional[Reply]:
        """Take push after push."""
        watch = self._watch
        held: List[Any] = []  # of an entry of which more is to come
        while not self._over:
            push = await inbox.next()
            if push is None or push.code or self._stream is None:
                return push and push._replace(body=None)
            kind, seq, items, *more = push.body
            if seq != self._stream[2] + 1:
                return None  # the connection lost one
            self._stream[2] = seq
            if kind == do.ENDED:
                _, code, resume, *where = items[0]
                self._reached = resume if self._reached is not None else None
                return Reply(code, 0, where, {})
            if kind == do.ANEW:  # the node has lost changes to the state that it was sending
                held = []
                watch.opened(self.lane, self.lane.group, horizon, [], True)
            elif kind in (do.CHANGES, do.CHANGES_MORE, do.STATE):
                held += [_change(item) for item in items]
            if kind == do.STATE_END:
                self._wants_state, self._reached = False, items[0][1]
                watch.merge.add(self.lane, STATE_END, [], self._reached)
            elif kind != do.CHANGES_MORE:
                self._queue(held, push.at, more[1] if len(more) > 1 else None)
                held = []
                settled = Settled(push.at, *(more[2:4] or [push.at]))
                if settled.ticket and not (self._wants_state or self._over):
                    self.lane.settled = settled
            watch.advance()
            if not watch.changes:
                self.acknowledge()
        return None

    def _queue(self, changes: List[Any], at: int, stop: Optional[List[Any]]) -> None:
        if not self._wants_state:
            self._reached = max(at, self._reached or 0)
            self._watch.merge.add(self.lane, WRITES, changes, self._reached, stop)
            self._over = stop is not None
        elif changes:
            self._watch.merge.add(self.lane, STATE, changes, None)


def _change(item: List[Any]) -> Union[Change, Tie]:
    _, at, operation, path, *nodes = item
    if operation == TIE:
        return Tie(at, path, list(zip(nodes[::2], nodes[1::2])))
    node = to_node(path, nodes[0]) if nodes and nodes[0] else None
    previous = to_node(path, nodes[1]) if len(nodes) > 1 and nodes[1] else None
    kind = "put" if operation == 1 else "remove"
    return Change(kind, to_text(path), node.value if node else None, at, node, previous)
