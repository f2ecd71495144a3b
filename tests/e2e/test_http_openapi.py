"""The OpenAPI description (dtkv/server/console/page/openapi.yaml) agrees with the server.

If you add a route, a parameter or a field, describe it there and use it in one of the tours below.
"""

from __future__ import annotations

import copy
import re
from pathlib import Path
from typing import Any

import yaml

import lib
from lib import Workspace, check, check_equal, until
from openapi import Client, Description
from helpers.console import Http
from helpers.http_api import HOUR_MS, PORT

CONSOLE = Path(lib.ROOT, "dtkv/server/console")
SOURCE = (CONSOLE / "page/openapi.yaml").read_bytes()
DOCUMENT = yaml.load(SOURCE, yaml.CSafeLoader)

IF_NEW = {"If-None-Match": "*"}
IF_EXISTS = {"If-Match": "*"}
IF_CHANGED = {"If-None-Match": '"1"'}
STALE = {"stale": True, "max_age_ms": HOUR_MS}
TEXT = {"text": "v"}
MESSAGES = [
    {"value": TEXT, "key": TEXT, "headers": [{"name": TEXT, "value": None}]},
    {"value": {"base64": "/wD+"}},
    {"value": None},
]
LATER = {"delay_ms": HOUR_MS, "messages": MESSAGES}


def connect(node: lib.Node, document: Any = DOCUMENT) -> Client:
    return Client(Description(document), Http(node))


def tour_keys(call: Client, _node: lib.Node) -> None:
    call("createDirectory", 201, path="app.db", **IF_NEW)
    call("createDirectory", 204, path="app.db", **IF_EXISTS)
    call("putKey", 201, b"\xff", path="app.db.url", **IF_NEW)
    check_equal(call("getKey", 200, path="app.db.url", **IF_EXISTS), b"\xff")
    first = call("getKey", 200, path="app.db.url", meta=True)["index"]
    call("putKey", 204, b"two", path="app.db.url", keep_ttl=False, **{"If-Match": call.etag})
    call("getKey", 304, path="app.db.url", **{"If-None-Match": call.etag})
    check_equal(call("getKey", 200, path="app.db.url"), b"two")
    check_equal(call("getKey", 200, path="app.db.url", at=first), b"\xff")
    call("getKey", 307, path="app.db")
    call("getKey", 404, path="missing")
    call("putKey", 412, b"", path="app.db.url", **IF_NEW)
    for name, place in ("listDirectory", {"path": "app"}), ("listRoot", {}):
        check(call(name, 200, **place, recursive=True, values=True, after="a")["items"], name)
        check(call(name, 200, **place, names=True, limit=1)["items"], name)
        check(call(name, 200, **place, match="url")["items"], name)
        check(call(name, 200, **place, find="url")["items"], name)
        check(call(name, 200, **place, numeric=True, packed=False)["items"], name)
        check(call(name, 200, **place, count=True)["count"], name)
        check_equal(call(name, 200, **place, types=True)["types"]["parts"], 0)
    call("deleteKey", 204, path="app.db", recursive=True, **IF_EXISTS, **IF_CHANGED)
    check_equal(len(call("getHistory", 200, path="app.db.url", limit=9)["items"]), 3)


def tour_key_actions(call: Client, _node: lib.Node) -> None:
    call("putKey", 201, b"v", path="cache.a", ttl_ms=HOUR_MS)
    call("getKey", 200, path="cache.a", meta=True, **STALE)
    call("listDirectory", 200, path="cache", **STALE)
    call("listRoot", 200, **STALE)
    for action in (
        {"do": "renew"},
        {"do": "renew", "ttl_ms": 2 * HOUR_MS},
        {"do": "set_ttl", "ttl_ms": None},
        {"do": "copy", "to": "cache/b"},
        {"do": "move", "to": "cache/c"},
    ):
        call("changeKey", 200, action, path="cache.a", **IF_EXISTS, **IF_CHANGED)


def tour_numbered(call: Client, _node: lib.Node) -> None:
    call("putTopic", 201, topic="numbered.t")
    requests = (
        ("putKey", 201, b"v", {"path": "numbered.k"}),
        ("deleteKey", 204, None, {"path": "numbered.k"}),
        ("commitTransaction", 200, {"then": [{"do": "increment", "path": "numbered/n"}]}, {}),
        ("publish", 201, MESSAGES, {"topic": "numbered.t"}),
        ("work", 200, {"do": "take"}, {"topic": "numbered.t", "name": "q"}),
        ("useLock", 200, {"do": "acquire", "lease_ms": HOUR_MS}, {"path": "numbered.l"}),
    )
    for number, (*request, place) in enumerate(requests, 1):
        call(*request, **place, once="numbered.once", sequence=number, once_ttl_ms=HOUR_MS)


def tour_documents(call: Client, node: lib.Node) -> None:
    call("applyDocument", 200, {"db": {"port": 1}, "old": True}, path="config", **IF_NEW)
    node.ctl("versions", "config", "--count", "9")
    for name in DOCUMENT["components"]["schemas"]["Format"]["enum"]:
        call("getDocument", 200, path="config.db", format=name, no_types=True, **IF_EXISTS)
    call("getDocument", 304, path="config.db", **{"If-None-Match": call.etag})
    call("getDocument", 200, path="config", profile="prod", **STALE)
    options = {"format": "env", "expand": True, "profile": "prod", "dry_run": True}
    call("applyDocument", 200, b"A=1\nA=2", path="config", last_wins=True, **options)
    text = b"db: {port: 2}\nnew: x\n"
    how = {"path": "config", "format": "yaml", "prune": True, "allow_empty": False, "root": False}
    token = call("applyDocument", 200, text, **how, dry_run=True)["token"]
    index = call("applyDocument", 200, text, **how, expect=token, message="m", **IF_EXISTS)["index"]
    call("applyDocument", 400, b"a: [", **how)
    check(call("getLog", 200, path="config", limit=5, before=index + 1)["items"], "a write is kept")
    check(call("getLog", 200, path="config", since="1h ago", until=str(index))["items"], "a past")
    call("getLog", 200, path="config", reach=True)
    call("getDocument", 200, path="config", at=index)
    call("listDirectory", 200, path="config", at="0s ago")
    call("listRoot", 200, at=index)
    undo = {"do": "undo", "index": index, "message": "m"}
    token = call("revert", 200, {**undo, "dry_run": True}, path="config")["token"]
    call("revert", 412, {**undo, "expect": "0" * 16}, path="config")
    call("revert", 200, {**undo, "expect": token}, path="config")
    call(
        "revert", 200, {"do": "revert", "index": index, "dry_run": True}, path="config", root=False
    )
    for source in "{}", "{":
        call("checkDocument", 200, {"format": "json", "text": source})
    check_equal(call("checkDocument", 200, {"format": "boolean", "text": "Off"})["stored"], "false")
    call("putKey", 201, b"1", path="config.pin", type="number", secret=True)
    call("changeKey", 200, {"do": "set_secret", "secret": True}, path="config.db")
    for reveal in False, True:
        how = {"path": "config", "reveal": reveal}
        call("applyDocument", 200, {"pin": 2, "db": {}}, **how, keep_order=True, dry_run=True)
        call("getLog", 200, **how)
        call("getHistory", 200, path="config.pin", reveal=reveal)
        call("getKey", 200, path="config.pin", meta=True, reveal=reveal)
        call("listDirectory", 200, **how, match="pin", values=True)
        call("listRoot", 200, reveal=reveal)


def tour_watches(call: Client, _node: lib.Node) -> None:
    call("putKey", 201, b"0", path="watched")
    for name, place in ("watch", {"path": "watched"}), ("watchRoot", {}):
        start = call.events(name, "end", **place, initial=True, depth="children", names=True)
        call("putKey", 204, b"1", path="watched")
        call.events(name, "change", **place, after=start, previous=True)
        call.events(name, "change", **place, **{"Last-Event-ID": start})
        page = call(name, 200, **place, after=start, wait_ms=0)
        check(page["items"], "a long poll")
        call(name, 200, **place, after=page["next"], cluster=page["cluster"], wait_ms=0)


def tour_locks(call: Client, _node: lib.Node) -> None:
    acquire = {"do": "acquire", "lease_ms": HOUR_MS, "wait_ms": 1, "value": TEXT}
    grant = call("useLock", 200, {**acquire, "shared": True}, path="app.leader")
    call("useLock", 200, {**acquire, "permits": 2}, path="app.pool")
    session = grant["session"]
    check(call("listLocks", 200, path="app", limit=5, after="a")["items"], "the lock is listed")
    for name, place in ("listLocks", {"path": "app"}), ("listAllLocks", {}):
        check_equal(call(name, 200, **place, partial=True)["left_out"], [])
    check(call("listAllLocks", 200, limit=5, after="a")["items"], "the lock is listed")
    check(call("listSessions", 200, group=1, limit=5, after="0")["items"], "a session is listed")
    check(call("getSession", 200, session=session, group=1)["keys"], "the session owns a key")
    check(
        call("getSession", 200, session=session, path="app", visible=True)["visible"], "it exists"
    )
    call("listDirectory", 200, path="app", recursive=True)
    holds = [{"path": "app/leader", "lock": grant["token"]}]
    call("commitTransaction", 200, {"if": holds, "then": [{"do": "get", "path": "app"}]})
    held = {"session": session, "token": grant["token"]}
    call("useLock", 200, {"do": "renew", **held}, path="app.leader")
    call("useLock", 409, acquire, path="app.leader")
    call("useLock", 204, {"do": "release", **held}, path="app.leader")
    call("useLock", 409, {"do": "renew", **held}, path="app.leader")
    session = call("openSession", 201, {"do": "open", "ttl_ms": HOUR_MS})["session"]
    call("renewSession", 200, {"do": "renew"}, session=session)
    call("putKey", 201, b"up", path="app.alive", session=session)
    put = {"do": "put", "path": "app/too", "value": TEXT, "session": session}
    call("commitTransaction", 200, {"then": [put]})
    call("useLock", 200, acquire, path="app.leader")
    call("useLock", 409, {"do": "acquire", "session": session, "wait_ms": 1}, path="app.leader")
    call("useLock", 204, {"do": "withdraw", "session": session}, path="app.leader")
    call("closeSession", 204, session=session)


def tour_topics(call: Client, _node: lib.Node) -> None:
    topic = {"topic": "jobs.mail"}
    call("putTopic", 201, **topic, **IF_NEW)
    limits = {"keep_ms": HOUR_MS, "max_bytes": None, "max_messages": 100}
    flags = {"until_consumed": False, "refuse_when_full": False}
    call("putTopic", 204, {**limits, **flags}, **topic, **IF_EXISTS)
    same = {**topic, "topic_id": call("getTopic", 200, **topic)["topic_id"]}
    call("publish", 201, MESSAGES, **topic)
    call("setPosition", 204, {"offset": 1}, **same, name="reader")
    start: Any
    for start in {"from": "first"}, {"last": 2}, {"time_ms": 1}, {"consumer": "reader"}:
        check(
            call("readMessages", 200, **same, **start, limit=5, wait_ms=1, packed=False)["items"],
            str(start),
        )
    check(
        call("listTopics", 200, path="jobs", limit=5, after="a", past=True)["items"],
        "a topic is listed",
    )
    check(call("listAllTopics", 200, limit=5, after="a", past=True)["items"], "a topic is listed")
    call("trimTopic", 200, **same, before=1)
    call("readMessages", 410, **topic, **{"from": "0"})
    call("deletePosition", 204, **same, name="reader")
    call("setSource", 200, {"source": "app/db"}, **topic)
    call("getTopic", 200, **topic, past=True)
    call("deleteSource", 200, **topic)
    call("deleteTopic", 204, **same)
    call("createPartitions", 201, limits, topic="events", count=2)
    call("getPartitions", 200, topic="events", key="k")
    call("publishByKey", 201, MESSAGES[:1], topic="events")


def tour_publishing(call: Client, _node: lib.Node) -> None:
    topic = {"topic": "jobs.later"}
    named = {**topic, "name": "one"}
    call("putTopic", 201, **topic)
    call("publishLater", 201, LATER, **topic)
    call("setTimer", 201, LATER, **named, **IF_NEW)
    due_ms = call("getTimer", 200, **named, **{"from": 0})["modify_time_ms"] + HOUR_MS
    call("setTimer", 204, {"at_ms": due_ms}, **named)
    check(call("listTimers", 200, **topic, limit=1, after="a")["items"], "a timer is listed")
    epoch = call("useProducer", 200, {"do": "open"}, **named)["epoch"]
    batch = {"do": "publish", "epoch": epoch, "messages": MESSAGES, "checkpoint": TEXT}
    for status, sequence in (201, 0), (409, 0), (409, 9):
        call("useProducer", status, {**batch, "sequence": sequence}, **named)
    check(call("listProducers", 200, **topic, limit=1, after="a")["items"], "a producer is listed")
    call("listRoot", 200, recursive=True, values=True)
    call("cancelTimer", 204, **named)
    call("deleteProducer", 204, **named)


def tour_queues(call: Client, _node: lib.Node) -> None:
    queue = {"topic": "jobs.resize", "name": "workers"}
    call("putTopic", 201, topic="jobs.resize")
    call("publish", 201, MESSAGES * 2, topic="jobs.resize")
    call("putQueue", 201, {"from": "first"}, **queue, **IF_NEW)
    described = call("getQueue", 200, **queue, past=True)["queue"]
    call("putQueue", 204, described["settings"], **queue, **IF_EXISTS)
    call("putQueue", 204, described["settings"], **queue, declare=True)
    take = {"count": 6, "wait_ms": 1, "lease_ms": HOUR_MS, "queue_id": described["queue_id"]}
    token = call("work", 200, {"do": "take", **take}, **queue)["token"]
    for action in (
        {"do": "extend", "lease_ms": HOUR_MS},
        {"do": "ack", "offset": 0},
        {"do": "fail", "offset": 1, "delay_ms": HOUR_MS, "reason": "busy"},
        {"do": "reject", "offset": 2, "count": 2},
        {"do": "release", "offset": 4},
    ):
        call("work", 200, {**action, "token": token}, **queue)
    jobs = call("listJobs", 200, **queue, state="held,delayed,dead", limit=9, **{"from": 0})
    check_equal(len(jobs["items"]), 4)
    call("listJobs", 200, **queue, message=2)
    call("work", 200, {"do": "end", "token": token}, **queue)
    call("manageQueue", 200, {"do": "redrive", "offset": 2, "count": 1}, **queue)
    call("manageQueue", 200, {"do": "cancel", "offset": 1}, **queue)
    call("manageQueue", 200, {"do": "discard", "all": True}, **queue)
    call("manageQueue", 204, {"do": "seek", "from": 6}, **queue)
    check_equal(call("work", 200, {"do": "take"}, **queue)["token"], None)
    call("deleteQueue", 204, **queue, queue_id=described["queue_id"])


def tour_transactions(call: Client, _node: lib.Node) -> None:
    call("putTopic", 201, topic="t")
    call("publish", 201, MESSAGES, topic="t")
    token = call("work", 200, {"do": "take", "lease_ms": HOUR_MS}, topic="t", name="q")["token"]
    operations = [
        {"do": "ack", "path": "t/q", "token": token, "offset": 0, "count": 1},
        {"do": "put", "path": "txn/a", "value": TEXT, "keep_ttl": False},
        {"do": "increment", "path": "txn/n"},
        {"do": "increment", "path": "txn/n", "by": -(2**60)},
        {"do": "put", "path": "txn/t", "value": TEXT, "ttl_ms": HOUR_MS},
        {"do": "renew", "path": "txn/t", "ttl_ms": HOUR_MS},
        {"do": "get", "path": "txn/a"},
        {"do": "get", "path": "txn/missing"},
        {"do": "list", "path": "txn", "recursive": True},
        {"do": "delete", "path": "txn", "recursive": True, "absent_ok": True},
        {"do": "position", "path": "t/c", "offset": 1},
        {"do": "publish", "path": "t", "messages": MESSAGES},
        {"do": "publish_later", "path": "t", **LATER},
        {"do": "timer_set", "path": "t/@timers/a", "keep_existing": True, **LATER},
        {"do": "timer_cancel", "path": "t/@timers/a"},
    ]
    described = DOCUMENT["components"]["schemas"]["Operation"]["properties"]["do"]["enum"]
    check_equal({each["do"] for each in operations}, set(described), "the actions")
    conditions = [{"path": "txn", "exists": False}, {"path": "t", "end": 3}]
    call("commitTransaction", 200, {"if": conditions, "then": operations})
    call("commitTransaction", 409, {"then": operations})
    both = {"if": conditions, "then": operations, "else": operations}
    check_equal(call("commitTransaction", 409, both)["branch"], "else")
    call("commitTransaction", 200, {**both, "else": operations[1:2]})
    once = {"once": "once/1", "once_ttl_ms": HOUR_MS, "then": [{"do": "increment", "path": "sum"}]}
    for repeated in None, True:
        check_equal(call("commitTransaction", 200, once).get("repeated"), repeated)
    for false in {"index": 1}, {"value": TEXT}, {"position": 2}:
        call("commitTransaction", 412, {"if": [{"path": "t/c", **false}], "then": operations[1:]})


def tour_cluster(call: Client, node: lib.Node) -> None:
    node.ctl("quota", "set", "app", "--keys", "100", "--disk", "1GiB")
    for name, place in ("listQuotas", {"path": "app"}), ("listAllQuotas", {}):
        check(call(name, 200, **place, limit=5, after="a", near=False)["items"], name)
    check(call("listSlowRequests", 200, limit=20)["items"], "a slow request is listed")
    check_equal({"path" in row for row in call("getUsage", 200)["items"]}, {False})
    check("app" in {row["path"] for row in call("getUsage", 200, quotas=True)["items"]}, "a quota")
    call("getOverview", 200, limit=5, offset=0)
    until(lambda: any(each["latency"] for each in call("getFigures", 200)["nodes"]), "figures")
    call("getFigures", 200, past=True)
    check_equal(call("getSelf", 200)["read"], [""])
    check_equal(call("getSelf", 200, write=True)["write"], [""])
    leader = call("getCluster", 200, group=1)["groups"][0]["leader"]
    other = leader % 3 + 1
    call("transferLeader", 200, {"group": 1, "node": other, "dry_run": True})
    new = {"peer": "tcp://127.0.0.1:1", "service": "tcp://127.0.0.1:2"}
    for change in (
        {"do": "add", "node": 4, **new},
        {"do": "observe", "node": 4, **new},
        {"do": "replace", "node": other, "by": 4, **new},
        {"do": "promote", "node": other},
        {"do": "demote", "node": other},
        {"do": "remove", "node": other},
    ):
        call("changeMembers", 200, {**change, "group": 1, "force": True, "dry_run": True})


def test_the_node_serves_the_description(workspace: Workspace) -> None:
    answer = Http(workspace.node(console=PORT)).get("/openapi.yaml")
    check_equal((answer.status, answer.headers.get_content_type()), (200, "application/yaml"))
    check(answer.body == SOURCE, "the node serves the file as it is")


def test_the_routes_in_the_source_are_the_described_ones(_workspace: Workspace) -> None:
    table = (CONSOLE / "api/console_routes.c").read_text()
    rows = table.split("console_routes[] = {")[1].split("{0},")[0]
    routes = set(re.findall(r'\{"([A-Z]+)",\s*"([^"]+?)/?",[^{}]*\s(?:PORT|WAIT|WATCH)\}', rows))
    check_equal(len(routes), rows.count("{"), "rows that are distinct and name their pools")
    check_equal(routes ^ Description(DOCUMENT).routes(), set(), "routes on one side only")


def test_the_index_in_the_manual_has_the_described_routes(_workspace: Workspace) -> None:
    manual = Path(lib.ROOT, "docs/reference/HTTP.md").read_text(encoding="utf-8")
    index = manual.split("\n## Routes\n")[1].split("\n## ")[0]
    listed = {
        (method, path)
        for paths, methods in re.findall(r"^\| (`/.*?) \| (.*?) \|", index, re.M)
        for path in re.findall(r"`(.*?)`", paths)
        for method in methods.split(", ")
    }
    described = {
        (method.upper(), path)
        for path, methods in DOCUMENT["paths"].items()
        for method in methods
        if method != "parameters"
    }
    check_equal(listed ^ described, set(), "routes on one side only")


def test_the_parameters_in_the_source_are_described(_workspace: Workspace) -> None:
    source = "".join(path.read_text() for path in CONSOLE.rglob("*.c"))
    read = set(re.findall(r'console_call_\w+ \([\w>.-]+,\s*"(\w+)"', source))
    check("wait_ms" in read, "the search finds the parameters")
    operations = Description(DOCUMENT).operations.values()
    described = {name for each in operations for name in each["parameters"]}
    check_equal(read - described, set(), "parameters that are not described")


def test_everything_that_is_described_works(workspace: Workspace) -> None:
    cluster = lib.Cluster(workspace, console=PORT, election_time="5s").start()
    node = cluster.nodes[cluster.leader()]
    call = connect(node)
    for name, tour in globals().items():
        if name.startswith("tour_"):
            tour(call, node)
    unused = call.description.promises() - call.used
    check_equal(sorted(unused), [], "described, but not used with success")


def test_a_path_parameter_has_dots_between_its_names(workspace: Workspace) -> None:
    node = workspace.node(console=PORT)
    call = connect(node)
    paths = ["etc.100%25", "etc.a b+c", "etc.a/b", "etc.nginx%2Econf", "etc.é"]
    for path in paths:
        call("putKey", 201, path.encode(), path=path)
        check_equal(node.ctl("get", path).text.strip(), path)
    call("getKey", 404, path="etc/a/b")


def test_a_listed_path_can_be_passed_back(workspace: Workspace) -> None:
    node = workspace.node(console=PORT)
    call = connect(node)

    def listed(operation: str, **arguments: Any) -> list[Any]:
        pages = [call(operation, 200, limit=1, **arguments)]
        while pages[-1]["next"] is not None:
            pages.append(call(operation, 200, limit=1, after=pages[-1]["next_param"], **arguments))
        return [item for page in pages for item in page["items"]]

    names = ["100%25", "a b+c?#", "a/b/", "nginx%2Econf", "é", "%-", "x%252F"]
    for name in names:
        for kind in "ktl":
            call("createDirectory", 201, path=f"{kind}.{name}")
        call("putKey", 201, name.encode(), path=f"k.{name}.{name}")
        call("putTopic", 201, topic=f"t.{name}.{name}")
        call("putQueue", 201, topic=f"t.{name}.{name}", name=name)
        call("useLock", 200, {"do": "acquire", "lease_ms": HOUR_MS}, path=f"l.{name}.{name}")
    check_equal(call.http.ask("PUT", "/v1/keys/k/%FF%2F%25;/%FE", b"\xfe", {}).status, 201)
    values = []
    for directory in listed("listDirectory", path="k"):
        (key,) = listed("listDirectory", path=directory["path_param"])
        values.append(call("getKey", 200, path=key["path_param"]))
        call("getHistory", 200, path=key["path_param"])
        if values[-1] != b"\xfe":
            call("getDocument", 200, path=directory["path_param"])
    check_equal(sorted(values), sorted([b"\xfe", *(name.encode() for name in names)]))
    for directory in listed("listDirectory", path="k"):
        (key,) = listed("listDirectory", path=directory["path_param"])
        call("commitTransaction", 200, {"then": [{"do": "delete", "path": key["path_param"]}]})
        call("getKey", 404, path=key["path_param"])
    topics = listed("listTopics", path="t")
    check_equal(len(topics), len(names))
    for topic in topics:
        (queue,) = call("getTopic", 200, topic=topic["path_param"])["consumers"]
        call("getQueue", 200, topic=topic["path_param"], name=queue["name"])
    call("putTopic", 201, topic="later")
    for name in names:
        call("setTimer", 201, LATER, topic="later", name=name)
    check_equal(sorted(item["name"] for item in listed("listTimers", topic="later")), sorted(names))
    locks = listed("listAllLocks")
    check_equal(len(locks), len(names))
    for lock in locks:
        call("useLock", 409, {"do": "acquire", "lease_ms": HOUR_MS}, path=lock["path_param"])


def test_a_planted_error_is_noticed(workspace: Workspace) -> None:
    node = workspace.node(console=PORT)
    node.ctl("put", "a", "1")
    item = "components schemas Item"
    get = "paths /v1/keys/{path} get responses"
    for place, planted, complaint in (
        (f"{item} properties version", None, "'version' was unexpected"),
        (f"{item} properties version type", "string", "is not of type 'string'"),
        (f"{item} properties writer_name nullable", None, "None is not of type"),
        (f"{item} properties kind enum", ["lock"], "is not one of"),
        (f"{item} required", ["colour"], "'colour' is a required property"),
        (f"{get} 200", None, "has no status 200"),
        (f"{get} 200 content application/json", None, "has no content type"),
        (f"{get} 200 headers Age", {"required": True}, "did not send Age"),
    ):
        part = document = copy.deepcopy(DOCUMENT)
        *parents, last = place.split()
        for parent in parents:
            part = part[parent]
        if planted is None:
            del part[last]
        else:
            part[last] = planted
        noticed = ""
        try:
            connect(node, document)("getKey", 200, path="a", meta=True)
        except lib.Failure as failure:
            noticed = str(failure)
        check(complaint in noticed, f"an error at {place} gave {noticed!r}")


if __name__ == "__main__":
    lib.main(globals())
