"""kept - a little data that the released version wrote, for where there is no history to build that version from.

usage: DT_RELEASE=VERSION kept.py

Writes kept-VERSION.tar.xz: the directory of a node that was killed, its backups, and told.json, what was in them.
"""

import json
import os

import release
from contents import Contents, digests
from lib import Workspace, run

PATH = os.path.join(release.HERE, f"kept-{release.VERSION}.tar.xz")
SOURCES = ("node", "saved")  # of `dtd --restore`


def unpack(workspace: Workspace) -> dict[str, str]:
    """Put the data where nodes of a workspace have theirs; returns what told.json says."""
    run(["tar", "-xJf", PATH, "-C", workspace.path])
    with open(os.path.join(workspace.path, "told.json"), encoding="utf-8") as file:
        told: dict[str, str] = json.load(file)
    return told


def main() -> None:
    workspace = Workspace(release.BUILD)
    node = workspace.node(groups="1,5", segment_size="256KiB", snapshot_after="128KiB")
    contents = Contents(node)
    contents.fill()
    contents.ctl("snapshot", "save", "--all", workspace.directory("saved"), admin=True)
    contents.use("later")  # behind all snapshots
    told = {"session": contents.session}
    if release.since("0.2.0"):
        told["etcd's keys"] = json.dumps(contents.tell()["etcd's keys"])
    node.kill()
    for source in SOURCES:
        for group, (_, digest) in digests(
            workspace, os.path.join(workspace.path, source), release.BUILD
        ).items():
            told[f"{source} {group}"] = digest
    with open(workspace.file("told.json"), "w", encoding="utf-8") as file:
        json.dump(told, file)
    run(
        [
            "tar",
            "-cJf",
            PATH,
            "--sparse",
            "--owner=0",
            "--group=0",
            "-C",
            workspace.path,
            *SOURCES,
            "told.json",
        ]
    )
    workspace.close(False)


if __name__ == "__main__":
    main()
