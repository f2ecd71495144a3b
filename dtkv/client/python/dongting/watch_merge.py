"""Merges the streams of several groups into one watch (docs/design/sharding.md). Pure. C and JavaScript have the same module.

The watched tree is divided into parts, and each group that has some gets a lane: a stream, and a queue of what has come
from it. The nodes say how the parts change. A lane whose parts change is replaced by a new one, which begins where the
old one was taken to. So the parts always describe exactly what has been taken, and are the cursor.

A lane is held when its node has come to an entry that may concern a part of another lane. It continues once that lane
has caught up with the present, or has handed the part over.

A write with a tie begins a gathering. The merge then takes only from the lanes that have entries missing, and gives all
as one write when none is. A state of several groups ends in the same way.
"""

from collections import deque
from itertools import groupby
from typing import Any, Deque, Dict, List, NamedTuple, Optional, Sequence, Set, Tuple

from .watch_cursor import Part, Parts, Position
from .watch_gather import Gathering, Settled, Tie

FINDING, LOADING, LIVE = range(3)  # the groups are being found; so is their state; changes flow
WRITES, STATE, STATE_END = range(3)

# So often a node may answer that a part is not there yet. A part that is moving is awaited for ever.
PATIENCE_FINDING = 20  # a quarter of a second; then the groups are looked for again
PATIENCE_MOUNTING = 45  # three seconds for the last step of a mount or an unmount


class Piece(NamedTuple):
    """Something that waits in a lane. While there are several parts, WRITES has at most one write."""

    kind: int
    changes: Sequence[Any]  # each has its index in `at`; in a lane, there may be ties among them
    reached: Optional[int]  # with it, everything up to this index has come
    stop: Optional[List[Any]]  # the stream ends with it: [parts] or [[], path, is_move]
    serial: int  # in the order of arrival


class Lane:
    def __init__(self, group: int, parts: Parts, phase: int, passed: int, is_sequel: bool) -> None:
        self.group = group  # 0: the stream has to find the watched path
        self.after = min(part.at or 0 for part in parts.values()) if phase == LIVE else None
        self.wants_state = phase == LOADING  # its state has not been taken completely
        self.passed = passed  # it is not to be held before the entries up to this index
        self.is_sequel = is_sequel  # it continues a watch that was running
        self.rank = min(map(len, parts))  # the states of higher directories come first
        self.queue: Deque[Piece] = deque()
        self.reached = self.after  # everything up to this index has been taken
        self.horizon: Optional[int] = None  # the group's index when the stream was opened
        self.hold: Optional[Tuple[bytes, bool]] = None  # the path that it waits for; is it a move?
        self.has_given = False  # something has been taken
        self.is_away = False  # set by its stream: the group does not answer
        self.settled = Settled()  # set by its stream
        self.is_closed = False

    def has_settled(self, ticket: Optional[int]) -> bool:
        """Whether all entries with tickets up to this one have been taken."""
        at, settled, _ = self.settled
        return ticket is not None and ticket <= settled and (self.reached or 0) >= at


class Merge:
    def __init__(self, top: bytes, parts: Optional[Parts], initial: bool) -> None:
        self.top = top
        self.parts: Parts = parts or {top: Part(0, None)}  # replaced as a whole
        self.phase = LOADING if initial else LIVE if parts else FINDING
        self.lanes: Dict[int, Lane] = {}  # by group
        self.gathering: Optional[Gathering] = None
        self._awaited: List[Lane] = []  # by the gathering
        self._near: Dict[int, List[bytes]] = {}  # the paths for `near`, by group
        self._serial = 0
        self._reopen(set(), is_sequel=False)

    def position(self) -> Optional[Position]:
        """Up to where everything has been given. None until the watch has begun, and while a state is coming."""
        if self.gathering:
            return self.gathering.before
        return self._position() if self.phase == LIVE else None

    def is_live(self) -> bool:
        """Whether there is a position."""
        return self.phase == LIVE and not (self.gathering and not self.gathering.before)

    def obstacle(self) -> Optional[Lane]:
        """A lane for which the gathering may have to wait long."""
        lanes = (lane for lane in self._awaited if self.gathering and not lane.queue)
        return next((lane for lane in lanes if lane.is_away or lane.settled.is_in_doubt), None)

    def has_begun(self) -> bool:
        """Whether every later write will come."""
        return self.phase == LIVE or self._is_found()

    def path_of(self, lane: Lane) -> bytes:
        return min(path for path in self.parts if self._group_at(path) == lane.group)

    def restart(self) -> None:
        """Forget the parts. A watch that had begun continues with the state."""
        self._close(set(self.lanes))
        self.parts, self.gathering = {self.top: Part(0, None)}, None
        self.phase = FINDING if self.phase == FINDING else LOADING
        self._reopen(set())

    # --- for the streams ---

    def near(self, lane: Lane) -> Parts:
        """The parts of a lane, and those directly below them."""
        return {path: self.parts[path] for path in self._near.get(lane.group, ())}

    def request(self, lane: Lane) -> List[Any]:
        """The option `parts`."""
        if len(self.parts) == 1:
            return [lane.passed, [self.top, lane.group, None]]
        return [lane.passed, *([path, *part] for path, part in self.near(lane).items())]

    def patience(self, lane: Lane) -> float:
        if self.phase != LIVE:
            return PATIENCE_FINDING
        is_mounting = any(at == 0 and path != self.top for path, (_, at) in self.near(lane).items())
        return PATIENCE_MOUNTING if is_mounting else float("inf")

    def opened(self, lane: Lane, group: int, index: int, news: List[Any], anew: bool) -> bool:
        """A node of a group serves the lane. `anew`: it begins with the state. False: the watch has to restart."""
        if anew and lane.has_given:
            return False
        if anew:
            lane.queue.clear()
        elif lane.reached is None and not lane.wants_state:
            lane.reached = index
        lane.horizon, lane.is_away = index, False
        if group != lane.group and not self._rename(lane, group):
            return True
        if news and not self._change(news, lane):
            return False
        if self.phase == FINDING and self._is_found():
            self.phase = LIVE
        return True

    def add(
        self,
        lane: Lane,
        kind: int,
        changes: List[Any],
        reached: Optional[int],
        stop: Any = None,
    ) -> None:
        """Queue whole writes, or a part of the state."""
        self._serial += 1
        if kind == WRITES and (len(self.parts) > 1 or stop or self.gathering) and changes:
            *earlier, changes = (list(write) for _, write in groupby(changes, lambda each: each.at))
            lane.queue.extend(Piece(kind, each, each[0].at, None, self._serial) for each in earlier)
        lane.queue.append(Piece(kind, changes, reached, stop, self._serial))

    # --- for the watch ---

    def take(self) -> Optional[Piece]:
        """The next piece. Its changes have indexes of the watched path's group. STATE_END comes once for all lanes."""
        while True:
            if len(self.parts) > 1:
                self._release()
            if self.gathering and not self._lacks_entries(self.gathering):
                return self._end_gathering(self.gathering)
            lane = self._choose()
            if not lane:
                return None
            piece = self._take_from(lane)
            if self.gathering and self.gathering.before:
                self.gathering.keep(piece.changes)
                return piece._replace(changes=[])
            if piece.kind != STATE_END:
                return piece
            lane.wants_state = False
            if not any(each.wants_state for each in self.lanes.values()):
                self.phase = LIVE
                if len(self.parts) == 1:
                    return piece._replace(reached=self._position().index_of(self.top))
                self.gathering = Gathering(None)

    # --- inside ---

    def _position(self) -> Position:
        reached = {group: lane.reached for group, lane in self.lanes.items()}
        return Position(self.top, self.parts, reached)

    def _is_found(self) -> bool:
        return all(lane.horizon is not None for lane in self.lanes.values())

    def _has_lane(self, path: bytes) -> bool:
        return path in self.parts and (path == self.top or self.parts[path].group != 0)

    def _group_at(self, path: bytes) -> int:
        """The group of the lane that covers a path."""
        while len(path) > len(self.top) and not self._has_lane(path):
            path = path.rpartition(b".")[0]
        return self.parts[max(path, self.top, key=len)].group

    def _group_above(self, path: bytes) -> int:
        return self._group_at(path.rpartition(b".")[0])

    def _choose(self) -> Optional[Lane]:
        """The lane whose first piece is to be taken next."""
        lanes = self._awaited if self.gathering else self.lanes.values()
        ready = [lane for lane in lanes if lane.queue]
        if self.phase != LIVE:
            if not self._is_found():
                return None
            loading = (lane for lane in self.lanes.values() if lane.wants_state)
            first = min(loading, key=lambda lane: lane.rank, default=None)
            ready = [
                lane
                for lane in ready
                if lane is first or not (lane.wants_state or lane.queue[0].stop)
            ]
        return min(ready, key=lambda lane: lane.queue[0].serial) if ready else None

    def _take_from(self, lane: Lane) -> Piece:
        piece = lane.queue.popleft()
        ties = [each for each in piece.changes if type(each) is Tie]
        if ties:
            piece = piece._replace(
                changes=[each for each in piece.changes if type(each) is not Tie]
            )
            # With a single part, the other entries of a transaction were before the watch began,
            # unless it takes the part away.
            may_have_more = len(self.parts) > 1 or piece.stop
            if self.phase == LIVE and not self.gathering and may_have_more:
                self.gathering = Gathering(self._position())
        for tie in ties:
            if self.gathering:
                self.gathering.note(lane.group, tie)
        lane.has_given = True
        lane.reached = lane.reached if piece.reached is None else piece.reached
        if len(self.parts) > 1:
            piece = self._label(lane, piece)
        if piece.stop:
            self._stop(lane, *piece.stop)
        return piece

    def _givers(self, group: int, source: Optional[int], is_sought: bool) -> List[Lane]:
        """The lanes that may still hand a part over to a group, whose own lane does not bring an entry."""
        lanes = (
            lane for lane in self.lanes.values() if not group or lane.group not in (source, group)
        )
        return [lane for lane in lanes if not (is_sought and lane.has_settled(lane.horizon))]

    def _lacks_entries(self, gathering: Gathering) -> bool:
        """Forget the missing entries that will not come, and find the lanes that the others need."""
        awaited: List[Lane] = []
        is_seeking = must_seek = False
        for entry, source in list(gathering.missing.items()):
            group, ticket = entry
            is_sought = entry in gathering.sought
            if group and group in self.lanes and not self.lanes[group].has_settled(ticket):
                lanes = [self.lanes[group]]
            elif lanes := self._givers(group, source, is_sought):
                must_seek |= not is_sought
                is_seeking |= is_sought
            else:
                del gathering.missing[entry]
            awaited += (lane for lane in lanes if lane not in awaited)
        if must_seek and not is_seeking:  # New streams say what the present is.
            gathering.sought = set(gathering.missing)
            self._reopen(self._close(set(self.lanes)))
            return self._lacks_entries(gathering)
        for lane in awaited:  # A held lane needs the lane that it waits for.
            if lane.hold and (other := self.lanes[self._group_at(lane.hold[0])]) not in awaited:
                awaited.append(other)
        self._awaited = awaited
        return bool(gathering.missing)

    def _end_gathering(self, gathering: Gathering) -> Piece:
        self.gathering = None
        index = self._position().index_of(self.top)
        changes = [each._replace(at=index) for each in gathering.changes]
        return Piece(
            WRITES if gathering.before else STATE_END,
            changes,
            index,
            None,
            self._serial,
        )

    def _label(self, lane: Lane, piece: Piece) -> Piece:
        """Another group's index would be a wrong position for a program that saves it."""
        group, at = self.parts[self.top]
        if lane.group == group and (not at or not piece.changes or piece.changes[0].at > at):
            return piece
        index = self._position().index_of(self.top)
        return piece._replace(changes=[each._replace(at=index) for each in piece.changes])

    def _stop(
        self,
        lane: Lane,
        news: List[Any],
        path: Optional[bytes] = None,
        is_move: bool = False,
    ) -> None:
        if path is None:
            self._change(news, lane, has_stopped=True)
            return
        lane.hold = (path, is_move)
        other = self.lanes[self._group_at(path)]
        if not other.hold:  # Its new stream says what the present is.
            self._reopen(self._close({other.group}))

    def _will_continue(self, lane: Lane) -> bool:
        """Whether a held lane waits, through other held lanes, for one that can continue."""
        for _ in self.lanes:
            if not lane.hold:
                return True
            lane = self.lanes[self._group_at(lane.hold[0])]
        return False

    def _release(self) -> None:
        """Let the held lanes continue that have nothing more to wait for."""
        for lane in [lane for lane in self.lanes.values() if lane.hold]:
            assert lane.hold and lane.reached is not None
            path, is_move = lane.hold
            other = self.lanes[self._group_at(path)]
            # Nested mount points are removed from the inside, so the other lane may have to wait itself.
            if not is_move and other.hold and self._will_continue(other):
                continue
            # Indexes rise across a move, so a lane that is held at a higher one has nothing to hand over.
            goal = lane.reached if other.hold else other.horizon
            # A transaction that removes a mount point may have yet to commit in the other group.
            is_final = is_move or other.hold or other.has_settled(goal) or other.settled.is_in_doubt
            if (goal is not None and (other.reached or 0) >= goal and is_final) or (
                other.is_away and not is_move
            ):
                lane.passed = lane.reached + 1
                self._reopen(self._close({lane.group}))

    def _rename(self, lane: Lane, group: int) -> bool:
        """The watched path has been found in a group. False: that group has a lane already, so both are replaced."""
        is_new = group not in self.lanes
        closed = set() if is_new else self._close({lane.group, group})
        self.parts = {
            **self.parts,
            self.top: self.parts[self.top]._replace(group=group),
        }
        if is_new:
            self.lanes[group] = self.lanes.pop(lane.group)
            lane.group = group
        self._reopen(closed)
        return is_new

    def _change(self, news: List[Any], source: Lane, has_stopped: bool = False) -> bool:
        """Apply what a node has said about parts. False: that concerns a state which has been taken in part."""
        groups, replaces_source = set(), has_stopped
        for path, *place in news:
            if not place or path not in self.parts or self.parts[path].group != place[0]:
                groups |= {self._group_at(path), self._group_above(path), *place[:1]}
                replaces_source |= place[:1] == [source.group]
        groups = groups | {source.group} if replaces_source else groups - {source.group}
        groups &= self.lanes.keys()
        if self.phase == LOADING and any(self.lanes[group].has_given for group in groups):
            return False
        closed = self._close(groups)
        self.parts = dict(self.parts)
        for path, *place in news:
            if place:
                self.parts[path] = Part(*place)
            elif path != self.top:
                self.parts.pop(path, None)
        self._reopen(closed)
        return True

    def _close(self, groups: Set[int]) -> Set[Lane]:
        """Drop lanes with all that waits in them. Their parts keep how far they have been taken."""
        if self.phase == LIVE:
            position = self._position()
            self.parts = {
                path: Part(part.group, position.index_of(path)) if part.group in groups else part
                for path, part in self.parts.items()
            }
        closed = {self.lanes.pop(group) for group in groups}
        for lane in closed:
            lane.is_closed = True
        return closed

    def _reopen(self, closed: Set[Lane], is_sequel: bool = True) -> None:
        """Give each group that has parts a lane, and no other."""
        self._near = {}
        for path in self.parts:
            for group in {self._group_at(path), self._group_above(path)}:
                self._near.setdefault(group, []).append(path)
        wanted: Dict[int, Parts] = {}
        for path in filter(self._has_lane, self.parts):
            wanted.setdefault(self.parts[path].group, {})[path] = self.parts[path]
        self._close(self.lanes.keys() - wanted.keys())
        passed = {lane.group: lane.passed for lane in closed}
        for group in sorted(wanted.keys() - self.lanes.keys()):
            self.lanes[group] = Lane(
                group,
                wanted[group],
                self.phase,
                passed.get(group, 0),
                is_sequel and self.phase == LIVE,
            )
