"""A new group begins at the feature level of its founders, so a quorum serves every request.

Mixed versions, upgrades and restored backups of an older version are in tests/released/test_level.py."""

from collections.abc import Collection

import lib
from lib import Cluster, Node, Workspace, check, check_equal, until


def _highest_level(node: Node) -> int:
    """The level of today's version, as a node that is alone in its group reports it."""
    return int(node.ctl("status", "-o", "json").record()["level_known"])


def _wait_for_level(nodes: Collection[Node], level: int, group: int = 1) -> None:
    def reached(node: Node) -> bool:
        ran = node.ctl("--group", str(group), "status", "-o", "json", code=None)
        return bool(ran.code == 0 and ran.record()["level"] == level)
    until(lambda: all(reached(node) for node in nodes), f"group {group} is at level {level}", period_s=0.1)


def test_a_new_cluster_serves_everything_after_it_loses_its_first_leader(workspace: Workspace) -> None:
    highest = _highest_level(workspace.node("alone"))
    cluster = Cluster(workspace).start()
    cluster.ctl("group", "add", "5")
    for group in (1, 5):
        _wait_for_level(cluster.nodes.values(), highest, group)
    cluster.nodes[cluster.leader()].kill()
    for group in (1, 5):
        cluster.ctl("--group", str(group), "forget", "1")


def test_a_founder_that_never_starts_holds_nothing_up(workspace: Workspace) -> None:
    highest = _highest_level(workspace.node("alone"))
    cluster = Cluster(workspace, election_time="300ms")
    running = [cluster.nodes[number].start(wait=False) for number in (1, 2)]
    cluster.ctl("forget", "1", timeout="30s")
    _wait_for_level(running, highest)
    cluster.nodes[3].start()
    cluster.settle()


def test_a_single_node_begins_at_the_highest_level(workspace: Workspace) -> None:
    node = workspace.node("alone")
    highest = _highest_level(node)
    check(highest > 1, f"the highest level is {highest}")
    check_equal(node.ctl("status", "-o", "json").record()["level"], highest)


def test_level_commands_find_groups_on_other_nodes_and_report_what_they_missed(workspace: Workspace) -> None:
    cluster = Cluster(workspace, spare=1).start()
    other = cluster.join(4)
    place = f"4={cluster.peer[4]},{cluster.service[4]}"
    until(lambda: other.ctl("ping", "-c", "1", code=None).code == 0, "node 4 answers", period_s=0.1)
    cluster.ctl("group", "add", "5", "--voters", "3,4", "--node", place)
    cluster.ctl("group", "add", "6", "--voters", "4", "--node", place)
    first = cluster.nodes[1]
    for verb in ("raise", "show"):
        check_equal([record["group"] for record in first.ctl("level", verb, "-o", "json").records()], [1, 5, 6], verb)
    check_equal(first.ctl("level", "raise").text.count("is the highest already"), 3)
    first.ctl("level", "lower", code=2)

    other.kill()
    ran = first.ctl("level", "raise", "--timeout", "2s", code=6)
    check("node 4 does not answer" in ran.err, ran.err)


def test_cluster_shows_the_version_of_each_member_that_answers(workspace: Workspace) -> None:
    cluster = Cluster(workspace).start()
    cluster.ctl("put", "k", "v")
    version = cluster.ctl("info", "-o", "json").record()["server_version"]
    cluster.nodes[3].kill()
    records = cluster.ctl("cluster", "-o", "json", code=6).records()
    check_equal([record["version"] for record in records], [version, version, ""])
    check_equal((records[2]["level"], records[2]["can_go_back"], records[2]["oldest_version"]), (0, False, ""))
    check_equal(cluster.ctl("cluster", code=6).text.count(f"version {version}, "), 2)


if __name__ == "__main__":
    lib.main(globals())
