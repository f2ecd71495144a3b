"""With several groups, no command answers from the wrong group, or from only some of them."""

from concurrent.futures import ThreadPoolExecutor
from pathlib import Path

import lib
from helpers.plans import World
from lib import Cluster, Workspace, check, check_equal, until

GAP = 12


def test_an_erased_secret_is_not_in_the_history_of_its_former_groups(workspace: Workspace) -> None:
    node = workspace.node()
    before = str(node.ctl("mkdir", "app", "-o", "json").record()["index"])
    node.ctl("versions", "app", "--count", "5")
    periods = []
    for group, value in (("1", "first-secret"), ("2", "second-secret")):
        if group == "2":
            before = str(node.ctl("put", "app.other", "1", "-o", "json").record()["index"])
        index = str(node.ctl("put", "app.password", value, "-o", "json").record()["index"])
        periods.append(("--group", group, "diff", ".", before, index))
        node.ctl("group", "add", str(int(group) + 1))
        node.ctl("move-subtree", "app", "--to", str(int(group) + 1))
    node.ctl("put", "app.password", "new")
    for period in periods:
        check("-secret" in node.ctl(*period, code=None).text, f"{period} shows it at first")
    node.ctl("forget", "--versions", "app.password", "--yes")
    for period in periods:
        ran = node.ctl(*period, code=None)
        check(ran.code != 0 and "-secret" not in ran.text, ran.text)


def test_an_erased_secret_is_not_in_a_group_that_was_unmounted(workspace: Workspace) -> None:
    node = workspace.node(groups="1,2")
    node.ctl("mount", "app", "2")
    before, index = (
        str(node.ctl("put", "app.password", value, "-o", "json").record()["index"])
        for value in ("first-secret", "second-secret")
    )
    node.ctl("unmount", "--remove", "app")
    node.ctl("versions", "app", "--count", "5")
    node.ctl("put", "app.password", "new")
    said = node.ctl("diff", "app", before, index, code=1).err
    check("unmounted" in said and "history" not in said, said)
    question = ("--group", "2", "diff", "--reveal", ".", before, index)
    check("-secret" in node.ctl(*question).text, "the former group shows it at first")
    node.ctl("forget", "--versions", "app.password", "--yes")
    ran = node.ctl(*question, code=None)
    check(ran.code != 0 and "-secret" not in ran.text, ran.text)


def test_audit_fails_if_its_files_lack_a_group_of_the_path(workspace: Workspace) -> None:
    path = Path(workspace.path, "audit")
    node = workspace.node(audit_file=str(path))
    for key in ("far.key", "near.key"):
        node.ctl("put", "-p", key, "1")
    node.ctl("move-subtree", "far", "--to", "new")
    node.ctl("put", "far.key", "2")
    until(lambda: path.read_text().count('["far.key"]') >= 2, "both writes have their lines")
    lines = path.read_text().splitlines(keepends=True)

    def search(kept: list[str], *question: str, code: int = 0) -> str:
        return node.ctl("audit", *question, "-", stdin="".join(kept).encode(), code=code).err

    search(lines, "far.key")
    first, second = ([line for line in lines if f'"group":{n},' not in line] for n in (2, 1))
    for question in (["far.key"], ["."], ["far", "--since", "2999"], ["near", "--group", "2"]):
        check("of group 2" in search(first, *question, code=GAP), str(question))
    search(first, "near")
    search(first, "far", "--until", "2001")
    check("of group 1" in search(second, "far.key", code=GAP), "the writes before the move")
    search(second, "far.key", "--group", "2")

    node.ctl("move-subtree", "far", "--to", "parent")
    node.ctl("group", "rm", "2")
    until(lambda: "group_remove" in path.read_text(), "the removal has its line")
    later = path.read_text().splitlines(keepends=True)
    search(later, "far.key")
    left = [*lines, *(line for line in later if "group_remove" in line)]
    check("of group 2" in search(left, "far.key", code=GAP), "the node has left the group")


def test_a_new_cluster_lists_its_lowest_group_first(workspace: Workspace) -> None:
    node = Cluster(workspace).nodes[1]
    create = [workspace.program("dtd"), "--create", "--data-dir", f"{workspace.path}/new"]
    create += ["--members", node.settings["members"], "--replicate", node.settings["replicate"]]
    create += ["--cluster-id", "7", "--service", node.endpoint]
    said = lib.run([*create, "--groups", "2,1"], code=2).err
    check("lowest id first" in said, said)
    lib.run([*create, "--groups", "1,2"])


def test_a_node_with_another_default_group_stops(workspace: Workspace) -> None:
    world = World(workspace)
    world.add_group(2, "--voters", "1,2,3")
    world.catalog()
    node = world.nodes[3]
    node.stop()
    node.settings["groups"] = "2,1"
    node.start(wait=False)
    until(lambda: not node.alive(), "it stops")
    node.kill()
    check("List 1 first" in node.log(), node.log())
    node.settings["groups"] = "1,2"
    world.do("--group", 1, "put", "key", "value")
    node.start()
    check_equal(world.ask_locally(3, "get", "key").text, "value")


def test_only_one_of_two_callers_gets_a_group_id(workspace: Workspace) -> None:
    world = World(workspace)
    world.catalog()
    with ThreadPoolExecutor(2) as pool:
        for group in range(5, 9):
            adds = [
                pool.submit(world.do, "group", "add", group, "--voters", voter, code=None)
                for voter in (1, 2)
            ]
            won, lost = sorted((add.result() for add in adds), key=lambda ran: ran.code)
            # If the winner is recorded between dtctl's check and its request, the node refuses.
            by_node = "already exists on other nodes" in lost.text + lost.err
            check_equal(won.code, 0, won)
            check(lost.code == 4 or (lost.code == 6 and by_node), lost)


if __name__ == "__main__":
    lib.main(globals())
