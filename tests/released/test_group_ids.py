"""A replica returns to a node across versions."""

import contextlib
import os
from typing import Any

import release
from lib import Cluster, Node, Workspace, check, check_equal, run, until
from operation_names import Op

import dongting_client as dongting

RETURN = 2
DENIED = 76


def _ask(node: Node, group: int, operation: int, body: Any) -> int:
    """Send one request, and return the code of its reply."""
    with contextlib.closing(dongting.Client(node.endpoint, group, timeout=20)) as client:
        return int(client.wait(client.send(operation, body)).code)


def test_a_replica_leaves_under_the_release_and_catches_up_under_it(workspace: Workspace) -> None:
    cluster = Cluster(workspace, groups="1,5")
    for node in cluster.nodes.values():
        node.build = release.BUILD
    cluster.start()
    third = cluster.nodes[3]
    cluster.ctl("--group", "5", "put", "a", "kept")
    cluster.ctl("--group", "5", "member", "remove", "3")
    cluster.ctl("group", "rm", "5", "--on", "3")

    third.build = workspace.build
    third.restart()
    lists = [[1, 2], [], [[i, cluster.peer[i], cluster.service[i]] for i in (1, 2)]]
    check_equal(_ask(third, 5, Op.GROUP_ADD, lists), DENIED, "without RETURN")
    check_equal(_ask(third, 5, Op.GROUP_ADD, [*lists, RETURN]), 0, "with RETURN")
    third.kill()
    check(not os.path.exists(os.path.join(third.data_dir, "groups/removed-5")), "no old files")
    dtutl = os.path.join(release.BUILD, "storage/dtutl")
    run([dtutl, "verify", "all", "--data-dir", third.data_dir])

    third.build = release.BUILD
    third.start(wait=False)

    def status() -> Any:
        ran = third.ctl("--group", "5", "status", "-o", "json", code=None)
        return ran.record() if ran.code == 0 else {}

    waiting = until(status, "the replica has recovered")
    check(waiting["repairing"] and waiting["term"] > 0, f"it remembers its past: {waiting}")
    cluster.ctl("--group", "5", "member", "add", "3")
    until(lambda: status().get("repairing") is False, "the replica has caught up")
    cluster.nodes[1].kill()
    cluster.ctl("--group", "5", "put", "b", "needs the returned replica", timeout="30s")
    check_equal(third.ctl("--group", "5", "get", "a").text.strip(), "kept", "the old value")


if __name__ == "__main__":
    release.main(globals())
