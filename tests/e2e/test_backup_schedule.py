"""Scheduled backups: what nodes write to backup-dir, what they remove there, and when."""

import fcntl
import json
import os
import re
import shutil
import time
from pathlib import Path

import lib
from lib import Node, Workspace, check, check_equal, until
from helpers.access import Guarded
from helpers.backups import scheduled_backups, start_with_faults
from helpers.groups import add_group_apart
from helpers.monitoring import ANY_PORT, metrics


def _await(node: Node, name: str, least: float = 1) -> None:
    until(lambda: metrics(node).get(name, 0) >= least, f"{name} reaches {least}", period_s=0.05)


def _await_more(node: Node, count: int) -> None:
    _await(node, "scheduled_backups_total", metrics(node)["scheduled_backups_total"] + count)


def _verify(workspace: Workspace, backup: Path, *flags: str) -> None:
    lib.run([workspace.program("dtctl"), "backup", "verify", str(backup), *flags])


def test_settings_are_checked_at_the_start(workspace: Workspace) -> None:
    data, folder = Path(workspace.path, "data"), Path(workspace.path, "backups")
    good = ["--backup-dir", str(folder)]
    for flags, said, stops in (
        (["--backup-every", "1h"], "unless backup-dir is set", True),
        ([*good, "--backup-keep", "0"], "backup-keep: 0 is outside", True),
        ([*good, "--backup-every", "0s"], "backup-every: 0s is outside", True),
        ([*good, "--backup-encrypt-to", "backup.key"], "key 1 is not a valid public key", True),
        ([*good, "--backup-encrypt-to", "0" * 64], "key 1 is not a valid public key", True),
        (["--backup-dir", str(data)], "is inside data-dir", False),
        (["--backup-dir", workspace.file("file")], "Not a directory", False),
        (["--backup-dir", str(folder / "a/b")], "No such file", False),
    ):
        dtd = [workspace.program("dtd"), "--data-dir", str(data), "--service", ANY_PORT, *flags]
        if stops:
            check(said in lib.run(dtd, code=2).err, said)
        check(said in lib.run([*dtd, "--check-config"], code=2).err, said)
    lib.run([workspace.program("dtd"), "--check-config", *good])
    check(not data.exists() and not folder.exists(), "nothing is created")


def test_retention_removes_only_complete_backups_of_its_own(workspace: Workspace) -> None:
    folder = Path(workspace.path, "backups")
    settings = {"backup_dir": folder, "backup_keep": 2, "metrics": ANY_PORT, "groups": "1,2"}
    node = workspace.node(backup_every="1h", **settings)
    _await(node, "scheduled_backups_total")
    (first,) = scheduled_backups(folder)
    _verify(workspace, first)
    _verify(workspace, folder)
    other = Path(workspace.directory("other"))
    shutil.copytree(first, other / "monday")
    ran = lib.run([workspace.program("dtctl"), "backup", "verify", str(other)], code=1)
    check(f"such as {other / 'monday'}" in ran.err, ran.err)
    restore = [workspace.program("dtd"), "--data-dir", str(Path(workspace.path, "new"))]
    for source, said in ((other, "contains backups"), (workspace.directory("e"), "no backup in")):
        check(said in lib.run([*restore, "--restore", str(source)], code=1).err, said)
    taken = metrics(node)["cluster_backup_timestamp_seconds"]
    check(abs(time.time() - taken) < 300, f"the time of the backup, {taken}")

    stem = first.name[:-1]
    owner = stem.split("Z-")[1][:-1]
    damaged, by_hand, link, locked = (folder / f"{stem}{number}" for number in (2, 3, 4, 5))
    for copy in (damaged, locked, folder / "monday", folder / f"{stem}6.removing"):
        shutil.copytree(first, copy)
    os.truncate(damaged / "group-2.snapshot", 10)
    node.ctl("backup", "save", str(by_hand))
    link.symlink_to("monday")
    (first / "notes.txt").write_text("mine")
    shutil.copytree(locked, folder / f".unfinished-{owner}/.draft")
    node.restart()
    due = node.wait_log(r"(?s)stopping.*next backup to \S+ is due in (\d+) s").group(1)
    check(int(due) > 3000, f"a restart takes no backup, but the next is due in {due} s")
    check_equal(metrics(node)["cluster_backup_timestamp_seconds"], taken, "after a restart")
    check_equal([*folder.glob(".unfinished*"), *folder.glob("*.removing")], [], "leftovers")

    reader = os.open(locked, os.O_RDONLY)
    fcntl.flock(reader, fcntl.LOCK_SH)
    node.restart(backup_every="1s")
    _await(node, "scheduled_backups_total", 2)
    _verify(workspace, locked)
    os.close(reader)
    until(lambda: not locked.exists(), "the backup goes once nobody reads it")
    node.stop()
    check_equal(
        scheduled_backups(folder)[:-2], [first, damaged, by_hand, link], "what is not removed"
    )
    check_equal(os.listdir(first), ["notes.txt"])
    reported = re.findall(r"the backup (\S+) (?:is damaged|has vanished)", node.log())
    check_equal(set(reported), {str(damaged)}, "backups that are reported as lost")
    for backup in (by_hand, folder / "monday", *scheduled_backups(folder)[-2:]):
        _verify(workspace, backup)


def test_lost_data_does_not_rotate_the_last_good_backup_away(workspace: Workspace) -> None:
    folder = Path(workspace.path, "backups")
    node = workspace.node(
        backup_dir=folder, backup_every="1s", backup_keep=1, metrics=ANY_PORT, cluster_id=5
    )
    node.ctl("group", "add", "2", "--voters", "1")
    node.ctl("--group", "2", "put", "key", "IN-GROUP-2")
    node.ctl("put", "key", "IN-GROUP-1")
    _await_more(node, 2)
    node.ctl("group", "rm", "2")
    _await(node, "scheduled_backups_kept")
    node.stop()
    (kept,) = folder.glob("*.kept")
    (last,) = scheduled_backups(folder)

    shutil.rmtree(node.data_dir)
    node.start()
    _await(node, "scheduled_backups_total", 2)
    node.stop()
    check(b"IN-GROUP-2" in (kept / "group-2.snapshot").read_bytes(), "the removed group")
    check(b"IN-GROUP-1" in (last / "group-1.snapshot").read_bytes(), "the lost disk")
    check_equal(
        len(scheduled_backups(folder)), 2, "backups of the old and of the new data directory"
    )


def test_a_backup_that_is_damaged_or_has_vanished_is_logged_once(workspace: Workspace) -> None:
    folder = Path(workspace.path, "backups")
    node = workspace.node(backup_dir=folder, backup_every="1s", backup_keep=999, metrics=ANY_PORT)
    _await(node, "scheduled_backups_total", 3)
    changed, incomplete, gone = scheduled_backups(folder)[:3]
    with open(changed / "group-1.snapshot", "r+b") as file:
        file.write(b"same size")
    (incomplete / "cluster.catalog").unlink()
    gone.rename(folder / "elsewhere")
    node.wait_log(rf"{changed.name} is damaged \(group-1.snapshot: ")
    node.wait_log(rf"{incomplete.name} is damaged \((a file .* is missing|cluster.catalog: )")
    node.wait_log(rf"{gone.name} has vanished")
    _await_more(node, 1)
    node.stop()
    check_equal([node.log().count(what) for what in ("is damaged", "has vanished")], [2, 1])


def test_a_failure_is_reported_and_retried(workspace: Workspace) -> None:
    disk = Path(workspace.directory("disk"))
    node = workspace.node(backup_dir=disk / "backups", backup_every="1s", metrics=ANY_PORT)
    _await(node, "scheduled_backups_total")
    away = disk.rename(disk.with_name("away"))
    _await(node, "scheduled_backup_failing")
    node.wait_log(r"(?s)cannot .*No such file or directory.*next attempt is in 1 s")
    check(metrics(node)["scheduled_backup_failures_total"] >= 1, "the failure is counted")
    away.rename(disk)
    _await_more(node, 1)
    check_equal(metrics(node)["scheduled_backup_failing"], 0)


def test_any_failure_raises_the_alarm_until_a_backup_succeeds(workspace: Workspace) -> None:
    folder = Path(workspace.path, "backups")
    node = workspace.node(backup_dir=folder, backup_every="1s", metrics=ANY_PORT)
    _await(node, "scheduled_backups_total")
    node.stop()
    owner = scheduled_backups(folder)[0].name.split("Z-")[1].rsplit("-", 1)[0]
    obstacle = folder / f".unfinished-{owner}"
    obstacle.write_text("backup-dir itself can still be written to")
    node.start()
    _await(node, "setting_alarms")
    check("backup-dir" in node.ctl("cluster", code=6).err, "dtctl names the setting")
    obstacle.unlink()
    node.wait_log("(?s)alarm: the setting backup-dir.* is complete.* its alarm has ended")
    node.ctl("cluster")


def test_the_schedule_survives_jumps_of_the_clock(workspace: Workspace) -> None:
    folder, clock = Path(workspace.path, "backups"), Path(workspace.path, "clock")
    node = workspace.node(
        start=False, backup_dir=folder, backup_every="1s", backup_keep=1, metrics=ANY_PORT
    )
    clock.symlink_to(str(400 * 86400))
    start_with_faults(node, FAKE_CLOCK=str(clock))
    _await(node, "scheduled_backup_timestamp_seconds", time.time() + 399 * 86400)
    clock.unlink()
    _await_more(node, 2)
    check(metrics(node)["scheduled_backup_timestamp_seconds"] <= time.time(), "the present")
    clock.symlink_to(str(400 * 86400))
    _await(node, "scheduled_backup_timestamp_seconds", time.time() + 399 * 86400)

    node.restart(backup_every="1d")
    _await(node, "scheduled_backups_total")
    (left,) = scheduled_backups(folder)
    today = time.strftime("%Y%m%d", time.gmtime())
    check(
        left.name[:8] <= today, f"the backup from the future is replaced, but {left.name} is left"
    )


def test_a_file_system_that_hangs_holds_up_neither_clients_nor_the_stop(
    workspace: Workspace,
) -> None:
    folder = workspace.directory("backups")
    node = workspace.node(start=False, backup_dir=folder, metrics=ANY_PORT)
    start_with_faults(node, FAKE_HANG=folder)
    _await(node, "scheduled_backup_overdue_seconds", 0.1)
    node.ctl("put", "key", "value")
    node.stop(wait_s=15)
    check("not waiting for the file system" in node.log(), node.log())


def test_a_node_saves_groups_of_other_nodes_without_a_client_key(workspace: Workspace) -> None:
    guarded = Guarded(workspace, 3, spare=1, metrics=ANY_PORT)
    cluster = guarded.cluster
    apart = add_group_apart(cluster, guarded.admin)
    guarded.admin("mount", "orders", "104")
    guarded.admin("put", "orders.o1", "PAID")
    guarded.add("alice", "read orders")
    key = os.path.join(workspace.path, "backup.key")
    guarded.run("key", "new", key)
    public = guarded.run("key", "show", key, "-o", "json").record()["public_key"]

    # Node 4 shares no group with the others, and only the reconciler has a link to it at rest.
    folder = Path(workspace.path, "backups")
    voters = [cluster.nodes[number] for number in (1, 2, 3)]
    reconciler = until(
        lambda: next((n for n in voters if metrics(n).get("cluster_groups") == 2), None),
        "two groups",
    )
    taker, other = [node for node in voters if node is not reconciler]
    apart.restart(backup_dir=folder)
    taker.restart(backup_dir=folder, backup_every="1s", backup_keep=99, backup_encrypt_to=public)
    for node in (taker, apart):
        _await(node, "scheduled_backups_total")
        _await(node, "scheduled_backup_log_timestamp_seconds")
        (backup,) = folder.glob(f"*-node{node.settings['node_id']}-*-1")
        manifest = json.loads((backup / "manifest.json").read_text())
        check_equal(len(manifest["groups"]), 2, f"groups in {backup.name}")
        data = b"".join(path.read_bytes() for path in backup.iterdir())
        check_equal((b"PAID" in data, b"alice" in data), (node is apart,) * 2, "plain text")
        _verify(workspace, backup, *(["--decrypt-with", key] if node is taker else []))
        check("may be outdated" not in node.log(), node.log())
    _await(other, "cluster_backup_timestamp_seconds")

    def recorded_node() -> object:
        ran = guarded.admin("catalog", "show", "-o", "json", code=None)
        return ran.record()["last_backup_node"] if ran.code == 0 else None

    until(lambda: recorded_node() == taker.settings["node_id"], "the catalog names the node")

    apart.kill()
    taker.wait_log(r"group 104 cannot be saved: node 4", wait_s=90)
    _await(taker, "scheduled_backup_failing")
    complete = scheduled_backups(folder)
    until(lambda: any(folder.glob(".unfinished-*/.draft")), "the next attempt")
    began = time.monotonic()
    taker.stop()
    check(time.monotonic() - began < 4, "the stop does not wait for the dead node")
    check_equal(scheduled_backups(folder), complete, "after failures")
    check_equal(list(folder.glob(".unfinished-*")), [], "unfinished backups")


if __name__ == "__main__":
    lib.main(globals())
