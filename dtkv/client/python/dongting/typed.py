"""Writes that change a directory's `%types`: read its parts, and commit only if all are unchanged. Pure."""

import json
import random
from typing import Any, Dict, List, Literal, NamedTuple, Optional, Sequence, Set, Tuple
from weakref import WeakKeyDictionary

from . import operations as do
from .arguments import Duration, to_flag
from .codes import BUSY
from .document import KINDS, fits, is_types_key, parse_types
from .engine import Engine, Options
from .errors import InvalidValue, NotFound, error_of
from .names import Path, Text, unescape

PART_BYTES = 256 << 10
PAUSE_S = 0.05
MARKS = ("secret", "quoted", "bare", "single", "bare_name", "php", "mysql", "systemd")
RANKS = {member: rank for rank, member in enumerate(("list", *KINDS, "order", *MARKS))}

Part = Dict[str, Any]


class _Change(NamedTuple):
    path: str
    put: Optional[do.Request[int]]  # None: the path must exist, and keeps its value
    joins: Sequence[str]  # the members of `%types` that must list the name
    leaves: Sequence[str] = ()  # and those that must not


class _Known:
    """The parts of one directory. They may be out of date, so they are used only with their conditions."""

    def __init__(self, prefix: str) -> None:
        self.prefix = prefix
        self.parts: List[Part] = []
        self.conditions: List[do.If] = []
        self._names: Dict[str, Set[str]] = {}

    def agrees(self, name: str, change: _Change) -> bool:
        for member in {*change.joins, *change.leaves} - self._names.keys():
            self._names[member] = {each for part in self.parts for each in _names(part, member)}
        listed = {member for member, names in self._names.items() if name in names}
        return listed.issuperset(change.joins) and listed.isdisjoint(change.leaves)


_last: "WeakKeyDictionary[Engine, _Known]" = WeakKeyDictionary()


def _part_path(prefix: str, number: int) -> str:
    return f"{prefix}%types{number + 1 if number else ''}"


def _encoded(part: Part) -> bytes:
    """As the node writes it."""
    members = sorted(part, key=lambda member: RANKS.get(member, -1))
    kept = {member: part[member] for member in members if part[member] or member not in RANKS}
    return json.dumps(kept, ensure_ascii=False, separators=(",", ":")).encode()


def _names(part: Part, member: str) -> List[str]:
    names = part.get(member, [])
    if not isinstance(names, list) or not all(isinstance(name, str) for name in names):
        raise InvalidValue(f"the member {member!r} of `%types` must be a list of names")
    return names


def _edited(old: List[Part], name: str, change: _Change, bytes_max: int) -> List[Part]:
    parts = [dict(part) for part in old] or [{}]
    for part in parts:
        for member in part.keys() & change.leaves:
            part[member] = [each for each in _names(part, member) if each != name]
    for member in change.joins:
        if any(name in _names(part, member) for part in parts):
            continue
        grown = {**parts[-1], member: sorted([*_names(parts[-1], member), name], key=unescape)}
        if len(_encoded(grown)) <= bytes_max:
            parts[-1] = grown
        else:
            parts.append({member: [name]})
    while parts and _encoded(parts[-1]) == b"{}":  # readers stop at the first missing part
        parts.pop()
    return parts


class _Attempt:
    def __init__(self, engine: Engine, options: Options, deadline: float) -> None:
        self._engine, self._deadline = engine, deadline
        self._options = options._replace(stale=None, min_index=0)
        self._conditions: List[do.If] = []
        self.has_read = False

    async def commit(self, change: _Change) -> do.Outcome:
        prefix, name = await self._locate(change)
        known = _last.get(self._engine)
        self.has_read = not (known and known.prefix == prefix and known.agrees(name, change))
        if self.has_read or not known:
            known = await self._read_parts(prefix)
        writes = [] if known.agrees(name, change) else self._edits(known, name, change)
        puts = [] if change.put is None else [change.put]
        outcome = await self._do(do.transaction(self._conditions + known.conditions, puts + writes))
        if outcome.succeeded and not writes:
            _last[self._engine] = known
        else:
            _last.pop(self._engine, None)
        return outcome

    def _edits(self, known: _Known, name: str, change: _Change) -> List[do.Request[Any]]:
        old, prefix = known.parts, known.prefix
        bytes_max = min(PART_BYTES, self._engine.links.limits.get("value_bytes_max", PART_BYTES))
        new = _edited(old, name, change, bytes_max)
        writes: List[do.Request[Any]] = []
        for number, part in enumerate(new):
            if [part] != old[number : number + 1]:
                writes.append(do.put(_part_path(prefix, number), _encoded(part)))
        return writes + [do.remove(_part_path(prefix, n)) for n in range(len(new), len(old))]

    async def _do(self, request: do.Request[do.T]) -> do.T:
        left = max(self._deadline - self._engine.kernel.now, 0.001)
        return await self._engine.do(request, self._options._replace(timeout=left))

    async def _locate(self, change: _Change) -> Tuple[str, str]:
        """The prefix of the directory that describes the path, and the name under which it does."""
        path = change.path
        if change.put is None:
            node = await self._do(do.node(path))
            if node.is_topic or node.is_lock:
                raise ValueError(f"{path!r} is a topic or a lock, and only keys can be masked")
            if path:
                self._conditions.append(do.If.compare(path, "created", "==", node.created))
            if node.is_directory:
                return path and path + ".", "."
        directory, dot, name = path.rpartition(".")
        return directory + dot, name

    async def _read_parts(self, prefix: str) -> _Known:
        known = _Known(prefix)
        while True:
            path = _part_path(prefix, len(known.parts))
            try:
                node = await self._do(do.node(path))
            except NotFound:
                known.conditions.append(do.If.absent(path))
                return known
            known.conditions.append(do.If.modified(path, node.modified))
            known.parts.append(parse_types(path, node.value))


async def _commit(engine: Engine, options: Options, change: _Change) -> do.Outcome:
    if change.path.startswith("@") or is_types_key(change.path):
        raise ValueError(f"{change.path!r} cannot have a type or a mark")
    deadline = engine.kernel.now + options.timeout
    while True:
        attempt = _Attempt(engine, options, deadline)
        if (outcome := await attempt.commit(change)).succeeded:
            return outcome
        if attempt.has_read:
            await engine.kernel.sleep(random.uniform(0, PAUSE_S))
        if engine.kernel.now >= deadline:
            raise error_of(BUSY, f"the types beside {change.path!r} keep changing")


async def put_typed(
    engine: Engine,
    options: Options,
    path: Path,
    value: Text,
    *,
    type: Optional[Literal["text", "number", "boolean", "null", "datetime"]] = None,
    secret: bool = False,
    ttl: Optional[Duration] = None,
    owned: bool = False,
    parents: bool = True,
) -> int:
    """Like `put`, but the same write sets the key's type or marks it as secret.

    type: None keeps the key's type. A value that does not fit the given type raises ValueError.
    secret: logs, diffs and the console mask the value. False does not remove a mark.
    """
    key = do.to_text(do.to_path(path))
    put = do.put(path, value, ttl=ttl, owned=owned, parents=parents)
    if type not in (None, "text", *KINDS):
        raise ValueError(f"type must be one of text, {', '.join(KINDS)}, not {type!r}")
    joins = [kind for kind in KINDS if kind == type]
    if joins and not fits(do.to_value(value), joins[0]):
        raise ValueError(f"the value for {key!r} does not fit the type {type}")
    if to_flag("secret", secret):
        joins.append("secret")
    leaves = [member for member in (*KINDS, "bare") if type and member != type]
    return int((await _commit(engine, options, _Change(key, put, joins, leaves))).results[0])


async def mark_secret(engine: Engine, options: Options, path: Path) -> None:
    """Mark an existing key, or a directory with all below it, so that logs, diffs and the console mask the values."""
    await _commit(engine, options, _Change(do.to_text(do.to_path(path)), None, ["secret"]))
