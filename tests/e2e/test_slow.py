"""Where the time of requests goes: put --trace, dtctl slow, the line in the log, histograms."""

from __future__ import annotations

import re
import threading
import time
import urllib.request

import lib
from lib import Cluster, Workspace, check, check_equal, until


def buckets(node: lib.Node, name: str) -> dict[str, float]:
    """The samples of a histogram, by what tells them apart."""
    address = node.wait_log(r"metrics at (http://\S+)").group(1)
    with urllib.request.urlopen(address, timeout=10) as page:
        text = page.read().decode()
    return {
        rest: float(value)
        for rest, value in re.findall(rf"^dongting_{name}_(\S+) (\S+)$", text, re.M)
    }


def test_a_write_that_waited_for_others_says_for_whom(workspace: Workspace) -> None:
    cluster = Cluster(
        workspace, metrics="tcp://127.0.0.1:*", election_time="5s", heartbeat="100ms"
    ).start()
    cluster.ctl("put", "-p", "app.secretname", "1")
    leader = cluster.nodes[cluster.leader()]
    others = [node for node in cluster.nodes.values() if node is not leader]
    for node in others:
        node.pause()
    timer = threading.Timer(0.5, others[0].resume)
    timer.start()
    err = leader.ctl("put", "app.secretname", "a value", "--trace").err
    timer.join()
    others[1].resume()
    number = int(others[0].name.removeprefix("node"))
    stages = {
        name: float(ms) for name, ms in re.findall(r"^(\w+) +(\S+) ms", err, re.M)
    }  # without those of less than 1 us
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
        slowest["took_us"] >= slowest["agreed_us"] > 100000 > slowest["taken_us"],
        f"stages: {slowest}",
    )
    line = leader.ctl("slow", "-c", "1").text
    check(
        re.search(r"put app.secretname\t(queue|disk) ", line) and f"(node {number})" in line, line
    )
    told = leader.wait_log(r"slow request: (put in group 1 took .*)").group(1)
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
    node.ctl("lock", "--wait", "300ms", "door", "--", "true", code=4)
    time.sleep(0.1)
    holder.kill()
    rows = node.ctl("slow", "-o", "json").records()
    check(rows, "some requests are told, however quick they were")
    check(all(row["took_us"] < 290000 for row in rows), f"nobody who waited for a lock: {rows[0]}")


def test_without_a_threshold_nothing_is_logged(workspace: Workspace) -> None:
    node = workspace.node(slow_request="0s")
    node.ctl("put", "k", "v")
    check(node.ctl("get", "k", "--trace").err.startswith("get took "), "a read has stages, too")
    check("slow request" not in node.log(), "the log")


if __name__ == "__main__":
    lib.main(globals())
