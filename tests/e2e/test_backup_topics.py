"""Topics in backups, restores and dtutl."""

import json
import os
import re
import shutil
import threading
from concurrent.futures import ThreadPoolExecutor
from pathlib import Path
from typing import Any

import dongting_client as wire
import lib
from lib import Cluster, Node, Workspace, check, check_equal, until
from helpers.access import DENIED, Guarded
from helpers.backups import (
    ctl_offline,
    restore_backup,
    restored_node,
    run_dtutl,
    scheduled_backups,
    topic_at,
)
from helpers.topics import CORRUPT, NOT_FOUND, Topic, files, flip, value
from operation_names import Op

IF_TOPIC_END = 10


def _as_admin(node: Node, group: int) -> Topic:
    topic = Topic(node)
    topic.client.close()
    topic.client = wire.Client(f"ipc://{node.data_dir}/admin.sock", group, timeout=30)
    return topic


def _write(clients: list[wire.Client], operation: int, body: list[Any]) -> None:
    """Repeat a write at each node until the leader has taken it."""
    until(lambda: any(c.wait(c.send(operation, body)).code in (0, 3) for c in clients), "a write")


def _filled(workspace: Workspace, **settings: Any) -> Node:
    """A node with the key k, 20 messages in the topic t, and the consumer t.c."""
    node: Node = workspace.node(**settings)
    Topic(node).publish(0, 20)
    Topic(node).call(Op.POSITION_SET, ["t.c", 7])
    node.ctl("put", "k", "saved")
    return node


def test_a_restore_replays_the_log_at_the_groups_feature_level(workspace: Workspace) -> None:
    node = workspace.node()
    topic = Topic(node)
    topic.publish(0, 5)
    node.ctl("quota", "set", ".", "--disk", "1000")
    topic.call(Op.SNAPSHOT_TAKE, None)
    check_equal(topic.ask(Op.PUBLISH, ["t", [[b"refused"]]]).code, 46, "OVER_QUOTA")
    node.kill()
    restored, _ = restored_node(workspace, Path(node.data_dir))
    check_equal(Topic(restored).call(Op.TOPIC_GET, ["t"])[2], 5, "the end of the topic")


def test_a_reader_from_before_a_restore_is_refused(workspace: Workspace) -> None:
    node = _filled(workspace)
    for generation in range(2):
        folder = Path(workspace.path, f"backup{generation}")
        node.ctl("backup", "save", str(folder))
        old_id = Topic(node).call(Op.TOPIC_GET, ["t"])[0]
        node, _ = restored_node(workspace, folder)
        topic = Topic(node)
        check_equal(
            topic.ask(Op.TOPIC_READ, ["t", 0, 20, 1, 0, 0, old_id]).code, NOT_FOUND, "a read"
        )
        check_equal(topic.ask(Op.POSITION_SET, ["t.c", 20, old_id]).code, NOT_FOUND, "a position")

        new_id, _, end, *_ = topic.call(Op.TOPIC_GET, ["t"])
        waiting = topic.client.send(Op.TOPIC_READ, ["t", 0, end, 1, 0, 60000, new_id])
        Topic(node).publish(end, end + 5)
        check_equal(topic.client.wait(waiting).body[4][0][1], [value(end)], "a waiting read")
        topic.verify(0, end + 5)


def test_a_backup_under_load_has_keys_positions_and_messages_of_one_moment(
    workspace: Workspace,
) -> None:
    cluster = Cluster(workspace, groups="1,2", snapshot_after="4MiB").start()
    cluster.ctl("mount", "far", "2")
    paths = {1: "t", 2: "far.t"}
    ends = dict.fromkeys(paths, 0)
    stop = threading.Event()

    def load(group: int) -> None:
        clients = [topic_at(node, group).client for node in cluster.nodes.values()]
        path = paths[group]
        _write(clients, Op.TOPIC_SET, [path, 0, [0, 1 << 20]])
        while not stop.wait(0.002):
            end = ends[group] + 5
            steps = [
                [Op.PUBLISH, [path, [[value(i)] for i in range(end - 5, end)]]],
                [Op.POSITION_SET, [path + ".c", end - 2]],
                [Op.PUT, [path + "_end", str(end)]],
            ]
            _write(clients, Op.TRANSACTION, [[[IF_TOPIC_END, path, end - 5]], steps])
            ends[group] = end

    folder = Path(workspace.path, "backup")
    with ThreadPoolExecutor() as pool:
        loads = [pool.submit(load, group) for group in paths]
        try:
            until(
                lambda: min(ends.values()) > 200 or any(each.done() for each in loads),
                "retention runs",
            )
            for node in cluster.nodes.values():
                acknowledged = dict(ends)
                node.ctl("backup", "save", str(folder))
                ctl_offline(workspace, "backup", "verify", str(folder))
        finally:
            stop.set()
        for each in loads:
            each.result()
    for node in cluster.nodes.values():
        node.kill()

    new = Cluster(workspace, 2, cluster_id=4242)
    for node in new.nodes.values():
        node.data_dir += "-new"
        restore_backup(node, folder)
        found = run_dtutl(node, "verify", "messages")
        check_equal(sum(each["files"] for each in found), len(list(folder.glob("*.msg"))), "files")
    new.start()
    for node in new.nodes.values():
        for group, path in paths.items():
            topic = topic_at(node, group)
            _, at, end, _, _, settings, consumers, *_ = topic.call(Op.TOPIC_GET, [path])
            check(0 < at < end - 50 and end >= acknowledged[group], f"{path} has {at} to {end}")
            check_equal(new.ctl("get", path + "_end").text, str(end))
            check_equal((settings[1], consumers[0][1]), (1 << 20, end - 2))
            while at < end:
                for _, message in topic.call(Op.TOPIC_READ, [path, 0, at])[4]:
                    check(message == [value(at)], f"the message at {at}")
                    at += 1


def test_an_encrypted_backup_hides_and_restores_messages(workspace: Workspace) -> None:
    node = _filled(workspace)
    folder, key = Path(workspace.path, "backup"), os.path.join(workspace.path, "backup.key")
    ctl_offline(workspace, "key", "new", key)
    for flags in ([], ["--encrypt-to", key], ["--encrypt-to", key]):
        node.ctl("backup", "save", str(folder), *flags)
    for path in folder.iterdir():
        check(value(3)[:30] not in path.read_bytes() and b"crc32c" not in path.read_bytes(), path)
    topic = Topic(restored_node(workspace, folder, "--decrypt-with", key)[0])
    topic.publish(20, 30)
    topic.verify(0, 30)
    for code in (0, 9):
        ctl_offline(workspace, "backup", "verify", str(folder), code=code)
        ctl_offline(workspace, "backup", "verify", str(folder), "--decrypt-with", key, code=code)
        flip(next(folder.glob("*.msg.enc")), 3)


def test_a_bad_message_file_is_named_before_anything_is_written(workspace: Workspace) -> None:
    node = _filled(workspace)
    good, bad = Path(workspace.path, "good"), Path(workspace.path, "bad")
    node.ctl("backup", "save", str(good))
    check_equal(json.loads((good / "manifest.json").read_text())["version"], 2)
    (file,) = good.glob("*.msg")
    new = workspace.node("refused", start=False)
    for name, spoil in (
        (file.name, os.remove),
        (file.name, lambda path: os.truncate(path, 8192)),
        (file.name.replace("0.msg", "7.msg"), lambda path: shutil.copy(file, path)),
        (file.name, lambda path: flip(path, 4)),
    ):
        shutil.rmtree(bad, ignore_errors=True)
        shutil.copytree(good, bad)
        spoil(bad / name)
        check(name in ctl_offline(workspace, "backup", "verify", str(bad), code=9).err, name)
        check(name in restore_backup(new, bad, code=9) and not os.path.exists(new.data_dir), name)

    new, said = restored_node(workspace, bad, "--salvage")
    check("LOST: offsets 1 to 2 of the topic t " in said, said)
    check("data was lost" in said.splitlines()[-1] and "is complete" not in said, said)
    topic = Topic(new)
    topic.verify(0, 1)
    topic.verify(3, 20)
    check_equal(topic.ask(Op.TOPIC_READ, ["t", 0, 2]).code, CORRUPT)
    again = Path(workspace.path, "again")
    check("trim the topic" in new.ctl("backup", "save", str(again), code=6).err, "the remedy")
    topic.call(Op.TOPIC_TRIM, ["t", 20])
    new.ctl("backup", "save", str(again))
    check_equal(json.loads((again / "manifest.json").read_text())["version"], 1)


def test_manual_and_scheduled_backups_fetch_from_other_nodes_under_access_rules(
    workspace: Workspace,
) -> None:
    guarded = Guarded(workspace, 2)
    cluster = guarded.cluster
    guarded.admin("group", "add", "5", "--voters", "2")
    _as_admin(cluster.nodes[2], 5).publish(0, 100)
    save = ("backup", "save", os.path.join(workspace.path, "manual"))
    guarded.ask(guarded.add("reader", "read ."), *save, node=1, code=DENIED)
    said = guarded.ask(guarded.add("nightly", "admin ."), *save, node=1).text
    check(f"{246 * 4096} bytes of messages" in said, said)
    folder, node = Path(workspace.path, "backups"), cluster.nodes[1]
    node.restart(backup_dir=folder, backup_every="1s", backup_keep=1)
    first = until(lambda: scheduled_backups(folder), "there is a backup")[0]
    until(lambda: not list(folder.glob(first.name + "*")), "retention removes all of it")
    node.stop()
    _as_admin(restored_node(workspace, scheduled_backups(folder)[-1])[0], 5).verify(0, 100)


def test_a_snapshot_file_leaves_out_messages_only_on_request(workspace: Workspace) -> None:
    node = _filled(workspace)
    file, folder = Path(workspace.path, "file"), Path(workspace.path, "all")
    refused = workspace.node("refused", start=False)
    node.ctl("snapshot", "save", "-", code=4)
    said = node.ctl("snapshot", "save", str(file), code=4).err
    check("dtctl backup save" in said and not file.exists(), said)
    node.ctl("snapshot", "save", str(file), "--keys-only")
    folder.mkdir()
    shutil.copy(file, folder / "group-1.snapshot")
    for path in file, folder:
        ctl_offline(workspace, "snapshot", "status", str(path), code=4)
        ctl_offline(workspace, "snapshot", "status", str(path), "--keys-only")
        check("dtctl backup save" in restore_backup(refused, path, code=1), "the remedy")
    lib.run([workspace.program("storage/dtutl"), "verify", "snapshot", str(file)], code=3)
    node.ctl("backup", "save", str(folder), "--keys-only", code=2)
    check_equal(Topic(node).status("backup_taken_ms"), 0, "a copy without messages is not a backup")
    node.ctl("backup", "save", str(Path(workspace.path, "whole")))
    check(Topic(node).status("backup_taken_ms") > 0, "a backup with messages counts")
    new, said = restored_node(workspace, file, "--salvage")
    check("LOST: offsets 0 to 19 " in said, said)
    check_equal(new.ctl("get", "k").text, "saved")
    Topic(new).publish(20, 25)
    new.ctl("snapshot", "take")
    new.restart()
    Topic(new).verify(20, 25)


def test_a_restore_of_a_subtree_neither_skips_nor_harms_topics(workspace: Workspace) -> None:
    node = _filled(workspace)
    topic, folder = Topic(node), os.path.join(workspace.path, "backup")
    node.ctl("put", "-p", "d.taken.x", "1")
    node.ctl("backup", "save", folder)
    node.ctl("rm", "-r", "d.taken", "--yes")
    for path in ("d.taken", "d.new.t", "t"):
        topic.call(Op.TOPIC_SET, [path, 0, [], wire.PARENTS])
        topic.call(Op.POSITION_SET, [path + ".c", 0])
    before = node.ctl("ls", "-R", ".").lines
    for command in (
        ("backup", "restore", folder),
        ("snapshot", "restore", folder + "/group-1.snapshot"),
    ):
        node.ctl("put", "k", "changed")
        for path in (".", "t", "t.c") if command[0] == "snapshot" else ("t.c",):
            said = node.ctl(*command, path, "--yes", code=4).err
            check(("whole topic" if command[0] == "backup" else "dtd --restore") in said, said)
        check_equal(node.ctl("get", "k").text, "changed")
        check(
            "a topic is there" in node.ctl(*command, "d", "--yes", code=1).err,
            "d.taken is left out",
        )
        node.ctl(*command, ".", "--yes", "--keys-only", code=1)
        check_equal([node.ctl("get", key).text for key in ("k", "t.c")], ["saved", "0"])
        check_equal(node.ctl("ls", "-R", ".").lines, before)
    topic.verify(0, 20)


def test_a_data_directory_is_verified_and_restored_with_its_log(workspace: Workspace) -> None:
    node = _filled(workspace)
    node.ctl("snapshot", "take")
    Topic(node).publish(20, 200)
    (file,) = files(node)
    until(lambda: file.stat().st_size > 100 * 4096, "the file outgrows the snapshot")
    node.kill()
    os.truncate(file, 100 * 4096 + 5)
    flip(file, 70)
    found = run_dtutl(node, "verify", "all")[-1]
    check_equal((found["kind"], found["files"], found["bytes"]), ("messages", 1, 49 * 4096))
    check_equal(run_dtutl(node, "dump", "messages")[0]["blocks"], 49)
    Topic(restored_node(workspace, Path(node.data_dir))[0]).verify(0, 200)

    def damage() -> list[list[int | None]]:
        lines = run_dtutl(node, "verify", "messages", code=9)[:-1]
        check(all(line["file"].endswith(file.name) for line in lines), lines)
        names = ("first_block", "last_block", "first_offset", "last_offset")
        return [[line.get(name) for name in names] for line in lines]

    for block in (0, 9, 10, 13):
        flip(file, block)
    check_equal(damage(), [[0, 0, 0, 0], [9, 10, 3, 4], [13, 13, 5, 5]])
    refused = workspace.node("refused", start=False)
    said = restore_backup(refused, Path(node.data_dir), code=9)
    check_equal(re.findall(r"offsets (\d+ to \d+)", said), ["0 to 0", "3 to 4", "5 to 5"])
    check(not Path(refused.data_dir, "identity").exists(), "no node can start there")
    file.unlink()
    check_equal(damage(), [[0, 48, 0, None]])
    Topic(restored_node(workspace, Path(node.data_dir), "--salvage")[0]).verify(20, 200)


def test_a_removed_group_keeps_its_messages_also_on_another_disk(workspace: Workspace) -> None:
    node = workspace.node()
    node.ctl("group", "add", "5", "--voters", "1")
    disk = Path(workspace.directory("disk"))
    Path(node.data_dir, "groups/5/topics").symlink_to(disk)
    topic_at(node, 5).publish(0, 20)
    node.ctl("group", "rm", "5", "--snapshot", "--yes")
    check_equal(len(list(disk.glob("*.msg"))), 1)
    last = max(Path(node.data_dir).glob("groups/removed-5/snapshots/*.snapshot"))
    said = lib.run([workspace.program("storage/dtutl"), "verify", "snapshot", str(last)]).text
    check(" files=1 " in said, said)
    topic_at(restored_node(workspace, last, groups="5")[0], 5).verify(0, 20)


if __name__ == "__main__":
    lib.main(globals())
