"""A client library, through its runner of tests/clients."""

import contextlib
import itertools
from typing import Any, Iterator, Optional

import lib
from client import LEASE_MS, TIMEOUT_S, Client, Failed, Refused, Unknown
from names import Names
from records import FEED, JOBS, LOCK, MISSING, QUEUE, RESULTS, TOP, Change, State, state_after
from suite import ANSWER_S, Runner

# The wait for the lock and its lease are shorter than some outages.
UNAVAILABLE = ["TIMEOUT", "NOT_READY", "NOT_LEADER", "STOPPING", "BUSY", "MOVED"]


def _change(item: list[Any]) -> Change:
    return item[1], item[2] if item[0] == "put" else None


class Library(Client):
    def __init__(self, cluster: lib.Cluster, name: str, command: list[str]) -> None:
        self.name = name
        self.runner = Runner(command, Names(cluster.workspace))
        self.watch_numbers = itertools.count()
        cluster.workspace.processes.append(self.runner.process)
        limits = dict.fromkeys(["timeout_ms", "session_ttl_ms"], 1000 * TIMEOUT_S)
        self.do("open", endpoints=cluster.endpoints.split(","), **limits)

    def do(self, verb: str, *refusals: str, **arguments: Any) -> Any:
        """A library outlasts every fault, so only the codes in `refusals` are expected."""
        answer = self.runner.ask({"do": verb, "client": "a", **arguments}).result(ANSWER_S)
        if code := answer.get("fails"):
            kind = Unknown if code == "OUTCOME_UNKNOWN" else Refused if code in refusals else Failed
            raise kind(f"{verb}: {code}: {answer.get('says')}")
        return answer["gives"]

    def _run(self, operations: list[list[str]], *refusals: str) -> list[Any]:
        return self.do("transaction", *refusals, **{"if": [], "then": operations})["results"]

    def transact(self, gets: list[str], puts: list[str], value: str, is_job: bool) -> list[Any]:
        operations = [["get", path] for path in gets] + [["put", path, value] for path in puts]
        if is_job:
            operations.append(["publish", JOBS, value])
        if puts and MISSING in gets and self.name.startswith("Python"):
            operations.append(["node", MISSING])
        return self._run(operations)[: len(gets)]

    def get_many(self, paths: list[str]) -> list[Any]:
        if len(paths) == 1:
            return [self.do("get", path=paths[0])["value"]]
        return self.do("batch_get", paths=paths)["values"]

    def rename(self, path: str, to: str) -> None:
        self.do("move", "NOT_FOUND", "VALUE_EXISTS", path=path, to=to)

    def listing(self, top: str) -> list[Change]:
        found = self.do("list", path=top, recursive=True)
        return [(f"{top}.{name}", value) for name, value in zip(found["names"], found["values"])]

    @contextlib.contextmanager
    def _watching(self, **options: Any) -> Iterator[str]:
        name = str(next(self.watch_numbers))
        self.do("watch", path=TOP, name=name, **options)
        yield name
        self.do("unwatch", name=name)

    def _next(self, name: str) -> list[Any]:
        return self.do("changes", name=name, count=1)["changes"][0]

    def initial_state(self) -> tuple[str, State]:
        """The cursor after a watch's initial state, and that state."""
        state: State = {}
        with self._watching(initial=True) as name:
            while (item := self._next(name)) != ["complete"]:
                state = {} if item == ["gap"] else state_after(state, [_change(item)])
            return self.do("cursor", name=name)["cursor"], state

    def watch(self, cursor: str, count: int) -> tuple[list[list[Change]], Optional[str]]:
        writes: list[list[Change]] = []
        with self._watching(cursor=cursor, by_write=True) as name:
            while len(writes) < count:
                if (items := self._next(name)) == ["gap"]:
                    return writes, None
                writes.append(list(map(_change, items)))
            return writes, self.do("cursor", name=name)["cursor"]

    def read_feed(self, offset: int) -> list[Change]:
        messages = self.do("read", path=FEED, start=offset, follow=False)["messages"]
        return [(key, value) for value, key, _ in messages]

    @contextlib.contextmanager
    def lock(self) -> Iterator[int]:
        times = {"wait_ms": LEASE_MS, "lease_ms": LEASE_MS}
        token = self.do("lock", "LOCK_BY_OTHER", *UNAVAILABLE, path=LOCK, **times)["token"]
        try:
            yield int(token)
        finally:
            self.do("unlock", "FENCED", *UNAVAILABLE, path=LOCK)

    def put_guarded(self, path: str, value: str, token: int) -> None:
        self.do("put", "FENCED", path=path, value=value, guard=[LOCK, str(token)])

    def work(self) -> bool:
        try:
            job = self.do("job", path=JOBS, consumer=QUEUE, batch=1, drain=True).get("message")
            if job:
                self._run([["ack"], ["increment", f"{RESULTS}.{job}", "1"]], "NOT_HELD")
            return bool(job)
        finally:
            self.do("stop_work")
