"""Timers for a time of day on a node whose wall clock the test sets."""

import time
from pathlib import Path

import lib
from lib import Cluster, Node, Workspace, check, check_equal, until
from helpers.backups import restore_backup, start_with_faults
from test_metrics import page

HOUR_S = 3600


def _hours_left(node: Node, name: str) -> int:
    timer = node.ctl("timer", "show", "t", name, "-o", "json").record()
    return round(timer["left_ms"] / 1000 / HOUR_S)


def test_a_time_of_day_survives_a_restore_and_follows_a_jump(workspace: Workspace) -> None:
    old, backup = workspace.node(), Path(workspace.path, "backup")
    old.ctl("topic", "add", "t")
    for hours in (1, 5):
        due = time.strftime("%Y-%m-%dT%H:%M:%SZ", time.gmtime(time.time() + hours * HOUR_S))
        old.ctl("timer", "set", "t", f"at-{hours}", "--at", due, f"after {hours}")
    old.ctl("timer", "set", "t", "delay", "--delay", "1h", "delayed")
    old.ctl("backup", "save", str(backup))

    address, clock = f"127.0.0.1:{lib.free_ports(1)[0]}", Path(workspace.path, "clock")
    node = workspace.node("new", start=False, metrics=f"tcp://{address}")
    restore_backup(node, backup)
    clock.symlink_to(str(2 * HOUR_S))
    start_with_faults(node, FAKE_CLOCK=str(clock))
    check_equal(node.ctl("read", "t", "--from", "0", "-f", "-n1").lines, ["after 1"])
    check_equal((_hours_left(node, "at-5"), _hours_left(node, "delay")), (3, 1))
    check_equal(node.ctl("cluster", "-o", "json").record()["health"], "ok")

    later = Path(workspace.path, "later")
    later.symlink_to(str(6 * HOUR_S))
    later.replace(clock)
    node.wait_log(r"the wall clock has jumped forward by 14(399|400)\.\d s")
    check_equal(node.ctl("read", "t", "--from", "1", "-f", "-n1").lines, ["after 5"])
    check_equal(_hours_left(node, "delay"), 1)
    check("\ndongting_clock_jump_seconds 14" in page(address, "/metrics")[1], "a metric")
    ran = node.ctl("cluster", "-o", "json", code=6)
    check_equal(ran.record()["health"], "clock jumped")
    check("check time synchronization" in ran.err, ran.err)


def test_a_leader_that_starts_with_a_wrong_clock_raises_the_alarm(workspace: Workspace) -> None:
    cluster, clock = Cluster(workspace), Path(workspace.path, "clock")
    addresses = [f"127.0.0.1:{port}" for port in lib.free_ports(3)]
    for node, address in zip(cluster.nodes.values(), addresses):
        node.settings["metrics"] = f"tcp://{address}"
    cluster.start()
    cluster.ctl("topic", "add", "t")

    def lead_with(number: int, hours: int) -> None:
        cluster.nodes[number].stop()
        own = clock.with_name(f"clock{number}")
        own.symlink_to(str(hours * HOUR_S))
        start_with_faults(cluster.nodes[number], FAKE_CLOCK=str(own))
        until(lambda: cluster.ctl("transfer-leader", str(number), code=None).code == 0, "it leads")

    def alarms() -> list[bool]:
        return [
            "\ndongting_clock_jump_seconds 0\n" not in page(a, "/metrics")[1] for a in addresses
        ]

    lead_with(1, -24)
    cluster.ctl("timer", "set", "t", "delay", "--delay", "1h", "delayed")
    cluster.settle()
    check_equal(alarms(), [False] * 3, "no timer follows the clocks")
    due = time.strftime("%Y-%m-%dT%H:%M:%SZ", time.gmtime(time.time() + HOUR_S))
    cluster.ctl("timer", "set", "t", "at", "--at", due, "early")
    until(lambda: alarms() == [True, False, False], "the leader knows that it is behind")
    lead_with(3, 24)
    until(lambda: alarms()[1], "a follower knows that the leader is ahead")
    cluster.nodes[2].wait_log(r"the wall clock of node 3 is 86\d{3}\.\d s ahead")
    ran = cluster.ctl("cluster", code=6)
    check("clocks differ" in ran.text and "the wall clock of node 3 was 86" in ran.err, ran)


def _with_clock_of_node_3(workspace: Workspace, hours: int, **settings: str) -> Cluster:
    cluster, clock = Cluster(workspace, **settings).start(), Path(workspace.path, "clock")
    cluster.nodes[3].stop()
    clock.symlink_to(str(hours * HOUR_S))
    start_with_faults(cluster.nodes[3], FAKE_CLOCK=str(clock))
    return cluster


def _lead(cluster: Cluster, group: int, number: int) -> None:
    words = ("--group", str(group), "transfer-leader", str(number))
    until(lambda: cluster.ctl(*words, code=None).code == 0, "it leads")


def test_the_node_whose_clock_is_in_the_minority_is_marked(workspace: Workspace) -> None:
    cluster = _with_clock_of_node_3(workspace, 24)
    _lead(cluster, 1, 1)
    cluster.ctl("topic", "add", "t")
    cluster.settle()
    due = time.strftime("%Y-%m-%dT%H:%M:%SZ", time.gmtime(time.time() + HOUR_S))
    cluster.ctl("timer", "set", "t", "at", "--at", due, "early")
    for number in (1, 2):
        cluster.nodes[number].wait_log("the wall clock of node 3 is")
    ran = cluster.ctl("cluster", code=6)
    check_equal([line[0] for line in ran.lines if "clocks differ" in line], ["3"])
    check("ahead of most others" in ran.err, ran.err)
    _lead(cluster, 1, 3)
    until(lambda: _hours_left(cluster.nodes[3], "at") == 1, "reads go by the group's time")


def test_revert_allows_for_the_clocks_of_a_mounted_group(workspace: Workspace) -> None:
    cluster = _with_clock_of_node_3(workspace, -1, groups="1,2")
    _lead(cluster, 1, 1)
    _lead(cluster, 2, 3)
    cluster.ctl("mount", "-p", "app.m", "2")

    def mark() -> str:
        cluster.ctl("put", "app.m.k", "before")
        cluster.ctl("put", "app.k", "before")
        return str(cluster.ctl("put", "app.k", "good", "-o", "json").record()["index"])

    index = mark()
    cluster.ctl("put", "app.m.k", "after")
    _lead(cluster, 2, 1)  # The wrong clock is no longer that of a leader.
    cluster.ctl("put", "app.k", "stays")
    said = cluster.ctl("revert", "app", index, code=1).err
    check("cannot show" in said and "clocks differ by up to 3" in said, said)
    check_equal(cluster.ctl("get", "app.k").text, "stays")
    said = cluster.ctl("diff", "app", index, code=1).err
    check("app.m is left out" in said and "clocks differ by up to 3" in said, said)
    cluster.ctl("versions", "app", "--count", "9")
    index = mark()
    for words, code in (
        (("revert", "app", index), 1),
        (("diff", "app", index), 1),
        (("log", "app"), 0),
    ):
        said = cluster.ctl(*words, code=code).err
        check("the clocks cannot show" in said, said)
    cluster.ctl("versions", "app", "--off", "--yes")
    cluster.nodes[3].stop()
    said = cluster.ctl("revert", "app", mark()).err
    check("left out" not in said and "did not report their clocks" in said, said)
    cluster.nodes[3].start()
    check_equal(cluster.ctl("revert", "app", mark()).err, "", "the clocks agree")


if __name__ == "__main__":
    lib.main(globals())
