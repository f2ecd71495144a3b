"""Transactions, timers, producers, change feeds and partitions over HTTP, and their metrics."""

from __future__ import annotations

import json
from pathlib import Path
from typing import Any

import lib
from lib import Workspace, check, check_equal
from test_metrics import samples, where
from helpers.access import Guarded
from helpers.http_api import HOUR_MS, PORT, Api, Queue, attempts

ONE = [{"value": "m"}]
LATER: dict[str, Any] = {"delay_ms": HOUR_MS, "messages": ONE}


def do(action: str, path: str, **fields: Any) -> Any:
    return {"do": action, "path": path, **fields}


def commit(api: Api, status: int, *operations: Any, when: Any = ()) -> Any:
    return api(status, "POST transaction", {"if": when, "then": operations})


def expect(answer: Any, **fields: Any) -> None:
    check_equal({name: answer.get(name) for name in fields}, fields, str(answer))


def kinds(api: Api, topic: str) -> list[str]:
    return [item["kind"] for item in api(200, f"GET keys/{topic}/?recursive")["items"]]


def test_the_manuals_transaction_counts_once(workspace: Workspace) -> None:
    api = Api(workspace.node(console=PORT))
    manual = Path(lib.ROOT, "docs/reference/HTTP.md").read_text().split("## Transactions")[1]
    text, after = manual.split("```json")[1].split("```")[:2]
    body = json.loads(text)
    api.fill("jobs/resize", 52)
    queue = Queue(api, "jobs/resize/thumbnails").add("51")
    body["then"][0]["token"] = lost = queue.take()["token"]
    api(412, "POST transaction", body)
    commit(api, 200, do("put", "photos/17/state", value="uploaded"))
    expect(api(404, "POST transaction", body), operation=2, outcome="not done")
    api(201, "PUT topics/jobs/mail")
    api(201, "PUT timers/jobs/mail/late-17", LATER)
    expect(queue.do("end", token=lost), count=1)
    token = queue.take()["token"]
    expect(commit(api, 409, *reversed(body["then"])), error="NOT_HELD", operation=3)
    expect(api(200, "GET topics/jobs/mail"), end=0, timers=1)
    body["then"][0]["token"] = token
    done = api(200, "POST transaction", body)
    check(json.dumps(done["results"]) in after, f"the manual has {done}")
    expect(commit(api, 409, *body["then"]), error="NOT_HELD", operation=0)
    expect(api(200, "GET keys/photos/17/state?meta"), index=done["index"], version=2)
    expect(api(200, "GET topics/jobs/mail"), end=1, timers=0)
    queue.check_figures(acknowledged=1, lag=0)


def test_every_operation_and_condition_works_in_a_mounted_group(workspace: Workspace) -> None:
    node = workspace.node(groups="1,2", console=PORT)
    node.ctl("mount", "m", "2")
    api = Api(node)
    api.fill("m/t", 3)
    steps = [
        (do("put", "m/d/%FF", value={"base64": "AP8="}), {"created": True}),
        (do("increment", "m/e/n"), {"sum": 1}),
        (do("increment", "m/e/n", by=-(2**60)), {"sum": str(1 - 2**60)}),
        (do("delete", "m/e", recursive=True), {}),
        (do("position", "m/t/c", offset=2), {}),
        (do("timer_set", "m/t/a", **LATER), {"created": True}),
        (do("timer_set", "m/t/a", delay_ms=9 * HOUR_MS), {"created": False}),
        (do("timer_set", "m/t/a", keep_existing=True, **LATER), {"created": False}),
        (do("timer_cancel", "m/t/b"), {"existed": False}),
    ]
    done = commit(api, 200, *(step for step, _ in steps), do("publish_later", "m/t", **LATER))
    api(204, f"DELETE timers/m/t/{done['results'].pop()['name']}")
    check_equal(done["results"], [result for _, result in steps])
    check(api(200, "GET timers/m/t/a")["left_ms"] > 8 * HOUR_MS, "the timer was moved and kept")
    for path, field, true, false in (
        ("m/t/@timers/a", "exists", True, False),
        ("m/e", "exists", False, True),
        ("m/d/%FF", "index", done["index"], 1),
        ("m/d/%FF", "value", {"base64": "AP8="}, ""),
        ("m/t", "end", 3, 2),
        ("m/t/c", "position", 2, 3),
    ):
        for status, operand in (200, true), (412, false):
            commit(api, status, do("increment", "m/n"), when=[{"path": path, field: operand}])
    for error, operation in (
        ("HAS_CHILDREN", do("delete", "m/d", recursive=False)),
        ("NOT_A_COUNTER", do("increment", "m/d/%FF")),
        ("IS_TOPIC", do("delete", "m/t/@timers/a")),
    ):
        expect(commit(api, 409, do("increment", "m/n"), operation), error=error)
    expect(api(200, "GET keys/m/n?meta"), value={"text": "6"})


def test_bad_input_changes_nothing(workspace: Workspace) -> None:
    api = Api(workspace.node(console=PORT))
    api(201, "PUT topics/t")
    good = do("publish", "t", messages=ONE)
    bad: Any
    for bad in (
        7,
        do("fetch", "k"),
        do("put", "k"),
        do("put", "k", value=None),
        do("ack", "t", token=1, offset=0),
        do("increment", "k", by=1.5),
        do("delete", "k", recursive="false"),
        do("publish", "t", **LATER),
        do("publish", "t", messages=[]),
        do("timer_set", "t/a", delay_ms=1, keep_existing=True),
        *(do("increment", path) for path in ("", "k/", "k%", "k\0l")),
    ):
        expect(commit(api, 400, good, bad), operation=1)
    for bad in {}, {"exist": True}, {"exists": 0}, {"exists": False, "end": 0}, {"position": 0}:
        expect(commit(api, 400, good, when=[{"path": "t", **bad}]), condition=0)
    for bad in [good], {"then": []}, {"then": [good], "if": good}, {"then": [good], "else": good}:
        api(400, "POST transaction", bad)
    api(400, "POST transaction", {"then": [good]}, If_Match='"1"')
    for bad in {"at_ms": 1}, {"delay_ms": -1}, {"delay_ms": 2**62}, {"messages": {}}, {"at": 1}:
        api(400, "PUT timers/t/a", LATER | bad)
    api(400, "PUT timers/t/a", {"messages": ONE})
    api(400, "PUT timers/t/a", LATER, If_Match="*")
    api(400, "PUT timers/t/@a", LATER)
    api(400, "POST timers/t/", {"delay_ms": 1})
    api(400, "POST producers/t/p", {"do": "publish", "sequence": 0, "messages": ONE})
    for bad in None, "", "t", "@access":
        api(400, "PUT sources/t", {"source": bad})
    for bad in "", "?count=0", "?count=257":
        api(400, f"PUT partitions/p{bad}")
    expect(api(200, "GET topics/t"), end=0, timers=0, producers=0, source=None)


def test_a_returned_path_works_in_conditions_and_operations(workspace: Workspace) -> None:
    api = Api(workspace.node(console=PORT))
    api.fill("m/t", 1)
    timer = api(201, "PUT timers/m/t/h", LATER)["path"]
    producer = api(200, "POST producers/m/t/h", {"do": "open"})["path"]
    for path in timer, producer:
        commit(api, 412, do("increment", "n"), when=[{"path": path, "exists": False}])
    done = commit(api, 200, do("timer_set", timer, **LATER), do("timer_cancel", timer))
    check_equal(done["results"], [{"created": False}, {"existed": True}])
    api(204, f"DELETE producers/{producer}")
    for path in timer, producer:
        commit(api, 200, do("increment", "n"), when=[{"path": path, "exists": False}])


def test_put_orders_an_existing_queue(workspace: Workspace) -> None:
    api = Api(workspace.node(console=PORT))
    api.fill("t", 1)
    api(201, "PUT queues/t/q", {})
    api(412, "PUT queues/t/q", {"order_by_key": True}, If_None_Match="*")
    api(204, "PUT queues/t/q", {"order_by_key": True})
    Queue(api, "t/q").check_figures(order_by_key=True)


def test_timers_are_set_listed_moved_and_counted(workspace: Workspace) -> None:
    node = workspace.node(console=PORT, metrics=PORT, metrics_topic_series="9")
    api = Api(node)
    api(404, "GET timers/t/")
    api(201, "PUT topics/t")
    api(404, "PUT timers/t/a", {"delay_ms": 0})
    paths = [api(201, "POST timers/t/", LATER)["path"]]
    paths += [f"t/@timers/{name}" for name in ("a", "b%20%2B%2F%FF", "c")]
    for path in paths[1:]:
        expect(api(201, f"PUT timers/{path}", LATER, If_None_Match="*"), path=path)
    check_equal([item["path"] for item in api.http.items("/v1/timers/t/?limit=1")], paths)
    check_equal(kinds(api, "t"), ["timer directory"] + ["timer"] * 4)
    headers = [{"name": {"text": "h"}, "value": None}] * 128
    messages = [{"key": {"text": str(i)}, "value": None, "headers": headers} for i in range(40)]
    api(204, "PUT timers/t/a", LATER | {"messages": messages})
    api(412, "PUT timers/t/a", LATER, If_None_Match="*")
    first = api(200, "GET timers/t/a")
    expect(first, count=40, next=32, messages=messages[:32])
    expect(api(200, "GET timers/t/a?from=32"), next=None, messages=messages[32:])
    api(204, f"DELETE timers/{paths[0]}")
    expect(api(200, "GET topics/t"), end=0, timers=3, consumers=[])
    api(204, "PUT timers/t/a", {"at_ms": first["modify_time_ms"]})
    expect(api(200, "GET messages/t?limit=1&wait_ms=60000"), end=40)
    api(404, "DELETE timers/t/a")
    found = samples(where(node))
    check_equal(found['dongting_group_topic_timers{group="1"}'], 2)
    check_equal(found['dongting_topic_timers{group="1",topic="t"}'], 2)
    check_equal(found['dongting_group_topic_timers_fired_total{group="1"}'], 1)


def test_a_producer_repeats_its_batch_at_another_node(workspace: Workspace) -> None:
    cluster = lib.Cluster(workspace, console=PORT).start()
    leader = cluster.leader()
    api, route = Api(cluster.nodes[leader]), "POST producers/t/p"
    api.fill("t", 3)
    opened = api(200, route, {"do": "open"})
    expect(opened, sequence=0, checkpoint=None)
    batch = {"do": "publish", "epoch": opened["epoch"], "sequence": 0, "messages": ONE * 2}
    api(400, route, batch | {"checkpoint": "x" * 257})
    batch["checkpoint"] = {"base64": "AP8="}
    expect(api(201, route, batch), offset=3, count=2, sequence=2)
    cluster.nodes[leader].kill()
    api = Api(cluster.nodes[cluster.leader(but=leader)])
    expect(api(409, route, batch), error="DUPLICATE", offset=3)
    expect(api(409, route, batch | {"sequence": 7}), error="OUT_OF_SEQUENCE", sequence=2)
    opened = api(200, route, {"do": "open"})
    expect(opened, sequence=2, checkpoint=batch["checkpoint"])
    expect(api(409, route, batch | {"sequence": 2}), error="FENCED")
    other = api(200, "POST producers/t/q", {"do": "open"})
    check_equal(list(api.http.items("/v1/producers/t/?limit=1")), [opened, other])
    api(204, "DELETE producers/t/p")
    api(404, "DELETE producers/t/p")
    check_equal(kinds(api, "t"), ["producer directory", "producer"])
    expect(api(200, "GET topics/t"), end=5, producers=1)


def test_a_feed_is_worked_in_order_by_key_and_counts_reloads(workspace: Workspace) -> None:
    node = workspace.node(console=PORT, metrics=PORT)
    api = Api(node)
    for part in range(5):
        commit(api, 200, *(do("put", f"s/big/{part}-{i}", value="") for i in range(8001)))
    api(201, "PUT topics/t")
    expect(api(200, "PUT sources/t", {"source": "s"}), offset=0)
    expect(api(200, "GET topics/t"), source="s", consumers=[])
    check_equal(kinds(api, "t"), ["feed source"])
    api(409, "POST messages/t", ONE)
    api(400, "GET messages/t?consumer=@source")
    api(201, "PUT queues/t/q", {"order_by_key": True, "lease_ms": HOUR_MS})
    queue = Queue(api)
    queue.check_figures(order_by_key=True)
    for name in "aab":
        commit(api, 200, do("increment", f"s/{name}"))
    first, second = queue.take(wait_ms=60000), queue.take(wait_ms=60000)
    check_equal(attempts(first) + attempts(second) + attempts(queue.take()), [(0, 1), (2, 1)])
    commit(api, 200, do("ack", "t/q", token=first["token"], offset=0))
    expect(queue.take(wait_ms=60000)["items"][0], key={"text": "s.a"}, value={"text": "2"})
    api(204, "DELETE keys/s/big?recursive")
    check_equal(samples(where(node))['dongting_group_topic_feed_reloads_total{group="1"}'], 1)
    expect(api(200, "DELETE sources/t"), offset=4)
    api(201, "POST messages/t", ONE)


def test_a_partitioned_publish_reports_each_message(workspace: Workspace) -> None:
    node = workspace.node(groups="1,2", console=PORT)
    api = Api(node)
    api(404, "POST partitions/e", ONE)
    api(201, "PUT partitions/a/b?count=3", {"max_messages": 7})
    expect(api(200, "GET topics/a/b/2")["settings"], max_messages=7)
    node.ctl("topic", "add", "e", "--partitions", "2", "--groups", "1,2")
    api(204, "PUT topics/e/1", {"max_messages": 100, "refuse_when_full": True})
    for count in 2, 3:
        api(409, f"PUT partitions/e?count={count}")
    # Kafka's hashes of these keys are -790332482 and 479470107.
    even, odd = ({"key": key, "value": ""} for key in ("foobar", "abc"))
    expect(api(200, "GET partitions/e?key=ab%63"), count=2, partition=1)
    items = api(201, "POST partitions/e", [odd, even, odd])["items"]
    check_equal([(item["partition"], item["offset"]) for item in items], [(1, 0), (0, 0), (1, 1)])
    full = {"partition": 1, "error": "TOPIC_FULL", "outcome": "not done"}
    answer = api(409, "POST partitions/e", [odd] * 99 + [even])
    expect(answer, outcome="partly done", items=[full] * 99 + [{"partition": 0, "offset": 1}])
    expect(api(507, "POST partitions/e", [odd] * 99), outcome="not done")
    check_equal(attempts(Queue(api, "e/1/q").take(count=9)), [(0, 1), (1, 1)])
    used = {api(201, "POST partitions/e", ONE)["items"][0]["partition"] for _ in range(40)}
    check_equal(used, {0, 1}, "messages without a key are spread")


def test_the_routes_have_only_the_callers_permissions(workspace: Workspace) -> None:
    guarded = Guarded(workspace, console=PORT)
    node = guarded.cluster.nodes[1]
    owner = Api(node, guarded.add("owner", "admin app"))
    reader = Api(node, guarded.add("reader", "read app"))
    owner(201, "PUT partitions/app?count=1")
    owner(201, "PUT timers/app/0/a", LATER)
    owner(403, "PUT sources/app/0", {"source": "secret"})
    cancel = do("timer_cancel", "app/0/a")
    commit(owner, 403, cancel, do("increment", "secret"))
    commit(owner, 403, cancel, when=[{"path": "secret", "exists": False}])
    commit(reader, 403, cancel)
    reader(403, "DELETE timers/app/0/a")
    reader(403, "POST producers/app/0/p", {"do": "open"})
    reader(403, "POST partitions/app", ONE)
    reader(200, "GET timers/app/0/a")


if __name__ == "__main__":
    lib.main(globals())
