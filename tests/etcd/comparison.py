"""comparison - how the outcome of a step at the gateway is compared with the outcome at a real etcd.

Two servers that refuse everything agree on everything. So each scripted step says whether it must
succeed, and a random run says how often each kind of step must succeed.
"""

from __future__ import annotations

import collections
from dataclasses import dataclass
from typing import Any

import etcd_lib  # noqa: F401 (it makes lib importable)
from lib import Failure, Workspace, check

SUCCEEDS = "ok"


@dataclass(frozen=True)
class Refusal:
    """The outcome of a step that has failed. Any other outcome is a success."""

    text: str
    details: Any = None  # Compared too: a status code, for example.


def _check_same(step: str, etcd: Any, gateway: Any) -> None:
    if etcd != gateway:
        raise Failure(f"{step:.3000}\netcd: {etcd!s:.3000}\ngateway: {gateway!s:.3000}")


def compare(step: str, expected: str, etcd: Any, gateway: Any) -> None:
    """Both outcomes are equal and as expected: SUCCEEDS, or a refusal whose text has these words."""
    check(expected, f"{step}: the step does not say whether it must succeed")
    if isinstance(etcd, Refusal):
        is_as_expected = expected != SUCCEEDS and expected in etcd.text
    else:
        is_as_expected = expected == SUCCEEDS
    check(is_as_expected, f"{step:.3000}\nexpected: {expected}\netcd: {etcd!s:.3000}")
    _check_same(step, etcd, gateway)


class RandomRun:
    """Compares steps that may fail. The test fails if a kind has fewer successes than its floor."""

    def __init__(self, workspace: Workspace, floors: dict[str, int]) -> None:
        check(floors and min(floors.values()) > 0, f"each kind needs a floor above 0: {floors}")
        self.floors = floors
        self.successes: collections.Counter[str] = collections.Counter()
        workspace.last_checks.append(self._check_floors)

    def compare(self, kind: str, step: str, etcd: Any, gateway: Any) -> None:
        _check_same(step, etcd, gateway)
        self.count(kind, 0 if isinstance(etcd, Refusal) else 1)

    def count(self, kind: str, successes: int) -> None:
        """Count something that was the same at both servers."""
        check(kind in self.floors, f"{kind} has no floor")
        self.successes[kind] += successes

    def lacking(self) -> dict[str, int]:
        """The floors that have not been reached."""
        return {kind: floor for kind, floor in self.floors.items() if self.successes[kind] < floor}

    def _check_floors(self) -> None:
        print(f"successes: {dict(self.successes)}")
        check(not self.lacking(), f"too few successes; the floors are {self.lacking()}")
