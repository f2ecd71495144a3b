"""kept - a little data that the released version wrote, for where there is no history to build that version from.

usage: DT_RELEASE=VERSION kept.py

Writes kept-VERSION.tar.xz, or the file that DT_KEPT names: the directory of a node that was killed, its backups, and
told.json, what was in them. Since 0.3.0 it also has the files of kept_cluster.py, since 0.4.0 those of
kept_sharded.py, since 0.5.0 those of kept_level_12.py, since 0.6.0 those of kept_outside.py, and since 0.7.0 those of
kept_undo.py.
"""

import hashlib
import json
import os
from typing import Any

import kept_cluster
import kept_level_12
import kept_outside
import kept_sharded
import kept_undo
import release
from contents import Contents, digests
from lib import Workspace, run

PATH = os.environ.get("DT_KEPT") or os.path.join(release.HERE, f"kept-{release.VERSION}.tar.xz")
SOURCES = ("node", "saved")  # of `dtd --restore`
SETTINGS = {"groups": "1,5", "segment_size": "256KiB"}


def unpack(workspace: Workspace) -> dict[str, Any]:
    """Put the data where nodes of a workspace have theirs; returns what told.json says."""
    run(["tar", "-xJf", PATH, "-C", workspace.path])
    with open(os.path.join(workspace.path, "told.json"), encoding="utf-8") as file:
        told: dict[str, Any] = json.load(file)
    return told


def shortened(value: Any) -> Any:
    """The same, with a hash in place of each long string."""
    if isinstance(value, dict):
        return {name: shortened(inner) for name, inner in value.items()}
    if isinstance(value, list):
        return [shortened(inner) for inner in value]
    if isinstance(value, str) and len(value) > 100:
        return hashlib.sha256(value.encode()).hexdigest()[:16]
    return value


def _write_node(workspace: Workspace) -> dict[str, Any]:
    """Everything is written twice: before the backup and its snapshots, and then into the log alone."""
    node = workspace.node(**SETTINGS)
    contents = Contents(node)
    contents.fill()
    told: dict[str, Any] = {"session": contents.session}
    if release.since("0.3.0"):
        contents.rename_long_path("shop.database.primary")
        told["saved"] = shortened(contents.tell())
    contents.save(workspace.directory("saved"), release.BUILD)
    contents.use("later")
    if release.since("0.3.0"):
        contents.rename_long_path("shop.database.later")
        told["node"] = shortened(contents.tell())
    if release.since("0.2.0"):
        told["etcd's keys"] = json.dumps(contents.tell()["etcd's keys"])
    node.kill()
    for source in SOURCES:
        found = digests(workspace, os.path.join(workspace.path, source), release.BUILD)
        told.update({f"{source} {group}": digest for group, (_, digest) in found.items()})
    return told


def main() -> None:
    workspace = Workspace(release.BUILD)
    failed = True
    try:
        told = _write_node(workspace)
        names = [*SOURCES, "told.json"]
        if release.since("0.3.0"):
            told["cluster"] = kept_cluster.write(workspace)
            names.append(kept_cluster.FOLDER)
        if release.since("0.4.0"):
            told["sharded"] = kept_sharded.write(workspace)
            names += [kept_sharded.NODE, kept_sharded.BACKUP]
        if release.since("0.5.0"):
            kept_level_12.write(workspace)
            names += [kept_level_12.NODE, kept_level_12.STREAM]
        if release.since("0.6.0"):
            kept_outside.write(workspace)
            names.append(kept_outside.FOLDER)
        if release.since("0.7.0"):
            told["moments"] = kept_undo.write(workspace)
            names.append(kept_undo.FOLDER)
        workspace.file("told.json", json.dumps(told))
        flags = ("--sparse", "--owner=0", "--group=0", "--exclude=reserve")
        run(["tar", "-cJf", PATH, *flags, "-C", workspace.path, *names])
        failed = False
    finally:
        workspace.close(failed)


if __name__ == "__main__":
    main()
