"""Work queues over HTTP (docs/reference/HTTP.md), and their metrics (docs/reference/METRICS.md)."""

from __future__ import annotations

import json
import os
import re
import shutil
import signal
import subprocess
import time
from pathlib import Path
from typing import Any

import lib
from lib import Workspace, check, check_equal
from test_metrics import page, samples, where
from helpers.access import Guarded
from helpers.http_api import HOUR_MS, PORT, Api, Queue, attempts


def filled(node: lib.Node, count: int, start: str = "first") -> tuple[Api, Queue]:
    api = Api(node)
    api.fill("t", count)
    return api, Queue(api).add(start)


def test_a_queue_is_added_changed_moved_and_removed(workspace: Workspace) -> None:
    api = Api(workspace.node(console=PORT))
    queue = Queue(api)
    api(404, "PUT queues/t/q")
    api.fill("t", 5, c=0)
    api(412, "PUT queues/t/q", If_Match="*")
    settings = {"lease_ms": 900, "backoff_ms": 7, "max_backoff_ms": 8, "max_open": 9}
    api(201, "PUT queues/t/q", {"from": 2, **settings}, If_None_Match="*")
    api(412, "PUT queues/t/q", If_None_Match="*")
    api(200, "DELETE messages/t?before=1")
    api(204, "PUT queues/t/q", {"from": 0, "paused": True, "max_attempts": None})
    queue.check_figures(next=2, max_attempts=None, **settings)
    taken = queue.take()
    check_equal([taken[name] for name in ("token", "blocked", "unfinished")], [None, "paused", 3])
    starts: list[Any] = [{"from": "end"}, {"from": "first"}, {"from": 3}, {"time_ms": 2**50}]
    for start, offset in zip(starts, (5, 1, 3, 5)):
        queue.do("seek", 204, **start)
        queue.check_figures(next=offset)
    api(410, "POST queues/t/q", {"do": "seek", "from": 0})
    for request in (
        "GET messages/t?consumer=q",
        "DELETE positions/t/q",
        "GET jobs/t/c",
        *(f"{method} queues/t/c" for method in ("GET", "PUT", "DELETE")),
    ):
        check_equal(api(409, request)["error"], "WRONG_CONSUMER", request)
    worker = queue.wait()
    queue.await_figures(waiting_takes=1)
    api(204, f"DELETE queues/t/q?queue_id={taken['queue_id']}")
    check_equal(worker.getresponse().status, 404)
    queue.do("take", 404, queue_id=taken["queue_id"])
    check_equal(api(404, "GET queues/t/q")["outcome"], "not done")
    check_equal(attempts(queue.add().take()), [(1, 1)])
    api(404, f"DELETE queues/t/q?queue_id={taken['queue_id']}")


def test_jobs_are_settled_listed_and_redriven(workspace: Workspace) -> None:
    api, queue = filled(workspace.node(console=PORT), 8)
    api(204, "PUT queues/t/q", {"backoff_ms": HOUR_MS})
    token = queue.take(count=100)["token"]
    check_equal(queue.do("ack", token=token, offset=0, count=2), {"dead": 0})
    check_equal(queue.do("ack", 409, token=token, offset=1, count=2)["error"], "NOT_HELD")
    check_equal(queue.do("reject", token=token, offset=2, count=3, reason="é" * 200), {"dead": 3})
    queue.do("fail", token=token, offset=5, reason="a\0b")
    queue.do("release", token=token, offset=6, delay_ms=HOUR_MS)
    check_equal(
        queue.jobs("from=4", "state", "attempts", "cause", "reason"),
        [
            (4, "dead", 1, "rejected", "é" * 126 + "..."),
            (5, "delayed", 1, "failed", "a\0b"),
            (6, "delayed", 0, None, None),
            (7, "held", 1, None, None),
        ],
    )
    check_equal(queue.jobs("state=ready%2Cheld", "token", "session"), [(7, token, None)])
    check_equal([api(200, f"GET jobs/t/q?state=dead&limit={n}")["next"] for n in (2, 3)], [4, None])
    check_equal(api(200, "GET jobs/t/q?message=3")["value"], {"text": "m3"})
    api(404, "GET jobs/t/q?message=0")
    check_equal(queue.do("extend", token=token, lease_ms=100), {"count": 1})
    again = queue.take(wait_ms=60000)
    check_equal(attempts(again), [(7, 2)])
    queue.do("extend", 409, token=token)
    check_equal(queue.do("discard", offset=2), {"count": 1})
    queue.do("redrive", 404, offset=2)
    check_equal(queue.do("redrive", all=True), {"count": 2})
    check_equal(attempts(queue.take()), [(3, 1)])
    check_equal(queue.do("end", token=again["token"]), {"count": 1})


def test_jobs_that_do_not_fit_an_answer_lose_no_attempt(workspace: Workspace) -> None:
    api, queue = filled(workspace.node(console=PORT), 1, "end")
    api(201, "POST messages/t", [{"value": "x" * 600000}] * 5)
    check_equal(attempts(queue.take(count=5)), [(1, 1), (2, 1)])
    queue.check_figures(held=2, failures=0)
    check_equal(attempts(queue.take()), [(3, 1)])


def test_bad_input_changes_nothing(workspace: Workspace) -> None:
    api, queue = filled(workspace.node(console=PORT), 3)
    token = queue.take(count=2)["token"]
    queue.do("reject", token=token, offset=1)
    before = queue.figures("settings", "next", "held", "dead", "queue_id")
    job = {"token": token, "offset": 0}
    numbers = [0, -1, 1001, 1.5, True, "", "1x", "1\0", "9" * 30]
    wrong: dict[str, list[Any]] = {
        "take": [{"wait_ms": 60001}, {"lease_ms": 99}, {"queue_id": 0}, {"wait": 1}],
        "ack": [{"token": token}, {**job, "reason": ""}, *({**job, "count": n} for n in numbers)],
        "ack\0": [job],
        "fail": [{**job, "reason": 1}, {**job, "delay_ms": 2**32}, {**job, "token": None}],
        "reject": [{**job, "delay_ms": 1}],
        "extend": [{}, job],
        "end": [job],
        "seek": [{}, {"from": "last"}, {"from": None}, {"from": 0, "time_ms": 0}],
        "discard": [{}, {"all": False}, {"all": "no"}, {"all": True, "offset": 0}, {"count": 1}],
    }
    for action, bodies in wrong.items():
        for body in bodies:
            queue.do(action, 400, **body)
    for body in [1], {"lease": 1}, {"max_open": 0}, {"lease": None}, {"paused": "false"}:
        api(400, "PUT queues/t/q", body)
        api(400, "POST jobs/t/q", body)
    api(400, "PUT queues/t/q", {"from": 0}, If_Match="*")
    api(400, "DELETE queues/t/q", {"offset": 1})
    for query in "state=", "state=dead,", "state=lost", "message=0&state=dead":
        api(400, f"GET jobs/t/q?{query}")
    valid = {
        "GET queues": None,
        "PUT queues": {"paused": True},
        "POST queues": {"do": "seek", "from": 0},
        "DELETE queues": None,
        "GET jobs": None,
        "POST jobs": {"do": "take"},
    }
    for route, body in valid.items():
        for rest in "t/q?misspelt=1", "t", "t/q/", "":
            api(400, f"{route}/{rest}", body)
        api(400, f"{route}/t/q", body, If_Match='"1"')
        api(403, f"{route}/t/q", body, Sec_Fetch_Site="cross-site")
    queue.check_figures(**before)


def test_a_poll_that_ends_or_is_abandoned_costs_no_attempt(workspace: Workspace) -> None:
    api, queue = filled(workspace.node(console=PORT), 1, "end")
    for lease_ms in HOUR_MS, 100:
        check_equal(queue.take(wait_ms=250, lease_ms=lease_ms)["token"], None)
        queue.check_figures(waiting_takes=0)
    worker = queue.wait()
    queue.await_figures(waiting_takes=1)
    worker.close()
    api(201, "POST messages/t", {"value": ""})
    queue.await_figures(waiting_takes=0, held=0)
    check_equal(attempts(queue.take()), [(1, 1)])


def test_waiting_takes_need_no_threads_and_block_nothing(workspace: Workspace) -> None:
    node = workspace.node(console=PORT)
    api, queue = filled(node, 1, "end")
    workers = [queue.wait() for _ in range(300)]  # More than a key's first client serves.
    queue.await_figures(waiting_takes=300)
    threads = len(os.listdir(f"/proc/{node.process.pid}/task"))
    check(threads < 50, f"the node has {threads} threads")
    check_equal(queue.take()["items"], [])
    workers.pop().close()
    workers.pop(0).close()
    queue.await_figures(waiting_takes=298)
    api(201, "POST messages/t", [{"value": ""}] * 298)
    taken = sorted(attempts(json.load(worker.getresponse())) for worker in workers)
    check_equal(taken, [[(offset, 1)] for offset in range(1, 299)])
    queue.check_figures(waiting_takes=0)


def test_jobs_outlive_their_console_and_a_poll_outlives_the_leader(workspace: Workspace) -> None:
    cluster = lib.Cluster(workspace, console=PORT).start()
    stopped = cluster.nodes[cluster.leader() % 3 + 1]
    _, queue = filled(stopped, 1)
    token = queue.take()["token"]
    worker = queue.wait()
    queue.await_figures(waiting_takes=1)
    stopped.stop()
    Queue(Api(cluster.nodes[cluster.leader()])).check_figures(waiting_takes=0, held=1)
    stopped.start()
    cluster.caught_up()
    leader = cluster.leader()
    api = Api(next(n for i, n in cluster.nodes.items() if i != leader and n is not stopped))
    queue = Queue(api)
    worker = queue.wait()
    queue.await_figures(waiting_takes=1)
    queue.do("extend", token=token)
    cluster.nodes[leader].kill()
    cluster.leader(but=leader)
    api(201, "POST messages/t", {"value": ""})
    check_equal(attempts(json.load(worker.getresponse())), [(1, 1)])
    queue.do("ack", token=token, offset=0)


def test_workers_and_operators_need_their_permissions(workspace: Workspace) -> None:
    guarded = Guarded(workspace, console=PORT, metrics=PORT)
    node = guarded.cluster.nodes[1]
    Api(node, guarded.add("owner", "admin .")).fill("t", 3)
    worker = Queue(Api(node, guarded.add("worker", "read t", "write t.secret")), "t/secret")
    reader = Queue(Api(node, guarded.add("reader", "read t")), "t/secret")
    blind = Queue(Api(node, guarded.add("blind", "write t.secret")), "t/secret")
    token = worker.take(lease_ms=HOUR_MS)["token"]
    reader.do("take", 403)
    reader.do("ack", 403, token=token, offset=0)
    blind.do("take", 403)
    blind.api(403, "GET jobs/t/secret?message=0")
    worker.do("reject", token=token, offset=0)
    worker.do("discard", 403, all=True)
    worker.api(403, "PUT queues/t/secret", {"paused": True})
    worker.api(403, "DELETE queues/t/secret")
    check_equal(reader.jobs("", "state"), [(0, "dead")])
    check("secret" not in page(where(node), "/metrics")[1], "the metrics name a queue")


def test_metrics_count_unfinished_messages_in_a_mounted_group(workspace: Workspace) -> None:
    node = workspace.node(groups="1,2", console=PORT, metrics=PORT, metrics_topic_series="12")
    node.ctl("mount", "far", "2")
    api = Api(node)
    api.fill("far/t", 30)
    queue = Queue(api, "far/t/q").add()
    api(200, "DELETE messages/far/t?before=6")
    taken = queue.take(count=14)
    check_equal(taken["missed"], 6)
    queue.do("fail", token=taken["token"], offset=8, count=3, delay_ms=HOUR_MS)
    queue.do("reject", token=taken["token"], offset=11, count=4)
    queue.do("ack", token=taken["token"], offset=15, count=5)
    api(204, "PUT queues/far/t/q", {"paused": True})
    queue.check_figures(offset=6, lag=15, missed=6)
    check_equal(api(200, "GET jobs/far/t/q")["group"], 2)
    found = samples(where(node))
    labels = '{group="2",topic="far.t",consumer="q"}'
    names = "waiting_workers blocked held_jobs delayed_jobs dead_letters acknowledged_total"
    for value, name in enumerate(f"{names} missed_total failures_total".split()):
        check_equal(found[f"dongting_queue_{name}{labels}"], value, name)
    check_equal(found[f"dongting_topic_consumer_lag_messages{labels}"], 15)
    for name, value in ("queues", 1), ("queue_jobs", 5), ("queue_dead_letters", 4):
        check_equal(found[f'dongting_group_{name}{{group="2"}}'], value, name)
    check_equal(found["dongting_topic_series_complete"], 1)


def test_rates_ages_and_cancellations_survive_a_restart(workspace: Workspace) -> None:
    node = workspace.node(console=PORT, metrics=PORT, metrics_topic_series="12")
    api = Api(node)
    node.ctl("topic", "add", "t")
    node.ctl("queue", "add", "t", "q", "--fair=yes", "--rate-per-key=1/h", "--jitter=50%")
    for flag in "--rate=5", "--rate=5/", "--rate=0/s", "--rate=1/5ms", "--jitter=0.5", "--fair=1":
        node.ctl("queue", "set", "t", "q", flag, code=2)
    node.ctl("publish", "t", "-k", "big", stdin=b"job\n" * 3000)
    node.ctl("publish", "t", "-k", "small", "job")
    published = time.monotonic()
    queue = Queue(api)
    queue.await_figures(ready=3001)
    takes = [queue.take(), queue.take()]
    check_equal(sorted(attempts(taken) for taken in takes), [[(0, 1)], [(3000, 1)]])
    check_equal(queue.do("cancel", offset=2000), {"count": 1})  # This message is parked.
    node.ctl("queue", "cancel", "t", "q", "3000")
    node.ctl("snapshot", "take")
    logged = len(node.log())
    node.restart()
    api.http.address = node.wait_log(r"console at http://(\S+)/", logged).group(1)
    metrics = node.wait_log(r"metrics at http://(\S+)/metrics", logged).group(1)
    queue.do("cancel", 404, offset=2000)
    node.ctl("queue", "cancel", "t", "q", "3000", code=3)
    check_equal(attempts(queue.take()), [])
    queue.check_figures(lag=2999, blocked="rate", fair=True, jitter_percent=50, rate=None)
    least_ms = (time.monotonic() - published) * 1000 - 2
    shown = node.ctl("queue", "show", "t", "q", "-ojson").record()
    check_equal([shown["state"], shown["rate_per_key_period_ms"]], ["rate-limit", HOUR_MS])
    found, labels = samples(metrics), '{group="1",topic="t",consumer="q"}'
    check_equal([found[f"dongting_queue_{n}{labels}"] for n in ("blocked", "rate_limited")], [0, 1])
    metric_ms = found[f"dongting_queue_oldest_age_seconds{labels}"] * 1000
    for age_ms in (
        shown["oldest_age_ms"],
        metric_ms,
        queue.figures("oldest_age_ms")["oldest_age_ms"],
    ):
        check_equal(least_ms <= age_ms < HOUR_MS, True, f"an age of {age_ms} ms")
    api(204, "PUT queues/t/q", {"rate_per_key": None, "rate": 50})
    work = "work", "t", "--consumer=q", "-n10"
    node.ctl(*work, "--rate=50/m", "--", "true", code=4)
    node.ctl(*work, "--rate=50/s", "--", "true")
    queue.check_figures(acknowledged=10, failures=0)


def test_the_manuals_worker_works(workspace: Workspace) -> None:
    if not (shutil.which("curl") and shutil.which("jq")):
        raise lib.Skipped("curl or jq is not installed")
    node = workspace.node(console=PORT)
    api = Api(node)
    api.fill("jobs/resize", 3)
    for value in b"\xff\0\xfe", b"a\0\n":
        node.ctl("publish", "jobs.resize", "-", stdin=value)
    node.ctl("publish", "jobs.resize", "--nil")
    queue = Queue(api, "jobs/resize/thumbnails")
    api(201, f"PUT queues/{queue.path}", {"max_attempts": 1})
    manual = Path(lib.ROOT, "docs/reference/HTTP.md").read_text(encoding="utf-8")
    (script,) = re.findall(r"```sh\n(queue=.*?)```", manual, re.S)
    os.chmod(workspace.file("resize.sh", b"#!/bin/sh\n! tee -a seen | grep -x m1\n"), 0o755)
    command = ["sh", "-c", script.replace("127.0.0.1:9334", api.http.address)]
    with subprocess.Popen(
        command, cwd=workspace.path, stdout=subprocess.DEVNULL, start_new_session=True
    ) as worker:
        try:
            queue.await_figures(acknowledged=5, waiting_takes=1)
        finally:
            os.killpg(worker.pid, signal.SIGKILL)
    check_equal(queue.jobs("", "state"), [(1, "dead")])
    check_equal(Path(workspace.path, "seen").read_bytes(), b"m0m1m2\xff\0\xfea\0\n")


if __name__ == "__main__":
    lib.main(globals())
