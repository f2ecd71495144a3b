"""What the released version does not know is refused while it runs on one member, and never makes replicas differ."""

import json
from typing import Any

import release
from lib import Cluster, Ran, Workspace, check, check_equal, run, until
from helpers.console import JSON, Answer, Http
from operation_names import Op

import dongting_client as dongting

ABSENT_OK = 16384
NESTED = b"\x92\x90\x91\x92\x46\x92\xc4\x01n\x00"  # a transaction: [[], [[remove, ["n", 0]]]]

# Each does something that the released version refuses, or does otherwise.
NEW: tuple[tuple[int, list[object]], ...] = (
    (dongting.REMOVE, [b"none", ABSENT_OK]),
    (dongting.BATCH_REMOVE, [[b"none"], ABSENT_OK]),
    (Op.TRANSACTION, [[], [[dongting.REMOVE, [b"none", ABSENT_OK]]]]),
    (Op.TRANSACTION, [[], [[Op.RANGE_REMOVE, [b"none", None, None, ABSENT_OK]]]]),
    (Op.TRANSACTION, [[], [[Op.PUT_ATTACHED, [b"n", b"", 0]]]]),
    (Op.TRANSACTION, [[], [[Op.TRANSACTION, NESTED]]]),
    (Op.TRANSACTION, [[[8, b"n", [0, 0, 0]]], [[dongting.PUT, [b"n", b""]]]]),
)


def _ask_leader(cluster: Cluster, operation: int, body: list[object]) -> dongting.Reply:
    client = dongting.Client(cluster.service[cluster.leader()])
    try:
        return client.wait(client.send(operation, body))
    finally:
        client.close()


def _status(cluster: Cluster, number: int) -> dict[str, Any]:
    """Unlike Cluster.status, this waits for a node that is slow to answer."""
    record: dict[str, Any] = cluster.nodes[number].ctl("status", "-o", "json").record()
    return record


def _lead(cluster: Cluster, number: int) -> None:
    until(
        lambda: cluster.ctl("transfer-leader", str(number), code=None).code == 0
        and cluster.leader() == number,
        f"node {number} leads",
        period_s=0.2,
    )


def _refuse(cluster: Cluster, because: str) -> None:
    for operation, body in NEW:
        reply = _ask_leader(cluster, operation, body)
        check(
            reply.code != 0 and because in reply.extras.get(3, ""),
            f"operation {operation}: {reply}",
        )


def test_new_entries_wait_for_the_last_released_node(workspace: Workspace) -> None:
    cluster = Cluster(workspace)
    old = cluster.nodes[3]
    old.build = release.BUILD
    cluster.start()
    _lead(cluster, 1)
    _refuse(cluster, "node 3")
    cluster.ctl("group", "add", "7")
    cluster.ctl("mount", "-p", "there", "7")  # the released version knows mounts
    _lead(cluster, 3)
    _refuse(cluster, "takes [")  # by a leader that does not know it
    cluster.settle()

    old.stop()
    old.build = workspace.build
    old.start()
    _lead(cluster, 1)
    for operation, body in NEW:
        until(
            lambda asked=(operation, body): _ask_leader(cluster, *asked).code == 0,
            f"operation {operation} is carried out",
        )
    cluster.settle()

    old.stop()  # there is no way back now, and it says so
    old.build = release.BUILD
    log_start = len(old.log())
    old.start(wait=False)
    old.wait_log("group 1 has failed: .*written by a newer version", log_start)
    cluster.ctl("put", "k", "1")


def test_a_voter_comes_by_steps_while_a_released_node_is_a_member(workspace: Workspace) -> None:
    cluster = Cluster(workspace, spare=2)
    old = cluster.nodes[3]
    old.build = release.BUILD
    cluster.start()

    def add(number: int) -> None:
        there = ("--peer", cluster.peer[number], "--service", cluster.service[number])
        cluster.ctl("member", "add", str(number), *there, timeout="30s")

    for leader, number in ((1, 4), (3, 5)):
        _lead(cluster, leader)
        cluster.join(number)
        add(number)
        check(_status(cluster, 1)["level"] == 1, "the log has nothing that node 3 does not know")
    cluster.settle()


def test_the_console_promises_no_replacement_that_a_released_node_hinders(
    workspace: Workspace,
) -> None:
    cluster = Cluster(workspace, spare=2)
    cluster.nodes[1].settings["console"] = "tcp://127.0.0.1:*"
    old = cluster.nodes[3]
    old.build = release.BUILD
    cluster.start()
    _lead(cluster, 1)
    cluster.join(4)
    cluster.ctl(
        "member",
        "add",
        "4",
        "--observer",
        "--peer",
        cluster.peer[4],
        "--service",
        cluster.service[4],
    )
    change = json.dumps(
        {
            "do": "replace",
            "node": 4,
            "by": 5,
            "peer": cluster.peer[5],
            "service": cluster.service[5],
        }
    )

    def replace() -> Answer:
        return Http(cluster.nodes[1]).ask(
            "POST", "/v1/cluster/members", change.encode(), {"Content-Type": JSON}
        )

    refused = replace()
    check(refused.status == 409 and "node 4 stays" in refused.json()["detail"], str(refused))
    old.stop()
    old.build = workspace.build
    old.start()
    cluster.join(5)
    until(lambda: replace().status == 200, "the group takes it upon itself", period_s=0.2)
    until(lambda: len(cluster.ctl("members", "-o", "json").records()) == 4, "a member has left")
    check_equal(
        sorted(member["id"] for member in cluster.ctl("members", "-o", "json").records()),
        [1, 2, 3, 5],
    )


def _no_room(cluster: Cluster, key: str) -> bool:
    return cluster.ctl("put", key, "v", code=None).code == 8


def test_quotas_hold_for_nobody_while_a_released_node_is_a_member(workspace: Workspace) -> None:
    cluster = Cluster(workspace)
    old = cluster.nodes[3]
    old.build = release.BUILD
    cluster.start()
    _lead(cluster, 3)
    reply = _ask_leader(cluster, dongting.PUT, [b"@quota./", b"keys 0", dongting.PARENTS])
    check(reply.code == 0, f"to the released version it is a value like any other: {reply}")
    why = cluster.ctl("quota", "set", ".", "--keys", "1", code=1).err
    check("older version" in why, f"dtctl looks before: {why}")
    cluster.ctl("put", "a", "v")
    _lead(cluster, 1)
    reply = _ask_leader(cluster, dongting.PUT, [b"@quota./", b"keys 0", dongting.PARENTS])
    check(reply.code != 0 and "node 3" in reply.extras.get(3, ""), f"it waits for node 3: {reply}")
    cluster.ctl("put", "b", "v")
    cluster.settle()

    old.stop()
    old.build = workspace.build
    old.start()
    _lead(cluster, 1)
    until(
        lambda: cluster.ctl("quota", "set", ".", "--keys", "4", code=None).code == 0,
        "the quota is set",
    )
    check(_no_room(cluster, "c"), "it holds")  # @quota and what is in it, a and b
    _lead(cluster, 3)
    check(_no_room(cluster, "c"), "it holds at the node that was older, too")
    cluster.settle()
    cluster.ctl("cluster")  # fails if states differ


def test_rules_wait_for_the_last_released_node(workspace: Workspace) -> None:
    """Until then what stands below @access is data like other, the same on all nodes."""
    cluster = Cluster(workspace)
    old = cluster.nodes[3]
    old.build = release.BUILD
    cluster.start()
    home = {"HOME": workspace.directory("home")}

    def init(code: int | None) -> Ran:
        """Through the leader's admin socket."""
        admin_socket = f"ipc://{cluster.nodes[1].data_dir}/admin.sock"
        return run(
            [workspace.program("dtctl"), "--endpoint", admin_socket, "access", "init", "--open"],
            code=code,
            env=home,
        )

    for leader in (3, 1):
        _lead(cluster, leader)
        cluster.ctl("put", "-p", "@access.who.alice", "no rule")
        cluster.ctl("put", f"@access.of{leader}", "1")
        cluster.settle()
    ran = init(None)
    check(ran.code != 0 and "node 3 runs an older version" in ran.err, ran.err)
    cluster.ctl("put", "k", "1")
    cluster.settle()

    old.stop()
    old.build = workspace.build
    old.start()
    _lead(cluster, 1)
    until(lambda: init(None).code == 0, "there are rules", period_s=0.2)
    cluster.ctl("put", "@access.who.alice", "admin .", code=5)
    cluster.ctl("get", "@access.of1", code=3)
    cluster.settle()


def _levels(cluster: Cluster) -> dict[int, int]:
    return {
        record["group"]: record["level"]
        for record in cluster.ctl("level", "show", "-o", "json").records()
    }


def _switch(cluster: Cluster, number: int, build: str) -> None:
    """Restart a node with another version, and wait until the cluster is healthy."""
    cluster.nodes[number].stop()
    cluster.nodes[number].build = build
    cluster.nodes[number].start()
    until(
        lambda: cluster.ctl("cluster", code=None).code == 0, "all nodes are healthy", period_s=0.2
    )


def _members(cluster: Cluster) -> list[dict[str, Any]]:
    """Wait until all members are healthy: after a transfer, one may not know the leader yet."""

    def look() -> list[dict[str, Any]]:
        ran = cluster.ctl("cluster", "-o", "json", code=None)
        return ran.records() if ran.code == 0 else []

    records: list[dict[str, Any]] = until(look, "all nodes are healthy", period_s=0.2)
    return records


def _raise_level(cluster: Cluster, *options: str) -> Ran:
    return cluster.ctl("level", "raise", *options, code=None)


def test_an_upgraded_cluster_keeps_its_level_until_it_is_raised(workspace: Workspace) -> None:
    cluster = Cluster(workspace)
    for node in cluster.nodes.values():
        node.build = release.BUILD
    cluster.start()
    cluster.ctl("group", "add", "7", "--voters", "1,2")
    for group in ("1", "7"):
        until(
            lambda asked=group: cluster.ctl("-g", asked, "status", "-o", "json").record()[
                "config_index"
            ]
            > 1,
            "the released version has recorded the data directories",
        )
    refused = cluster.ctl("level", "raise", code=6)
    check_equal(refused.text.count("runs an older version"), 2, refused.text)

    _switch(cluster, 1, workspace.build)
    _switch(cluster, 2, workspace.build)
    _lead(cluster, 1)
    members = _members(cluster)
    today = members[0]["version"]
    check_equal(
        [
            (member["version"], member["can_go_back"], member["oldest_version"])
            for member in members
        ],
        [(today, True, "0.1.0"), (today, True, "0.1.0"), ("0.1.0", False, "0.1.0")],
    )
    check_equal(cluster.ctl("cluster").text.count("cannot go back"), 1)
    _switch(cluster, 3, workspace.build)
    cluster.ctl("put", "k", "1")
    check_equal(_levels(cluster), {1: 1, 7: 1}, "levels after the upgrade")
    check_equal(cluster.ctl("cluster").text.count(f"version {today}, can go back to 0.1.0"), 3)
    _switch(cluster, 3, release.BUILD)
    _lead(cluster, 1)
    cluster.settle()

    def only_group_7_is_raised() -> bool:
        ran = _raise_level(cluster, "-o", "json")
        first, other = ran.records()
        return (
            ran.code == 6
            and "node 3 runs an older version" in first["detail"]
            and other["level"] > 1
        )

    until(only_group_7_is_raised, "group 7 is raised, and group 1 names node 3", period_s=0.2)
    check_equal(_levels(cluster)[1], 1, "level of group 1")
    until(
        lambda: [member["oldest_version"] == "0.1.0" for member in _members(cluster)]
        == [False, False, True],
        "group 7 keeps its nodes from going back",
    )

    _switch(cluster, 3, workspace.build)
    until(lambda: _raise_level(cluster).code == 0, "all groups are raised", period_s=0.2)
    levels = _levels(cluster)
    check_equal(levels[1], levels[7], "level of group 1")
    cluster.settle()
    check("0.1.0" not in cluster.ctl("cluster").text, "no node can go back to 0.1.0")
    cluster.nodes[cluster.leader()].kill()
    cluster.ctl("forget", "1")


def test_a_large_subtree_is_removed_in_steps_until_the_level_is_raised(
    workspace: Workspace,
) -> None:
    cluster = Cluster(workspace)
    cluster.nodes[3].build = release.BUILD
    cluster.start()
    puts = "".join(f"put big.d{i % 3}.n{i} v\n" for i in range(12000)).encode()
    cluster.ctl("batch", "-p", "-", stdin=puts)
    check_equal(_ask_leader(cluster, dongting.REMOVE, [b"big", dongting.RECURSIVE]).code, 30)
    check(cluster.ctl("rm", "-ry", "big").text.startswith("removed 12004,"), "all are counted")
    check_equal(cluster.ctl("ls").text, "", "what is left")
    cluster.ctl("batch", "-p", "-", stdin=puts)
    _switch(cluster, 3, workspace.build)
    until(lambda: _raise_level(cluster).code == 0, "the level is raised", period_s=0.2)
    check_equal(_ask_leader(cluster, dongting.REMOVE, [b"big", dongting.RECURSIVE]).code, 0)


def test_a_moved_key_keeps_its_type_beside_a_released_node(workspace: Workspace) -> None:
    cluster = Cluster(workspace)
    cluster.nodes[3].build = release.BUILD
    cluster.start()
    cluster.ctl("put", "-p", "s.port", "5432")
    cluster.ctl("put", "s.%types", '{"number":["port"]}')
    cluster.ctl("mv", "-p", "s.port", "s.db.port")
    exported = cluster.ctl("export", "s", "--format", "json").out
    check_equal(json.loads(exported), {"db": {"port": 5432}})
    cluster.settle()


def test_the_level_is_not_raised_while_a_member_is_down(workspace: Workspace) -> None:
    cluster = Cluster(workspace)
    cluster.nodes[3].build = release.BUILD
    cluster.start()
    until(lambda: cluster.status(1).get("config_index", 0) > 1, "the data directories are recorded")
    cluster.settle()
    _lead(cluster, 1)
    cluster.nodes[3].stop()
    _lead(cluster, 2)  # a leader that has never heard node 3

    def names_the_silent_node() -> bool:
        ran = _raise_level(cluster)
        return ran.code == 6 and "not raised: node 3 has not answered" in ran.text

    until(names_the_silent_node, "the refusal names node 3", period_s=0.2)
    check_equal(_status(cluster, 2)["level"], 1)


def test_a_released_founder_that_arrives_too_late_waits_for_its_upgrade(
    workspace: Workspace,
) -> None:
    cluster = Cluster(workspace)
    for number in (1, 2):
        cluster.nodes[number].start(wait=False)
    cluster.ctl("put", "k", "1")
    until(
        lambda: cluster.ctl("forget", "1", code=None).code == 0,
        "two founders use a new feature",
        period_s=0.2,
    )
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
        _status(cluster, 3)["applied_index"] < _status(cluster, 1)["config_index"],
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
