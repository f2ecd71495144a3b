"""The limits that the gateway raises, the history's use of its budget, and ranges without values."""

from __future__ import annotations

import base64
import re
from typing import Any

import etcd_lib
import lib
from cluster import sanitized
from etcd_lib import Gateway, Server
from lib import Workspace, check, check_equal, until
from helpers.access import Guarded
from login_lib import Client
from served import MIB, Relay

LARGE = 400_000  # Three of these need more than one page.


def coded(text: str) -> str:
    return base64.b64encode(text.encode()).decode()


def put(server: Server, key: str, value: str) -> int:
    answer = server.call("/v3/kv/put", {"key": coded(key), "value": coded(value)})
    return int(answer["header"]["revision"])


def limits(ctl: Any) -> dict[str, int]:
    """The limits that are set for the first group itself."""
    records = ctl("group", "show", "1", "-o", "json").records()
    return {record["setting"]: record["value"] for record in records if record["of"] == "group"}


def logged(server: Server, text: str) -> None:
    until(lambda: text in server.log(), f"the log says '{text}'")


def test_the_gateway_raises_the_limits_that_nobody_has_chosen(workspace: Workspace) -> None:
    etcd_lib.program(workspace)
    cluster = lib.Cluster(workspace, 3, memory_max="8GiB")
    cluster.nodes[3].settings["memory_max"] = "600MiB"
    cluster.start().settle()
    leader = until(lambda: cluster.status(1).get("leader"), "there is a leader")
    follower_first = sorted(cluster.nodes, key=lambda number: number == leader)
    endpoints = ",".join(cluster.nodes[number].endpoint for number in follower_first)
    gateway = Gateway(workspace, endpoints).start()
    logged(gateway, "history-bytes-max=150MiB")
    wanted = {"value-bytes-max": 1536 << 10, "history-bytes-max": 150 * MIB}
    check_equal(limits(cluster.ctl), wanted)
    put(gateway, "large", "v" * 1_500_000)


def test_a_new_cluster_gets_the_limits_from_a_running_gateway(workspace: Workspace) -> None:
    etcd_lib.program(workspace)
    service = f"tcp://127.0.0.1:{lib.free_ports(1)[0]}"
    old = workspace.node("old", service=service, cluster_id=7, memory_max="400MiB")
    gateway = Gateway(workspace, service).start()
    logged(gateway, "history-bytes-max=100MiB")
    old.kill()
    new = workspace.node("new", service=service, cluster_id=7, memory_max="64GiB")
    wanted = {"value-bytes-max": 1536 << 10, "history-bytes-max": 1024 * MIB}
    until(lambda: limits(new.ctl) == wanted, "the new cluster has the limits", period_s=0.1)


def test_limits_that_were_set_for_the_group_stay(workspace: Workspace) -> None:
    etcd_lib.program(workspace)
    node = workspace.node()
    node.ctl("group", "set", "1", "value-bytes-max=4KiB")
    gateway = Gateway(workspace, node.endpoint).start()
    logged(gateway, "refuses values above 4096 bytes")
    logged(gateway, "history-bytes-max=")
    gateway.kill()
    node.ctl("group", "set", "1", "value-bytes-max=default", "history-bytes-max=1MiB")
    gateway = Gateway(workspace, node.endpoint, "second").start()
    logged(gateway, "value-bytes-max=1536KiB")
    put(gateway, "key", "value")
    check_equal(limits(node.ctl), {"value-bytes-max": 1536 << 10, "history-bytes-max": MIB})


def test_a_changed_flag_raises_a_limit_again(workspace: Workspace) -> None:
    etcd_lib.program(workspace)
    node = workspace.node()
    for operations, mib in ((5000, 2), (10000, 4)):
        flags = (f"--max-txn-ops={operations}", f"--max-request-bytes={mib}MiB")
        gateway = Gateway(workspace, node.endpoint, f"dtetcd{mib}", *flags).start()
        logged(gateway, f"for etcd: batch-items-max={3 * operations}")
        check_equal(limits(node.ctl)["value-bytes-max"], mib * MIB)
    logged(gateway, f"--max-request-bytes overrides value-bytes-max={2 * MIB}")
    logged(gateway, "--max-txn-ops overrides batch-items-max=15000")


def test_a_history_limit_of_any_node_is_not_overridden(workspace: Workspace) -> None:
    etcd_lib.program(workspace)
    cluster = lib.Cluster(workspace, 3)
    cluster.nodes[2].settings["history_bytes_max"] = "16MiB"  # the default, but chosen
    cluster.start().settle()
    logged(Gateway(workspace, cluster.endpoints).start(), "node 2 has its own limit")
    check_equal(limits(cluster.ctl), {"value-bytes-max": 1536 << 10})
    node = workspace.node(history_bytes_total="32MiB")
    logged(Gateway(workspace, node.endpoint, "second").start(), "node 1 has its own limit")
    check_equal(limits(node.ctl), {"value-bytes-max": 1536 << 10})


def test_a_key_that_may_not_raise_the_limits_logs_the_command(workspace: Workspace) -> None:
    etcd_lib.program(workspace)
    guarded = Guarded(workspace, memory_max="400MiB")
    key = guarded.add("gateway", "all etcd", "read etcd-auth")
    gateway = Gateway(workspace, guarded.cluster.endpoints, "dtetcd", "--key", key).start()
    logged(gateway, "lacks the permission `operate`")
    check_equal(limits(guarded.admin), {})
    guarded.admin(*re.findall(r"run: dtctl (group set .*)", gateway.log())[0].split())
    wanted = {"value-bytes-max": 1536 << 10, "history-bytes-max": 100 * MIB}
    check_equal(limits(guarded.admin), wanted)


def test_the_history_stores_a_large_value_once(workspace: Workspace) -> None:
    etcd_lib.program(workspace)
    node = workspace.node()
    node.ctl("group", "set", "1", "history-bytes-max=1600KiB")
    gateway = Gateway(workspace, node.endpoint).start()
    letters = "abcdefghijklmn"
    revisions = [put(gateway, "key", letter * 100_000) for letter in letters]
    for letter, revision in zip(letters, revisions):
        answer = gateway.call("/v3/kv/range", {"key": coded("key"), "revision": revision})
        check(answer["kvs"][0]["value"] == coded(letter * 100_000), f"the value at {revision}")


def test_a_range_without_values_takes_none_from_the_node(workspace: Workspace) -> None:
    etcd_lib.program(workspace)
    node = workspace.node()
    relay = Relay(node.endpoint)
    gateway = Gateway(workspace, relay.endpoint).start()
    for key, letter in (("k1", "c"), ("k2", "b"), ("k3", "a")):
        then = put(gateway, key, letter * LARGE)
    put(gateway, "k1", "d" * LARGE)
    write = {"request_put": {"key": coded("other")}}
    whole = {"key": coded("k"), "range_end": coded("l")}

    def ranges(request: dict[str, Any]) -> list[Any]:
        """Its answers alone, in a transaction that only reads, and in one that writes."""
        answers = [gateway.call("/v3/kv/range", request)]
        for others in ([], [write]):
            answer = gateway.call("/v3/kv/txn", {"success": [{"request_range": request}, *others]})
            answers.append(answer["responses"][0]["response_range"])
        return [(answer["count"], answer.get("kvs", [])) for answer in answers]

    for keys in (whole, {"key": coded("k1")}):
        for revision in (0, then):
            request = {**keys, "revision": revision}
            before = relay.received
            full = gateway.call("/v3/kv/range", request)
            check(relay.received - before > LARGE, "the relay sees values")
            rows = [{name: row[name] for name in row if name != "value"} for row in full["kvs"]]
            before = relay.received
            check_equal(ranges({**request, "keys_only": True}), [(full["count"], rows)] * 3)
            check_equal(ranges({**request, "count_only": True}), [(full["count"], [])] * 3)
            check(relay.received - before < LARGE / 10, f"values came for {request}")
    for _, rows in ranges(
        {**whole, "keys_only": True, "sort_target": "VALUE", "sort_order": "ASCEND"}
    ):
        check_equal([row["key"] for row in rows], [coded(key) for key in ("k3", "k2", "k1")])


class SmallGateway(Gateway):
    def arguments(self) -> list[str]:
        return [etcd_lib.need("prlimit"), f"--as={256 * MIB}", *super().arguments()]


def test_a_response_must_fit_in_the_gateways_memory(workspace: Workspace) -> None:
    etcd_lib.program(workspace)
    if sanitized(workspace.build):
        raise lib.Skipped("a sanitizer needs more address space")
    gateway = SmallGateway(workspace, workspace.node().endpoint).start()
    for number in range(10):
        revision = put(gateway, f"k{number}", "v" * 1_000_000)
    whole = {"key": coded("k"), "range_end": coded("l")}
    for request in whole, {**whole, "revision": revision}:
        answer = Client(gateway).do("kv/txn", success=[{"request_range": request}] * 4)
        check_equal([len(each["response_range"]["kvs"]) for each in answer["responses"]], [10] * 4)
        error = Client(gateway).error("kv/txn", success=[{"request_range": request}] * 100)
        check("it has 256 MiB, which allows 48 MiB in a response" in error, error)


if __name__ == "__main__":
    lib.main(globals())
