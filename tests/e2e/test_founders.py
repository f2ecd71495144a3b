"""A new group begins at the feature level of its founders, so a quorum serves every request.

Mixed versions, upgrades and restored backups of an older version are in tests/released/test_level.py."""

import shutil
from collections.abc import Callable, Collection

import lib
from lib import Cluster, Node, Workspace, check, check_equal, until
from helpers.access import Guarded

WRONG_DIRECTORY = 1  # dtd's exit code


def _highest_level(node: Node) -> int:
    """The level of today's version, as a node that is alone in its group reports it."""
    return int(node.ctl("status", "-o", "json").record()["level_known"])


def _wait_for_level(nodes: Collection[Node], level: int, group: int = 1) -> None:
    def reached(node: Node) -> bool:
        ran = node.ctl("--group", str(group), "status", "-o", "json", code=None)
        return bool(ran.code == 0 and ran.record()["level"] == level)

    until(
        lambda: all(reached(node) for node in nodes),
        f"group {group} is at level {level}",
        period_s=0.1,
    )


def test_a_new_cluster_serves_everything_after_it_loses_its_first_leader(
    workspace: Workspace,
) -> None:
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
    # A sleeping group stops waiting for the founder only after up to 40 election timeouts.
    cluster = Cluster(workspace, election_time="500ms")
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


def test_all_groups_of_a_new_node_begin_at_the_highest_level(workspace: Workspace) -> None:
    node = workspace.node(groups="1-4")
    node.ctl("group", "add", "5")
    for group in range(1, 6):
        _wait_for_level([node], _highest_level(node), group)


def test_level_commands_find_groups_on_other_nodes_and_report_what_they_missed(
    workspace: Workspace,
) -> None:
    cluster = Cluster(workspace, spare=1).start()
    other = cluster.join(4)
    place = f"4={cluster.peer[4]},{cluster.service[4]}"
    until(lambda: other.ctl("ping", "-c", "1", code=None).code == 0, "node 4 answers", period_s=0.1)
    cluster.ctl("group", "add", "5", "--voters", "3,4", "--node", place)
    cluster.ctl("group", "add", "6", "--voters", "4", "--node", place)
    first = cluster.nodes[1]
    for verb in ("raise", "show"):
        check_equal(
            [record["group"] for record in first.ctl("level", verb, "-o", "json").records()],
            [1, 5, 6],
            verb,
        )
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
    check_equal(
        (records[2]["level"], records[2]["can_go_back"], records[2]["oldest_version"]),
        (0, False, ""),
    )
    check_equal(cluster.ctl("cluster", code=6).text.count(f"version {version}, "), 2)


def _found_again(cluster: Cluster, ctl: Callable[..., lib.Ran]) -> None:
    """Nodes 2 and 3 lose their disks while node 1 is down, and get ahead of it in terms and entries."""
    ctl("put", "kept", "original")
    until(lambda: cluster.nodes[1].log().count(" config index=") > 1, "directories are recorded")
    until(lambda: ctl("transfer-leader", "1", code=None).code == 0, "node 1 has everything")
    cluster.nodes[1].stop()
    for number in (2, 3):
        cluster.nodes[number].kill()
        shutil.rmtree(cluster.nodes[number].data_dir)
        cluster.nodes[number].is_new = True
    for number in (2, 3):
        cluster.nodes[number].start(wait=False)
    for number in (2, 3, 2, 3, 2, 3):
        until(lambda to=str(number): ctl("transfer-leader", to, code=None).code == 0, "a new term")
        for _ in range(3):
            ctl("put", "kept", "impostor")


def _check_that_they_stop(cluster: Cluster, ctl: Callable[..., lib.Ran]) -> None:
    intact = cluster.nodes[1].start(wait=False)
    emptied = [cluster.nodes[number] for number in (2, 3)]
    for node in emptied:
        check_equal(node.process.wait(30), WRONG_DIRECTORY, f"exit code of {node.name}")
        check(
            "node 1 reports that the group knows this node by another data directory" in node.log(),
            node.log(),
        )
    check_equal(ctl("get", "kept", "--consistency", "stale").text, "original")
    intact.stop()
    for node in emptied:
        node.process = None
        check_equal(
            node.start(wait=False).process.wait(30),
            WRONG_DIRECTORY,
            "exit code while node 1 is down",
        )
        check("wrong-directory records" in node.log(), node.log())
        node.process = None


def test_founders_that_lost_their_disks_stop_when_they_meet_an_intact_one(
    workspace: Workspace,
) -> None:
    cluster = Cluster(workspace).start()
    _found_again(cluster, cluster.ctl)
    _check_that_they_stop(cluster, cluster.ctl)


def test_encrypted_founders_that_lost_their_disks_stop_too(workspace: Workspace) -> None:
    guarded = Guarded(workspace, 3, insecure="yes")  # The second cluster has no rules.
    _found_again(guarded.cluster, guarded.admin)
    _check_that_they_stop(guarded.cluster, guarded.admin)


def test_an_intact_founder_follows_no_leader_that_lost_its_disk(workspace: Workspace) -> None:
    """With `join yes` the emptied nodes do not stop, so node 1 hears their leader for as long as it runs."""
    cluster = Cluster(workspace).start()
    _found_again(cluster, cluster.ctl)
    for number in (2, 3):
        cluster.nodes[number].stop()
        cluster.nodes[number].start(
            wait=False, join="yes", members=f"1={cluster.peer[1]},{cluster.service[1]}"
        )
    cluster.ctl("put", "kept", "impostor")
    intact = cluster.nodes[1].start(wait=False)
    intact.wait_log(r"ignoring node [23]: it is running with a different data directory")
    for number in (2, 3):
        cluster.nodes[number].kill()
    check_equal(cluster.ctl("get", "kept", "--consistency", "stale").text, "original")


def _grow(workspace: Workspace, **settings: object) -> tuple[Node, Node]:
    """Two voters, of which the first has created the cluster by itself and then lost its disk."""
    peers = [f"tcp://127.0.0.1:{port}" for port in lib.free_ports(2)]
    first = workspace.node("first", replicate=peers[0], **settings)
    second = workspace.node("second", node_id=2, replicate=peers[1], seed=peers[0])
    until(lambda: first.ctl("node", "add", "2", "--empty", code=None).code == 0, "node 2 is added")
    first.ctl("balance", "--replicas", "2")
    first.ctl("put", "kept", "original")
    first.stop()
    shutil.move(first.data_dir, f"{first.data_dir}.unmounted")
    return first, second


def _check_that_it_stops(node: Node) -> None:
    check_equal(node.process.wait(30), WRONG_DIRECTORY, node.log())
    check("node 2 reports that the group knows this node by another" in node.log(), node.log())
    node.process = None


def test_a_first_node_without_its_disk_serves_no_second_cluster(workspace: Workspace) -> None:
    first, second = _grow(workspace)
    _check_that_it_stops(first.start(wait=False))
    check("clients at" not in first.log(first.log_start), first.log())
    second.pause()
    _check_that_it_stops(first.start(wait=False))
    second.resume()
    shutil.rmtree(first.data_dir)
    shutil.move(f"{first.data_dir}.unmounted", first.data_dir)
    check_equal(first.start().ctl("get", "kept").text, "original")


def test_a_first_node_without_its_disk_stops_when_a_peer_returns(workspace: Workspace) -> None:
    first, second = _grow(workspace, cluster_id=7)
    for cluster_id in 7, 8:
        second.stop()
        first.start(cluster_id=cluster_id)
        second.start(wait=False)
        _check_that_it_stops(first)
        shutil.rmtree(first.data_dir)


if __name__ == "__main__":
    lib.main(globals())
