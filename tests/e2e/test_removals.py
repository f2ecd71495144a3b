"""Without kept versions, `dtctl log --removed` finds a removal, and the command that it prints undoes it."""

from __future__ import annotations

import lib
from helpers.access import DENIED, Guarded
from lib import Node, Workspace, check, check_equal


def undo(node: Node, path: str) -> str:
    said, command = node.ctl("log", path, "--removed", "-n", "1").lines
    dtctl = f"{node.workspace.program('dtctl')} -e {node.endpoint}"
    lib.run(["bash", "-c", command.replace("dtctl", dtctl, 1)])
    return str(said)


def test_a_removal_is_found_from_above_and_from_below(workspace: Workspace) -> None:
    node = workspace.node(groups="1,2,3")
    document = workspace.file("a.json", '{"far": {"d": {"n": 1}, "l": [true]}, "it\'s $x": 2}')
    node.ctl("apply", document, "--to", "app")
    node.ctl("move-subtree", "app.far", "--to", "2")
    node.ctl("log", "app", "--removed", code=3)
    for removed, asked in ("app.far.d", "."), ("app.it's $x", "app"), ("app", "app.far.d.n"):
        node.ctl("rm", "-ry", removed)
        node.ctl("put", "other", "v")
        check("later" not in undo(node, asked), "there is nothing else to keep")
        node.ctl("diff", "app", "--file", document)

    node.ctl("rm", "-ry", "app")
    index = node.ctl("put", "-p", "app.far.new", "v", "-o", "json").record()["index"]
    node.restart()
    check("keep the later writes" in undo(node, "app.far"), "it says so")
    node.ctl("rm", "app.far.new")
    node.ctl("diff", "app", "--file", document)
    node.ctl("forget", str(index))
    check("backup restore" in node.ctl("log", "app.far.d", "--removed", code=3).err, "advice")
    check("--removed" in node.ctl("log", "app", code=3).err, "a plain log leads there")


def test_a_large_removal_is_undone_at_once_or_in_parts(workspace: Workspace) -> None:
    node = workspace.node()
    node.ctl("batch", "-p", "-", stdin="".join(f"put a.{n} v\n" for n in range(12000)).encode())
    node.ctl("rm", "-ry", "a")
    check("12001 entries" in undo(node, "a"), "all pages are counted")
    check_equal(len(node.ctl("ls", "a").lines), 12000)

    lines = "".join(f"put b.{n % 2}.{n} {'v' * 1000000}\n" for n in range(10))
    node.ctl("batch", "-p", "-", stdin=lines.encode())
    node.ctl("rm", "-ry", "b")
    index = str(node.ctl("log", "b", "--removed", "-o", "json").record()["revert_to"])
    for flags in (), ("--dry-run",):
        check("--in-parts" in node.ctl("revert", "b", index, *flags, code=8).err, "advice")
    node.ctl("revert", "b", index, "--in-parts")
    for child in "b.0", "b.1":
        check_equal(len(node.ctl("ls", child).lines), 5)


def test_a_removal_is_undone_after_its_parent_has_gone_too(workspace: Workspace) -> None:
    node = workspace.node()
    node.ctl("put", "-p", "teams.shop.k", "v")
    node.ctl("rm", "-ry", "teams.shop")
    node.ctl("rm", "-ry", "teams")
    undo(node, "teams.shop")
    check_equal(node.ctl("get", "teams.shop.k").lines, ["v"])


def test_a_team_undoes_its_removal_under_a_new_leader(workspace: Workspace) -> None:
    guarded = Guarded(workspace, 3)
    guarded.admin("put", "-p", "teams.a.db.k", "v")
    team = guarded.add("a", "all teams.a")
    guarded.ask(team, "rm", "-ry", "teams.a")
    guarded.cluster.nodes[guarded.leader()].stop()
    guarded.ask(team, "log", "teams", "--removed", code=DENIED)
    guarded.ask(team, *guarded.ask(team, "log", "teams.a.db", "--removed").lines[1].split()[1:])
    check_equal(guarded.ask(team, "get", "teams.a.db.k").lines, ["v"])


if __name__ == "__main__":
    lib.main(globals())
