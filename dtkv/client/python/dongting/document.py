"""Keys and directories as one typed, immutable value (docs/reference/FORMATS.md). Pure.

Each directory remembers its last snapshot and which children have changed since. A new snapshot costs only its changes.
Its value is built on demand, copies only the directories above a change, and shares all others with the previous value.
"""

import json
import re
from bisect import bisect
from contextlib import suppress
from datetime import date, datetime, time
from itertools import chain, islice
from typing import Any, Dict, Iterable, Iterator, List, NoReturn, Optional, Set, Tuple, Union

from .errors import InvalidValue
from .names import unescape

Keys = Dict[str, Optional[bytes]]  # by path; None is a directory

MISSING = object()  # None is the value of a key with the type null
KINDS = ("number", "boolean", "null", "datetime")
_BOOLEANS = {
    **dict.fromkeys(b"true yes on t y 1 enabled".split(), True),
    **dict.fromkeys(b"false no off f n 0 disabled".split(), False),
}
_TYPES = re.compile(r"%types([2-9]|[1-9][0-9]+)?")
_INDEX = re.compile(r"0|[1-9][0-9]*")
_NUMBER = re.compile(
    r"[ \t]*-?((0|[1-9][0-9]*)(\.[0-9]*)?|\.[0-9]+)([eE][-+]?[0-9]+)?[ \t]*|-?inf|nan"
)
_DATE = re.compile(r"\d{4}-\d\d-\d\d")
_TIME = re.compile(rf"({_DATE.pattern}[T ])?(\d\d:\d\d:\d\d)(?:\.(\d+))?(Z|[-+]\d\d:[0-5]\d)?")


class FrozenDict(Dict[str, Any]):
    """A dict that refuses changes. Unlike a mapping proxy, it works with `json.dumps` and `pickle`."""

    __slots__ = ()

    def _refuse(self, *_arguments: Any, **_named: Any) -> NoReturn:
        raise TypeError("the value of a mirror is read-only: write to the store, or change a copy")

    __setitem__ = __delitem__ = __ior__ = clear = pop = popitem = setdefault = update = _refuse  # type: ignore[assignment]

    def __reduce__(self) -> Tuple[Any, ...]:
        return dict, (dict(self),)


def _moment(text: str) -> Union[date, time, str]:
    if _DATE.fullmatch(text):
        return date.fromisoformat(text)
    found = _TIME.fullmatch(text.upper())
    if not found:
        return text
    day, clock, fraction, zone = found.groups("")
    iso = f"{day}{clock}.{fraction[:6]:0<6}{zone.replace('Z', '+00:00')}"  # as Python 3.9 needs it
    return datetime.fromisoformat(iso) if day else text if zone else time.fromisoformat(iso)


def _is_moment(text: str) -> bool:
    """The store also allows the year 0 and leap seconds, which Python's classes cannot hold."""
    ordinary = re.sub(r"(:\d\d):60", r"\1:59", re.sub("^0000", "2000", text))
    with suppress(ValueError):
        return not isinstance(_moment(ordinary), str)
    return False


def fits(data: bytes, kind: str) -> bool:
    value = scalar(data, kind)
    if isinstance(value, str):
        return kind == "datetime" and _is_moment(value)
    return not isinstance(value, bytes)


def is_types_key(path: str) -> bool:
    return bool(_TYPES.fullmatch(path.rpartition(".")[2]))


def scalar(data: bytes, kind: Optional[str]) -> Any:
    """What a value means under a type, by the rule of protocol_scalar.h. It is str or bytes if it does not fit,
    and str for a moment that Python cannot hold."""
    try:
        text = data.decode()
    except UnicodeDecodeError:
        return data
    if kind is None:
        return text
    if kind == "boolean":
        return _BOOLEANS.get(data.strip(b" \t\f\r\n").lower(), text)
    plain = text.rstrip("\r\n")
    with suppress(ValueError):
        if kind == "number" and _NUMBER.fullmatch(plain):
            return int(plain) if plain.strip("- \t").isdigit() else float(plain)
        if kind == "datetime" and not isinstance(moment := _moment(plain), str):
            return moment
    if kind == "datetime" and _is_moment(plain):
        return plain
    return None if kind == plain == "null" else text


def parse_types(path: str, data: object) -> Dict[str, Any]:
    with suppress(ValueError, RecursionError):
        types = json.loads(data.decode()) if isinstance(data, bytes) else None
        if isinstance(types, dict) and isinstance(types.get("list", False), bool):
            lists = [types.get(kind, []) for kind in KINDS]
            if all(isinstance(x, list) and all(isinstance(n, str) for n in x) for x in lists):
                return types
    raise InvalidValue(f'{path!r} must be a JSON object such as {{"list":true,"number":["0"]}}')


def _kinds_in(parts: List[Dict[str, Any]]) -> Dict[str, str]:
    """By segment."""
    return {name: kind for part in parts for kind in KINDS for name in part.get(kind, ())}


def _order_in(parts: List[Dict[str, Any]]) -> List[str]:
    """The segments whose order is stored. Release 0.3.0 accepts any value in this member."""
    orders = [part["order"] for part in parts if isinstance(part.get("order"), list)]
    return [segment for order in orders for segment in order if isinstance(segment, str)]


def _runs(members: Dict[str, Any], added: Dict[str, Any]) -> Iterator[Iterable[Tuple[str, Any]]]:
    """The items of both, in the order of their names if `members` is in that order."""
    names, items, done = list(members), iter(members.items()), 0
    for name in sorted(added):
        position = bisect(names, name, done)
        yield islice(items, position - done)
        yield [(name, added[name])]
        done = position
    yield items


class Snapshot:
    """A directory at one moment: earlier members and the changes since. It is immutable, so any thread may read it."""

    def __init__(self, base: Dict[str, Any], changes: Dict[str, Any], is_list: bool) -> None:
        self._base = base  # by name: values
        self._changes = changes  # by name: scalars, snapshots or MISSING
        self.is_list = is_list
        self._built: List[Tuple[FrozenDict, Any]] = []  # if threads race, all use the first result

    def member(self, name: str) -> Any:
        return self._changes.get(name, self._base.get(name, MISSING))

    def after(self, changes: Dict[str, Any], is_list: bool) -> "Snapshot":
        """The next snapshot. It copies the earlier changes too, so these are merged when they become many."""
        if self._built or len(self._changes) > 1000 + len(self._base) // 100:
            return Snapshot(self.build()[0], changes, is_list)
        return Snapshot(self._base, {**self._changes, **changes}, is_list)

    def build(self) -> Tuple[FrozenDict, Any]:
        """The members by name, and the directory's value."""
        if not self._built:
            value: Any = (members := self._merge())
            if self.is_list and all(map(_INDEX.fullmatch, members)):
                value = tuple(members[name] for name in sorted(sorted(members), key=len))
            self._built.append((members, value))
        return self._built[0]

    def _merge(self) -> FrozenDict:
        members = self._base.copy()
        added: Dict[str, Any] = {}
        for name, member in self._changes.items():
            if member is MISSING:
                members.pop(name, None)
            else:  # `value_of` would add a stack frame for each level of a deep tree
                value = member.build()[1] if type(member) is Snapshot else member
                (members if name in members else added)[name] = value
        if added:
            return FrozenDict(chain.from_iterable(_runs(members, added)))
        return FrozenDict(members)


def value_of(member: Any) -> Any:
    return member.build()[1] if type(member) is Snapshot else member


def find(member: Any, names: List[str], default: Any) -> Any:
    """The part of a snapshot's value that the names lead to. Of the directories on the way, only lists are built."""
    for name in names:
        if isinstance(member, Snapshot) and not member.is_list:
            member = member.member(name)
        elif isinstance(member := value_of(member), dict):
            member = member.get(name, MISSING)
        elif isinstance(member, tuple) and _INDEX.fullmatch(name) and int(name) < len(member):
            member = member[int(name)]
        else:
            return default
    return default if member is MISSING else value_of(member)


class _Directory:
    def __init__(self) -> None:
        self.children: Dict[str, Union[bytes, _Directory]] = {}  # by segment
        self.changed: Set[str] = set()  # segments; cleared only when `render` succeeds
        self._kinds: Dict[str, str] = {}  # by segment
        self._is_list = False
        self._order: List[str] = []  # segments
        self._segments: Dict[str, str] = {}  # by name
        self._snapshot = Snapshot({}, {}, False)

    def render(self, prefix: str) -> Snapshot:
        if not self.changed:
            return self._snapshot
        has_new_types = any(map(_TYPES.fullmatch, self.changed))
        if has_new_types:
            self._read_types(prefix)
        changes: Dict[str, Any] = {}
        for segment in self.changed:
            if not _TYPES.fullmatch(segment):
                self._update(changes, prefix, segment)
        old, new = self._snapshot, self._snapshot.after(changes, self._is_list)
        if has_new_types or (self._order and any(old.member(name) is MISSING for name in changes)):
            new = Snapshot(self._sorted(new.build()[0]), {}, self._is_list)
        self._snapshot = new
        self.changed.clear()
        return new

    def _sorted(self, members: Dict[str, Any]) -> Dict[str, Any]:
        listed = [unescape(segment) for segment in self._order if segment in self.children]
        return {name: members[name] for name in listed + sorted(members) if name in members}

    def _read_types(self, prefix: str) -> None:
        segments = sorted(sorted(filter(_TYPES.fullmatch, self.children)), key=len)
        parts = [parse_types(prefix + segment, self.children[segment]) for segment in segments]
        kinds = _kinds_in(parts)
        self.changed.update(name for name, _ in kinds.items() ^ self._kinds.items())
        self._kinds, self._is_list = kinds, any(part.get("list") for part in parts)
        self._order = _order_in(parts)

    def _update(self, changes: Dict[str, Any], prefix: str, segment: str) -> None:
        name, child = unescape(segment), self.children.get(segment)
        other = self._segments.get(name, segment)
        if other != segment and other in self.children:
            if child is not None:
                raise InvalidValue(
                    f"{prefix + segment!r} and {prefix + other!r} have the same name"
                )
            return
        if child is None:
            self._segments.pop(name, None)
            changes[name] = MISSING
            return
        self._segments[name] = segment
        if isinstance(child, _Directory):
            changes[name] = child.render(f"{prefix}{segment}.")
        else:
            changes[name] = scalar(child, self._kinds.get(segment))


class Document:
    """The subtree at `root`. All paths are whole paths at or below it, or paths for which `is_types` is true."""

    def __init__(self, root: str) -> None:
        self._root = root
        self._prefix = root + "." if root else ""
        self._keys: Keys = {}
        self._top = _Directory()
        self.parent, _, self._segment = root.rpartition(".")

    def is_types(self, path: str) -> bool:
        """Whether the path is a `%types` key in the same directory as the root."""
        parent, _, segment = path.rpartition(".")
        return parent == self.parent and bool(_TYPES.fullmatch(segment))

    def needs_types(self) -> bool:
        """Whether the root is a key, whose type is kept in its directory."""
        return self._keys.get(self._root) is not None and not self.is_types(self._root)

    def _is_below(self, path: str) -> bool:
        return path != self._root and path.startswith(self._prefix)

    def put(self, path: str, value: Optional[bytes]) -> None:
        if self._keys.get(path, False) == value:
            return
        self._keys[path] = value
        if not self._is_below(path):
            return
        *above, last = path[len(self._prefix) :].split(".")
        directory = self._top
        for segment in above if value is not None else (*above, last):
            directory.changed.add(segment)
            child = directory.children.get(segment)
            if not isinstance(child, _Directory):
                child = directory.children[segment] = _Directory()
            directory = child
        if value is not None:
            directory.changed.add(last)
            directory.children[last] = value

    def remove(self, path: str) -> None:
        """The children of a directory have to be removed too, in any order."""
        if self._keys.pop(path, False) is False or not self._is_below(path):
            return
        *above, last = path[len(self._prefix) :].split(".")
        directory = self._top
        for segment in above:
            child = directory.children.get(segment)
            if not isinstance(child, _Directory):
                return
            directory.changed.add(segment)
            directory = child
        directory.changed.add(last)
        directory.children.pop(last, None)

    def replace(self, keys: Keys) -> None:
        for path in self._keys.keys() - keys.keys():
            self.remove(path)
        for path, value in keys.items():
            self.put(path, value)

    def render(self) -> Any:
        """A scalar or a snapshot, which is the same if nothing has changed. After InvalidValue, changes may repair it."""
        data = self._keys.get(self._root)
        if data is None:
            return self._top.render(self._prefix)
        paths = sorted(filter(self.is_types, self._keys.keys() - {self._root}))
        kinds = _kinds_in([parse_types(path, self._keys[path]) for path in paths])
        return scalar(data, kinds.get(self._segment))
