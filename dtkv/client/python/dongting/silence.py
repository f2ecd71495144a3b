"""Tells a slow node from a dead one. Pure.

docs/internals/CLIENTS.md, "Slow or dead", gives the rule.
"""

from typing import TYPE_CHECKING, Callable, Dict, Set, Tuple

from .kernel import FOREVER
from .operations import CONFIG_GET, PING

if TYPE_CHECKING:
    from .links import Link, Links

SILENCE_S = 2.0  # a node that is silent for so long is left
STEP_S = SILENCE_S / 5  # between two checks of a request that is late
FIRST_S = 3 * STEP_S  # until the first
PROBE_S = 0.5  # for the answer to a ping, after a request has got none
BYTES_PER_S_MIN = 16384  # no link or disk is assumed to be slower
LEADER_FACTOR = 2  # a leader that answers pings gets so many times the patience


class Silence:
    """What is known about one connection whose replies are late."""

    def __init__(self, links: "Links", link: "Link", idle_s: Callable[[], float]) -> None:
        """idle_s: the time since a byte has arrived, even of an incomplete frame."""
        self.load = 0  # the bytes of the writes and large reads in flight
        self.pinged = FOREVER  # when the oldest unanswered ping was sent
        # By group and by whether it needed the leader: when the last request that was done was sent, and answered.
        self.progress: Dict[Tuple[int, bool], Tuple[float, float]] = {}
        self._clear = -FOREVER  # when the last ping was sent that has been answered
        self._checked = -FOREVER
        self._asking: Set[int] = set()  # groups whose leader other nodes are being asked for
        self._deposed: Dict[int, float] = {}  # by group: when they last named another leader
        self._links, self._link, self._kernel, self._idle_s = links, link, links.kernel, idle_s

    def load_s(self) -> float:
        return self.load // BYTES_PER_S_MIN

    def is_clear(self) -> bool:
        """Was a recent ping answered? Then the node runs, and nothing holds up its replies."""
        return self._kernel.now - self._clear < SILENCE_S / 2

    def is_backed_up(self) -> bool:
        """May a reply be waiting behind data that is still crossing? Sends pings to find out, so ask again after STEP_S."""
        now, link = self._kernel.now, self._link
        if now >= self._checked + STEP_S:
            self._checked, self.pinged = now, min(self.pinged, now)
            link.heard = max(link.heard, now - self._idle_s())
            self._kernel.background(self._ping(SILENCE_S))
        sends = now - max(link.heard, min(self.pinged, now)) < self.load_s()
        return not self.is_clear() and (now < link.heard + SILENCE_S or sends)

    def is_arriving(self, sent: float, deadline: float) -> bool:
        """May the reply to a request still be crossing? It comes before that to a ping after its deadline."""
        return self._clear < deadline and self.is_backed_up() and self._link.heard > sent + STEP_S

    def is_receiving(self) -> bool:
        """Is data known to arrive that holds up the reply to a ping?"""
        return self._idle_s() < min(SILENCE_S, self._kernel.now - self.pinged - STEP_S)

    async def _ping(self, limit_s: float) -> None:
        sent = self._kernel.now
        if self._is_open() and await self._links.ask(self._link, PING, None, 0, limit_s):
            self._clear, self.pinged = sent, FOREVER

    def _is_open(self) -> bool:
        return self._link.silence is self and self._link in self._links.ready()

    async def probe(self) -> None:
        """Close a silent connection, unless its node answers a ping and so is only slow."""
        before = self._kernel.now
        await self._ping(PROBE_S)
        if self._is_open() and self._link.heard < before and self._idle_s() > PROBE_S:
            self._links.closed_by(self._link, "silent")

    def is_deposed(self, group: int, since: float) -> bool:
        """Has another node named another leader since then? Asks them, so ask again after STEP_S."""
        if group not in self._asking:
            self._asking.add(group)
            self._kernel.sleep(STEP_S / 2).then(lambda: self._asking.discard(group))
            for other in self._links.others(self._link):
                self._kernel.background(self._ask_for_leader(other, group))
        return self._deposed.get(group, -FOREVER) > since

    async def _ask_for_leader(self, other: "Link", group: int) -> None:
        asked = self._kernel.now
        reply = await self._links.ask(other, CONFIG_GET, None, group, SILENCE_S)
        if reply and not reply.code and reply.body.get("leader") not in (None, 0, self._link.node):
            self._deposed[group] = asked
            if address := self._links.address_of(reply.body["leader"], ""):
                self._links.prefer(group, address)
