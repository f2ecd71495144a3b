#!/usr/bin/env python3
"""A subtree of a backup is brought back into a cluster that runs: dtctl snapshot restore."""

from __future__ import annotations

import json
import os

import lib
from lib import check, check_equal
from helpers.access import DENIED, Guarded
from helpers.backups import save_without_manifest


def listed(node: lib.Node, path: str) -> list[str]:
    lines: list[str] = node.ctl("ls", "-Rv", path).lines
    return lines


def fill(node: lib.Node, path: str, count: int) -> None:
    node.ctl(
        "batch", "-p", "-", stdin="".join(f"put {path}.{i:04} {i}\n" for i in range(count)).encode()
    )


def saved(node: lib.Node) -> str:
    """A backup of all there is."""
    path = os.path.join(node.workspace.path, "backup.snapshot")
    node.ctl("snapshot", "save", path)
    return path


def test_a_subtree_becomes_what_it_was(workspace: lib.Workspace) -> None:
    node = workspace.node()
    node.ctl(
        "batch",
        "-p",
        "-",
        stdin=b"put app.db.host a\nput app.db.port 1\nput app.list.x 1\nput app.list.y 2\nput other o\nput app-z z\n",
    )
    node.ctl("mkdir", "app.empty")
    before, backup = listed(node, "app"), saved(node)
    node.ctl(
        "batch",
        "-p",
        "-",
        stdin=b"rm app.db.port\nput app.db.host b\nput app.new.deep 1\nput app.db.more 2\nput other changed\nrm app.empty\n",
    )
    node.ctl("rm", "-ry", "app.list")
    node.ctl("put", "app.list", "a value where a directory was")
    node.ctl("put", "-p", "app.empty.but", "now it is not")
    shown = node.ctl("snapshot", "restore", backup, "app", "--dry-run").lines
    check_equal(
        sorted(shown),
        sorted(
            [
                "- app.db.more",
                "- app.empty.but",
                "- app.list",
                "- app.new.",
                "- app.new.deep",
                "~ app.db.host",
                "+ app.db.port",
                "+ app.list.",
                "+ app.list.x",
                "+ app.list.y",
            ]
        ),
    )
    ran = node.ctl("snapshot", "restore", backup, "app", code=2)
    check("nothing was done: it would change 1 keys and remove 5" in ran.err, ran.err)
    ran = node.ctl("snapshot", "restore", backup, "app", "--yes")
    check("4 created, 1 changed, 5 removed" in ran.text, ran.text)
    check_equal(listed(node, "app"), before)
    check_equal(node.ctl("get", "other").text, "changed", "beside the subtree")
    ran = node.ctl("snapshot", "restore", backup, "app")
    check("0 created, 0 changed, 0 removed" in ran.text, ran.text)
    check_equal(node.ctl("snapshot", "restore", backup, ".", "--dry-run").lines, ["~ other"])


def test_it_may_go_elsewhere_and_spare_what_is_new(workspace: lib.Workspace) -> None:
    node = workspace.node()
    fill(node, "app", 20)
    before, backup = listed(node, "app"), saved(node)
    node.ctl("snapshot", "restore", backup, "app", "--to", "old.copies.app")
    check_equal(listed(node, "old.copies.app"), before)
    node.ctl("snapshot", "restore", backup, "app.0007", "--to", "seven")
    check_equal(node.ctl("get", "seven").text, "7")
    node.ctl("batch", "-", stdin=b"rm app.0003\nput app.new 1\n")
    check(
        "1 created, 0 changed, 0 removed"
        in node.ctl("snapshot", "restore", backup, "app", "--keep-new").text,
        "what was missing",
    )
    check_equal(listed(node, "app"), sorted([*before, "new\t1"]))
    node.ctl("snapshot", "restore", backup, "nowhere", code=3)
    node.ctl("snapshot", "restore", backup, "app.0007", "--to", ".", code=2)
    with open(backup, "r+b") as file:
        file.truncate(os.path.getsize(backup) - 10)
    node.ctl("snapshot", "restore", backup, "app", code=9)


def test_types_come_back_although_removals_change_them(workspace: lib.Workspace) -> None:
    node = workspace.node()
    # Enough removals for several small transactions, before and after `%types` in each directory.
    many = {f"{start}{number}": number for start in "!z" for number in range(40)}
    documents = {
        "before": {"db": {"port": 1}, "plain": {"a": "x"}},
        "after": {"db": {"port": 1, **many}, "plain": {"a": "x", **many}},
    }
    before, after = (
        workspace.file(f"{name}.json", json.dumps(value).encode())
        for name, value in documents.items()
    )
    node.ctl("apply", before, "--to", "app")
    keys, backup = listed(node, "app"), saved(node)
    for items in (1000, 100):
        node.ctl("apply", after, "--to", "app")
        node.ctl("group", "set", "1", f"batch-items-max={items}")
        node.ctl("snapshot", "restore", backup, "app", "--yes")
        check_equal(listed(node, "app"), keys, f"with {items} items in a transaction")


def _apply(node: lib.Node, document: object, to: str) -> None:
    node.ctl("apply", "-", "--format", "json", "--to", to, stdin=json.dumps(document).encode())


def _holds(node: lib.Node, path: str, document: object) -> None:
    found = json.loads(node.ctl("export", path, "--format", "json").text)
    check_equal(json.dumps(found, sort_keys=True), json.dumps(document, sort_keys=True))


def test_a_single_key_comes_back_with_its_type(workspace: lib.Workspace) -> None:
    node = workspace.node()
    document = {"n": 1, "flag": True, "text": "5"}
    _apply(node, document, "b")
    restore = ("snapshot", "restore", saved(node))
    node.ctl("rm", "b.n")
    check_equal(node.ctl(*restore, "b.n", "--dry-run").lines, ["+ b.n", "~ b.%types"])
    check("1 created, 1 changed" in node.ctl(*restore, "b.n").text, "it needs no --yes")
    _holds(node, "b", document)
    node.ctl(*restore, "b.flag", "--to", "c.d.on")
    _holds(node, "c", {"d": {"on": True}})
    _apply(node, {"text": 5}, "e")
    node.ctl(*restore, "b.text", "--to", "e.text", code=2)
    node.ctl(*restore, "b.text", "--to", "e.text", "--yes")
    check_equal(listed(node, "e"), ["text\t5"])


def test_keys_that_stay_keep_their_types(workspace: lib.Workspace) -> None:
    node = workspace.node()
    before = {"n": 1, "plain": {"s": "5"}, "bare": {"s": "5"}}
    _apply(node, before, "b")
    restore = ("snapshot", "restore", saved(node), "b", "--yes")
    many = {f"k{number}": number for number in range(80)}
    _apply(node, {"n": "1", "plain": {"s": 5, "on": True}, "bare": {"s": 5}, "l": [1], **many}, "b")
    node.ctl(*restore, "--keep-new")
    _holds(node, "b", {**before, "plain": {"s": "5", "on": True}, "l": [1], **many})
    check_equal(node.ctl(*restore, "--keep-new", "--dry-run").lines, [])
    for key, value in (("b.k7", "7"), ("b.l.0", "1")):
        node.ctl("put", "--convert", "--ttl", "1h", key, value)
    node.ctl("group", "set", "1", "batch-items-max=100")
    node.ctl(*restore)
    check_equal(json.loads(node.ctl("get", "b.%types").text)["number"], ["k7", "n"])
    check_equal(node.ctl("get", "b.l.%types").text, '{"list":true,"number":["0"]}')
    check_equal(node.ctl(*restore, "--dry-run").lines, [])


def test_an_import_merges_types(workspace: lib.Workspace) -> None:
    node = workspace.node()
    _apply(node, {"l": [2], "long": 10**70, "n": 1, "plain": {"s": "5"}, "s": "5"}, "o")
    files = os.path.join(workspace.path, "files")
    node.ctl("export", "o", files)
    _apply(node, {"flag": False, "s": 5, "plain": {"s": 5, "k": 8}, "long": "3"}, "i")
    ran = node.ctl("import", files, "--to", "i", "--max-file-size", "64", "--skip-ok")
    check("imported 6 keys" in ran.text, ran.text)
    merged = {"flag": False, "n": 1, "s": "5", "plain": {"s": 5, "k": 8}, "l": [2], "long": "3"}
    _holds(node, "i", merged)
    workspace.file("files/%25types.dtkey", b'{"number":["n"')
    ran = node.ctl("import", files, "--to", "i", "--max-file-size", "64", "--skip-ok")
    check("present types are kept" in ran.err and "imported 5 keys" in ran.text, ran.err + ran.text)
    _holds(node, "i", merged)


def test_an_import_changes_a_type_only_if_its_source_has_types(workspace: lib.Workspace) -> None:
    node = workspace.node()
    _apply(node, {"a": "auto", "n": 1}, "o")
    files = os.path.join(workspace.path, "files")
    node.ctl("export", "o", files)
    _apply(node, {"a": 4, "n": True}, "i")
    node.ctl("import", files, "--to", "i")
    _holds(node, "i", {"a": "auto", "n": 1})
    os.remove(f"{files}/%25types.dtkey")
    workspace.file("files/n", b"many")
    check("has the type number" in node.ctl("import", files, "--to", "i", code=2).err, "a misfit")
    _holds(node, "i", {"a": "auto", "n": 1})


def test_an_export_removes_the_types_of_an_earlier_one(workspace: lib.Workspace) -> None:
    node = workspace.node()
    files = os.path.join(workspace.path, "files")
    for value in (1, "1"):
        document = {"n": value, "d": {"n": value}, "typed": {"n": 1}}
        _apply(node, document, "o")
        node.ctl("export", "o", files)
    node.ctl("import", files, "--to", "i")
    _holds(node, "i", document)


def test_a_key_does_not_replace_a_mount_point(workspace: lib.Workspace) -> None:
    node = workspace.node(groups="1,2")
    _apply(node, {"n": 1, "k": 2}, "b")
    folder = os.path.join(workspace.path, "backup")
    node.ctl("backup", "save", folder)
    sources = (("backup", "restore", folder), ("snapshot", "restore", saved(node)))
    node.ctl("rm", "b.n")
    node.ctl("mount", "b.n", "2")
    for restore in (*sources, ("--group", "1", *sources[0])):
        for words in (("b.n",), ("b.k", "--to", "b.n")):
            said = node.ctl(*restore, *words, "--yes", code=4).err
            check("a mount point now" in said, said)
        node.ctl(*restore, "b.k", "--to", "b.n.k", "--yes")
    _holds(node, "b.n", {"k": 2})


def test_a_key_comes_back_if_its_type_exceeds_a_quota(workspace: lib.Workspace) -> None:
    node = workspace.node()
    _apply(node, {"n": 1}, "b")
    _apply(node, {"n": "2"}, "full")
    node.ctl("quota", "set", "full", "--keys", "1")
    said = node.ctl("snapshot", "restore", saved(node), "b.n", "--to", "full.n", "--yes").err
    check("%types would exceed a quota" in said, said)
    _holds(node, "full", {"n": "1"})


def test_it_says_when_rights_keep_a_type_from_coming_back(workspace: lib.Workspace) -> None:
    guarded = Guarded(workspace)
    guarded.admin("put", "-p", "b.%types", '{"number":["n"]}')
    guarded.admin("put", "b.n", "1")
    backup = os.path.join(workspace.path, "backup.snapshot")
    guarded.admin("snapshot", "save", backup)
    for name, rules in (("read", ["all b.n"]), ("write", ["all b.n", "read b"])):
        principal = guarded.add(name, *rules)
        guarded.admin("rm", "b.n")
        ran = guarded.ask(principal, "snapshot", "restore", backup, "b.n")
        check(f"you may not {name} %types" in ran.err, ran.err)
        check("1 created, 0 changed" in ran.text, ran.text)
    guarded.admin("put", "b.n", "2")
    ran = guarded.ask(principal, "snapshot", "restore", backup, "b", "--yes", code=1)
    check("b.%types was not restored" in ran.err, ran.err)
    check("0 created, 1 changed" in ran.text, ran.text)
    check_equal(guarded.admin("get", "b.n").text, "1")


def test_what_lives_for_a_while_is_left_out_and_left_alone(workspace: lib.Workspace) -> None:
    node = workspace.node(groups="1,2")
    node.ctl("put", "-p", "app.a", "1")
    node.ctl("put", "app.temporary", "1", "--ttl", "1h")
    node.ctl("mkdir", "app.busy")
    node.ctl("mount", "app.elsewhere", "2")
    node.ctl("put", "app.elsewhere.x", "1")
    holder = node.ctl_start("lock", "app.lock")
    lib.until(
        lambda: node.ctl("lock", "--list", "app.lock", code=None).text, "somebody holds the lock"
    )
    backup = os.path.join(workspace.path, "backup.snapshot")
    node.ctl("snapshot", "save", backup, "--group", "1", "--consistency", "stale")
    ran = node.ctl("snapshot", "restore", backup, "app", "--to", "copy", code=1)
    check("1 temporary keys, 1 locks" in ran.err and "1 mount points" in ran.err, ran.err)
    check_equal(node.ctl("ls", "-R", "copy").lines, ["a", "busy."])
    node.ctl("put", "app.busy.session", "1", "--ttl", "1h")
    node.ctl("put", "-p", "app.new.session", "1", "--ttl", "1h")
    node.ctl("put", "app.new.lasting", "1")
    node.ctl("snapshot", "restore", backup, "app", "--yes", code=1)
    check_equal(node.ctl("ls", "-R", "app.new").lines, ["session"], "it stays, with its directory")
    check_equal(
        [
            node.ctl("get", "app." + key).text
            for key in ("temporary", "busy.session", "elsewhere.x")
        ],
        ["1"] * 3,
    )
    check(holder.poll() is None, "the lock is still held")


def test_what_is_in_the_way_stays_and_is_named(workspace: lib.Workspace) -> None:
    node = workspace.node(groups="1,2")
    fill(node, "app.d", 3)
    node.ctl("put", "app.k", "1")
    node.ctl("mount", "app.d.far", "2")
    node.ctl("put", "app.d.far.x", "1")
    node.ctl("topic", "add", "app.d.jobs")
    folder = os.path.join(workspace.path, "backup")
    node.ctl("backup", "save", folder)
    restore = ("backup", "restore", folder, "app", "--yes", "-ojson", "--to")

    node.ctl("put", "-p", "new.d", "precious")
    node.ctl("put", "-p", "new.k.x", "precious")
    before = listed(node, "new")
    ran = node.ctl(*restore, "new", "--keep-new", code=1)
    check_equal([listed(node, "new"), ran.record()["left_out"]], [before, 8])
    check("new.d (6 keys, 1 topics), because a key that --keep-new" in ran.err, ran.err)
    check("new.k (1 keys, 0 topics), because a directory that --keep-new" in ran.err, ran.err)

    node.ctl("topic", "add", "topic.d")
    ran = node.ctl(*restore, "topic", code=1)
    check_equal([node.ctl("get", "topic.k").text, ran.record()["left_out"]], ["1", 7])
    check("because a topic is there now" in ran.err, ran.err)

    node.ctl("put", "-p", "short.k", "2", "--ttl", "1h")
    check_equal(node.ctl(*restore, "short", code=1).record()["left_out"], 1)

    # The path of a topic must be free before the first key is written.
    node.ctl("put", "-p", "one.d.jobs", "x")
    node.ctl("put", "-p", "two.d.jobs.x", "x", "--ttl", "1h")
    for path, *flags in (("one", "--keep-new"), ("two",)):
        before = listed(node, path)
        said = node.ctl(*restore, path, *flags, code=4).err
        check(f"nothing was done: {path}.d.jobs" in said and "topic rm" not in said, said)
        check_equal(listed(node, path), before)
    check_equal(node.ctl(*restore, "one").record()["topics"], 1)


def test_a_snapshot_file_may_be_a_pipe(workspace: lib.Workspace) -> None:
    node = workspace.node()
    node.ctl("put", "k", "1")
    backup = saved(node)
    with open(backup, "rb") as file:
        content = file.read()
    node.ctl("snapshot", "status", "/dev/stdin", stdin=content)
    node.ctl("snapshot", "status", "/dev/stdin", stdin=content[:-1], code=9)
    node.ctl("snapshot", "restore", "/dev/stdin", "k", "--to", "copy", stdin=content)
    check_equal(node.ctl("get", "copy").text, "1")
    check("dtctl snapshot status" in node.ctl("backup", "verify", backup, code=1).err, "the advice")


def test_a_large_one_goes_in_steps_and_says_so_when_it_ends_half_way(
    workspace: lib.Workspace,
) -> None:
    node = workspace.node()
    fill(node, "app", 3000)
    before, backup = listed(node, "app"), saved(node)
    node.ctl("rm", "-ry", "app")
    node.ctl("group", "set", "1", "batch-items-max=500")
    node.ctl("quota", "set", ".", "--keys", "1000")
    ran = node.ctl("snapshot", "restore", backup, "app", code=8)
    check("of 3001 changes were made; the same command does the rest" in ran.err, ran.err)
    check(0 < len(listed(node, "app")) < 1000, "a part")
    node.ctl("quota", "rm", ".")
    node.ctl("snapshot", "restore", backup, "app")
    check_equal(listed(node, "app"), before)


def test_rights_hold_and_rules_are_not_brought_back(workspace: lib.Workspace) -> None:
    guarded = Guarded(workspace)
    guarded.admin("put", "-p", "app.mine.x", "1")
    guarded.admin("put", "-p", "app.theirs.x", "1")
    guarded.admin("put", "@home", "1")  # a key like any other
    backup = os.path.join(workspace.path, "backup.snapshot")
    guarded.admin("snapshot", "save", backup)
    alice = guarded.add("alice", "all app.mine", "read app")
    guarded.admin("rm", "app.theirs.x")
    guarded.admin("rm", "app.mine.x")
    guarded.ask(alice, "snapshot", "restore", backup, "app", code=DENIED)
    check_equal(guarded.ask(alice, "ls", "app.mine").lines, [], "nothing of it")
    guarded.ask(alice, "snapshot", "restore", backup, "app.mine")
    check_equal(guarded.ask(alice, "get", "app.mine.x").text, "1")
    guarded.admin("rm", "@home")
    guarded.admin("quota", "set", "app", "--keys", "100")
    guarded.admin("snapshot", "restore", backup, ".", "--yes")
    check_equal(guarded.admin("get", "@home").text, "1")
    check("/100" in guarded.admin("quota", "show").text, "the quota is there still")
    check_equal(guarded.ask(alice, "get", "app.theirs.x").text, "1", "she is known still")


def saved_all(node: lib.Node) -> tuple[str, str]:
    """The files of groups 1 and 103."""
    folder = os.path.join(node.workspace.path, "all")
    save_without_manifest(node.ctl, folder)
    return f"{folder}/group-1.snapshot", f"{folder}/group-103.snapshot"


def test_a_file_removes_nothing_of_another_group(workspace: lib.Workspace) -> None:
    node = workspace.node(groups="1,103")
    node.ctl("put", "-p", "site.name", "x")
    node.ctl("mount", "site.sensors", "103")
    node.ctl("put", "-p", "site.sensors.hall.t", "21")
    first, other = saved_all(node)
    before = listed(node, ".")
    for path in (".", "site"):
        said = node.ctl("snapshot", "restore", other, path, "--yes", code=4).err
        check("restore site.sensors instead" in said, said)
        node.ctl("snapshot", "restore", other, path, "--dry-run", code=4)
    node.ctl("snapshot", "restore", other, ".", "--to", "site", "--yes", code=4)
    for path in ("site.sensors", "site.sensors.hall"):
        said = node.ctl("snapshot", "restore", first, path, "--yes", code=3).err
        check("was stored in group 103" in said, said)
    node.ctl("snapshot", "restore", first, ".", "--yes", code=1)
    check_equal(listed(node, "."), before)
    for path in ("site.sensors", "site.sensors.hall"):
        node.ctl("put", "site.sensors.hall.new", "1")
        node.ctl("snapshot", "restore", other, path, "--yes")
        check_equal(listed(node, "."), before, f"after its own file restored {path}")
    node.ctl("put", "-p", "copy.junk", "1")
    node.ctl("snapshot", "restore", other, "site.sensors", "--to", "copy", "--yes")
    check_equal(listed(node, "copy"), listed(node, "site.sensors"))


def test_mount_points_that_changed_since_the_backup_cost_no_key(workspace: lib.Workspace) -> None:
    node = workspace.node(groups="1,103")
    node.ctl("put", "-p", "moved.old", "1")
    node.ctl("mount", "back", "103")
    node.ctl("put", "back.old", "1")
    node.ctl(
        "--group", "103", "mkdir", "-p", "wider.part"
    )  # as a mount at wider.part would leave it
    first, other = saved_all(node)
    node.ctl("unmount", "back", "--remove")
    node.ctl("rm", "-ry", "moved")
    for path in ("moved", "wider"):
        node.ctl("mount", path, "103")
    for path in ("back", "moved", "wider"):
        node.ctl("put", f"{path}.new", "2")
    node.ctl("snapshot", "restore", first, ".", "--yes", code=1)
    for file, path in ((first, "moved"), (other, "back"), (other, "wider")):
        said = node.ctl("snapshot", "restore", file, path, "--yes", code=4).err
        check("--keep-new" in said, said)
        node.ctl("snapshot", "restore", file, path, "--yes", "--group", "1", code=4)
    node.ctl("snapshot", "restore", os.path.dirname(first), "moved", "-y", "--group", "1", code=4)
    node.ctl("snapshot", "restore", first, "moved", "--keep-new")
    check_equal(
        [node.ctl("get", key).text for key in ("back.new", "moved.new", "wider.new", "moved.old")],
        ["2", "2", "2", "1"],
    )


def test_a_restore_tells_the_client_of_a_session_but_keeps_a_lease(workspace):
    node = workspace.node()
    session = node.ctl("session", "open", "--ttl", "10m").text.strip()
    lease = node.ctl("session", "open", "--ttl", "10m", "--id", "5").text.strip()
    saved = os.path.join(workspace.path, "saved")
    node.ctl("backup", "save", saved)
    restored = workspace.node("restored", start=False)
    lib.run([workspace.program("dtd"), "--restore", saved, "--data-dir", restored.data_dir])
    check(session in restored.start().ctl("session", "ls").text.split(), "it is restored")
    restored.ctl("session", "keepalive", session, code=3)
    restored.ctl("session", "keepalive", lease)


if __name__ == "__main__":
    lib.main(globals())
