"""The modest team: python -m greedy.modest ENDPOINT KEY URL TOKEN

It is a process of its own, so that the greedy team's Python code does not delay it. It never repeats a
request. For each line on its input, it prints its longest waits since the last line, as JSON.
"""

from __future__ import annotations

import contextlib
import itertools
import json
import select
import sys
import time
from collections.abc import Iterator
from typing import Any

import dongting_client as dongting
import https
import lib
from lib import check, check_equal

from greedy.scene import FEED_SETTINGS, Connection

HOME = "teams.modest"
LEASE_MS = 60000


class ModestTeam:
    """A team that creates all its objects again in each round, so it needs space in every pool."""

    def __init__(self, endpoint: str, key: str, url: str, token: str) -> None:
        dongting.use_key(key)
        self.endpoint, self.web = endpoint, https.Client(url, token)
        self.waits_ms: dict[str, float] = {}
        self.requests = 0

    @contextlib.contextmanager
    def _timed(self, what: str) -> Iterator[None]:
        start = time.monotonic()
        try:
            yield
        except Exception as error:
            raise lib.Failure(f"the modest team's {what} failed: {error!r}") from error
        self.requests += 1
        self.waits_ms[what] = max(self.waits_ms.get(what, 0), (time.monotonic() - start) * 1000)

    def _must(self, name: str, *body: Any, session: int = 0) -> Any:
        with self._timed(name):
            return self.port.must(name, *body, session=session).body

    def _http(self, method: str, url: str, body: bytes | None = None) -> bytes:
        with self._timed(f"HTTP {method}"):
            reply = self.web.ask(method, url, body)
            check(reply.status < 300, reply.body)
        return reply.body

    def round(self, number: int) -> None:
        self.port = Connection(self.endpoint, timeout=lib.WAIT_S)
        with contextlib.closing(self.port):
            directory, value = f"{HOME}.d{number}", b"%d" % number * 500
            self._must("mkdir", directory)
            self._keys(directory, value)
            self._sessions(directory, number)
            self._jobs(directory, value)
            self._must("remove", directory, dongting.RECURSIVE)

    def _keys(self, directory: str, value: bytes) -> None:
        key = f"{directory}.key"
        url = key.replace(".", "/")
        self._must("versions_set", directory, 10, 0)
        self._must("track", directory)
        with self._timed("watch"):
            opening = self.port.post("watch_open", None)
            stream = dongting.checked(self.port.wait(opening), (0,)).body[1]
        check_equal(self._must("watch_add", stream, [[1, key]]), [[1, 0]], "the modest watch")
        with self._timed("HTTP watch"):
            events = self.web.open("GET", f"/v1/watch/{url}")
            check(events.status == 200, events.status == 200 or events.read())
            check_equal(https.next_event(events)[0], "ready")
        with events:
            self.port.expect(opening)
            self._must("put", key, value)
            with self._timed("watch event"):
                while not (items := dongting.checked(self.port.wait(opening), (0,)).body[2]):
                    self.port.expect(opening)
                check_equal(items[0][4][1], value)
            with self._timed("HTTP event"):
                while https.next_event(events)[0] != "change":
                    pass
        self._must("watch_remove", stream, None)
        check_equal(self._must("get", key)[1], value)
        self._http("PUT", f"/v1/keys/{url}", value * 10)
        check_equal(self._http("GET", f"/v1/keys/{url}"), value * 10)
        check(self._must("versions_log", directory)[0], "the modest team has versions")
        self._must("track", directory, 1)
        self._must("versions_set", directory, 0, 0)

    def _sessions(self, directory: str, number: int) -> None:
        session, lock = self._must("session_open", LEASE_MS)[0], f"{directory}.lock"
        token = self._must("lock", lock, 0, 0, LEASE_MS, session=session)[0]
        self._must("lock_renew", lock, token, session=session)
        self._must("unlock", lock, token, session=session)
        lease = self._must("session_open_as", 2**63 + 2**50 + number, LEASE_MS, True)[0]
        self._must("put_attached", f"{directory}.leased", b"", lease)
        for each in session, lease:
            self._must("session_keepalive", each)
            self._must("session_close", each)

    def _jobs(self, directory: str, value: bytes) -> None:
        topic, queue, feed = f"{directory}.t", f"{directory}.t.q", f"{directory}.feed"
        for path in topic, feed:
            self._must("topic_set", path, 0, FEED_SETTINGS)
        self._must("topic_source", feed, f"{directory}.key")
        self._must("queue_set", queue, 0, [LEASE_MS])
        self._must("topic_read", topic, 0, 0, 1, 1, 1)  # It waits for 1 ms.
        self._must("publish", topic, [[value]])
        token = self._must("take", queue, 1)[1]
        check_equal(self._must("take_read", queue, token)[4][0][1][0], value)
        self._must("take_extend", queue, token)
        self._must("settle", queue, token, 0, 0)
        for path in topic, feed:
            self._must("topic_remove", path)


def main() -> None:
    team = ModestTeam(*sys.argv[1:])
    for number in itertools.count():
        team.round(number)
        if select.select([sys.stdin], [], [], 0.1)[0]:
            if not sys.stdin.readline():
                return
            print(json.dumps({"requests": team.requests, "waits_ms": team.waits_ms}), flush=True)
            team.requests, team.waits_ms = 0, {}


if __name__ == "__main__":
    main()
