"""dtctl and HTTP do the same: each case runs through both, and must leave the same state.

To add a case, add a row to CASES. Each front end works in a subtree of its own, for which a row
writes `$`. It is spelled with slashes before a slash, and otherwise with dots.
"""

from __future__ import annotations

import json
import re
import shlex
from typing import Any, NamedTuple

import lib
from lib import Workspace, check, check_equal
from helpers.http_api import PORT, Api

# The outcomes: dtctl's exit code, and the HTTP statuses that mean the same.
DONE = 0, (200, 201, 204)
INVALID = 2, (400,)
MISSING = 3, (404,)
CONFLICT = 4, (409, 412)
FULL = 8, (507,)
ELSE = 10, (200,)


class Case(NamedTuple):
    """`before` has dtctl commands, separated by semicolons. `mark` and `take` among them set `<n>` to
    the present index, or to the token of a job of $.t.q. `stdin` is the JSON that `command` reads.
    """

    before: str
    command: str
    request: str
    body: Any = None
    outcome: tuple[int, tuple[int, ...]] = DONE
    stdin: Any = None


def transaction(before: str, body: Any, outcome: Any = DONE, text: str = "") -> Case:
    """The same JSON through both front ends, or its text form through dtctl."""
    return Case(before, f"txn {text or '-'}", "POST transaction", body, outcome, body)


def verb(name: str, path: str, /, **fields: Any) -> Any:
    return {"verb": name, "path": path, **fields}


def do(name: str, path: str, **fields: Any) -> Any:
    return {"do": name, "path": path, **fields}


KEYS = "put $.a 1; put -p $.d.x 2"
TOPIC = "topic add $.t; publish $.t one; publish $.t two"
QUEUE = f"{TOPIC}; queue add $.t q"
DEAD = f"{QUEUE}; take; reject"
TIMER = "topic add $.t; timer set $.t n --delay 1h v"
TYPED = """apply '{"port": 5432, "name": "7"}' $.s"""
VERSIONS = "mkdir $.s; versions $.s --count 9; put $.s.a 1; mark; put $.s.a 2; put $.s.b 3"
DOCUMENT = {"port": "5432", "on": True, "hosts": ["a", 1.5]}
BINARY = {"base64": "AP8="}
MESSAGES = [{"value": None, "key": "k"}, {"value": BINARY, "headers": [{"name": "h", "value": ""}]}]

# fmt: off
CASES = {
    "put": Case("", "put -p $.d.a 5", "PUT keys/$/d/a", 5),
    "put with a TTL": Case("", "put --ttl 1h $.a 5", "PUT keys/$/a?ttl_ms=3600000", 5),
    "put keeps a TTL": Case("put --ttl 1h $.a 1", "put --keep-ttl $.a 5", "PUT keys/$/a?keep_ttl", 5),
    "put on a directory": Case(KEYS, "put $.d 5", "PUT keys/$/d", 5, CONFLICT),
    "put in another group": Case("mount $.far 2", "put $.far.a 5", "PUT keys/$/far/a", 5),
    "put over a quota": Case(f"{KEYS}; quota set $.d --keys 1", "put $.d.y 5", "PUT keys/$/d/y", 5, FULL),
    "mkdir": Case("", "mkdir $.d", "PUT keys/$/d/"),
    "remove": Case(KEYS, "rm $.a", "DELETE keys/$/a"),
    "remove nothing": Case("", "rm $.a", "DELETE keys/$/a", None, MISSING),
    "remove a full directory": Case(KEYS, "rm $.d", "DELETE keys/$/d", None, CONFLICT),
    "remove a subtree": Case(KEYS, "rm -r -y $.d", "DELETE keys/$/d?recursive"),
    "move a key": Case(KEYS, "mv $.a $.b", "POST keys/$/a", {"do": "move", "to": "$/b"}),
    "move a directory": Case(TYPED, "mv $.s $.n", "POST keys/$/s", {"do": "move", "to": "$/n"}),
    "move a number": Case(TYPED, "mv $.s.port $.s.p", "POST keys/$/s/port", {"do": "move", "to": "$/s/p"}),
    "move onto a key": Case(KEYS, "mv $.a $.d.x", "POST keys/$/a", {"do": "move", "to": "$/d/x"}, CONFLICT),
    "apply": Case(TYPED, "apply - --format json --to $.s --prune", "PUT documents/$/s?prune", DOCUMENT, stdin=DOCUMENT),
    "revert": Case(VERSIONS, "revert $.s <n>", "POST log/$/s", {"do": "revert", "index": "<n>"}),

    "verb: keys": transaction(KEYS, {
        "if": [verb("version", "$.a", relation=">", number=0), verb("value", "$.d", children=True, value="2")],
        "then": [verb("put", "$.n.b", value={"hex": "00ff"}, parents=True), verb("mv", "$.a", to="$.b"),
                 verb("mkdir", "$.e"), verb("incr", "$.b", number=-3), verb("rm", "$.d", recursive=True),
                 verb("put", "$.t", value="", ttl="1h"), verb("renew", "$.t", ttl="2h"), verb("ls", ".")]}),
    "verb: else": transaction(KEYS, {"if": [verb("absent", "$.a")], "else": [verb("rm", "$.a")]}, ELSE),
    "verb: no parents": transaction("", {"then": [verb("put", "$.n.b", value="")]}, (3, (404, 409))),
    "verb: a slash is a letter": transaction("", {"then": [verb("put", "$.a/%62", value="")]}),
    "verb: a number is no value": transaction("", {"then": [verb("put", "$.a", value=5)]}, INVALID),
    "verb: a field of do": transaction("", {"then": [verb("incr", "$.a", by=2)]}, INVALID),
    "verb: remove the root": transaction(KEYS, {"then": [verb("rm", ".", recursive=True)]}, INVALID),
    "verb: remove no path": transaction(KEYS, {"then": [verb("rm", "", recursive=True)]}, INVALID),
    "verb: topics": transaction(f"{QUEUE}; take", {
        "if": [verb("topic-end", "$.t", number=2)],
        "then": [verb("ack", "$.t", consumer="q", token="<n>", number=0), verb("publish", "$.t", messages=MESSAGES),
                 verb("position", "$.t", consumer="c", number=1),
                 verb("timer-set", "$.t", name="n", delay="1h", value="v")]}),
    "verb: a key selects the partition": transaction(
        "topic add $.p --partitions 3", {"then": [verb("publish", "$.p", key="k", value="v")]}),
    "verb: a value as HTTP returns it": transaction("", {"then": [verb("put", "$.a", value={"text": "x"})]}),
    "do: keys select the partition": transaction(
        "topic add $.p --partitions 3", {"then": [do("publish", "$/p", messages=[MESSAGES[0]] * 2)]}),
    "do: keys of several partitions": transaction("topic add $.p --partitions 3", {
        "then": [do("publish", "$/p", messages=[{"key": key, "value": ""} for key in "kab"])]}, CONFLICT),
    "do: a message without a key": transaction(
        "topic add $.p --partitions 1", {"then": [do("publish", "$/p", messages=MESSAGES)]}, CONFLICT),
    "do: an empty else": transaction("", {"then": [do("put", "$/a", value="")], "else": []}),
    "do: no then": transaction(KEYS, {"if": [{"path": "$/a", "exists": False}], "else": [do("delete", "$/a")]}, ELSE),
    "do: only a condition": transaction(KEYS, {"if": [{"path": "$/a", "exists": False}]}, (10, (412,))),
    "do: keys": transaction(KEYS, {
        "if": [{"path": "$/a", "value": "1"}, {"path": "$/z", "exists": False}],
        "then": [do("put", "$/n/%62", value=BINARY), do("increment", "$/m/n", by=-3),
                 do("delete", "$/d", recursive=True), do("delete", "$/z", absent_ok=True),
                 do("put", "$/t", value="", ttl_ms=3600000), do("put", "$/t", value="2", keep_ttl=True)]}),
    "do: else": transaction(KEYS, {
        "if": [{"path": "$/a", "index": 1}], "then": [do("get", "$/a")], "else": [do("delete", "$/a")]}, ELSE),
    "do: a failure undoes all": transaction(KEYS, {"then": [do("delete", "$/a"), do("delete", "$/z")]}, MISSING),
    "do: null is no value": transaction("", {"then": [do("put", "$/a", value=None)]}, INVALID),
    "do: a field of verb": transaction("", {"then": [do("put", "$/a", value="", parents=False)]}, INVALID),
    "do: two groups": transaction(
        "mount $.far 2", {"then": [do("put", "$/a", value=""), do("put", "$/far/a", value="")]}),
    "do: topics": transaction(f"{QUEUE}; take", {"then": [
        do("ack", "$/t/q", token="<n>", offset=0), do("publish", "$/t", messages=MESSAGES),
        do("position", "$/t/c", offset=1), do("timer_set", "$/t/@timers/n", delay_ms=3600000, messages=MESSAGES)]}),
    "do: cancel a timer": transaction(TIMER, {"then": [do("timer_cancel", "$/t/n")]}),
    "both spellings at once": transaction("", {"then": [do("put", "$/a", value=""), verb("mkdir", "$.d")]}, INVALID),
    "text": transaction(
        f"{QUEUE}; take", {"then": [do("ack", "$/t/q", token="<n>", offset=0), do("put", "$/a", value="1", ttl_ms=3600000)]},
        text="'ack --token <n> $.t q 0' 'put --ttl 1h $.a 1'"),

    "add a topic": Case("", "topic add $.d.t --keep 1h", "PUT topics/$/d/t", {"keep_ms": 3600000}),
    "set a topic": Case(TOPIC, "topic set $.t --max-messages 5", "PUT topics/$/t", {"max_messages": 5}),
    "too short a retention": Case(TOPIC, "topic set $.t --keep 5ms", "PUT topics/$/t", {"keep_ms": 5}, INVALID),
    "a source": Case(f"{KEYS}; topic add $.t", "topic set $.t --source $.d", "PUT sources/$/t", {"source": "$/d"}),
    "publish": Case(TOPIC, "publish $.t v -k k", "POST messages/$/t", {"value": "v", "key": "k"}),
    "publish to nothing": Case("", "publish $.t v", "POST messages/$/t", {"value": "v"}, MISSING),
    "trim": Case(TOPIC, "topic trim $.t --before 1", "DELETE messages/$/t?before=1"),
    "a position": Case(TOPIC, "position set $.t c 1", "PUT positions/$/t/c", {"offset": 1}),
    "remove a topic": Case(QUEUE, "topic rm -y $.t", "DELETE topics/$/t"),

    "partitions": Case("", "topic add $.p --partitions 2 --keep 1h", "PUT partitions/$/p?count=2", {"keep_ms": 3600000}),
    "partitions again": Case(
        "topic add $.p --partitions 2", "topic add $.p --partitions 2", "PUT partitions/$/p?count=2", None, CONFLICT),
    "more partitions": Case(
        "topic add $.p --partitions 2", "topic add $.p --partitions 3", "PUT partitions/$/p?count=3", None, CONFLICT),
    "a missing partition": Case(
        "topic add $.p --partitions 2 --groups 2,1; topic rm $.p.1", "topic add $.p --partitions 2",
        "PUT partitions/$/p?count=2"),
    "partitions on a topic": Case(TOPIC, "topic add $.t --partitions 2", "PUT partitions/$/t?count=2", None, CONFLICT),
    "publish by key": Case(
        "topic add $.p --partitions 3 --groups 1,2", "publish $.p v -k k", "POST partitions/$/p", {"value": "v", "key": "k"}),

    "add a queue": Case(TOPIC, "queue add $.t q --from end --lease 1m", "PUT queues/$/t/q", {"from": "end", "lease_ms": 60000}),
    "pause a queue": Case(QUEUE, "queue pause $.t q", "PUT queues/$/t/q", {"paused": True}),
    "seek": Case(QUEUE, "queue seek -y $.t q 1", "POST queues/$/t/q", {"do": "seek", "from": 1}),
    "redrive": Case(DEAD, "queue redrive $.t q --all", "POST queues/$/t/q", {"do": "redrive", "all": True}),
    "discard nothing": Case(DEAD, "queue discard $.t q 1", "POST queues/$/t/q", {"do": "discard", "offset": 1}, MISSING),
    "remove a queue": Case(QUEUE, "queue rm -y $.t q", "DELETE queues/$/t/q"),

    "set a timer": Case(
        TOPIC, "timer set $.t n --delay 1h v", "PUT timers/$/t/n", {"delay_ms": 3600000, "messages": [{"value": "v"}]}),
    "move a timer": Case(TIMER, "timer move $.t n --delay 5h", "PUT timers/$/t/n", {"delay_ms": 5 * 3600000}),
    "cancel a timer": Case(TIMER, "timer cancel $.t n", "DELETE timers/$/t/n"),
    "cancel no timer": Case(TOPIC, "timer cancel $.t n", "DELETE timers/$/t/n", None, MISSING),
}
# fmt: on

# The fields that differ between two subtrees with the same history. The node copies the messages of
# dead letters in the background.
INCIDENTAL = re.compile(r"(.*_)?(index|time_ms|id)|writer|copied_bytes")


class Subtree:
    """Where one front end runs one case."""

    def __init__(self, node: lib.Node, api: Api, root: str) -> None:
        self.node, self.api, self.root, self.number = node, api, root, ""
        api(201, self.fill("PUT keys/$/"))

    def fill(self, text: str) -> str:
        text = text.replace("$/", self.root.replace(".", "/") + "/")
        return text.replace("$", self.root).replace("<n>", self.number)

    def prepare(self, step: str) -> None:
        words = shlex.split(self.fill(step))
        jobs = self.fill("POST jobs/$/t/q")
        if step == "mark":
            self.number = str(self.api(200, self.fill("GET keys/$/s/a?meta"))["index"])
        elif step == "take":
            self.number = self.api(200, jobs, {"do": "take"})["token"]
        elif step == "reject":
            self.api(200, jobs, {"do": "reject", "token": self.number, "offset": 0})
        elif words[0] == "apply":
            self.node.ctl("apply", "-", "--format=json", "--to", words[2], stdin=words[1].encode())
        else:
            self.node.ctl(*words)

    def by_dtctl(self, case: Case) -> None:
        stdin = self.fill(json.dumps(case.stdin)).encode()
        self.node.ctl(*shlex.split(self.fill(case.command)), stdin=stdin, code=case.outcome[0])

    def by_http(self, case: Case) -> None:
        method, path = self.fill(case.request).split()
        body = None if case.body is None else self.fill(json.dumps(case.body)).encode()
        answer = self.api.http.ask(method, f"/v1/{path}", body, self.api.headers)
        check(answer.status in case.outcome[1], f"{path}: {answer.status} {answer.body[:400]!r}")

    def plain(self, value: Any) -> Any:
        """Without incidental fields and the subtree's path, and with the time left in hours."""
        if isinstance(value, list):
            return [self.plain(each) for each in value]
        if isinstance(value, dict):
            return {
                name: round(each / 3_600_000) if name == "left_ms" else self.plain(each)
                for name, each in value.items()
                if not INCIDENTAL.fullmatch(name)
            }
        if not isinstance(value, str):
            return value
        top = self.fill("$/")
        return value.replace(top, "").replace(top.replace("/", "."), "")

    def state(self, directory: str = "$/") -> list[Any]:
        """The keys with their values, types and TTLs, and all that the topics hold."""
        state = []
        for item in self.api(200, self.fill(f"GET keys/{directory}?recursive"))["items"]:
            path, kind = item["path"].rstrip("/"), item["kind"]
            if kind == "mount point":
                item["below"] = self.state(f"{path}/")
                item["topic"] = self.topic(path)
            elif kind == "topic":
                item["topic"] = self.topic(path)
            elif kind == "timer":
                item = self.api(200, f"GET timers/{path}")
            elif kind in ("consumer", "feed source"):
                continue  # Their topic shows them.
            elif not item["path"].endswith("/"):
                item = self.api(200, f"GET keys/{path}?meta")
            item.pop("version", None)  # It counts writes, and one way may take more of them.
            state.append(self.plain(item))
        return state

    def topic(self, path: str) -> Any:
        answer = self.api.http.get(f"/v1/topics/{path}")
        if answer.status == 409:  # An ordinary directory.
            return None
        return [answer.json(), self.api(200, f"GET messages/{path}")["items"]]


def run_case(case: Case, by_dtctl: Subtree, by_http: Subtree) -> None:
    for step in filter(None, case.before.split("; ")):
        by_dtctl.prepare(step)
        by_http.prepare(step)
    before = by_http.state()
    by_dtctl.by_dtctl(case)
    by_http.by_http(case)
    after = by_http.state()
    check_equal(by_dtctl.state(), after, "the state after dtctl, against that after HTTP")
    check_equal(after != before, case.outcome in (DONE, ELSE), f"a change from {before} to {after}")


def test_both_front_ends_leave_the_same_state(workspace: Workspace) -> None:
    node = workspace.node(groups="1,2", console=PORT)
    api = Api(node)
    failures = []
    for number, (name, case) in enumerate(CASES.items()):
        try:
            run_case(case, *(Subtree(node, api, f"{side}.c{number}") for side in ("ctl", "web")))
        except lib.Failure as failure:
            failures.append(f"{name}: {failure}")
    check(not failures, "\n".join(failures))


if __name__ == "__main__":
    lib.main(globals())
