"""The routes that HTTP and the simple ZeroMQ interface share."""

import contextlib
from abc import abstractmethod
from typing import Any, Iterator

from client import LEASE_MS, Client, flatten, text_of
from records import FEED, JOBS, LOCK, QUEUE, RESULTS, TOP, Change


def change_of(item: dict[str, Any]) -> Change:
    return item["path"].strip("/").replace("/", "."), text_of(item)


class Routes(Client):
    @abstractmethod
    def _ask(self, route: str, body: Any = None, *refusals: int) -> Any:
        """A GET, or a POST if there is a body. `refusals` are the statuses of a lost race."""

    def transact(self, gets: list[str], puts: list[str], value: str, is_job: bool) -> list[Any]:
        operations: list[Any] = [{"do": "get", "path": path} for path in gets]
        operations += [{"do": "put", "path": path, "value": value} for path in puts]
        if is_job:
            operations.append({"do": "publish", "path": JOBS, "messages": [{"value": value}]})
        reply = self._ask("transaction", {"then": operations})
        results = [] if reply.get("repeated") else reply["results"]
        return [text_of(result["item"]) for result in results[: len(gets)]]

    def rename(self, path: str, to: str) -> None:
        self._ask(f"keys/{path}", {"do": "move", "to": to}, 404, 409)

    def listing(self, top: str) -> list[Change]:
        return list(map(change_of, self._ask(f"keys/{top}/?recursive&values")["items"]))

    def export(self) -> list[Change]:
        return flatten(self._ask(f"documents/{TOP}"))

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
