"""The faults of a slow storm, in which links and disks keep working, but take their time."""

import itertools
import time
from typing import Iterator

from client_library import Library
from cluster import ProxiedCluster
from faults import ROUND, SOMETIMES, Faults
from load import Load
from records import Burst
from suite import ANSWER_S
from volume import CLOUD, Volume
from zones import RATE, round_trip_s

SLOW = ["zones", "thin_links", "throttled_disks", "slow_node", "disk_pause", "all_disks_pause"]
BULK, BULK_GROUP = "bulk", "5"  # Only bursts write there, so their entries can be counted.
THIN_RATE, THROTTLED_RATE = 2e6, 5e6  # Bytes per second.
BURST_BYTES = 12_000_000  # They need a tenth of the timeout on a thin link.


class SlowFaults(Faults):
    def __init__(self, cluster: ProxiedCluster, load: Load, seed: int, disks: list[Volume]) -> None:
        super().__init__(cluster, load, seed)
        self.disks = dict(zip(cluster.nodes, disks))
        libraries = load.shared.libraries
        self.senders = itertools.cycle(self.chance.sample(libraries, len(libraries)))
        load.dtctl.run("group", "add", BULK_GROUP, "--voters", "1,2,3")
        load.dtctl.run("mkdir", BULK)
        load.dtctl.run("move-subtree", BULK, "--to", BULK_GROUP)
        self._recover()

    def _kinds(self) -> Iterator[str]:
        while True:
            others = self.chance.sample(SOMETIMES, ROUND - len(SLOW))
            yield from self.chance.sample(SLOW + others, ROUND)

    def strike(self) -> None:
        super().strike()
        self._recover()

    def _recover(self) -> None:
        for link in self._links(0):
            self.cluster.proxy.shape(*link)
        for disk in self.disks.values():
            disk.shape(**CLOUD)

    def _counts(self, library: Library) -> tuple[int, int]:
        """The index of the bulk group, and the bytes that all links have carried."""
        index = int(library.do("put", path=f"{BULK}.mark", value="")["index"])
        return index, sum(sum(self.cluster.proxy.carried(*link)) for link in self._links(0))

    def _burst(self, fault: str) -> None:
        """A library puts many large values at once, beside its other work."""
        library, size = next(self.senders), self.chance.choice([100_000, 100_000, 500_000])
        put = {"do": "put", "client": "a", "value": size * "x"}
        before = self._counts(library)
        calls = [
            library.runner.ask({**put, "path": f"{BULK}.{number % 2}"})
            for number in range(BURST_BYTES // size)
        ]
        failures = [call.result(ANSWER_S).get("fails") for call in calls]
        entries, carried = (now - then for now, then in zip(self._counts(library), before))
        burst = Burst(library.name, fault, len(calls), BURST_BYTES)
        burst.failures = list(filter(None, failures))
        burst.entries, burst.sent_bytes = entries, carried // (len(self.disks) - 1)
        self.load.history.bursts.append(burst)

    def _zones(self, _victim: int, last_s: float) -> None:
        for link in self._links(0):
            self.cluster.proxy.shape(*link, round_trip_s(*link), RATE)
        time.sleep(4 * last_s)
        self._burst("zones")

    def _thin_links(self, _victim: int, _last_s: float) -> None:
        for link in self._links(0):
            self.cluster.proxy.shape(*link, 0.002, THIN_RATE)
        self._burst("thin links")

    def _throttled_disks(self, _victim: int, _last_s: float) -> None:
        for disk in self.disks.values():
            disk.shape(**{**CLOUD, "rate": THROTTLED_RATE})
        self._burst("throttled disks")

    def _slow_node(self, victim: int, _last_s: float) -> None:
        for link in self._links(victim):
            self.cluster.proxy.shape(*link, 0.08, THIN_RATE)
        self.disks[victim].shape(**{**CLOUD, "rate": THROTTLED_RATE})
        self._burst("a slow node")

    def _disk_pause(self, victim: int, last_s: float) -> None:
        self.disks[victim].pause(2 * last_s)
        time.sleep(2 * last_s)

    def _all_disks_pause(self, _victim: int, last_s: float) -> None:
        for disk in self.disks.values():
            disk.pause(2 * last_s)
        time.sleep(2 * last_s)
