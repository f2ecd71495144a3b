"""A node under `ulimit -v` survives careless clients at each of its ports.

The node has the highest memory-max that fits under the cap, and holds that much data. Each load would take
more memory than is left if the node did not stop it. While a load lasts, the node must serve a
bystander and name the limit.
"""

from __future__ import annotations

import contextlib
import itertools
import os
import re
import resource
import select
import socket
import struct
import time
from collections.abc import Callable, Iterator
from pathlib import Path
from typing import Any

import dongting_client as dongting
import lib
import zmq
from cluster import sanitized
from lib import check, check_equal, until
from helpers.limits import MESSAGE, MIB, TOO_MANY_WATCHES
from operation_names import Op
from zmq.utils.monitor import recv_monitor_message

MIN_INDEX = 4  # in a request's options
MEMORY_FULL = 86
LONG = 0x02  # a flag of a ZMTP frame
FRAME_BYTES = 8 * MIB - 1024
VALUE = bytes(MIB)
GREETING = (b"\xff" + bytes(8) + b"\x7f\x03\x00NULL").ljust(64, b"\0")
READY = b"\x04\x1c\x05READY\x0bSocket-Type\0\0\0\x06DEALER"


class Capped:
    """A node under a cap, and the connections that load one of its ports."""

    def __init__(
        self, workspace: lib.Workspace, cap_mib: int, encrypts: bool = False, **settings: Any
    ) -> None:
        if sanitized(workspace.build):
            raise lib.Skipped("sanitizers need more address space than the cap allows")
        files = resource.getrlimit(resource.RLIMIT_NOFILE)[1]
        if files < 10000:
            raise lib.Skipped("the test needs a limit of 10,000 open files")
        resource.setrlimit(resource.RLIMIT_NOFILE, (files, files))
        self.cap = cap_mib * MIB
        self.uses_libzmq = encrypts or "replicate" in settings  # At the port under load.
        # With more processors, libzmq would serve the plain ports too.
        processors = ",".join(map(str, sorted(os.sched_getaffinity(0))[:4]))
        workspace.node_prefix = ["taskset", "-c", processors, "prlimit", f"--as={self.cap}:"]
        dongting._keys.clear()  # An earlier test may have chosen a key.
        self.key = os.path.join(workspace.path, "client.key")
        if encrypts:
            settings["insecure"] = "yes"
            settings["cluster_key"] = cluster_key = os.path.join(workspace.path, "cluster.key")
            dtctl = workspace.program("dtctl")
            lib.run([dtctl, "key", "new-cluster", cluster_key])
            lib.run([dtctl, "key", "new", self.key, "--cluster", cluster_key])
            dongting.use_key(self.key)
        self.node = workspace.node(**settings)
        self.endpoint = self.node.endpoint  # The port under load.
        self.bystander = dongting.Client(self.endpoint, timeout=lib.WAIT_S)
        self.bystander.put("big", VALUE)
        self.opened = contextlib.ExitStack()
        self.context = zmq.Context.instance()

    def use_admin_socket(self) -> None:
        dongting._keys.clear()
        self.endpoint = f"ipc://{self.node.data_dir}/admin.sock"

    def fill(self) -> None:
        """Write until memory-max is reached, and then make a little space for other writes."""
        for count in itertools.count():
            reply = self.bystander.wait(self.bystander.send(dongting.PUT, [f"k{count}", VALUE]))
            if reply.code != dongting.SUCCESS:
                check_equal(reply.code, MEMORY_FULL)
                break
        self.bystander.batch_remove([f"k{number}" for number in range(16)])
        self.await_space()

    def await_space(self) -> None:
        client, put = self.bystander, (dongting.PUT, ["alive", b"yes"])
        until(lambda: client.wait(client.send(*put)).code != MEMORY_FULL, "writes are accepted")

    def run(self, *loads: Callable[[Capped], None]) -> None:
        for load in loads:
            start = time.monotonic()
            try:
                with self.opened:
                    load(self)
                    self.serves()
            finally:
                check(self.node.alive(), f"the node has died of {load.__name__}")
            print(f"  {load.__name__} ({time.monotonic() - start:.1f} s)", flush=True)
        status = Path(f"/proc/{self.node.process.pid}/status").read_text(encoding="ascii")
        peak = int(re.findall(r"VmPeak:\s+(\d+)", status)[0]) // 1024
        print(f"  peak address space: {peak} of {self.cap // MIB} MiB")

    def serves(self) -> int:
        """The bystander writes and reads. Returns the index of its write."""
        index: int = self.bystander.put("alive", b"yes").index
        check_equal(self.bystander.get("alive"), b"yes")
        return index

    def client(self) -> Any:
        client = dongting.Client(self.endpoint, timeout=lib.WAIT_S)
        self.opened.callback(client.close)
        return client

    def dealer(self, **options: int) -> Any:
        dealer = self.opened.enter_context(self.context.socket(zmq.DEALER))
        dongting.configure(dealer)
        for name, value in {"sndtimeo": lib.WAIT_S * 1000, "reconnect_ivl": -1, **options}.items():
            setattr(dealer, name, value)
        return dealer

    def connect(self, receive_bytes: int = 0) -> socket.socket:
        """A connection on which nothing has been sent."""
        scheme, place = self.endpoint.split("://")
        is_unix = scheme == "ipc"
        raw = self.opened.enter_context(
            socket.socket(socket.AF_UNIX if is_unix else socket.AF_INET)
        )
        if receive_bytes:
            raw.setsockopt(socket.SOL_SOCKET, socket.SO_RCVBUF, receive_bytes)
        raw.connect(place if is_unix else ("127.0.0.1", int(place.split(":")[1])))
        raw.settimeout(lib.WAIT_S)
        return raw

    def greet(self) -> socket.socket:
        """A connection that has finished its handshake, unless the node has closed it."""
        if not dongting._keys:
            raw = self.connect()
            with contextlib.suppress(ConnectionError):
                raw.sendall(GREETING)
                heard = b""
                while b"READY" not in heard and (piece := raw.recv(4096)):
                    heard += piece
                raw.sendall(READY)
            return raw
        dealer = self.dealer()
        with dealer.get_monitor_socket(zmq.EVENT_CONNECTED) as monitor:
            dealer.connect(self.endpoint)
            dealer.send(dongting.pack_request(1, dongting.PING, None, 0, 0, None))
            check(dealer.poll(lib.WAIT_S * 1000), "a ping is answered")
            descriptor = int(recv_monitor_message(monitor)["value"])
            dealer.disable_monitor()
        return self.opened.enter_context(socket.socket(fileno=os.dup(descriptor)))

    def usage(self, pool: str) -> tuple[int, int]:
        """How much of a pool is used, and its size."""
        program = self.node.workspace.program("dtctl")
        admin_socket = f"ipc://{self.node.data_dir}/admin.sock"
        rows = lib.run([program, "--endpoint", admin_socket, "usage", "-o", "json", "-t", "30s"])
        return next((row["used"], row["limit"]) for row in rows.records() if row["pool"] == pool)


def push(connection: socket.socket, data: bytes, patience_s: float = lib.WAIT_S) -> None:
    """Send data until the node closes the connection or stops reading it."""
    rest = memoryview(data)
    poller = select.poll()
    poller.register(connection, select.POLLOUT)
    connection.setblocking(False)
    with contextlib.suppress(OSError):
        while rest and poller.poll(patience_s * 1000):
            rest = rest[connection.send(rest) :]


def is_closed(connection: socket.socket) -> bool:
    poller = select.poll()
    poller.register(connection, select.POLLRDHUP)
    return bool(poller.poll(0))


def reasons(dealer: Any) -> Iterator[str]:
    """The messages of the replies that have arrived."""
    while dealer.poll(0):
        for reply in dongting.unpack_replies(dealer.recv()):
            yield reply.extras.get(MESSAGE, "")


def many_connections(capped: Capped) -> None:
    limit = "all the connections that memory-max allows"
    connections: list[socket.socket] = []

    def is_refused() -> bool:
        return any(map(is_closed, connections)) and limit in capped.node.log()

    while len(connections) < 8000 and not is_refused():
        connections += [capped.connect() if dongting._keys else capped.greet() for _ in range(200)]
    until(is_refused, "the node closes a connection and logs why")
    capped.serves()
    capped.opened.close()
    until(lambda: capped.usage("connections")[0] < 100, "they are forgotten", period_s=0.1)


def half_sent_frames(capped: Capped) -> None:
    """The frames lack one byte, because libzmq's reservations are not counted (ACCOUNTING.md)."""
    frame = struct.pack(">BQ", LONG, FRAME_BYTES) + bytes(FRAME_BYTES - 1)
    for _ in range(capped.cap // FRAME_BYTES):
        push(capped.greet(), frame, lib.WAIT_S if capped.uses_libzmq else 0.005)
    capped.node.wait_log("unfinished-bytes")


def oversized_frames(capped: Capped) -> None:
    connection = capped.greet()
    push(connection, struct.pack(">BQ", LONG, capped.cap // 2) + bytes(MIB))
    until(lambda: is_closed(connection), "the node closes the connection")


def flood(capped: Capped, frame_of: Callable[[dict[int, int]], bytes], is_refused: bool) -> None:
    """Send frames of reads that wait for a future index, and then let the reads go."""
    index = capped.serves() + 20
    frame = frame_of({MIN_INDEX: index})
    dealer = capped.dealer(sndhwm=2)
    dealer.connect(capped.endpoint)
    ping = dongting.pack_request(2, dongting.PING, None, 0, 0, None)
    refusals = 0
    for _ in range(capped.cap // len(frame)):
        dealer.send(frame + ping)
        check(dealer.poll(lib.WAIT_S * 1000), "the node reads the frame")
        refusals += any("request-bytes" in reason for reason in list(reasons(dealer)))
        if refusals == 3:
            break
    check_equal(refusals > 0, is_refused, "a refusal names request-bytes")
    while capped.serves() < index:
        pass
    until(lambda: capped.usage("request-bytes")[0] == 0, "the reads are answered", period_s=0.1)


def waiting(operation: int, body: Any, options: dict[int, int]) -> bytes:
    return bytes(dongting.pack_request(1, operation, body, 0, 600000, options))


def large_requests(capped: Capped) -> None:
    paths = ["x" * 1000] * 900
    flood(capped, lambda options: waiting(dongting.BATCH_GET, [paths], options) * 4, True)


def small_requests(capped: Capped) -> None:
    flood(capped, lambda options: waiting(dongting.GET, ["x" * 4000], options) * 1000, True)


def small_requests_in_large_frames(capped: Capped) -> None:
    too_long = dongting.pack_request(3, dongting.PUT, ["k", bytes(7 * MIB)], 0, 0, None)
    flood(capped, lambda options: waiting(dongting.GET, ["x"], options) + too_long, False)


def small_writes(capped: Capped) -> None:
    """One frame has more writes than the client's share. Those that are accepted keep their order."""
    client = capped.client()
    numbers = [client.send(dongting.PUT, ["alive", b"%d" % i]) for i in range(55000)]
    codes = [client.wait(number).code for number in numbers]
    accepted = codes.count(dongting.OVERWRITTEN)
    check_equal(set(codes[accepted:]), {dongting.BUSY})
    check_equal(client.get("alive"), b"%d" % (accepted - 1))
    check_equal(capped.usage("request-bytes")[0], 0)


def transact(capped: Capped, operations: list, fails: bool = False) -> None:
    last = [dongting.REMOVE if fails else dongting.GET, ["none"]]
    code = dongting.NOT_FOUND if fails else dongting.SUCCESS
    capped.bystander.call(Op.TRANSACTION, [[], [*operations, last]], (code,))


def renewals_of_one_value(capped: Capped) -> None:
    capped.bystander.call(Op.PUT_TEMP, ["temporary", VALUE, 600000])
    transact(capped, [[Op.UPDATE_TTL, ["temporary", 600000]]] * 1000)


def moves_of_one_value(capped: Capped) -> None:
    transact(capped, [[Op.MOVE, ["big", "moved"]], [Op.MOVE, ["moved", "big"]]] * 500)


def failing_transactions(capped: Capped) -> None:
    for _ in range(100):
        transact(capped, [[dongting.REMOVE, [f"k{i}"]] for i in range(16, 26)], fails=True)


def removals_below_a_long_path(capped: Capped) -> None:
    top = "d" * 8000
    capped.bystander.mkdir(top)
    for part in range(3):
        capped.bystander.batch_put([[f"new.{i:04}", b""] for i in range(9000)], dongting.PARENTS)
        capped.bystander.call(Op.MOVE, ["new", f"{top}.{part}"])
    ranges = itertools.product(range(3), range(0, 9000, 30))
    transact(
        capped, [[Op.RANGE_REMOVE, [f"{top}.{n}", f"{i:04}", f"{i + 30:04}"]] for n, i in ranges]
    )


def overwrites_of_all_values(capped: Capped) -> None:
    transact(capped, [[dongting.PUT, [f"k{i}", b""]] for i in range(capped.cap // MIB)])


def unread_replies(capped: Capped) -> None:
    frame = dongting.pack_request(1, dongting.GET, ["big"], 0, 30000, None) * 16
    for _ in range(capped.cap // (8 * MIB)):
        deaf = capped.dealer(rcvhwm=1, rcvbuf=4096)
        deaf.connect(capped.endpoint)
        deaf.send(frame)
        capped.serves()
    client = capped.client()

    def is_refused() -> bool:
        replies = [client.wait(n) for n in [client.send(dongting.GET, ["big"]) for _ in range(16)]]
        return any("reply-bytes" in reply.extras.get(MESSAGE, "") for reply in replies)

    until(is_refused, "a refusal names reply-bytes")
    used, size = capped.usage("reply-bytes")
    check(0 < used <= size, f"{used} of {size} bytes")
    capped.serves()
    capped.opened.close()
    until(lambda: capped.usage("reply-bytes")[0] == 0, "the replies are dropped", period_s=0.1)


def watches(capped: Capped) -> None:
    client = capped.client()
    stream = client.call(dongting.WATCH_OPEN, None).body[1]
    for first in range(0, capped.cap // 8000, 100):
        wanted = [[i, f"{i}{'x' * 8000}"] for i in range(first, first + 100)]
        reply = client.call(dongting.WATCH_ADD, [stream, wanted])
        if reply.body[-1][1] == TOO_MANY_WATCHES:
            break
    check("share of memory-max" in reply.extras.get(MESSAGE, ""), reply.extras)


def kept_replies(capped: Capped) -> None:
    """They count as data, so the bystander can only read while they fill memory-max."""
    client = capped.client()
    body = [[], [[dongting.GET, ["big"]], [dongting.PUT, ["alive", b"no"]]]]
    sessions = []
    for _ in range(capped.cap // MIB):
        try:
            sessions.append(dongting.Session(client, 600000))
            reply = sessions[-1].send_once(Op.TRANSACTION, body, 1)
        except dongting.DongtingError as error:  # Either request can be the one that is refused.
            reply = error.reply
        if reply.code != dongting.SUCCESS:
            break
    check("memory" in reply.extras.get(MESSAGE, ""), reply.extras)
    check_equal(capped.bystander.get("big"), VALUE)
    for session in sessions:
        session.close()
    capped.await_space()


def request(capped: Capped, line: str, body_bytes: int = 0, header: str = "") -> socket.socket:
    """Send the head of an HTTP request on a new connection that reads little at a time."""
    connection = capped.connect(receive_bytes=4096)
    head = f"{line} HTTP/1.1\r\nHost: localhost\r\nContent-Length: {body_bytes}\r\n{header}\r\n"
    with contextlib.suppress(ConnectionError):
        connection.sendall(head.encode())
    return connection


def answer(connection: socket.socket, end: str = "^HTTP/1.1 204|\r\n\r\n.") -> str:
    """Read an HTTP answer until a pattern matches, or the node closes the connection."""
    heard = ""
    with contextlib.suppress(ConnectionError):
        while not re.search(end, heard, re.S) and (piece := connection.recv(1024)):
            heard += piece.decode("latin-1")
    return heard


def oversized_heads(capped: Capped) -> None:
    said = answer(request(capped, "GET /", header=f"Cookie: {'x' * 200000}\r\n"))
    check(said[9:12] in ("431", ""), said)  # A reset may overtake the answer.


def oversized_body(capped: Capped) -> str:
    connection = request(capped, "PUT /v1/keys/k", capped.cap)
    for _ in range(capped.cap // MIB):
        connection.sendall(VALUE)
    return answer(connection)


def oversized_bodies_for_metrics(capped: Capped) -> None:
    check_equal(oversized_body(capped)[9:12], "405")


def oversized_bodies(capped: Capped) -> None:
    check("exceeds the limit of 4194304 bytes" in oversized_body(capped), "the limit is named")


def many_connections_for_metrics(capped: Capped) -> None:
    descriptors = f"/proc/{capped.node.process.pid}/fd"
    before = len(os.listdir(descriptors))
    for _ in range(120):  # The listener's backlog has space for these.
        capped.connect().sendall(b"GET /metrics HTTP/1.1\r\nCookie: " + b"x" * 20000)
    for _ in range(100):
        capped.serves()
        accepted = len(os.listdir(descriptors)) - before
        check(accepted < 50, f"{accepted} connections were accepted; the limit is 32")


def unread_metrics(capped: Capped) -> None:
    for _ in range(30):
        request(capped, "GET /metrics")
    check_equal(answer(request(capped, "GET /livez"))[9:12], "200")


def many_console_connections(capped: Capped) -> None:
    said = [answer(request(capped, "GET /v1/keys/alive")) for _ in range(4000)]
    check_equal({each[9:12] for each in said}, {"200", "503"})


def half_sent_bodies(capped: Capped) -> None:
    connections = [request(capped, "PUT /v1/keys/k", 4 * MIB) for _ in range(240)]
    for connection in connections:
        connection.sendall(bytes(4 * MIB - 1))
    capped.serves()
    connections[-1].sendall(b"x")
    check("too many large bodies" in answer(connections[-1]), "the limit is named")


def large_writes(capped: Capped) -> None:
    connections = [request(capped, "PUT /v1/keys/big", MIB) for _ in range(240)]
    for connection in connections:
        connection.sendall(VALUE[1:])
    for connection in connections:
        connection.sendall(VALUE[:1])
    check("204" in [answer(connection)[9:12] for connection in connections], "some are written")


def unread_answers(capped: Capped) -> None:
    """In JSON, the value is several times as long."""
    capped.bystander.put("big", b"\1" * MIB)
    connections = [request(capped, "GET /v1/keys/big?meta") for _ in range(20)]
    answers = [answer(connection) for connection in connections]
    check(any("the limit of 64 MiB" in each for each in answers), "the limit is named")


def unread_watches(capped: Capped) -> None:
    paths = ["big"] * 7 + ["quiet"] * 25
    connections = [request(capped, f"GET /v1/watch/{path}?previous") for path in paths]
    for connection in connections:
        check("event: ready" in answer(connection, "event: ready"), "a watch is ready")
    check("32 open watches" in answer(request(capped, "GET /v1/watch/big")), "the limit is named")
    capped.bystander.put("big", b"\2" * MIB)
    answers = [answer(each, "event: change|(^|\n)0\r\n\r\n") for each in connections[:7]]
    told = sum("event: change" in each for each in answers)
    check(0 < told < 7, f"{told} watches hold the change of 12 MiB; the others should end")


CLIENT_LOADS = (oversized_frames, large_requests, unread_replies, watches, kept_replies)


def test_a_plain_port_and_admin_socket_survive_a_memory_cap(workspace: lib.Workspace) -> None:
    capped = Capped(workspace, 560)
    capped.fill()
    capped.run(many_connections, half_sent_frames, *CLIENT_LOADS)
    capped.run(small_requests, small_requests_in_large_frames, small_writes)  # Alike at all ports.
    capped.use_admin_socket()
    capped.run(many_connections, half_sent_frames, *CLIENT_LOADS)


def test_short_transactions_on_large_values_survive_a_memory_cap(workspace: lib.Workspace) -> None:
    capped = Capped(workspace, 560)
    capped.fill()
    watch = dongting.Watch([capped.endpoint], "alive")  # The history is kept only for a watcher.
    until(lambda: watch.poll(0.2) or watch.index is not None, "the watch has begun")
    for load in (
        renewals_of_one_value,
        moves_of_one_value,
        failing_transactions,
        removals_below_a_long_path,
        overwrites_of_all_values,
    ):
        capped.run(load)
        until(lambda: watch.poll(1), f"the bystander's watch continues after {load.__name__}")
    watch.close()


def test_an_encrypted_port_and_admin_socket_survive_a_memory_cap(workspace: lib.Workspace) -> None:
    capped = Capped(workspace, 560, encrypts=True)
    capped.fill()
    capped.run(many_connections, half_sent_frames, *CLIENT_LOADS)
    capped.use_admin_socket()
    capped.run(*CLIENT_LOADS)  # Connections and unfinished frames are not limited here (QUOTAS.md).


def test_an_idle_node_rests_and_still_notices_a_flood(workspace: lib.Workspace) -> None:
    capped = Capped(workspace, 700, encrypts=True)
    pid = capped.node.process.pid
    # Under a container's cap, only resident memory counts.
    resource.prlimit(pid, resource.RLIMIT_AS, (resource.RLIM_INFINITY,) * 2)

    def figure(name: str, status: Path) -> int:
        return int(re.findall(rf"^{name}:\s+(\d+)", status.read_text(), re.M)[0])

    def rests() -> bool:
        before = sum(figure("voluntary_ctxt_switches", each) for each in threads)
        time.sleep(0.2)
        return sum(figure("voluntary_ctxt_switches", each) for each in threads) - before < 4

    with capped.opened:
        connections = [capped.greet() for _ in range(capped.cap // FRAME_BYTES)]
        tasks = Path(f"/proc/{pid}/task").iterdir()
        threads = [each / "status" for each in tasks if (each / "comm").read_text() == "dtd\n"]
        until(rests, "the threads that watch the node sleep")
        frame = struct.pack(">BQ", LONG, FRAME_BYTES) + bytes(FRAME_BYTES - 1)
        for connection in connections:
            push(connection, frame)
        peak = figure("VmHWM", Path(f"/proc/{pid}/status")) * 1024
        print(f"  peak memory: {peak // MIB} MiB")
        check(peak < capped.cap // 2, "the flood was noticed late")


def test_the_peer_port_survives_a_memory_cap(workspace: lib.Workspace) -> None:
    endpoint = f"tcp://127.0.0.1:{lib.free_ports(1)[0]}"
    capped = Capped(workspace, 768, replicate=endpoint, memory_max="263MiB")
    capped.fill()
    capped.endpoint = endpoint
    capped.run(many_connections, half_sent_frames, oversized_frames)


def test_the_metrics_port_survives_a_memory_cap(workspace: lib.Workspace) -> None:
    capped = Capped(workspace, 560, metrics="tcp://127.0.0.1:*")
    capped.endpoint = capped.node.wait_log(r"metrics at (http://[^/]+)").group(1)
    capped.run(
        many_connections_for_metrics, oversized_heads, oversized_bodies_for_metrics, unread_metrics
    )


def test_the_console_survives_a_memory_cap(workspace: lib.Workspace) -> None:
    capped = Capped(
        workspace, 960, console="tcp://127.0.0.1:*", memory_max="263MiB", console_watches_max=32
    )
    capped.fill()
    capped.endpoint = capped.node.wait_log(r"console at (http://[^/]+)").group(1)
    capped.run(oversized_heads, oversized_bodies, half_sent_bodies, large_writes)
    capped.run(unread_answers, unread_watches, many_console_connections)


if __name__ == "__main__":
    lib.main(globals())
