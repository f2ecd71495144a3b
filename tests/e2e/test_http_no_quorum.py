"""What HTTP and dtctl report while a group has no quorum."""

from __future__ import annotations

import json
from concurrent.futures import ThreadPoolExecutor

import lib
from lib import Cluster, Node, Workspace, check, check_equal
from helpers.http_api import PORT, Api, await_readers

USAGE, UNAVAILABLE, UNKNOWN = 2, 6, 7  # exit codes


def check_hint(said: str) -> None:
    check("lost its quorum" in said and "dtctl cluster" in said, said)


def check_dtctl(node: Node, command: str, *codes: int) -> None:
    ran = node.ctl("--timeout", "2s", *command.split(), code=None)
    check(ran.code in codes, f"{command} exits with {ran.code}: {ran.err}")
    check_hint(ran.err)


def test_a_write_names_the_quorum(workspace: Workspace) -> None:
    cluster = Cluster(workspace, count=2, console=PORT).start()
    leader = cluster.leader()
    api = Api(cluster.nodes[leader])
    check("hint" not in api(404, "GET keys/k"), "other errors have no hint")
    cluster.nodes[3 - leader].kill()
    with ThreadPoolExecutor() as pool:
        answer = pool.submit(api.http.put, "/v1/keys/k", b"1")
        check_dtctl(cluster.nodes[leader], "put k 1", UNAVAILABLE, UNKNOWN)
    check_hint(answer.result().json()["hint"])
    check_dtctl(cluster.nodes[leader], "lock l -- true", UNAVAILABLE)


def test_a_node_stops_without_waiting_for_a_quorum(workspace: Workspace) -> None:
    cluster = Cluster(workspace, count=2, console=PORT).start()
    leader = cluster.leader()
    node = cluster.nodes[3 - leader]
    api = Api(node)
    api.fill("t", 1)
    readers = [api.wait("t?from=end") for _ in range(40)]
    await_readers(len(readers), *cluster.nodes.values())
    cluster.nodes[leader].kill()
    node.stop()
    check_equal({json.load(each.getresponse())["error"] for each in readers}, {"STOPPING"})


def test_a_node_without_groups_reports_an_outage(workspace: Workspace) -> None:
    cluster = Cluster(workspace, count=1, spare=1).start()
    members = f"1={cluster.peer[1]},{cluster.service[1]}"
    guest = cluster._node(2, groups="none", join="yes", members=members).start()
    guest.ctl("put", "-p", "d.a", "1")
    guest.ctl("--group", "77", "get", "d.a", code=USAGE)
    guest.ctl("--group", "77", "snapshot", "take", code=USAGE)
    cluster.nodes[1].kill()
    workspace.file("files/x", "1")
    commands = ["get d.a", "put d.a 2", "ls d", "export d --format json", "--group 1 get d.a"]
    commands.append(f"import {workspace.directory('files')} --to d")
    with ThreadPoolExecutor(len(commands)) as pool:
        list(pool.map(lambda command: check_dtctl(guest, command, UNAVAILABLE), commands))


if __name__ == "__main__":
    lib.main(globals())
