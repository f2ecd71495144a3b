"""Today's gateway in front of a released node, which lacks some of the requests that it prefers."""

import base64
import os
from typing import Any

import release
import etcd_lib
import gateway
from lib import Cluster, Workspace, check, check_equal, run, until


def _serve(workspace: Workspace) -> etcd_lib.Server:
    etcd_lib.program(workspace)
    return etcd_lib.Gateway(workspace, release.node(workspace).endpoint).start()


def _base64(text: str) -> str:
    return base64.b64encode(text.encode()).decode()


def test_leases_work_with_a_released_node(workspace: Workspace) -> None:
    server = _serve(workspace)
    drawn = server.call("/v3/lease/grant", {"TTL": 600})["ID"]
    check_equal(server.call("/v3/lease/grant", {"ID": 7, "TTL": 600})["ID"], "7")
    for key, lease in (("drawn", drawn), ("chosen", "7")):
        server.call("/v3/kv/put", {"key": _base64(key), "lease": lease})
        check_equal(server.call("/v3/lease/keepalive", {"ID": lease})["result"]["TTL"], "600")
        described = server.call("/v3/lease/timetolive", {"ID": lease, "keys": True})
        check_equal((described["grantedTTL"], described["keys"]), ("600", [_base64(key)]))
    listed = server.call("/v3/lease/leases", {})["leases"]
    check_equal({lease["ID"] for lease in listed}, {drawn, "7"})
    server.call("/v3/lease/revoke", {"ID": 7})
    check_equal(server.ctl("get", "", "--prefix", "--keys-only").text.split(), ["drawn"])


def test_a_range_without_values_is_right_with_a_released_node(workspace: Workspace) -> None:
    server = _serve(workspace)
    for key in ("a", "b", "b", "c.d"):
        written = server.call("/v3/kv/put", {"key": _base64(key), "value": _base64("value")})
    past = written["header"]["revision"]
    server.call("/v3/kv/deleterange", {"key": _base64("a")})

    def ask(request: dict[str, Any], place: str) -> Any:
        if place == "alone":
            return server.call("/v3/kv/range", request)
        operations = [{"request_range": request}]
        if place == "before a put":
            operations.append({"request_put": {"key": _base64("z")}})
        return server.call("/v3/kv/txn", {"success": operations})["responses"][0]["response_range"]

    one, all_keys = {"key": _base64("b")}, {"key": _base64("a"), "range_end": _base64("y")}
    for request, keys in (
        (one, ["b"]),
        (all_keys, ["b", "c.d"]),
        ({**all_keys, "limit": 1}, ["b"]),
        ({**all_keys, "revision": past}, ["a", "b", "c.d"]),
    ):
        for place in ("alone", "in a transaction", "before a put"):
            what = f"{request} {place}"
            whole = ask(request, place)
            check_equal([row["key"] for row in whole["kvs"]], list(map(_base64, keys)), what)
            for row in whole["kvs"]:
                del row["value"]
            bare = ask({**request, "keys_only": True}, place)
            check_equal({**bare, "header": None}, {**whole, "header": None}, what)
            counted = ask({**request, "count_only": True}, place)
            check_equal((counted["count"], counted.get("kvs")), (whole["count"], None), what)


@release.only_if(not release.since("0.3.0"))
def test_no_snapshot_is_saved_from_a_released_node(workspace: Workspace) -> None:
    server = _serve(workspace)
    server.ctl("put", "k", "v")
    folder = workspace.directory("saved")
    ran = server.ctl("snapshot", "save", os.path.join(folder, "monday.db"), code=None)
    cause = "the node is older than 0.3.0"
    check(ran.code != 0 and cause in ran.err and "dtctl snapshot save" in ran.err, ran)
    check_equal(os.listdir(folder), [], "files that are left")
    until(lambda: cause in server.log(), "the gateway logs the cause")


@release.only_if(not release.since("0.3.0"))
def test_the_history_is_sized_only_once_the_node_is_upgraded(workspace: Workspace) -> None:
    etcd_lib.program(workspace)
    node = release.node(workspace)
    server = etcd_lib.Gateway(workspace, node.endpoint).start()
    until(lambda: "value-bytes-max=1536KiB" in server.log(), "the gateway raises what it can")
    for _ in range(20):  # These give the gateway the time to set a limit that it should not.
        server.ctl("put", "k", "v")
    node.stop()
    node.build = workspace.build
    node.start(memory_max="1200MiB")
    until(lambda: "history-bytes-max=" in server.log(), "the gateway raises the history")
    check("history-bytes-max=300MiB" in server.log(), server.log())


@release.only_if(release.VERSION == "0.3.0")
def test_an_import_says_that_a_release_cannot_keep_versions(workspace: Workspace) -> None:
    source = etcd_lib.Gateway(workspace, workspace.node("source").endpoint, "source-gw").start()
    for _ in range(3):
        source.call("/v3/kv/put", {"key": "aw=="})
    cluster = Cluster(workspace)
    old = cluster.nodes[3]
    old.build = release.BUILD
    cluster.start()

    def check_import(to: etcd_lib.Server, cause: str | None, version: str) -> None:
        command = [workspace.program("dtctl"), "import-etcd", source.address, "--to", to.url]
        err = run([*command, "--once", "--replace"], code=4 if cause else 0).err
        check("cannot keep the keys' versions" in err and cause in err if cause else not err, err)
        if cause:
            run([*command, "--once", "--replace", "--renumber"])
        check_equal(to.call("/v3/kv/range", {"key": "aw=="})["kvs"][0]["version"], version)

    for leader, cause in ((3, "a node runs an older"), (1, "node 3 runs an older")):
        cluster.ctl("transfer-leader", str(leader))
        check_equal(cluster.leader(), leader)
        copy = etcd_lib.Gateway(workspace, cluster.service[leader], f"copy{leader}").start()
        check_import(copy, cause, "1")
    if gateway.is_built(release.BUILD):
        released = gateway.Gateway(workspace, release.BUILD, cluster.endpoints).start()
        check_import(released, "Its gateway runs an older version", "1")
    old.stop()
    old.build = workspace.build
    old.start()
    cluster.settle()
    check_import(copy, None, "3")


if __name__ == "__main__":
    release.main(globals(), first="0.2.0")
