"""Who changed what: audit files of real nodes, through kill -9, rotation and full disks."""

from __future__ import annotations

import gzip
import json
import os
import random
import re
import signal
import subprocess
import threading
import time

import lib
from forgetful_disk import disk_of
from lib import check, check_equal, until
from helpers.access import DENIED, Guarded
from helpers.audit import content, entries
from test_metrics import samples, where


def with_audit(cluster: lib.Cluster) -> list[str]:
    """Give each node an audit file; their paths."""
    for number, node in cluster.nodes.items():
        node.settings["audit_file"] = os.path.join(cluster.workspace.path, f"audit{number}")
    return [node.settings["audit_file"] for node in cluster.nodes.values()]


class Load:
    """Clients that write one line after the other until told to end."""

    def __init__(self, cluster: lib.Cluster, clients: int) -> None:
        self.cluster = cluster
        self.ends = False
        self.paused = False  # The clients finish their batches, and begin no new ones.
        self.threads = [
            threading.Thread(target=self._write, args=(number,)) for number in range(clients)
        ]
        for thread in self.threads:
            thread.start()

    def _write(self, client: int) -> None:
        lines = "".join(
            f"put c{client}.{i % 50} {'x' * 100}\nrm c{client}.{i * 7 % 50}\n" for i in range(40)
        )
        while not self.ends:
            if self.paused:
                time.sleep(0.01)
            else:
                self.cluster.ctl("batch", "-", "--parents", stdin=lines.encode(), code=None)

    def end(self) -> None:
        self.ends = True
        for thread in self.threads:
            thread.join()


def whole_trail(path: str) -> str:
    """What a node wrote, over all its files, which rotate () left."""
    rotated = [f"{path}.{i}" for i in range(1000) if os.path.exists(f"{path}.{i}")]
    return "".join(map(content, rotated + [path]))


def rotate(path: str) -> None:
    """Take the file away, as logrotate does."""
    until(lambda: os.path.exists(path), "the node has created its file again")
    number = next(i for i in range(1000) if not os.path.exists(f"{path}.{i}"))
    os.rename(path, f"{path}.{number}")


def test_three_nodes_have_the_same_lines_after_many_kills(workspace: lib.Workspace) -> None:
    chance = random.Random(lib.seed())
    cluster = lib.Cluster(workspace, snapshot_after="64KiB", segment_size="64KiB")
    files = with_audit(cluster)
    cluster.start()
    load = Load(cluster, 3)
    try:
        for _ in range(12):
            time.sleep(chance.uniform(0.2, 1.5))
            victim = cluster.nodes[chance.randint(1, 3)]
            if chance.random() < 0.5:
                rotate(victim.settings["audit_file"])
            if chance.random() < 0.5:
                victim.process.send_signal(signal.SIGHUP)
                time.sleep(chance.uniform(0, 0.05))
            # The others keep only about 250 entries for a node that is down, which is enough for
            # the batches under way. A node that lacks more is sent a snapshot.
            load.paused = True
            victim.kill()
            victim.start(wait=False)
            cluster.leader()
            cluster.caught_up()
            load.paused = False
        until(lambda: cluster.status(1).get("applied_index", 0) > 1500, "enough entries to tell")
    finally:
        load.end()
    cluster.settle()
    for node in cluster.nodes.values():
        node.stop()
    texts = [whole_trail(path) for path in files]
    check("missing_from" not in "".join(texts), "no node was sent a snapshot")
    found = [entries(text) for text in texts]
    check(len(found[0]) > 1000, f"too few lines to tell: {len(found[0])}")
    indexes = [line["index"] for line in found[0]]
    check_equal(indexes, sorted(set(indexes)), "indexes")
    check(found[0] == found[1] == found[2], "the lines are the same")
    for node in cluster.nodes.values():
        check(re.search(r"snapshot \d+ saved", node.log()), "the log was cut")


def test_a_power_cut_takes_no_line(workspace: lib.Workspace) -> None:
    with disk_of(workspace) as disk:
        path = f"{disk.place}/audit"
        node = workspace.node(start=False, segment_size="64KiB", audit_file=path)
        node.data_dir = f"{disk.place}/data"
        node.start()
        keys = []
        for round_number in range(4):
            for i in range(20):
                keys.append(f"k-{round_number}-{i}")
                node.ctl("put", keys[-1], "x" * 3000)
                if i == 10:
                    node.ctl("snapshot", "take")
            disk.cut()
            node.kill()
            disk.on()
            node.start()
        node.stop()
        check("missing_from" not in content(path), "nothing is missing")
        check_equal(
            [line["paths"] for line in entries(content(path))], [[key] for key in keys], "lines"
        )


def test_a_node_that_joins_says_what_it_lacks(workspace: lib.Workspace) -> None:
    cluster = lib.Cluster(workspace, 1, spare=1, snapshot_after="64KiB", segment_size="64KiB")
    with_audit(cluster)
    cluster.start()
    for _ in range(3):  # the log is kept for a while
        cluster.ctl(
            "batch", "-", stdin="".join(f"put k{i} {'x' * 30}\n" for i in range(5000)).encode()
        )
        cluster.ctl("snapshot", "take")
    path = os.path.join(workspace.path, "joined")
    cluster.settings["audit_file"] = path
    cluster.join(2)
    cluster.ctl("member", "add", "2", "--peer", cluster.peer[2], "--service", cluster.service[2])
    cluster.ctl("put", "last", "1")
    cluster.settle()
    cluster.nodes[2].stop()
    lines = [json.loads(line) for line in content(path).splitlines()]
    check_equal(lines[1].get("missing_from"), 1, "first entry it lacks")
    check_equal(lines[-1]["paths"], ["last"], "the last line")
    check_equal(
        lib.run([workspace.program("dtctl"), "audit", "k1", path], code=12).lines,
        [],
        "what it knows of k1",
    )


def test_a_node_says_what_it_lacks(workspace: lib.Workspace) -> None:
    node = workspace.node(snapshot_after="64KiB", segment_size="64KiB")
    node.ctl("put", "a", "1")
    node.ctl("snapshot", "take")
    node.ctl("put", "b", "1")
    node.stop()
    path = os.path.join(workspace.path, "audit")
    node.start(audit_file=path)
    until(lambda: "missing_from" in content(path), "it says so")
    node.ctl("put", "c", "1")
    node.restart(audit_file=path)
    node.ctl("put", "d", "1")
    node.stop()
    gaps = [line for line in map(json.loads, content(path).splitlines()) if "missing_from" in line]
    check_equal(len(gaps), 1, "gaps")
    check_equal(gaps[0]["missing_from"], 1, "first")
    check_equal([line["paths"] for line in entries(content(path))], [["b"], ["c"], ["d"]], "lines")


def test_a_full_disk_holds_up_no_write_and_hides_no_gap(workspace: lib.Workspace) -> None:
    small = workspace.directory("small")
    lib.mount_small(small, 1)
    try:
        node = workspace.node(audit_file=f"{small}/audit", metrics="tcp://127.0.0.1:*")
        node.ctl("put", "a", "1")
        filler = f"{small}/filler"
        with open(filler, "wb", buffering=0) as file:
            try:
                while file.write(bytes(4096)):
                    pass
            except OSError:
                pass
        for i in range(100):
            node.ctl(
                "batch", "-", stdin="".join(f"put {'k' * 200}{i} {j}\n" for j in range(50)).encode()
            )
        node.wait_log(r"cannot write .*/audit: No space")
        check_equal(samples(where(node))["dongting_audit_failing"], 1, "the alarm")
        os.remove(filler)
        node.wait_log(r"writing to .*audit works again")
        node.ctl("put", "z", "1")
        until(lambda: samples(where(node))["dongting_audit_failing"] == 0, "all is well")
        node.stop()
        found = entries(content(f"{small}/audit"))
        check_equal(len(found), 102, "one line for each batch, and those around")
        check_equal(found[-1]["paths"], ["z"], "the last")
    finally:
        for each in workspace.nodes:
            if each.alive():
                each.kill()
        subprocess.run(["umount", small], check=False)


def test_logrotate_may_take_the_file_at_any_time(workspace: lib.Workspace) -> None:
    path = os.path.join(workspace.path, "audit.log")
    node = workspace.node(audit_file=path)
    node.ctl("put", "a", "1")
    until(lambda: entries(content(path)), "the first line")
    os.rename(path, path + ".1")
    node.ctl("put", "b", "1")
    node.process.send_signal(signal.SIGHUP)
    # The new file stays empty until the old one is synced.
    until(lambda: os.path.exists(path) and content(path).endswith("\n"), "a new file")
    node.ctl("put", "c", "1")
    node.kill()
    with open(path, "rb") as file, gzip.open(
        path + "-20260101.gz", "wb"
    ) as zipped:  # while it was down
        zipped.write(file.read())
    os.remove(path)
    node.start()
    node.ctl("put", "d", "1")
    node.stop()
    with gzip.open(path + "-20260101.gz", "rt", encoding="utf-8") as zipped:
        files = [content(path + ".1"), zipped.read(), content(path)]
    check_equal(
        [line["paths"] for text in files for line in entries(text)],
        [["a"], ["b"], ["c"], ["d"]],
        "lines",
    )
    check(all(re.match(r'\{"audit":1,', text) for text in files), "each file says where it goes on")


def test_dtctl_tells_who_removed_a_key(workspace: lib.Workspace) -> None:
    path = os.path.join(workspace.path, "audit.log")
    node = workspace.node(audit_file=path)
    node.ctl("put", "app.db.url", "1", "--parents")
    admin_socket = f"ipc://{node.data_dir}/admin.sock"
    lib.run([workspace.program("dtctl"), "-e", admin_socket, "rm", "-r", "--yes", "app"])
    node.ctl("put", "other", "1")
    lib.run([workspace.program("dtctl"), "-e", admin_socket, "put", "mine", "1"])
    written = node.ctl("get", "-l", "-o", "json", "mine").record()
    check_equal(written["writer_name"]["text"], "the local administrator", "name of the writer")
    check_equal(
        node.ctl("get", "-l", "-o", "json", "other").record()["writer_name"], None, "name of nobody"
    )
    node.stop()

    def audit(*arguments: str, code: int = 0) -> lib.Ran:
        return lib.run([workspace.program("dtctl"), "audit", *arguments], code=code)

    found = audit("app.db.url", "--file", path).lines
    check_equal(
        [line.split("\t")[1:] for line in found[1:]],
        [["the local administrator", "remove", "app", "SUCCESS"]],
        "who removed it",
    )
    mistaken = audit("app.db.url", "--operation", "rm", path)
    check("has no operation `rm`" in mistaken.err, f"a command's name is noted: {mistaken.err}")
    check_equal(audit("app.db.url", "--operation", "move", path).err, "", "no note for no match")
    record = audit(
        "app.db.url", "--operation", "remove", "--since", "1h", "-o", "json", path
    ).record()
    check_equal(
        (record["name"]["text"], record["path"]["text"]),
        ("the local administrator", "app"),
        "the same",
    )
    check_equal(
        audit(".", "--who", "1", path).lines, found[1:] + audit("mine", path).lines, "what he did"
    )
    check_equal(audit(".", "--until", "2020", path).lines, [], "long ago")
    check(audit(".", path + ".none", code=1).err.startswith("dtctl: cannot open"), "says why")
    audit(".", code=2)
    audit(".", "--since", "yesterday", path, code=2)


def test_principals_have_their_names(workspace: lib.Workspace) -> None:
    path = os.path.join(workspace.path, "audit.log")
    guarded = Guarded(workspace, audit_file=path)
    alice, bob = guarded.add("alice", "all app"), guarded.add("bob", "read app")
    guarded.admin("mkdir", "app")
    guarded.ask(alice, "put", "app.key", "1")
    written = guarded.admin("get", "-l", "-o", "json", "app.key").record()
    check_equal(written["writer_name"]["text"], "alice", "the writer, for an administrator")
    check_equal(
        guarded.ask(alice, "get", "-l", "-o", "json", "app.key").record()["writer_name"],
        None,
        "for others",
    )
    guarded.ask(bob, "rm", "app.key", code=DENIED)
    guarded.ask(alice, "rm", "app.key")
    guarded.ask(alice, "put", "--ttl", "1s", "app.short", "1")
    until(lambda: guarded.admin("get", "app.short", code=None).code == 3, "it ends by itself")
    guarded.cluster.nodes[1].stop()
    found = guarded.run("audit", "app.key", "--file", path).lines
    check_equal(
        [line.split("\t")[1:] for line in found],
        [
            ["alice", "put", "app.key", "SUCCESS"],
            ["bob", "remove", "app.key", "DENIED"],
            ["alice", "remove", "app.key", "SUCCESS"],
        ],
        "who did what",
    )
    check_equal(
        guarded.run("audit", "app", "--who", "bob", path).lines, [found[1]], "what bob tried"
    )
    ended = guarded.run("audit", "app.short", "--operation", "expire", path).lines
    check_equal(
        [line.split("\t")[1:] for line in ended],
        [["-", "expire", "app.short", "SUCCESS"]],
        "nobody did it",
    )


def test_a_file_that_is_none_is_refused(workspace: lib.Workspace) -> None:
    path = workspace.file("passwd", "root:x:0:0\n")
    node = workspace.node(start=False, audit_file=path)
    node.start(wait=False)
    until(lambda: not node.alive(), "it ends")
    node.wait_log(r"cannot append to audit-file .*/passwd: its content is not an audit log")
    check_equal(content(path), "root:x:0:0\n", "content")
    check_equal(node.process.returncode, 1, "exit code")
    check("cannot start: the audit file cannot be used" in node.log(), node.log())
    check("belongs to another" not in node.log(), node.log())


if __name__ == "__main__":
    lib.main(globals())
