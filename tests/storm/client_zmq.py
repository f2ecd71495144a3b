"""The client of the ZeroMQ guide, taken from its page. It reaches the nodes directly or through a proxy."""

import subprocess
import sys
import threading
import urllib.parse
from random import Random
from typing import Any, Optional

import lib
from client import Failed, Refused
from client_routes import Routes, change_of
from helpers.zmq_api import endpoint
from helpers.zmq_guide import new_client
from records import COUNTER, MARKERS, TOP, Change


class Zmq(Routes):
    name = "ZeroMQ"

    def __init__(self, cluster: lib.Cluster, seed: int) -> None:
        self.nodes = [endpoint(node) for node in cluster.nodes.values()]
        self.chance = Random(seed)
        self.thread = threading.local()
        command = [sys.executable, f"{lib.ROOT}/tests/storm/zmq_proxy.py", str(seed), *self.nodes]
        proxy = subprocess.Popen(command, stdout=subprocess.PIPE, text=True)
        cluster.workspace.processes.append(proxy)
        assert proxy.stdout
        self.proxy = proxy.stdout.readline().strip()

    def _call(self, method: str, route: str, body: Any, *refusals: int) -> Any:
        if not hasattr(self.thread, "guides"):
            ways = self.chance.sample(self.nodes, len(self.nodes)), [self.proxy]
            self.thread.guides = [new_client(nodes, MARKERS) for nodes in ways]
        guide = self.chance.choice(self.thread.guides)
        path, _, query = route.partition("?")
        options = {
            name: int(value) if value.isdigit() else value or True
            for name, value in urllib.parse.parse_qsl(query, keep_blank_values=True)
        }
        try:
            return guide.call(method, path, body, **options)
        except guide.Refused as refusal:
            kind = Refused if refusal.status in refusals else Failed
            raise kind(f"{route}: {refusal}") from refusal

    def _ask(self, route: str, body: Any = None, *refusals: int) -> Any:
        return self._call("POST" if body else "GET", route, body, *refusals)

    def transact(self, gets: list[str], puts: list[str], value: str, is_job: bool) -> list[Any]:
        if gets or len(puts) > 1 or is_job:
            return super().transact(gets, puts, value, is_job)
        self._call("PUT", f"keys/{puts[0]}", value)
        return []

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
