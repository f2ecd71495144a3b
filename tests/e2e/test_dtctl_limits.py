"""What dtctl does and says when a command meets a limit of its group."""

from __future__ import annotations

import time

import lib
from lib import check, check_equal


def fill(node: lib.Node, prefix: str, count: int, value: str = "v") -> None:
    lines = "".join(f"put {prefix}{number} {value}\n" for number in range(count))
    node.ctl("batch", "-p", "-", stdin=lines.encode())


def test_txn_says_that_a_list_is_truncated(workspace: lib.Workspace) -> None:
    node = workspace.node()
    fill(node, "large.", 2, "x" * 1_000_000)
    fill(node, "many.", 10_001)
    fill(node, "fits.", 10_000)
    for path, truncated in (("large", True), ("many", True), ("fits", False)):
        check_equal("truncated" in node.ctl("txn", f"then ls {path}").err, truncated, path)
        records = node.ctl("txn", "-o", "json", f"then ls {path}").records()
        check_equal(records[1]["truncated"], truncated, path)


def test_group_set_waits_for_a_change_in_progress(workspace: lib.Workspace) -> None:
    cluster = lib.Cluster(workspace, 2, election_time="3s").start()
    number = cluster.leader()
    leader, follower = cluster.nodes[number], cluster.nodes[3 - number]
    cluster.ctl("group", "set", "1", "depth-max=100")
    follower.pause()
    settings = ("depth-max=101", "batch-items-max=102")
    changes = [leader.ctl_start("group", "set", "1", each, "-t", "30s") for each in settings]
    time.sleep(1)  # Neither can be committed, so the later one meets the earlier one.
    follower.resume()
    for change in changes:
        error = change.communicate(timeout=40)[1]
        check_equal(change.returncode, 0, error)
    shown = ["=".join(line.split()[:2]) for line in leader.ctl("group", "show", "1").lines]
    check(set(settings) <= set(shown), shown)


def test_the_reply_limit_does_not_refer_to_info(workspace: lib.Workspace) -> None:
    node = workspace.node()
    fill(node, "k", 1, "x" * 1_000_000)
    error = node.ctl("txn", "then get k0", *["get k0"] * 4, code=8).err
    check("4 MiB" in error and "dtctl info" not in error, error)


def test_no_group_setting_is_rounded_or_overridden_silently(workspace: lib.Workspace) -> None:
    node = workspace.node()
    for value in ("0.5ms", "1.5ms", "500us", "0.0005"):
        error = node.ctl("group", "set", "1", f"transaction-work-max={value}", code=2).err
        check("whole milliseconds" in error, error)
    command = ("group", "set", "1", "transaction-work-max=0.02s")
    check_equal(node.ctl(*command, "transaction-work-max=20ms").err, "")
    for other, warning in (
        ("transaction-work-max=5ms", "more than once"),
        ("transaction-work-max=default", "more than once"),
        ("sleep-after=0.5ms", "rounded down to 0ms"),
    ):
        check(warning in node.ctl(*command, other).err, other)


def test_group_show_aligns_its_rows(workspace: lib.Workspace) -> None:
    lines = workspace.node().ctl("group", "show", "1").lines
    check_equal(len({len(line) - len(line.split(maxsplit=1)[1]) for line in lines}), 1)
    check("transaction-work-max 0s by default".split() in [line.split() for line in lines], lines)


def test_a_restore_stays_within_transaction_work_max(workspace: lib.Workspace) -> None:
    node = workspace.node()
    # These fill a transaction that is accepted, so the refusal comes in the middle of the restore.
    fill(node, "app.a", 6, "x" * 1_000_000)
    fill(node, "app.b", 1200)
    node.ctl("group", "set", "1", "transaction-work-max=1ms")
    keys = node.ctl("ls", "app").lines
    for command, new_keys in (("backup", 10), ("snapshot", 600)):
        node.ctl(command, "save", f"{workspace.path}/{command}")
        node.ctl("rm", "-ry", "app")
        fill(node, "app.new", new_keys)
        ran = node.ctl(command, "restore", f"{workspace.path}/{command}", "app", "-y")
        check_equal(ran.err.count("smaller transactions"), 1)
        check_equal(node.ctl("ls", "app").lines, keys)
    node.ctl("quota", "set", ".", "--keys", "1300")
    ran = node.ctl("backup", "restore", f"{workspace.path}/backup", "app", "--to", "b", code=8)
    check("only after you have fixed the cause" in ran.err, ran.err)


def test_a_write_that_exceeds_a_log_segment_names_the_setting(workspace: lib.Workspace) -> None:
    node = workspace.node(segment_size="1MiB")
    file = workspace.file("big.env", b"a=%s\nb=%s\n" % (b"x" * 600_000, b"y" * 600_000))
    said = node.ctl("apply", file, "--to", "app", code=8).err
    check("raise segment-size" in said, said)


def test_a_refused_revert_lists_no_changes(workspace: lib.Workspace) -> None:
    node = workspace.node()
    index = str(node.ctl("put", "-p", "app.first", "v", "-o", "json").record()["index"])
    fill(node, "app.", 300)
    node.ctl("group", "set", "1", "transaction-work-max=1ms")
    check_equal(len(node.ctl("revert", "app", index, code=8).lines), 0)


def test_a_disconnected_watch_says_that_it_needs_the_history(workspace: lib.Workspace) -> None:
    node = workspace.node()
    watch = node.ctl_start("watch", "a", "--initial")
    check(any(b"state-end" in line for line in watch.stdout), "the watch begins")
    node.kill()
    note = next(line for line in watch.stderr if b"disconnected" in line)
    check(b"still in the history" in note, note)


if __name__ == "__main__":
    lib.main(globals())
