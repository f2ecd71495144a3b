"""The group that holds the cluster's catalog is out of sight, and its damage harms no node."""

import json
import os
import shutil
import urllib.request

import lib
from lib import Cluster, Node, Workspace, check, check_equal, free_ports, run, until

HIDDEN = "4294960001"


def _directory(node: Node) -> str:
    return os.path.join(node.data_dir, "cluster/groups", HIDDEN)


def _wait_for_replica(node: Node) -> None:
    path = os.path.join(_directory(node), "hard_state")
    until(lambda: os.path.exists(path), f"{node.name} has a replica of the catalog", 180, 0.05)


def test_clients_and_tools_do_not_see_it(workspace: Workspace) -> None:
    cluster = Cluster(workspace)
    first = cluster.nodes[1]
    (port,) = free_ports(1)
    audit = os.path.join(workspace.path, "audit")
    first.settings.update(metrics=f"tcp://127.0.0.1:{port}", audit_file=audit)
    cluster.start()
    for node in cluster.nodes.values():
        _wait_for_replica(node)
    cluster.ctl("put", "a", "kept")
    cluster.caught_up()

    for endpoint in (first.endpoint, "ipc://" + os.path.join(first.data_dir, "admin.sock")):
        dtctl = [workspace.program("dtctl"), "--endpoint", endpoint]
        check(HIDDEN not in run([*dtctl, "group", "ls"]).text, "group ls lists it")
        ran = run([*dtctl, "--timeout", "20s", "--group", HIDDEN, "status"], code=None)
        check(ran.code != 0 and "no such group" in ran.err, f"status: {ran}")
    ran = cluster.ctl("group", "add", HIDDEN, code=None)
    check(ran.code != 0 and "are reserved" in ran.text + ran.err, f"group add: {ran}")
    with urllib.request.urlopen(f"http://127.0.0.1:{port}/metrics") as answer:
        check(HIDDEN.encode() not in answer.read(), "the metrics name it")

    first.stop()
    with open(audit, encoding="utf-8") as lines:
        acts = [line for line in map(json.loads, lines) if line.get("group") == int(HIDDEN)]
    check({act["code"] for act in acts} == {84}, f"only the refusal is audited: {acts}")
    check("catalog-raft" not in first.log(), "it logs its elections")
    dtutl = workspace.program("storage/dtutl")
    check(HIDDEN not in run([dtutl, "verify", "all", "--data-dir", first.data_dir]).text, "dtutl")
    restored = workspace.node("restored", start=False)
    dtd = workspace.program("dtd")
    run([dtd, "--data-dir", restored.data_dir, "--restore", first.data_dir])
    check(not any(name.startswith("cluster") for name in os.listdir(restored.data_dir)), "restored")
    check_equal(restored.start().ctl("get", "a").text.strip(), "kept", "the restored value")


def test_a_damaged_replica_is_replaced_while_the_node_serves(workspace: Workspace) -> None:
    cluster = Cluster(workspace).start()
    third = cluster.nodes[3]
    for node in cluster.nodes.values():
        _wait_for_replica(node)
    until(lambda: os.path.exists(_directory(third) + ".known"), "the replica is complete")
    third.kill()
    os.remove(os.path.join(_directory(third), "hard_state"))
    shutil.rmtree(os.path.join(_directory(third), "log"))
    third.start()
    third.wait_log("replica of the cluster's catalog has failed")
    third.ctl("put", "a", "served")
    _wait_for_replica(third)


if __name__ == "__main__":
    lib.main(globals())
