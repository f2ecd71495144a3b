"""What the released version does not know is refused while it runs on one member, and never makes replicas differ."""

import release
from clusters import lead, levels
from helpers.journal import GROUPS, contents, kill_under_load
from lib import Cluster, Workspace, check, check_equal, run, until

NEW = ("level", "raise")  # It needs a level that the release lacks.


def _switch(cluster: Cluster, number: int, build: str) -> None:
    """Restart a node with another version, and wait until the cluster is healthy."""
    cluster.nodes[number].build = build
    cluster.nodes[number].restart()
    until(
        lambda: cluster.ctl("cluster", code=None).code == 0, "all nodes are healthy", period_s=0.2
    )


def test_new_entries_wait_for_the_last_released_node(workspace: Workspace) -> None:
    cluster = Cluster(workspace)
    old = cluster.nodes[3]
    old.build = release.BUILD
    cluster.start()
    lead(cluster, 1)
    ran = cluster.ctl(*NEW, code=None)
    check(ran.code != 0 and "node 3" in ran.text + ran.err, ran)
    cluster.settle()

    _switch(cluster, 3, workspace.build)
    until(lambda: cluster.ctl(*NEW, code=None).code == 0, "its first use raises the level")
    cluster.settle()

    old.stop()  # there is no way back now, and it says so
    old.build = release.BUILD
    old.start(wait=False)
    old.wait_log("cannot be read .*written by a newer version", old.log_start)
    cluster.ctl("put", "k", "1")


def test_each_version_replays_the_journal_of_the_other(workspace: Workspace) -> None:
    node = workspace.node(start=False, groups=f"1-{GROUPS}", journal="always")
    for writer, reader in (release.BUILD, workspace.build), (workspace.build, release.BUILD):
        node.build = writer
        kill_under_load(node.start())
        node.build = reader
        contents(node.start())
        for group in range(1, GROUPS + 1):
            node.ctl("-g", str(group), "rm", "last")
        node.stop()


def test_an_upgraded_cluster_keeps_its_level_until_it_is_raised(workspace: Workspace) -> None:
    cluster = Cluster(workspace)
    for node in cluster.nodes.values():
        node.build = release.BUILD
    cluster.start().ctl("group", "add", "7", "--voters", "1,2")
    until(lambda: min(levels(cluster).values()) > 1, "the groups have their level", period_s=0.1)
    before = levels(cluster)
    for number in cluster.nodes:
        _switch(cluster, number, workspace.build)
    lead(cluster, 1)
    check_equal(levels(cluster), before, "levels after the upgrade")
    _switch(cluster, 3, release.BUILD)

    def only_group_7_is_raised() -> bool:
        ran = cluster.ctl("level", "raise", "-o", "json", code=None)
        first, other = ran.records()
        return (
            ran.code == 6
            and "node 3 runs an older version" in first["detail"]
            and other["level"] > before[7]
        )

    until(only_group_7_is_raised, "group 7 is raised, and group 1 names node 3", period_s=0.2)
    check_equal(levels(cluster)[1], before[1], "level of group 1")

    def can_go_back() -> list[bool]:
        ran = cluster.ctl("-g", "1", "cluster", "-o", "json", code=None)
        return [member["can_go_back"] for member in ran.records()]

    _switch(cluster, 3, workspace.build)
    until(lambda: can_go_back() == [False, False, True], "group 7 keeps its nodes from going back")
    until(lambda: cluster.ctl("level", "raise", code=None).code == 0, "all groups are raised")
    check_equal(levels(cluster)[1], levels(cluster)[7], "level of group 1")
    until(lambda: can_go_back() == [False] * 3, "no node can go back")
    cluster.settle()


def test_a_released_founder_that_arrives_too_late_waits_for_its_upgrade(
    workspace: Workspace,
) -> None:
    cluster = Cluster(workspace)
    for number in (1, 2):
        cluster.nodes[number].start(wait=False)
    cluster.ctl("put", "k", "1")
    level = cluster.nodes[cluster.leader()].ctl("status", "-o", "json").record()["level"]
    check_equal(level, levels(workspace.node("alone"))[1], "the level of two founders")
    late = cluster.nodes[3]
    late.build = release.BUILD
    late.start(wait=False)
    until(
        lambda: "outdated" in cluster.ctl("members").text,
        "node 3 is shown as outdated",
        period_s=0.2,
    )
    cluster.ctl("put", "k", "2")
    check(
        late.ctl("status", "-o", "json").record()["applied_index"]
        < cluster.nodes[1].ctl("status", "-o", "json").record()["config_index"],
        "node 3 applies nothing of the new level",
    )
    _switch(cluster, 3, workspace.build)
    cluster.settle()


def test_groups_restored_from_a_released_backup_begin_at_their_founders_level(
    workspace: Workspace,
) -> None:
    old = release.node(workspace, "old")
    old.ctl("put", "k", "v")
    backup = f"{workspace.directory('saved')}/backup"
    old.ctl("snapshot", "save", backup)
    old.stop()
    restore = [workspace.program("dtd"), "--restore", backup, "--data-dir"]

    alone = workspace.node("alone", start=False)
    run([*restore, alone.data_dir])
    alone.start().ctl("get", "k")
    status = alone.ctl("status", "-o", "json").record()
    check_equal(status["level"], status["level_known"], "level of a single node")

    cluster = Cluster(workspace)
    for number, node in cluster.nodes.items():
        run(
            [
                *restore,
                node.data_dir,
                "--node-id",
                str(number),
                "--cluster-id",
                "77",
                "--replicate",
                cluster.peer[number],
                "--members",
                node.settings["members"],
            ]
        )
    cluster.start()
    until(
        lambda: all(
            cluster.status(number).get("level") == status["level"] for number in cluster.nodes
        ),
        "the restored cluster is at the highest level",
    )


if __name__ == "__main__":
    release.main(globals())
