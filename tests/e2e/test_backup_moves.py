"""Backups and restores of subtrees that move between groups."""

import contextlib
import json
import os
import random
import subprocess
from collections.abc import Iterator
from pathlib import Path
from unittest import mock

import dongting_client
import lib
from dongting_client import KEYS_ONLY, RECURSIVE
from lib import WAIT_S, Node, Workspace, check, check_equal, until
from operation_names import Op
from helpers.groups import call_group, group_client

COPYING, DONE, FAILED = 1, 4, 5
GROUPS = "1,2,3"
KEYS = [f"shop.orders.k{number:02}" for number in range(20)]
# Away from the parent's group, on to a third group, and back: source, target and holder.
ROUND_TRIP = [(1, 2, 0), (2, 3, 1), (3, 1, 1)]


def _await_phase(node: Node, source: int, phase: int) -> None:
    until(
        lambda: call_group(node, source, Op.SUBTREE_STATUS, [[]]).body[0][1] == phase,
        f"the move out of group {source} reaches phase {phase}",
        wait_s=3 * WAIT_S,
        period_s=0.02,
    )


def _begin_move(node: Node, source: int, target: int, holder: int) -> None:
    call_group(
        node, source, Op.SUBTREE_MOVE, ["shop.orders", target, holder, random.getrandbits(60) + 1]
    )


def _move(node: Node, source: int, target: int, holder: int) -> None:
    _begin_move(node, source, target, holder)
    _await_phase(node, source, DONE)


def _shop(workspace: Workspace, home: int = 1) -> Node:
    node = workspace.node(groups=GROUPS)
    with group_client(node, home) as client:
        for key in KEYS:
            client.put(key, key.upper(), dongting_client.PARENTS)
    return node


def _check_home(node: Node, home: int, groups: str = GROUPS, root: int = 1) -> None:
    """Each key is stored in this group and in no other, and is reached from the root."""
    for group in map(int, groups.split(",")):
        with group_client(node, group) as client:
            names = [name.decode() for name, _ in client.list("", RECURSIVE | KEYS_ONLY)]
        stored = [name for name in names if name.startswith("shop.orders.")]
        check_equal(stored, KEYS if group == home else [], f"the keys in group {group}")
    with group_client(node, home) as client:
        check_equal([client.get(key) for key in KEYS], [key.upper().encode() for key in KEYS])
    if home != root:
        with group_client(node, root) as client:
            moved = client.call(dongting_client.GET, [KEYS[0]], expect=(dongting_client.MOVED,))
        check_equal(moved.body, [b"shop.orders", home], "the mount point")


def _restored(workspace: Workspace, backup: Path, groups: str = GROUPS) -> Node:
    node = workspace.node(f"{backup.name}-restored-{groups}", start=False, groups=groups)
    flags = ["--restore", str(backup), "--data-dir", node.data_dir, "--groups", groups]
    lib.run([workspace.program("dtd"), *flags])
    return node.start()


def _check_backup(node: Node, backup: Path, home: int) -> None:
    node.ctl("backup", "verify", str(backup))
    restored = _restored(node.workspace, backup)
    _check_home(restored, home)
    restored.stop()
    node.ctl("rm", KEYS[0])
    counts = node.ctl("backup", "restore", str(backup), "--yes", "-o", "json").record()
    check_equal([counts[name] for name in ("created", "changed", "removed")], [1, 0, 0])
    _check_home(node, home)


@contextlib.contextmanager
def _gate(workspace: Workspace) -> Iterator[Path]:
    """Programs that start in here stop after they have fetched the snapshot of group 1."""
    gate = Path(workspace.path, f"gate-{random.getrandbits(60)}")
    gate.symlink_to("group-1.snapshot")
    variables = {
        "FAKE_GATE": str(gate),
        "LD_PRELOAD": workspace.program("tests/e2e/libfake_host.so"),
        "ASAN_OPTIONS": os.environ.get("ASAN_OPTIONS", "") + ":verify_asan_link_order=0",
    }
    with mock.patch.dict(os.environ, variables):
        yield gate


def _move_at_gate(node: Node, gate: Path, move: tuple[int, int, int]) -> None:
    until(Path(f"{gate}.reached").exists, "the snapshot of group 1 is fetched")
    _move(node, *move)
    gate.unlink()


def _output(process: subprocess.Popen[bytes]) -> list[str]:
    out, err = process.communicate(timeout=4 * WAIT_S)
    check_equal((process.returncode, err), (0, b""), "exit code and errors of the backup")
    return out.decode().splitlines()


def test_a_switch_between_two_snapshots_neither_loses_nor_doubles_keys(
    workspace: Workspace,
) -> None:
    node = _shop(workspace)
    for move in ROUND_TRIP:
        backup = Path(workspace.path, f"backup-{move[0]}")
        with _gate(workspace) as gate:
            process = node.ctl_start("-t", "60s", "backup", "save", str(backup), "-o", "json")
        _move_at_gate(node, gate, move)
        check_equal(len(_output(process)), 3, "one record for each group")
        _check_backup(node, backup, move[1])


def test_a_scheduled_backup_has_a_subtree_that_switches_meanwhile_once(
    workspace: Workspace,
) -> None:
    node = _shop(workspace)
    for move in ROUND_TRIP:
        folder = Path(workspace.path, f"backups-{move[0]}")
        with _gate(workspace) as gate:
            node.restart(backup_dir=folder)
        _move_at_gate(node, gate, move)
        found = node.wait_log(rf"the backup ({folder}/\S+) is complete")
        _check_backup(node, Path(found.group(1)), move[1])
    check("backup has failed" not in node.log(), node.log())


def _save_while_copying(workspace: Workspace) -> Path:
    node = _shop(workspace)
    # The move waits for a read-only target, and a restore makes that group writable again.
    node.ctl("group", "set", "2", "read-only=yes")
    _begin_move(node, 1, 2, 0)
    backup = Path(workspace.path, "backup")
    node.ctl("backup", "save", str(backup))
    node.ctl("backup", "verify", str(backup))
    _await_phase(node, 1, COPYING)
    node.stop()
    return backup


def test_a_restored_cluster_resumes_a_move_that_was_copying(workspace: Workspace) -> None:
    node = _restored(workspace, _save_while_copying(workspace))
    _await_phase(node, 1, DONE)
    _check_home(node, 2)


def test_a_move_fails_if_its_target_is_not_restored(workspace: Workspace) -> None:
    node = _restored(workspace, _save_while_copying(workspace), "1,3")
    _await_phase(node, 1, FAILED)
    _check_home(node, 1, "1,3")


def test_a_restore_puts_keys_where_their_subtree_has_moved(workspace: Workspace) -> None:
    node = _shop(workspace)
    backups: list[Path] = []
    for source, target, holder in ROUND_TRIP:
        backups.append(Path(workspace.path, f"in-{source}"))
        node.ctl("backup", "save", str(backups[-1]))
        _move(node, source, target, holder)
        for backup in backups:
            node.ctl("rm", KEYS[1])
            node.ctl("put", KEYS[2], "changed")
            node.ctl("put", "shop.orders.new", "added")
            node.ctl("backup", "restore", str(backup), "--yes")
            _check_home(node, target)

        node.ctl("put", "shop.orders.new", "added")
        file = str(backups[-1] / f"group-{source}.snapshot")
        said = node.ctl("snapshot", "restore", file, "shop.orders", "--yes", code=4).err
        check(f"shop.orders lives in group {target}" in said, said)
        node.ctl("rm", "shop.orders.new")


def test_a_restore_does_not_empty_a_group_that_has_received_a_subtree(
    workspace: Workspace,
) -> None:
    """No mount point leads to either group, and the target's own tree has the first turn."""
    node = _shop(workspace, home=3)
    backup = os.path.join(workspace.path, "backup")
    node.ctl("backup", "save", backup)
    _move(node, 3, 2, 0)
    node.ctl("--group", "2", "rm", KEYS[0])
    node.ctl("backup", "restore", backup, "--yes")
    _check_home(node, 2, root=3)


def _put_index(node: Node, group: int) -> int:
    with group_client(node, group) as client:
        return int(client.put("probe", b"x").index)


def test_a_group_with_an_index_offset_is_saved_and_restored(workspace: Workspace) -> None:
    first = Path(workspace.path, "first")
    old = _shop(workspace)
    old.ctl("backup", "save", str(first))
    old.stop()
    node = _restored(workspace, first, "1")  # Its indexes are 10^12 above those of a new group.
    node.ctl("group", "add", "2", "--voters", "1")
    before, after, file = (Path(workspace.path, name) for name in ("before", "after", "file"))
    node.ctl("backup", "save", str(before))
    _move(node, 1, 2, 0)
    index = _put_index(node, 2)
    check(index > 10**12, f"the target's index, {index}, has jumped")

    node.ctl("backup", "save", str(after))
    listed = json.loads((after / "manifest.json").read_text())["groups"][1]
    check(
        listed["index"] < 10**12 < index <= listed["index"] + listed["index_offset"], f"{listed}"
    )
    for flags in ([], ["--consistency", "stale"]):
        save = ["--group", "2", *flags, "snapshot", "save", str(file)]
        node.ctl("--min-index", str(index), *save)
        node.ctl("--min-index", str(index + 1000), "-t", "300ms", *save, code=6)
    node.ctl("snapshot", "status", str(file))
    node.restart(backup_dir=Path(workspace.path, "scheduled"))
    node.wait_log(r"the backup \S+ is complete, with 2 groups")
    index = _put_index(node, 2)
    node.stop()
    lib.run([workspace.program("storage/dtutl"), "verify", "all", "--data-dir", node.data_dir])

    for backup, home in ((before, 1), (after, 2), (Path(node.data_dir), 2)):
        restored = _restored(workspace, backup, "1,2")
        _check_home(restored, home, "1,2")
        check(_put_index(restored, 2) > index + 10**11, f"indexes rise after {backup.name}")
        restored.stop()


def test_a_key_at_a_mount_point_harms_no_other_subtree(workspace: Workspace) -> None:
    node = workspace.node(groups=GROUPS)
    node.ctl("put", "-p", "teams.z.k", "saved")
    node.ctl("put", "-p", "teams.shop.k", "saved")
    node.ctl("move-subtree", "teams.shop", "--to", "2")
    whole, odd = (os.path.join(workspace.path, name) for name in ("whole", "odd"))
    node.ctl("backup", "save", whole)
    node.ctl("--group", "2", "rm", "-r", "--yes", "teams.shop")
    node.ctl("put", "teams.shop", "a key")
    node.ctl("backup", "save", odd)
    tree = node.ctl("tree", ".")
    check("teams.shop leads to a key" in tree.err and "z" in tree.text, tree.err)
    folder = os.path.join(workspace.path, "export")
    check("skipped shop" in node.ctl("export", "teams", folder, code=1).err, "export names it")
    check_equal(Path(folder, "z", "k").read_text(), "saved")
    node.ctl("put", "teams.z.k", "damaged")
    said = node.ctl("backup", "restore", odd, ".", "--yes", code=1).err
    check("teams.shop is left out" in said, said)
    check_equal(node.ctl("get", "teams.z.k").text, "saved")
    node.ctl("backup", "restore", odd, "teams.shop", "--to", "copy")
    check_equal(node.ctl("get", "copy").text, "a key")
    node.ctl("backup", "restore", whole, ".", "--yes")
    check_equal(node.ctl("get", "teams.shop.k").text, "saved")

    restored = _restored(workspace, Path(whole))
    call_group(restored, 1, Op.MOUNT, ["teams.lost", 2, 0])
    restored.ctl("--group", "2", "rm", "-r", "--yes", "teams.shop")
    said = restored.ctl("backup", "save", odd + "2", code=6).err
    check("disagree about teams.lost" in said, f"a removal beside it hides no loss: {said}")


if __name__ == "__main__":
    lib.main(globals())
