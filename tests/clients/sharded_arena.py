"""An arena in which every directory of a case is a mount point, and keeps moving between groups."""

from typing import Optional

from arena import Arena
from sharded import Sharder

# The cases that use something which belongs to one group.
ABOUT_GROUPS = {
    "the_past",  # It lists a directory at an index from before a move, and discards one group's history.
    "queue_lost_session",  # It closes a session by the id in a key's metadata, which is that group's.
}


class ShardedArena(Arena):
    sharder: Optional[Sharder] = None

    def make_home(self, home: str) -> None:
        super().make_home(home)
        self.sharder = self.sharder or Sharder(self.ctl, home)
        with self.sharder.moving:
            self.sharder.top = home
        self.before_step()

    def before_step(self) -> None:
        assert self.sharder
        self.sharder.mount_all()

    def close(self) -> None:
        if self.sharder:
            self.sharder.stop()
        super().close()
