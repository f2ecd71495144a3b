"""The simple ZeroMQ interface. A request goes to one node after the other, until it is served."""

import contextlib
import itertools
import json
import time
import urllib.parse
import uuid
from random import Random
from typing import Any, Optional

import lib
import msgpack
from client import TIMEOUT_S, Failed, Refused
from client_routes import Routes, change_of
from helpers.zmq_api import Simple, endpoint
from records import COUNTER, MARKERS, TOP, Change

# The first attempt is impatient, so that a request meets its repetition. The others wait as the
# manual says. Otherwise, the copies of a slow transaction would pile up and delay each other.
FIRST_SILENCE_MS, SILENCE_MS = 2000, 7000


def _as_in_json(value: Any) -> Any:
    if isinstance(value, dict):
        return {name: _as_in_json(each) for name, each in value.items()}
    if isinstance(value, list):
        return list(map(_as_in_json, value))
    return {"text": value.decode()} if isinstance(value, bytes) else value


class Zmq(Routes):
    name = "ZeroMQ"

    def __init__(self, cluster: lib.Cluster, seed: int) -> None:
        self.nodes = [endpoint(node) for node in cluster.nodes.values()]
        self.chance = Random(seed)

    def _reply(self, route: str, body: Any) -> Any:
        path, _, query = route.partition("?")
        options = dict(urllib.parse.parse_qsl(query, keep_blank_values=True))
        wait_ms = int((body or options).get("wait_ms", 0))
        codec = self.chance.choice([json, msgpack])
        nodes = itertools.cycle(self.chance.sample(self.nodes, len(self.nodes)))
        is_doubled = body and "once" in body and self.chance.random() < 0.3
        deadline = time.monotonic() + TIMEOUT_S
        reply, silence_ms = None, FIRST_SILENCE_MS
        while time.monotonic() < deadline:
            with contextlib.ExitStack() as sockets:
                for _ in range(2 if is_doubled else 1):  # Only the last one's reply is read.
                    client = Simple(next(nodes), codec)
                    sockets.enter_context(client.socket)
                    client.send(f"{'POST' if body else 'GET'} {path}", body, **options)
                if client.socket.poll(wait_ms + silence_ms):
                    reply = _as_in_json(codec.loads(client.socket.recv()))
                    if reply["status"] not in (503, 504):
                        return reply
            is_doubled, silence_ms = False, SILENCE_MS
            time.sleep(0.1)
        raise TimeoutError(f"{route}: no node has served it; the last reply was {reply}")

    def _ask(self, route: str, body: Any = None, *refusals: int) -> Any:
        if route == "transaction" and any(each["do"] != "get" for each in body["then"]):
            body = {**body, "once": f"{MARKERS}.{uuid.uuid4()}"}
        reply = self._reply(route, body)
        if reply["status"] >= 300:
            raise (Refused if reply["status"] in refusals else Failed)(f"{route}: {reply}")
        return reply["body"]

    def increment(self) -> None:
        self._ask("transaction", {"then": [{"do": "increment", "path": COUNTER}]})

    def watch(self, cursor: str, count: int) -> tuple[list[list[Change]], Optional[str]]:
        """A reply does not separate its writes, so it is recorded as one."""
        writes: list[list[Change]] = []
        while sum(map(len, writes)) < count:
            query = {"after": cursor, "wait_ms": self.chance.choice([0, 20, 1000])}
            try:
                page = self._ask(f"watch/{TOP}/?{urllib.parse.urlencode(query)}", None, 410)
            except Refused:
                return writes, None
            writes.append(list(map(change_of, page["items"])))
            cursor = page["next"]
        return writes, cursor
