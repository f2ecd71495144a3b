"""The logs that the released version wrote give the state that they gave then, and its cluster goes on: see logs.py."""

import contextlib
import json
import pathlib
from collections.abc import Iterator
from typing import Any

import release
import logs
from contents import admin_socket
from lib import Workspace, check, check_equal, main, run, until
from test_import_export import differences

# The flags of the store's feature levels (dtkv_agreed_t) on which each release's logs depend.
FLAGS = {
    "0.1.0": "quotas large_removals reply_shares",
    "0.2.0": "large_removals reply_shares",
    "0.3.0": "wall_timers has_level_11",
    "0.4.0": "splices_types carries_marks has_many_rates has_timer_turns voids_sessions",
    "0.5.0": "has_level_13",
    "0.6.0": "has_level_13",
    "0.7.0": "has_level_14",
}


@contextlib.contextmanager
def _unpacked(workspace: Workspace) -> Iterator[dict[str, Any]]:
    with contextlib.chdir(workspace.path):
        run(["tar", "-xJf", logs.PATH])
        yield json.loads(pathlib.Path("told.json").read_text("ascii"))


def _differing(workspace: Workspace, told: dict[str, Any], *flag: str) -> Iterator[str]:
    """For each log whose replay differs from the release's, the first known position at which it does."""
    for node, groups in ("node1", told["digests"]), ("revived", told.get("revived", {})):
        for group, digests in groups.items():
            ran = run([workspace.program("tests/released/replay_log"), node, group, *flag])
            found = dict(map(str.split, ran.lines))
            wrong = [int(at) for at, digest in digests.items() if int(found[at]) != digest]
            if wrong:
                yield f"{node}, group {group}, index {min(wrong)}"


def test_the_logs_replay_to_the_released_digests_and_need_the_old_branches(workspace):
    with _unpacked(workspace) as told:
        check(sum(map(len, told["digests"].values())) > 90, "there are many digests")
        check_equal(list(_differing(workspace, told)), [], "where the replay differs")
        for flag in FLAGS[release.VERSION].split():
            check(
                any(_differing(workspace, told, flag)), f"the logs notice if {flag} is always set"
            )


def _check_applied_files(workspace: Workspace, cluster: logs.LocalCluster) -> None:
    """An applied file differs at most in its order, until it is applied again."""
    for name, text in logs.FILES.items():
        file, path = workspace.file(name, text), name.replace(".", "-")
        drift = cluster.ctl("diff", path, "--file", file, code=None)
        check(drift.code in (0, 4), drift)
        if release.since("0.4.0") or not name.endswith(".ini"):  # 0.3.0 dropped their quoting.
            check_equal([line for line in drift.lines if "(order: " not in line], [], name)
        cluster.ctl("apply", file, "--to", path, "--prune")
        cluster.ctl("diff", path, "--file", file)
    check_equal(cluster.ctl("export", "php-ini", "--format", "ini").text, logs.FILES["php.ini"])


def test_the_sharded_cluster_opens_whole_while_a_node_is_dead(workspace):
    with _unpacked(workspace) as told:
        cluster = logs.LocalCluster(workspace)
        for number in 2, 3:
            cluster.nodes[number].start(wait=False)
        for group in logs.LASTING:
            cluster.nodes[2].ctl("--group", group, "--timeout", "30s", "ls")
            endpoint = cluster.service[2]
            check_equal(logs.keys(endpoint, group), told["keys"][group], f"the keys of {group}")
            state = cluster.nodes[2].ctl("--group", group, "status", "-o", "json").record()
            check_equal(state["level"], 13, f"the level of {group}")
            cluster.ctl("--group", group, "put", "today", "1")
        cluster.ctl("put", "eu.orders.today", "behind the mount point")
        cluster.ctl("export", "imported", "exported")
        check_equal(differences(logs.small_tree(workspace), "exported", "--no-dereference"), [])
        if release.since("0.3.0"):
            _check_applied_files(workspace, cluster)
            # This writes to the catalog, whose group must have risen too.
            cluster.nodes[2].ctl("--timeout", "30s", "catalog", "set", "moves-max", "3")

        cluster.nodes[1].start(wait=False)
        healthy = ["--endpoint", admin_socket(cluster.nodes[1]), "cluster"]
        until(lambda: run([workspace.program("dtctl"), *healthy], code=None).code == 0, "health")
        cluster.settle()
        cluster.ctl("level", "raise")
        for node in cluster.nodes.values():
            check("differ" not in node.log(), f"{node.name} found a replica that diverged")


def test_the_data_of_an_application_opens(workspace):
    with _unpacked(workspace):
        _, command = logs.queue_node(workspace, workspace.build)
        check_equal(run([*command, "consume", "jobs"]).lines, logs.MESSAGES)


if __name__ == "__main__":
    main(globals())
