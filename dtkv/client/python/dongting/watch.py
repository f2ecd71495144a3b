"""A watch: every change once and in order, whatever nodes, connections and mount points do in between. Pure.

It has a stream in each group (watch_stream), and takes what they queue from their merge (watch_merge). Where no node has
the changes in its history any more, it says so, and the present state follows.

A small state is collected and given as a whole. A large state is given as it comes, so it has to be taken back with
"missed" if it has to begin again.
"""

from collections import deque
from contextlib import suppress
from typing import TYPE_CHECKING, Any, Callable, Deque, Dict, List, Optional, Sequence, Union

from . import codes
from .arguments import to_flag, to_number
from .errors import DongtingError, error_of
from .kernel import FOREVER, Promise, log
from .names import Path
from .operations import Range, to_ends, to_path, to_text
from .past import quiet_parts
from .watch_cursor import Part, Parts, Position, parse_cursor, split_cluster
from .watch_merge import FINDING, STATE_END, Lane, Merge
from .watch_stream import Change as Change, Stream  # noqa: PLC0414  programs import it from here

if TYPE_CHECKING:
    from .engine import Engine

STATE_HELD = 4 << 20  # bytes of a state that are held back until it is complete
CHANGE_BYTES = 400  # of memory for a change, without its path and value
QUIET_S = 5.0  # for a group to show that a mounted subtree has not changed
IN_DOUBT = "a transaction is in doubt, because the group that decides it does not answer"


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
        after: Union[int, str, None] = None,
        depth: int = 2,
        previous: bool = False,
        within: Optional[Range] = None,
        moves: bool = False,
    ) -> None:
        """Watch the changes at and below a path, which need not exist yet, in whatever groups they are.

        initial: report the current state first, and then its changes.
        after: report the changes after this index or `cursor` of an earlier watch, instead of those from now on.
        depth: 0 for the path alone, 1 to include its children, 2 for the whole subtree.
        previous: include the previous state of the key in each change.
        within: watch only the children in this range and their subtrees, and not the path itself.
        moves: keep to the path's own group. Mount points are reported as keys, and a move as one "put" at its path.
        """
        self.path = to_path(path)
        parts: Optional[Parts] = None
        self._cluster = 0  # to which its position belongs; 0 until that is known
        if isinstance(after, str):
            cursor, self._cluster = split_cluster(after)
            parts = parse_cursor(self.path, cursor)
        elif after is not None:
            parts = {self.path: Part(0, to_number("after", after))}
        if to_flag("initial", initial) and parts:
            raise ValueError("a watch begins either with `initial` or `after`: give only one")
        self.is_from_now = not initial and not parts  # it misses what is written before it begins
        self.ends = [] if within is None else to_ends(within)
        self.options: Dict[int, Any] = {
            1: to_number("depth", depth),
            5: 8 * to_flag("previous", previous),
            9: True,
        }
        if to_flag("moves", moves):
            self.options[8] = True
        if moves and parts and len(parts) > 1:
            raise ValueError("a watch with `moves` cannot resume from a cursor of several groups")
        self.merge = Merge(self.path, parts, initial)
        # A single index says nothing about mounted subtrees. They are looked at if the node refuses it.
        self._bare = parts[self.path] if parts and len(parts) == 1 and not moves else None
        self._engine = engine
        self._ready: Promise[None] = Promise(engine.kernel)
        self._missed = ""  # why the state that is to come has to begin with "missed", if it has to
        self.missed_cause: Optional[str] = None  # of the last "missed" that was given
        self._state = (
            State() if initial else None
        )  # None: none is coming, or it is given as it comes
        self._position = self._reached()  # after all of `changes`
        self._before: Dict[int, Optional[Position]] = {}  # by the id of each of `changes`
        self._warning = ""  # the last one that was logged
        self._over = False
        self._error: Optional[DongtingError] = None  # why
        # The shells take changes from here themselves, after their wait has ended. So a cancelled wait takes none.
        self.changes: Deque[Any] = deque()  # each is a Change, or in `Writes` a Write
        self.notify: Callable[[], None] = lambda: None  # called after a push, a failure or the end
        self._news: Promise[None] = Promise(engine.kernel)
        self._streams: Dict[Lane, Stream] = {}
        self._match_streams()
        engine.watches.add(self)

    # --- for its user ---

    @property
    def at(self) -> Optional[int]:
        """Everything up to this index was taken. None while a state has not been taken completely."""
        position = self._taken()
        return position and position.index_of(self.path)

    @property
    def cursor(self) -> Optional[str]:
        """The same for all groups."""
        position = self._taken()
        return position and position.text()

    def is_current(self) -> bool:
        """Nodes are sending the changes of all groups."""
        is_lost = any(each.is_lost for each in self._streams.values())
        return self.merge.is_live() and not is_lost and not self.merge.obstacle()

    async def begun(self, timeout: float = FOREVER) -> None:
        """Wait until a node serves it: what is written from then on will come."""
        if not await self._engine.kernel.wait(self._ready, self._engine.kernel.now + timeout):
            raise self.late("no node is serving the watch")
        if self._error:
            raise self._error

    def late(self, what: str) -> DongtingError:
        """A timeout that names the stream which is not served."""
        stream = next((each for each in self._streams.values() if each.is_lost), None)
        if stream is None and (lane := self.merge.obstacle()):
            return error_of(codes.TIMEOUT, f"{what}: {IN_DOUBT}", to_text(self.merge.path_of(lane)))
        if stream is None:
            return error_of(codes.TIMEOUT, what, to_text(self.path))
        path, reason = self.merge.path_of(stream.lane), self._engine.links.reason(stream.group)
        return error_of(codes.TIMEOUT, f"{what}: {stream.cause()}", to_text(path), reason)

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
        self.end(None)

    # --- for its streams ---

    @property
    def has_begun(self) -> bool:
        return self._ready.known

    def end(self, error: Optional[DongtingError]) -> None:
        self._over, self._error = True, error
        self._match_streams()
        self._engine.watches.discard(self)
        self.notify()
        self._ready.resolve(None)
        self._news.resolve(None)

    def warn(self, text: str) -> None:
        if text != self._warning:
            log.warning("the watch on %r %s", to_text(self.path), text)
        self._warning = text

    def opened(self, lane: Lane, group: int, index: int, news: List[Any], anew: bool) -> None:
        if anew and len(self.merge.parts) == 1:  # No other stream has to begin again with it.
            self._state, lane.has_given = State(), False
        if not self.merge.opened(lane, group, index, news, anew):
            self.miss("interrupted")
        if self.merge.has_begun():
            self.advance()
            self._ready.resolve(None)
        self._match_streams()

    def meet(self, cluster: int) -> bool:
        """A stream is about to ask a node of this cluster. False: all begin again, because it is another one."""
        known, self._cluster = self._cluster, cluster or self._cluster
        if known not in (0, self._cluster):
            self.miss("future")
        return known in (0, self._cluster)

    def miss(self, cause: str) -> None:
        """A stream cannot continue, so all begin again."""
        bare, self._bare = self._bare, None
        if bare and cause == "moved" and not self.has_begun:
            for stream in self._streams.values():
                stream.close()
            self._engine.kernel.background(self._resume_beside_mounts(bare))
            return
        self._missed = cause if self.merge.is_live() else self._missed
        self._state = None if self.merge.phase == FINDING else State()
        self.merge.restart()
        self.advance()

    def advance(self) -> None:
        """Give what can be taken from the merge."""
        self._position = self._reached()
        while not self._over and (piece := self.merge.take()):
            if piece.kind == STATE_END:
                self._end_state(piece.reached or 0)
            elif self._state is None:
                self._give(piece.changes, not self.merge.is_live())
            elif piece.changes:
                self._state.add(piece.changes)
                if self._state.bytes > STATE_HELD:
                    self._release_state(list(self._state.keys.values()), piece.changes[-1].at)
            self._position = self._reached()
            if self.merge.gathering and self.merge.gathering.is_full():
                self.miss("history")
        if lane := self.merge.obstacle():
            cause = "it does not answer" if lane.is_away else IN_DOUBT
            self.warn(f"waits for group {lane.group} to finish a transaction: {cause}")
        self._match_streams()
        if len(self._streams) > 1 and not self.changes:
            self._acknowledge()
        self.notify()

    # --- inside ---

    async def _resume_beside_mounts(self, top: Part) -> None:
        quiet: Parts = {}
        with suppress(DongtingError):
            options = self._engine.options(QUIET_S)
            quiet = await quiet_parts(self._engine, options, self.path, top.at or 0)
        self._streams.clear()
        if quiet:
            self.merge = Merge(self.path, {self.path: top, **quiet}, False)
            self.advance()
        else:
            self.miss("moved")

    def _reached(self) -> Optional[Position]:
        position = self.merge.position()
        return position and position._replace(cluster=self._cluster)

    def _taken(self) -> Optional[Position]:
        # Read this first: the engine's thread may be adding changes, and then moves it on.
        position = self._position
        try:
            first = self.changes[0]
        except IndexError:
            return position
        before = self._before.get(id(first))
        return before and before.before(first.at)

    def _match_streams(self) -> None:
        """Give each lane a stream, and close all others."""
        for lane in [lane for lane in self._streams if lane.is_closed or self._over]:
            self._streams.pop(lane).close()
        if not self._over and len(self._streams) != len(self.merge.lanes):
            for lane in self.merge.lanes.values():
                if lane not in self._streams:
                    self._streams[lane] = Stream(self._engine, self, lane)

    def _give(self, changes: Sequence[Any], is_state: bool) -> None:
        if changes:
            if not self.changes:
                self._before = {}
            self._before.update(
                dict.fromkeys(map(id, changes), None if is_state else self._position)
            )
            self.changes.extend(changes)
            self._news.resolve(None)

    def _acknowledge(self) -> None:
        for stream in self._streams.values():
            stream.acknowledge()

    def _release_state(self, changes: List[Change], at: int) -> None:
        if self._missed:
            self.missed_cause = self._missed
            self._give([Change("missed", to_text(self.path), None, at)], True)
        self._give(changes, True)
        self._state, self._missed = None, "interrupted"  # should it have to begin again

    def _end_state(self, at: int) -> None:
        if self._state is not None:
            self._release_state(
                [change._replace(at=at) for change in self._state.keys.values()], at
            )
        self._give([Change("complete", to_text(self.path), None, at)], True)
        self._missed = ""
