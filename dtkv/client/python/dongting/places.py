"""Which subtree lives in which group, as nodes said it. Only a help: who is asked for what lives elsewhere says so."""

from typing import Dict, List, Sequence


def move_pause(pauses: int) -> float:
    """Seconds to wait for a subtree that is changing groups, after so many earlier waits.

    The switch usually takes tens of milliseconds. The pause grows slowly, so that a client oversleeps the switch by only
    a fraction of the time that it has already waited.
    """
    return min(0.25, (4 + pauses * pauses / 8) / 1000)


class Places:
    def __init__(self) -> None:
        self._groups: Dict[bytes, int] = {}  # by mount point

    def learn(self, mount: bytes, group: int) -> None:
        """Remember a mount point; group 0: its subtree has left. What is known below it was said by another group."""
        below = mount + b"."
        self._groups = {
            path: other
            for path, other in self._groups.items()
            if path != mount and not path.startswith(below)
        }
        if group:
            self._groups[mount] = group

    def forget(self, group: int) -> None:
        """Forget all that leads to a group."""
        self._groups = {path: other for path, other in self._groups.items() if other != group}

    def _find(self, path: bytes) -> int:
        while path and path not in self._groups:
            path = path.rpartition(b".")[0]
        return self._groups.get(path, 0)

    def route(self, paths: Sequence[bytes]) -> int:
        """The group all of these live in; 0: the store's own, also when they differ."""
        if not self._groups:
            return 0
        groups = {self._find(path) for path in paths}
        return groups.pop() if len(groups) == 1 else 0

    def _way(self, path: bytes) -> List[int]:
        """The groups of the mount points at and above a path, from the top down."""
        way = []
        while path:
            if path in self._groups:
                way.append(self._groups[path])
            path = path.rpartition(b".")[0]
        return way[::-1]

    def lowest(self, paths: Sequence[bytes]) -> int:
        """The group that gets a request: as `route`, but for several groups the one in which the ways to them part."""
        if not self._groups:
            return 0
        group = self.route(paths)
        if not group and len(paths) > 1:
            for level in zip(*map(self._way, paths)):
                if len(set(level)) > 1:
                    break
                group = level[0]
        return group
