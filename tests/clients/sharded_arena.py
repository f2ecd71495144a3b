"""An arena in which every directory of a case is a mount point, and keeps moving between groups."""

import functools
from typing import Any, Optional

import lib
from arena import Arena
from sharded import DEPTH, GROUPS, PATIENCE, Sharder

# The cases that use something which belongs to one group.
ABOUT_GROUPS = {
    "the_past",  # It lists a directory at an index from before a move, and discards one group's history.
    "queue_lost_session",  # It closes a session by the id in a key's metadata, which is that group's.
}
# In these cases only the top directory is mounted and moves.
IN_ONE_PIECE = {
    "watches",  # It expects separate writes to two directories in their order.
    "ranges_watched",  # The same.
    "large_revisions",  # It renames 15 MB, which is too much to carry between groups.
}
# These cases run with mount points that stay where they are.
STILL = {
    "given_up",  # It expects a write to happen without any reply, but a client has to hear a redirect.
    "topic_lost_answers",  # The same.
}
# After these faults, dtctl can still reach a quorum.
PASSING = {"cut", "change leader", "kill leader"}


class ShardedArena(Arena):
    sharder: Optional[Sharder] = None
    is_reachable = True

    def __init__(self, workspace: lib.Workspace, **settings: Any) -> None:
        # The groups share this memory, and a case needs as much history as one group has by default.
        super().__init__(workspace, history_bytes_total="256MiB", **settings)

    def make_home(self, home: str) -> None:
        super().make_home(home)
        self.sharder = self.sharder or Sharder(functools.partial(self.ctl, timeout=PATIENCE), home)
        with self.sharder.moving:
            self.sharder.top = home
            self.sharder.is_still = home in STILL
            self.sharder.depth = 1 if home in IN_ONE_PIECE else DEPTH
        self.before_step()
        lib.check(home in self.sharder.mounts(), f"{home} is mounted")

    def before_step(self, is_still: bool = False) -> None:
        """During an outage the steps do not wait for new mount points, but moves are still tried."""
        assert self.sharder
        self.sharder.is_still = is_still or self.sharder.top in STILL
        if is_still:
            with self.sharder.moving:  # A move that has begun ends first.
                pass
        if self.is_reachable:
            self.sharder.mount_all()

    def _leads(self, wanted: int, group: int) -> bool:
        """If another node leads the group, it is asked to hand over."""
        for number in sorted(self.nodes, key=lambda number: number != wanted):
            ctl = functools.partial(self.nodes[number].ctl, "--group", str(group), code=None)
            status = ctl("status", "-o", "json", "--timeout", "1s")
            if status.code == 0 and status.record()["role"] == "leader":
                return number == wanted or ctl("transfer-leader", str(wanted)).code == 0
        return False

    def _gather_leaders(self) -> None:
        """Let the first group's leader lead all groups, so that its fault hits the case's keys."""
        leader = self.leader()
        for group in GROUPS:
            lib.until(functools.partial(self._leads, leader, group), f"node {leader} leads {group}")

    def fault(self, name: str) -> None:
        if name in ("kill leader", "silence leader", "mislead"):
            self._gather_leaders()
        self.is_reachable &= name in PASSING
        super().fault(name)
        if name == "change leader":
            self._gather_leaders()

    def mend(self) -> None:
        super().mend()
        self.is_reachable = True

    def close(self) -> None:
        if self.sharder:
            self.sharder.stop()
        super().close()
