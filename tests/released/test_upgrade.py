"""A cluster of the released version becomes today's node by node under load, and a node may go back."""

import os
from collections.abc import Callable

import release
from cluster import Load
from contents import GROUPS, SMALL, Contents
from lib import Cluster, Node, Workspace, check, check_equal, until


def _settle(cluster: Cluster) -> None:
    """Wait until every node has the same digest at the same index, in each group."""

    def states(group: str) -> set[tuple[int, str]]:
        told = [
            node.ctl("--group", group, "status", "-o", "json").record()
            for node in cluster.nodes.values()
        ]
        check_equal(
            [state["node"] for state in told], list(cluster.nodes), "each answers for itself"
        )
        return {(state["applied_index"], state["digest"]) for state in told}

    for group in GROUPS:
        until(
            lambda group=group: len(states(group)) == 1,
            f"all nodes have the same state of group {group}",
            period_s=0.05,
        )


def _lead(cluster: Cluster, number: int) -> None:
    """Have a node lead, and take a write."""
    until(
        lambda: cluster.ctl("transfer-leader", str(number), code=None).code == 0
        and cluster.leader() == number,
        f"node {number} leads",
        period_s=0.2,
    )
    cluster.ctl("put", "led", str(number))


def _change(
    cluster: Cluster, contents: Contents, number: int, build: str, away: bool = False
) -> None:
    """Restart a node as another version. One that was away meanwhile needs a snapshot of the others."""
    node = cluster.nodes[number]
    node.stop()
    node.build = build
    log_start = os.path.getsize(node.log_path)
    if away:
        for _ in range(3):
            contents.load()
    node.start()
    if away:
        node.wait_log(r"snapshot installed", log_start)
    cluster.caught_up()


def _check_catalog(cluster: Cluster) -> None:
    """The catalog has what the nodes host, and all three of them are its voters."""

    def shown() -> tuple[object, ...]:
        ran = cluster.ctl("catalog", "show", code=None)
        fields = dict(line.split(None, 1) for line in ran.lines)
        return tuple(fields.get(name) for name in ("generation", "voters", "groups", "mounts"))

    wanted = ("1", "1,2,3", str(len(GROUPS)), str(len(cluster.ctl("mounts").lines)))
    until(lambda: shown() == wanted, f"the catalog shows {wanted}", period_s=0.2)


def released_cluster(workspace: Workspace, **settings: str) -> Cluster:
    cluster = Cluster(workspace, groups="1,5", **SMALL, **settings)
    for node in cluster.nodes.values():
        node.build = release.BUILD
    return cluster.start()


def upgrade_under_load(
    cluster: Cluster,
    contents: Contents,
    after_each: Callable[[], None] = lambda: None,
    **load_settings: str,
) -> None:
    """Fill a released cluster, upgrade each node and take one back. Nothing is lost, and the history is linearizable."""
    workspace = cluster.workspace
    contents.fill()
    before = contents.tell(without="lin")  # the load writes there
    load = Load(workspace, cluster.endpoints, 600, timeout_ms=3000, rate=100, **load_settings)

    def change(number: int, build: str, away: bool = False) -> None:
        _change(cluster, contents, number, build, away)
        after_each()

    change(1, workspace.build)
    _lead(cluster, 1)  # today's leads released ones
    change(2, workspace.build, away=True)  # by a snapshot of either version
    _lead(cluster, 3)  # the released one leads today's
    contents.use("mixed")
    change(3, workspace.build)
    _check_catalog(cluster)
    change(1, release.BUILD, away=True)  # back, by a snapshot of today's
    _lead(cluster, 1)
    until(
        lambda: f"version {release.VERSION}" in cluster.nodes[2].ctl("node", "ls", code=None).text,
        "node ls shows that a node has gone back",
        period_s=0.2,
    )

    load.finish(writes_min=500)
    _settle(cluster)
    told = contents.tell()
    for topic, records in before.items():
        lost = [record for record in records if record not in told[topic]]
        check(not lost, f"{topic}: {lost[:3]}")


def test_a_cluster_is_upgraded_node_by_node_under_load_and_a_node_goes_back(
    workspace: Workspace,
) -> None:
    cluster = released_cluster(workspace)
    upgrade_under_load(cluster, Contents(cluster.nodes[1], cluster.endpoints))


@release.only_if(not release.since("0.3.0"))
def test_commands_about_the_cluster_allow_for_a_node_of_the_release(workspace: Workspace) -> None:
    cluster = Cluster(workspace)
    for node in cluster.nodes.values():
        node.build = release.BUILD
    cluster.start().ctl("put", "a", "founded")
    until(lambda: cluster.ctl("cluster", code=None).code == 0, "all founders have joined")
    old, new = cluster.nodes[1], cluster.nodes[2]
    said = old.ctl("catalog", "show", code=4).err
    check(f"it runs version {release.VERSION}" in said, said)
    for number in (2, 3):
        cluster.nodes[number].build = workspace.build
        cluster.nodes[number].restart()

    def eventually(node: Node, wanted: str, *arguments: str) -> None:
        def look() -> bool:
            if cluster.leader() == 1:  # It can neither found the catalog nor carry out a step.
                cluster.ctl("transfer-leader", "2", code=None)
            ran = node.ctl(*arguments, code=None)
            return wanted in ran.text + ran.err

        until(look, f"{arguments} says {wanted!r}", 90, 0.2)

    eventually(old, "generation", "catalog", "show")
    eventually(new, f"version {release.VERSION}", "node", "ls")
    eventually(new, "until you upgrade node 1", "balance", "--dry-run")
    removal = ("node", "remove", "1", "--shrink")
    eventually(old, "will not learn of its removal", *removal, "--dry-run")
    old.stop()
    eventually(new, "keeps its data and answers stale reads", *removal, "--dry-run")
    old.start()
    eventually(new, "was already removed", *removal, "--wait", "5s")
    eventually(old, "node 1 was removed from the cluster", "node", "ls")
    eventually(old, "node 1 was removed from the cluster", "cluster")


if __name__ == "__main__":
    release.main(globals())
