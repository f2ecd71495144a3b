"""An arena in which every directory of a case is a mount point, and keeps moving between groups."""

import os
import random
import sys
import threading

import lib
from arena import Arena

sys.path.insert(0, os.path.join(lib.ROOT, "dtkv/client/python"))

import dongting  # noqa: E402  after the path

DEPTH = 3  # No group may come twice on the way to a key, so each level has two groups of its own.


class ShardedArena(Arena):
    def __init__(self, workspace: lib.Workspace) -> None:
        super().__init__(workspace)
        self.home = ""
        self.moves = 0
        self.chance = random.Random(1)
        self.moving = threading.Lock()
        self.stopping = threading.Event()
        self.mover = threading.Thread(target=self._keep_moving, daemon=True)

    def make_home(self, home: str) -> None:
        if not self.home:
            for group in range(2, 2 + 2 * DEPTH):
                self.ctl("group", "add", str(group), timeout="60s")
            self.store = dongting.connect(self.endpoints, timeout=60)
            self.mover.start()
        super().make_home(home)
        self.home = home
        self.before_step()

    def _directories(self) -> list[str]:
        """Those of the case, each before its children."""
        try:
            nodes = list(self.store.list(self.home, recursive=True, values=False))
        except dongting.NotFound:
            return []
        below = (node.path for node in nodes if node.is_directory and "@" not in node.path)
        return [self.home, *(path for path in below if path.count(".") < DEPTH)]

    def _mounts(self) -> dict[str, str]:
        return dict(line.split("\t")[:2] for line in self.ctl("mounts", code=None).lines)

    def _move(self, path: str, mounts: dict[str, str]) -> None:
        """A move may be refused: the directory is temporary, or the case has just removed it."""
        first = 2 + 2 * path.count(".")
        target = first + (mounts.get(path) == str(first))
        ran = self.ctl("move-subtree", path, "--to", str(target), timeout="60s", code=None)
        self.moves += ran.code == 0

    def before_step(self) -> None:
        with self.moving:
            mounts = self._mounts()
            for path in self._directories():
                if path not in mounts:
                    self._move(path, mounts)

    def _keep_moving(self) -> None:
        while not self.stopping.wait(0.05):
            with self.moving:
                paths = self._directories() if self.home else []
                if paths:
                    self._move(self.chance.choice(paths), self._mounts())

    def close(self) -> None:
        self.stopping.set()
        if self.home:
            self.mover.join()
            self.store.close()
            print(f"{self.moves} moves")
        super().close()
