"""The past in the console, in a browser. Each test runs the function of its name in tests/console/past.js."""

from __future__ import annotations

import json
import os
import time

import lib
from helpers.access import Guarded
from helpers.console import find_chromium, new_token

SHOP = {"name": "shop", "db": {"port": 5432, "host": "db1"}, "open": True}


def start(workspace: lib.Workspace, **settings: str) -> lib.Node:
    find_chromium()
    return workspace.node(console="tcp://127.0.0.1:*", **settings)


def browse(node: lib.Node, steps: str, token: str = "") -> None:
    address = node.wait_log(r"console at (http://\S+/)").group(1)
    script = os.path.join(lib.ROOT, "tests/console/past.js")
    shots = os.environ.get("DT_SCREENSHOT", "")
    lib.run(["node", script, find_chromium(), address, steps, shots, token], wait_s=180)


def apply(node: lib.Node, path: str, document: object) -> None:
    node.ctl("apply", "-", "--format", "json", "--to", path, stdin=json.dumps(document).encode())


def check_holds(node: lib.Node, path: str, document: object) -> None:
    lib.check_equal(json.loads(node.ctl("export", path, "--format", "json").out), document)


def test_the_page_reverts_only_what_it_has_shown(workspace: lib.Workspace) -> None:
    node = start(workspace)
    for key, value in ("price", "good"), ("price", "bad"), ("stock", "none"):
        node.ctl("put", "-p", f"shop.{key}", value)
        time.sleep(0.01)
    browse(node, "revertsOnlyWhatWasShown")
    lib.check_equal(node.ctl("ls", "-v", "shop").lines, ["price\tgood"])


def test_a_removal_across_groups_is_one_card_that_brings_all_back(workspace: lib.Workspace) -> None:
    node = start(workspace, groups="1,2")
    layouts = [f"{name}{number}" for name in ("moved", "above") for number in range(3)]
    for top in layouts:
        apply(node, top, SHOP)
        if top.startswith("moved"):
            node.ctl("move-subtree", top, "--to", "new")
        else:
            node.ctl("move-subtree", f"{top}.db", "--to", "2")
        node.ctl("rm", "-ry", top)
    browse(node, "removalsAcrossGroupsComeBack")
    for top in layouts:
        check_holds(node, top, SHOP)


def test_the_page_removes_a_directory_above_a_mount_point(workspace: lib.Workspace) -> None:
    node = start(workspace, groups="1,2")
    apply(node, "shop", SHOP)
    node.ctl("move-subtree", "shop.db", "--to", "2")
    browse(node, "removesAboveAMountPoint")
    check_holds(node, "shop", SHOP)


def test_a_large_rename_is_a_summary_that_can_be_undone_alone(workspace: lib.Workspace) -> None:
    node = start(workspace)
    keys = {f"k{number}": number for number in range(200)}
    apply(node, "shop.old", keys)
    node.ctl("mv", "shop.old", "shop.new")
    node.ctl("put", "shop.later", "work")
    browse(node, "aLargeRenameIsASummary")
    check_holds(node, "shop", {"old": keys, "later": "work"})


def test_the_dialogs_say_that_a_write_can_be_undone(workspace: lib.Workspace) -> None:
    node = start(workspace)
    apply(node, "shop", SHOP)
    node.ctl("secret", "shop.name")
    browse(node, "dialogsSayWhatIsTrue")


def test_a_key_that_was_renamed_back_has_each_write_once(workspace: lib.Workspace) -> None:
    node = start(workspace)
    for line in (
        "versions shop --count 9",
        "put -p shop.a 1",
        "put shop.a 2",
        "mv shop.a shop.b",
        "put shop.b 3",
        "mv shop.b shop.a",
    ):
        node.ctl(*line.split())
    browse(node, "historyHasEachWriteOnce")


def test_a_team_undoes_a_write_after_others_have_flooded_the_group(
    workspace: lib.Workspace,
) -> None:
    find_chromium()
    guarded = Guarded(workspace, console="tcp://127.0.0.1:*", past_bytes_max="32MiB")
    key = os.path.join(workspace.path, "shop.key")
    guarded.run("key", "new", key, "--name", "shop", "--cluster", guarded.cluster_key)
    guarded.admin("team", "add", "shop", key)
    document = workspace.file("shop.json", json.dumps(SHOP))
    guarded.ask(key, "apply", document, "--to", "teams.shop.app")
    guarded.ask(key, "rm", "-ry", "teams.shop.app")
    guarded.ask(key, "put", "-p", "teams.shop.app.later", "work")
    filler = workspace.file("filler", os.urandom(500000).hex())
    for _ in range(100):
        guarded.admin("put", "other", "--file", filler)
    lib.until(
        lambda: guarded.admin("log", "other", "--since", "2", "--keys-only", code=None).code == 1,
        "the group has lost the start of its past",
    )
    browse(guarded.cluster.nodes[1], "aTeamUndoesItsRemoval", new_token(guarded, "shop")["token"])
    found = json.loads(guarded.ask(key, "export", "teams.shop.app", "--format", "json").out)
    lib.check_equal(found, {**SHOP, "later": "work"})


def test_the_clock_of_the_browser_does_not_matter(workspace: lib.Workspace) -> None:
    node = start(workspace)
    for value in "good", "bad":
        node.ctl("put", "-p", "shop.price", value)
    browse(node, "theNodeTellsTheTime")
    lib.check_equal(node.ctl("get", "shop.price").lines, ["good"])


if __name__ == "__main__":
    lib.main(globals())
