"""A restore continues from the time of the backup, not from the last write of a quiet group."""

import os
import time
from pathlib import Path

import lib
from lib import Node, Workspace, check

TTL_MS = 3600 * 1000
QUIET_MS = 1500


def _passed_ms(node: Node) -> int:
    return TTL_MS - int(node.ctl("get", "token", "-ojson").record()["left_ms"])


def _check_restored(workspace: Workspace, source: str, name: str) -> None:
    node = workspace.node(name, start=False)
    lib.run([workspace.program("dtd"), "--restore", source, "--data-dir", node.data_dir])
    passed_ms = _passed_ms(node.start())
    check(passed_ms >= QUIET_MS, f"after a restore from {name}, only {passed_ms} ms have passed")
    node.stop()


def test_the_quiet_time_is_in_a_backup_and_in_a_data_directory(workspace: Workspace) -> None:
    cluster = lib.Cluster(workspace, 3).start()
    alone = workspace.node("alone", cluster_id=5)
    alone.ctl("put", "token", "v", "--ttl", "1h")
    cluster.ctl("put", "token", "v", "--ttl", "1h")
    cluster.ctl("group", "set", "1", "read-only=yes")
    time.sleep(2)  # The quiet time itself.
    times = Path(alone.data_dir, "group_times")
    before = times.read_bytes() if times.exists() else b""
    follower = cluster.nodes[cluster.leader() % 3 + 1]
    file = os.path.join(workspace.path, "file")
    follower.ctl("snapshot", "save", file)
    lib.until(
        lambda: times.exists() and times.read_bytes() not in (before, b""),
        "the node saves its time",
        period_s=0.1,
    )
    for node in (*cluster.nodes.values(), alone):
        node.stop()
    _check_restored(workspace, file, "snapshot")
    _check_restored(workspace, alone.data_dir, "directory")


if __name__ == "__main__":
    lib.main(globals())
