"""An encrypted cluster with access rules is upgraded node by node under load, and its rules stay in force."""

import os
from unittest import mock

import release
from contents import DENIED, Contents, admin_socket
from lib import Cluster, Workspace, check_equal, run, until
from clusters import released_cluster, upgrade_under_load


def _check_rules(cluster: Cluster, loader: str, stranger: str) -> None:
    """Each node serves what the rules grant and refuses the rest."""
    for node in cluster.nodes.values():

        def code(key: str, *arguments: str, endpoint: str = node.endpoint) -> int:
            return int(
                release.ctl(endpoint, "--key", key, "--timeout", "20s", *arguments, code=None).code
            )

        check_equal(
            code(loader, "ls", "lin", "--consistency", "stale"), 0, f"{node.name}: a granted read"
        )
        check_equal(
            code(loader, "get", "released.binary", "--consistency", "stale"),
            DENIED,
            f"{node.name}: a read without a grant",
        )
        check_equal(
            code(stranger, "ls", "lin", "--consistency", "stale"),
            DENIED,
            f"{node.name}: a key of no principal",
        )


def test_an_encrypted_cluster_with_rules_is_upgraded_under_load_and_a_node_goes_back(
    workspace: Workspace,
) -> None:
    cluster_key, admin, loader, stranger = (
        os.path.join(workspace.path, f"{name}.key")
        for name in ("cluster", "admin", "loader", "stranger")
    )
    dtctl = workspace.program("dtctl", release.BUILD)
    run([dtctl, "key", "new-cluster", cluster_key])
    for key in (admin, loader, stranger):
        run([dtctl, "key", "new", key, "--cluster", cluster_key])
    cluster = released_cluster(workspace, cluster_key=cluster_key)
    until(
        lambda: release.ctl(admin_socket(cluster.nodes[1]), "access", "init", admin, code=None).code
        == 0,
        "there are rules",
        period_s=0.2,
    )
    with mock.patch.dict(os.environ, DTCTL_KEY=admin):
        contents = Contents(cluster.nodes[1], cluster.endpoints, key=admin)
        contents.write("mkdir", "lin")
        contents.write("access", "add", "loader", loader)
        contents.write("access", "grant", "loader", "all", "lin")
        upgrade_under_load(
            cluster, contents, lambda: _check_rules(cluster, loader, stranger), key_file=loader
        )


if __name__ == "__main__":
    release.main(globals())
