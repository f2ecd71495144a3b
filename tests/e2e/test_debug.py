"""dtctl debug bundle: what a maintainer needs to know of every node, and nothing that is a secret."""

from __future__ import annotations

import os
import re
import stat

import lib
from lib import Cluster, Workspace, check, check_equal, until
from helpers.access import Guarded


def sections(text: str) -> dict[str, str]:
    """What is told, by "node N: what"."""
    parts = re.split(r"^==== (.+)\n", text, flags=re.M)
    return dict(zip(parts[1::2], parts[2::2]))


def test_every_node_is_told_of_and_no_key(workspace: Workspace) -> None:
    cluster = Cluster(workspace).start()
    cluster.ctl("put", "-p", "app.nameofakey", "valueofakey")
    leader = cluster.leader()  # It must stay, because only it remembers the write.
    follower, dead = (number for number in cluster.nodes if number != leader)
    cluster.nodes[dead].kill()
    file = os.path.join(workspace.path, "bundle.txt")
    said = cluster.nodes[follower].ctl("debug", "bundle", file).text
    check("about 2 of 3 nodes" in said, said)
    check_equal(stat.S_IMODE(os.stat(file).st_mode), 0o600, "who may read it")
    with open(file, encoding="utf-8") as bundle:
        text = bundle.read()
    check("nameofakey" not in text and "valueofakey" not in text, "neither keys nor values")
    told = sections(text)
    check("does not answer" in told[f"node {dead}: identity"], told[f"node {dead}: identity"])
    for node in (f"node {leader}", f"node {follower}"):
        check("version 0." in told[f"{node}: identity"], f"version of {node}")
        check(
            "commit_index" in told[f"{node}: group 1"]
            and "voters: 1 2 3" in told[f"{node}: group 1"],
            f"group at {node}",
        )
        check("slow requests" in " ".join(told), "slow requests")
        check(
            re.search(r'^cluster-id += "77" +# flag$', told[f"{node}: settings"], re.M) is not None,
            f"settings of {node}",
        )
        check(
            "dongting_process_cpu_seconds_total" in told[f"{node}: metrics"],
            f"measurements of {node}",
        )
        check("dtd: ready" in told[f"{node}: log"], f"log of {node}")
    check("put" in told[f"node {leader}: slow requests"], "the write is among them")


def test_a_node_outside_the_first_group_is_asked_too(workspace: Workspace) -> None:
    cluster = Cluster(workspace, count=1, spare=1).start()
    first = cluster.nodes[1]
    cluster.nodes[2] = cluster._node(2, seed=cluster.peer[1]).start(wait=False)
    cluster.ctl("node", "add", "2", "--empty", timeout="60s")
    cluster.ctl("group", "add", "5", "--voters", "2", timeout="60s")
    cluster.ctl("--group", "5", "put", "k", "v", timeout="60s")

    def slow_groups(*flags: str) -> set[tuple[int, int]]:
        records = first.ctl(*flags, "slow", "-c", "1000", "-o", "json").records()
        return {(record["node"], record["group"]) for record in records}

    def bundle(*flags: str) -> dict[str, str]:
        return sections(first.ctl(*flags, "debug", "bundle", "-").text)

    until(lambda: "node 2: group 5" in bundle(), "the bundle has node 2")
    check("node 2: identity" not in bundle("--group", "1"), "only the group's nodes are asked")
    # A node keeps only its slowest requests, so the first write need not be among them.
    until(
        lambda: cluster.ctl("--group", "5", "put", "k", "v") and (2, 5) in slow_groups(),
        "slow has the requests of node 2",
    )
    check_equal({node for node, _ in slow_groups("--group", "1")} - {1}, set())


def test_logs_and_settings_are_for_operators(workspace: Workspace) -> None:
    guarded = Guarded(workspace)
    alice = guarded.add("alice", "read .")
    text = guarded.ask(alice, "debug", "bundle", "-").text
    told = sections(text)
    check("commit_index" in told["node 1: group 1"], "status is for everybody")
    check("operate" in told["node 1: settings, metrics, log"], "what takes a right")
    guarded.admin("access", "grant", "alice", "operate")
    text = guarded.ask(alice, "debug", "bundle", "-").text
    check("dtd: ready" in sections(text)["node 1: log"], "the log")
    with open(guarded.cluster_key, encoding="utf-8") as file:
        secrets = re.findall(r'secret-key = "(.+)"', file.read())
    check(secrets and not any(secret in text for secret in secrets), "no secret of the cluster's")


def test_the_command_of_the_upload_and_its_output_are_left_out(workspace: Workspace) -> None:
    command = "echo hunter1\necho hunter2; exit 1"
    node = workspace.node(backup_dir=workspace.directory("backups"), backup_upload=command)
    node.wait_log("hunter2")
    text = node.ctl("debug", "bundle", "-").text
    check("hunter" not in text and "ended with exit code 1" in text, text)


if __name__ == "__main__":
    lib.main(globals())
