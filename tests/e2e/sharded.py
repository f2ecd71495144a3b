#!/usr/bin/python3
"""Run a test file with a mount point at every directory, and with moves running.

usage: sharded.py FILE BUILD [--still | --except] [NAME...]

A test's first node or cluster is sharded as soon as the test runs dtctl against it, unless it is encrypted. Before each
later dtctl command, the directories that have appeared since are moved to groups of their own. With --still,
they then stay there.
"""

import concurrent.futures
import functools
import os
import random
import runpy
import sys
import threading
from typing import Any, Callable

import lib

DEPTH = 3  # No group may come twice on the way to a key, so each level has two groups of its own.
GROUPS = range(900, 900 + 2 * DEPTH)
PATIENCE = "60s"
DIRECTORIES_MAX = 24  # A move takes a third of a second in a cluster.


class Sharder:
    """Keeps the directories at and below `top` moving. `ctl` runs dtctl as an administrator, with PATIENCE."""

    def __init__(self, ctl: Callable[..., lib.Ran], top: str = ".", is_still: bool = False) -> None:
        self.ctl = functools.partial(ctl, code=None)
        self.top = top
        self.is_still = is_still  # Directories are mounted, and then stay where they are.
        self.depth = DEPTH  # Of the lowest mount points.
        self.moves = 0
        self.refused: set[str] = set()
        self.chance = random.Random(1)
        self.moving = threading.Lock()
        self.stopping = threading.Event()
        for group in GROUPS:
            ctl("group", "add", str(group))
        self.mover = concurrent.futures.ThreadPoolExecutor(1).submit(self._keep_moving)

    def _directories(self) -> list[str]:
        """Each comes before its children."""
        prefix = "" if self.top == "." else self.top + "."
        names = self.ctl("ls", "-R", self.top).out.decode(errors="replace").splitlines()
        paths = [prefix + name[:-1] for name in names if name.endswith(".")]
        usable = [path for path in paths if "@" not in path and path.count(".") < self.depth]
        return ([self.top] if prefix else []) + usable[:DIRECTORIES_MAX]

    def mounts(self) -> dict[str, str]:
        rows = (line.split("\t") for line in self.ctl("mounts").lines)
        return {row[0]: row[1] for row in rows if len(row) > 1}

    def _move(self, path: str, mounts: dict[str, str]) -> None:
        """A move may be refused: the directory is temporary, or the test has just removed it."""
        first = GROUPS[2 * path.count(".")]
        target = first + (mounts.get(path) == str(first))
        ran = self.ctl("move-subtree", "--to", str(target), "--", path)
        if ran.code == 0:
            self.moves += 1
        elif path not in self.refused:
            print(f"{path} has not moved: {ran.err.strip()}", flush=True)
            self.refused.add(path)

    def mount_all(self) -> None:
        if set(self._directories()) <= {*self.mounts(), *self.refused}:
            return
        with self.moving:
            mounts = self.mounts()
            for path in self._directories():
                if path not in mounts and path not in self.refused:
                    self._move(path, mounts)

    def _keep_moving(self) -> None:
        while not self.stopping.wait(0.05):
            with self.moving:
                if not self.is_still and (paths := self._directories()):
                    self._move(self.chance.choice(paths), self.mounts())

    def stop(self) -> None:
        self.stopping.set()
        self.mover.result()
        print(f"{self.moves} moves")


def main() -> None:
    sharders: dict[lib.Workspace, Sharder] = {}
    moves = []
    if is_still := "--still" in sys.argv:
        sys.argv.remove("--still")

    starting = threading.Lock()  # A test may run its first commands in several threads.

    def start(workspace: lib.Workspace) -> Sharder:
        """It knows all nodes, because the test may kill any of them."""
        endpoints = ",".join(node.endpoint for node in workspace.nodes)
        dtctl = [workspace.program("dtctl"), "--endpoint", endpoints, "--timeout", PATIENCE]
        return Sharder(
            lambda *words, **options: lib.run([*dtctl, *words], **options), is_still=is_still
        )

    def shard_before(ctl: Callable[..., lib.Ran]) -> Callable[..., lib.Ran]:
        def run(self: Any, *arguments: Any, **options: Any) -> lib.Ran:
            nodes = self.workspace.nodes
            if all(node.alive() for node in nodes) and "cluster_key_file" not in self.settings:
                with starting:
                    if self.workspace not in sharders:
                        sharders[self.workspace] = start(self.workspace)
                sharder = sharders[self.workspace]
                sharder.mount_all()
                if "move-subtree" in arguments:  # It would be refused during a move of ours.
                    with sharder.moving:
                        return ctl(self, *arguments, **options)
            return ctl(self, *arguments, **options)

        return run

    def close(self: lib.Workspace, failed: bool, then: Any = lib.Workspace.close) -> None:
        if sharder := sharders.pop(self, None):
            sharder.stop()
            moves.append(sharder.moves)
        then(self, failed)

    lib.Node.ctl = shard_before(lib.Node.ctl)
    lib.Cluster.ctl = shard_before(lib.Cluster.ctl)
    lib.Workspace.close = close
    file = os.path.join(os.path.dirname(os.path.realpath(__file__)), sys.argv.pop(1))
    try:
        runpy.run_path(file, run_name="__main__")
    finally:
        lib.check(sum(moves) > 0, "some directory has moved")


if __name__ == "__main__":
    main()
