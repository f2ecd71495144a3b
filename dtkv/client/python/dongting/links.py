"""Connections to nodes: which there are, whom to ask for a group, what is under way on each. Pure.

    IDLE --start--> OPENING --opened--> GREETING --hello answered--> READY
     ^                 |                   |                          |
     +-----------------+----- closed, or silent for too long ---------+

A connection that ends takes all that was under way on it with it: those requests learn that they are lost, and decide
for themselves whether they may be sent again.
"""

import random
import re
import secrets
from typing import Any, Callable, Dict, List, NamedTuple, Optional, Protocol, Sequence, Tuple

import msgpack

from .codes import DENIED, PROTOCOL_VERSION, SESSION_UNKNOWN, TOO_BIG
from .kernel import FOREVER, Kernel, Promise, backoff
from .operations import (
    CONFIG_GET,
    HELLO,
    SESSION_KEEPALIVE,
    SESSION_OPEN,
    SESSION_OPEN_AS,
    Reply,
    to_text,
)
from .reasons import CONNECTION_LIMIT, KEY_REFUSED, UNKNOWN_HOST, UNREACHABLE
from .silence import BYTES_PER_S_MIN, STEP_S, Silence

IDLE, OPENING, GREETING, READY = range(4)
OPEN_S = 5.0  # for a connection, and again for its greeting
HANDSHAKE_S = 30.0  # for a connection whose bytes keep arriving
PATIENCE_S = 1.0  # for those of a leader, before others are asked whether it still leads
LEARN_S = 60.0  # after that a node is asked again who belongs to the group
LOOK_AGAIN_S = 0.05  # while no node is ready
PAUSE_S = (0.05, 2.0)  # after a failure, doubled each time up to the second
FRAME_BYTES_MAX = 8 * 1024 * 1024
REDIRECT_S = 5.0  # a node's word on who leads explains a failure for this long
REVOKED = (SESSION_UNKNOWN, DENIED)  # what a revoked key gets on a connection that stays open
CAUSES = (KEY_REFUSED, CONNECTION_LIMIT, UNREACHABLE, UNKNOWN_HOST)  # the first that applies wins
CLIENT_ID, STRICT = 1, 4  # in the frame header; STRICT: refuse what is not understood
LABEL = 12  # an option of these operations:
LABELLED = frozenset((SESSION_OPEN, SESSION_OPEN_AS, SESSION_KEEPALIVE))
TWIN = " (second connection)"  # follows the address of such a link
LATE = Reply.own(0)  # wakes a request whose reply is overdue


class Network(Protocol):
    """What does the sending. It tells Links what happens by `expect`, `opened`, `lost` and `received`."""

    def open(self, address: str, attempt: int) -> None:
        ...

    def close(self, address: str) -> None:
        ...

    def send(self, address: str, frame: bytes) -> None:
        ...

    def reload_key(self) -> bool:
        ...  # True: the key has changed, which may have ended connections


def unpack(frame: bytes) -> List[Any]:
    """All objects of a frame; ValueError if it is no whole number of them."""
    if not frame:
        return []
    try:  # One object needs no Unpacker, which is costly to make.
        return [msgpack.unpackb(frame, strict_map_key=False, unicode_errors="surrogateescape")]
    except msgpack.ExtraData as more:
        first, rest = more.unpacked, more.extra
    unpacker = msgpack.Unpacker(
        raw=False,
        strict_map_key=False,
        unicode_errors="surrogateescape",
        read_size=len(rest),
        max_buffer_size=2 * FRAME_BYTES_MAX,
    )
    unpacker.feed(rest)
    objects = [first, *unpacker]
    if unpacker.tell() != len(rest):
        raise ValueError("the frame ends in the middle of an object")
    return objects


class Link:
    """One node, as far as this client is concerned."""

    def __init__(self, address: str, given: bool = False) -> None:
        self.address = address
        self.given = given  # by the user, not by a node
        self.state = IDLE
        self.began = 0.0  # the connection
        self.limit = 0.0  # the connection is given up if it is not ready by then
        self.node = 0  # the id with which the node greeted
        self.cluster = 0  # and that of its cluster
        self.attempt = 0  # counts connections
        self.failures = 0  # in a row
        self.due = 0.0  # no new attempt before
        self.heard = 0.0  # when it last said something
        self.silence: Silence  # of the last connection that was opened
        self.trouble = ""  # why there is no connection
        self.reason = 0  # that goes with `trouble`
        self.refusals = 0  # in a row: the node turned us away
        self.waiting: Dict[int, Promise[Optional[Reply]]] = {}
        self.streams: Dict[int, Callable[[Optional[Reply]], None]] = {}
        self.has_watched = False  # a watch has had a stream here
        self.outbox: List[bytearray] = []  # frames
        self.lane = 0  # of the last of them

    def grace_s(self) -> float:
        """How much longer to wait for an answer that is due, before asking here again."""
        return STEP_S if self.state == READY and self.silence.is_backed_up() else 0.0

    def is_hopeless(self) -> bool:
        """It will not let us in. Once is not enough: a node that ends hangs up as well."""
        return self.refusals >= 3 and self.state == IDLE


class Redirect(NamedTuple):
    """What a node last said about the leader of a group."""

    node: int  # the leader's id; 0 if it was not given
    link: Link  # to the leader's address
    at: float  # when it was said
    leads: bool  # otherwise it hosts the group, or may know who does


class Links:
    def __init__(
        self, kernel: Kernel, network: Network, addresses: Sequence[str], group: int, name: str
    ) -> None:
        self.kernel = kernel
        self.network = network
        self.limits: Dict[str, int] = {}
        self.closed = False
        self.losses = 0  # of connections that were ready
        self.label = b""  # names this program in the list of sessions
        self._group = group
        self._name = name
        self._links = {address: Link(address, given=True) for address in addresses}
        self._leaders: Dict[int, Link] = {}  # by group, as nodes said it
        self._left: Dict[int, Link] = {}  # by group: whom to ask last
        self._changed: Promise[None] = Promise(kernel)
        self._next_id = 1
        self._posted_bytes = 0  # of the last request
        self._redirects: Dict[int, Redirect] = {}  # by group
        # A Packer is for one thread only.
        self._pack: Callable[[Any], bytes] = msgpack.Packer(use_bin_type=True).pack
        # After a subtree has moved, its new group recognizes an owner by this id. So it must not come from `random`,
        # which programs seed. Lanes contend for the same locks, so each has an id of its own: this one plus its number.
        self._client_id = (1 << 32) + secrets.randbits(62)
        self._dirty: Dict[str, Link] = {}

    # --- whom to ask ---

    def leader(self, group: int) -> Optional[Link]:
        """The node that `choose` has last returned or a node has named, if it is ready."""
        link = self._leaders.get(group)
        return link if link and link.state == READY else None

    async def choose(self, group: int, deadline: float) -> Optional[Link]:
        """The node that leads a group, as far as known, else another one that is ready. None: there is none in time."""
        while not self.closed:
            link = self._leaders.get(group)
            if (
                link is None
                or not self._start(link)
                or (link.state != READY and self.kernel.now - link.began > PATIENCE_S)
            ):
                link = self._another(group)
            if link and link.state == READY:
                self._leaders[group] = link
                return link
            if self.kernel.now >= deadline or (self.trouble()[0] and not self.network.reload_key()):
                return None
            changed = self._changed
            self.kernel.at(min(deadline, self.kernel.now + LOOK_AGAIN_S), changed, None)
            await changed
            if changed is self._changed:
                self._changed = Promise(self.kernel)
        return None

    def _another(self, group: int) -> Optional[Link]:
        """One that is ready, the one that was left last of all. Until the leader is known all are wanted."""
        left = self._left.get(group)
        ready = [link for link in self._links.values() if link.state == READY]
        if left or not ready:
            for link in self._links.values():
                self._start(link)
        others = [link for link in ready if link is not left]
        return random.choice(others) if others else ready[0] if ready else None

    def prefer(self, group: int, address: str) -> Link:
        """A node said that this one leads the group."""
        link = self._links.get(address)
        if link is None:
            link = self._links[address] = Link(address)
        self._leaders[group] = link
        self._left.pop(group, None)
        return link

    def address_of(self, node: int, named: str) -> str:
        """Where to reach a node. Behind tunnels the address that the cluster names may lead nowhere, or to another node."""
        found = [link.address for link in self.ready() if link.node == node]
        if not node or named in found:
            return named
        if found:
            return found[0]
        for link in self._links.values():
            if link.given:
                self._start(link)  # its greeting will tell which node it leads to
        return named

    def redirect(self, group: int, node: int, address: str, leads: bool) -> None:
        """A node refused a request and named the leader or a host. Remembered for `unreachable_leader`."""
        link = self._links.get(address) or Link(address)
        self._redirects[group] = Redirect(node, link, self.kernel.now, leads)

    def unreachable_leader(self, group: int) -> str:
        """A message if the group has a leader that this client cannot reach, as through a tunnel to a follower."""
        named = self._redirects.get(group)
        if named is None or self.kernel.now - named.at > REDIRECT_S:
            return ""
        if named.link.state != READY:
            why = named.link.trouble or "no answer"
        elif named.node not in (0, named.link.node):
            why = f"node {named.link.node} answers at that address instead"
        else:
            return ""
        leader = f"node {named.node}" if named.node else "another node"
        if not named.leads:
            return (
                f"the group is unavailable: its requests are referred to {leader} "
                f"at {named.link.address}, which cannot be reached from here ({why})"
            )
        return (
            f"{leader} leads the group at {named.link.address}, which cannot be reached from here ({why}); "
            "if you connect through a tunnel or a forwarded port, "
            "point the tunnel or port at that node"
        )

    def leave(self, group: int, link: Link) -> None:
        """Ask another node for this group next time."""
        self._left[group] = link
        if self._leaders.get(group) is link:
            del self._leaders[group]

    def others(self, link: Link) -> List[Link]:
        """The other nodes that are ready. Connects to the rest."""
        for other in self._links.values():
            self._start(other)
        return [other for other in self.ready() if other.node != link.node]

    def twin(self, link: Link) -> Optional[Link]:
        """A second connection to the same node. None: it is still being made."""
        address, suffix, _ = link.address.partition(TWIN)
        address += "" if suffix else TWIN
        twin = self._links.setdefault(address, Link(address))
        self._start(twin)
        return twin if twin.state == READY and twin.node == link.node else None

    def count(self) -> int:
        return len(self._links)

    def trouble(self) -> Tuple[bool, str]:
        """Why no node is ready, and whether that will stay so."""
        texts = [
            f"{link.address}: {link.trouble or 'no answer'}"
            for link in self._links.values()
            if link.state != READY
        ]
        return all(link.is_hopeless() for link in self._links.values()), "; ".join(texts)

    def reason(self, group: int) -> int:
        """The reason why requests for a group do not get through, or 0."""
        found = [] if self.ready() else [link.reason for link in self._links.values()]
        if self.unreachable_leader(group):
            found += [self._redirects[group].link.reason, UNREACHABLE]
        return next((cause for cause in CAUSES if cause in found), 0)

    # --- connections ---

    def _start(self, link: Link) -> bool:
        """Connect, unless that is on its way or was tried just now. False: it is not on its way."""
        if link.state == IDLE and self.kernel.now >= link.due and not self.closed:
            link.state = OPENING
            link.began = self.kernel.now
            link.attempt += 1
            self.expect(link.address, OPEN_S)
            self.network.open(link.address, link.attempt)
        return link.state != IDLE

    def expect(
        self,
        address: str,
        seconds: float,
        waits_for: str = "",
        reason: int = 0,
        idle_s: Callable[[], float] = lambda: FOREVER,
    ) -> None:
        """Set a new time limit for the connection that is being made.

        waits_for: the trouble to report meanwhile. idle_s: the time since a byte has arrived, which restarts the limit.
        """
        link = self._links[address]
        link.limit = self.kernel.now + seconds
        if waits_for:
            link.trouble, link.reason = waits_for, reason
        attempt, limit = link.attempt, link.limit

        def expire() -> None:
            if (link.attempt, link.limit) != (attempt, limit) or link.state in (IDLE, READY):
                return
            if idle_s() < seconds / 2 and self.kernel.now < link.began + HANDSHAKE_S:
                self.expect(address, OPEN_S, idle_s=idle_s)
            else:
                self.closed_by(link, waits_for or "no answer", reason=reason)

        self.kernel.sleep(seconds).then(expire)

    def opened(self, address: str, idle_s: Callable[[], float] = lambda: FOREVER) -> None:
        link = self._links[address]
        if link.state == OPENING:
            link.state = GREETING
            link.silence = Silence(self, link, idle_s)
            self.expect(address, OPEN_S)
            self.kernel.background(self._greet(link))

    async def _greet(self, link: Link) -> None:
        attempt = link.attempt
        reply = await self.ask(link, HELLO, [1, 1, self._name], 0, OPEN_S)
        if link.attempt != attempt or link.state != GREETING or reply is None:
            return
        if reply.code != 0:
            why = reply.message or "check that this is a node's client endpoint"
            failure = f"the handshake failed with code {reply.code}: {why}"
            self.closed_by(link, failure, reply.code == PROTOCOL_VERSION, reply.reason)
            return
        if re.match(r"0\.[1-6]\.", to_text(reply.body[7])):
            self.closed_by(
                link, "the node is older than 0.7.0, the oldest supported version: upgrade it", True
            )
            return
        link.state = READY
        link.cluster, link.node = reply.body[2:4]
        link.failures = 0
        link.trouble, link.reason = "", 0
        link.refusals = 0
        self.limits = dict(reply.body[5])
        self._tell()
        while link.attempt == attempt and link.state == READY:
            await self._learn(link)
            await self.kernel.sleep(LEARN_S)

    async def _learn(self, link: Link) -> None:
        """Ask a node where the others of the group are."""
        reply = await self.ask(link, CONFIG_GET, None, self._group, OPEN_S)
        if reply and reply.code == 0:
            members = {to_text(each.get("service") or "") for each in reply.body.get("members", ())}
            for address in members - {"", *self._links}:
                self._links[address] = Link(address)
            leaders = self._leaders.values()  # of other groups, too
            for old in list(self._links.values()):
                is_wanted = old.given or old.address in members or old in leaders
                if old.state == IDLE and not is_wanted:
                    del self._links[old.address]

    def closed_by(self, link: Link, why: str, refused: bool = False, reason: int = 0) -> None:
        """A connection has ended, or is to be."""
        if link.state == IDLE:
            return
        self.network.close(link.address)
        self.losses += link.state == READY
        link.state = IDLE
        link.trouble, link.reason = why, reason
        link.refusals = link.refusals + 1 if refused else 0
        pause = backoff(PAUSE_S, link.failures)
        link.due = self.kernel.now + (pause * random.uniform(0.5, 1.0) if link.failures else 0.0)
        link.failures += 1
        for group in [group for group, leader in self._leaders.items() if leader is link]:
            self.leave(group, link)
        link.outbox = []
        waiting, link.waiting = link.waiting, {}
        streams, link.streams = link.streams, {}
        for promise in waiting.values():
            promise.resolve(None)
        for tell in streams.values():
            tell(None)
        self._tell()

    def lost(self, address: str, why: str, refused: bool = False, reason: int = 0) -> None:
        self.closed_by(self._links[address], why, refused, reason)

    def key_changed(self) -> None:
        """The client has a new key, so earlier refusals say nothing any more: every node may be tried at once."""
        for link in self._links.values():
            link.refusals, link.failures, link.due = 0, 0, 0.0
        self._tell()

    def _tell(self) -> None:
        self._changed.resolve(None)
        self._changed = Promise(self.kernel)

    def ready(self) -> List[Link]:
        return [link for link in self._links.values() if link.state == READY]

    def give_up(self) -> None:
        """No request gets an answer any more."""
        for link in self._links.values():
            for promise in link.waiting.values():
                promise.resolve(None)

    def close(self) -> None:
        self.closed = True
        for link in self._links.values():
            self.closed_by(link, "the store is closed")
        self._tell()

    # --- messages ---

    async def ask(
        self,
        link: Link,
        operation: int,
        body: Any,
        group: int,
        limit_s: float,
        options: Optional[Dict[int, Any]] = None,
        wait_s: float = 0.0,
        lane: int = 0,
        more_s: Optional[Callable[[], float]] = None,
        writes: bool = False,
    ) -> Optional[Reply]:
        """Send a request and wait for its answer. None: none came in time, or the connection ended.

        The time is wait_s, and then as much as `more_s` grants again and again.
        """
        number = self.post(link, operation, body, group, limit_s, options, lane)
        if not number:
            return Reply.own(TOO_BIG, f"a request may have at most {FRAME_BYTES_MAX} bytes (8 MiB)")
        silence, wait_s = link.silence, wait_s or limit_s
        load = self._posted_bytes if writes or self._posted_bytes >= BYTES_PER_S_MIN else 0
        silence.load += load
        try:
            while True:
                promise = link.waiting[number] = Promise(self.kernel)
                self.kernel.at(self.kernel.now + wait_s, promise, LATE)
                reply = await promise
                if reply is not LATE:
                    return reply
                if not more_s or number not in link.waiting or (wait_s := more_s()) <= 0:
                    return None
        finally:
            silence.load -= load
            if link.waiting.pop(number, None):
                promise.resolve(None)  # after a cancellation, this releases the timer

    def post(
        self,
        link: Link,
        operation: int,
        body: Any,
        group: int,
        limit_s: float,
        options: Optional[Dict[int, Any]] = None,
        lane: int = 0,
    ) -> int:
        """Queue a request and return its id; 0: it is too big."""
        number = self._next_id
        self._next_id += 1
        limit_ms = 600000 if limit_s > 600 else int(limit_s * 1000) if limit_s > 0.001 else 1
        request = [number, operation, group, limit_ms, body]
        if operation in LABELLED and self.label:
            options = {**(options or {}), LABEL: self.label}
        if options is not None:
            request.append(options)
        packed = self._pack(request)
        self._posted_bytes = len(packed)
        space = FRAME_BYTES_MAX - 64 - len(packed)
        if space < 0:
            return 0
        outbox = link.outbox
        if not outbox or link.lane != lane or len(outbox[-1]) > space:
            outbox.append(bytearray(self._pack({CLIENT_ID: self._client_id + lane, STRICT: True})))
            link.lane = lane
        outbox[-1] += packed
        self._dirty[link.address] = link
        return number

    def awaited(self, address: str) -> int:
        """How many requests and streams wait for a node. None do once its connection has ended."""
        link = self._links[address]
        return len(link.waiting) + len(link.streams)

    def size_of(self, body: Any) -> int:
        """The encoded size of a reply's body."""
        return len(self._pack(body))

    def received(self, address: str, frame: bytes) -> None:
        """Hand out what a node said."""
        link = self._links[address]
        link.heard = self.kernel.now
        reloaded = False
        try:
            for number, code, index, body, *more in unpack(frame):
                if code in REVOKED and not reloaded:
                    reloaded = True
                    if self.network.reload_key() and link.state == IDLE:
                        return  # the requests count as lost, and are sent again with the new key
                reply = Reply(code, index, body, more[0] if more and more[0] else {})
                if number in link.streams:
                    link.streams[number](reply)
                elif number in link.waiting:
                    link.waiting.pop(number).resolve(reply)
        except (ValueError, TypeError, msgpack.UnpackException) as error:
            self.closed_by(link, f"the reply is not valid in the Dongting protocol: {error}")

    def flush(self) -> None:
        """Send what has piled up, as one frame each as far as it fits."""
        dirty, self._dirty = self._dirty, {}
        for link in dirty.values():
            outbox, link.outbox = link.outbox, []
            for frame in outbox:
                self.network.send(link.address, bytes(frame))
