"""Which subtree lives in which group, as nodes said it. Only a help: who is asked for what lives elsewhere says so."""

from typing import Dict, Sequence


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
        """The group all of these live in; 0: the store's own, also when they differ, as that one alone can tell."""
        if not self._groups:
            return 0
        groups = {self._find(path) for path in paths}
        return groups.pop() if len(groups) == 1 else 0
