"""The HTTP API. Each request goes to the next node, and none is repeated."""

import contextlib
import http.client
import itertools
import json
import urllib.parse
from typing import Any, Iterator, Optional

import https
import lib
from client import LEASE_MS, Client, Failed, Refused, Unknown, flatten, text_of
from records import FEED, JOBS, LOCK, QUEUE, RESULTS, TOP, Change


def _change(item: dict[str, Any]) -> Change:
    return item["path"].strip("/").replace("/", "."), text_of(item)


def _events(stream: Any) -> Iterator[dict[str, str]]:
    fields: dict[str, str] = {}
    for line in stream:
        if line == b"\n":
            yield fields
            fields = {}
        else:
            name, _, value = line.decode().rstrip("\n").partition(": ")
            fields[name] = value


class Http(Client):
    name = "HTTP"

    def __init__(self, cluster: lib.Cluster) -> None:
        urls = [https.console_url(node) for node in cluster.nodes.values()]
        self.nodes = itertools.cycle([https.Client(url) for url in urls])

    @contextlib.contextmanager
    def _open(self, route: str, body: Any = None, *refusals: int) -> Iterator[Any]:
        method, text = ("POST", json.dumps(body)) if body else ("GET", None)
        node = next(self.nodes)
        try:
            with node.open(method, f"/v1/{route}", text, Content_Type="application/json") as reply:
                if reply.status >= 300:
                    error = json.load(reply)
                    kind = Refused if reply.status in (503, 504, *refusals) else Failed
                    raise (Unknown if error["outcome"] == "unknown" else kind)(f"{route}: {error}")
                yield reply
        except (OSError, http.client.HTTPException) as error:
            raise Unknown(f"{route}: {error!r}") from error

    def _ask(self, route: str, body: Any = None, *refusals: int) -> Any:
        with self._open(route, body, *refusals) as reply:
            return None if reply.status == 204 else json.load(reply)

    def transact(self, gets: list[str], puts: list[str], value: str, is_job: bool) -> list[Any]:
        operations: list[Any] = [{"do": "get", "path": path} for path in gets]
        operations += [{"do": "put", "path": path, "value": value} for path in puts]
        if is_job:
            operations.append({"do": "publish", "path": JOBS, "messages": [{"value": value}]})
        results = self._ask("transaction", {"then": operations})["results"]
        return [text_of(result["item"]) for result in results[: len(gets)]]

    def rename(self, path: str, to: str) -> None:
        self._ask(f"keys/{path}", {"do": "move", "to": to}, 404, 409)

    def listing(self, top: str) -> list[Change]:
        return list(map(_change, self._ask(f"keys/{top}/?recursive&values")["items"]))

    def export(self) -> list[Change]:
        return flatten(self._ask(f"documents/{TOP}"))

    def watch(self, cursor: str, count: int) -> tuple[list[list[Change]], Optional[str]]:
        writes: list[list[Change]] = []
        with self._open(f"watch/{TOP}/?after={urllib.parse.quote(cursor)}") as stream:
            for event in _events(stream):
                cursor = event.get("id", cursor)
                if event.get("event") == "missed":
                    return writes, None
                if event.get("event") == "ended":
                    raise Failed(f"the watch has ended: {event}")
                if event.get("event") == "change":
                    writes.append(list(map(_change, json.loads(event["data"])["changes"])))
                if len(writes) == count:
                    break
        return writes, cursor

    def read_feed(self, offset: int) -> list[Change]:
        items = self._ask(f"messages/{FEED}?from={offset}")["items"]
        return [(text_of(item, "key"), text_of(item)) for item in items]

    @contextlib.contextmanager
    def lock(self) -> Iterator[int]:
        route = f"locks/{LOCK}"
        held = self._ask(route, {"do": "acquire", "lease_ms": LEASE_MS, "wait_ms": LEASE_MS}, 409)
        release = {"do": "release", "token": held["token"], "session": held["session"]}
        try:
            yield int(held["token"])
        finally:
            self._ask(route, release, 409)

    def put_guarded(self, path: str, value: str, token: int) -> None:
        put = {"do": "put", "path": path, "value": value}
        self._ask("transaction", {"if": [{"path": LOCK, "lock": token}], "then": [put]}, 412)

    def work(self) -> bool:
        queue = f"{JOBS}/{QUEUE}"
        taken = self._ask(f"jobs/{queue}", {"do": "take", "wait_ms": 1000})
        for job in taken["items"]:
            ack = {"do": "ack", "path": queue, "token": taken["token"], "offset": job["offset"]}
            count = {"do": "increment", "path": f"{RESULTS}.{text_of(job)}"}
            self._ask("transaction", {"then": [ack, count]}, 409)
        return bool(taken["items"])
