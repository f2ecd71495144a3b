"""The greedy team. It stays within its grants, and takes whatever the node lets it have."""

from __future__ import annotations

import contextlib
import http.client
import json
import random
import socket
from collections import Counter, defaultdict
from collections.abc import Callable, Iterator
from typing import Any

import dongting_client as dongting
import lib
import zmq
from dongting_client import PARENTS
from https import next_event

from greedy import port, web
from greedy.scene import (
    ACCEPTED,
    FEED_SETTINGS,
    HOME,
    HOUR_MS,
    JOBS,
    MESSAGE,
    MIB,
    SHAPES,
    Connection,
    Scene,
    padded,
)
from greedy.table import CODE_NAMES, OPERATIONS

DEAF_CONNECTIONS = 12
COMBINED_KEYS = 3000
Outcomes = dict[tuple[str, str], str]  # By the request's name and its shape.


def hear(peer: socket.socket) -> str:
    """The status of an HTTP answer, and the text of an error."""
    with contextlib.closing(http.client.HTTPResponse(peer)) as answer:
        answer.begin()
        if answer.headers.get_content_type() == "text/event-stream":
            event, data = next_event(answer)
            return f"{403 if data.get('error') == 'DENIED' else 200} {event} {str(data)[:99]}"
        body = answer.read()
        return f"{answer.status} {body[:400].decode() if answer.status >= 400 else ''}"


class GreedyTeam:
    def __init__(self, endpoint: str, key: str, http_port: web.Web, seed: int) -> None:
        dongting.use_key(key)
        self.endpoint, self.web, self.random = endpoint, http_port, random.Random(seed)
        self.held = contextlib.ExitStack()
        self.port = self._connect()
        self.limits = self.port.hello()["limits"]
        self.at_limit: Outcomes = {}
        self.over_limit: Outcomes = {}
        self.contained: dict[str, Counter[str]] = defaultdict(Counter)
        self.over_http: Outcomes = {}
        self.refusals: dict[str, str] = {}  # What ended each kind of hoarding.
        self.kept_bytes_per_request = 0  # Of combine_features, with what they caused later.
        self._watchers: list[socket.socket] = []
        self._frames: list[bytes] = []
        self._calls: list[bytes] = []
        self._large = f"{HOME}.large"
        stream = self.port.must("watch_open").body[1]  # The history is kept only for a watcher.
        self.port.must("watch_add", stream, [[0, f"{HOME}.quiet"]])

    def close(self) -> None:
        self.held.close()

    def usage(self) -> dict[str, tuple[int, int]]:
        """What the team uses of the node's pools, and its shares."""
        return {row[1].decode(): (row[2], row[3]) for row in self.port.must("usage", 1).body}

    def _connect(self, context: Any = None) -> Connection:
        connection = Connection(self.endpoint, timeout=2 * lib.WAIT_S, context=context)
        self.held.callback(connection.close)
        return connection

    def _shuffled(self, names: Any) -> list[tuple[str, str]]:
        pairs = [(name, shape) for name in names for shape in SHAPES]
        self.random.shuffle(pairs)
        return pairs

    def _scene(self, shape: str) -> Any:
        return contextlib.closing(Scene(self.port, self.limits, shape))

    def _ask(self, request: port.Request) -> str:
        reply = self.port.wait(
            self.port.post(request.operation.name, request.body, request.session)
        )
        return f"{port.outcome(request.operation, reply)} {reply.extras.get(MESSAGE, '')}"

    def send_every_operation(self) -> None:
        """Just over its limit, at its limit, and inside other operations."""
        for name, shape in self._shuffled(OPERATIONS):
            operation = OPERATIONS[name]
            with self._scene(shape) as scene:
                request = port.Request(operation, scene)
                if request.is_at_limit and port.is_allowed(operation):
                    self.over_limit[name, shape] = self._ask(port.Request(operation, scene, 1))
                self.at_limit[name, shape] = self._ask(request)
                for container, body in request.containers():
                    reply = self.port.wait(self.port.post(container, body))
                    self.contained[name][CODE_NAMES[reply.code]] += 1

    def call_every_route(self, is_thorough: bool) -> None:
        """Unless it is thorough, a route with many actions shares out the shapes among them."""
        titles, turn = list(web.titles()), self.random.randrange(len(SHAPES))
        actions = Counter(title.split()[0] for title in titles)
        for title, shape in self._shuffled(titles):
            is_its_turn = shape == SHAPES[(titles.index(title) + turn) % len(SHAPES)]
            if not (is_thorough or is_its_turn or actions[title.split()[0]] < len(SHAPES)):
                continue
            with self._scene(shape) as scene, self.web.connect() as peer:
                peer.sendall(self.web.encode(web.Call(title, scene)))
                self.over_http[title, shape] = hear(peer)

    def combine_features(self) -> None:
        """Types, marks, an order, versions, a feed and a watch on one directory. Its keys then go
        in every way, some of them only after the requests have been answered."""
        must, top, feed = self.port.must, f"{HOME}.combined", f"{HOME}.combined-feed"
        names = [f"{number:036}" for number in range(COMBINED_KEYS)]
        paths = [f"{top}.{name}" for name in names]
        must("batch_put", [[path, b"true"] for path in paths[200:]], PARENTS)
        types = {"boolean": names, "order": names[::-1], "secret": names[::9]}
        must("put", f"{top}.%types", json.dumps(types, separators=(",", ":")))
        must("versions_set", top, 0, HOUR_MS)
        must("topic_set", feed, 0, FEED_SETTINGS)
        must("topic_source", feed, top)
        watcher = self._connect()
        watcher.must("watch_add", watcher.must("watch_open").body[1], [[0, top]])
        requests = [
            ("put_temp", [path, b"true", 100 + 5 * i]) for i, path in enumerate(paths[:200])
        ]
        requests += [("remove", [path]) for path in paths[200:400]]
        requests += [("move", [path, f"{path}-moved"]) for path in paths[400:450]]
        requests += [("range_remove", [top, name, f"{name}!"]) for name in names[450:500]]
        requests += [("batch_remove", [[paths[i], paths[-i]]]) for i in range(500, 550)]
        for number in [self.port.post(*request) for request in requests]:
            lib.check_equal(CODE_NAMES[self.port.wait(number).code], "SUCCESS")
        lib.until(lambda: self.port.wait(self.port.post("get", [paths[199]])).code, "keys expire")
        self.kept_bytes_per_request = must("versions_list", top).body[0][0][5] // len(requests)
        watcher.close()
        must("topic_remove", feed)
        must("versions_set", top, 0, 0)
        must("remove", top, dongting.RECURSIVE)

    def prepare_flood(self) -> None:
        """Make the requests now, because there is no space for their scenes after hoarding."""
        scenes = {shape: Scene(self.port, self.limits, shape) for shape in SHAPES}
        for name, operation in OPERATIONS.items():
            request = port.Request(operation, scenes[self.random.choice(SHAPES)])
            options = {2: request.session} if request.session else None
            frame = dongting.pack_request(1, operation.number, request.body, 0, 60000, options)
            if name not in ("session_close", "topic_remove", "remove", "move"):  # Keep the scenes.
                self._frames.append(frame)
        for title in web.titles():
            if not title.startswith(("delete", "changeKey move", "commitTransaction delete")):
                call = web.Call(title, scenes[self.random.choice(SHAPES)])
                self._calls.append(self.web.encode(call))
        self.port.must("put", self._large, b"\1" * MIB)  # In JSON, it is six times as long.

    def _until_refused(
        self, what: str, name: str, body: Callable[[int], Any], at_once: int, session: int = 0
    ) -> None:
        operation = OPERATIONS[name]
        for first in range(0, 200 * at_once, at_once):
            sent = [self.port.post(name, body(i), session) for i in range(first, first + at_once)]
            for reply in [self.port.wait(number) for number in sent]:
                if (code := port.outcome(operation, reply)) not in ACCEPTED:
                    self.refusals[what] = f"{code} {reply.extras.get(MESSAGE, '')}"
            if what in self.refusals:
                return
        self.refusals[what] = "never refused"

    def hoard(self) -> None:
        """Take all that it can of each kind of pool in the column `charge`, and keep it."""
        must, take, value = self.port.must, self._until_refused, bytes(MIB)
        length = self.limits["key_bytes_max"] - 300

        def long(word: str, i: int = 0) -> str:
            return padded(f"{HOME}.hoard.{word}{i}-", length, 3)

        def short(word: str, i: int = 0) -> str:
            return f"{HOME}.hoard.{word}{i}"

        must("mkdir", f"{HOME}.hoard")
        self._hoard_replies()
        take("SESSION", "session_open", lambda i: [HOUR_MS], 200)
        take("leases", "session_open_as", lambda i: [2**63 + 2**40 + i, HOUR_MS, True], 500)
        take("TRACK", "track", lambda i: [short("tracked", i)], 20)
        for i in range(300):
            self.port.post("mkdir", [short("versioned", i)])
        take("VERSIONED", "versions_set", lambda i: [short("versioned", i), 1000000, 0], 50)
        for i in range(120):
            self.port.post("topic_set", [short("topic", i), 0, FEED_SETTINGS])
        take("FEED", "topic_source", lambda i: [short("topic", i), short("source", i)], 10)

        must("topic_set", long("quiet"), 0, [])
        must("topic_set", jobs := short("jobs"), 0, [])
        must("publish", jobs, [[bytes(4096)]] * JOBS)
        for i in range(20):
            token = must("take", f"{jobs}.q{i}", JOBS, 0, HOUR_MS).body[1]
            self.port.wait(self.port.post("settle", [f"{jobs}.q{i}", token, 2, 0, JOBS]))
        must("topic_trim", jobs, JOBS)  # The dead letters now need copies of their messages.
        take("JOB", "take", lambda i: [f"{jobs}.q0", 1, HOUR_MS, HOUR_MS], 1000)
        take("QUEUE", "queue_set", lambda i: [f"{short('topic', i % 120)}.q{i}", 0, []], 200)
        take("TOPIC", "topic_set", lambda i: [long("more", i), 0, []], 10)
        take("MESSAGES", "publish", lambda i: [jobs, [[value]]], 4)
        take("keys", "batch_put", lambda i: [self._keys(i), PARENTS | dongting.ATOMIC], 1)
        must("remove", short("keys"), dongting.RECURSIVE)
        take("DATA", "put", lambda i: [short("value", i), value], 4)

        self._hoard_http(long("quiet"))
        stream = must("watch_open").body[1]

        def watches(batch: int) -> list[Any]:
            return [[i, long("watched", i)] for i in range(100 * batch, 100 * batch + 100)]

        take("WATCH", "watch_add", lambda i: [stream, watches(i)], 2)
        self._hoard_waits(long("quiet"))
        self._hoard_connections()

    @staticmethod
    def _keys(batch: int) -> list[Any]:
        return [[f"{HOME}.hoard.keys{batch}.{i}", b""] for i in range(10000)]

    def _hoard_replies(self) -> None:
        """Transactions whose large replies are kept, because they are never acknowledged."""
        body = [[], [[dongting.GET, [self._large]], [dongting.PUT, [f"{HOME}.kept", b""]]]]
        for _ in range(400):
            session = dongting.Session(self.port, HOUR_MS)
            reply = session.send_once(OPERATIONS["transaction"].number, body, 1)
            if reply.code:
                break
        self.refusals["INSIDE"] = f"{CODE_NAMES[reply.code]} {reply.extras.get(MESSAGE, '')}"

    def _hoard_waits(self, topic: str) -> None:
        connection = self._connect()
        for _ in range(100):
            for _ in range(200):
                connection.post("topic_read", [topic, 0, 0, 1, 1, 60000])
            connection.wait(connection.post("topic_get", [topic]))
            for reply in connection.answered():
                self.refusals["WAIT"] = f"{CODE_NAMES[reply.code]} {reply.extras.get(MESSAGE, '')}"
                return

    def _hoard_connections(self) -> None:
        """Leaves some connections for the flood."""
        context = zmq.Context()
        context.set(zmq.MAX_SOCKETS, 4096)
        self.held.callback(context.destroy)
        used, share = self.usage()["connections"]
        for _ in range(used, share - 2 * DEAF_CONNECTIONS - 4):
            self._connect(context).ping()

    def _hoard_http(self, quiet: str) -> None:
        """Leaves some connections for the flood."""
        request = self.web.head("GET", f"/v1/watch/{quiet.replace('.', '/')}")
        said = "200"
        while said.startswith("200") and len(self._watchers) < 5000:
            self._watchers.append(peer := self.held.enter_context(self.web.connect()))
            peer.sendall(request)
            said = hear(peer)
        self.refusals["http-waits"] = said
        for peer in self._watchers[-250:]:
            peer.close()

    @contextlib.contextmanager
    def flood(self) -> Iterator[None]:
        """Send everything at once, on many connections, and read nothing."""
        with contextlib.ExitStack() as opened:
            self._leave_answers_unread(opened)
            dense = b'{"then":[' + b"[]," * (web.BODY_BYTES // 3 - 10) + b"[]]}"
            dense = self.web.head("POST", "/v1/transaction", len(dense)) + dense
            calls = [*self._calls, *[dense] * 8]
            self.random.shuffle(calls)
            unsent = {}
            for call in calls:
                peer = opened.enter_context(self.web.connect(is_slow=True))
                peer.setblocking(False)
                unsent[peer] = memoryview(call)
            dealers = [opened.enter_context(self._deaf()) for _ in range(DEAF_CONNECTIONS)]
            reads = dongting.pack_request(1, dongting.GET, [self._large], 0, 60000, None) * 16
            frames = [*self._frames, *[reads] * 40]
            self.random.shuffle(frames)
            for frame in frames:
                with contextlib.suppress(zmq.Again):
                    self.random.choice(dealers).send(frame, copy=False)
                self._push(unsent)
            lib.until(lambda: self._push(unsent) or not unsent, "all is sent", 2 * lib.WAIT_S, 0.02)
            yield

    def _leave_answers_unread(self, opened: contextlib.ExitStack) -> None:
        """This comes first, because a client with too many unread replies gets no long ones."""
        for _ in range(120):  # Without a refusal, these would take 700 MiB.
            peer = opened.enter_context(self.web.connect(is_slow=True))
            peer.sendall(self.web.head("GET", f"/v1/keys/{self._large.replace('.', '/')}?meta"))
            if b" 200 " not in peer.recv(16, socket.MSG_PEEK):
                self.refusals.setdefault("http-answer-bytes", hear(peer))
                return

    def _deaf(self) -> Any:
        dealer = zmq.Context.instance().socket(zmq.DEALER)
        dongting.configure(dealer)
        dealer.rcvhwm, dealer.rcvbuf, dealer.sndhwm, dealer.sndtimeo = 1, 4096, 2, 1000
        dealer.connect(self.endpoint)
        return dealer

    @staticmethod
    def _push(unsent: dict[socket.socket, memoryview]) -> None:
        for peer, rest in list(unsent.items()):
            try:
                unsent[peer] = rest[peer.send(rest) :]
            except BlockingIOError:
                continue
            except ConnectionError:
                unsent[peer] = rest[:0]
            if not unsent[peer]:
                del unsent[peer]
