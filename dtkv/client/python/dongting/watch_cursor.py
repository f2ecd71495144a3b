"""Where a watch is in each group, and that position as text. Pure.

The text is a list like "1.812,2.40:db:cache@3fa9". Each entry has a group, an index, and the paths of the parts that are
at that index, relative to the watched path. The first entry also stands for the watched path itself. The end is the
cluster's id in hexadecimal, which plain indexes and cursors of 0.6.0 lack.
"""

import re
from typing import Dict, List, NamedTuple, Optional, Tuple

ENTRY = re.compile(r"([0-9]{1,10})\.([0-9]{1,19})((?::(?:[\w.-]|=[0-9A-F]{2})+)*)", re.ASCII)


class Part(NamedTuple):
    """A subtree without the parts below it."""

    group: int  # 0: not known for the watched path; any other part has left for its parent's group
    at: Optional[int]  # None until the watch has begun; 0: it has just been mounted


Parts = Dict[bytes, Part]  # by path


class Position(NamedTuple):
    top: bytes  # the watched path
    parts: Parts  # never changed
    reached: Dict[int, Optional[int]]  # by group: how far its stream has come since
    cluster: int = 0  # 0: not known

    def index_of(self, path: bytes) -> int:
        """Everything up to this index of its group has come for a part."""
        group, at = self.parts[path]
        return max(at or 0, (self.reached.get(group) or 0) if group or path == self.top else 0)

    def before(self, index: int) -> "Position":
        """The position just before a write, if this one is before the run of writes that contains it."""
        if len(self.parts) > 1:  # then each write is a run of its own
            return self
        return self._replace(reached={self.parts[self.top].group: index - 1})

    def text(self) -> str:
        entries: Dict[Tuple[int, int], List[bytes]] = {}
        for path in sorted(self.parts):
            entries.setdefault((self.parts[path].group, self.index_of(path)), []).append(path)
        first, *others = entries
        skipped = len(self.top) + bool(self.top)
        parts = ",".join(
            ":".join(
                [f"{group}.{index}"]
                + [_escape(path[skipped:]) for path in entries[group, index] if path != self.top]
            )
            for group, index in [first, *sorted(others)]
        )
        return f"{parts}@{self.cluster:x}" if self.cluster else parts


def _escape(path: bytes) -> str:
    return re.sub(rb"[^\w.-]", lambda found: b"=%02X" % found[0][0], path).decode()


def _unescape(text: str) -> bytes:
    return re.sub(rb"=(..)", lambda found: bytes([int(found[1], 16)]), text.encode())


def split_cluster(cursor: str) -> Tuple[str, int]:
    """A cursor without its cluster, and that cluster or 0."""
    found = re.fullmatch(r"(.*)@([0-9a-f]{1,16})", cursor)
    return (found[1], int(found[2], 16)) if found else (cursor, 0)


def parse_cursor(top: bytes, cursor: str) -> Parts:
    """The parts of a cursor, which may also be a plain index."""
    parts: Parts = {}
    for text in (f"0.{cursor}" if cursor.isdigit() else cursor).split(","):
        entry = ENTRY.fullmatch(text)
        names = entry[3].split(":")[1:] if entry else []
        paths = [top + b"." * bool(top) + _unescape(name) for name in names] + [top] * (not parts)
        count = len(parts) + len(paths)
        if entry and int(entry[1]) < 1 << 32:
            parts.update(dict.fromkeys(paths, Part(int(entry[1]), int(entry[2]))))
        if not paths or len(parts) != count:
            raise ValueError(f"after must be an index or the cursor of a watch, not {cursor!r}")
    return parts
