"""Replicas of both versions come to the same state, whatever they are asked."""

import release
import lib
from lib import Cluster, Workspace, check, until
from mixture import Writer, write
from operation_names import Op

import dongting_client as dongting


def test_replicas_of_both_versions_stay_equal(workspace: Workspace) -> None:
    writer = Writer(lib.seed())
    cluster = Cluster(workspace)
    cluster.nodes[3].build = release.BUILD
    cluster.start()
    for leader in (1, 3):
        until(
            lambda leader=leader: cluster.ctl("transfer-leader", str(leader), code=None).code == 0
            and cluster.leader() == leader,
            f"node {leader} leads",
            period_s=0.2,
        )
        client = dongting.Client(cluster.service[leader])
        write(client, writer, 100)
        client.close()
        cluster.settle()
        for node in cluster.nodes.values():
            check("differ" not in node.log(), f"{node.name} found a replica that diverged")
    check(writer.done[Op.TAKE], f"queues were used: {writer.done}")
    check(sum(writer.done.values()) > 2000, f"many made sense: {writer.done}")


if __name__ == "__main__":
    release.main(globals())
