"""A watch whose items are whole writes. Pure."""

from itertools import groupby
from typing import TYPE_CHECKING, Any, List, NamedTuple, Optional, Sequence

from .names import Path
from .watch import Change, State, Watch

if TYPE_CHECKING:
    from .engine import Engine


class Write(NamedTuple):
    """All that the write with the index `at` has changed, as changes of the kinds "put" and "remove".

    If `reset` is true, `changes` is the whole state at that index instead, and replaces your copy.
    """

    at: int
    changes: List[Change]
    reset: bool = False


class Writes(Watch):
    def __init__(self, engine: "Engine", path: Path = "", **options: Any) -> None:
        """Watch a path write by write. The options are those of `watch`."""
        super().__init__(engine, path, **options)
        self._partial: Optional[State] = None  # a state that is not complete yet

    def peek(self) -> Optional[Write]:
        """The first of `changes`. If there is none, ask the node for more, or raise the watch's error."""
        if self.changes:
            write: Write = self.changes[0]
            return write
        self._acknowledge()
        if self._error:
            raise self._error
        return None

    def _give(self, changes: Sequence[Change], is_state: bool) -> None:
        if not is_state:
            entries = groupby(changes, lambda change: change.at)
            super()._give([Write(at, list(entry)) for at, entry in entries], False)
            return
        for change in changes:
            if self._partial is None or change.kind == "missed":
                self._partial = State()
            if change.kind == "complete":
                super()._give([Write(change.at, list(self._partial.keys.values()), True)], True)
                self._partial = None
            elif change.kind != "missed":
                self._partial.add([change])
