"""The rows of scripts/bench-report that show what a feature or a way of working costs."""

from __future__ import annotations

from collections.abc import Callable
from functools import cached_property
from typing import NamedTuple

import lib
import report_systems as systems
from report_systems import Load, System, dtbench, floor_calls, idle, script, threads, transactions


class Servers:
    """The systems of one build. Each starts when a row first needs it."""

    def __init__(self, workspace: Callable[[], lib.Workspace], keys: int, floor_build: str) -> None:
        self.workspace, self.keys, self.floor_build = workspace, keys, floor_build

    @cached_property
    def compact(self) -> System:
        return systems.dongting(self.workspace(), 3, True, self.keys)

    @cached_property
    def spread(self) -> System:
        return systems.dongting(self.workspace(), 3, True, self.keys, "spread")

    @cached_property
    def plain(self) -> System:
        return systems.dongting(self.workspace(), 3, False, self.keys)

    @cached_property
    def single(self) -> System:
        return systems.dongting(self.workspace(), 1, False, self.keys)

    @cached_property
    def mounted(self) -> System:
        return systems.mount(self.compact)

    @cached_property
    def floor(self) -> System:
        return systems.floor(self.workspace(), self.floor_build)

    @cached_property
    def redis(self) -> System:
        return systems.redis(self.workspace())

    @cached_property
    def nats(self) -> System:
        return systems.nats(self.workspace())

    @cached_property
    def etcd(self) -> System:
        return systems.etcd(self.workspace(), self.keys)


class Row(NamedTuple):
    work: str
    other: str
    loads: Callable[[Servers], tuple[Load, Load]]


def bulk(system: System, work: str) -> Load:
    return dtbench(system, "--op", work, "--session", "--max-pending", 2000)


def across(on: Servers, tasks: int) -> tuple[Load, Load]:
    return transactions(on.mounted, "top.far", tasks), transactions(on.mounted, "top.own", tasks)


ROWS = {
    "floor-put": Row(
        "put, one at a time",
        "the floor",
        lambda on: (threads(on.compact, "put", 1), floor_calls(on.floor, "put", 1, 1)),
    ),
    "floor-get": Row(
        "get, one at a time",
        "the floor",
        lambda on: (threads(on.compact, "get", 1), floor_calls(on.floor, "get", 1, 1)),
    ),
    "floor-bulk": Row(
        "put, 2,000 in flight",
        "the floor",
        lambda on: (bulk(on.compact, "put"), floor_calls(on.floor, "put", 1000, 2)),
    ),
    "spread-1": Row(
        "`spread`: put, one at a time",
        "`compact`",
        lambda on: (threads(on.spread, "put", 1), threads(on.compact, "put", 1)),
    ),
    "spread-100": Row(
        "`spread`: put, 100 threads",
        "`compact`",
        lambda on: (threads(on.spread, "put", 100), threads(on.compact, "put", 100)),
    ),
    "connections": Row(
        "put, 100 connections",
        "100 threads on one",
        lambda on: (systems.connections(on.compact, 100), systems.connections(on.compact, 1)),
    ),
    "encrypted-get": Row(
        "get, 2,000 in flight",
        "unencrypted",
        lambda on: (bulk(on.compact, "get"), bulk(on.plain, "get")),
    ),
    "encrypted-put": Row(
        "put, 2,000 in flight",
        "unencrypted",
        lambda on: (bulk(on.compact, "put"), bulk(on.plain, "put")),
    ),
    "python-put": Row(
        "one node: Python put, one at a time",
        "bare pyzmq",
        lambda on: (script(on.single, "threads", 1), script(on.single, "bare", 1)),
    ),
    "python-jobs": Row(
        "one node: Python jobs, one at a time",
        "Redis Streams",
        lambda on: (script(on.single, "jobs", 1), script(on.redis, "jobs", 1)),
    ),
    "idle": Row("an idle second", "one node", lambda on: (idle(on.compact), idle(on.single))),
    # These come last, because they add a group to the cluster.
    "across-1": Row("two groups: Python transaction", "one group", lambda on: across(on, 1)),
    "across-200": Row("the same, 200 tasks", "one group", lambda on: across(on, 200)),
}
