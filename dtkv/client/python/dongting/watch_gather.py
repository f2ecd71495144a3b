"""The writes that a merge keeps back until they contain whole transactions (docs/design/sharding.md). Pure.

C and JavaScript have the same module.
"""

from typing import Any, Dict, List, NamedTuple, Optional, Sequence, Set, Tuple

from .watch_cursor import Position

WEIGHT_MAX = 64 << 20
WRITE_WEIGHT = 4096  # a write weighs this, plus its bytes

Entry = Tuple[int, int]  # a group and a ticket
ANY_PROMISED: Entry = (0, 0)  # stands for every entry that has been promised by now


class Tie(NamedTuple):
    """It comes before the changes of an entry of a transaction across groups."""

    at: int
    ticket: int
    others: Sequence[Entry]  # those of the transaction that concern the watch


class Settled(NamedTuple):
    """What a stream has said last about the entries that are still to come."""

    at: int = 0  # once everything up to this index has been taken,
    ticket: int = 0  # no entry with a ticket up to this one follows
    is_in_doubt: bool = False  # a transaction in doubt keeps that ticket from rising


class Gathering:
    def __init__(self, before: Optional[Position]) -> None:
        self.before = before  # None: it ends a state, so changes are given as they come
        # With the group whose tie has named each.
        self.missing: Dict[Entry, Optional[int]] = {} if before else {ANY_PROMISED: None}
        self.sought: Set[Entry] = set()  # the streams have been reopened since they were missed
        self.changes: List[Any] = []
        self._seen: Set[Entry] = set()
        self._weight = 0

    def note(self, group: int, tie: Tie) -> None:
        self._seen.add((group, tie.ticket))
        self.missing.pop((group, tie.ticket), None)
        for entry in tie.others:
            if entry not in self._seen:
                self.missing.setdefault(entry, group)

    def keep(self, changes: Sequence[Any]) -> None:
        self.changes += changes
        for change in changes:
            self._weight += len(change.path) + len(change.value or b"")
        self._weight += WRITE_WEIGHT * bool(changes)

    def is_full(self) -> bool:
        """Whether so much has been kept that the watch has to give up."""
        return self._weight > WEIGHT_MAX
