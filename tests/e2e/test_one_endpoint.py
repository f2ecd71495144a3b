"""A client that was given one endpoint goes on when that node is gone."""

from __future__ import annotations

import os
import threading

import lib
from lib import check, until


def _goes_on(workspace: lib.Workspace, **settings: str) -> None:
    cluster = lib.Cluster(workspace, 3, **settings).start()
    leader = cluster.leader()
    watch = cluster.nodes[leader].ctl_start("watch", "a")
    lines: list[bytes] = []
    threading.Thread(
        target=lambda: lines.extend(iter(watch.stdout.readline, b"")), daemon=True
    ).start()
    cluster.ctl("put", "a", "1")

    def hears(value: str) -> bool:
        cluster.ctl("put", "a", value)
        return any(value.encode() in line for line in lines)

    until(lambda: hears("before"), "the watch hears of a change")
    cluster.nodes[leader].kill()
    cluster.leader(but=leader)
    until(lambda: hears("after"), "it does at another node")
    check(watch.poll() is None, "it goes on")


def test_the_other_nodes_are_found(workspace: lib.Workspace) -> None:
    _goes_on(workspace)


def test_they_are_with_a_key_too(workspace: lib.Workspace) -> None:
    ctl = workspace.program("dtctl")
    cluster, own = (os.path.join(workspace.path, name) for name in ("cluster.key", "own.key"))
    lib.run([ctl, "key", "new-cluster", cluster])
    lib.run([ctl, "key", "new", own, "--cluster", cluster])
    os.environ["DTCTL_KEY"] = own
    try:
        _goes_on(workspace, cluster_key=cluster, insecure="yes")
    finally:
        del os.environ["DTCTL_KEY"]


if __name__ == "__main__":
    lib.main(globals())
