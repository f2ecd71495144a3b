"""The HTTP API of a node that hosts no group, while the group has no quorum."""

from __future__ import annotations

from concurrent.futures import ThreadPoolExecutor

import lib
from https import Client, console_url
from lib import check


def test_a_group_out_of_reach_is_not_a_missing_key(workspace: lib.Workspace) -> None:
    cluster = lib.Cluster(workspace, 3, console="tcp://127.0.0.1:*").start()
    cluster.ctl("put", "k", "v")
    (port,) = lib.free_ports(1)
    empty = workspace.node(
        "empty",
        node_id=4,
        seed=cluster.nodes[1].settings["replicate"],
        replicate=f"tcp://127.0.0.1:{port}",
        console="tcp://127.0.0.1:*",
    )
    lib.until(
        lambda: cluster.ctl("node", "add", "4", "--empty", code=None).code == 0, "it is added"
    )
    client = Client(console_url(empty))
    lib.until(lambda: client.ask("GET", "/v1/keys/k").status == 200, "it finds the group")
    cluster.nodes[2].kill()
    cluster.nodes[3].kill()
    lib.until(lambda: client.ask("GET", "/v1/keys/k").status != 200, "the quorum is lost")
    with ThreadPoolExecutor(6) as pool:
        replies = list(
            pool.map(lambda m: client.ask(m, "/v1/keys/k"), ["GET", "PUT", "DELETE"] * 4)
        )
    check(all(reply.status in (503, 504) for reply in replies), [r.body for r in replies])


if __name__ == "__main__":
    lib.main(globals())
