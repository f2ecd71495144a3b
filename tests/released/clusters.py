"""Clusters with released nodes, and their upgrade."""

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


def lead(cluster: Cluster, number: int) -> None:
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


def levels(asked: Cluster | Node) -> dict[int, int]:
    """The feature level of each group."""
    return {
        row["group"]: row["level"] for row in asked.ctl("level", "show", "-o", "json").records()
    }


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
    levels_before = levels(cluster)
    load = Load(workspace, cluster.endpoints, 600, timeout_ms=3000, rate=100, **load_settings)

    def change(number: int, build: str, away: bool = False) -> None:
        _change(cluster, contents, number, build, away)
        after_each()

    change(1, workspace.build)
    lead(cluster, 1)  # today's leads released ones
    change(2, workspace.build, away=True)  # by a snapshot of either version
    lead(cluster, 3)  # the released one leads today's
    contents.use("mixed")
    change(3, workspace.build)
    _check_catalog(cluster)
    change(1, release.BUILD, away=True)  # back, by a snapshot of today's
    lead(cluster, 1)
    until(
        lambda: f"version {release.VERSION}" in cluster.nodes[2].ctl("node", "ls", code=None).text,
        "node ls shows that a node has gone back",
        period_s=0.2,
    )

    load.finish(writes_min=500)
    check_equal(levels(cluster), levels_before, "the levels")
    _settle(cluster)
    told = contents.tell()
    for topic, records in before.items():
        lost = [record for record in records if record not in told[topic]]
        check(not lost, f"{topic}: {lost[:3]}")
