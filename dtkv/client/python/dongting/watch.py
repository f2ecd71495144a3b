"""A watch: every change once and in order, whatever nodes and connections do in between. Pure.

It goes on behind the last index of which everything came, at another node if need be. Where no node has the changes
since then in its history any more, it says so, and the present state follows.

A log entry may come in pieces, which are collected and given together. A small state is collected too. A large state is
given as it comes, so it has to be taken back with "missed" if its node is lost.

When a subtree moves, its old group ends the watch with an index at which the new group continues. The watch is then
arriving: it follows every MOVED, keeping its index, until a group accepts it.
"""

from collections import deque
from typing import TYPE_CHECKING, Any, Callable, Deque, Dict, List, NamedTuple, Optional, Sequence

from . import codes, operations as do
from .arguments import to_flag, to_number, warn_of_doubt
from .errors import DongtingError, error_of
from .kernel import FOREVER, Promise, backoff, log
from .links import READY, Link
from .names import Path
from .operations import Node, Range, Reply, to_ends, to_node, to_path, to_text
from .places import move_pause
from .reasons import NO_PERMISSION

if TYPE_CHECKING:
    from .engine import Engine

OPEN_S = 3.0  # a node may take so long to begin
BEAT_S = 2.0  # so often it is asked whether it hears its leader
ANSWER_S = 2.5  # and has to answer
STALE_MS = 3000  # a node whose state is older is left
PAUSE_S = (0.02, 1.0)
WARN_AFTER = 20  # failures in a row, after which a warning is logged
HOPS_AT_ONCE = 3  # from group to group; then the new group is not ready yet
WARN_AFTER_HOPS = 100  # about a quarter of a minute
WINDOW = 1 << 20  # bytes sent ahead of what was taken
STATE_HELD = 4 << 20  # bytes of a state that are held back until it is complete
CHANGE_BYTES = 400  # of memory for a change, without its path and value
MUTE_BEATS = 3  # answered without a push, although the node was free to send one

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

    async def next(self, wait_s: float = FOREVER) -> Optional[Reply]:
        if not self.replies:
            self._news = Promise(self._kernel)
            if wait_s < FOREVER:
                self._kernel.at(self._kernel.now + wait_s, self._news, None)
            await self._news
        return self.replies.popleft() if self.replies else None


class State:
    """The part of a state that has come and is held back."""

    def __init__(self) -> None:
        self.keys: Dict[str, Change] = {}
        self.bytes = 0  # of all changes that were added

    def add(self, changes: Sequence[Change]) -> None:
        for change in changes:
            self.bytes += CHANGE_BYTES + len(change.path) + len(change.value or b"")
            self.keys.pop(change.path, None)
            if change.kind == "put":
                self.keys[change.path] = change


class Watch:
    def __init__(
        self,
        engine: "Engine",
        path: Path = "",
        *,
        initial: bool = False,
        after: Optional[int] = None,
        depth: int = 2,
        previous: bool = False,
        within: Optional[Range] = None,
        moves: bool = False,
    ) -> None:
        """Watch the changes at and below a path, which need not exist yet.

        initial: report the current state first, and then its changes.
        after: report the changes after this index, instead of those from now on.
        depth: 0 for the path alone, 1 to include its children, 2 for the whole subtree.
        previous: include the previous state of the key in each change.
        within: watch only the children in this range and their subtrees, and not the path itself.
        moves: report a subtree below the path that changes groups as one "put" at its path, instead of "missed".
        """
        initial = to_flag("initial", initial)
        after = None if after is None else to_number("after", after)
        if initial and after is not None:
            warn_of_doubt("a watch ignores `after` beside `initial`")
            after = None
        self._ready: Promise[None] = Promise(engine.kernel)
        self._engine = engine
        self._path = to_path(path)
        self._depth, self._previous = to_number("depth", depth), to_flag("previous", previous)
        self._ends = [] if within is None else to_ends(within)
        self._moves = to_flag("moves", moves)
        self._wants_state = initial
        self._missed = ""  # why the state that is to come has to begin with "missed", if it has to
        self.missed_cause: Optional[str] = None  # of the last "missed" that was given
        self._state: Optional[State] = None  # None: no state is coming, or it is given as it comes
        self._state_at = 0  # the index of the last complete state
        self._reached = after  # everything up to this index has come
        self._group = engine.places.route([self._path]) or engine.group
        self._arriving = False  # the old group has sent all changes, and none has accepted it since
        self._origin: Optional[int] = None  # the group that promised to continue after `_reached`
        self._hops = 0  # from group to group since it was last served
        self._refusals = 0  # nodes in a row whose history does not reach back
        self._limited = 0  # refusals for a limit before it was first served
        self._over = False
        self._error: Optional[DongtingError] = None  # why
        # The shells take changes from here themselves, after their wait has ended. So a cancelled wait takes none.
        self.changes: Deque[Any] = deque()  # each is a Change, or in `Writes` a Write
        self.notify: Callable[[], None] = lambda: None  # called after a push, a failure or the end
        self._trouble = ""  # the last refusal by a node
        self._news: Promise[None] = Promise(engine.kernel)
        self._stream: Optional[List[Any]] = None  # link, id, last push that came, last acknowledged
        self._task = engine.kernel.background(self._serve())
        engine.watches.add(self)

    # --- for its user ---

    @property
    def at(self) -> Optional[int]:
        """Everything up to this index was taken. None while a state has not been taken completely."""
        # Read this first: the engine's thread may be adding changes, and then moves it on.
        reached = self._reached
        try:
            first: int = self.changes[0].at
        except IndexError:
            return reached
        return None if reached is None or first <= self._state_at else first - 1

    async def begun(self, timeout: float = FOREVER) -> None:
        """Wait until a node serves it: what is written from then on will come."""
        kernel = self._engine.kernel
        if not await kernel.wait(self._ready, kernel.now + timeout):
            why = f"no node is serving the watch: {self._cause()}"
            reason = self._engine.links.reason(self._group)
            raise error_of(codes.TIMEOUT, why, to_text(self._path), reason)
        if self._error:
            raise self._error

    async def wait(self, deadline: float) -> bool:
        """Wait until `changes` is not empty. False: the deadline came first, or the watch is closed."""
        while not self.changes:
            self._acknowledge()
            if self._error:
                raise self._error
            if self._news.known:
                self._news = Promise(self._engine.kernel)
            if self._over or not await self._engine.kernel.wait(self._news, deadline):
                return False
        return True

    async def take(self, wait_s: float = FOREVER) -> List[Change]:
        """For tasks of the engine: all changes that have come; none if the time was too short, or after `close`."""
        await self.wait(self._engine.kernel.now + wait_s)
        changes = list(self.changes)
        self.changes.clear()
        return changes

    def close(self) -> None:
        self._task.cancel()
        self._end(None)

    # --- inside ---

    def _end(self, error: Optional[DongtingError]) -> None:
        self._over, self._error = True, error
        self._engine.watches.discard(self)
        self.notify()
        self._ready.resolve(None)
        self._news.resolve(None)

    def _give(self, changes: Sequence[Any]) -> None:
        if changes:
            self.changes.extend(changes)
            self._news.resolve(None)

    def _acknowledge(self) -> None:
        """What came was taken: the node may send more."""
        if self._stream and self._stream[3] < self._stream[2]:
            link, stream, came, _ = self._stream
            self._stream[3] = came
            body = [stream, came]
            self._engine.links.post(link, do.WATCH_ACK, body, self._group, ANSWER_S, {5: 2})

    async def _serve(self) -> None:
        """Have one node after the other tell what happens."""
        engine, failures = self._engine, 0
        while not engine.closed and self._error is None:
            link = await engine.links.choose(self._group, engine.kernel.now + OPEN_S)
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
                self.notify()
                hopped = reply is not None and self._is_hop(reply)
                failures = 0 if hopped or self._reached != reached else failures + 1
                self._hops += hopped
                if reply:
                    self._refused(reply, link)
                else:
                    engine.links.leave(self._group, link)
            else:
                refused, text = engine.links.trouble()
                if refused:
                    self._end(error_of(codes.DENIED, text, reason=engine.links.reason(self._group)))
                failures += 1
            if failures == WARN_AFTER or (hopped and self._hops == WARN_AFTER_HOPS):
                log.warning(
                    "no node is serving the watch on %r; the client is still trying: %s",
                    to_text(self._path),
                    self._cause(),
                )
            if failures:
                await engine.kernel.sleep(backoff(PAUSE_S, failures))
            elif hopped and self._hops > HOPS_AT_ONCE:
                await engine.kernel.sleep(move_pause(self._hops - HOPS_AT_ONCE - 1))
        self._end(self._error)

    def _is_hop(self, reply: Reply) -> bool:
        """Does a refusal only show the way to the group that now has the subtree?"""
        return reply.code == codes.MOVED or (do.is_referral(reply) and self._arriving)

    def _cause(self) -> str:
        """Why no node serves the watch."""
        return self._trouble or self._engine.links.trouble()[1] or "no answer"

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
        limited = code == codes.TOO_MANY_WATCHES and not self._ready.known
        self._limited += limited
        if code in FINAL or (limited and self._limited >= links.count()):
            self._end(do.refusal(reply, self._path))
        elif code == codes.MOVED:
            mount, group, *complete = reply.body
            self._engine.places.learn(to_path(mount), group)
            self._group = group or self._engine.group
            if complete[:1] == [1] and self._reached is not None:
                self._arriving, self._origin = True, group or None
            elif self._reached is not None and not self._arriving:
                self._begin_anew("moved")  # indexes of the old group mean nothing there
        elif code in (codes.COMPACTED, codes.LAGGED):
            self._refusals += 1
            links.leave(self._group, link)
            if code == codes.LAGGED and reply.body == [codes.MOVED]:  # a subtree below has moved
                self._begin_anew("moved")
            elif self._refusals >= links.count():
                self._begin_anew("history")
        elif 4 in reply.extras:
            links.prefer(self._group, to_text(reply.extras[4]))
        else:
            links.leave(self._group, link)

    def _begin_anew(self, cause: str) -> None:
        if self._reached is not None:
            self._missed = cause
        self._wants_state, self._reached, self._refusals = True, None, 0
        self._arriving, self._origin = False, None

    async def _follow(self, link: Link) -> Optional[Reply]:
        """Take what one node tells. Returns its refusal; None: it is gone or silent."""
        links, inbox = self._engine.links, Inbox(self._engine)
        number = links.post(link, do.WATCH_OPEN, [WINDOW], self._group, OPEN_S)
        link.streams[number] = inbox.put
        stream = 0
        opened = None
        beat = None
        try:
            opened = await inbox.next(OPEN_S + ANSWER_S)
            if opened is None or opened.code:
                return opened
            stream = opened.body[1]
            link.has_watched = True
            watch = [1, self._path, self._options(), *self._ends]
            added = await links.ask(link, do.WATCH_ADD, [stream, [watch]], self._group, OPEN_S)
            if added is None or added.code:
                return added
            code, *more = added.body[0][1:]
            if code:
                return Reply(code, 0, more[1:3], added.extras)
            self._refusals, self._trouble = 0, ""
            if not self._wants_state and added.at < (self._reached or 0):
                # The store has not come so far: it was restored, or that is another one's index.
                self._begin_anew("future")
                return None
            if self._reached is None and not self._wants_state:
                self._reached = added.at
            self._arriving, self._origin, self._hops = False, self._group, 0
            self._ready.resolve(None)
            self._stream = [link, stream, 0, 0]
            beat = self._engine.kernel.background(self._beat(link, stream, inbox))
            return await self._listen(inbox)
        finally:
            link.streams.pop(number, None)
            if beat:
                beat.cancel()
            if stream and link.state == READY:
                links.post(link, do.WATCH_REMOVE, [stream, None], self._group, ANSWER_S)
            elif opened is None and link.state == READY:
                self._remove_once_open(link, number, inbox)

    def _remove_once_open(self, link: Link, number: int, inbox: Inbox) -> None:
        """Nobody waits any more for the stream that was asked for. It can be removed only when its id has arrived."""
        links, group = self._engine.links, self._group

        def remove(opened: Optional[Reply]) -> None:
            link.streams.pop(number, None)
            if opened and opened.code == 0:
                links.post(link, do.WATCH_REMOVE, [opened.body[1], None], group, ANSWER_S)

        if inbox.replies:
            remove(inbox.replies[0])
        else:
            link.streams[number] = remove

    def _options(self) -> Dict[int, Any]:
        options: Dict[int, Any] = {1: self._depth, 5: 8 * self._previous, 9: True}
        # Also when false: it shows that this client can follow a move.
        options[7] = self._reached is not None and self._group == self._origin
        if self._moves:
            options[8] = True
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
            reply = await self._engine.links.ask(
                link, do.WATCH_ACK, [stream, taken], self._group, ANSWER_S, {5: 2, 8: STALE_MS}
            )
            # If the connection had no room for them, no later push shows the gap: the window is full.
            came = self._stream[2] if self._stream else 0
            mute, before = mute + 1 if came == taken == before else 0, came
            if reply is None or reply.code or mute >= MUTE_BEATS:
                inbox.put(None)

    async def _listen(self, inbox: Inbox) -> Optional[Reply]:
        """Take push after push."""
        self._state = State() if self._wants_state else None
        held: List[Change] = []  # of an entry of which more is to come
        while True:
            push = await inbox.next()
            if push is None or push.code or self._stream is None:
                return push
            kind, seq, items = push.body[:3]
            if seq != self._stream[2] + 1:
                return None  # the connection lost one
            self._stream[2] = seq
            self.notify()
            if kind == do.ENDED:
                _, code, resume, *where = items[0]
                self._reached = resume if self._reached is not None else None
                return Reply(code, 0, where, {})
            if kind == do.ANEW:  # the node has lost changes to the state that it was sending
                self._state, held = State(), []
            elif kind in (do.CHANGES, do.CHANGES_MORE, do.STATE):
                held += [self._change(item) for item in items]
            if kind == do.STATE_END:
                self._end_state(items[0][1])
            elif kind != do.CHANGES_MORE:
                self._pass_on(held, push.at)
                held = []
            if not self.changes:
                self._acknowledge()

    def _pass_on(self, changes: List[Change], at: int) -> None:
        """Give whole entries or a page of the state, unless the state is still held back."""
        if self._state is None:
            self._give(changes)
        else:
            self._state.add(changes)
            if self._state.bytes > STATE_HELD:
                self._release_state(list(self._state.keys.values()), at)
        if not self._wants_state:
            self._reached = max(at, self._reached or 0)

    def _release_state(self, changes: List[Change], at: int) -> None:
        if self._missed:
            self.missed_cause = self._missed
            self._give([Change("missed", to_text(self._path), None, at)])
        self._give(changes)
        self._state, self._missed = None, "interrupted"  # should it have to begin again

    def _end_state(self, at: int) -> None:
        self._state_at = at
        if self._state is not None:
            self._release_state(
                [change._replace(at=at) for change in self._state.keys.values()], at
            )
        self._give([Change("complete", to_text(self._path), None, at)])
        self._wants_state, self._missed, self._reached = False, "", at

    @staticmethod
    def _change(item: List[Any]) -> Change:
        _, at, operation, path, *nodes = item
        node = to_node(path, nodes[0]) if nodes and nodes[0] else None
        previous = to_node(path, nodes[1]) if len(nodes) > 1 and nodes[1] else None
        kind = "put" if operation == 1 else "remove"
        return Change(kind, to_text(path), node.value if node else None, at, node, previous)
