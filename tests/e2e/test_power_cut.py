"""Nodes on a disk that keeps only what was flushed: what they acknowledged is there after a power cut."""

from __future__ import annotations

import os
import pathlib
import random
import threading

import lib
from forgetful_disk import disk_of
from lib import check, check_equal

VALUE = "x" * 3000  # a segment of the log is full after some twenty


def _node(workspace: lib.Workspace, place: str, **settings: str) -> lib.Node:
    node = workspace.node("node", start=False, segment_size="64KiB", **settings)
    node.data_dir = f"{place}/data"
    return node.start()


def _writes_one_by_one(workspace: lib.Workspace, sector: int, **settings: str) -> None:
    """Each write has a flush of its own, and is there after a power cut right behind its answer."""
    with disk_of(workspace, sector) as disk:
        node = _node(workspace, disk.place, **settings)
        before = disk.flushes()
        for i in range(50):
            node.ctl("put", f"k{i}", VALUE)
        disk.cut()
        node.kill()
        disk.on()
        flushes = disk.flushes() - before
        check(flushes >= 50, f"{flushes} flushes for 50 writes")
        node.start()
        check_equal(len(node.ctl("ls").lines), 50, "keys after the power cut")


def test_every_acknowledged_write_was_flushed(workspace: lib.Workspace) -> None:
    _writes_one_by_one(workspace, 512)


def test_so_it_was_where_writes_go_through_the_page_cache(workspace: lib.Workspace) -> None:
    _writes_one_by_one(workspace, 4096)


def test_so_it_was_without_io_uring(workspace: lib.Workspace) -> None:
    _writes_one_by_one(workspace, 4096, disk="thread")


def test_nothing_is_lost_whenever_the_power_goes(workspace: lib.Workspace) -> None:
    chance = random.Random(lib.seed())
    with disk_of(workspace) as disk:
        node = _node(workspace, disk.place)
        written: list[str] = []
        is_cut = threading.Event()

        def write(round_number: int, writer: int) -> None:
            for i in range(10**6):
                key = f"k-{round_number}-{writer}-{i}"
                if node.ctl("put", "--timeout", "1s", key, VALUE, code=None).code == 0:
                    written.append(key)
                elif is_cut.is_set():  # Before the cut, a timeout means only that the disk is slow.
                    return

        for round_number in range(3):
            writers = [threading.Thread(target=write, args=(round_number, i)) for i in range(3)]
            is_cut.clear()
            for writer in writers:
                writer.start()
            try:
                reach = len(written) + chance.randrange(20, 60)
                lib.until(lambda: len(written) >= reach, "some writes")
                node.ctl("snapshot", "take")
                node.ctl("group", "add", str(round_number + 5))
                disk.cut()
            finally:
                is_cut.set()
            node.kill()
            for writer in writers:
                writer.join()
            disk.on()
            node.start()
            found = set(node.ctl("ls").lines)
            check(found.issuperset(written), f"lost: {sorted(set(written) - found)[:9]}")
            check_equal(len(node.ctl("group", "ls").lines), 2 + round_number, "groups")


def test_acknowledged_messages_survive_a_power_cut(workspace: lib.Workspace) -> None:
    with disk_of(workspace) as disk:
        node = _node(workspace, disk.place)
        node.ctl("topic", "add", "t")
        published = b""
        for place in ("log", "files"):
            lines = "".join(f"{place}{i}{VALUE}\n" for i in range(15)).encode()
            node.ctl("publish", "t", stdin=lines)
            published += lines
            if place == "files":
                node.ctl("snapshot", "take")
            disk.cut()
            node.kill()
            disk.on()
            node.start()
            check(node.ctl("read", "t").out == published, f"the messages in the {place}")


def test_backups_and_exports_are_there_after_a_power_cut(workspace: lib.Workspace) -> None:
    node = workspace.node()
    with disk_of(workspace) as disk:
        for value in ("1", "2"):  # the second replaces the first
            node.ctl("put", "-p", "app.db.host", value)
            node.ctl("put", "app.key", VALUE + value)
            node.ctl("snapshot", "save", f"{disk.place}/backup")
            size = os.path.getsize(f"{disk.place}/backup")
            disk.cut()
            disk.on()
            check_equal(os.path.getsize(f"{disk.place}/backup"), size, "bytes of the backup")
            node.ctl("export", "app", f"{disk.place}/files")
            disk.cut()
            disk.on()
            files = [
                pathlib.Path(f"{disk.place}/files/{name}").read_text("ascii")
                for name in ("db/host", "key")
            ]
            check_equal(files, [value, VALUE + value], "what was exported")


def test_a_flush_that_fails_acknowledges_nothing(workspace: lib.Workspace) -> None:
    _flush_that_fails(workspace, 512)


def test_nor_does_one_of_the_page_cache(workspace: lib.Workspace) -> None:
    _flush_that_fails(workspace, 4096)


def _flush_that_fails(workspace: lib.Workspace, sector: int) -> None:
    with disk_of(workspace, sector) as disk:
        node = _node(workspace, disk.place)
        node.ctl("put", "before", "1")
        disk.fail()
        ran = node.ctl("put", "--timeout", "3s", "lost", "1", code=None)
        check(ran.code != 0, "a write was acknowledged that no disk has")
        node.wait_log("disk.*(failed|error)")
        node.kill()
        disk.on()
        node.start()
        check_equal(node.ctl("get", "before").out, b"1")


if __name__ == "__main__":
    lib.main(globals())
