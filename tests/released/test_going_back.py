"""An upgraded node can go back to the last release until it uses something new, and says so."""

import gateway
import release
import surface
from clusters import levels
from contents import admin_socket
from lib import Node, Workspace, check, check_equal

# These work differently at the next level, or have new flags.
CHANGED = (
    "put -s numbered- 1",
    "forget --versions --yes conf",
    "move-subtree a --to parent",
)


def _switch(node: Node, build: str) -> None:
    node.stop()
    node.build = build
    node.start()


def _upgraded(workspace: Workspace) -> Node:
    node = release.node(workspace)
    node.ctl("put", "k", "v")
    _switch(node, workspace.build)
    return node


def test_a_group_that_is_added_after_the_upgrade_leaves_the_way_back(workspace: Workspace) -> None:
    node = _upgraded(workspace)
    node.ctl("group", "add", "7")
    node.ctl("--group", "7", "put", "k", "far")
    check_equal(levels(node)[7], levels(node)[1])
    _switch(node, release.BUILD)
    check_equal(node.ctl("--group", "7", "get", "k").text, "far")

    _switch(node, workspace.build)
    node.ctl("level", "raise")
    node.ctl("group", "add", "8")
    status = node.ctl("cluster", "-o", "json").record()
    check_equal(list(levels(node).values()), [status["level"]] * 3)
    check_equal((status["can_go_back"], status["oldest_version"]), (False, status["version"]))


def test_what_todays_programs_do_by_default_leaves_the_way_back(workspace: Workspace) -> None:
    node = _upgraded(workspace)
    before = levels(node)[1]
    lines = [
        *surface.ASKED,
        *surface.ASKED_LATER,
        *surface.ASKED_ACROSS,
        *surface.ASKED_OF_A_SHARDED_TREE,
        *CHANGED,
    ]
    ends = set(surface.commands(workspace, workspace.build, node.endpoint, lines))
    check_equal([line for line in CHANGED if f"ends {line}: 0" not in ends], [], "failed commands")
    if gateway.is_built(workspace.build):
        with gateway.running(workspace, workspace.build, node.endpoint) as running:
            running.fill("today")
    ends = set(
        surface.commands(workspace, workspace.build, admin_socket(node), surface.ASKED_ABOUT_RULES)
    )
    check("ends access init --open: 0" in ends, ends)
    check_equal(set(levels(node).values()), {before}, "the levels")

    def keys() -> list[str]:
        return release.ctl(admin_socket(node), "-t", "20s", "ls", "-Rv").lines

    expected = keys()
    _switch(node, release.BUILD)
    check_equal(keys(), expected, "after the release has replayed the logs")
    _switch(node, workspace.build)
    for group in levels(node):
        release.ctl(admin_socket(node), "-t", "20s", "-g", str(group), "snapshot", "take")
    _switch(node, release.BUILD)
    check_equal(keys(), expected, "after the release has loaded the snapshots")


if __name__ == "__main__":
    release.main(globals())
