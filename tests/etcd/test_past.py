"""Past revisions survive a restart of the node until they are compacted, and the node reports their age."""

from __future__ import annotations

import base64
import glob
import os
import re
import time
import urllib.request

from etcd_lib import Gateway, Server, lines_of, program
import lib
from lib import Workspace, check, check_equal, until

MIB = 1024 * 1024


def serve(workspace: Workspace) -> tuple[lib.Node, Server]:
    """A node with default limits for its history, which the gateway raises."""
    program(workspace)
    node = workspace.node(metrics="tcp://127.0.0.1:*")
    gateway = Gateway(workspace, node.endpoint).start()
    until(lambda: history(node).get("saved") == 1, "the gateway has raised the limits")
    return node, gateway


def put(gateway: Server, key: str, value: bytes) -> int:
    request = {
        "key": base64.b64encode(key.encode()).decode(),
        "value": base64.b64encode(value).decode(),
    }
    return int(gateway.call("/v3/kv/put", request)["header"]["revision"])


def read(gateway: Server, revision: int) -> str:
    """The value of `a` at a revision, or "compacted". Waits until the gateway has its node back."""

    def ask() -> str | None:
        ran = gateway.ctl("get", "a", "--rev", str(revision), "--print-value-only", code=None)
        if ran.code == 0:
            return str(ran.text.strip())
        return "compacted" if "has been compacted" in ran.err else None

    return str(until(ask, f"an answer about revision {revision}"))


def files(node: lib.Node) -> list[str]:
    return sorted(glob.glob(os.path.join(node.data_dir, "groups/1/snapshots/*.history*")))


def history(node: lib.Node) -> dict[str, float]:
    """The metrics of the first group's history, by the ends of their names."""
    with urllib.request.urlopen(re.findall(r"metrics at (http://\S+)", node.log())[-1]) as answer:
        found = re.findall(
            r'^dongting_group_history_(\w+){group="1"} (\S+)$', answer.read().decode(), re.M
        )
    return {name: float(value) for name, value in found}


def test_revisions_and_compactions_survive_restarts(workspace: Workspace) -> None:
    node, gateway = serve(workspace)
    revisions = []
    for number in range(4):
        revisions.append(put(gateway, "a", b"%d" % number))
        for _ in range(6):  # Together more than the node's own limit of 16 MiB.
            put(gateway, "large", os.urandom(MIB))
        if number < 3:
            node.ctl("snapshot", "take")
    for end in (node.stop, node.kill):
        end()
        node.start()
        check_equal([read(gateway, each) for each in revisions], ["0", "1", "2", "3"], "values")
    watch = gateway.ctl_start("watch", "a", "--rev", str(revisions[0]))
    check_equal(lines_of(watch, 12)[2::3], ["0", "1", "2", "3"], "what a watch gets")

    oldest = files(node)[0]
    gateway.ctl("compact", str(revisions[2]))
    for has_snapshot in (False, True):
        if has_snapshot:
            node.ctl("snapshot", "take")
            check(oldest not in files(node), "a file with only compacted revisions is deleted")
        node.kill()
        node.start()
        check_equal(
            [read(gateway, each) for each in revisions], ["compacted", "compacted", "2", "3"]
        )


def test_a_damaged_history_file_only_shortens_the_history(workspace: Workspace) -> None:
    node, gateway = serve(workspace)
    revisions = []
    for number in range(3):
        put(gateway, "other", b"")
        revisions.append(put(gateway, "a", b"%d" % number))
        put(gateway, "other", b"")
        node.ctl("snapshot", "take")
    node.stop()
    with open(files(node)[1], "r+b") as file:
        file.seek(4096 + 40)
        file.write(b"damage")
    node.start()
    check_equal([read(gateway, each) for each in revisions], ["compacted", "compacted", "2"])
    check("cannot be used: data is corrupt" in node.log(), "the log names the damage")
    node.stop()
    check_equal(len(files(node)), 1, "files that are left")
    os.remove(files(node)[0])
    node.start()
    check_equal(read(gateway, revisions[2]), "compacted")
    check_equal(read(gateway, 0), "2", "the current value")


def test_only_a_raised_limit_of_the_group_costs_disk_space(workspace: Workspace) -> None:
    node = workspace.node(metrics="tcp://127.0.0.1:*", history_bytes_max="32MiB")
    for limit, count in (("default", 0), ("17MiB", 1), ("16MiB", 0)):
        if limit != "default":
            node.ctl("group", "set", "1", f"history-bytes-max={limit}")
        node.ctl("put", "a", limit)
        node.ctl("snapshot", "take")
        check_equal(len(files(node)), count, f"files with {limit}")
        until(lambda count=count: history(node).get("saved") == count, "the metric agrees")


def test_the_nodes_limit_saves_the_history_of_a_gateway(workspace: Workspace) -> None:
    program(workspace)
    node = workspace.node(metrics="tcp://127.0.0.1:*", history_bytes_max="32MiB")
    node.ctl("group", "set", "1", "transaction-work-max=1m")  # This raises the feature level to 10.
    gateway = Gateway(workspace, node.endpoint).start()
    until(lambda: put(gateway, "a", b"") and history(node).get("saved") == 1, "the root is tracked")
    revision = put(gateway, "a", b"old")
    put(gateway, "a", b"new")
    node.ctl("snapshot", "take")
    node.restart()
    check_equal(read(gateway, revision), "old")


def test_metrics_tell_the_limit_from_a_compaction(workspace: Workspace) -> None:
    node = workspace.node(metrics="tcp://127.0.0.1:*")
    node.ctl("group", "set", "1", "history-bytes-max=17MiB")
    began = time.time()
    node.ctl("put", "a", "0")
    written = time.time()
    node.ctl("snapshot", "take")
    node.restart()
    least = time.time() - written
    seen = until(lambda: history(node), "metrics")
    check(least - 0.01 <= seen["age_seconds"] <= time.time() - began + 0.01, f"the age: {seen}")
    check_equal(seen["full"], 0, "full before the limit is reached")

    began = time.time()
    for number in range(24):
        node.ctl("put", "large", "--file", workspace.file("value", bytes([number]) * 1000000))
    seen = until(lambda: (now := history(node)).get("full") == 1 and now, "the history is full")
    check(seen["age_seconds"] <= time.time() - began + 0.01, f"old changes are gone: {seen}")
    node.ctl("forget", str(int(seen["from"]) + 1))
    until(lambda: history(node).get("full") == 0, "a compaction decides where the history begins")


if __name__ == "__main__":
    lib.main(globals())
