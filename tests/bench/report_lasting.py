"""The parts of scripts/bench-report about long runs, cloud volumes, distant zones and large hosts.

Each case has servers of its own, which end before the next ones start."""

from __future__ import annotations

import argparse
import contextlib
import itertools
import os
import re
from collections.abc import Callable, Iterator
from pathlib import Path
from typing import NamedTuple

import etcd_lib
import lib
import report_systems as systems
import zones
from proxy import Proxy
from report_page import median, number, table
from report_systems import Load, Plan, System, Turn
from volume import CLOUD, volumes

LONG, SHORT = 90, 4  # The lengths of a run and of a turn, in units of --seconds.
ETCD = ""  # In place of a build.


class Run(NamedTuple):
    system: str
    turn: Turn
    written: float  # Bytes, by one node for one put.
    snapshots: int  # Of the node that has taken the fewest.


@contextlib.contextmanager
def workspace(build: str) -> Iterator[lib.Workspace]:
    place = lib.Workspace(build)
    try:
        yield place
    finally:
        place.close(False)
        os.sync()


def written(system: System) -> float:
    texts = (Path(f"/proc/{pid}/io").read_text() for pid in system.pids)
    return sum(int(re.findall(r"\nwrite_bytes: (\d+)", each)[0]) for each in texts) / len(
        system.pids
    )


def snapshots(place: lib.Workspace) -> int:
    return min((node.log().count("group 1: snapshot saved") for node in place.nodes), default=0)


def puts(place: lib.Workspace, system: System, in_flight: int) -> Load:
    if system.peer:
        return systems.go(system, etcd_lib.go_program(place, "dtkv/etcd/bench"), "put", in_flight)
    return systems.dtbench(system, "--session", "--max-pending", in_flight)


def cells(turn: Turn) -> tuple[str, ...]:
    return number(turn.per_second, 3), number(turn.p50_ms), number(turn.p99_ms)


class Lasting:
    def __init__(self, options: argparse.Namespace) -> None:
        self.options = options
        self.builds = [each for each in (options.build, options.beside) if each]

    def name(self, system: System) -> str:
        if system.peer or system.build == self.options.build:
            return system.name
        return "Dongting " + lib.run([f"{system.build}/dtkv/dtd", "--version"]).text.split()[1][:-1]

    def turn(self, load: Load) -> Turn:
        return median([load(Plan(SHORT * self.options.seconds)) for _ in range(self.options.turns)])

    def run(self, build: str, nodes: int, keys: int) -> Run:
        seconds = LONG * self.options.seconds
        with workspace(build or self.options.build) as place:
            if build:
                system = systems.dongting(place, nodes, nodes > 1, keys)
                load = systems.dtbench(system, "--session", "--max-pending", 2000, warmup=0)
            else:
                system = systems.etcd(place, keys)
                load = puts(place, system, 2000)
            before = written(system), snapshots(place)
            turn = load(Plan(seconds))
            count = turn.per_second * seconds * (1 if build else 1 + systems.WARMUP)
            each = (written(system) - before[0]) / count
            return Run(self.name(system), turn, each, snapshots(place) - before[1])

    def runs(self, nodes: int, cases: list[tuple[int, str]]) -> tuple[str, list[Run]]:
        found = [self.run(build, nodes, keys) for keys, build in cases]
        rows = [
            (
                f"{keys:,}",
                run.system,
                *cells(run.turn),
                number(run.turn.servers_us),
                number(run.written, 3),
                "not counted" if build == ETCD else str(run.snapshots),
            )
            for (keys, build), run in zip(cases, found)
        ]
        head = (
            "keys",
            "system",
            "puts/s",
            "median ms",
            "p99 ms",
            "µs",
            "bytes written",
            "snapshots",
        )
        return table(head, rows), found

    def sustained(self) -> tuple[str, str]:
        """The table, and the headline."""
        keys = self.options.keys
        cases = [(keys, build) for build in (*self.builds, ETCD)]
        text, found = self.runs(3, cases + [(1000, build) for build in self.builds])
        ours, etcd = found[0], found[len(self.builds)]
        return text, (
            f"Three encrypted nodes with {keys:,} keys sustain **{number(ours.turn.per_second, 3)}"
            f" puts per second** for {LONG * self.options.seconds:g} s, through {ours.snapshots}"
            f" snapshots.\n{etcd.system} sustains {number(etcd.turn.per_second, 3)}. Both have 2,000"
            " puts of 256 bytes in flight, on a fast local disk."
        )

    def large(self) -> str:
        sizes = self.options.keys, 10 * self.options.keys
        return self.runs(1, list(itertools.product(sizes, self.builds)))[0]

    @contextlib.contextmanager
    def on_volumes(self, build: str) -> Iterator[tuple[lib.Workspace, System]]:
        names = ("node1", "node2", "node3") if build else ("etcd0", "etcd1", "etcd2")
        with workspace(build or self.options.build) as place, volumes(place, *names) as disks:
            for disk in disks:
                disk.shape(**CLOUD)
            try:
                system = (
                    systems.dongting(place, 3, True, 1000) if build else systems.etcd(place, 1000)
                )
                yield place, system
            finally:
                for process in place.processes:  # They must end before their volumes.
                    if process.args[0] == "etcd":
                        process.kill()
                        process.wait()

    @contextlib.contextmanager
    def in_zones(self, build: str) -> Iterator[tuple[lib.Workspace, System]]:
        """The leader and the client are in the first zone."""

        def running() -> dict[str, int]:
            ours = {node.name: node.process.pid for node in place.nodes if node.process}
            return ours or {each.args[2]: each.pid for each in place.processes}

        with workspace(build or self.options.build) as place:
            with contextlib.closing(Proxy(running)) as proxy:
                if build:
                    system = systems.dongting(place, 3, True, 1000, via=proxy.listen)
                else:
                    system = systems.etcd(place, 1000, via=proxy.listen)
                zone = {name: 1 + system.pids.index(pid) for name, pid in running().items()}
                for one, other in itertools.permutations(zone, 2):
                    proxy.shape(one, other, zones.round_trip_s(zone[one], zone[other]), zones.RATE)
                yield place, system

    def beside_etcd(self, setting: Callable) -> str:
        rows: dict[int, list[tuple[str, ...]]] = {1: [], 100: [], 2000: []}
        for build in *self.builds, ETCD:
            with setting(build) as (place, system):
                for count, found in rows.items():
                    turn = self.turn(puts(place, system, count))
                    found.append((f"{count:,}", self.name(system), *cells(turn)))
        head = ("in flight", "system", "puts/s", "median ms", "p99 ms")
        return table(head, list(itertools.chain(*rows.values())))

    def over_groups(self, place: lib.Workspace, count: int, **settings: str) -> tuple[System, Load]:
        node = place.node(groups=f"1-{count}", **settings)
        system = System("Dongting", node.endpoint, [node.process.pid], place.build, keys=1000)
        flags = ("--plain", "--group", 1, "--groups", count, "--max-pending", 100)
        load = systems.dtbench(system, *flags)
        load(Plan(SHORT * self.options.seconds))  # The logs' files grow meanwhile.
        return system, load

    def disks(self) -> str:
        cases = [(5, 512, 1, "auto"), (5, 4096, 1, "auto"), (5, 512, 30, "auto")]
        cases += [(5, 512, 30, "thread"), (5, 512, 300, "auto")]
        cases += [(2, 512, 1, "auto"), (2, 512, 30, "auto")]
        rows = []
        for (ms, sector, groups, way), build in itertools.product(cases, self.builds):
            with workspace(build) as place, volumes(place, "node", sector=sector) as (disk,):
                system, load = self.over_groups(place, groups, disk=way)
                disk.shape(ms / 1000, CLOUD["iops"], CLOUD["rate"])
                before = disk.operations()
                rate = self.turn(load).per_second
                seconds = self.options.turns * SHORT * self.options.seconds * (1 + systems.WARMUP)
                iops = (disk.operations() - before) / seconds
            case = map(str, (ms, sector, groups, "yes" if way == "auto" else "no"))
            rows.append((*case, self.name(system), number(rate, 3), number(iops)))
        return table(("ms", "sector", "groups", "io_uring", "system", "puts/s", "IOPS"), rows)

    def processors(self) -> str:
        fake = Path(self.options.build, "tests/e2e/libfake_limits.so")
        lib.check(fake.exists(), f"{fake} is missing; build all targets")
        cases = {len(os.sched_getaffinity(0)): [], 64: ["env", f"LD_PRELOAD={fake}"]}
        rows = []
        for (count, prefix), build in itertools.product(cases.items(), self.builds):
            with workspace(build) as place:
                place.node_prefix = prefix
                system, load = self.over_groups(place, 30)
                turn = self.turn(load)
                threads = len(os.listdir(f"/proc/{system.pids[0]}/task"))
            figures = str(threads), number(turn.per_second, 3), number(turn.servers_us)
            rows.append((str(count), self.name(system), *figures))
        return table(("processors reported", "system", "threads", "puts/s", "µs"), rows)
