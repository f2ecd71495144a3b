"""The operations of a store, available as `dongting.do`. Each function returns a request without sending it.

`store.put("a", "1")` runs the request that `do.put("a", "1")` makes, and a transaction takes a list of such
requests. A path consists of names joined by dots, as str or bytes, or is a list of names.
Values are bytes; a str is encoded as UTF-8.
"""

import json
import math
import re
import warnings
from datetime import datetime, timedelta
from typing import (
    Any,
    Callable,
    Dict,
    Generic,
    Iterable,
    List,
    Literal,
    Mapping,
    NamedTuple,
    Optional,
    Sequence,
    Tuple,
    TypeVar,
    Union,
    get_args,
)

import msgpack

from . import errors
from .arguments import (
    Duration,
    to_default_flag,
    to_flag,
    to_items,
    to_list,
    to_ms,
    to_number,
    to_queue_ms,
    to_seconds,
    warn_of_doubt,
)
from .codes import BATCH_TOO_LARGE, CAS_MISMATCH, DIR_EXISTS, NOT_FOUND, NOT_TEMP_NODE, VALUE_EXISTS
from .names import Path as Path, join_path
from .queues import BLOCKS, Claim, Claimed, Queue
from .topics import Consumer, Message, ProducerInfo, Timer, TimerSet, Topic

T = TypeVar("T")
Text = Union[str, bytes]

# Operations and flags of docs/PROTOCOL.md, section 4.
PING, HELLO, GET, PUT, STATUS, CONFIG_GET = 1, 2, 5, 6, 46, 57
REMOVE, MKDIR, LIST, BATCH_GET, BATCH_PUT, BATCH_REMOVE, COMPARE_AND_SET = (
    70,
    71,
    72,
    73,
    74,
    75,
    76,
)
WATCH_OPEN, WATCH_REMOVE, WATCH_ADD, PUT_TEMP, MKDIR_TEMP, UPDATE_TTL = 77, 78, 79, 80, 81, 82
LOCK, UNLOCK, LOCK_RENEW, MOVE, INCREMENT, TRANSACTION = 83, 84, 86, 87, 88, 89
COMMAND, QUERY = 68, 69
SESSION_OPEN, SESSION_CLOSE, SESSION_KEEPALIVE, GUARDED, WATCH_ACK, GET_AT = 90, 91, 92, 94, 95, 96
RANGE_LIST, RANGE_REMOVE, PUT_ATTACHED, SESSION_OPEN_AS, SESSION_GET, FORGET = (
    108,
    109,
    113,
    114,
    115,
    116,
)
TOPIC_SET, TOPIC_REMOVE, TOPIC_TRIM, TOPIC_GET, TOPIC_LIST = 132, 133, 134, 135, 136
PUBLISH, TOPIC_READ, POSITION_SET = 137, 138, 139
QUEUE_SET, QUEUE_REMOVE, TAKE, TAKE_READ, TAKE_EXTEND, TAKE_END = 142, 143, 144, 145, 146, 147
SETTLE, JOB_LIST, DEAD_SETTLE = 148, 149, 150
TIMER_SET, TIMER_CANCEL, TIMER_GET, TIMER_LIST = 151, 152, 153, 154
PRODUCER_OPEN, PRODUCER_REMOVE, PRODUCER_LIST, TOPIC_SOURCE = 155, 156, 157, 158
PARTITIONS_SET = 159

(
    PARENTS,
    PREVIOUS,
    RECURSIVE,
    KEYS_ONLY,
    META,
    ATOMIC,
    COUNT_ONLY,
    OWNED,
    KEEP_TTL,
    CONVERT,
    SEQUENTIAL,
) = (1 << bit for bit in range(11))
MOUNTS_ONLY, ABSENT_OK, REVERSE, TAKE_OVER = 8192, 16384, 32768, 65536

_REPLY_LIMIT = "the reply would exceed the limit of 4 MiB; ask for fewer values in one request"

_RESERVED = re.compile(r"\.@(source|(timers|producers)(\.[^.]+)?)\Z")  # inside a topic

ONLY_CREATED = (0,)  # the good codes of a mkdir whose directory must not exist

WISHED = (
    1 << 63
)  # set in session ids that clients choose, and clear in those that the cluster assigns


class Reply(NamedTuple):
    """What a node answered to one request."""

    code: int
    at: int  # the index of the write, or up to which a read saw
    body: Any
    extras: Dict[int, Any]
    applied: bool = False  # it is part of a transaction that writes, and that has been applied


def _warn_of_truth_test(what: str) -> bool:
    """`a and b` drops one of the two. Raising would break `if condition:`, which Python asks in the same way."""
    warnings.warn(
        f"`and` and `or` do not combine {what}s: Python keeps one of them and drops the other. To require both, "
        "put them in a list: [a, b]. To require either one, nest a transaction in `otherwise`. To test for a "
        f"missing {what}, write `is None`.",
        RuntimeWarning,
        stacklevel=3,
    )
    return True


class Request(Generic[T]):
    """One operation: what is sent, where it belongs, and what its answer means."""

    __slots__ = (
        "operation",
        "body",
        "places",
        "read",
        "good",
        "reads",
        "numbered",
        "apart",
        "owns",
        "claims",
    )

    def __init__(
        self,
        operation: int,
        body: Optional[Sequence[Any]],
        read: Callable[[Reply], T],
        *,
        places: Sequence[bytes] = (),
        good: Sequence[int] = (0, 3),
        reads: bool = False,
        numbered: bool = True,
        apart: "Optional[Callable[[], List[Request[Any]]]]" = None,
        owns: bool = False,
        claims: Sequence[Claim] = (),
    ) -> None:
        self.operation = operation
        self.body = body
        self.read = read  # the answer's meaning; asked only if its code is good
        self.places = places  # the paths that decide which group it goes to
        self.good = good
        self.reads = reads  # it changes nothing, or nothing more by being sent again
        self.numbered = (
            numbered  # False: a write that no session makes happen once, so it is not sent again
        )
        self.apart = (
            apart  # requests whose results make the same list, for paths in different groups
        )
        self.owns = owns  # it may create a key that the store's session owns
        self.claims = claims  # of the jobs that it may settle

    def __bool__(self) -> bool:
        return _warn_of_truth_test("operation")


class Node(NamedTuple):
    """A key or a directory. The `value` of a directory is None.

    The fields after `value` are 0 unless metadata was requested, as by `store.node` or `store.list(meta=True)`.
    """

    path: str
    flags: int
    value: Optional[bytes]
    created: int = 0  # index of the write that created it
    modified: int = 0  # index of the last write that changed it
    version: int = 0  # 1 when it is created, and one more after each change
    child_version: int = 0
    created_ms: int = 0  # since 1970, by the leader's clock
    modified_ms: int = 0
    writer: int = 0
    session: int = 0  # the session that owns it; 0: none
    ttl_ms: int = 0
    left_ms: int = 0

    @property
    def name(self) -> str:
        return self.path.rpartition(".")[2]

    @property
    def is_directory(self) -> bool:
        return bool(self.flags & 1)

    @property
    def is_lock(self) -> bool:
        return bool(self.flags & 2)

    @property
    def is_temporary(self) -> bool:
        return bool(self.flags & 4)

    @property
    def is_mount(self) -> bool:
        return bool(self.flags & 8)

    @property
    def is_attached(self) -> bool:
        return bool(self.flags & 16)

    @property
    def is_topic(self) -> bool:
        """True for a topic, which is a directory, and for its consumers, which are keys."""
        return bool(self.flags & 32) and not _RESERVED.search(self.path)


class Range(NamedTuple):
    """The children of a directory from the name `start` up to, but not including, `stop`.

    Names are compared byte by byte. If `stop` is None, the range includes the last child.
    """

    start: Text = b""
    stop: Optional[Text] = None

    @classmethod
    def prefix(cls, begin: Text) -> "Range":
        """The children whose names start with `begin`."""
        stem = to_path(begin).rstrip(b"\xff")  # no byte follows that one
        return cls(begin, stem[:-1] + bytes([stem[-1] + 1]) if stem else None)

    def ends(self) -> List[Optional[bytes]]:
        """Both ends, in the form that requests use."""
        return [to_path(self.start), None if self.stop is None else to_path(self.stop)]


class Page(NamedTuple):
    nodes: List[Node]
    after: Optional[bytes]  # where the next one begins; None: there is none
    at: int  # the index up to which it saw


class SessionInfo(NamedTuple):
    """The lifetime of a session, and the paths of the keys that it owns, in byte order."""

    ttl_ms: int
    left_ms: int  # until it expires, unless it is kept alive
    owned: int  # how many keys and directories it owns
    paths: List[str]
    after: Optional[bytes]  # pass it to session_info for more paths; None: there are no more


class Outcome(NamedTuple):
    """The result of a transaction: whether its conditions held, and the result of each operation that ran."""

    succeeded: bool
    results: List[Any]


def to_text(name: Text) -> str:
    return name if isinstance(name, str) else bytes(name).decode("utf-8", "surrogateescape")


def to_path(path: Path) -> bytes:
    if isinstance(path, str):
        return path.encode("utf-8", "surrogateescape")
    if isinstance(path, bytes):
        return path
    if isinstance(path, (list, tuple)):
        return to_path(join_path(path))
    raise TypeError(f"a path must be str or bytes, or a list of names, not {type(path).__name__}")


def to_paths(paths: Iterable[Path]) -> List[bytes]:
    """The paths of a collection. A single string is refused, because each of its letters would count as a path."""
    if isinstance(paths, (str, bytes)):
        raise TypeError(f"{paths!r} is one path: give a list of paths")
    return [to_path(path) for path in to_items("paths", paths, '"a.b"')]


def to_value(value: Text) -> bytes:
    if isinstance(value, str):
        return value.encode("utf-8", "surrogateescape")
    if isinstance(value, (bytes, bytearray, memoryview)):
        return bytes(value)
    raise TypeError(f"a value must be str or bytes, not {type(value).__name__}")


def to_ends(within: Range) -> List[Optional[bytes]]:
    if not isinstance(within, Range):
        raise TypeError(f"within must be a Range, not {type(within).__name__}")
    return within.ends()


def _parents(parents: bool) -> int:
    return PARENTS if parents is True else PARENTS * to_default_flag("parents", parents)


def to_node(path: Text, node: Sequence[Any]) -> Node:
    value = node[1]
    meta = node[2] if len(node) > 2 and node[2] else ()
    return Node(to_text(path), node[0], None if value is None else to_value(value), *meta[:10])


def _parent(path: bytes) -> bytes:
    return path.rpartition(b".")[0]


def _index(reply: Reply) -> int:
    return reply.at


def _nothing(_reply: Reply) -> None:
    return None


# --- reading -------------------------------------------------------------------------------------


def ping() -> Request[None]:
    """Check that a node answers."""
    return Request(PING, None, _nothing, reads=True)


def status() -> Request[Dict[str, Any]]:
    """Return the status of the node that answers, and of its group."""
    return Request(STATUS, None, lambda reply: dict(reply.body), reads=True)


def get(path: Path, *, at: Optional[int] = None) -> Request[Optional[bytes]]:
    """Return the value of a key, or None if the path does not exist or is a directory.

    at: read the value as it was at this index.
    """
    key = to_path(path)
    return Request(
        GET if at is None else GET_AT,
        [key] if at is None else [key, to_number("at", at)],
        lambda reply: to_value(reply.body[1]) if reply.body and reply.body[1] is not None else None,
        places=[key],
        good=(0, NOT_FOUND),
        reads=True,
    )


def node(path: Path) -> Request[Node]:
    """Return a key or directory with its metadata. Raises NotFound if it does not exist."""
    key = to_path(path)
    return Request(
        GET, [key, META], lambda reply: to_node(key, reply.body), places=[key], reads=True
    )


def exists(path: Path) -> Request[bool]:
    """Return whether a key or a directory exists at this path."""
    key = to_path(path)
    return Request(
        GET, [key], lambda reply: reply.code == 0, places=[key], good=(0, NOT_FOUND), reads=True
    )


def page(
    path: Path = "",
    *,
    recursive: bool = False,
    values: bool = True,
    meta: bool = False,
    limit: int = 0,
    after: Optional[bytes] = None,
    within: Optional[Range] = None,
    reverse: bool = False,
    at: Optional[int] = None,
) -> Request[Page]:
    """Return one page of a directory's children, sorted by name. `store.list` iterates over all pages."""
    key = to_path(path)
    flags = (
        RECURSIVE * to_flag("recursive", recursive)
        | KEYS_ONLY * (not to_flag("values", values))
        | META * to_flag("meta", meta)
    )
    prefix = key + b"." if key else b""

    def read(reply: Reply) -> Page:
        nodes = [
            to_node(prefix + to_value(item[0]), item[1] if len(item) > 1 and item[1] else (0, None))
            for item in reply.body[0]
        ]
        return Page(nodes, reply.body[1], at or reply.at)

    operation, body = _listing(
        key, flags | REVERSE * to_flag("reverse", reverse), within, at, limit, after
    )
    return Request(operation, body, read, places=[key], reads=True)


def count(
    path: Path = "",
    *,
    recursive: bool = False,
    within: Optional[Range] = None,
    at: Optional[int] = None,
) -> Request[int]:
    """Return the number of keys and directories in a directory.

    recursive: count the whole subtree, except what is behind mount points.
    within, at: as for `list`.
    """
    key = to_path(path)
    operation, body = _listing(
        key, COUNT_ONLY | RECURSIVE * to_flag("recursive", recursive), within, at
    )
    return Request(operation, body, lambda reply: int(reply.body[2]), places=[key], reads=True)


def _listing(
    key: bytes,
    flags: int,
    within: Optional[Range],
    at: Optional[int],
    limit: int = 0,
    after: Optional[bytes] = None,
) -> Tuple[int, List[Any]]:
    """Operation and body. Only list goes below the children, and only range_list goes backwards or into the past."""
    limit = to_number("limit", limit or 0)
    at = None if at is None else to_number("at", at)
    if at == 0:  # In contrast, get(at=0) reads the state before the first write.
        warn_of_doubt(
            "list and count take `at=0` to mean the current state; omit it if you mean that"
        )
        at = None
    if within is None and at is None and not flags & REVERSE:
        return LIST, [key, flags, limit or None, None, after]
    if flags & RECURSIVE:
        raise ValueError(
            "`within`, `reverse` and `at` apply to the children of one directory, and cannot be used with recursive"
        )
    ends = to_ends(Range() if within is None else within)
    if after is not None:
        ends[1 if flags & REVERSE else 0] = after
    return RANGE_LIST, [key, *ends, flags, limit or None, None, at]


def _value_of_item(key: bytes, code: int, found: Any, applied: bool) -> Any:
    """An error is returned if raising it would tell the caller that an applied write did not happen."""
    if code in (0, NOT_FOUND):
        return to_value(found[1]) if found and found[1] is not None else None
    error = errors.error_of(code, _REPLY_LIMIT if code == BATCH_TOO_LARGE else "", to_text(key))
    if applied:
        return error
    raise error


def get_many(paths: Iterable[Path]) -> Request[List[Optional[bytes]]]:
    """Return the values of several keys, with None for each key that does not exist.

    The values are a consistent snapshot only if all keys are in one group.

    Raises if a key cannot be read, such as BatchTooLarge if the values exceed 4 MiB. In a transaction that contains a
    write, the exception takes the place of the value instead, because the transaction has been applied.
    """
    keys = to_paths(paths)
    return Request(
        BATCH_GET,
        [keys],
        lambda reply: [
            _value_of_item(key, code, found, reply.applied)
            for key, (code, found) in zip(keys, reply.body)
        ],
        places=keys,
        reads=True,
        apart=lambda: [get(key) for key in keys],
    )


def holder(path: Path) -> Request[Optional[bytes]]:
    """Return the value that the holder of a lock has set, such as a leader's name, or None if the lock is free."""
    key = to_path(path)

    def read(reply: Reply) -> Optional[bytes]:
        for _, contender in reply.body[0] if reply.code == 0 else ():
            state, _, _, _, _, value = msgpack.unpackb(contender[1])[:6]
            return to_value(value) if state == 1 else None
        return None

    return Request(LIST, [key, 0, 1], read, places=[key], good=(0, NOT_FOUND), reads=True)


# --- writing -------------------------------------------------------------------------------------


def put(
    path: Path,
    value: Text,
    *,
    ttl: Optional[Duration] = None,
    owned: bool = False,
    take_over: bool = False,
    session: Optional[int] = None,
    keep_ttl: bool = False,
    convert: bool = False,
    parents: bool = True,
) -> Request[int]:
    """Set the value of a key, and return the index of the write.

    ttl: the key expires after this many seconds, unless it is written or touched again.
    owned: the key is removed when this store's session ends, so soon after the program ends.
    take_over: like `owned`, even if another session of the same principal owns the key, as after a crash.
    session: attach the key to this session, so that it is removed when the session ends. Other clients may still
        change the key, and a put without `session` detaches it. Raises NotFound if the session has ended.
    keep_ttl: if the key exists, change only its value. ttl, owned and session then apply only to a new key.
        Give one of them too, because otherwise a key that has expired is created as a permanent one.
        With ttl or owned, a permanent key raises NotTempNode. In a transaction, this needs feature level 11.
    convert: allow the write to make a permanent key temporary, or a temporary key permanent.
    parents: create missing parent directories.
    """
    key, flags = to_path(path), _parents(parents)
    if keep_ttl or convert or owned:
        flags |= (
            KEEP_TTL * to_flag("keep_ttl", keep_ttl)
            | CONVERT * to_flag("convert", convert)
            | OWNED * to_flag("owned", owned)
        )
    if take_over and to_flag("take_over", take_over):
        if keep_ttl:
            raise ValueError("keep_ttl keeps the owner and take_over changes it: give only one")
        owned, flags = True, flags | OWNED | TAKE_OVER
    if keep_ttl and convert:
        warn_of_doubt("put ignores `keep_ttl` beside `convert`")
    if session is not None:
        if ttl is not None or owned:
            raise ValueError(
                "session cannot be combined with ttl or owned: the key is removed when that session ends"
            )
        return Request(
            PUT_ATTACHED,
            [key, to_value(value), to_number("session", session), flags],
            _index,
            places=[key],
        )
    if ttl is None and not owned:
        return Request(PUT, [key, to_value(value), flags], _index, places=[key])
    return Request(
        PUT_TEMP,
        [key, to_value(value), 0 if ttl is None else to_ms(ttl), flags],
        _index,
        places=[key],
        owns=bool(owned),
    )


def put_json(path: Path, value: Any, **named: Any) -> Request[int]:
    """Set a key to a value in JSON, and return the index of the write. The options are those of `put`."""
    text = json.dumps(value, ensure_ascii=False, allow_nan=False, separators=(",", ":"))
    return put(path, text.encode(), **named)


def put_next(path: Path, value: Text, *, parents: bool = True) -> Request[str]:
    """Create a key whose name is `path` followed by an increasing sequence number, and return its path."""
    key = to_path(path)
    return Request(
        PUT,
        [key, to_value(value), SEQUENTIAL | _parents(parents)],
        lambda reply: to_text(reply.body),
        places=[_parent(key)],
    )


def swap(path: Path, value: Text, *, parents: bool = True) -> Request[Optional[bytes]]:
    """Set the value of a key, and return the previous value, or None if there was none."""
    key = to_path(path)
    return Request(
        PUT,
        [key, to_value(value), PREVIOUS | _parents(parents)],
        lambda reply: to_value(reply.body[1]) if reply.body else None,
        places=[key],
    )


_NO_VERSION = (1 << 63) - 1  # No key reaches it.


def _matched(reply: Reply) -> bool:
    return reply.code != CAS_MISMATCH


def compare_and_set(
    path: Path,
    value: Optional[Text],
    *,
    expected: Optional[Text] = None,
    version: Optional[int] = None,
    parents: bool = True,
) -> Request[bool]:
    """Set a key only if a condition holds, and return whether it held. A `value` of None removes the key.

    expected: the value that the key must have.
    version: the version that the key must have.

    Without either, the key must not exist. With both, the write is a transaction, whose condition is `expected`.
    """
    key = to_path(path)
    if expected is not None and version is not None:
        both = transaction(
            [If.value(key, expected)],
            [compare_and_set(key, value, version=version, parents=parents)],
            [compare_and_set(key, None, version=_NO_VERSION)],  # fails in the usual way
        )
        return Request(TRANSACTION, both.body, _matched, places=[key], good=(0, CAS_MISMATCH))
    wanted = (
        to_number("version", version)
        if version is not None
        else None
        if expected is None
        else to_value(expected)
    )
    return Request(
        COMPARE_AND_SET,
        [
            key,
            int(version is not None),
            wanted,
            None if value is None else to_value(value),
            _parents(parents) * (value is not None),
        ],
        _matched,
        places=[key],
        good=(0, 3, CAS_MISMATCH),
    )


def increment(path: Path, by: int = 1, *, parents: bool = True) -> Request[int]:
    """Add `by` to a key that holds a decimal number, and return the sum. A missing key counts as 0."""
    key = to_path(path)
    by = to_number("by", by, -(1 << 63), (1 << 63) - 1)
    return Request(
        INCREMENT, [key, by, _parents(parents)], lambda reply: int(reply.body[0]), places=[key]
    )


def remove(path: Path, *, recursive: bool = False, missing_ok: bool = False) -> Request[bool]:
    """Remove a key or a directory. Returns False if it did not exist.

    recursive: also remove everything below the directory.
    missing_ok: count a missing key as removed. Without this, a missing key fails a transaction.
    """
    key = to_path(path)
    return Request(
        REMOVE,
        [
            key,
            RECURSIVE * to_flag("recursive", recursive)
            | ABSENT_OK * to_flag("missing_ok", missing_ok),
        ],
        lambda reply: reply.code == 0,
        places=[_parent(key)],
        good=(0, NOT_FOUND),
    )


delete = remove


def remove_range(path: Path, within: Range, *, missing_ok: bool = False) -> Request[int]:
    """Atomically remove the keys in a range of a directory's children, and return their number. Subdirectories stay.

    missing_ok: treat a missing directory as empty.
    """
    key = to_path(path)
    return Request(
        RANGE_REMOVE,
        [key, *to_ends(within), ABSENT_OK * to_flag("missing_ok", missing_ok)],
        lambda reply: int(reply.body[2]),
        places=[key],
    )


def mkdir(
    path: Path,
    *,
    ttl: Optional[Duration] = None,
    owned: bool = False,
    take_over: bool = False,
    exist_ok: bool = True,
    parents: bool = True,
) -> Request[int]:
    """Create a directory, and return the index of the write. `put` describes the options."""
    key = to_path(path)
    good = (0, 3, DIR_EXISTS) if to_flag("exist_ok", exist_ok) else ONLY_CREATED
    take_over = to_flag("take_over", take_over)
    owned = to_flag("owned", owned) or take_over
    if take_over and not exist_ok:
        raise ValueError("take_over needs exist_ok=True")
    if ttl is None and not owned:
        return Request(MKDIR, [key, _parents(parents)], _index, places=[key], good=good)
    flags = _parents(parents) | OWNED * owned | TAKE_OVER * take_over
    body = [key, 0 if ttl is None else to_ms(ttl), flags]
    if exist_ok:
        return Request(MKDIR_TEMP, body, _index, places=[key], good=good, owns=owned)

    # On its own, mkdir_temp would change the time to live of an existing directory before it answers DIR_EXISTS.
    def read(reply: Reply) -> int:
        if reply.body[0]:
            return reply.at
        found = to_node(key, reply.body[1][0][1])
        code = (
            VALUE_EXISTS
            if not found.is_directory
            else DIR_EXISTS
            if found.is_temporary
            else NOT_TEMP_NODE
        )
        raise errors.error_of(code, subject=to_text(key))

    return Request(
        TRANSACTION,
        [[If.absent(key).body], [[MKDIR_TEMP, body]], [[GET, [key]]]],
        read,
        places=[key],
        good=good,
        owns=owned,
    )


def move(source: Path, target: Path, *, parents: bool = True) -> Request[int]:
    """Move a key, or a directory with its subtree, to a path that does not exist yet."""
    keys = [to_path(source), to_path(target)]
    return Request(MOVE, [*keys, _parents(parents)], _index, places=[_parent(key) for key in keys])


def touch(path: Path, ttl: Duration) -> Request[None]:
    """Restart the time to live of a temporary key or directory, with `ttl` seconds."""
    key = to_path(path)
    return Request(UPDATE_TTL, [key, to_ms(ttl)], _nothing, places=[key])


def _errors(keys: Sequence[bytes]) -> Callable[[Reply], List[Optional[errors.DongtingError]]]:
    return lambda reply: [
        None if item[0] in (0, 3) else errors.error_of(item[0], subject=to_text(key))
        for key, item in zip(keys, reply.body)
    ]


def put_many(
    values: Mapping[Any, Text], *, atomic: bool = True, parents: bool = True
) -> Request[List[Optional[errors.DongtingError]]]:
    """Set several keys atomically.

    atomic: if False, each key succeeds or fails separately, and the result has an error or None for each.
    """
    if not hasattr(values, "values"):
        raise TypeError(f"values must be a dict of paths and values, not {type(values).__name__}")
    keys = [to_path(path) for path in values]
    pairs = [[key, to_value(value)] for key, value in zip(keys, values.values())]
    return Request(
        BATCH_PUT,
        [pairs, ATOMIC * to_default_flag("atomic", atomic) | _parents(parents)],
        _errors(keys),
        places=keys,
    )


def remove_many(
    paths: Iterable[Path], *, atomic: bool = True, missing_ok: bool = False
) -> Request[List[Optional[errors.DongtingError]]]:
    """Remove several keys atomically.

    atomic: as for `put_many`.
    missing_ok: a key that does not exist is not an error.
    """
    keys = to_paths(paths)
    return Request(
        BATCH_REMOVE,
        [
            keys,
            ATOMIC * to_default_flag("atomic", atomic)
            | ABSENT_OK * to_flag("missing_ok", missing_ok),
        ],
        _errors(keys),
        places=[_parent(key) for key in keys],
    )


def forget(index: int) -> Request[None]:
    """Discard the history before an index on all nodes of the group (compaction). Older reads then raise Compacted."""
    return Request(FORGET, [to_number("index", index)], _nothing)


# --- topics --------------------------------------------------------------------------------------

Headers = Union[Mapping[str, Optional[Text]], Iterable[Tuple[Text, Optional[Text]]]]
Fields = List[
    Optional[bytes]
]  # a message as it is sent: value, key, and the names and values of headers

Messages = Iterable[Union[None, Text, Message]]

EITHER, ADD, CHANGE, ENSURE = range(4)  # the modes of topic_set, queue_set and timer_set
_KEEP_S_MAX = 100 * 365 * 86400


def to_field(name: str, value: Optional[Text]) -> Optional[bytes]:
    if value is not None and not isinstance(value, (str, bytes, bytearray, memoryview)):
        raise TypeError(f"{name} must be str, bytes or None, not {type(value).__name__}")
    return None if value is None else to_value(value)


def to_fields(value: Optional[Text], key: Optional[Text], headers: Headers) -> Fields:
    fields = [to_field("a value", value), to_field("key", key)]
    pairs: Iterable[Any] = headers.items() if hasattr(headers, "items") else headers
    for pair in to_items("headers", pairs, "(name, value)"):
        if (
            not isinstance(pair, (tuple, list))
            or len(pair) != 2
            or not isinstance(pair[0], (str, bytes))
        ):
            raise TypeError(f"headers must contain (name, value) pairs, not {pair!r}")
        fields += [to_value(pair[0]), to_field("a header's value", pair[1])]
    return fields


def to_message(offset: int, item: Sequence[Any]) -> Message:
    value, *rest = item[1]
    headers = tuple(zip(map(to_text, rest[1::2]), rest[2::2])) if len(rest) > 1 else ()
    return Message(value, rest[0] if rest else None, headers, offset, item[0])


def _to_queue(end: int, queue: Optional[Sequence[Any]] = None) -> Optional[Queue]:
    if not queue:
        return None
    lease, attempts, backoff, max_backoff, max_open, paused, by_key = queue[12][:7]
    settings = lease / 1000, attempts, backoff / 1000, max_backoff / 1000, max_open, bool(paused)
    blocked, unfinished = BLOCKS.get(queue[10], "unknown"), sum(queue[2:5]) + end - queue[1]
    return Queue._make([*queue[:10], blocked, queue[11], unfinished, *settings, bool(by_key)])


def to_topic(path: bytes, topic: Sequence[Any]) -> Topic:
    keep_ms, max_bytes, max_messages, until_consumed, refuse_when_full = topic[5][:5]
    settings = keep_ms / 1000, max_bytes, max_messages, bool(until_consumed), bool(refuse_when_full)
    consumers = {
        to_text(item[0]): Consumer(item[1], item[2], _to_queue(topic[2], *item[3:4]))
        for item in topic[6]
    }
    source = None if topic[9] is None else to_text(topic[9])
    return Topic._make([to_text(path), *topic[:5], *settings, consumers, *topic[7:9], source])


def to_name(what: str, name: Text) -> bytes:
    if not isinstance(name, (str, bytes)):
        raise TypeError(f"{what} must be str or bytes, not {type(name).__name__}")
    if not name or b"." in to_path(name):
        raise ValueError(f"{what} must be a name without dots, not {name!r}")
    return to_path(name)


def to_consumer(name: Text) -> bytes:
    return to_name("consumer", name)


def consumer_path(path: Path, consumer: Text) -> bytes:
    return to_path(path) + b"." + to_consumer(consumer)


def _settings(
    keep: Optional[Duration],
    max_bytes: Optional[int],
    max_messages: Optional[int],
    until_consumed: Optional[bool],
    refuse_when_full: Optional[bool],
) -> List[Optional[int]]:
    if isinstance(keep, bool):  # True would delete messages after one second
        raise TypeError(f"keep must be a number of seconds, not {keep}")
    if keep and not 1000 <= to_ms(keep, "keep") <= 1000 * _KEEP_S_MAX:
        raise ValueError(f"keep must be from 1 second to 100 years, or 0 for no limit, not {keep}")
    return [
        None if keep is None else 0 if keep in (0, timedelta()) else to_ms(keep, "keep"),
        None if max_bytes is None else to_number("max_bytes", max_bytes),
        None if max_messages is None else to_number("max_messages", max_messages),
        None if until_consumed is None else int(to_flag("until_consumed", until_consumed)),
        None if refuse_when_full is None else int(to_flag("refuse_when_full", refuse_when_full)),
    ]


def adding(exist_ok: bool) -> int:
    return ENSURE if to_flag("exist_ok", exist_ok) else ADD


def topic_add(
    path: Path,
    *,
    keep: Optional[Duration] = None,
    max_bytes: Optional[int] = None,
    max_messages: Optional[int] = None,
    until_consumed: Optional[bool] = None,
    refuse_when_full: Optional[bool] = None,
    exist_ok: bool = False,
    parents: bool = True,
) -> Request[bool]:
    """Create a topic, and return whether it is new. Without settings, it keeps messages until it is trimmed.

    keep: delete messages that are older than this many seconds; at least 1.
    max_bytes: the limit on the topic's size; at least 65536.
    max_messages: the limit on the number of messages.
    until_consumed: delete the messages that all consumers have passed.
    refuse_when_full: at a limit, refuse new messages with TopicFull instead of deleting old ones.
    exist_ok: if the topic exists, leave it unchanged and return False instead of raising IsTopic.
    """
    key = to_path(path)
    settings = _settings(keep, max_bytes, max_messages, until_consumed, refuse_when_full)
    return Request(
        TOPIC_SET,
        [key, adding(exist_ok), settings, _parents(parents)],
        lambda reply: reply.code == 0,
        places=[key],
    )


def topic_set(
    path: Path,
    *,
    keep: Optional[Duration] = None,
    max_bytes: Optional[int] = None,
    max_messages: Optional[int] = None,
    until_consumed: Optional[bool] = None,
    refuse_when_full: Optional[bool] = None,
) -> Request[None]:
    """Change the given settings of a topic; see `topic_add`. 0 removes a limit."""
    key = to_path(path)
    settings = _settings(keep, max_bytes, max_messages, until_consumed, refuse_when_full)
    return Request(TOPIC_SET, [key, CHANGE, settings], _nothing, places=[key])


def topic_get(path: Path) -> Request[Topic]:
    """Return the offsets, settings and consumers of a topic. Raises NotFound if it does not exist."""
    key = to_path(path)
    return Request(
        TOPIC_GET, [key], lambda reply: to_topic(key, reply.body), places=[key], reads=True
    )


def topic_trim(path: Path, offset: int, *, topic_id: int = 0) -> Request[int]:
    """Delete the messages before an offset, and return their number. `topic_id` is as for `position_set`."""
    key = to_path(path)
    body = [key, to_number("offset", offset), to_number("topic_id", topic_id)]
    return Request(TOPIC_TRIM, body, lambda reply: int(reply.body), places=[key])


def topic_remove(path: Path, *, topic_id: int = 0) -> Request[None]:
    """Remove a topic with its messages and consumers. Raises NotFound if it does not exist, or has another id."""
    key = to_path(path)
    return Request(TOPIC_REMOVE, [key, to_number("topic_id", topic_id)], _nothing, places=[key])


def publishing(path: bytes, messages: List[Fields]) -> Request[int]:
    """The request for messages that `to_fields` has checked."""
    return Request(PUBLISH, [path, messages], lambda reply: int(reply.body), places=[path])


def publish(
    path: Path, value: Optional[Text], *, key: Optional[Text] = None, headers: Headers = ()
) -> Request[int]:
    """Append a message to a topic, and return its offset. `headers` is a dict, or a list of (name, value) pairs."""
    return publishing(to_path(path), [to_fields(value, key, headers)])


def to_batch(messages: Messages) -> List[Fields]:
    if isinstance(messages, (Message, Mapping)):
        raise TypeError(f"messages must be a list, not {type(messages).__name__}")
    batch = [
        to_fields(*item[:3]) if isinstance(item, Message) else to_fields(item, None, ())
        for item in to_items("messages", messages, '"a", "b"')
    ]
    if not batch:
        raise ValueError("messages must contain at least one message")
    return batch


def publish_many(path: Path, messages: Messages) -> Request[int]:
    """Append several messages atomically, and return the offset of the first. Each is a value or a Message."""
    return publishing(to_path(path), to_batch(messages))


def marking_partitions(key: bytes, count: int) -> Request[bool]:
    return Request(PARTITIONS_SET, [key, count], lambda reply: reply.code == 0, places=[key])


def topic_source(path: Path, source: Optional[Path]) -> Request[int]:
    """Make a topic the change feed of a key or directory, and return the offset of its next message. None ends that."""
    key, origin = to_path(path), None if source is None else to_path(source)
    places = [key] if origin is None else [key, origin]
    return Request(TOPIC_SOURCE, [key, origin], lambda reply: int(reply.body), places=places)


def position_set(path: Path, consumer: Text, offset: int, *, topic_id: int = 0) -> Request[None]:
    """Create or move a consumer of a topic. `offset` is that of the next message to read.

    topic_id: raise NotFound if the topic has been removed and added again since it had this id.
    """
    key = consumer_path(path, consumer)
    body = [key, to_number("offset", offset), to_number("topic_id", topic_id)]
    return Request(POSITION_SET, body, _nothing, places=[key])


def position_remove(path: Path, consumer: Text, *, topic_id: int = 0) -> Request[None]:
    """Remove a consumer of a topic. Raises NotFound if it does not exist. `topic_id` is as for `position_set`."""
    key = consumer_path(path, consumer)
    return Request(
        POSITION_SET, [key, None, to_number("topic_id", topic_id)], _nothing, places=[key]
    )


# --- timers and named producers -------------------------------------------------------------------


def _due(delay: Optional[Duration], at: Optional[datetime]) -> List[int]:
    if (delay is None) == (at is None):
        raise TypeError("a timer needs either `delay` or `at`")
    if delay is not None:
        if isinstance(delay, bool) or not 0 <= to_seconds("delay", delay) <= _KEEP_S_MAX:
            raise ValueError(f"delay must be from 0 seconds to 100 years, not {delay}")
        return [math.ceil(to_seconds("delay", delay) * 1000), 0]
    if not isinstance(at, datetime):
        raise TypeError(f"`at` must be a datetime, not {type(at).__name__}")
    return [0, max(1, math.ceil(at.timestamp() * 1000))]


def to_timer(timer: Sequence[Any]) -> Timer:
    return Timer(to_text(timer[0]), *timer[1:5])


def to_producer(producer: Sequence[Any]) -> ProducerInfo:
    return ProducerInfo(to_text(producer[0]), *producer[1:5])


def timer_set(
    path: Path,
    name: Optional[Text],
    messages: Messages,
    *,
    delay: Optional[Duration] = None,
    at: Optional[datetime] = None,
    keep_existing: bool = False,
) -> Request[TimerSet]:
    """Publish messages to a topic after `delay` seconds or `at` a time. Returns the timer's name and whether it is new.

    name: replaces the timer with that name. None generates a name.
    keep_existing: if the timer exists, leave it unchanged.
    """
    key, named = to_path(path), None if name is None else to_name("name", name)
    mode = ENSURE if to_flag("keep_existing", keep_existing) else EITHER
    body = [key, named, to_batch(messages), *_due(delay, at), mode]
    return Request(
        TIMER_SET, body, lambda reply: TimerSet(to_text(reply.body), reply.code == 0), places=[key]
    )


def publish_later(
    path: Path,
    value: Optional[Text],
    *,
    delay: Optional[Duration] = None,
    at: Optional[datetime] = None,
    key: Optional[Text] = None,
    headers: Headers = (),
) -> Request[str]:
    """Publish a message after `delay` seconds or `at` a time, and return the name of its timer."""
    topic = to_path(path)
    body = [topic, None, [to_fields(value, key, headers)], *_due(delay, at)]
    return Request(TIMER_SET, body, lambda reply: to_text(reply.body), places=[topic])


def timer_move(
    path: Path, name: Text, *, delay: Optional[Duration] = None, at: Optional[datetime] = None
) -> Request[None]:
    """Change when a timer is due. Raises NotFound if it has fired or does not exist."""
    key = to_path(path)
    body = [key, to_name("name", name), None, *_due(delay, at), CHANGE]
    return Request(TIMER_SET, body, _nothing, places=[key])


def timer_cancel(path: Path, name: Text) -> Request[bool]:
    """Remove a timer. Returns False if it has fired or does not exist."""
    body = [to_path(path), to_name("name", name)]
    return Request(TIMER_CANCEL, body, lambda reply: bool(reply.body), places=body[:1])


def timer_get(path: Path, name: Text) -> Request[Timer]:
    """Return a timer with its messages. Raises NotFound if it has fired or does not exist."""

    def read(reply: Reply) -> Timer:
        messages = [to_message(0, [0, fields]) for fields in reply.body[1]]
        return to_timer(reply.body[0])._replace(messages=messages)

    body = [to_path(path), to_name("name", name)]
    return Request(TIMER_GET, body, read, places=body[:1], reads=True)


def producer_remove(path: Path, name: Text) -> Request[None]:
    """Make a topic forget a named producer. Raises NotFound if it does not exist."""
    body = [to_path(path), to_name("name", name)]
    return Request(PRODUCER_REMOVE, body, _nothing, places=body[:1])


# --- jobs of work queues -------------------------------------------------------------------------

ACK, FAIL, REJECT, RELEASE = range(4)
LEASE_S_MIN = 0.1
_REASON_BYTES_MAX = 256

Reason = Union[str, BaseException]


def to_reason(reason: Reason) -> str:
    """Text that a node accepts, however long or malformed the original is."""
    if isinstance(reason, BaseException):
        reason = f"{type(reason).__name__}: {reason}".removesuffix(": ")
    if not isinstance(reason, str):
        raise TypeError(f"reason must be a str or an exception, not {type(reason).__name__}")
    data = reason.encode("utf-8", "backslashreplace")
    if len(data) > _REASON_BYTES_MAX:
        data = data[: _REASON_BYTES_MAX - 3] + b"..."
    return data.decode("utf-8", "ignore")


def settling(
    claims: List[Claim],
    action: int,
    delay: Optional[Duration] = None,
    reason: Optional[Reason] = None,
) -> Request[None]:
    """The request for consecutive jobs of one take."""

    def read(_: Reply) -> None:
        for claim in claims:
            claim.settled = True

    for claim in claims:
        claim.explicit = True
    first, delay_ms = claims[0], to_queue_ms("delay", delay)
    text = None if reason is None else to_reason(reason)
    body = [first.path, first.token, action, first.offset, len(claims), delay_ms, text]
    return Request(SETTLE, body, read, places=[first.path], claims=claims)


def ack(jobs: Union[Claimed, Iterable[Claimed]]) -> Request[None]:
    """Acknowledge a job, or a list of jobs atomically. If one is lost, NotHeld fails the whole request or transaction."""
    listed = [jobs] if isinstance(jobs, Claimed) else to_list("jobs", jobs, Claimed, "job")
    runs: Dict[Tuple[bytes, int, int], List[Claim]] = {}
    for number, claim in enumerate(sorted(job._claim for job in listed)):
        runs.setdefault((claim.path, claim.token, claim.offset - number), []).append(claim)
    # An empty list would leave the transaction around it unfenced.
    if not listed or len(set(listed)) < len(listed):
        raise ValueError("jobs must contain at least one job, and none twice")
    parts = [settling(run, ACK) for run in runs.values()]
    if len(parts) == 1:
        return parts[0]
    whole = transaction([], parts)

    def read(reply: Reply) -> None:
        whole.read(reply)

    return Request(TRANSACTION, whole.body, read, places=whole.places, claims=whole.claims)


# --- sessions with client-chosen ids -----------------------------------------------------------


def open_session(number: int, ttl: Duration) -> Request[int]:
    """Open a session with an id of your choice, and return that id, which is `WISHED | number`.

    The session ends after `ttl` seconds without `keep_session`. Raises SessionExists if a session with that id is
    open. After OutcomeUnknown, that may be the session that the earlier call opened.
    """
    number = to_number("number", number)
    return Request(
        SESSION_OPEN_AS,
        [WISHED | number, to_ms(ttl)],
        lambda reply: int(reply.body[0]),
        numbered=False,
    )


def keep_session(session: int) -> Request[None]:
    """Restart the time to live of a session. Raises SessionUnknown if the session has ended."""
    return Request(SESSION_KEEPALIVE, [to_number("session", session)], _nothing, reads=True)


def close_session(session: int) -> Request[None]:
    """End a session and remove the keys attached to it. Raises SessionUnknown if it had already ended."""
    return Request(SESSION_CLOSE, [to_number("session", session)], _nothing, numbered=False)


def session_info(session: int, *, after: Optional[bytes] = None) -> Request[SessionInfo]:
    """Return the lifetime of a session and the paths that it owns. Raises SessionUnknown if it has ended.

    One result has up to a megabyte of paths. Pass its `after` to the next call to get more.
    """

    def read(reply: Reply) -> SessionInfo:
        (_, ttl_ms, left_ms, owned, *_), paths, more = reply.body[:3]
        return SessionInfo(ttl_ms, left_ms, owned, [to_text(path) for path in paths], more)

    return Request(SESSION_GET, [to_number("session", session), after], read, reads=True)


# --- state machines of applications --------------------------------------------------------------


def command(number: int, data: Text) -> Request[Tuple[int, bytes]]:
    """Run a command exactly once in a group's custom state machine, and return the reply's number and bytes."""
    return Request(
        COMMAND, [number, to_value(data)], lambda reply: (reply.body[0], to_value(reply.body[1]))
    )


def query(number: int, data: Text) -> Request[Tuple[int, bytes]]:
    """Send a read-only query to a group's custom state machine, and return the reply's number and bytes."""
    return Request(
        QUERY,
        [number, to_value(data)],
        lambda reply: (reply.body[0], to_value(reply.body[1])),
        reads=True,
    )


# --- transactions --------------------------------------------------------------------------------

What = Literal["version", "modified", "created", "value", "session"]
Relation = Literal["==", "!=", "<", ">"]


def _number_of(word: str, words: Any) -> int:
    """The protocol numbers the words of What and Relation in their order."""
    if word not in get_args(words):
        raise ValueError(f"{word!r} is not one of {', '.join(get_args(words))}")
    return get_args(words).index(word)


class If:
    """A condition of a transaction. To require several conditions, put them in a list; `and` and `or` drop one."""

    def __init__(
        self, kind: int, path: Path, operand: Union[None, int, bytes, List[Any]] = None
    ) -> None:
        self.path = to_path(path)
        self.body = [kind, self.path] if operand is None else [kind, self.path, operand]

    def __bool__(self) -> bool:
        return _warn_of_truth_test("condition")

    @classmethod
    def exists(cls, path: Path) -> "If":
        """A key or a directory exists at this path."""
        return cls(0, path)

    @classmethod
    def absent(cls, path: Path) -> "If":
        """Nothing exists at this path."""
        return cls(1, path)

    @classmethod
    def version(cls, path: Path, version: int) -> "If":
        """The key exists and has this version. For a missing key this is false, even with version 0."""
        return cls(2, path, to_number("version", version))

    @classmethod
    def modified(cls, path: Path, index: int) -> "If":
        """The key exists and was last changed by the write with this index."""
        return cls(3, path, to_number("index", index))

    @classmethod
    def value(cls, path: Path, value: Text) -> "If":
        """The key exists and has this value."""
        return cls(4, path, to_value(value))

    @classmethod
    def topic_end(cls, path: Path, offset: int) -> "If":
        """The next message of the topic gets this offset."""
        return cls(10, path, to_number("offset", offset))

    @classmethod
    def position(cls, path: Path, consumer: Text, offset: int) -> "If":
        """This consumer of the topic exists, and is at this offset."""
        return cls(11, consumer_path(path, consumer), to_number("offset", offset))

    @classmethod
    def compare(
        cls,
        path: Path,
        what: What,
        relation: Relation,
        given: Union[int, Text],
        *,
        within: Optional[Range] = None,
    ) -> "If":
        """Compare the field `what` of a key with `given`.

        within: `path` is a directory, and the comparison must hold for each of its children in this range.

        For a missing key or an empty range, every number counts as 0 and every comparison of the value is false.
        """
        if isinstance(given, int) == (what == "value"):
            raise TypeError(f"{what} cannot be compared with {type(given).__name__}")
        comparison = [
            _number_of(what, What),
            _number_of(relation, Relation),
            to_number(what, given) if isinstance(given, int) else to_value(given),
        ]
        return (
            cls(8, path, comparison)
            if within is None
            else cls(9, path, [*comparison, *to_ends(within)])
        )


def _as_part(request: Request[Any]) -> Request[Any]:
    """A node lets a transaction continue after a mkdir whose directory exists, so exist_ok=False has no effect there."""
    if request.good != ONLY_CREATED:
        return request
    warn_of_doubt(
        "a transaction ignores `exist_ok=False`, and continues if the directory exists; "
        "use the condition If.absent(path)"
    )
    if request.operation != TRANSACTION or request.body is None:
        return request
    # Its condition would not see the earlier operations of the transaction around it.
    operation, body = request.body[1][0]
    return Request(operation, body, _index, places=request.places, owns=request.owns)


def _branch(name: str, requests: Iterable[Request[Any]]) -> List[Request[Any]]:
    return [_as_part(each) for each in to_list(name, requests, Request, "do.put(path, value)")]


def transaction(
    conditions: Iterable[If], then: Iterable[Request[Any]], otherwise: Iterable[Request[Any]] = ()
) -> Request[Outcome]:
    """Run `then` if all conditions hold, and `otherwise` if they do not. The transaction is atomic and isolated.

    Transactions can be nested three deep. The conditions of nested transactions are also evaluated before any
    operation runs.
    """
    conditions = to_list("conditions", conditions, If, "If.exists(path)")
    then, otherwise = _branch("then", then), _branch("otherwise", otherwise)
    both: List[Request[Any]] = [*then, *otherwise]
    reads = all(request.reads for request in both)

    def read(reply: Reply) -> Outcome:
        succeeded, items = (
            msgpack.unpackb(reply.body) if isinstance(reply.body, bytes) else reply.body
        )[:2]
        return Outcome(
            succeeded,
            [
                request.read(Reply(code, reply.at, body, {}, reply.applied or not reads))
                for request, (code, body) in zip(then if succeeded else otherwise, items)
            ],
        )

    # One in another travels packed, and so does its answer.
    branches = [
        [
            [
                request.operation,
                msgpack.packb(request.body) if request.operation == TRANSACTION else request.body,
            ]
            for request in branch
        ]
        for branch in (then, otherwise)
    ]
    places = [condition.path for condition in conditions] + [
        place for request in both for place in request.places
    ]
    return Request(
        TRANSACTION,
        [[condition.body for condition in conditions], *branches],
        read,
        places=places,
        reads=reads,
        owns=any(request.owns for request in both),
        claims=[claim for request in both for claim in request.claims],
    )


def guarded(guards: Sequence[Tuple[bytes, int]], request: Request[T]) -> Request[T]:
    """Wrap a write, so that it is applied only while these locks are held with these fencing tokens."""
    return Request(
        GUARDED,
        [[list(guard) for guard in guards], request.operation, request.body],
        request.read,
        places=[path for path, _ in guards] + list(request.places),
        good=request.good,
        owns=request.owns,
        claims=request.claims,
    )


def raw(operation: int, body: List[Any], *, reads: bool = False) -> Request[Reply]:
    """A request whose body begins with its path, and whose result is the whole reply."""
    return Request(operation, body, lambda reply: reply, places=body[:1], reads=reads)


def is_referral(reply: Reply) -> bool:
    """The node does not host the group, but names a node to ask. So the group is not known to be gone."""
    return reply.code == errors.UnknownGroup.code and 4 in reply.extras


def refusal(reply: Reply, path: Text) -> errors.DongtingError:
    message = to_text(reply.extras.get(3) or "")
    error = errors.error_of(reply.code, message, to_text(path), reply.extras.get(8) or 0)
    if is_referral(reply):
        return errors.GroupUnavailable(str(error))
    return error


def blamed(request: Request[Any], reply: Reply) -> str:
    """What a refusal is about: the item of a batch or transaction that failed, or the path."""
    if reply.code == errors.SpansGroups.code and reply.body:
        return " and ".join(to_text(path) or "the root" for path, *_ in reply.body)
    operation, body = (
        request.body[1:3]
        if request.operation == GUARDED and request.body
        else (request.operation, request.body)
    )
    if not body:
        return ""
    if isinstance(body[0], bytes):
        return to_text(body[0])
    if request.good == ONLY_CREATED:  # a mkdir that is sent as a transaction
        return to_text(request.places[-1])
    items = reply.body[1] if operation == TRANSACTION and reply.body else reply.body
    for number, item in enumerate(items if isinstance(items, list) else ()):
        if isinstance(item, list) and item and item[0] == reply.code:
            if operation == TRANSACTION:
                return f"operation {number + 1}"
            return to_text(body[0][number][0] if operation == BATCH_PUT else body[0][number])
    return ""
