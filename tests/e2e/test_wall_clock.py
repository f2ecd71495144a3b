"""Timers for a time of day on a node whose wall clock the test sets."""

import time
from pathlib import Path

import lib
from lib import Node, Workspace, check, check_equal
from test_backup_schedule import _start_with_faults
from test_backup_topics import _restore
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
    _restore(node, backup)
    clock.symlink_to(str(2 * HOUR_S))
    _start_with_faults(node, FAKE_CLOCK=str(clock))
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


if __name__ == "__main__":
    lib.main(globals())
