"""The kept data has each format that docs/internals/ARCHITECTURE.md lists with the release's commit."""

import base64
import ctypes.util
import hashlib
import json
import re
from collections.abc import Callable, Iterable
from pathlib import Path

import zmq.utils.z85

import kept
import release
from contents import RENAMES
from lib import ROOT, Workspace, check, check_equal, main


def _u32(data: bytes, at: int) -> int:
    return int.from_bytes(data[at : at + 4], "little")


def _body(snapshot: bytes) -> bytes:
    """A snapshot file from the content of its first chunk on."""
    return snapshot[_u32(snapshot, 76) + 16 :]


def _matches(pattern: bytes) -> Callable[[bytes], Iterable[int]]:
    """The version is the byte that a pattern captures."""
    return lambda data: b"".join(re.findall(pattern, data, re.S))


def _first_version(pattern: bytes) -> Callable[[bytes], Iterable[int]]:
    """For a format that has no number in it, and is recognized by its shape."""
    return lambda data: [1] if re.search(pattern, data, re.S) else []


def _suffixed(data: bytes) -> Iterable[int]:
    if len(data) % 512 == 32 and hashlib.sha256(data[:-32]).digest() == data[-32:]:
        yield _u32(data, 8)


def _token(folder: Path) -> int:
    """A token's version is inside its sealed box."""
    text = (folder / "cluster.key").read_text("ascii")
    public, secret = (
        zmq.utils.z85.decode(re.findall(f'{kind}-key = "(.{{40}})"', text)[0])
        for kind in ("public", "secret")
    )
    box = base64.urlsafe_b64decode((folder / "token").read_bytes()[len("dtt_") :] + b"==")
    plain = ctypes.create_string_buffer(len(box))
    sodium = ctypes.CDLL(ctypes.util.find_library("sodium"))
    code = sodium.crypto_box_seal_open(plain, box, ctypes.c_ulonglong(len(box)), public, secret)
    check_equal(code, 0, "the result of opening the token")
    return plain.raw[0]


# By the beginning of a row: patterns of files, each of which must have the row's version, and how to read versions.
# The last one that matches counts.
PROBES: dict[str, tuple[tuple[str, ...], Callable[[bytes], Iterable[int]]]] = {
    "manifest of a backup, and": (
        ("cluster/keys/manifest.json", "cluster/keys-encrypted/manifest.json"),
        lambda data: [json.loads(data)["version"]],
    ),
    "manifest of a backup that has": (
        ("saved/manifest.json", "cluster/messages-encrypted/manifest.json"),
        lambda data: [json.loads(data)["version"]],
    ),
    "access rules saved": (("cluster/seeded/access_rules",), _matches(rb"^DTRULES\0(.)")),
    "copy of the cluster's catalog": (
        ("cluster/seeded/cluster_catalog",),
        _matches(rb"^DTCATLG\0(.)"),
    ),
    "members learned": (("cluster/seeded/joined",), _matches(rb"^DTSEED\0\0(.)")),
    "etcd's users": (
        ("cluster/founder/groups/1/snapshots/*.snapshot",),
        _matches(rb"etcd-auth\x08(.)"),
    ),
    "the cluster's catalog": (
        ("cluster/founder/cluster/groups/*/log/*.log",),
        _matches(rb"node\.2\xc4.\x92(.)"),  # the record of a node
    ),
    "cache of": (("cluster/cache/*",), lambda data: data[:1]),
    "snapshot file with the suffix": (("cluster/etcdctl.db",), _suffixed),
    "tree that has": (
        ("node/groups/*/snapshots/*.snapshot", "saved/*.snapshot"),
        lambda data: _matches(rb"^DTKVSNAP(.)")(_body(data)),
    ),
    "changes in a history file": (
        ("cluster/founder/groups/1/snapshots/*.history",),
        lambda data: _matches(rb"^\xc6....\x95\x01(.)")(_body(data)),
    ),
    "changes in a history file that": (
        ("sharded/groups/2/snapshots/*.history",),
        lambda data: _matches(rb"^\xc6....\x95\x01(.)")(_body(data)),
    ),
    "tree in which": (
        ("sharded/groups/*/snapshots/*.snapshot", "sharded-backup/*.snapshot"),
        lambda data: _matches(rb"^DTKVSNAP(.)")(_body(data)),
    ),
    "tree with a queue": (
        ("level-12/groups/1/snapshots/*.snapshot",),
        _matches(
            rb"DTKVSNAP(.)"
        ),  # The list of message files comes first, with a header of its own.
    ),
    "tar stream": (("level-12.tar",), _first_version(rb"^.{257}ustar")),
    "value of a transaction's": (
        ("level-12/groups/1/snapshots/*.snapshot", "level-12/groups/1/log/*.log"),
        _first_version(rb"(early|late).{0,4}[0-9a-f]{32}"),
    ),
    "value of a numbered marker": (
        ("outside/node/groups/1/snapshots/*.snapshot", "outside/node/groups/1/log/*.log"),
        _first_version(rb"0{19}7 [0-9a-f]{32} d 000 000 00000"),
    ),
    "token of a state machine": (
        ("outside/sqlite/groups/1/machine/data.sqlite",),
        _matches(rb'(.)\0{7}\x8b\xf7Z\xf4\xf5y\{"'),  # The hash of the machine's name follows.
    ),
    "extended attribute": (
        ("outside/public.attribute", "outside/secret.attribute"),
        _first_version(rb"^(public [0-9a-f]{16}|secret)$"),
    ),
    "data directory while": (("undo/journal/identity",), lambda data: [_u32(data, 8)]),
    "record in the journal": (("undo/journal/journal/*.log",), _first_version(rb"last")),
    "permit of": (
        ("undo/permit/create-permit",),
        lambda data: map(int, re.findall(rb"^permit (\d+) ", data)),
    ),
    "piece of the log": (("undo/backups/*.log/*.piece",), _matches(rb"^DTLOGPCE(.)")),
    "value of a numbered marker with": (
        ("undo/node/groups/1/snapshots/*.snapshot",),
        lambda data: [2] if re.search(rb"0{19}7 [0-9a-f]{32} d 000 000 00000\x92", data) else [],
    ),
    "the SQLite demo's files": (
        ("undo/sqlite/groups/1/machine/changes", "undo/sqlite/groups/1/machine/checksums"),
        _first_version(rb"[^\0]"),
    ),
    "id of the last erasure": (("undo/node/groups/1/log/erased",), _first_version(rb"^.{8}\Z")),
    "tree that has its own": (
        ("undo/node/groups/1/snapshots/*.snapshot",),
        lambda data: _matches(rb"^DTKVSNAP(.)")(_body(data)),
    ),
    "address book": (("cluster/seeded/addresses",), _matches(rb"^DTADDR\0\0(.)")),
    "times of quiet groups": (("sharded/group_times",), _matches(rb"DTTIMES\0(.)")),
    "message file": (("node/groups/1/topics/*.msg", "saved/*.msg"), lambda data: [_u32(data, 28)]),
}


def test_the_kept_data_has_each_format_of_the_release(workspace: Workspace) -> None:
    kept.unpack(workspace)
    folder = Path(workspace.path)
    page = Path(ROOT, "docs/internals/ARCHITECTURE.md").read_text("utf-8")
    rows = re.findall(r"^\| ([^|]+) \| (\d+)[^|]* \| ([0-9a-f]{7,8}) \|", page, re.M)
    rows = [row for row in rows if release.COMMITS[release.VERSION].startswith(row[2])]
    check(rows, f"the table has formats of {release.VERSION}")
    for name, version, _ in rows:
        if name.startswith("token for"):
            check_equal(_token(folder / "cluster"), int(version), name)
            continue
        probes = [probe for start, probe in PROBES.items() if name.startswith(start)]
        check(probes, f"there is a probe for {name!r}")
        patterns, read = probes[-1]
        for pattern in patterns:
            found = {each for path in folder.glob(pattern) for each in read(path.read_bytes())}
            check(int(version) in found, f"{name}: {pattern} has version {version}, not {found}")


def test_the_kept_node_has_one_half_in_snapshots_and_the_other_in_logs(
    workspace: Workspace,
) -> None:
    kept.unpack(workspace)
    for group, early, late in (
        ("1", b"released.config", b"later.config"),
        ("5", b"released-spread.events", b"later-spread.events"),
        ("103", b"released-spread.moved", b"later-spread.moved"),
        (RENAMES, b"shop.database.primary.hostname", b"shop.database.later.hostname"),
    ):
        folder = Path(workspace.path, "node/groups", group)
        snapshot = max(folder.glob("snapshots/*.snapshot")).read_bytes()
        check(early in snapshot and late not in snapshot, f"the snapshot of group {group}")
        logs = [path.read_bytes() for path in folder.glob("log/*.log")]
        check(any(late in log for log in logs), f"the log of group {group}")


if __name__ == "__main__":
    check(release.since("0.3.0"), "these tests need DT_RELEASE=0.3.0 or later")
    main(globals())
