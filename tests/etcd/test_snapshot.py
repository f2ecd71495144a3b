"""`etcdctl snapshot save` gives a backup that dtd restores, or it fails and leaves no file."""

from __future__ import annotations

import hashlib
import os
import pathlib
from typing import Any

import grpc
from etcd_lib import Gateway, program
import lib
from lib import Workspace, check, check_equal, until
from helpers.access import Guarded
from import_lib import check_refused
from login_lib import password
from served import KIB, Served


def download(served: Served) -> Any:
    method = served.downloads.unary_stream(
        "/etcdserverpb.Maintenance/Snapshot",
        request_serializer=served.rpc.SnapshotRequest.SerializeToString,
        response_deserializer=served.rpc.SnapshotResponse.FromString,
    )
    return method(served.rpc.SnapshotRequest(), timeout=120)


def test_a_saved_snapshot_restores_keys_and_leases(workspace: Workspace) -> None:
    served = Served(workspace)
    old = served.gateway
    served.fill(12, 100 * KIB)
    lease = old.lines("lease", "grant", "600")[0].split()[1]
    old.ctl("put", "leased", "v", "--lease", lease)
    before = old.json("get", "", "--prefix")["kvs"]
    path = os.path.join(workspace.path, "snapshot.db")
    old.ctl("snapshot", "save", path)
    lost = [served.put(b"lost") for _ in range(3)]

    content = pathlib.Path(path).read_bytes()
    check_equal(content[-32:], hashlib.sha256(content[:-32]).digest(), "the checksum")
    check("whole" in served.node.ctl("snapshot", "status", path).text, "dtctl verifies the file")
    for damaged in (content[:-1], content[:-512], content[:5000] + b"?!" + content[5002:]):
        ran = served.node.ctl("snapshot", "status", workspace.file("damaged", damaged), code=None)
        check(ran.code != 0 and "corrupt" in ran.err, f"damage is found: {ran}")
    check(old.ctl("snapshot", "status", path, code=None).code != 0, "it is not a file of etcd")

    node = workspace.node("restored", start=False, cluster_id=8)
    dtd = workspace.program("dtd")
    lib.run([dtd, "--restore", path, "--data-dir", node.data_dir, "--cluster-id", "8"])
    new = Gateway(workspace, node.start().endpoint, "new").start()
    after = new.json("get", "", "--prefix")
    check(after["kvs"] == before, "keys keep their values, revisions, versions and leases")
    check(after["header"]["revision"] > lost[-1], f"revisions do not go back: {after['header']}")
    for revision in (lost[0], lost[-1] + 1):
        ran = new.ctl("get", "lost", "--rev", str(revision), code=1)
        check("compacted" in ran.err, f"a read at a lost revision: {ran.err}")
        ran = new.ctl("watch", "lost", "--rev", str(revision), code=None)
        check("compacted" in ran.err, f"a watch from a lost revision: {ran.err}")
    check("granted with TTL(600s)" in new.ctl("lease", "timetolive", lease).text, "the lease")
    new.ctl("lease", "revoke", lease)
    check_equal(new.lines("get", "leased"), [])


def test_a_snapshot_is_saved_although_the_nodes_file_is_cut_off(workspace: Workspace) -> None:
    served = Served(workspace)
    served.put(b"k")
    served.node.ctl("snapshot", "take")
    file = max(pathlib.Path(served.node.data_dir).glob("groups/1/snapshots/*.snapshot"))
    file.write_bytes(file.read_bytes()[:-100])
    path = os.path.join(workspace.path, "snapshot.db")
    served.gateway.ctl("snapshot", "save", path)
    served.node.ctl("snapshot", "status", path)
    check("can no longer be used" in served.node.log(), served.node.log())


def test_a_snapshot_is_fetched_as_the_client_reads_it(workspace: Workspace) -> None:
    """A gateway that fetched ahead would have the whole file before the node deletes it."""
    served = Served(workspace, past_age="0")  # The past would keep the file.
    served.fill(96, 512 * KIB)
    slow, canceled = download(served), download(served)
    next(slow)
    next(canceled)
    canceled.cancel()
    parts = [(len(part.blob), part.remaining_bytes, part.version) for part in download(served)]
    left = sum(size for size, _, _ in parts[:-1])
    for size, remaining, version in parts[:-1]:
        left -= size
        check_equal((remaining, version), (left, "3.6.0"))
    check_equal(parts[-1], (32, 0, "3.6.0"), "the checksum comes last")

    folder = pathlib.Path(served.node.data_dir)
    files = set(folder.rglob("*.snapshot"))
    check(files, "the node has the snapshot")
    served.gateway.ctl("del", "k", "--prefix")
    served.gateway.call("/v3/kv/compaction", {"revision": served.put(b"other")})

    def is_replaced() -> bool:
        served.put(b"other")
        served.node.ctl("snapshot", "take")
        return not any(file.exists() for file in files)

    until(is_replaced, "newer snapshots replace it")
    try:
        for part in slow:
            check(part.remaining_bytes > 0, "the download does not finish")
    except grpc.RpcError as error:
        check("replaced the snapshot" in error.details(), error.details())
    until(lambda: "no snapshot was saved" in served.gateway.log(), "the failure is logged")


def test_a_snapshot_needs_the_permission_of_a_backup(workspace: Workspace) -> None:
    program(workspace)
    guarded = Guarded(workspace)
    weak = guarded.add("weak", "all etcd", "read etcd-auth")
    strong = guarded.add("strong", "admin .")
    # With a second endpoint, a gateway has a separate connection to its own node.
    endpoints = f"{guarded.cluster.endpoints},{guarded.cluster.endpoints}"
    as_weak = Gateway(workspace, endpoints, "as_weak", "--key", weak).start()
    as_strong = Gateway(workspace, endpoints, "as_strong", "--key", strong).start()
    check_refused(as_weak, "permission denied")
    check_refused(as_strong, "permission denied", "--user", f"weak:{password(weak)}")
    path = os.path.join(workspace.path, "snapshot.db")
    as_weak.ctl("--user", f"strong:{password(strong)}", "snapshot", "save", path)
    as_strong.ctl("snapshot", "save", path)


def test_a_snapshot_that_could_not_restore_the_keys_is_refused(workspace: Workspace) -> None:
    served = Served(workspace)
    served.put(b"k")
    served.node.ctl("topic", "add", "jobs")
    served.node.ctl("publish", "jobs", "x" * 20 * KIB)
    check_refused(served.gateway, "the group has topics")


if __name__ == "__main__":
    lib.main(globals())
