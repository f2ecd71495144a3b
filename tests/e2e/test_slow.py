"""Where the time of requests goes: put --trace, dtctl slow, the line in the log, histograms."""

from __future__ import annotations

import json
import re
import time
import urllib.request

import lib
from lib import Cluster, Workspace, check, check_equal, until
from proxy import Proxy

NODE_STAGES = ("queue", "leader", "disk", "quorum", "apply")


def buckets(node: lib.Node, name: str) -> dict[str, float]:
    """The samples of a histogram, by what tells them apart."""
    address = node.wait_log(r"metrics at (http://\S+)").group(1)
    with urllib.request.urlopen(address, timeout=10) as page:
        text = page.read().decode()
    return {
        rest: float(value)
        for rest, value in re.findall(rf"^dongting_{name}_(\S+) (\S+)$", text, re.M)
    }


def traced(err: str) -> dict[str, float]:
    """The milliseconds of each stage of a trace. Each must have a bar, and they must add up."""
    whole = re.search(r"^\w+ took (\S+) ms$", err, re.M)
    check(whole, f"a total: {err}")
    stages = {name: float(ms) for name, ms in re.findall(r"^(\w+) +(\S+) ms  \| *=", err, re.M)}
    check(abs(sum(stages.values()) - float(whole.group(1))) < 0.06, f"the stages add up: {err}")
    return stages


def slowest_refused(records: list[dict], operation: str) -> dict:
    """The slowest request that its group refused. The stages of all records must add up."""
    for record in records:
        check_equal(sum(record[f"{name}_us"] for name in NODE_STAGES), record["took_us"], record)
    refused = [row for row in records if row["operation"] == operation and row["code"] >= 64]
    check(refused, f"a refused {operation}: {records}")
    return refused[0]


def test_a_write_that_waited_for_others_says_for_whom(workspace: Workspace) -> None:
    cluster = Cluster(
        workspace, metrics="tcp://127.0.0.1:*", election_time="5s", heartbeat="100ms"
    ).start()
    began = time.monotonic()
    cluster.ctl("put", "-p", "app.secretname", "1")
    first_put_s = time.monotonic() - began
    leader = cluster.nodes[cluster.leader()]
    others = [node for node in cluster.nodes.values() if node is not leader]
    for node in others:
        node.pause()
    began = time.monotonic()
    client = leader.ctl_start("put", "app.secretname", "a value", "--trace", "--timeout", "30s")

    def awaits_quorum() -> bool:
        status = leader.ctl("status", "-o", "json").record()
        return bool(status["durable_index"] > status["commit_index"])

    until(awaits_quorum, "the write is on the leader's disk")
    # The wait must be longer than every earlier stage and request, and than the second in which a
    # node logs only one slow request.
    time.sleep(max(1.1, first_put_s + 0.1, time.monotonic() - began))
    start = len(leader.log())
    others[0].resume()
    err = client.communicate(timeout=40)[1].decode()
    check_equal(client.returncode, 0, err)
    others[1].resume()
    number = int(others[0].name.removeprefix("node"))
    stages = traced(err)
    check(
        stages["quorum"] > 100 and stages["quorum"] == max(stages.values()),
        f"the quorum took longest: {err}",
    )
    check(f"node {number} was the last" in err, err)

    slowest = leader.ctl("slow", "-o", "json").records()[0]
    check_equal(
        (slowest["operation"], slowest["key"]["text"], slowest["agreed_by"]),
        ("put", "app.secretname", number),
        "slowest",
    )
    check(
        slowest["took_us"] >= slowest["agreed_us"] > 1000000 > slowest["taken_us"],
        f"stages: {slowest}",
    )
    line = leader.ctl("slow", "-c", "1").text
    check(
        re.search(r"put app.secretname\t(queue|disk) ", line) and f"(node {number})" in line, line
    )
    told = leader.wait_log(r"slow request: (put in group 1 took .*)", start).group(1)
    check(f"(node {number})" in told, told)
    check("secretname" not in leader.log() and "a value" not in leader.log(), "logs name no keys")

    put = buckets(leader, "request_duration_seconds")
    check(put['count{operation="put"}'] >= 2, "puts are counted")
    check(
        put['bucket{operation="put",le="0.1"}'] < put['bucket{operation="put",le="+Inf"}'],
        "one was slow",
    )
    check(buckets(leader, "commit_duration_seconds")["sum"] > 0.1, "so was its commit")
    check(buckets(leader, "log_write_duration_seconds")["count"] > 0, "writes to the disk")
    trips = buckets(leader, "peer_round_trip_seconds")
    check_equal(
        {key for key in trips if key.startswith("count")},
        {f'count{{peer="{node.name.removeprefix("node")}"}}' for node in others},
        "the way to each",
    )


def test_the_network_and_connecting_have_bars(workspace: Workspace) -> None:
    node = workspace.node()
    proxy = Proxy(dict)
    proxy.source = lambda _writer: "client"
    try:
        port = proxy.listen("node", int(node.endpoint.rsplit(":", 1)[1]))
        proxy.set("client", "node", "delay", delay_s=0.1)
        dtctl = [workspace.program("dtctl"), "--endpoint", f"tcp://127.0.0.1:{port}"]
        for command in (["put", "k", "v"], ["get", "k"]):
            err = lib.run([*dtctl, *command, "--trace"]).err
            stages = traced(err)
            check(stages["connect"] >= 100 and stages["network"] >= 100, err)
    finally:
        proxy.close()


def test_a_follower_redirects_writes_and_confirms_reads(workspace: Workspace) -> None:
    cluster = Cluster(workspace, election_time="2s").start()
    cluster.ctl("put", "k", "1")
    follower = cluster.nodes[cluster.leader() % 3 + 1]
    err = follower.ctl("put", "k", "2", "--trace").err
    check("redirect" in traced(err) and "leader" not in traced(err), err)
    err = follower.ctl("get", "k", "--trace").err
    check("quorum" in traced(err) and not {"leader", "disk"} & set(traced(err)), err)


def test_an_election_counts_as_waiting_for_a_leader(workspace: Workspace) -> None:
    cluster = Cluster(workspace, election_time="2s", console="tcp://127.0.0.1:*").start()
    cluster.ctl("put", "k", "1")
    cluster.caught_up()
    number = cluster.leader()
    follower, other = (node for key, node in cluster.nodes.items() if key != number)
    # No election can end until the requests have been sent, however slow this machine is.
    other.pause()
    cluster.nodes[number].pause()
    commands = (["get", "k"], ["put", "k", "2"])
    clients = [follower.ctl_start(*command, "--trace", "--timeout", "60s") for command in commands]
    own = int(follower.name.removeprefix("node"))
    until(lambda: cluster.status(own).get("leader", number) != number, "the leader is missed")
    time.sleep(0.5)
    cluster.nodes[number].kill()
    other.resume()
    for client in clients:
        err = client.communicate(timeout=70)[1].decode()
        check_equal(client.returncode, 0, err)
        check(traced(err)["leader"] > 100 and "redirect" not in traced(err), err)

    address = follower.wait_log(r"console at (http://[^/\s]+)").group(1)
    with urllib.request.urlopen(f"{address}/v1/slow", timeout=30) as page:
        items = json.load(page)["items"]
    for records in (items, follower.ctl("slow", "-o", "json", code=6).records()):
        read = slowest_refused(records, "get")
        check(read["leader_us"] > read["apply_us"], f"refused: {read}")


def test_a_write_that_a_lone_leader_gave_up_waited_for_a_quorum(workspace: Workspace) -> None:
    cluster = Cluster(workspace, election_time="2s").start()
    cluster.ctl("put", "k", "1")
    leader = cluster.nodes[cluster.leader()]
    for node in cluster.nodes.values():
        if node is not leader:
            node.kill()
    ran = leader.ctl("put", "k", "2", "--trace", "--timeout", "10s", code=None)
    check(ran.code != 0, "there is no quorum")
    stages = traced(ran.err)
    check(stages.get("quorum", 0) + stages.get("leader", 0) > stages.get("apply", 0) + 100, ran.err)
    ran = leader.ctl("slow", "-o", "json", code=6)
    check_equal(ran.err.count("was left out"), 2, ran.err)
    write = slowest_refused(ran.records(), "put")
    check(write["quorum_us"] > write["apply_us"], f"refused: {write}")


def test_a_group_that_is_named_is_the_only_one(workspace: Workspace) -> None:
    node = workspace.node(groups="1,2")
    for group in ("1", "2"):
        node.ctl("--group", group, "put", f"key{group}", "1")
    check_equal(
        {record["group"] for record in node.ctl("slow", "-o", "json").records()},
        {1, 2},
        "all of the node's",
    )
    check_equal(
        {record["group"] for record in node.ctl("--group", "2", "slow", "-o", "json").records()},
        {2},
    )
    ran = node.ctl("--group", "9", "slow", code=2)
    check(
        not ran.text and "dtctl group ls" in ran.err, f"there is no such group: {ran.text}{ran.err}"
    )


def test_who_waits_on_purpose_is_not_slow(workspace: Workspace) -> None:
    node = workspace.node(slow_request="50ms")
    holder = node.ctl_start("lock", "door", "--", "sleep", "60")
    until(lambda: node.ctl("lock", "--list", "door", code=None).lines, "the lock is held")
    node.ctl("lock", "--wait", "2s", "door", "--", "true", code=4)
    time.sleep(0.1)
    holder.kill()
    rows = node.ctl("slow", "-o", "json").records()
    check(rows, "some requests are told, however quick they were")
    check(all(row["took_us"] < 1900000 for row in rows), f"nobody who waited for a lock: {rows[0]}")


def test_without_a_threshold_nothing_is_logged(workspace: Workspace) -> None:
    node = workspace.node(slow_request="0s")
    node.ctl("put", "k", "v")
    check(node.ctl("get", "k", "--trace").err.startswith("get took "), "a read has stages, too")
    node.stop()  # The log is complete only now.
    check("slow request" not in node.log(), "the log")


if __name__ == "__main__":
    lib.main(globals())
