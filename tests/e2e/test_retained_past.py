"""The limits of the retained log and of its replays: age, disks, memory, and fairness between readers."""

import contextlib
import os
import shutil
import subprocess
import time
from pathlib import Path

import lib
from helpers import journal
from helpers.backups import moment_now
from lib import check, check_equal, until

SECRET = "correct-horse-battery"


def files_with_secret(node):
    found = []
    for folder, _, names in os.walk(node.data_dir):
        for name in set(names) - {"reserve"}:
            with contextlib.suppress(OSError):  # The node deletes files meanwhile.
                found += [name] * (SECRET.encode() in Path(folder, name).read_bytes())
    return found


def write_much(node, path, mib, *flags):
    lines = "".join(f"put {path} {os.urandom(1 << 16).hex()}\n" for _ in range(8))
    for _ in range(mib):
        node.ctl(*flags, "batch", "-p", "-", stdin=lines.encode())


# --- age -------------------------------------------------------------------------------------------


def test_a_removed_value_leaves_the_journal_and_the_saved_history(workspace):
    node = workspace.node(past_age="2s", journal="always", groups=f"1-{journal.GROUPS}")
    node.ctl("group", "set", "1", "history-bytes-max=32MiB")
    journal.load(node, journal.GROUPS, 1).wait()
    node.ctl("put", "password", SECRET)
    node.ctl("snapshot", "take")
    kinds = {name.rsplit(".")[-1] for name in files_with_secret(node)}
    check_equal(kinds, {"log", "snapshot", "history"}, "the files that have it")
    node.ctl("rm", "password")

    def is_gone():
        node.ctl("put", "visits", "1")  # The journal is never idle.
        return not files_with_secret(node)

    until(is_gone, "no file has the value", period_s=0.3)
    node.ctl("snapshot", "take")
    check_equal(files_with_secret(node), [], "the history in memory is not saved again")
    index = node.ctl("put", "late", "1", "-o", "json").record()["index"]
    node.ctl("put", "late", "2")
    node.ctl("snapshot", "take")
    node.settings["past_age"] = "1d"
    node.restart()
    check("late" in node.ctl("watch", "late", "--from", str(index), "-n", "1").text, "it resumes")


# --- disks -----------------------------------------------------------------------------------------


@contextlib.contextmanager
def two_disks(workspace):
    """Yields a node whose group N is on disk N, the disks, and a time at which `k` was `good` in both groups."""
    disks = {group: workspace.directory(f"disk{group}") for group in "12"}
    with contextlib.ExitStack() as stack:
        for disk in disks.values():
            lib.mount_small(disk, 48)
            stack.callback(subprocess.run, ["umount", "-l", disk], check=False)
        sizes = {"segment_size": "2MiB", "history_bytes_max": "128KiB", "disk_reserve": "2MiB"}
        node = workspace.node(
            "disk1/node", start=False, groups="1,2", past_bytes_max="32MiB", **sizes
        )
        node.log_path = os.path.join(workspace.path, "node.log")
        node.start().stop()
        home = Path(node.data_dir, "groups/2")
        home.symlink_to(shutil.move(home, disks["2"]))
        node.start()
        for group in disks:
            node.ctl("-g", group, "put", "k", "good")
        then = moment_now()
        for group in disks:
            node.ctl("-g", group, "put", "k", "bad")
            write_much(node, "filler", 4, "-g", group)
            node.ctl("-g", group, "snapshot", "take")
        yield node, disks, then


def test_a_full_disk_takes_only_the_past_of_its_own_groups(workspace):
    for full, other in "21", "12":
        with two_disks(workspace) as (node, disks, then):

            def past_bytes(group):
                return node.ctl("-g", group, "status", "-o", "json").record()["past_bytes"]

            before = until(lambda group=other: past_bytes(group), "the log is kept")
            with contextlib.suppress(OSError), open(f"{disks[full]}/dump", "wb", 0) as dump:
                while True:
                    dump.write(bytes(1 << 16))
            value = bytes(1 << 19)
            until(
                lambda group=full: node.ctl(
                    "-g", group, "put", "k2", "-", stdin=value, code=None
                ).code
                or past_bytes(group) == 0,
                "the disk is full for the node too",
            )
            until(lambda group=full: past_bytes(group) == 0, "that group's past gives way")
            time.sleep(1.5)  # The node looks at its disks once a second.
            check_equal(past_bytes(other), before, f"the past of group {other}")
            check_equal(node.ctl("-g", other, "get", "--at", then, "k").text, "good")
            node.kill()


if __name__ == "__main__":
    lib.main(globals())
