"""A cluster of the released version becomes today's node by node under load, and a node may go back."""


import release
from contents import Contents
from lib import Workspace
from clusters import released_cluster, upgrade_under_load


def test_a_cluster_is_upgraded_node_by_node_under_load_and_a_node_goes_back(
    workspace: Workspace,
) -> None:
    cluster = released_cluster(workspace)
    upgrade_under_load(cluster, Contents(cluster.nodes[1], cluster.endpoints))


if __name__ == "__main__":
    release.main(globals())
