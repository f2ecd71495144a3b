"""The HTTP API. Each request goes to the next node, and none is repeated."""

import contextlib
import http.client
import itertools
import json
import urllib.parse
from typing import Any, Iterator, Optional

import https
import lib
from client import Failed, Refused, Unknown
from client_routes import Routes, change_of
from records import TOP, Change


def _events(stream: Any) -> Iterator[dict[str, str]]:
    fields: dict[str, str] = {}
    for line in stream:
        if line == b"\n":
            yield fields
            fields = {}
        else:
            name, _, value = line.decode().rstrip("\n").partition(": ")
            fields[name] = value


class Http(Routes):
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
                    writes.append(list(map(change_of, json.loads(event["data"])["changes"])))
                if len(writes) == count:
                    break
        return writes, cursor
