"""Scheduled backups while their disk or the target of uploads is away, and when the node stops."""

import contextlib
import os
import shutil
import threading
from pathlib import Path

import dongting_client
import lib
from lib import check, check_equal, until
from helpers.backups import (
    await_shipped,
    put_and_ship,
    restored_value,
    scheduled_backups,
    shipping_node,
)
from helpers.monitoring import metrics


@contextlib.contextmanager
def small_disk(workspace, name):
    disk = workspace.directory(name)
    lib.mount_small(disk, 20)
    try:
        yield Path(disk)
    finally:
        lib.run(["umount", "--lazy", disk], code=None)


def await_alarms(node, count):
    until(lambda: metrics(node)["setting_alarms"] == count, f"{count} alarms", period_s=0.05)


def outlast_unmounting(workspace, below):
    point = Path(workspace.directory("point"))
    mount, unmount = ["mount", "--bind", f"{workspace.path}/disk", point], ["umount", "-l", point]
    with small_disk(workspace, "disk"):
        lib.run(mount)
        try:
            node, folder = shipping_node(workspace, folder=point / below)
            before = put_and_ship(node, "before")
            lib.run(unmount)
            node.wait_log("(?s)is not mounted.*alarm: the setting backup-dir")
            node.ctl("put", "shop.k", "meanwhile")
            lib.run(mount)
            await_alarms(node, 0)
            await_shipped(node)
            check_equal(restored_value(workspace, folder), "meanwhile")

            node.stop()
            lib.run(unmount)
            node.settings["backup_dir"] = f"{folder}/"  # It is the same directory.
            node.start()
            await_alarms(node, 1)
            check_equal(os.listdir(point), [], "what is below the mount point")
            lib.run(mount)
            await_alarms(node, 0)
            check_equal(restored_value(workspace, folder, "--until", before), "before")

            lib.run(unmount)
            await_alarms(node, 1)
            os.remove(Path(node.data_dir, "backup_disk"))
            until(lambda: scheduled_backups(folder), "the operator has accepted the disk below")
        finally:
            lib.run(unmount, code=None)


def test_nothing_is_written_while_the_disk_above_backup_dir_is_unmounted(workspace):
    outlast_unmounting(workspace, "backups")


def test_nothing_is_written_while_backup_dir_itself_is_unmounted(workspace):
    outlast_unmounting(workspace, "")


def test_a_disk_that_another_program_fills_for_a_while_costs_no_moment(workspace):
    with small_disk(workspace, "backups") as disk:
        node, folder = shipping_node(workspace)
        for _ in range(4):
            node.ctl("put", "shop.large", "-", stdin=b"L" * 800000)
        before = put_and_ship(node, "before")
        lib.run(["cp", "/dev/zero", disk / "dump"], code=1)
        node.ctl("put", "shop.k", "meanwhile")
        node.wait_log("not shipped to backup-dir.*No space")
        os.remove(disk / "dump")
        await_shipped(node)
        check_equal(len(scheduled_backups(folder)), 1, "backups")
        check_equal(restored_value(workspace, folder, "--until", before), "before")
        check_equal(restored_value(workspace, folder), "meanwhile")


def uploading_node(workspace, **settings):
    """Its uploads fail while the file `down` exists."""
    far, down = Path(workspace.directory("far")), Path(workspace.path, "down")
    command = f'test ! -e {down}; d={far}/$DONGTING_BACKUP; mkdir -p "$d"; tar -xC "$d"'
    node, folder = shipping_node(
        workspace, backup_upload=command, backup_upload_log="yes", **settings
    )
    return node, folder, far, down


def await_backups(node, count):
    total = "scheduled_backups_total"
    least = metrics(node)[total] + count
    until(lambda: metrics(node)[total] >= least, "further backups", period_s=0.05)


def test_failed_uploads_are_made_up_for_after_later_backups_and_a_restart(workspace):
    node, _, far, down = uploading_node(workspace, backup_every="1s", backup_keep=99)
    down.touch()
    moments = {}
    for value in "first", "second":
        moments[value] = put_and_ship(node, value)
        await_backups(node, 1)
    await_alarms(node, 1)
    node.stop()
    down.unlink()
    node.start()
    await_backups(node, 1)
    node.stop()
    for value, moment in moments.items():
        check_equal(restored_value(workspace, far, "--until", moment), value)


def test_a_backup_that_goes_before_its_upload_keeps_the_alarm_on(workspace):
    node, folder, _, down = uploading_node(workspace, backup_every="1s", backup_keep=1)
    await_backups(node, 1)
    check("have a gap" not in node.log(), "retention waits for the end of the log")
    down.touch()
    node.wait_log("the uploads have a gap")
    down.unlink()
    start = len(node.log())
    node.restart()
    node.wait_log("(?s)stopped.* is uploaded", start)
    await_alarms(node, 1)
    next(folder.glob(".not-uploaded-*")).unlink()
    await_alarms(node, 0)


def test_a_clean_stop_ships_and_uploads_every_acknowledged_write(workspace):
    node, folder, far, _ = uploading_node(workspace)
    node.restart(backup_log_every="1h")
    until(lambda: metrics(node).get("scheduled_backup_log_timestamp_seconds"), "the first round")
    client, acknowledged = dongting_client.Client(node.endpoint, timeout=2), []

    def write():
        with contextlib.suppress(Exception):
            while True:
                client.put("shop.k", str(len(acknowledged) + 1).encode())
                acknowledged.append(True)

    writer = threading.Thread(target=write)
    writer.start()
    until(lambda: len(acknowledged) > 20, "the client is writing")
    node.stop()
    writer.join()
    client.close()
    for place in folder, far:
        check(int(restored_value(workspace, place)) >= len(acknowledged), f"all are in {place}")


def test_a_clean_stop_ships_the_last_writes_while_another_node_is_down(workspace):
    cluster, folder = lib.Cluster(workspace, 3).start(), Path(workspace.path, "backups")
    cluster.ctl("put", "-p", "shop.k", "base")
    cluster.nodes[1].restart(backup_dir=folder, backup_log_every="1h")
    until(lambda: list(folder.glob("*.log/*.piece")), "the first round")
    cluster.nodes[3].stop()
    cluster.ctl("put", "shop.k", "last")
    cluster.nodes[1].stop()
    check_equal(restored_value(workspace, folder), "last")


def test_a_clean_stop_takes_a_backup_if_the_log_cannot_go_on(workspace):
    node, folder, far, _ = uploading_node(workspace, backup_keep=1)
    node.ctl("group", "add", "9")
    await_shipped(node)
    for gap in ("group", "rm", "9"), ("forget", "--versions", "shop.k"):
        node.restart(backup_log_every="1h")
        until(lambda: metrics(node).get("scheduled_backup_log_timestamp_seconds"), "a round")
        node.ctl("put", "shop.k", "before")
        node.ctl(*gap, "--yes")
        node.ctl("put", "shop.k", gap[0])
        node.stop()
        for place in folder, far:
            check_equal(restored_value(workspace, place), gap[0], f"the value in {place}")
        check_equal(len(scheduled_backups(folder)), 1, "backups")
        node.start()
    check("may be missing" not in node.log(), node.log())


def test_a_clean_stop_takes_the_first_backup_or_warns(workspace):
    folder = Path(workspace.file("backups", b"in the way"))
    node = workspace.node(backup_dir=folder / "own")
    node.stop()
    check("last writes before this stop may be missing" in node.log(), node.log())
    node.start()
    node.ctl("put", "-p", "shop.k", "last")
    folder.unlink()
    folder.mkdir()
    node.stop()
    check_equal(restored_value(workspace, folder / "own"), "last")


def test_a_log_goes_when_its_backup_has_gone(workspace):
    node, folder = shipping_node(workspace)
    put_and_ship(node, "first")
    node.stop()
    (backup,) = scheduled_backups(folder)
    others = [folder / backup.name.replace("-node1-", f"-node{number}-") for number in (2, 3)]
    for other in others:
        shutil.copytree(f"{backup}.log", f"{other}.log")
    shutil.move(backup, f"{others[1]}.kept")
    node.start()
    await_shipped(node)
    logs = [Path(f"{path}.log").exists() for path in (backup, *others)]
    check_equal(logs, [False, False, True], "the logs that are left")


if __name__ == "__main__":
    lib.main(globals())
