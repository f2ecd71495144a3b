"""The sockets of a store: does what Links asks for, and tells it what happened. Both shells use it.

One DEALER for each connection, never reconnected by libzmq: so replies of an old connection cannot follow those of a
new one. A monitor tells when it has come about, and when it has ended.
"""

import socket as system
import struct
import sys
from typing import Any, Callable, Dict, List, NamedTuple, Optional, Set

import zmq

from . import greeting, resolver
from .hosts import Host
from .kernel import FOREVER
from .key_text import Key
from .keys import KeyFile, refusal
from .links import FRAME_BYTES_MAX, OPEN_S, TWIN, Links
from .reasons import KEY_REFUSED, UNKNOWN_HOST

EVENTS = (
    zmq.EVENT_HANDSHAKE_SUCCEEDED
    | zmq.EVENT_HANDSHAKE_FAILED_NO_DETAIL
    | zmq.EVENT_HANDSHAKE_FAILED_PROTOCOL
    | zmq.EVENT_HANDSHAKE_FAILED_AUTH
    | zmq.EVENT_DISCONNECTED
    | zmq.EVENT_CLOSED
    | zmq.EVENT_CONNECTED
)
REASONS = {zmq.EVENT_HANDSHAKE_FAILED_NO_DETAIL: "detail", zmq.EVENT_HANDSHAKE_FAILED_AUTH: "auth"}
# Plain integers, because arithmetic on pyzmq's enums takes microseconds.
POLLIN, NOBLOCK = int(zmq.POLLIN), int(zmq.NOBLOCK)
READ_MAX = 1000  # messages from one socket in one turn
LAST_DATA_RECV = struct.Struct("=52xI")  # in Linux's struct tcp_info


class Pair(NamedTuple):
    dealer: Any  # zmq.Socket
    monitor: Any


class Route:
    """How one endpoint is reached. It outlives the connections to that endpoint."""

    def __init__(self, address: str) -> None:
        self.host = Host(address.partition(TWIN)[0])
        self.fd = -1  # of the last connection, which libzmq owns
        self.needs_address = False  # a connection is wanted, and waits for the host name's lookup
        self.connecting = False  # no handshake with the host's current address has succeeded yet
        self.key: Optional[Key] = None  # the key with which the last connection was made
        self.cluster_key = 0  # which of the key file's cluster keys the node is expected to have
        self.mechanism: Optional[str] = None  # as `greeting.ask` has last answered
        self.is_asking = False  # it is being asked

    def idle_s(self) -> float:
        """The time since a byte has arrived. Only the kernel knows of a frame that is incomplete."""
        if sys.platform != "linux":
            return FOREVER
        try:
            with system.fromfd(self.fd, system.AF_INET, system.SOCK_STREAM) as copy:
                info = copy.getsockopt(system.IPPROTO_TCP, system.TCP_INFO, LAST_DATA_RECV.size)
        except OSError:  # it has ended, or is a unix socket
            return FOREVER
        return float(LAST_DATA_RECV.unpack(info)[0]) / 1000


class Sockets:
    def __init__(
        self,
        key_file: Optional[KeyFile],
        added: Callable[[int], None],
        removed: Callable[[int], object],
        post: Callable[[Callable[[], None]], None],
    ) -> None:
        """added, removed: descriptors to wait for. When one has something to read call `look`, and `pump` until it is False.

        post: may be called from any thread, and has the engine's thread run a callback.
        """
        self.links: Links  # set by the shell, before anything is opened
        self._context: Any = None  # a zmq.Context; made late, so a failed `connect` leaves none
        self._key_file = key_file
        self._key_failed = False  # the last handshake failed, so the next one rereads the key file
        self._added, self._removed, self._post = added, removed, post
        self._routes: Dict[str, Route] = {}
        self._pairs: Dict[str, Pair] = {}
        self._fresh: Set[str] = set()  # the addresses whose sockets may have something to read
        self._events = False  # their monitors may, too
        self._reported = ""  # the address whose descriptor has last been reported, until `pump`
        self._addresses: Dict[int, str] = {}  # by descriptor
        self._monitors: Set[int] = set()  # their descriptors

    def open(self, address: str, attempt: int) -> None:
        if address not in self._routes:
            self._routes[address] = Route(address)
        route = self._routes[address]
        host = route.host
        if host.needs_lookup(self.links.kernel.now):
            resolver.look_up(
                host.name,
                host.begin_lookup(),
                lambda found, why: self._post(lambda: self._looked_up(address, found, why)),
            )
        target = host.target()
        if target:
            self._connect(address, target)
        else:
            route.needs_address = True
            why = f"the name server has not answered the lookup of host {host.name!r}"
            self.links.expect(address, OPEN_S, why, UNKNOWN_HOST)

    def _looked_up(self, address: str, found: List[str], why: str) -> None:
        route = self._routes[address]
        before = route.host.target()
        route.host.end_lookup(found, self.links.kernel.now)
        target = route.host.target()
        if route.needs_address and target:
            self._connect(address, target)
        elif route.needs_address:
            why = f"host {route.host.name!r} is unknown: {why}"
            self.links.lost(address, why, reason=UNKNOWN_HOST)
        elif route.connecting and target != before:
            route.connecting = False  # the new address has not failed
            self.links.lost(address, f"host {route.host.name!r} has a new address")

    def reload_key(self) -> bool:
        """Read the key file again, and return whether it has changed. A new client key ends the old key's connections."""
        if self._key_file is None or not self._key_file.reload():
            return False
        for address, route in self._routes.items():
            route.cluster_key = 0
            is_outdated = route.key and route.key.public != self._key_file.key.public
            if address in self._pairs and is_outdated:
                route.connecting = False  # the address has not failed
                self.links.lost(address, "the client key has changed")
        self.links.key_changed()
        return True

    def _connect(self, address: str, target: str) -> None:
        if self._key_failed:
            self.reload_key()
        route = self._routes[address]
        route.needs_address, route.connecting = False, True
        route.key = self._key_file.key if self._key_file else None
        route.fd = -1
        self.links.expect(address, route.host.patience(), idle_s=route.idle_s)
        try:
            self._make_pair(address, target).dealer.connect(target)
        except zmq.ZMQError as error:  # too many open files, or no such address
            self.links.lost(address, str(error))

    def _make_pair(self, address: str, target: str) -> Pair:
        if self._context is None:
            self._context = zmq.Context()
        dealer = self._context.socket(zmq.DEALER)
        try:
            self._configure(dealer, self._routes[address], target)
            pair = Pair(dealer, dealer.get_monitor_socket(EVENTS))
        except zmq.ZMQError:
            dealer.close(0)
            raise
        self._pairs[address] = pair
        for socket in pair:
            self._addresses[socket.fd] = address
            self._added(socket.fd)
        self._monitors.add(pair.monitor.fd)
        self.look(pair.monitor.fd)  # a descriptor is silent until its socket was found empty
        return pair

    @staticmethod
    def _configure(dealer: Any, route: Route, target: str) -> None:
        dealer.linger = 0
        dealer.immediate = 1
        dealer.sndhwm = 0  # what is under way is bounded by who waits for it
        dealer.reconnect_ivl = -1
        dealer.maxmsgsize = FRAME_BYTES_MAX + 65536
        dealer.tcp_keepalive = 1
        dealer.tcp_keepalive_idle = 10
        dealer.tcp_keepalive_intvl = 5
        dealer.tcp_keepalive_cnt = 3
        dealer.ipv6 = "[" in target
        if route.key:
            dealer.curve_publickey, dealer.curve_secretkey = route.key.public, route.key.secret
            dealer.curve_serverkey = route.key.cluster[route.cluster_key]

    def close(self, address: str) -> None:
        route = self._routes[address]
        if route.connecting:
            route.host.failed()
        route.needs_address = route.connecting = False
        pair = self._pairs.pop(address, None)
        if pair:
            for socket in pair:
                self._addresses.pop(socket.fd, None)
                self._removed(socket.fd)
            self._monitors.discard(pair.monitor.fd)
            pair.dealer.disable_monitor()
            pair.monitor.close(0)
            pair.dealer.close(0)

    def send(self, address: str, frame: bytes) -> None:
        pair = self._pairs.get(address)
        if pair:
            # Sending takes note of what has come, and the descriptor does not report that again.
            self._fresh.add(address)
            try:
                pair.dealer.send(frame, NOBLOCK)
            except zmq.ZMQError as error:  # not connected any more
                self.links.lost(address, str(error))

    def look(self, fd: int) -> None:
        """A descriptor has something to read."""
        if fd in self._addresses:
            self._reported = self._addresses[fd]
            self._fresh.add(self._reported)
            self._events = self._events or fd in self._monitors

    def look_at_all(self) -> None:
        """Have the next `pump` read every socket, although no descriptor has been reported."""
        self._fresh.update(self._pairs)
        self._events = True

    def pump(self) -> bool:
        """Read what has come. False: there is nothing."""
        if not self._fresh:
            return False
        fresh, self._fresh = self._fresh, set()
        events, self._events = self._events, False
        reported, self._reported = self._reported, ""
        found = False
        for address in fresh:
            pair = self._pairs.get(address)
            if pair is None:
                continue
            if address == reported and not events and self.links.awaited(address) == 1:
                found = True
                if self._read_only_reply(address, pair):
                    continue
            frames = self._read(pair.dealer, pair.dealer.recv)
            changes = self._read(pair.monitor, pair.monitor.recv_multipart) if events else ()
            if frames or changes:
                found = True
            for frame in frames:  # first what came before the connection ended
                if self._pairs.get(address) is pair:
                    self.links.received(address, frame)
            for event in changes:
                if self._pairs.get(address) is pair:
                    self._take_event(address, *struct.unpack("=HI", event[0]))
        return found

    def _read_only_reply(self, address: str, pair: Pair) -> bool:
        """Read one frame without asking the socket before and after, which costs more than the read. False: read on.

        The descriptor is then silent until the next request is sent. Nobody waits for what may arrive before that.
        """
        try:
            frame = pair.dealer.recv(NOBLOCK)
        except zmq.Again:
            return False
        self.links.received(address, frame)
        return not self.links.awaited(address)

    def _read(self, socket: Any, receive: Callable[[int], Any]) -> List[Any]:
        """Asking first is cheaper than the exception of an empty socket, and keeps the interpreter lock."""
        messages: List[Any] = []
        while socket.get(zmq.EVENTS) & POLLIN:
            if len(messages) == READ_MAX:
                self.look_at_all()
                break
            try:
                messages.append(receive(NOBLOCK))
            except zmq.Again:  # the connection has ended meanwhile
                break
        return messages

    def _take_event(self, address: str, event: int, value: int) -> None:
        route = self._routes[address]
        if event == zmq.EVENT_CONNECTED:
            route.fd = value
            return
        if event == zmq.EVENT_HANDSHAKE_SUCCEEDED:
            route.connecting = self._key_failed = False
            route.mechanism = None
            route.host.worked()
            self.links.opened(address, route.idle_s)
            return
        kind = REASONS.get(
            event, "mechanism" if value == zmq.PROTOCOL_ERROR_ZMTP_MECHANISM_MISMATCH else ""
        )
        if kind == "detail" and route.connecting:
            self._ask_for_greeting(route)
        why, final = refusal(self._key_file is not None, kind, value, route.mechanism)
        reason = KEY_REFUSED if final and kind == "auth" else 0
        # After CLOSED, no TCP connection came about.
        if self._key_file and route.connecting and event != zmq.EVENT_CLOSED:
            self._choose_next_key(route, self._key_file, refused=final)
            # A refusal is not final while the key is being replaced.
            final = final and route.key == self._key_file.key and not self._key_file.trouble
            why = f"{why} ({self._key_file.trouble})" if self._key_file.trouble else why
        self.links.lost(address, why, final, reason)

    def _ask_for_greeting(self, route: Route) -> None:
        """The answer explains the next failures."""

        def answer(mechanism: Optional[str]) -> None:
            route.mechanism, route.is_asking = mechanism, False

        if not route.is_asking:
            route.is_asking = True
            greeting.ask(route.host.target() or "", answer)

    def _choose_next_key(self, route: Route, key_file: KeyFile, refused: bool) -> None:
        """A handshake failed. Every key is tried at the same IP address before the host's next address gets its turn."""
        self._key_failed = True
        self.reload_key()
        if route.key != key_file.key:
            route.connecting = False
        elif not refused:  # a node that refuses the client key has proved it has the cluster key
            route.cluster_key = (route.cluster_key + 1) % len(key_file.key.cluster)
            route.connecting = route.cluster_key == 0

    def end(self) -> None:
        for address in list(self._pairs):
            self.close(address)
        if self._context is not None:
            self._context.term()
