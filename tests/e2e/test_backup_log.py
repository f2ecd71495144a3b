"""The log that a node ships to backup-dir, and restoring a moment from it."""

import os
import re
import shutil
import time
from pathlib import Path

import dongting_client
import lib
from lib import check, check_equal, until
from operation_names import Op
from helpers.backups import (
    await_shipped,
    ctl_offline,
    moment_now,
    put_and_ship,
    restore_backup,
    restored_node,
    restored_value,
    scheduled_backups,
    shipping_node,
    start_with_faults,
)
from helpers.monitoring import metrics
from helpers.topics import Topic

MALFORMED = 64


def pieces(folder):
    return sorted(folder.glob("*.log/*.piece"))


def refusal(workspace, backup, *flags, code):
    return restore_backup(workspace.node("refused", start=False), backup, *flags, code=code)


def test_keys_messages_and_new_groups_come_back_from_encrypted_uploads(workspace):
    key, far = os.path.join(workspace.path, "backup.key"), Path(workspace.directory("far"))
    ctl_offline(workspace, "key", "new", key)
    public = ctl_offline(workspace, "key", "show", key, "-o", "json").record()["public_key"]
    script = workspace.file("up", f"cd {far}; mkdir $DONGTING_BACKUP; tar -xC $DONGTING_BACKUP")
    node, folder = shipping_node(
        workspace,
        lambda node: Topic(node).publish(0, 50),
        backup_encrypt_to=public,
        backup_upload=f"sh -e {script}",
        backup_upload_log="yes",
    )
    Topic(node).publish(50, 100)
    node.ctl("put", "shop.k", "PLAIN-TEXT")
    node.ctl("put", "shop.large", "-", stdin=b"L" * 900000)
    before = moment_now()
    node.ctl("group", "add", "2", "--voters", "1")
    node.ctl("move-subtree", "shop", "--to", "2")
    node.ctl("txn", "then put top 1", "put shop.k late")
    Topic(node).publish(100, 150)
    await_shipped(node)
    await_shipped(node)
    names = [piece.name for piece in pieces(folder)]
    until(lambda: sorted(p.name for p in far.glob("*/*.piece")) == names, "all pieces are uploaded")
    check(all(b"PLAIN" not in piece.read_bytes() for piece in pieces(folder)), "it is encrypted")
    check("log_read" not in node.log(), "shipping is not in the audit trail")
    ctl_offline(workspace, "backup", "verify", str(far))
    secret = ("--decrypt-with", key)
    check(
        "can restore" in ctl_offline(workspace, "backup", "verify", str(far), *secret).text, "all"
    )
    check("--decrypt-with" in refusal(workspace, far, code=1), "the key is needed")

    latest, _ = restored_node(workspace, far, *secret)
    check_equal([latest.ctl("get", k).text for k in ("top", "shop.k")], ["1", "late"])
    check_equal(latest.ctl("--group", "2", "get", "shop.large").text, "L" * 900000)
    Topic(latest).verify(0, 150)
    earlier, _ = restored_node(workspace, folder, *secret, "--until", before)
    check_equal(earlier.ctl("get", "shop.k").text, "PLAIN-TEXT")
    earlier.ctl("get", "top", code=3)
    Topic(earlier).verify(0, 100)
    Topic(earlier).publish(100, 150)

    ran = node.ctl("backup", "restore", str(folder), "--until", before, "--yes", *secret)
    check(f"the moment {before[:10]}" in ran.err, ran.err)
    check_equal(node.ctl("get", "shop.k").text, "PLAIN-TEXT")
    Topic(node).publish(100, 150)
    node.ctl(
        "snapshot", "restore", str(folder), "shop.k", "--to", "old", "--until", before, *secret
    )
    check_equal(node.ctl("get", "old").text, "PLAIN-TEXT")


def test_a_restore_of_one_backup_names_the_later_moment_of_its_log(workspace):
    node, folder = shipping_node(workspace)
    put_and_ship(node, "late")
    backup = scheduled_backups(folder)[-1]
    check("--until" in node.ctl("backup", "restore", f"{backup}/", "shop", "-n").err, "dtctl")
    restored, said = restored_node(workspace, backup)
    check_equal(restored.ctl("get", "shop.k").text, "base")
    later = re.findall(r"--until (\S+)", said)[0]
    check_equal(restored_value(workspace, backup, "--until", later), "late")


def test_the_log_goes_on_after_a_restart_and_does_not_grow_at_rest(workspace):
    node, folder = shipping_node(workspace)
    first = put_and_ship(node, "first")
    node.restart()
    put_and_ship(node, "second")
    await_shipped(node)
    at_rest = pieces(folder)
    for _ in range(3):
        await_shipped(node)
    check_equal(pieces(folder), at_rest, "pieces")
    node.kill()
    (base,) = scheduled_backups(folder)
    check_equal(restored_value(workspace, folder), "second")
    check_equal(restored_value(workspace, base, "--until", first), "first")
    check_equal(restored_value(workspace, base), "base")

    said = refusal(workspace, folder, "--until", "1h ago", code=1)
    earliest = re.search(r"earliest moment is --until (\S+)", said)[1]
    check_equal(restored_value(workspace, folder, "--until", earliest), "base")
    said = refusal(workspace, folder, "--until", moment_now(), code=1)
    latest = re.search(r"latest moment is --until (\S+)", said)[1]
    check_equal(restored_value(workspace, folder, "--until", latest), "second")
    check("--until soon" in refusal(workspace, folder, "--until", "soon", code=2), "not a time")
    said = refusal(workspace, base / "group-1.snapshot", "--until", first, code=1)
    check("needs a node's backup-dir" in said, said)


def test_a_missing_or_damaged_piece_is_found_and_a_new_backup_replaces_the_log(workspace):
    node, folder = shipping_node(workspace, backup_keep=1)
    put_and_ship(node, "first")
    await_shipped(node)
    put_and_ship(node, "SECOND")
    put_and_ship(node, "third")
    node.stop()
    (piece,) = [piece for piece in pieces(folder) if b"SECOND" in piece.read_bytes()]
    whole = piece.read_bytes()
    for content in whole.replace(b"SECOND", b"SECANT"), whole[:-1], whole[:30] + whole[31:], None:
        piece.write_bytes(content) if content else piece.unlink()
        said = ctl_offline(workspace, "backup", "verify", str(folder), code=9).err
        check(piece.name in said and ("gap" in said) == (content is None), said)
        last_good = re.search(r"--until (\S+)", refusal(workspace, folder, code=9))[1]
    check_equal(restored_value(workspace, folder, "--until", last_good), "first")

    (old,) = scheduled_backups(folder)
    node.start()
    node.wait_log("a new backup is needed")
    until(lambda: not list(folder.glob(f"{old.name}*")), "the old backup goes with its log")
    put_and_ship(node, "fourth")
    check_equal(restored_value(workspace, folder), "fourth")


def test_the_log_goes_on_after_a_group_is_removed(workspace):
    node, folder = shipping_node(workspace)
    node.ctl("group", "add", "2", "--voters", "1")
    node.ctl("move-subtree", "shop", "--to", "2")
    moved = put_and_ship(node, "moved")
    node.ctl("move-subtree", "shop", "--to", "parent")
    node.ctl("group", "rm", "2")
    put_and_ship(node, "back")
    check_equal(len(scheduled_backups(folder)), 1, "backups")
    check_equal(restored_value(workspace, folder), "back")
    check_equal(restored_value(workspace, folder, "--until", moved), "moved")
    check("gap: no moment" in ctl_offline(workspace, "backup", "verify", str(folder)).text, "gap")


def test_entries_that_have_gone_before_they_were_shipped_cause_a_new_backup(workspace):
    def erase():
        node.ctl("forget", "--versions", "shop.k", "--yes")

    def compact():
        for _ in range(20):
            node.ctl("put", "shop.large", "-", stdin=b"L" * 900000)
            node.ctl("snapshot", "take")

    node, folder = shipping_node(workspace)
    for lose, past_age in (erase, "1d"), (compact, "0"):
        before = put_and_ship(node, "before")
        node.restart(backup_log_every="0", past_age=past_age, segment_size="1MiB")
        node.ctl("put", "shop.k", "unshipped")
        between = moment_now()
        node.ctl("put", "shop.k", lose.__name__)
        lose()
        start = len(node.log())
        node.restart(backup_log_every="100ms")
        node.wait_log("(?s)a new backup is needed.* is complete", start)
        await_shipped(node)
        check_equal(restored_value(workspace, folder), lose.__name__)
        check_equal(restored_value(workspace, folder, "--until", before), "before")
        check("moment after it" in refusal(workspace, folder, "--until", between, code=1), "a gap")


def test_the_log_gives_way_before_it_fills_the_disk(workspace):
    disk = workspace.directory("backups")
    lib.mount_small(disk, 20)
    try:
        node, folder = shipping_node(workspace)
        for _ in range(24):
            node.ctl("put", "shop.large", "-", stdin=b"L" * 800000)
            await_shipped(node)
        node.wait_log("(?s)nearly full.* is complete.*removing the log after")
        check("No space" not in node.log(), "the disk was never full")
        put_and_ship(node, "late")
        node.stop()
        check_equal(len(scheduled_backups(folder)), 2, "backups")
        check_equal(restored_value(workspace, folder), "late")
    finally:
        lib.run(["umount", "--lazy", disk])


def test_an_upload_gets_only_backups_unless_it_is_said_to_take_the_log(workspace):
    far = Path(workspace.path, "far.tar")
    node, _ = shipping_node(workspace, backup_upload=f"echo $DONGTING_BACKUP; cat > {far}")
    node.wait_log("(?s)only backups are uploaded.* is uploaded")
    put_and_ship(node, "late")
    await_shipped(node)
    ctl_offline(workspace, "backup", "verify", str(far))


def test_a_clock_that_was_ahead_hides_no_write(workspace):
    node, folder = shipping_node(workspace)
    clock = Path(workspace.path, "clock")
    node.stop()
    start_with_faults(node, FAKE_CLOCK=str(clock))
    await_shipped(node)
    clock.symlink_to(str(86400))
    node.ctl("put", "shop.k", "tomorrow")
    reach = "scheduled_backup_log_timestamp_seconds"
    until(lambda: metrics(node)[reach] > time.time() + 3600, "the future", period_s=0.05)
    clock.unlink()
    node.ctl("put", "shop.k", "today")
    until(lambda: metrics(node)[reach] < time.time(), "the present", period_s=0.05)
    await_shipped(node)
    await_shipped(node)
    check_equal(restored_value(workspace, folder), "today")


def test_a_node_that_has_lost_its_data_does_not_hide_the_backups(workspace):
    node, folder = shipping_node(workspace)
    put_and_ship(node, "last")
    node.stop()
    shutil.rmtree(node.data_dir)
    node.start()
    await_shipped(node)
    said = refusal(workspace, folder, code=1)
    check("of an empty cluster" in said, said)
    moment = re.search(r"--until (\S+)", said)[1]
    check_equal(restored_value(workspace, folder, "--until", moment), "last")


def test_a_client_reads_committed_entries_in_pages(workspace):
    node = workspace.node()
    client = dongting_client.Client(node.endpoint, timeout=lib.WAIT_S)
    index = client.put("k", b"V" * 100000).index
    last, term, piece = client.call(Op.LOG_READ, [index, 0, 70000]).body
    check_equal((last, term, len(piece)), (index, 1, 70000))
    piece += client.call(Op.LOG_READ, [index, 70000]).body[2]
    check(b"V" * 100000 in piece, "the entry is whole")
    check_equal(client.call(Op.LOG_READ, [index + 1, 0]).body, [index, 1, b""])
    check_equal(client.call(Op.LOG_READ, [2**64 - 1, 2**64 - 1]).body, [index, 0, b""])
    client.call(Op.LOG_READ, [0, 0], expect=(MALFORMED,))
    client.close()
    node.wait_log("audit: anyone: log_read")


if __name__ == "__main__":
    lib.main(globals())
