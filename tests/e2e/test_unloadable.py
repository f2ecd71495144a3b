"""A snapshot whose checksums are correct, but which no node can load."""

import pathlib
import shutil

import lib
from lib import Workspace, check, check_equal, run
from test_faults import crc32c
from test_metrics import page

CORRUPT = 9
WHY = "its checksums are correct, but no node can load it"


def make_unloadable(path: pathlib.Path) -> None:
    """Change the state's digest in the trailer, and mend the trailer's checksum."""
    content = path.read_bytes()
    trailer = bytearray(content[-64:])
    salt = int.from_bytes(content[80:84], "little")
    trailer[32] ^= 1
    trailer[12:16] = bytes(4)
    seeded = (int.from_bytes(trailer[:4], "little") ^ salt).to_bytes(4, "little") + trailer[4:]
    trailer[12:16] = crc32c(seeded).to_bytes(4, "little")
    path.write_bytes(content[:-64] + trailer)


def test_tools_and_nodes_reject_an_unloadable_snapshot(workspace: Workspace) -> None:
    address = f"127.0.0.1:{lib.free_ports(1)[0]}"
    node = workspace.node(metrics=f"tcp://{address}")
    for value in ("old", "new"):
        node.ctl("put", "key", value)
        node.ctl("snapshot", "take")
    file = max(pathlib.Path(node.data_dir, "groups/1/snapshots").glob("*.snapshot"))
    make_unloadable(file)

    saved = pathlib.Path(workspace.path, "saved")
    said = node.ctl("snapshot", "restore", str(file), "key", "--yes", code=CORRUPT).err
    check("does not match its digest" in said, said)
    node.stop()

    dtutl = workspace.program("storage/dtutl")
    for arguments in (["snapshot", str(file)], ["all", "--data-dir", node.data_dir]):
        said = run([dtutl, "verify", *arguments], code=CORRUPT).text
        check(WHY in said, said)
    said = run([workspace.program("dtctl"), "snapshot", "status", str(file)], code=CORRUPT).err
    check(WHY in said, said)

    node.start()
    check_equal(node.ctl("get", "key").text, "new")
    check("The group starts from snapshot" in node.log(), node.log())
    check(node.ctl("status", "-o", "json").record()["snapshot_rejected"], "the status shows it")
    check("\ndongting_snapshot_alarms 1\n" in page(address, "/metrics")[1], "a metric")
    ran = node.ctl("cluster", "-o", "json", code=6)
    check_equal(ran.record()["health"], "snapshot rejected")
    check("(group 1)" in ran.err, ran.err)

    node.ctl("put", "key", "newer")
    node.ctl("backup", "save", str(saved))
    check_equal(node.ctl("cluster", "-o", "json").record()["health"], "ok")
    check(not file.exists(), "a good snapshot has replaced the rejected one")
    check("backup_note" not in node.log(), node.log())


def flip(path: pathlib.Path) -> None:
    content = bytearray(path.read_bytes())
    content[-70] ^= 1
    path.write_bytes(content)


def cut(path: pathlib.Path) -> None:
    path.write_bytes(path.read_bytes()[:-100])


def snapshots(node: lib.Node) -> list[pathlib.Path]:
    return sorted(pathlib.Path(node.data_dir, "groups/1/snapshots").glob("*.snapshot"))


def test_an_idle_node_replaces_a_snapshot_that_has_become_bad(workspace: Workspace) -> None:
    node = workspace.node()
    node.ctl("put", "key", "value")
    node.ctl("snapshot", "take")
    [file] = snapshots(node)
    content = file.read_bytes()
    node.ctl("snapshot", "take")
    check(file.read_bytes() == content, "a good file is not written again")

    saved = pathlib.Path(workspace.path, "saved")
    for harm, reason, command in (
        (make_unloadable, WHY, ["snapshot", "take"]),
        (flip, "does not match its checksums", ["snapshot", "save", f"{saved}1"]),
        (cut, "end is damaged or missing", ["backup", "save", f"{saved}2"]),
        (pathlib.Path.unlink, None, ["snapshot", "save", f"{saved}3"]),
    ):
        harm(file)
        if reason:
            said = node.ctl("snapshot", "status", str(file), code=CORRUPT).err
            check(reason in said, said)
        node.ctl(*command)
        node.ctl("snapshot", "status", str(file))
    check_equal(node.log().count("can no longer be used"), 4)
    check_equal(node.ctl("cluster", "-o", "json").record()["health"], "ok")
    node.stop()
    node.start()
    check_equal(node.ctl("get", "key").text, "value")


def test_a_sole_node_starts_from_its_log_if_all_snapshots_are_damaged(workspace: Workspace) -> None:
    node = workspace.node()
    for value in ("old", "new"):
        node.ctl("put", "key", value)
        node.ctl("snapshot", "take")
    node.stop()
    for file in snapshots(node):
        flip(file)
    node.start()
    check("none of the group's snapshots verifies" in node.log(), node.log())
    check_equal(node.ctl("get", "key").text, "new")


def test_a_node_replaces_the_damaged_snapshots_that_it_starts_past(workspace: Workspace) -> None:
    node = workspace.node()
    verify = [workspace.program("storage/dtutl"), "verify", "all", "--data-dir", node.data_dir]
    for count in (1, 2):
        for value in ("old", "new"):
            node.ctl("put", "key", value)
            node.ctl("snapshot", "take")
        node.stop()
        for file in snapshots(node)[-count:]:
            flip(file)
        run(verify, code=CORRUPT)
        start = len(node.log())
        node.start()
        node.wait_log(r"snapshot \d+ saved", start)
        node.stop()
        run(verify)
        start = len(node.log())
        node.start()
        check_equal(node.ctl("get", "key").text, "new")
        check("damaged" not in node.log(start), node.log(start))


def outgrow_the_log(node: lib.Node) -> None:
    """Take snapshots until the log no longer begins at its first entry."""
    value = node.workspace.file("value", b"x" * 500000)
    for _ in range(3):
        for _ in range(5):
            node.ctl("put", "big", "--file", value)
        node.ctl("rm", "big")
        node.ctl("snapshot", "take")


def test_a_sole_node_whose_snapshots_are_missing_says_what_to_do(workspace: Workspace) -> None:
    node = workspace.node(snapshot_after="1MiB", segment_size="1MiB", past_age="0")
    outgrow_the_log(node)
    node.stop()
    for file in snapshots(node):
        file.unlink()
    node.start(wait=False)
    check_equal(node.process.wait(lib.WAIT_S), CORRUPT, "exit code")
    node.process = None
    check("the log begins at entry" in node.log(), node.log())
    check("--restore DIR --salvage" in node.log().splitlines()[-1], node.log())


def test_writes_outlive_damage_to_the_snapshots_of_all_members(workspace: Workspace) -> None:
    cluster = lib.Cluster(
        workspace, snapshot_after="1MiB", segment_size="1MiB", past_age="0"
    ).start()
    node = cluster.nodes[cluster.leader()]
    outgrow_the_log(node)
    cluster.ctl("put", "last", "write")
    cluster.settle()
    for each in cluster.nodes.values():
        each.stop()
    good = {file: file.read_bytes() for file in snapshots(node)}
    for each in cluster.nodes.values():
        for file in snapshots(each):
            flip(file)
    for _ in range(2):
        for each in cluster.nodes.values():
            start = len(each.log())
            each.start(wait=False)
            each.wait_log(r"has set its log aside as groups/1/log/\*\.aside-\*", start)
        for each in cluster.nodes.values():
            each.stop()
    check("lost entries" not in node.log(), node.log())

    # The steps of docs/operate/TROUBLESHOOTING.md.
    for file, content in good.items():
        file.write_bytes(content)
    log = pathlib.Path(node.data_dir, "groups/1/log")
    for file in list(log.glob("*.log")):
        file.unlink()
    for file in list(log.glob("*.aside-*")):
        file.rename(file.with_suffix(""))
    new = workspace.node("new", start=False)
    run([workspace.program("dtd"), "--restore", node.data_dir, "--data-dir", new.data_dir])
    new.start()
    check_equal(new.ctl("get", "last").text, "write")


def test_a_restore_passes_over_a_rejected_snapshot(workspace: Workspace) -> None:
    node = workspace.node()
    for value in ("OLD-VALUE", "NEW-VALUE"):
        node.ctl("put", "key", value)
        node.ctl("snapshot", "take")
    node.stop()
    target = pathlib.Path(workspace.path, "restored")

    def restore(source: object, *flags: str, code: int = 0) -> str:
        shutil.rmtree(target, ignore_errors=True)
        command = [workspace.program("dtd"), "--data-dir", str(target), "--cluster-id", "77"]
        return run([*command, "--restore", str(source), *flags], code=code).err

    def has(value: bytes) -> bool:
        return value in next(target.rglob("*.snapshot")).read_bytes()

    older, newer = snapshots(node)
    good = older.read_bytes()
    make_unloadable(newer)
    check("does not match its digest" in restore(newer, code=CORRUPT), "a file has no fallback")
    for _ in ("the older snapshot and the log", "the log alone"):
        for flags in ([], ["--salvage"]):
            said = restore(node.data_dir, *flags)
            check(WHY in said and "UNVERIFIED" not in said and "LOST" not in said, said)
            check(has(b"NEW-VALUE"), "nothing is lost")
        older.write_bytes(good)
        make_unloadable(older)

    shutil.rmtree(pathlib.Path(node.data_dir, "groups/1/log"))
    check("--salvage" in restore(node.data_dir, code=CORRUPT), "the refusal names the way out")
    check("UNVERIFIED" in restore(node.data_dir, "--salvage"), "the last resort is announced")
    check(has(b"NEW-VALUE"), "the rejected snapshot is used")
    older.write_bytes(good)
    restore(node.data_dir, code=CORRUPT)
    said = restore(node.data_dir, "--salvage")
    check("cannot be restored without" in said and "UNVERIFIED" not in said, said)
    check(has(b"OLD-VALUE") and not has(b"NEW-VALUE"), "the good snapshot is preferred")


if __name__ == "__main__":
    lib.main(globals())
