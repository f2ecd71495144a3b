"""The drivers of scripts/bench-features for Python, HTTP, ZeroMQ and dtctl. Each has a method for each work that it offers."""

from __future__ import annotations

import http.client
import itertools
import json
import subprocess
import time
from typing import Any, NamedTuple

import dongting
import msgpack
import zmq
from dongting import If, do
from lib import check, check_equal

TEXT = "v" * 256
VALUE = TEXT.encode()
BATCH = 1000
JOBS = 100


class Task(NamedTuple):
    path: str
    size: int
    past_index: int


class Python:
    def __init__(self, store: dongting.Store) -> None:
        self.store = store
        self.watches: dict[str, Any] = {}
        self.mirrors: dict[str, Any] = {}

    def get(self, task: Task) -> None:
        check_equal(self.store.get(task.path), VALUE)

    def past(self, task: Task) -> None:
        check_equal(self.store.get(task.path, at=task.past_index), VALUE)

    def put(self, task: Task) -> None:
        self.store.put(task.path, VALUE)

    def typed(self, task: Task) -> None:
        self.store.put_typed(task.path, "7", type="number")

    def transaction(self, task: Task) -> None:
        done = self.store.transaction([If.exists(task.path)], [do.increment(task.path, 1)])
        check(done.succeeded, done)

    def lock(self, task: Task) -> None:
        with self.store.lock(task.path) as lock:
            check(lock.held, "it is held")

    def watch(self, task: Task) -> None:
        if task.path not in self.watches:
            self.watches[task.path] = self.store.watch(task.path)
        self.put(task)
        check_equal(next(self.watches[task.path]).value, VALUE)

    def list(self, task: Task) -> None:
        check_equal(sum(node.value == VALUE for node in self.store.list(task.path)), task.size)

    def read(self, task: Task) -> None:
        check_equal(sum(each.value == VALUE for each in self.store.read(task.path)), task.size)

    def publish(self, task: Task) -> None:
        for _ in range(0, task.size, BATCH):
            self.store.publish_many(task.path, [VALUE] * BATCH)

    def jobs(self, task: Task) -> None:
        self.store.publish_many(task.path, [VALUE] * JOBS)
        with self.store.work(task.path, "q") as worker:
            for job in itertools.islice(worker, JOBS):
                check_equal(job.value, VALUE)
                job.ack()

    def mirror(self, task: Task) -> None:
        if task.path not in self.mirrors:
            self.mirrors[task.path] = self.store.mirror(task.path)
        text = f"p{time.monotonic_ns()}"
        self.store.put(f"{task.path}.k0000002", text)
        while self.mirrors[task.path].get("k0000002") != text:
            time.sleep(0)

    def end(self, _task: Task) -> None:
        for mirror in self.mirrors.values():
            mirror.close()


class Http:
    """With Python's standard library, whose time counts too."""

    shown: object = {"text": TEXT}

    def __init__(self, url: str, token: str) -> None:
        self.connection = http.client.HTTPConnection(url.removeprefix("http://"))
        self.headers = {"Content-Type": "application/json"}
        self.headers |= {"Authorization": f"Bearer {token}"} if token else {}
        self.sequence = 0

    def _ask(self, method: str, target: str, body: bytes | None = None) -> bytes:
        self.connection.request(method, f"/v1/{target}", body, self.headers)
        response = self.connection.getresponse()
        text = response.read()
        check(response.status < 300, text)
        return text

    def _json(self, target: str, body: Any = None) -> Any:
        if body is None:
            return json.loads(self._ask("GET", target))
        return json.loads(self._ask("POST", target, json.dumps(body).encode()) or "null")

    def get(self, task: Task) -> None:
        check_equal(self._ask("GET", f"keys/{task.path}"), VALUE)

    def past(self, task: Task) -> None:
        check_equal(self._ask("GET", f"keys/{task.path}?at={task.past_index}"), VALUE)

    def put(self, task: Task) -> None:
        self._ask("PUT", f"keys/{task.path}", VALUE)

    def typed(self, task: Task) -> None:
        self._ask("PUT", f"keys/{task.path}?type=number", b"7")

    def transaction(self, task: Task) -> None:
        then = [{"do": "increment", "path": task.path}]
        self.sequence += 1
        number = f"once=once/bench/{type(self).__name__}&sequence={self.sequence}"
        self._json(
            f"transaction?{number}", {"if": [{"path": task.path, "exists": True}], "then": then}
        )

    def lock(self, task: Task) -> None:
        held = self._json(f"locks/{task.path}", {"do": "acquire", "lease_ms": 15000})
        grant = {name: held[name] for name in ("token", "session")}
        self._json(f"locks/{task.path}", {"do": "release", **grant})

    def list(self, task: Task) -> None:
        count, after = 0, ""
        while after is not None:
            query = "values&limit=1000" + (after and f"&after={after}")
            page = self._json(f"keys/{task.path}/?{query}")
            count += sum(item["value"] == self.shown for item in page["items"])
            after = page["next"]
        check_equal(count, task.size)

    def read(self, task: Task) -> None:
        offset = 0
        while offset < task.size:
            page = self._json(f"messages/{task.path}?limit=1000&from={offset}")
            check(all(item["value"] == self.shown for item in page["items"]), "the values")
            offset = page["next"]

    def publish(self, task: Task) -> None:
        for _ in range(0, task.size, BATCH):
            sent = self._json(f"messages/{task.path}", [{"value": TEXT}] * BATCH)
            check_equal(sent["count"], BATCH)

    def jobs(self, task: Task) -> None:
        self._json(f"messages/{task.path}", [{"value": TEXT}] * JOBS)
        for _ in range(JOBS):
            taken = self._json(f"jobs/{task.path}.q", {"do": "take"})
            (job,) = taken["items"]
            check_equal(job["value"], self.shown)
            ack = {"do": "ack", "token": taken["token"], "offset": job["offset"]}
            self._json(f"jobs/{task.path}.q", ack)


class ZeroMq(Http):
    """The same routes through the simple ZeroMQ interface, in msgpack and without encryption."""

    shown = VALUE

    def __init__(self, endpoint: str) -> None:
        self.socket = zmq.Context.instance().socket(zmq.REQ)
        self.socket.connect(endpoint)
        self.sequence = 0

    def _ask(self, method: str, target: str, body: Any = None) -> Any:
        path, _, query = target.partition("?")
        options = dict(each.partition("=")[::2] for each in query.split("&") if each)
        numbered = {
            name: options.pop(name, None) for name in ("once", "sequence") if "once" in query
        }
        request = {"method": method, "path": path, "options": options, "body": body, **numbered}
        self.socket.send(msgpack.packb(request))
        reply = msgpack.unpackb(self.socket.recv())
        check(reply["status"] < 300, reply)
        return reply["body"]

    def _json(self, target: str, body: Any = None) -> Any:
        return self._ask("GET" if body is None else "POST", target, body)


class Dtctl:
    """Only the works in bulk, because each step starts a process."""

    def __init__(self, command: list[str]) -> None:
        self.command = command

    def _run(self, *words: str, lines: bytes = b"") -> bytes:
        command = [*self.command, *words]
        return subprocess.run(command, input=lines, stdout=subprocess.PIPE, check=True).stdout

    def read(self, task: Task) -> None:
        check_equal(self._run("read", task.path).count(b"\n"), task.size)

    def publish(self, task: Task) -> None:
        self._run("publish", task.path, lines=(VALUE + b"\n") * task.size)

    def list(self, task: Task) -> None:
        check_equal(self._run("ls", "--values", task.path).count(b"\n"), task.size)
