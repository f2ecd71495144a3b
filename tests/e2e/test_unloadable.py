"""A snapshot whose checksums are correct, but which no node can load."""

import pathlib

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

    # An idle node hands out the snapshot that it has.
    saved = pathlib.Path(workspace.path, "saved")
    for command in ("snapshot", "backup"):
        said = node.ctl(command, "save", str(saved), code=6).err
        check(WHY in said, said)
        check(not saved.exists(), f"{command} save leaves nothing")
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

    node.ctl("put", "key", "newer")
    node.ctl("backup", "save", str(saved))
    check_equal(node.ctl("cluster", "-o", "json").record()["health"], "ok")
    check(not file.exists(), "a good snapshot has replaced the rejected one")


if __name__ == "__main__":
    lib.main(globals())
