"""dtctl backup: one backup of all groups, wherever they live."""

import json
import os
import shutil
import subprocess
from pathlib import Path
from typing import Any

import lib
from lib import Cluster, Node, Workspace, check, check_equal, until
from helpers.access import DENIED, Guarded
from helpers.backups import ctl_offline, restore_backup, save_without_manifest

FILES = ["cluster.catalog", "group-1.snapshot", "group-104.snapshot", "manifest.json"]


def _contents(folder: Path) -> dict[str, bytes]:
    return {path.name: path.read_bytes() for path in folder.iterdir()}


def _keys(node: Node) -> list[str]:
    return node.ctl("ls", "-R", ".").lines


def _sharded(workspace: Workspace) -> Node:
    """One node with a mount point inside a mounted subtree."""
    node = workspace.node(groups="1,2,3,4")
    node.ctl("put", "-p", "site.name", "x")
    node.ctl("mount", "site.rooms", "2")
    node.ctl("put", "site.rooms.count", "1")
    node.ctl("mount", "site.rooms.hall", "3")
    node.ctl("put", "site.rooms.hall.t", "21")
    return node


def test_groups_on_other_nodes_are_saved_or_named(workspace: Workspace) -> None:
    cluster = Cluster(workspace, spare=1).start()
    members = " ".join(f"{i}={cluster.peer[i]},{cluster.service[i]}" for i in (1, 2, 3))
    apart = cluster._node(4, join="yes", members=members, groups="none").start()
    where = f"4={cluster.peer[4]},{cluster.service[4]}"
    cluster.ctl("group", "add", "104", "--voters", "4", "--node", where)
    cluster.ctl("mount", "orders", "104")
    cluster.ctl("put", "orders.o1", "paid")
    cluster.ctl("put", "top", "1")
    folder = Path(workspace.path, "backup")
    for node in (apart, cluster.nodes[1]):
        said = node.ctl("backup", "save", str(folder)).text
        check("complete: 2 groups" in said and "not at the same instant" in said, said)
        check_equal(sorted(_contents(folder)), FILES)
    cluster.ctl("rm", "top")
    apart.ctl("snapshot", "restore", str(folder / "group-1.snapshot"), "top", "--yes")
    check_equal(cluster.ctl("get", "top").text, "1", "restored through a node without group 1")

    cluster.ctl("put", "top", "2")
    apart.ctl("backup", "restore", str(folder), "--yes")
    check_equal(cluster.ctl("get", "top").text, "1", "after a restore at a node without group 1")

    cluster.nodes[1].kill()
    cluster.nodes[2].ctl("-t", "30s", "put", "late", "LATE")
    apart.ctl("backup", "save", str(folder))
    good = _contents(folder)
    check(b"LATE" in good["group-1.snapshot"], "the backup beside a dead node is fresh")

    cluster.nodes[2].kill()
    said = apart.ctl("-t", "3s", "backup", "save", str(folder), code=6).err
    check("group 1 cannot be saved" in said and "group 104 cannot" not in said, said)
    check(_contents(folder) == good, "the earlier backup is unchanged")
    cluster.nodes[3].kill()
    apart.kill()

    new = Cluster(workspace, 2, cluster_id=4242)
    for node in new.nodes.values():
        node.data_dir += "-new"
        check("is complete" in restore_backup(node, folder), "the restore has all groups")
    new.start()
    check_equal(new.ctl("get", "orders.o1").text, "paid")
    check_equal(new.ctl("get", "late").text, "LATE")


def test_the_catalog_records_a_backup_but_is_not_needed_for_it(workspace: Workspace) -> None:
    cluster = Cluster(workspace).start()
    node = cluster.nodes[1]

    def catalog() -> dict[str, Any]:
        ran = node.ctl("catalog", "show", "-o", "json", code=None)
        return dict(ran.record()) if ran.code == 0 else {}

    until(lambda: catalog().get("voters") == [1, 2, 3], "there is a catalog", period_s=0.1)
    check(not catalog().get("last_backup_ms"), "there has been no backup")
    folder = os.path.join(workspace.path, "backup")
    check_equal(cluster.ctl("backup", "save", folder).err, "")
    until(lambda: catalog().get("last_backup_ms"), "the backup is recorded", period_s=0.1)

    cluster.ctl("group", "add", "5", "--voters", "1", "--observers", "2,3")
    for number in (2, 3):
        cluster.ctl("member", "remove", str(number), timeout="30s")
    for number in (2, 3):
        cluster.nodes[number].kill()
    node.ctl("-t", "30s", "put", "late", "LATE")
    ran = node.ctl("-t", "3s", "backup", "save", folder)
    check("complete: 2 groups" in ran.text and "could not record it" in ran.err, ran.err)
    check(b"LATE" in Path(folder, "group-1.snapshot").read_bytes(), "the backup is fresh")


def test_a_backup_through_a_node_without_a_reconciler_is_recorded(workspace: Workspace) -> None:
    cluster = Cluster(workspace, spare=2).start()
    first, third = cluster.nodes[1], cluster.nodes[3]
    folder = os.path.join(workspace.path, "backup")

    def catalog() -> dict[str, Any]:
        ran = first.ctl("--timeout", "1s", "catalog", "show", "-o", "json", code=None)
        return dict(ran.record()) if ran.code == 0 else {}

    def back_up(node: Node, what: str) -> None:
        before = until(catalog, "the catalog can be read")
        until(
            lambda: node.ctl("--timeout", "2s", "backup", "save", folder, code=None).code == 0
            and (catalog().get("last_backup_ms") or 0) > (before["last_backup_ms"] or 0),
            f"a backup through a node that is {what} is recorded",
        )

    until(lambda: catalog().get("voters") == [1, 2, 3], "there is a catalog", period_s=0.1)
    waiting = cluster._node(4, seed=cluster.peer[1])
    back_up(waiting.start(), "not admitted")
    third.stop()
    # The others look for it at an address where nobody listens.
    third.start(wait=False, replicate=cluster.peer[5], advertise_peer=cluster.peer[3])
    until(lambda: third.ctl("ping", code=None).code == 0, "clients reach the node")
    back_up(third, "cut off")
    third.restart()
    first.ctl("--timeout", "30s", "node", "remove", "3", "--shrink")
    third.wait_log("this node was removed from the cluster")
    back_up(third, "removed")


def test_an_incomplete_or_mixed_backup_is_refused_before_anything_is_written(
    workspace: Workspace,
) -> None:
    node = _sharded(workspace)
    older, newer, bad = (Path(workspace.path, name) for name in ("older", "newer", "bad"))
    node.ctl("backup", "save", str(older))
    node.ctl("put", "site.rooms.count", "2")
    node.ctl("backup", "save", str(newer))
    node.stop()
    for command in (("backup", "verify"), ("snapshot", "status")):
        records = ctl_offline(workspace, *command, str(newer), "-o", "json").records()
        check_equal([record["result"] for record in records], ["verified"] * 4)
    new = workspace.node("new", start=False)
    for name, spoil in (
        ("manifest.json", os.remove),
        ("group-4.snapshot", os.remove),
        ("group-9.snapshot", lambda path: shutil.copy(older / "group-4.snapshot", path)),
        ("group-3.snapshot", lambda path: os.truncate(path, 4200)),
        ("group-2.snapshot", lambda path: shutil.copy(older / path.name, path)),
    ):
        shutil.rmtree(bad, ignore_errors=True)
        shutil.copytree(newer, bad)
        spoil(bad / name)
        check(name in ctl_offline(workspace, "backup", "verify", str(bad), code=9).err, name)
        check(name in restore_backup(new, bad, code=9), name)
        check(not os.path.exists(new.data_dir), f"nothing is written without a good {name}")
    check("group 2 is left out" in restore_backup(new, bad, "--groups", "1,3"), "the intact groups")


def test_a_restore_crosses_mount_points(workspace: Workspace) -> None:
    node = _sharded(workspace)
    node.ctl("--group", "4", "put", "own", "1")
    folder, plain = os.path.join(workspace.path, "backup"), os.path.join(workspace.path, "all")
    node.ctl("backup", "save", folder)
    save_without_manifest(node.ctl, plain)
    before = _keys(node)
    for command in (("backup", "restore", folder), ("snapshot", "restore", plain, "site")):
        node.ctl("put", "site.name", "y")
        node.ctl("rm", "site.rooms.count")
        node.ctl("put", "site.rooms.hall.new", "1")
        changes = ["~ site.name", "+ site.rooms.count", "- site.rooms.hall.new"]
        check_equal(node.ctl(*command, "--dry-run").lines, changes)
        check("give --yes" in node.ctl(*command, code=2).err, "it asks first")
        check_equal(node.ctl(*command, "--yes").err, "")
        check_equal(_keys(node), before)
    node.ctl("--group", "4", "rm", "own")
    check_equal(node.ctl("backup", "restore", folder, "-n").lines, ["+ own\t(group 4)"])
    node.ctl("backup", "restore", folder)
    check_equal(node.ctl("--group", "4", "get", "own").text, "1")
    node.ctl("backup", "restore", folder, "site.rooms", "--to", "copy")
    check_equal(node.ctl("get", "copy.hall.t").text, "21")
    node.ctl("backup", "restore", folder, "site.name", "--to", "name")
    check_equal(node.ctl("get", "name").text, "x")
    node.ctl("backup", "restore", folder, "site.rooms.nothing", code=3)
    os.remove(f"{plain}/group-3.snapshot")
    check("group 3" in node.ctl("snapshot", "restore", plain, "site", code=3).err, "it is named")
    check("group 3" in node.ctl("snapshot", "status", plain, code=9).err, "it is named")


def test_a_restore_removes_the_mounted_directories_that_the_backup_lacks(
    workspace: Workspace,
) -> None:
    node = workspace.node(groups="1,2,3")
    node.ctl("put", "-p", "app.old", "1")
    folder = os.path.join(workspace.path, "backup")
    node.ctl("backup", "save", folder)
    for path in ("app.new.a.b.k", "app.held.k", "app.limited.k"):
        node.ctl("put", "-p", path, "1")
    node.ctl("put", "app.held.temporary", "1", "--ttl", "1h")
    node.ctl("quota", "set", "app.limited", "--keys", "9")
    for path, group in (("new.a", "2"), ("new.a.b", "3"), ("held", "2"), ("limited", "2")):
        node.ctl("move-subtree", f"app.{path}", "--to", group)
    restore = ("backup", "restore", folder, "app")
    check_equal(node.ctl(*restore, "--keep-new", "--dry-run").lines, [])
    gone = "held.k limited. limited.k new. new.a. new.a.b. new.a.b.k".split()
    check_equal(sorted(node.ctl(*restore, "--dry-run").lines), [f"- app.{path}" for path in gone])
    node.ctl(*restore, "--yes")
    check_equal(node.ctl("ls", "-R", "app").lines, ["held.", "held.temporary", "old"])
    check_equal(node.ctl("mounts").lines, ["app.held\t2"])


def test_a_restore_follows_mount_points_that_have_changed(workspace: Workspace) -> None:
    old = _sharded(workspace)
    old.ctl("--group", "4", "put", "own", "1")
    folder, plain = os.path.join(workspace.path, "backup"), os.path.join(workspace.path, "all")
    old.ctl("backup", "save", folder)
    save_without_manifest(old.ctl, plain)
    new = workspace.node("new", groups="1,7,8")
    for path, group in (("site", "7"), ("later", "8")):
        new.ctl("mount", path, group)
        new.ctl("put", f"{path}.junk", "1")
    said = new.ctl("snapshot", "restore", plain, ".", "--yes", code=4).err
    check("without a manifest" in said, said)
    said = new.ctl("backup", "restore", folder, "--yes", code=1).err
    check("group 4 is left out" in said and "group add" in said, said)
    check_equal(new.ctl("--group", "7", "get", "site.rooms.hall.t").text, "21")
    check_equal(new.ctl("get", "site.name").text, "x")
    for path in ("site.junk", "later.junk"):
        new.ctl("get", path, code=3)


def test_an_encrypted_backup_shows_no_path_and_no_value(workspace: Workspace) -> None:
    guarded = Guarded(workspace, 2)
    guarded.admin("group", "add", "104", "--voters", "2")
    guarded.admin("mount", "hiddenpath", "104")
    guarded.admin("put", "hiddenpath.k", "HIDDENVALUE")
    nightly = guarded.add("nightly", "admin .")
    reader = guarded.add("reader", "read .")
    keys = [os.path.join(workspace.path, name) for name in ("one.key", "two.key")]
    public = [guarded.run("key", "new", key, "-o", "json").record()["public_key"] for key in keys]
    folder = Path(workspace.path, "backup")
    save = ("backup", "save", str(folder), "--encrypt-to", keys[0], "--encrypt-to", public[1])
    guarded.ask(reader, *save, node=1, code=DENIED)
    check(not folder.exists(), "a denied backup leaves nothing")
    powerless = guarded.add("powerless")
    for command in (save, ("node", "ls"), ("group", "ls")):
        guarded.ask(powerless, *command, node=1, code=DENIED)
    guarded.ask(nightly, *save, node=1)
    said = guarded.ask(nightly, *save[:3], node=1, code=4).err
    check("is encrypted" in said, f"a backup without --encrypt-to does not replace it: {said}")
    for name, content in _contents(folder).items():
        for secret in (b"hiddenpath", b"aGlkZGVucGF0", b"HIDDENVALUE", b"nightly", b"DTSNAPSH"):
            check(secret not in content, f"{name} shows {secret!r}")
    check("mounts" not in json.loads((folder / "manifest.json").read_text())["groups"][0], "mounts")

    verify = ("backup", "verify", str(folder))
    ran = ctl_offline(workspace, *verify)
    check("checksum only" in ran.text and "--decrypt-with" in ran.err, ran.text + ran.err)
    for key in keys:
        check_equal(
            ctl_offline(workspace, *verify, "--decrypt-with", key).text.count("verified"), 2
        )
    said = ctl_offline(workspace, *verify, "--decrypt-with", reader, code=DENIED).err
    check(public[0] in said, said)

    guarded.admin("rm", "hiddenpath.k")
    guarded.admin("backup", "restore", str(folder), code=DENIED)
    guarded.admin("backup", "restore", str(folder), "--decrypt-with", keys[0])
    check_equal(guarded.admin("get", "hiddenpath.k").text, "HIDDENVALUE")

    new = Cluster(workspace, 1, cluster_id=4242, cluster_key=guarded.cluster_key)
    new.nodes[1].data_dir += "-new"
    check("is encrypted" in restore_backup(new.nodes[1], folder, code=1), "a restore needs the key")
    restore_backup(new.nodes[1], folder, "--decrypt-with", keys[1])
    new.nodes[1].start(wait=False)
    ran = guarded.run("--key", reader, "-e", new.endpoints, "-t", "60s", "get", "hiddenpath.k")
    check_equal(ran.text, "HIDDENVALUE")
    os.truncate(folder / "group-104.snapshot.enc", 100)
    ctl_offline(workspace, *verify, code=9)


def test_the_state_machine_of_an_application_is_saved_but_not_loaded(workspace: Workspace) -> None:
    endpoint = f"tcp://127.0.0.1:{lib.free_ports(1)[0]}"
    serve = [workspace.program("demos/queue/dtqueue"), "serve", "--service", endpoint]
    serve += ["--data-dir", workspace.directory("queue")]
    workspace.processes.append(subprocess.Popen(serve, stderr=subprocess.DEVNULL))
    folder = Path(workspace.path, "backup")
    lib.run([workspace.program("dtctl"), "-e", endpoint, "-t", "30s", "backup", "save", folder])
    record = ctl_offline(workspace, "backup", "verify", str(folder), "-o", "json").record()
    check_equal(record["result"], "checksum only")
    said = restore_backup(workspace.node(start=False), folder, code=1)
    check("different state machine" in said, said)


def test_a_full_disk_leaves_the_earlier_backup(workspace: Workspace) -> None:
    node = workspace.node()
    small = workspace.directory("small")
    lib.mount_small(small, 1)
    try:
        node.ctl("backup", "save", small)
        good = _contents(Path(small))
        for name in ("a", "b"):
            node.ctl("put", name, "-", stdin=os.urandom(900000))
        said = node.ctl("backup", "save", small, code=1).err
        check("No space left on device" in said, said)
        check(_contents(Path(small)) == good, "the earlier backup is unchanged")
    finally:
        lib.run(["umount", small])


def test_flags_that_would_be_ignored_are_refused(workspace: Workspace) -> None:
    node = workspace.node()
    folder = os.path.join(workspace.path, "backup")
    for arguments in (
        ("save", folder, "--dry-run"),
        ("save", folder, "--consistency", "stale"),
        ("save", folder, "--group", "1"),
        ("save", folder, "--encrypt-to", ""),
        ("save", folder, "--encrypt-to", "0" * 64),
        ("save", folder, "--encrypt-to", "./no.key"),
        ("save", folder, "path"),
        ("verify", folder, "--encrypt-to", "1" * 64),
        ("check", folder),
    ):
        node.ctl("backup", *arguments, code=2)
        check(not os.path.exists(folder), f"{arguments} leaves nothing")
    node.ctl("backup", "verify", workspace.directory("empty"), code=1)
    stopped = workspace.node("stopped")
    stopped.stop()
    for other, cause in ((node, "in use"), (stopped, "data directory")):
        check(cause in node.ctl("backup", "save", other.data_dir, code=4).err, cause)


if __name__ == "__main__":
    lib.main(globals())
