"""An upgraded node can go back to the last release until it uses something new, and says so."""

import release
from lib import Cluster, Node, Workspace, check, check_equal, until

BELOW_LEVEL_11 = release.only_if(not release.since("0.4.0"))


def _switch(node: Node, build: str) -> None:
    node.stop()
    node.build = build
    node.start()


def _upgraded(workspace: Workspace) -> Node:
    node = release.node(workspace)
    node.ctl("put", "k", "v")
    _switch(node, workspace.build)
    return node


def _oldest_version(node: Node) -> str:
    return str(node.ctl("cluster", "-o", "json").record()["oldest_version"])


def test_a_group_that_is_added_after_the_upgrade_leaves_the_way_back(workspace: Workspace) -> None:
    node = _upgraded(workspace)
    node.ctl("group", "add", "7")
    node.ctl("--group", "7", "put", "k", "far")
    check_equal(_oldest_version(node), release.VERSION)
    _switch(node, release.BUILD)
    check_equal(node.ctl("--group", "7", "get", "k").text, "far")

    _switch(node, workspace.build)
    node.ctl("level", "raise")
    node.ctl("group", "add", "8")
    levels = [row["level"] for row in node.ctl("level", "show", "-o", "json").records()]
    check_equal(levels, [node.ctl("status", "-o", "json").record()["level_known"]] * 3)
    check_equal(_oldest_version(node), "0.5.0", "the first release that knows the level")


@BELOW_LEVEL_11
def test_dtctl_says_what_waits_for_the_level(workspace: Workspace) -> None:
    node = _upgraded(workspace)
    node.ctl("topic", "add", "t")
    for is_raised in (False, True):
        for line, stdin in (
            ("cluster", b""),
            ("timer set t n --at 2099-01-01 v", b""),
            ("timer move t n --at 2099-01-02", b""),
            ("publish t --at 2099-01-01 v", b""),
            ("txn -", b"then timer-move --at 2099-01-03 t n"),
        ):
            check_equal(
                "level raise" in node.ctl(*line.split(), stdin=stdin).err, not is_raised, line
            )
        kind = node.ctl("timer", "show", "t", "n", "-o", "json").record()["kind"]
        check_equal(kind, "time_of_day" if is_raised else "delay")
        node.ctl("put", "--keep-ttl", "--ttl", "1h", "temporary", "1", code=0 if is_raised else 2)
        node.ctl("level", "raise")


@BELOW_LEVEL_11
def test_a_schedule_waits_for_the_last_released_node(workspace: Workspace) -> None:
    cluster = Cluster(workspace)
    cluster.nodes[3].build = release.BUILD
    cluster.start()
    until(lambda: cluster.ctl("topic", "add", "t", code=None).code == 0, "topics can be used")
    line = ("timer", "set", "t", "s", "--cron", "@yearly", "--zone", "Asia/Tokyo", "v")
    for leader, cause in ((3, "delay-ms"), (1, "node 3")):
        until(lambda: cluster.ctl("transfer-leader", str(leader), code=None).code == 0, "it leads")
        ran = cluster.nodes[leader].ctl(*line, code=None)
        check(ran.code != 0 and cause in ran.err, ran)
    check_equal(cluster.ctl("timer", "list", "t").lines, [])
    _switch(cluster.nodes[3], workspace.build)
    until(lambda: cluster.ctl(*line, code=None).code == 0, "its first use raises the level")


@BELOW_LEVEL_11
def test_a_node_cannot_go_back_to_a_release_that_would_not_load_its_renames(
    workspace: Workspace,
) -> None:
    node = _upgraded(workspace)
    node.ctl("versions", "shop", "--count", "20")
    for old, can_go_back in (("shop.".ljust(23, "a"), True), ("shop.".ljust(24, "a"), False)):
        node.ctl("put", "-p", old, "db1")
        node.ctl("mv", old, f"shop.from{len(old)}")
        check_equal(_oldest_version(node) == release.VERSION, can_go_back, old)
    node.ctl("snapshot", "take")
    node.restart()
    check_equal(_oldest_version(node), "0.4.0", "after loading")


@BELOW_LEVEL_11
def test_a_node_cannot_go_back_while_it_has_an_empty_lock(workspace: Workspace) -> None:
    node = _upgraded(workspace)
    node.ctl("quota", "set", "nightly", "--bytes", "1")
    node.ctl("lock", "nightly", "--", "true", code=8)
    for _ in ("in memory", "after loading"):
        said = node.ctl("cluster").text
        check("can go back to 0.4.0 (empty lock in group 1)" in said, said)
        node.ctl("snapshot", "take")
        node.restart()
    node.ctl("quota", "rm", "nightly")
    node.ctl("lock", "nightly", "--", "true")
    node.ctl("snapshot", "take")
    node.restart()
    check_equal(_oldest_version(node), release.VERSION, "the lock has gone")


if __name__ == "__main__":
    release.main(globals(), first="0.3.0")
