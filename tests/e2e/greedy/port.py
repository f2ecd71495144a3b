"""Requests for the client port, made from the forms in the table of operations.

An argument gets its value by its name. So a new operation is sent without a change here, and fails the
test if it has an unknown argument, or needs another thing than a key to be accepted.
"""

from __future__ import annotations

import re
from collections.abc import Callable
from typing import Any

import msgpack
from dongting_client import ATOMIC, META, PARENTS, PREVIOUS, RECURSIVE
from lib import check

from greedy.scene import COUNT, HEADERS, HOUR_MS, JOBS, NAME, SIZE, Scene
from greedy.table import CODE_NAMES, OPERATIONS, Array, Operation

PATCH_ITEMS = 10000  # What a team's limit work-ms allows.

# These differ from the right in their row (PERMISSIONS.md).
ALSO_ALLOWED = re.compile(
    "usage|versions_set|topic_(set|remove|trim|source)|partitions_set|queue_.*|dead_settle"
    "|job_cancel"
)
ALSO_FORBIDDEN = re.compile("rpc|command|query|topic_fill")

# The thing of the scene that `path` names. The first match counts.
SUBJECTS = {
    "mkdir.*|put_(temp|attached|imported)|increment|mount": "absent",
    "update_ttl": "temporary",
    "batch_put|patch|watch_add": "empty",
    "partitions_set": "partitioned",
    "list|remove|batch_.*|range_.*|diff|transaction": "directory",
    "lock": "free_lock",
    "unlock|lock_renew": "lock",
    "track": "tracked",
    "versions_.*": "versioned",
    "topic_(set|begin)": "new_topic",
    "topic_source": "feed",
    "timer_.*": "timer",
    "producer_.*": "producer",
    "topic_.*|publish": "topic",
    "position_set": "position",
    "take|queue_.*": "queue",
    "take_.*|settle|job_list|job_cancel": "jobs",
    "dead_settle": "dead",
    ".*": "key",
}

END = object()  # The array ends before this optional argument.
MOST = 2**32 - 1

# By "operation argument", or else by "argument".
CONSTANTS = {
    **dict.fromkeys(("after", "topic-id", "queue-id", "producer-name", "list-flags"), END),
    **dict.fromkeys(("from", "to", "expected", "settle delay-ms", "watch_add from"), None),
    **dict.fromkeys(("flags", "mode", "offset", "start", "number", "features", "stop"), 0),
    **dict.fromkeys(("wait-ms", "time-ms", "action", "states", "seq", "keep-ms", "writes"), 0),
    **dict.fromkeys(("paused", "order-by-key", "until-consumed", "refuse-when-full"), 0),
    **dict.fromkeys(("protocol-version", "own", "permits", "delta", "max-attempts"), 1),
    **dict.fromkeys(("ttl-ms", "lease-ms", "delay-ms", "backoff-ms", "max-backoff-ms"), HOUR_MS),
    **dict.fromkeys(("items-max", "bytes-max", "messages-max", "window-bytes"), MOST),
    "transaction_list items-max": 1000,
    **dict.fromkeys(("parts", "root-bytes"), END),
    **dict.fromkeys(("cron", "zone"), END),
    **dict.fromkeys(("shared", "latencies"), True),
    **dict.fromkeys(("get flags", "get_at flags", "batch_get flags"), META),
    **dict.fromkeys(("batch_put flags", "batch_remove flags"), ATOMIC),
    **dict.fromkeys(("to-index", "range_list index", "patch index", "history_seek index"), END),
    "put flags": PREVIOUS,
    "list flags": RECURSIVE | META,
    "remove flags": RECURSIVE,
    "topic_set flags": PARENTS,
    "compare_and_set condition": 1,
    "compare_and_set expected": 1,
    "version": 2**52,
    "max-open": 100000,
    **dict.fromkeys(("fair", "message-key"), END),
    "take count": JOBS,
    "take_end repeats": 1,
    "dead_settle count": JOBS,
    "dead_settle action": 1,
    "settle action": 2,
    "versions_set count": 1000000,
    "partitions_set count": 256,
    "patch message": b"m" * 1024,
    "reason": b"r" * 256,
    "watch-options": {4: True, 5: 8},
    "operation": OPERATIONS["put"].number,
    "goal": b"g",
    "text": "1",
    "bytes": b"b",
    **dict.fromkeys(("settings", "retention"), ()),
    **dict.fromkeys(("dry-run", "keep", "in-memory"), True),
}


def is_allowed(operation: Operation) -> bool:
    if operation.right in ("OPERATE", "ADMIN"):
        return bool(ALSO_ALLOWED.fullmatch(operation.name))
    return not ALSO_FORBIDDEN.fullmatch(operation.name)


def outcome(operation: Operation, reply: Any) -> str:
    """The name of the reply's code, or of the code of an item that failed."""
    code = reply.code
    if code == 0 and operation.name == "watch_add":
        code = max((item[1] for item in reply.body), default=0)
    if code == 0 and operation.name == "batch_get":
        code = max(item[0] for item in reply.body)
    return CODE_NAMES[code]


class Request:
    """One body in the scene's shape. With an `excess` of 1, it is just over the limit."""

    def __init__(self, operation: Operation, scene: Scene, excess: int = 0) -> None:
        self.operation, self.scene, self.excess = operation, scene, excess
        self.is_at_limit = False  # It has an argument that the shape stretches.
        self._in_list = False
        self.body = self._array(operation.form)(0) if operation.form else None
        self.session = scene.session if operation.right == "LOCK" else 0

    def _array(self, form: Array) -> Callable[[int], Any]:
        """A function that makes the array for the item with some number."""
        if form.repeats:
            items = self._list(form.elements[0])
            return lambda _: items
        makers = []
        for element in form.elements:
            if (made := self._element(element)) is END:
                break
            makers.append(made if callable(made) else lambda _, made=made: made)
        if not makers and form is not self.operation.form:
            return lambda _: None if form.elements else []
        return lambda i: [make(i) for make in makers]

    def _element(self, element: Any) -> Any:
        return self._array(element) if isinstance(element, Array) else self._argument(element)

    def _list(self, element: Any) -> list[Any]:
        """As many items as the operation and a frame allow."""
        name, limits = self.operation.name, self.scene.limits
        self._in_list = True
        made = self._element(element)
        self._in_list = False
        make = made if callable(made) else lambda _: made
        stated = re.search(r"(?:at most|1 to) (\d+) (?:watches|guards)", self.operation.limits)
        most = int(stated[1]) if stated else limits["batch_items_max"]
        space = limits["frame_bytes_max"] - 65536
        if not is_allowed(self.operation):
            most = 1
        elif name == "patch":
            most = min(PATCH_ITEMS, 2**25 // len(f"{self.scene.empty}.000000"))
        elif name == "transaction":  # It has three lists.
            most, space = most // 3 + most % 3 * (element == "condition"), space // 3
        elif name == "timer_set":
            space = limits["value_bytes_max"] + 100000
        elif name in ("batch_get", "batch_remove") and self.scene.shape != COUNT:
            most = 2  # So many keys exist.
        if self.scene.shape == COUNT:
            self.is_at_limit = True
            return [make(i) for i in range(most + self.excess)]
        most = most if self.scene.shape == NAME or len(msgpack.packb(make(0))) > 65536 else 2
        return [make(i) for i in range(min(most, space // len(msgpack.packb(make(0)))))]

    def _path(self, thing: str = "") -> str:
        name = self.operation.name
        thing = thing or next(v for k, v in SUBJECTS.items() if re.fullmatch(k, name))
        path = getattr(self.scene, thing)
        if self.scene.shape == NAME:
            self.is_at_limit = True
            return path.ljust(self.scene.limits["key_bytes_max"] + 1, "p") if self.excess else path
        return path

    def _value(self) -> bytes:
        if self.scene.shape != SIZE:
            return self.scene.value
        self.is_at_limit = True
        return self.scene.value[64 * (self.operation.name == "lock") :] + b"v" * self.excess

    def _message(self) -> list[Any]:
        if self.scene.shape != NAME:
            return [self._value()]
        return [b"v", b"k" * 32768, *[b"h" * 120] * (2 * HEADERS)]

    def _item_path(self) -> Callable[[int], str]:
        directory = self._path()
        return lambda i: f"{directory}.{i:06}"

    def _argument(self, word: str) -> Any:
        """A value, or a function from the number of an item to a value."""
        name, scene = self.operation.name, self.scene
        derived = {
            "path": self._item_path if self._in_list else self._path,
            "move from": self._path,
            "move to": lambda: self._path("absent"),
            "source-path": lambda: self._path("empty"),
            "lock-path": lambda: self._path("lock"),
            "value": self._value,
            "message": self._message,
            "name": lambda: scene.name,
            "client-name": lambda: scene.name,
            "patch name": lambda: lambda i: f"{i:06}",
            "watch": lambda: lambda i: i,
            "condition": lambda: [0, self._path()],
            "body": lambda: [self._path("key"), self._value()],
            "transaction body": lambda: [self._path("key"), self._value()],
            "session-id": lambda: scene.session,
            "session_open_as session-id": lambda: 2**63 + scene.index,
            "stream-id": lambda: scene.stream,
            "index": lambda: scene.index,
            "from-index": lambda: scene.index - 1,
            "versions_diff index": lambda: scene.port.must("get", scene.versioned).index,
            "token": lambda: scene.grant if self.operation.right == "LOCK" else scene.token,
            "settle count": lambda: scene.messages,
            "topic_trim offset": lambda: scene.messages,
            "peer": lambda: scene.port.endpoint,
            "service": lambda: scene.port.endpoint,
        }
        if not is_allowed(self.operation) and word in ("token", "topic-id", "number"):
            return 1
        for key in f"{name} {word}", word:
            if key in CONSTANTS:
                return CONSTANTS[key]
            if key in derived:
                return derived[key]()
        check(not is_allowed(self.operation), f"{name} has an unknown argument: {word}")
        return 1

    def containers(self) -> list[tuple[str, Any]]:
        """The request inside each operation that may contain it, as often as fits into 1 MiB."""
        number, found = self.operation.number, []
        if self.operation.inside in ("TRANSACTION", "BOTH"):
            packed = msgpack.packb(self.body)
            inner = packed if self.operation.name == "transaction" else self.body
            count = min(self.scene.limits["batch_items_max"], 2**20 // len(packed))
            found.append(("transaction", [[], [[number, inner]] * max(count, 1)]))
        if self.operation.inside in ("GUARDED", "BOTH"):
            found.append(("guarded", [[[self.scene.lock, self.scene.grant]], number, self.body]))
        return found
