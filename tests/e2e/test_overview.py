"""The health of the whole cluster, in the metrics and in the console's JSON."""

import json
import urllib.error
import urllib.request
from typing import Any

import lib
from lib import Cluster, Workspace, check, check_equal, until
from helpers.access import Guarded
from helpers.groups import add_group_apart
from helpers.monitoring import ANY_PORT, address_of, metrics, overview


def _has(found: Any, **expected: Any) -> bool:
    return isinstance(found, dict) and all(found.get(k) == v for k, v in expected.items())


def _await_metrics(cluster: Cluster, **expected: int) -> None:
    """Wait until exactly one node reports the health of the cluster, with these values."""

    def look() -> bool:
        pages = [metrics(node) for node in cluster.nodes.values() if node.alive()]
        judges = [page for page in pages if "cluster_failures_tolerated" in page]
        wanted = {"cluster_" + name: value for name, value in expected.items()}
        return len(judges) == 1 and _has(judges[0], cluster_health_known=1, **wanted)

    until(look, f"the metrics say {expected}", period_s=0.1)


def _await_health(cluster: Cluster, **expected: int) -> None:
    _await_metrics(cluster, **expected)
    until(
        lambda: _has(overview(cluster.nodes[1])["health"], **expected),
        f"the console says {expected}",
        period_s=0.1,
    )


def test_a_single_node_judges_its_own_groups(workspace: Workspace) -> None:
    node = workspace.node(groups="1-3", metrics=ANY_PORT, console=ANY_PORT)
    page = metrics(node)
    expected = {"cluster_health_known": 1, "cluster_groups": 3, "cluster_failures_tolerated": 0}
    check(_has(page, cluster_backup_timestamp_seconds=0, **expected), page)
    check("cluster_has_reconciler" not in page, "a single node needs no reconciler")
    created = page["cluster_created_timestamp_seconds"]
    check_equal(metrics(node.restart())["cluster_created_timestamp_seconds"], created)

    found = overview(node, "?limit=1&offset=1")
    check(_has(found["health"], verdict="healthy", failures_tolerated=0, groups=3), found)
    check_equal([group["group"] for group in found["groups"]], [2])
    check_equal((found["catalog"]["state"], found["plans"]), ("none", None))
    for query in ("?limit=x", "?offset=x", "?group=1"):
        check_equal(overview(node, query), 400, query)


def test_every_group_is_judged(workspace: Workspace) -> None:
    cluster = Cluster(workspace, spare=1, metrics=ANY_PORT, console=ANY_PORT)
    for number, node in cluster.nodes.items():
        node.settings["zone"] = "east" if number < 3 else "west"
    cluster.start()
    _await_health(cluster, failures_tolerated=1, groups=1, groups_at_zone_risk=0, nodes_down=0)
    _await_metrics(cluster, catalog_failures_tolerated=1)
    cluster.settings["zone"] = "north"
    apart = add_group_apart(cluster, cluster.ctl)
    _await_health(cluster, failures_tolerated=0, groups=2, groups_at_zone_risk=1)
    expected = [(3, "west", "active", True), (4, "north", "active", True)]
    until(
        lambda: [(n["id"], n["zone"], n["state"], n["up"]) for n in overview(apart)["nodes"][2:]]
        == expected,
        f"node 4 lists {expected}",
        period_s=0.1,
    )

    # A question about another node's group does not change what the released route describes.
    for query, groups in (("?group=104", [104]), ("", [1])):
        address = address_of(cluster.nodes[1], "console") + "v1/cluster" + query
        with urllib.request.urlopen(address, timeout=60) as answer:
            status = json.load(answer)
        check_equal((status["node"], [group["group"] for group in status["groups"]]), (1, groups))

    apart.kill()
    _await_health(cluster, failures_tolerated=-1, groups_unavailable=1, nodes_down=1)
    found = overview(cluster.nodes[1])
    check(_has(found["health"], verdict="unavailable", weakest_group=104), found)
    check_equal(
        [(group["group"], group["health"]) for group in found["groups"]],
        [(104, "unavailable"), (1, "healthy")],
    )

    cluster.ctl("balance", "--leaders-only", "--no-wait")
    until(lambda: overview(cluster.nodes[1])["plans"], "the plan is shown", period_s=0.1)
    check(
        _has(overview(cluster.nodes[1])["plans"][0], id=1, ended_ms=None), "it waits for group 104"
    )
    _await_metrics(cluster, plan_failed_timestamp_seconds=0, plans_running=1)

    cluster.nodes[2].kill()
    cluster.nodes[3].kill()
    left = cluster.nodes[1]
    until(
        lambda: _has(metrics(left), cluster_has_reconciler=0, cluster_health_known=0),
        "the catalog has no reconciler",
        period_s=0.1,
    )
    check("cluster_groups_unavailable" not in metrics(left), "a node that cannot judge is silent")
    found = overview(left)
    check(_has(found["health"], verdict="unavailable", complete=False), found)
    check_equal(found["health"]["failures_tolerated"], None)
    check_equal(found["catalog"]["state"], "no reconciler")


def test_the_overview_has_the_permissions_of_the_caller(workspace: Workspace) -> None:
    guarded = Guarded(workspace, 2, console=ANY_PORT)
    node = guarded.cluster.nodes[1]
    operator, reader = guarded.add("olga", "operate"), guarded.add("rita", "read app")
    check_equal(overview(node), 401)
    until(lambda: overview(node, key=operator)["catalog"]["state"] == "ok", "a catalog")
    check_equal(overview(node, key=operator)["plans"], [])
    found = overview(node, key=reader)
    check_equal((found["catalog"]["state"], found["plans"]), ("denied", None))
    check(_has(found["health"], verdict="healthy", groups_at_zone_risk=None), found)


def test_a_subtree_is_listed_once_at_the_group_that_has_it(workspace: lib.Workspace) -> None:
    node = lib.Cluster(workspace, 1, groups="1,2,3,4", console="tcp://127.0.0.1:*").start().nodes[1]
    node.ctl("put", "-p", "far.key", "value")
    for group in "234":
        node.ctl("move-subtree", "far", "--to", group, "--timeout", "60s")
    for name in "abcdef":
        node.ctl("mount", name, "2")

    def listed():
        return [(each["subtrees"], each["has_more_subtrees"]) for each in overview(node)["groups"]]

    five = ["a/", "b/", "c/", "d/", "e/"]
    expected = [([""], False), (five, True), ([], False), (["far/"], False)]
    lib.until(lambda: listed() == expected, "each group has its subtrees", period_s=0.1)


if __name__ == "__main__":
    lib.main(globals())
