"""Damaged data directories of a single node: refused, and with --salvage brought back as far as they are sound."""

from __future__ import annotations

import glob
import hashlib
import os
import re
import shutil

import lib
from lib import check, check_equal


def _restore(new: lib.Node, old: lib.Node, *flags: str, code: int = 0) -> str:
    """Make the new node's data directory out of the old one's, which must stay as it is; what was said."""
    before = _fingerprint(old.data_dir)
    ran = lib.run(
        [
            new.workspace.program("dtd"),
            "--restore",
            old.data_dir,
            "--data-dir",
            new.data_dir,
            *[f"--{key}={value}" for key, value in new.settings.items()],
            *flags,
        ],
        code=code,
    )
    check_equal(_fingerprint(old.data_dir), before, "the source")
    return str(ran.err)


def _fingerprint(directory: str) -> dict[str, tuple[int, str]]:
    """Every name below a directory, with when it was changed and what is in it."""
    found = {}
    for place, directories, files in os.walk(directory):
        for name in directories + files:
            path = os.path.join(place, name)
            content = b""
            if os.path.isfile(path):
                with open(path, "rb") as file:
                    content = file.read()
            found[path] = (os.stat(path).st_mtime_ns, hashlib.sha256(content).hexdigest())
    return found


def _spoil(path: str, marker: bytes = b"", offset: int = 0) -> None:
    """Change a byte of a file, at a marker or an offset."""
    with open(path, "r+b") as file:
        at = file.read().index(marker) + offset
        file.seek(at)
        byte = file.read(1)[0]
        file.seek(at)
        file.write(bytes([byte ^ 0x55]))


def _log(node: lib.Node, group: int = 1) -> list[str]:
    """The segments of a group's log, oldest first."""
    return sorted(glob.glob(f"{node.data_dir}/groups/{group}/log/*.log"))


def _snapshots(node: lib.Node) -> list[str]:
    return sorted(glob.glob(f"{node.data_dir}/groups/1/snapshots/*"))


def _fill(node: lib.Node, first: int, last: int, bytes_each: int = 10) -> None:
    """Put keys, fifty in each entry of the log."""
    for begin in range(first, last, 50):
        lines = "".join(
            f"put k{i:04} {'x' * bytes_each}\n" for i in range(begin, min(begin + 50, last))
        )
        node.ctl("batch", "-", stdin=lines.encode())


def _keys(node: lib.Node) -> list[str]:
    return [line for line in node.ctl("ls").lines if line.startswith("k")]


def test_what_stands_before_a_damaged_record_comes_back(workspace: lib.Workspace) -> None:
    old = workspace.node("old")
    index = 0
    for i in range(10):
        index = old.ctl("put", "-o", "json", f"k{i}", f"marker-{i}").record()["index"]
    old.stop()
    _spoil(_log(old)[0], b"marker-6")
    old.start(wait=False)
    check_equal(old.process.wait(lib.WAIT_S), 9, "exit code")
    old.process = None
    new = workspace.node("new", start=False)
    check("--salvage" in _restore(new, old, code=9), "it names the way")
    said = _restore(new, old, "--salvage")
    found = re.search(
        r"LOST: group 1 is brought back as it was at entry (\d+), written at 2\d\d\d-\S+Z; "
        r"entries (\d+) to (\d+) at most are lost; "
        r"the last one with a readable time was written at 2\d\d\d-\S+Z",
        said,
    )
    if not found:
        raise lib.Failure(f"it does not say what was lost: {said}")
    check_equal(
        [int(number) for number in found.groups()], [index - 4, index - 3, index], "kept and lost"
    )
    new.start()
    check_equal(_keys(new), [f"k{i}" for i in range(6)])
    new.ctl("put", "k6", "again")


def _salvaged(old: lib.Node, name: str, path: str) -> int:
    """How many keys come back after damage all over one file, which is then mended."""
    with open(path, "rb") as file:
        content = file.read()
    for offset in range(20, len(content), 2048):
        _spoil(path, offset=offset)
    new = old.workspace.node(f"without {name}", start=False)
    said = _restore(new, old, "--salvage")
    with open(path, "wb") as file:
        file.write(content)
    new.start()
    keys = _keys(new)
    new.stop()
    check_equal(keys, [f"k{i:04}" for i in range(len(keys))], "keys")
    check_equal("LOST" in said, len(keys) < 400, f"what it says without {name}: {said}")
    return len(keys)


def test_whatever_file_is_damaged_the_others_come_back(workspace: lib.Workspace) -> None:
    old = workspace.node("old", snapshot_after="1GiB", segment_size="64KiB")
    _fill(old, 0, 100)
    old.ctl("snapshot", "take")
    _fill(old, 100, 400, 1000)
    old.stop()
    segments = _log(old)
    check(len(segments) > 3, f"segments: {segments}")
    check_equal(_salvaged(old, "hard state", f"{old.data_dir}/groups/1/hard_state"), 400)
    check_equal(_salvaged(old, "identity", f"{old.data_dir}/identity"), 400)
    check_equal(_salvaged(old, "snapshot", _snapshots(old)[-1]), 400)
    found = [_salvaged(old, f"segment {i}", segments[i]) for i in (-1, -2, 0)]
    check(400 > found[0] > found[1] > found[2] == 100, f"without a segment: {found}")
    old.start()
    old.ctl("snapshot", "take")
    old.stop()
    check_equal(_salvaged(old, "newest snapshot, with a past", _snapshots(old)[-1]), 400)
    old.start(past_age="0")
    lib.until(lambda: len(_log(old)) == 1, "the past has gone")
    old.stop()
    check_equal(_salvaged(old, "newest snapshot", _snapshots(old)[-1]), 100)


def test_damage_that_the_snapshot_covers_is_not_called_a_loss(workspace: lib.Workspace) -> None:
    old = workspace.node("old")
    for i in range(5):
        old.ctl("put", f"k{i}", f"marker-{i}")
    old.ctl("snapshot", "take")
    old.stop()
    _spoil(_log(old)[0], b"marker-1")
    new = workspace.node("new", start=False)
    said = _restore(new, old, "--salvage")
    check("LOST" not in said and "nothing is missing" in said and "is complete" in said, said)
    check_equal(len(_keys(new.start())), 5)


def test_only_the_losses_of_the_survivor_that_is_used_are_reported(
    workspace: lib.Workspace,
) -> None:
    old = workspace.node("old")
    folder = workspace.directory("survivors")
    for name, keys in (("behind", range(3)), ("whole", range(3, 6))):
        for i in keys:
            old.ctl("put", f"k{i}", f"marker-{i}")
        old.stop()
        shutil.copytree(old.data_dir, f"{folder}/{name}", ignore=shutil.ignore_patterns("*.sock"))
        old.start()
    old.stop()

    def damage(name: str, marker: bytes) -> None:
        _spoil(glob.glob(f"{folder}/{name}/groups/1/log/*.log")[0], marker)

    def restore(*flags: str, code: int = 0) -> str:
        target = os.path.join(workspace.path, "new")
        shutil.rmtree(target, ignore_errors=True)
        command = [workspace.program("dtd"), "--restore", folder, "--data-dir", target, *flags]
        return str(lib.run(command, code=code).err)

    shutil.copytree(f"{folder}/whole", f"{folder}/damaged")
    damage("damaged", b"marker-1")
    said = restore(code=9)
    check(f"{folder}/whole has an intact one" in said and "lose the rest" not in said, said)
    said = restore("--salvage")
    check(f"taken from {folder}/whole" in said and "is complete" in said, said)
    check("LOST" not in said and "is not used" not in said, said)

    damage("whole", b"marker-4")
    said = restore("--salvage")
    check(said.count("LOST") == 1 and "data was lost" in said.splitlines()[-1], said)

    # Nothing is left of the first one, and the second one had more than the intact one has.
    shutil.rmtree(f"{folder}/damaged/groups/1/log")
    damage("whole", b"marker-0")
    said = restore("--salvage")
    check(f"taken from {folder}/behind" in said and "LOST" not in said, said)
    check(f"{folder}/whole is not used; it may have had entries after" in said, said)

    damage("behind", b"marker-1")
    said = restore(code=9)
    check("intact" not in said and "lose the rest" in said, said)


def test_other_groups_come_back_whole(workspace: lib.Workspace) -> None:
    old = workspace.node("old", groups="1,5")
    for group in ("1", "5"):
        for i in range(5):
            old.ctl("--group", group, "put", f"k{i}", f"marker-{i}")
    old.stop()
    _spoil(_log(old, 5)[0], b"marker-2")
    new = workspace.node("new", start=False, groups="1,5")
    said = _restore(new, old, "--salvage")
    check("LOST: group 5" in said and "LOST: group 1" not in said, said)
    new.start()
    check_equal(len(_keys(new)), 5)
    check_equal(len(new.ctl("--group", "5", "ls").lines), 2)


def test_a_directory_without_identity_is_no_empty_one(workspace: lib.Workspace) -> None:
    old = workspace.node("old")
    old.ctl("put", "k1", "1")
    old.stop()
    os.remove(f"{old.data_dir}/identity")
    new = workspace.node("new", start=False)
    check("--salvage" in _restore(new, old, code=9), "it names the way")
    _restore(new, old, "--salvage")
    new.start()
    check_equal(_keys(new), ["k1"])


def test_a_salvage_needs_a_directory_and_something_in_it(workspace: lib.Workspace) -> None:
    node = workspace.node("node", start=False)
    check(
        "--restore DIR" in lib.run([workspace.program("dtd"), "--salvage"], code=2).err,
        "what it goes with",
    )
    node.start()
    node.ctl("put", "k", "1")
    node.stop()
    _spoil(_log(node)[0], offset=100)
    new = workspace.node("new", start=False)
    check(
        "nothing is left" in _restore(new, node, "--salvage", code=9), "an empty group is no rescue"
    )


if __name__ == "__main__":
    lib.main(globals())
