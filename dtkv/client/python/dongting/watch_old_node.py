"""Serves a lane of a watch at a node of version 0.3.0 or earlier, which ignores the option `parts`. Pure.

Each part gets an ordinary watch, all in one stream, so that a write stays whole. The state shows the mount points, so it
is kept back until it is complete. Such a node cannot hand a part over: when the mount points change, the watch begins
again. JavaScript has the same module.
"""

from typing import TYPE_CHECKING, Any, Dict, List, Optional, Sequence

from .operations import Node, to_path
from .watch_cursor import Parts
from .watch_merge import Lane

if TYPE_CHECKING:
    from .watch import Change, Watch


def leads_away(node: Optional[Node]) -> bool:
    return node is not None and node.is_mount and node.value != b"0"


class OldNode:
    def __init__(self, watch: "Watch", lane: Lane, reached: Optional[int]) -> None:
        self._watch, self._reached = watch, reached
        self._own: Parts = {}
        self._below: Parts = {}  # the parts of other lanes that are mounted in them
        for path, part in watch.merge.near(lane).items():
            is_own = part.group == lane.group and (part.group or path == watch.path)
            (self._own if is_own else self._below)[path] = part
        self.states_left = len(self._own) if reached is None else 0
        self._keys: Dict[str, Change] = {}

    def watches(self) -> List[Any]:
        """For watch_add."""
        watches: List[Any] = []
        for path, part in self._own.items():
            options: Dict[int, Any] = dict(self._watch.options)
            options[7], options[9] = self._reached is not None, len(self._own) == 1
            is_top = path == self._watch.path
            if not is_top and options[1] < 2:
                options[1] = 0
            if self._reached is None:
                options[4] = True
            else:
                options[3] = max(self._reached, part.at or 0)
            watches.append([len(watches) + 1, path, options, *(self._watch.ends if is_top else ())])
        return watches

    def changes_mounts(self, change: "Change") -> bool:
        path = to_path(change.path)
        is_mount = change.node is not None and change.node.is_mount
        return path in self._below or (is_mount and path != self._watch.path)

    def keep(self, changes: Sequence["Change"]) -> None:
        for change in changes:
            self._keys.pop(change.path, None)
            if change.node:
                self._keys[change.path] = change

    def news(self) -> Optional[List[Any]]:
        """The parts that the complete state has shown. None: it lacks one that was known."""
        found = {
            to_path(path): int(change.value or 0)
            for path, change in self._keys.items()
            if leads_away(change.node)
        }
        if any(found.pop(path, None) != part.group for path, part in self._below.items()):
            return None
        return [[path, group, None] for path, group in found.items()]

    def take_state(self) -> List["Change"]:
        keys, self._keys = self._keys, {}
        return [change for change in keys.values() if change.node and not change.node.is_mount]
