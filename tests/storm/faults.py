"""The faults of a storm: those of the nemesis, and three that involve the clients."""

import signal
import time
from typing import Iterator

from cluster import ProxiedCluster
from load import Load
from nemesis import Nemesis

ALWAYS = ["kill", "pause", "isolate", "outage", "rush", "freeze"]
SOMETIMES = ["kill", "stop", "one_way_out", "one_way_in", "flap", "lossy", "half_open"]
ROUND = len(ALWAYS) + 2


class Faults(Nemesis):
    def __init__(self, cluster: ProxiedCluster, load: Load, seed: int) -> None:
        super().__init__(cluster, [], seed)
        self.load = load
        self.kinds = self._kinds()

    def _kinds(self) -> Iterator[str]:
        while True:
            others = self.chance.sample(SOMETIMES, ROUND - len(ALWAYS))
            yield from self.chance.sample(ALWAYS + others, ROUND)

    def strike(self) -> None:
        """The next fault begins and ends. Any node is likely to lead some group."""
        time.sleep(self.chance.uniform(1.5, 3))
        kind, victim = next(self.kinds), self.chance.choice(list(self.cluster.nodes))
        getattr(self, "_" + kind)(victim, self.chance.uniform(0.5, 2.5))
        self.done.append(kind)

    def _freeze(self, victim: int, _last_s: float) -> None:
        """The ZeroMQ guide's client gives the node up, and writes again, before the node continues."""
        self._pause(victim, 9)

    def _rush(self, _victim: int, _last_s: float) -> None:
        self.load.rush()

    def _signal_libraries(self, number: int) -> None:
        for library in self.load.shared.libraries:
            library.runner.process.send_signal(number)

    def _outage(self, _victim: int, _last_s: float) -> None:
        """All groups lose their quorum between two requests of the libraries, while watches resume."""
        self.load.mark_position()
        for node in self.cluster.nodes.values():
            node.pause()
        self.load.replay_watches()
        time.sleep(0.15)  # The first requests wait at the nodes.
        self._signal_libraries(signal.SIGSTOP)
        for node in self.cluster.nodes.values():
            node.resume()
        time.sleep(0.2)  # Their replies wait at the libraries.
        for link in self._links(0):
            self.cluster.proxy.set(*link, "hold")
        time.sleep(1)  # The read leases end.
        self._signal_libraries(signal.SIGCONT)
        time.sleep(3.2)  # A watch waits three seconds for a node.
        self.cluster.proxy.heal()
