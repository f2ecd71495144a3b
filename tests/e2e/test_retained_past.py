"""The limits of the retained log and of its replays: age, disks, memory, and fairness between readers."""

import collections
import contextlib
import itertools
import os
import re
import shutil
import subprocess
import threading
import time
import urllib.parse
from concurrent.futures import ThreadPoolExecutor
from datetime import datetime
from pathlib import Path

import lib
from dongting_client import Client
from helpers import journal
from helpers.access import Guarded, connect
from helpers.backups import moment_now
from helpers.console import Http
from helpers.monitoring import ANY_PORT
from lib import check, check_equal, until
from operation_names import Op

COMPACTED = 39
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


def test_no_read_shows_a_value_that_was_replaced_too_long_ago(workspace):
    """The history in memory still has it, and kept versions have limits of their own."""
    node = workspace.node(past_age="2s", groups="1,2", console=ANY_PORT)
    node.ctl("mount", "-p", "app.far", "2")
    node.ctl("versions", "kept", "--count", "5")
    node.ctl("put", "app.same", "1")
    paths = ("app.far.password", "app.password", "kept.password")
    indexes = [
        str(node.ctl("put", "-p", path, SECRET, "-o", "json").record()["index"]) for path in paths
    ]
    then = moment_now()
    for path in paths:
        node.ctl("rm", path)
    time.sleep(2.1)
    for path, index in zip(paths[:2], indexes):
        above = path.rpartition(".")[0]
        for moment in then, index:
            for command in (
                ("get", path, "--at"),
                ("ls", "-v", above, "--at"),
                ("ls", "-Rv", "app", "--at"),
                ("export", "app", "--format", "json", "--at"),
                ("diff", "app"),
                ("log", "app", "--since"),
                ("revert", "app"),
            ):
                ran = node.ctl(*command, moment, code=None)
                check(ran.code != 0 and SECRET not in ran.text, ran)
            url = f"/v1/keys/{path.replace('.', '/')}?at={urllib.parse.quote(moment)}"
            check_equal(Http(node).ask("GET", url).status, 410, url)
    check(SECRET not in node.ctl("log", "app", code=None).text, "the log of the whole past")
    check_equal(node.ctl("get", "--at", indexes[1], "app.same").text, "1", "an unchanged key")
    for start in (indexes[1], "--previous"), (str(int(indexes[1]) - 1),):
        ran = node.ctl("watch", paths[1], "-n", "1", "--from", *start, code=None)
        check(ran.code != 0 and SECRET not in ran.text, ran)
    watched = node.ctl("watch", paths[1], "--from", indexes[1], "-n", "1").text
    check(paths[1] in watched, f"a watch that shows no old value resumes: {watched}")
    latest = str(node.ctl("put", "app.later", "1", "-o", "json").record()["index"])
    node.ctl("rm", "app.same")
    watched = node.ctl("watch", "app.same", "--from", latest, "-n", "1", "--previous").text
    check("app.same" in watched, f"the removal of an old key is recent: {watched}")
    for moment in indexes[2], then:
        check(SECRET in node.ctl("diff", "kept", moment).text, "kept versions")
    node.ctl("revert", "kept", then)
    check_equal(node.ctl("get", paths[2]).text, SECRET)


def test_revisions_at_a_tracked_path_outlast_past_age_and_a_restart(workspace):
    node = workspace.node(past_age="1s")
    node.ctl("group", "set", "1", "history-bytes-max=32MiB")
    node.ctl("mkdir", "etcd")
    first_segment = min(Path(node.data_dir).glob("groups/1/log/*.log"))
    with contextlib.closing(Client(node.endpoint)) as client:
        client.call(Op.TRACK, ["etcd"])
        client.put("other", "old")
        index = client.call(Op.PUT, ["etcd.k", "old"]).index
        client.batch_put([["etcd.k", "new"], ["other", "new"]])
    until(lambda: not first_segment.exists(), "the log is too old")
    time.sleep(1.1)
    node.restart()
    with contextlib.closing(Client(node.endpoint)) as client:
        check_equal(client.call(Op.GET_AT, ["etcd.k", index]).body[1], b"old")
        check_equal(client.wait(client.send(Op.GET_AT, ["other", index])).code, COMPACTED)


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


# --- replays ---------------------------------------------------------------------------------------


def memory_mib(node, figure):
    status = Path(f"/proc/{node.process.pid}/status").read_text()
    return int(re.search(rf"{figure}:\s+(\d+)", status)[1]) // 1024


def test_a_replay_stays_within_memory_max_and_gives_its_memory_back(workspace):
    node = workspace.node(memory_max="128MiB", past_bytes_max="1GiB", max_clients=100)
    node.ctl("put", "-p", "shop.price", "good")
    then = moment_now()
    node.ctl("put", "shop.price", "bad")
    write_much(node, "shop.report", 250)
    before, peak = memory_mib(node, "VmRSS"), memory_mib(node, "VmHWM")
    said = node.ctl("diff", "shop", then, code=None).err
    check("can spare for them (memory-max)" in said, said)
    during = memory_mib(node, "VmRSS")
    check(memory_mib(node, "VmHWM") < peak + 128, f"the peak has risen from {peak} MiB")
    check_equal(node.ctl("get", "--at", then, "shop.price").text, "good", "a path with few changes")
    until(
        lambda: memory_mib(node, "VmRSS") < before + 20,
        f"the node has gone from {during} back to {before} MiB",
        period_s=0.2,
    )


def expect_failure(node, then, why):
    """Each interface says why, at its first attempt."""
    for command in ("get", "k", "--at"), ("diff", "k"), ("log", "k", "--since"), ("revert", "k"):
        ran = node.ctl(*command, then, code=None)
        check(ran.code != 0 and why in ran.err, ran)
    answer = Http(node).ask("GET", f"/v1/keys/k?at={urllib.parse.quote(then)}")
    check(answer.status == 410 and why in answer.json()["detail"], answer.json())


def node_with_a_mistake(workspace, **settings):
    """Its past begins at a snapshot, and only a replay reaches the time that is returned."""
    sizes = {"segment_size": "1MiB", "history_bytes_max": "128KiB"}
    node = workspace.node(console=ANY_PORT, **sizes, **settings)
    node.ctl("put", "k", "good")
    node.ctl("forget", "--versions", "--yes", "k")
    until(Path(node.data_dir, "groups/1/log/erased").exists, "the first snapshot is taken")
    then = moment_now()
    node.ctl("put", "k", "bad")
    write_much(node, "filler", 4)
    return node, then


def test_a_replay_that_does_not_fit_says_so(workspace):
    node, then = node_with_a_mistake(workspace, memory_max="8MiB")
    for number in range(5):
        node.ctl("put", f"large{number}", "-", stdin=bytes(1000000))
    expect_failure(node, then, "lacks the memory for a second copy")


def test_a_replay_whose_file_is_missing_says_so(workspace):
    node, then = node_with_a_mistake(workspace)
    node.ctl("snapshot", "take")
    later = moment_now()
    node.ctl("put", "k", "worse")
    write_much(node, "filler", 1)
    sorted(Path(node.data_dir).glob("groups/1/log/*.log"))[2].unlink()
    expect_failure(node, then, "damaged or gone")
    check_equal(node.ctl("get", "--at", later, "k").text, "bad")


SLOW_REPLAY = (
    "--op get --preload 600000 --key-count 600000 --value-size 10 --warmup 0 --duration 0.1"
)


def flood(client, time_ms, stop):
    """Keep 2,000 reads of different paths under way."""
    waiting = collections.deque()
    for number in itertools.count():
        if stop.is_set():
            return
        path = f"busy{number % 5000}.settings.plan"
        waiting.append(client.send(Op.GET_AT, [path, 1 << 62 | time_ms]))
        if len(waiting) == 2000:
            client.wait(waiting.popleft())


def test_many_reads_of_one_principal_leave_another_its_turn(workspace):
    """The busy one's paths have only the root in common, where much has changed. A replay takes over a second."""
    guarded = Guarded(workspace, memory_max="256MiB", history_bytes_max="128KiB")
    guarded.admin("put", "-p", "quiet.price", "good")
    busy = guarded.add("busy", "all .")
    quiet = guarded.add("quiet", "all quiet")
    then = moment_now()
    guarded.admin("put", "quiet.price", "bad")
    lines = "".join(f"put filler {os.urandom(1 << 16).hex()}\n" for _ in range(600))
    guarded.run("-e", guarded.cluster.endpoints, "batch", "-", stdin=lines.encode())
    bench = [workspace.program("dtkv/bench/dtbench"), "--endpoint", guarded.cluster.endpoints]
    lib.run([*bench, "--key", busy, *SLOW_REPLAY.split()])
    stop = threading.Event()
    with contextlib.closing(connect(guarded, busy)) as client, ThreadPoolExecutor() as pool:
        time_ms = int(datetime.fromisoformat(then).timestamp() * 1000)
        flooding = pool.submit(flood, client, time_ms, stop)
        try:
            time.sleep(1)
            guarded.ask(quiet, "-t", "30s", "revert", "quiet", then)
        finally:
            stop.set()
        flooding.result()
    check_equal(guarded.admin("get", "quiet.price").text, "good")


if __name__ == "__main__":
    lib.main(globals())
