"""Topics over HTTP (docs/reference/HTTP.md), and their metrics (docs/reference/METRICS.md)."""

from __future__ import annotations

import json
import subprocess
from pathlib import Path
from typing import Any

import lib
from lib import Workspace, check, check_equal, until
from test_metrics import page, samples, where
from helpers.access import Guarded
from helpers.console import Http
from helpers.groups import add_group_apart
from helpers.http_api import PORT, Api, await_readers


def test_a_topic_is_added_changed_and_removed(workspace: Workspace) -> None:
    api = Api(workspace.node(console=PORT))
    api(412, "PUT topics/a/t", If_Match="*")
    api(201, "PUT topics/a/t", {"keep_ms": 3600000, "max_bytes": 70000}, If_None_Match="*")
    api(412, "PUT topics/a/t", {"keep_ms": 1000}, If_None_Match="*")
    api(204, "PUT topics/a/t", {"max_bytes": None, "max_messages": 1, "refuse_when_full": True})
    old = api(200, "GET topics/a/t")
    check_equal(list(old["settings"].values()), [3600000, None, 1, False, True])
    api(201, "POST messages/a/t", {"value": ""})
    api(507, "POST messages/a/t", {"value": ""})
    api(204, "PUT positions/a/t/c", {"offset": 1})
    check_equal(
        [i["kind"] for i in api(200, "GET keys/a/?recursive")["items"]], ["topic", "consumer"]
    )
    for request in "PUT keys/a/t/c", "DELETE keys/a?recursive", "PUT topics/a/t/inner":
        check_equal(api(409, request)["error"], "IS_TOPIC", request)
    check_equal(api(409, "DELETE topics/a")["error"], "NOT_TOPIC")
    same = f"topic_id={old['topic_id']}"
    api(204, f"DELETE positions/a/t/c?{same}")
    api(404, "DELETE positions/a/t/c")
    api(204, f"DELETE topics/a/t?{same}")
    api(404, "POST messages/a/t", {"value": ""})
    api.fill("a/t", 2, c=0)
    api(404, f"PUT positions/a/t/c?{same}", {"offset": 1})
    for request in (
        "GET messages/a/t?",
        "GET messages/a/t?consumer=c&",
        "DELETE messages/a/t?before=1&",
        "DELETE positions/a/t/c?",
        "DELETE topics/a/t?",
    ):
        api(404, request + same)


def test_a_message_keeps_its_parts(workspace: Workspace) -> None:
    api = Api(workspace.node(console=PORT))
    api.fill("t", 1)
    parts = [None, {"text": ""}, {"text": "a\0é"}, {"base64": "/wD+"}]
    headers = [{"name": {"text": "same"}, "value": part} for part in parts] * 32
    sent = [
        {"key": key, "value": value, "headers": headers} for key in parts for value in parts
    ] * 3
    check_equal(api(201, "POST messages/t", sent), {"offset": 1, "count": 48})
    first = api(200, "GET messages/t?from=1")
    check_equal(first["next"], 33, "where a page with many headers ends")
    items = first["items"] + api(200, "GET messages/t?from=33")["items"]
    check_equal([{name: item[name] for name in sent[0]} for item in items], sent)
    api(201, "POST messages/t", {"value": "x" * 2**20, "key": {"base64": ""}})
    (last,) = api(200, "GET messages/t?from=last")["items"]
    check_equal((len(last["value"]["text"]), last["key"]), (2**20, {"text": ""}))


def test_a_read_starts_anywhere_and_reports_a_gap(workspace: Workspace) -> None:
    api = Api(workspace.node(console=PORT))
    api.fill("t", 6, slow=1, fast=4)
    check_equal(api(200, "DELETE messages/t?before=3"), {"deleted": 3})
    topic = api(200, "GET topics/t")
    check_equal(
        [(c["path"], c["lag"], c["missed"]) for c in topic["consumers"]],
        [("t/fast", 2, 0), ("t/slow", 5, 2)],
    )
    starts = {
        "": 3,
        "from=first": 3,
        "from=4": 4,
        "from=last": 5,
        "from=end": 6,
        "last=2": 4,
        "last=9": 3,
        "consumer=fast": 4,
        "consumer=new": 3,
        f"time_ms={topic['time_ms']}": 3,
        f"time_ms={topic['time_ms'] + 1}": 6,
        "from=6&wait_ms=20": 6,
    }
    for query, start in starts.items():
        check_equal(api.offsets(f"t?{query}"), list(range(start, 6)), query)
    check_equal(api.offsets("t?limit=2"), [3, 4])
    for query in "from=1", "consumer=slow":
        gap = api(410, f"GET messages/t?{query}")
        check_equal((gap["error"], gap["missed"], gap["first"]), ("TRIMMED", 2, 3))
    check_equal(api(409, "GET messages/t?from=7")["end"], 6)
    check_equal(api(200, "GET topics/t"), topic, "the topic after the reads")


def test_bad_input_changes_nothing(workspace: Workspace) -> None:
    api = Api(workspace.node(console=PORT))
    api.fill("t", 2, c=1)
    before = api(200, "GET topics/")
    queries = "from=1&last=1 time_ms=1&consumer=c from=1&from=0 from=new from=1x from= last=-1"
    queries += " limit=0"
    for query in f"{queries} wait_ms=60001 consumer= consumer=a.b topic_id=0 limit=1001".split():
        api(400, f"GET messages/t?{query}")
    good = {"value": "x"}
    header = {"name": "n", "value": "v"}
    values = [1, {"base64": "!"}, {"text": None}, {"text": "", "base64": ""}, {"txt": ""}]
    headers = [{"n": "v"}, [{"name": "n"}], [{**header, "name": None}], [header] * 129]
    bodies: dict[str, list[Any]] = {
        "PUT topics/t": [
            [1],
            {"keep": 5000},
            {"keep_ms": 999},
            {"keep_ms": "7d"},
            {"max_messages": -1},
            {"max_messages": 1, "until_consumed": "false"},
        ],
        "PUT positions/t/c": [None, {}, {"offset": -1}, {"offset": None}, {"offset": 0, "x": 1}],
        "POST messages/t": [
            [],
            {},
            {**good, "kye": ""},
            {**good, "key": 1},
            *([good, {"value": value}] for value in values),
            *({**good, "headers": each} for each in headers),
        ],
        "DELETE topics/t": [{"before": 1}],
        "DELETE messages/t": [None],
        "DELETE positions/t": [None],
        "DELETE positions/": [None],
    }
    for request, wrong in bodies.items():
        for body in wrong:
            api(400, request, body)
    valid = {
        "GET topics/?": None,
        "GET topics/t?": None,
        "GET messages/t?": None,
        "PUT topics/t?": {"max_messages": 1},
        "POST messages/t?": good,
        "PUT positions/t/c?": {"offset": 0},
        "DELETE positions/t/c?": None,
        "DELETE messages/t?before=1&": None,
        "DELETE topics/t?": None,
    }
    for request, body in valid.items():
        api(400, request + "misspelt=1", body)
        api(400, request[:-1], body, If_Match='"1"')
        api(403, request[:-1], body, Sec_Fetch_Site="cross-site")
    api(415, "POST messages/t", good, Content_Type="text/plain")
    api(413, "POST messages/t", [good, {"value": "x" * (2**20 + 1)}])
    api(409, "POST messages/t", [good] * 10001)
    api(409, "PUT positions/t/c", {"offset": 3})
    api(409, "DELETE messages/t?before=3")
    check_equal(api(200, "GET topics/"), before)


def test_waiting_reads_block_nothing(workspace: Workspace) -> None:
    node = workspace.node(console=PORT)
    api = Api(node)
    api.fill("t", 1)
    readers = [api.wait("t?from=end") for _ in range(40)]
    await_readers(40, node)
    check_equal(api.offsets("t?wait_ms=1"), [0])
    readers.pop().close()
    await_readers(39, node)
    api(201, "POST messages/t", {"value": "new"})
    for reader in readers:
        check_equal(json.load(reader.getresponse())["items"][0]["value"], {"text": "new"})
    reader = api.wait("t?from=end")
    await_readers(1, node)
    api(204, "DELETE topics/t")
    api.fill("t", 5)
    check_equal(reader.getresponse().status, 404)
    reader = api.wait("t?from=end")
    await_readers(1, node)
    node.stop(wait_s=40)


def test_a_wait_outlives_the_leader_and_a_list_names_a_lost_group(workspace: Workspace) -> None:
    cluster = lib.Cluster(workspace, spare=1, console=PORT).start()
    apart = add_group_apart(cluster, cluster.ctl)
    cluster.ctl("mount", "far", "104")
    leader = cluster.leader()
    api = Api(cluster.nodes[leader % 3 + 1])
    api.fill("t", 1)
    api.fill("far/t", 1)
    check_equal([item["path"] for item in api(200, "GET topics/")["items"]], ["far/t", "t"])
    reader = api.wait("t?from=end")
    await_readers(1, *(cluster.nodes[number] for number in (1, 2, 3)))
    cluster.nodes[leader].kill()
    apart.kill()
    cluster.leader(but=leader)
    api(201, "POST messages/t", {"value": "new"})
    check_equal([item["offset"] for item in json.load(reader.getresponse())["items"]], [1])
    listed = api(200, "GET topics/")
    check_equal(
        [[i["path"] for i in listed[name]] for name in ("items", "left_out")], [["t"], ["far/"]]
    )


def test_lists_and_metrics_cover_mounted_groups_once(workspace: Workspace) -> None:
    node = workspace.node(groups="1,2,3", console=PORT, metrics=PORT, metrics_topic_series="18")
    node.ctl("mount", "m", "2")
    node.ctl("mount", "m.n", "3")
    api = Api(node)
    paths = ["a", "m/a", "m/n/a", "m/z", "y", "z%FF"]
    for path in paths:
        api.fill(path, 1)
    for limit in 1, 2, 4, 100:
        check_equal([item["path"] for item in api.http.items(f"/v1/topics/?limit={limit}")], paths)
    check_equal([item["path"] for item in api.http.items("/v1/topics/m/")], paths[1:4])
    api(404, "GET topics/missing/")
    found = samples(where(node))
    check_equal(found['dongting_topic_messages{group="3",topic="m.n.a"}'], 1)
    check_equal(found["dongting_topic_series_complete"], 1)
    api(204, "PUT positions/z%FF/%22%5C%0A", {"offset": 0})
    found = samples(where(node))
    labels = r'{group="1",topic="z\\xff",consumer="\"\\\\\\n"}'
    check_equal(found["dongting_topic_consumer_lag_messages" + labels], 1)
    check_equal(sum("topic=" in name for name in found), 18)
    check_equal(found["dongting_topic_series_complete"], 0)


def test_names_need_a_permission_or_the_operators_consent(workspace: Workspace) -> None:
    guarded = Guarded(workspace, console=PORT, metrics=PORT)
    node = guarded.cluster.nodes[1]
    Api(node, guarded.add("owner", "admin .")).fill("app/secret", 3, mine=0, other=1)
    Api(node)(401, "GET topics/")
    api = Api(node, guarded.add("reader", "read app", "write app.secret.mine"))
    check_equal(len(api(200, "GET topics/app/")["items"]), 1)
    api(204, "PUT positions/app/secret/mine", {"offset": 2})
    check_equal(api.offsets("app/secret?consumer=mine"), [2])
    api(403, "POST messages/app/secret", {"value": ""})
    for request in (
        "GET topics/",
        "PUT topics/app/secret",
        "DELETE topics/app/secret",
        "DELETE messages/app/secret?before=1",
        "DELETE positions/app/secret/other",
    ):
        api(403, request)
    Api(node, guarded.add("stranger", "list app"))(403, "GET messages/app/secret")
    check("secret" not in page(where(node), "/metrics")[1], "the metrics name a topic")
    check_equal(samples(where(node))['dongting_group_topic_published_total{group="1"}'], 3)
    start = len(node.log())
    node.restart(metrics_topic_series="9")
    address = node.wait_log(r"metrics at http://(\S+)/metrics", start).group(1)
    lag = 'dongting_topic_consumer_lag_messages{group="1",topic="app.secret",consumer="other"}'
    until(lambda: samples(address).get(lag) == 2, "the lag is reported")


def test_scrapes_let_a_group_sleep(workspace: Workspace) -> None:
    cluster = lib.Cluster(
        workspace, console=PORT, metrics=PORT, metrics_topic_series="9", sleep_after="300ms"
    ).start()
    Api(cluster.nodes[1]).fill("t", 1)

    def sleeps_and_reports() -> bool:
        pages = [samples(where(node)) for _ in range(3) for node in cluster.nodes.values()]
        reports = sum('dongting_topic_bytes{group="1",topic="t"}' in found for found in pages)
        return reports == 3 and all(found['dongting_group_asleep{group="1"}'] for found in pages)

    until(sleeps_and_reports, "the group sleeps, and only its leader reports", period_s=0.05)


def check_alarm(node: lib.Node, metric: str, health: str) -> None:
    until(
        lambda: samples(where(node))[f'dongting_group_{metric}{{group="1"}}'] == 1,
        metric,
        period_s=0.05,
    )
    check_equal(Api(node)(200, "GET cluster")["groups"][0]["members"][0]["health"], health)
    check(health in node.ctl("cluster", code=6).text, "dtctl cluster shows it")
    check_equal(page(where(node), "/readyz")[0], 200)


def test_a_damaged_file_raises_an_alarm(workspace: Workspace) -> None:
    console, metrics = (f"tcp://127.0.0.1:{port}" for port in lib.free_ports(2))
    node = workspace.node(console=console, metrics=metrics)
    Api(node).fill("t", 2000)
    node.ctl("snapshot", "take")
    node.stop()
    (file,) = Path(node.data_dir).glob("groups/1/topics/*.msg")
    file.write_bytes(bytes(100) + file.read_bytes()[100:])
    start = len(node.log())
    node.start().wait_log("console at", start)
    node.wait_log("metrics at", start)
    until(lambda: Http(node).ask("GET", "/v1/messages/t").status != 503, "the repair gives up")
    check_equal(Api(node)(500, "GET messages/t")["error"], "CORRUPT")
    check_alarm(node, "topic_damaged_files", "damaged messages")


def test_low_disk_space_raises_an_alarm(workspace: Workspace) -> None:
    node = workspace.node(start=False, console=PORT, metrics=PORT)
    Path(node.data_dir).mkdir()
    lib.mount_small(node.data_dir, 256)
    try:
        api = Api(node.start())
        api.fill("t", 1)
        free = int(samples(where(node))["dongting_disk_free_bytes"])
        lib.run(["fallocate", "-l", str(free - 30 * 2**20), f"{node.data_dir}/filler"])
        body = json.dumps({"value": "x" * 9000}).encode()
        until(
            lambda: api.http.ask("POST", "/v1/messages/t", body, api.headers).status == 507,
            "publishes are refused",
            period_s=0.1,
        )
        check_alarm(node, "topic_low_disk_node", "publishes refused")
    finally:
        if node.alive():
            node.kill()
        subprocess.run(["umount", "--lazy", node.data_dir], check=True)


if __name__ == "__main__":
    lib.main(globals())
